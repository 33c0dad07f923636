/* sst_keys.h: the key bytes of many rows of a block.
 *
 * A block stores key columns, not key bytes. Where all are integers, but perhaps a first one that
 * stays the same, the keys of a stretch of rows are made column by column, at a fraction of what
 * sst_block_key takes for each. A window holds such a stretch; it grows while its reader goes
 * forward, so a reader of one row pays for one.
 */
#ifndef CAIRN_STORAGE_SST_SST_KEYS_H
#define CAIRN_STORAGE_SST_SST_KEYS_H

#include "storage/sst/sst_block.h"

/* Zero is an empty one. */
struct sst_keys {
    uint32_t first, n; /* rows */
    uint32_t width;    /* of each key */
    struct buf bytes;
    hlc_time *ts; /* of the rows, where they are more than one */
};

/* Before it is used for another block. */
static inline void sst_keys_forget(struct sst_keys *w)
{
    w->first = w->n = 0;
}
void sst_keys_done(struct sst_keys *w);
void sst_keys_move(struct sst_keys *w, const struct sst_block *b, uint32_t row);

/* w->width bytes, which last until the next call. */
static inline const uint8_t *sst_keys_get(struct sst_keys *w, const struct sst_block *b,
                                          uint32_t row)
{
    if (row - w->first >= w->n)
        sst_keys_move(w, b, row);
    return w->bytes.data + (size_t)(row - w->first) * w->width;
}

/* sst_block_ts; leaves the window where it is. */
static inline hlc_time sst_keys_ts(const struct sst_keys *w, const struct sst_block *b,
                                   uint32_t row)
{
    return w->n > 1 && row - w->first < w->n ? w->ts[row - w->first] : sst_block_ts(b, row);
}

#endif
