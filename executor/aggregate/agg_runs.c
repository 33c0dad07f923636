/* agg_runs.c: splits the sorted input of an aggregation at run boundaries. */
#include "executor/aggregate/agg_runs.h"

#include <string.h>

#include "executor/rows/row_key.h"

static void put_key(const struct agg_runs *r, struct batch *b, uint32_t live_row, struct buf *out)
{
    row_key_make(&r->input->x->plan->plan, r->keys, b, batch_row(b, live_row), out);
}

static bool has_key(const struct agg_runs *r, struct batch *b, uint32_t live_row,
                    const struct buf *key)
{
    struct buf own = {0};
    put_key(r, b, live_row, &own);
    bool is_same = own.len == key->len && memcmp(own.data, key->data, key->len) == 0;
    buf_done(&own);
    return is_same;
}

/* Returns the first live row whose key equals `key` (if `has` is true) or differs from it (if
 * false). The search is binary, so the condition must also hold for all later rows. */
static uint32_t find_first(const struct agg_runs *r, struct batch *b, const struct buf *key,
                           bool has)
{
    uint32_t low = 0, high = batch_count(b);
    while (low < high) {
        uint32_t middle = (low + high) / 2;
        if (has_key(r, b, middle, key) == has)
            high = middle;
        else
            low = middle + 1;
    }
    return low;
}

int agg_runs_next(struct agg_runs *r, bool one_run, struct batch **out, struct err *err)
{
    *out = NULL;
    if (r->is_complete)
        return 0;
    struct batch *b = r->rest;
    r->rest = NULL;
    int rc = b ? 0 : op_next(r->input, BATCH_ROWS, &b, err);
    if (rc || !b)
        return rc;
    uint32_t live = batch_count(b);
    for (uint32_t c = 0; c < b->n_cols; c++)
        vec_flatten(&b->cols[c], b->sel, b->n_sel, b->arena);
    bool has_rows = r->open.len != 0;
    if (has_rows && has_key(r, b, live - 1, &r->open)) {
        *out = b;
        return 0;
    }
    if (!one_run)
        put_key(r, b, live - 1, &r->open);
    uint32_t end = find_first(r, b, &r->open, !one_run);
    r->is_complete = end || has_rows;
    if (end) {
        r->rest = batch_slice(r->input->x, b, end, live - end);
        batch_cut(b, end);
    }
    *(end || !has_rows ? out : &r->rest) = b;
    return 0;
}

bool agg_runs_advance(struct agg_runs *r)
{
    r->is_complete = false;
    buf_reset(&r->open);
    return r->rest != NULL;
}

void agg_runs_clear(struct agg_runs *r)
{
    batch_destroy(r->rest);
    buf_done(&r->open);
    *r = (struct agg_runs){.input = r->input, .keys = r->keys};
}
