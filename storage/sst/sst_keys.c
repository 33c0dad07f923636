#include "storage/sst/sst_keys.h"

#include <stdlib.h>

#include "base/key_vec.h"
#include "base/mem.h"

enum { WINDOW_ROWS = 256, GAP_ROWS = 4 /* passed over by who still goes forward */ };

void sst_keys_done(struct sst_keys *w)
{
    buf_done(&w->bytes);
    free(w->ts);
    *w = (struct sst_keys){0};
}

/* 0: the keys of the block differ in length, or are not of integers. */
static uint32_t measure_keys(const struct sst_block *b)
{
    uint32_t width = 0;
    for (uint16_t i = 0; i < b->keys->n_parts; i++) {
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

static void fill_window(struct sst_keys *w, const struct sst_block *b)
{
    int64_t values[WINDOW_ROWS];
    uint8_t *to = buf_extend(&w->bytes, (size_t)w->n * w->width);
    for (uint16_t i = 0; i < b->keys->n_parts; i++) {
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
    w->width = w->n > 1 ? measure_keys(b) : 0;
    buf_reset(&w->bytes);
    if (w->width) {
        fill_window(w, b);
        return;
    }
    sst_block_key(b, row, &w->bytes);
    w->n = 1;
    w->width = (uint32_t)w->bytes.len;
}
