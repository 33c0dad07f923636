/* sst_keys.c: column-wise encoding of the keys in an SST block. */
#include "storage/sst/sst_keys.h"

#include <stdlib.h>
#include <string.h>

#include "base/encoding/key_vec.h"
#include "base/mem.h"

enum {
    WINDOW_ROWS = 256,
    GAP_ROWS = 4 /* A reader that skips fewer rows than this still counts as sequential. */
};

void sst_keys_done(struct sst_keys *w)
{
    buf_done(&w->bytes);
    free(w->ts);
    *w = (struct sst_keys){0};
}

/* Returns whether the first key column is a byte string that many rows share, such as the index key
 * of an inverted index. */
static bool has_shared_prefix(const struct sst_block *b)
{
    const struct enc_chunk *c = b->keys->n_parts > 1 ? b->key[0] : NULL;
    return c && c->kind == PHYS_BYTES && !c->null_count && !c->blobs &&
           (c->enc == ENC_CONST || (c->enc == ENC_DICT && c->count <= c->n / 2));
}

/* Shrinks the range of rows cached in `w` to those that share the value of the first key column,
 * and writes that value to w->bytes as the common key prefix. */
static void encode_shared_prefix(struct sst_keys *w, const struct sst_block *b)
{
    const struct enc_chunk *c = b->key[0];
    if (c->enc == ENC_DICT) {
        uint32_t code = enc_code(c, w->first), same = 1;
        for (uint32_t rows = w->n; same < w->n; rows = same + (w->n - same + 1) / 2) {
            if (enc_code(c, w->first + rows - 1) == code)
                same = rows;
            else
                w->n = rows - 1;
        }
    }
    struct datum head = enc_get(c, w->first);
    key_append(&w->bytes, &b->keys->parts[0].part, &head);
}

/* Returns the encoded width of the key columns from `from` on. Returns 0 if the width varies
 * between rows or the columns are not integers. */
static uint32_t measure_keys(const struct sst_block *b, uint16_t from)
{
    uint32_t width = 0;
    for (uint16_t i = from; i < b->keys->n_parts; i++) {
        const struct enc_chunk *c = b->key[i];
        uint32_t part = c->null_count == c->n
                            ? 1
                            : key_vec_width(&(struct vec){.kind = c->kind, .form = VEC_FLAT});
        if (!part || (c->null_count && c->null_count < c->n))
            return 0;
        width += part;
    }
    return width;
}

static void store_nulls(const struct sst_keys *w, const struct key_part *part, uint8_t *to)
{
    struct buf mark = {0};
    struct datum null = datum_null((enum phys_kind)part->kind);
    key_append(&mark, part, &null);
    for (size_t k = 0; k < w->n; k++)
        to[k * w->width] = mark.data[0];
    buf_done(&mark);
}

/* Encodes the keys and decodes the timestamps of the w->n rows that start at w->first. w->bytes
 * must already hold the common key prefix, if there is one. */
static void fill_window(struct sst_keys *w, const struct sst_block *b)
{
    int64_t values[WINDOW_ROWS];
    size_t head = w->bytes.len;
    uint8_t *to = buf_extend(&w->bytes, (size_t)w->n * w->width - head);
    for (size_t k = 1; head && k < w->n; k++)
        memcpy(w->bytes.data + k * w->width, w->bytes.data, head);
    for (uint16_t i = head > 0; i < b->keys->n_parts; i++) {
        const struct key_part *part = &b->keys->parts[i].part;
        const struct vec v = {.kind = part->kind, .form = VEC_FLAT, .data = values};
        if (b->key[i]->null_count) {
            store_nulls(w, part, to++);
            continue;
        }
        enc_decode(b->key[i], w->first, NULL, w->n, values);
        key_vec_store(&v, part->desc, NULL, w->n, to, w->width);
        to += key_vec_width(&v);
    }
    if (!w->ts)
        w->ts = mem_alloc(WINDOW_ROWS * sizeof *w->ts);
    enc_decode(b->ts, w->first, NULL, w->n, w->ts);
}

void sst_keys_move(struct sst_keys *w, const struct sst_block *b, uint32_t row)
{
    uint32_t n = w->n && row - (w->first + w->n) < GAP_ROWS ? 4 * w->n : 1;
    n = n < WINDOW_ROWS ? n : WINDOW_ROWS;
    w->first = row;
    w->n = n < b->n_rows - row ? n : b->n_rows - row;
    bool shares = w->n > 1 && has_shared_prefix(b);
    w->width = w->n > 1 ? measure_keys(b, shares) : 0;
    buf_reset(&w->bytes);
    if (w->width) {
        if (shares)
            encode_shared_prefix(w, b);
        w->width += (uint32_t)w->bytes.len;
        fill_window(w, b);
        return;
    }
    sst_block_key(b, row, &w->bytes);
    w->n = 1;
    w->width = (uint32_t)w->bytes.len;
}
