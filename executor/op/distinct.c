/* distinct.c: DISTINCT and DISTINCT ON: the first row of every key.
 *
 * Rows leave as they come. Of input in the keys' order only the last key need be remembered. Else
 * all are, and when memory runs short no key is added any more: rows of others are put off by their
 * hash and looked through part by part after the input.
 */
#include <string.h>

#include "executor/exec_int.h"
#include "executor/rows/key_table.h"
#include "executor/spill.h"

struct distinct_op {
    struct op op;
    bool ordered;
    uint32_t n_keys;
    uint32_t *cols;
    struct key_codec codec;
    struct key_table table;
    bool full; /* no new keys: their rows are put off */
    struct spill_parts off;
};

static uint64_t held_bytes(const struct distinct_op *d)
{
    return key_table_bytes(&d->table);
}

/* What the next batch may take at once. */
static uint64_t growth(const struct distinct_op *d)
{
    return d->table.n + BATCH_ROWS > d->table.cap ? d->table.charged_bytes : 0;
}

static void forget_keys(struct distinct_op *d)
{
    key_table_clear(&d->table);
    d->full = false;
}

static int next_input(struct distinct_op *d, uint32_t rows_max, struct batch **out, struct err *err)
{
    for (;;) {
        struct op *child = d->op.child[0];
        int rc = d->off.now.level ? spill_next(d->off.now.file, out, err)
                                  : op_next(child, op_want(child, rows_max), out, err);
        if (rc || *out)
            return rc;
        d->op.actual.spilled_bytes += spill_parts_end(&d->off, false);
        if (!spill_parts_next(&d->off))
            return 0;
        forget_keys(d);
    }
}

/* Rows of unknown keys go to their parts; none stays. */
static int put_off_new(struct distinct_op *d, struct batch *b, struct err *err)
{
    uint32_t live = batch_count(b), n_off = 0;
    uint32_t *entries = arena_alloc(b->arena, live * sizeof *entries);
    uint16_t *off = arena_alloc(b->arena, live * sizeof *off);
    struct key_rows keys;
    int rc = key_rows_of(&d->codec, b, d->cols, &keys, err);
    if (rc)
        return rc;
    key_table_find(&d->table, &keys, entries);
    for (uint32_t i = 0; i < live; i++)
        if (entries[i] == KEY_NONE)
            off[n_off++] = (uint16_t)i;
    rc = n_off ? spill_parts_put(&d->off, d->op.x, b, keys.hashes, off, n_off, err) : 0;
    batch_cut(b, 0);
    return rc;
}

/* Keeps the rows whose keys are new. */
static int keep_new(struct distinct_op *d, struct batch *b, struct err *err)
{
    uint16_t last_row = (uint16_t)batch_row(b, batch_count(b) - 1);
    struct batch last = batch_view(b, &last_row, 1);
    int rc = d->full ? put_off_new(d, b, err) : key_table_keep_new(&d->table, b, d->cols, err);
    if (rc || !d->ordered)
        return rc;
    forget_keys(d);
    return key_table_keep_new(&d->table, &last, d->cols, err);
}

static int next_distinct(struct op *op, uint32_t rows_max, struct batch **out, struct err *err)
{
    struct distinct_op *d = (struct distinct_op *)op;
    int rc = next_input(d, rows_max, out, err);
    if (rc || !*out || batch_count(*out) == 0)
        return rc;
    rc = keep_new(d, *out, err);
    if (held_bytes(d) > op->actual.memory_bytes)
        op->actual.memory_bytes = held_bytes(d);
    if (!d->ordered && spill_wanted(op->x, held_bytes(d), growth(d)))
        d->full = d->off.now.level < SPILL_LEVEL_MAX;
    return rc;
}

static void rewind_distinct(struct op *op)
{
    struct distinct_op *d = (struct distinct_op *)op;
    spill_parts_drop(&d->off);
    forget_keys(d);
}

static const struct op_vtable distinct_vtable = {next_distinct, rewind_distinct, rewind_distinct};

int op_plan_distinct(struct exec *x, const struct plan_distinct *plan, struct op **out,
                     struct err *err)
{
    int rc = op_new(x, &plan->op, sizeof(struct distinct_op), &distinct_vtable, out, err);
    if (rc)
        return rc;
    struct distinct_op *d = (struct distinct_op *)*out;
    const struct plan_col *cols = plan_at(&x->plan->plan, plan->op.cols, struct plan_col);
    d->ordered = plan->ordered;
    d->n_keys = plan->columns.n ? plan->columns.n : plan->op.n_cols;
    d->cols = op_alloc(x, sizeof *d->cols * (d->n_keys + 1));
    uint32_t *types = op_alloc(x, sizeof *types * (d->n_keys + 1));
    for (uint32_t i = 0; i < d->n_keys; i++) {
        d->cols[i] = plan->columns.n ? plan_list_get(&x->plan->plan, plan->columns, i) : i;
        types[i] = cols[d->cols[i]].type_oid;
    }
    key_codec_init(&d->codec, types, d->n_keys, true, &x->arena);
    key_table_init(&d->table, &d->codec, x->env.account);
    return 0;
}
