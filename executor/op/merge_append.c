/* merge_append.c: the MERGE_APPEND operator, which merges the sorted rows of its two children.
 *
 * A batch ends as soon as the batch of either child is used up. A child is therefore asked for more
 * rows only after the parent has seen all earlier rows and still wants more. */
#include "base/encoding/key.h"
#include "executor/exec_int.h"
#include "executor/op/append_prefetch.h"
#include "executor/rows/row_key.h"

struct input {
    struct batch *batch; /* NULL before the first row and after the last. */
    uint32_t at;         /* The next live row. */
    struct buf key;      /* The sort key of that row. */
    bool has_ended;
};

struct merge_append_op {
    struct op op;
    const struct plan_merge_append *plan;
    struct input inputs[2];
};

static void make_key(struct merge_append_op *m, struct input *in)
{
    row_key_make(&m->op.x->plan->plan, m->plan->keys, in->batch, batch_row(in->batch, in->at),
                 &in->key);
}

static int refill(struct merge_append_op *m, int side, uint32_t rows_max, struct err *err)
{
    struct input *in = &m->inputs[side];
    struct op *child = m->op.child[side];
    while (!in->has_ended && (!in->batch || in->at == batch_count(in->batch))) {
        batch_destroy(in->batch);
        in->batch = NULL;
        in->at = 0;
        if (op_next(child, rows_max, &in->batch, err))
            return err->code;
        in->has_ended = !in->batch;
        for (uint32_t c = 0; in->batch && c < in->batch->n_cols; c++)
            vec_flatten(&in->batch->cols[c], in->batch->sel, in->batch->n_sel, in->batch->arena);
    }
    if (in->batch)
        make_key(m, in);
    return 0;
}

static struct input *find_first(struct merge_append_op *m)
{
    struct input *a = &m->inputs[0], *b = &m->inputs[1];
    if (!a->batch || !b->batch)
        return a->batch ? a : b;
    return key_compare(a->key.data, a->key.len, b->key.data, b->key.len) <= 0 ? a : b;
}

static int next_merge_append(struct op *op, uint32_t rows_max, struct batch **out, struct err *err)
{
    struct merge_append_op *m = (struct merge_append_op *)op;
    const struct plan_col *cols = plan_at(&op->x->plan->plan, op->plan->cols, struct plan_col);
    uint32_t room = 0;
    rows_max = rows_max < BATCH_ROWS ? rows_max : BATCH_ROWS;
    bool has_begun = m->inputs[0].batch || m->inputs[0].has_ended;
    if (!has_begun)
        append_prefetch(op);

    for (int side = 0; side < 2; side++) {
        const struct input *in = &m->inputs[side];
        if (refill(m, side, op_want(op->child[side], rows_max), err))
            return err->code;
        room += in->batch ? batch_count(in->batch) - in->at : 0;
    }
    if (!room)
        return 0;
    room = room < rows_max ? room : rows_max;
    struct batch *b = batch_for(op->x, op->plan->n_cols);
    for (uint32_t c = 0; c < b->n_cols; c++)
        vec_alloc(&b->cols[c], (enum phys_kind)cols[c].kind, room, b->arena);
    while (b->n_rows < room) {
        struct input *in = find_first(m);
        for (uint32_t c = 0; c < b->n_cols; c++) {
            struct datum value = vec_datum(&in->batch->cols[c], batch_row(in->batch, in->at));
            vec_put_value(&b->cols[c], b->n_rows, cols[c].type_oid, &value, b->arena);
        }
        b->n_rows++;
        if (++in->at == batch_count(in->batch))
            break;
        make_key(m, in);
    }
    for (uint32_t c = 0; c < b->n_cols; c++)
        b->cols[c].n = b->n_rows;
    *out = b;
    return 0;
}

static void rewind_merge_append(struct op *op)
{
    struct merge_append_op *m = (struct merge_append_op *)op;
    for (int side = 0; side < 2; side++) {
        batch_destroy(m->inputs[side].batch);
        buf_done(&m->inputs[side].key);
        m->inputs[side] = (struct input){0};
    }
}

static const struct op_vtable merge_append_vtable = {
    .next = next_merge_append, .rewind = rewind_merge_append, .close = rewind_merge_append};

int op_plan_merge_append(struct exec *x, const struct plan_merge_append *plan, struct op **out,
                         struct err *err)
{
    if (op_new(x, &plan->op, sizeof(struct merge_append_op), &merge_append_vtable, out, err))
        return err->code;
    ((struct merge_append_op *)*out)->plan = plan;
    return 0;
}
