/* backfill.c: the FILL operator, which adds the entries of locked rows to an index that other
 * transactions write, or runs the deferred check of an exclusion constraint. The plans of bulk
 * builds have this operator too, but write/entry_build.h executes them. */
#include "executor/write/exclusion.h"

struct fill_op {
    struct op op;
    const struct plan_fill *plan;
    struct target target;
};

/* Adds index entries while other transactions write the table. A conflicting entry is a duplicate
 * only if it is not the row's own entry, which a concurrent writer may have added. */
static int add_entries(struct target *t, uint32_t index, struct batch *rows, struct err *err)
{
    uint8_t *results = arena_array(rows->arena, uint8_t, rows->n_rows + 1);
    bool *exists = arena_array(rows->arena, bool, rows->n_rows + 1), *own = NULL, any = false;
    int rc = target_write(t, index, t->indexes[index].plan->unique ? KV_INSERT : KV_PUT, rows, NULL,
                          results, false, NULL, rows->arena, err);
    for (uint32_t i = 0; !rc && i < rows->n_rows; i++)
        any |= exists[i] = results[i] == KV_ROW_EXISTS;
    if (any)
        rc = target_own_entries(t, index, rows, exists, &own, rows->arena, err);
    for (uint32_t i = 0; !rc && any && i < rows->n_rows; i++)
        if (exists[i] && !(own && own[i]))
            rc = target_duplicated(t, index, rows, i, err);
    return rc;
}

static int take_batch(struct fill_op *f, const struct batch *in, struct err *err)
{
    if (bug_if(f->plan->mode != PLAN_FILL_SHARED, err))
        return err->code;
    struct batch *rows = target_full_rows(&f->target, in);
    int rc = add_entries(&f->target, 1, rows, err);
    batch_destroy(rows);
    return rc;
}

static int next_fill(struct op *op, uint32_t rows_max, struct batch **out, struct err *err)
{
    struct fill_op *f = (struct fill_op *)op;
    struct batch *in = NULL;
    bool only_checks = f->plan->mode == PLAN_FILL_NOTHING;
    int rc = 0;
    while (!rc && !(rc = op_next(op->child[0], BATCH_ROWS, &in, err)) && in) {
        if (only_checks)
            target_note_keys(&f->target, 1, in->cols[0].data, in->n_rows);
        else
            rc = take_batch(f, in, err);
        batch_destroy(in);
    }
    return rc || !only_checks ? rc : exclusion_check_written(&f->target, EXCLUSION_DEFERRED, err);
}

static const struct op_vtable fill_vtable = {.next = next_fill};

int op_plan_fill(struct exec *x, const struct plan_fill *plan, struct op **out, struct err *err)
{
    if (!x->env.txn)
        return err_set(err, ERR_INTERNAL_ERROR, "a plan fragment cannot write rows");
    int rc = op_new(x, &plan->op, sizeof(struct fill_op), &fill_vtable, out, err);
    if (rc)
        return rc;
    struct fill_op *f = (struct fill_op *)*out;
    f->plan = plan;
    f->op.pure = false;
    return target_open(x, plan->target, &f->target, err);
}
