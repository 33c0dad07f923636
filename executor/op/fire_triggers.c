/* fire_triggers.c: fires the triggers of a view, or of a table whose partitions or child tables are
 * written (see plan_fire in planner/plan/plan_write.h). */
#include <string.h>

#include "executor/op/foreign_writer.h"
#include "executor/write/trigger.h"
#include "executor/write/writers.h"

struct fire_op {
    struct op op;
    const struct plan_fire *plan;
    struct target target;
    struct program *set;
    uint32_t *types;
    bool done;
};

static int compute_new_rows(struct fire_op *f, struct batch *old, struct batch *new_rows,
                            struct err *err)
{
    uint32_t n_ok;
    int rc =
        programs_eval(f->op.x, f->set, f->plan->set.n, f->types, old, new_rows->cols, &n_ok, err);
    for (uint32_t c = 0; !rc && c < f->plan->set.n; c++)
        vec_flatten(&new_rows->cols[c], NULL, 0, old->arena);
    return rc;
}

/* Runs the INSTEAD OF triggers. `rows` is a dense copy of `in`. It is overwritten with the rows
 * that the triggers return, while the extra columns after them are carried along. Sets *kept to the
 * rows for which the triggers did not return null. */
static int fire_instead_triggers(struct fire_op *f, struct batch *in, struct batch *rows,
                                 struct batch **kept, struct err *err)
{
    struct target *t = &f->target;
    uint8_t command = f->plan->command;
    uint32_t n = rows->n_rows;
    bool *live = memset(arena_alloc(rows->arena, n + 1), 1, n);
    uint16_t *sel = arena_array(rows->arena, uint16_t, n + 1);
    if (command == PLAN_UPDATE && compute_new_rows(f, in, rows, err))
        return err->code;
    if (t->triggers && triggers_before(t, command == PLAN_INSERT ? NULL : in, NULL,
                                       command == PLAN_DELETE ? NULL : rows, live, err))
        return err->code;
    struct batch view = *rows;
    view.sel = sel;
    view.n_sel = 0;
    for (uint32_t i = 0; i < n; i++)
        if (live[i])
            sel[view.n_sel++] = (uint16_t)i;
    if (!view.n_sel)
        return 0;
    *kept = batch_slice(f->op.x, &view, 0, view.n_sel);
    if (f->plan->role.counts)
        f->op.x->affected += view.n_sel;
    return target_check_views(t, *kept, err);
}

static int write_instead(struct fire_op *f, struct batch *take_in, struct batch **out,
                         struct err *err)
{
    struct batch *in = batch_slice(f->op.x, take_in, 0, batch_count(take_in)),
                 *rows = batch_slice(f->op.x, in, 0, in->n_rows), *kept = NULL;
    int rc = fire_instead_triggers(f, in, rows, &kept, err);
    if (!rc && f->plan->role.returns)
        *out = kept;
    else
        batch_destroy(kept);
    batch_destroy(rows);
    batch_destroy(in);
    batch_destroy(take_in);
    return rc;
}

static int pull(struct fire_op *f, bool by_row, struct batch **out, struct err *err)
{
    struct target **whole = writers_whole(f->op.x), *outer = *whole;
    *whole = &f->target;
    if (!f->plan->instead)
        f->op.child[0]->by_row |= f->op.by_row;
    int rc = op_next(f->op.child[0], by_row && f->plan->instead ? 1 : BATCH_ROWS, out, err);
    *whole = outer;
    return rc;
}

static int next_fire(struct op *op, uint32_t rows_max, struct batch **out, struct err *err)
{
    struct fire_op *f = (struct fire_op *)op;
    bool by_row = false;
    int rc = f->target.triggers ? triggers_begin(&f->target, &by_row, err) : 0;
    while (!rc && !*out && !f->done) {
        struct batch *in = NULL;
        rc = pull(f, op->by_row || op->x->sees_writes, &in, err);
        f->done = !rc && !in;
        if (f->done)
            rc = writers_finish_target(&f->target, f->plan->role, err);
        else if (!rc && f->plan->instead)
            rc = write_instead(f, in, out, err);
        else
            *out = in;
    }
    return rc;
}

static void rewind_fire(struct op *op)
{
    ((struct fire_op *)op)->done = false;
}

static const struct op_vtable fire_vtable = {next_fire, rewind_fire, NULL};

int op_plan_fire(struct exec *x, const struct plan_fire *plan, struct op **out, struct err *err)
{
    if (!x->env.txn)
        return err_set(err, ERR_INTERNAL_ERROR, "a plan fragment cannot write rows");
    writers_open(x);
    if (plan->foreign)
        return foreign_writer_open(x, plan, out, err);
    if (op_new(x, &plan->op, sizeof(struct fire_op), &fire_vtable, out, err))
        return err->code;
    struct fire_op *f = (struct fire_op *)*out;
    struct target *t = &f->target;
    f->plan = plan;
    f->op.pure = false;
    if (target_open(x, plan->target, t, err) || triggers_open(t, err))
        return err->code;
    f->set = op_alloc(x, sizeof *f->set * (plan->set.n + 1));
    f->types = op_alloc(x, sizeof *f->types * (plan->set.n + 1));
    for (uint32_t i = 0; i < plan->set.n; i++) {
        f->types[i] = t->cols[i]->type_oid;
        if (program_open(x, plan_list_get(&x->plan->plan, plan->set, i), &f->set[i], err))
            return err->code;
        op_runs(&f->op, &f->set[i]);
    }
    return 0;
}
