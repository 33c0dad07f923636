/* sst_keys.h: builds the encoded keys of many consecutive rows of an SST block at once.
 *
 * A block stores key columns, not encoded keys. If all key columns are integers, except perhaps for
 * a first column that is constant over a run of rows, the keys of that run can be encoded column by
 * column. This is much cheaper than calling sst_block_key for each row. A window caches the keys of
 * one run. It grows while its reader moves forward, so a reader of a single row encodes only one
 * key.
 */
#ifndef CAIRN_STORAGE_SST_SST_KEYS_H
#define CAIRN_STORAGE_SST_SST_KEYS_H

#include "storage/sst/sst_block.h"

/* A window, which caches the encoded keys of consecutive rows of one block. A zeroed struct is an
 * empty window. */
struct sst_keys {
    uint32_t first, n; /* The first row whose key is cached, and the number of cached keys. */
    uint32_t width;    /* The length of each key in bytes. */
    struct buf bytes;
    hlc_time *ts; /* The timestamps of the cached rows. Valid only if n > 1. */
};

/* Discards the cached keys. Must be called before `w` is used with another block. */
static inline void sst_keys_forget(struct sst_keys *w)
{
    w->first = w->n = 0;
}
void sst_keys_done(struct sst_keys *w);
/* Refills the key cache `w` with the keys of consecutive rows, starting at `row`. */
void sst_keys_move(struct sst_keys *w, const struct sst_block *b, uint32_t row);

/* Returns the encoded key of `row`. It is w->width bytes long and is valid until the next call. */
static inline const uint8_t *sst_keys_get(struct sst_keys *w, const struct sst_block *b,
                                          uint32_t row)
{
    if (row - w->first >= w->n)
        sst_keys_move(w, b, row);
    return w->bytes.data + (size_t)(row - w->first) * w->width;
}

/* Returns the timestamp of `row`, as sst_block_ts does, but takes it from the cache `w` if that
 * contains the row. Does not refill the cache. */
static inline hlc_time sst_keys_ts(const struct sst_keys *w, const struct sst_block *b,
                                   uint32_t row)
{
    return w->n > 1 && row - w->first < w->n ? w->ts[row - w->first] : sst_block_ts(b, row);
}

#endif
