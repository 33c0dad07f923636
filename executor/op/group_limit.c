/* group_limit.c: LIMIT and OFFSET for each outer row of a grouped subquery. */
#include "executor/op/group_limit.h"

#include <string.h>

struct group_limit_op {
    struct op op;
    struct program limit, offset;
    bool is_started;
    uint64_t first, end; /* The positions of an outer row's rows that are returned. */
    uint32_t counts[BATCH_ROWS];
};

/* Sets *out to the value of `program`, unless the program is absent or gives NULL. */
static int read_count(struct exec *x, struct program *program, uint64_t *out, struct err *err)
{
    struct arena scratch;
    struct datum value = {.null = true};
    arena_init(&scratch, x->env.account);
    int rc = program_is_absent(program) ? 0 : program_scalar(x, program, &scratch, &value, err);
    arena_done(&scratch);
    if (rc || value.null)
        return rc;
    /* The ordinary plan has run with the same values, and it rejects negative ones. */
    *out = (uint64_t)value.u.i64;
    return 0;
}

static int start(struct group_limit_op *l, struct err *err)
{
    uint64_t limit = INT64_MAX;
    l->first = 0;
    if (read_count(l->op.x, &l->offset, &l->first, err) ||
        read_count(l->op.x, &l->limit, &limit, err))
        return err->code;
    l->end = l->first + limit;
    memset(l->counts, 0, sizeof l->counts);
    l->is_started = true;
    return 0;
}

static int next_group_limit(struct op *op, uint32_t rows_max, struct batch **out, struct err *err)
{
    struct group_limit_op *l = (struct group_limit_op *)op;
    if ((!l->is_started && start(l, err)) || op_next(op->child[0], BATCH_ROWS, out, err))
        return err->code;
    struct batch *b = *out;
    if (!b)
        return 0;
    struct vec *numbers = &b->cols[op->plan->n_cols - 1];
    uint32_t live = batch_count(b), n = 0;
    uint16_t *sel = arena_alloc(b->arena, live * sizeof *sel);
    vec_flatten(numbers, b->sel, b->n_sel, b->arena);
    for (uint32_t i = 0; i < live; i++) {
        uint32_t row = batch_row(b, i);
        uint32_t position = l->counts[((const int32_t *)numbers->data)[row]]++;
        sel[n] = (uint16_t)row;
        n += position >= l->first && position < l->end;
    }
    b->sel = sel;
    b->n_sel = n;
    return 0;
}

static void rewind_group_limit(struct op *op)
{
    ((struct group_limit_op *)op)->is_started = false;
}

static const struct op_vtable group_limit_vtable = {next_group_limit, rewind_group_limit, NULL};

int group_limit_open(struct exec *x, const struct plan_limit *plan, struct op **out,
                     struct err *err)
{
    if (op_new(x, &plan->op, sizeof(struct group_limit_op), &group_limit_vtable, out, err))
        return err->code;
    struct group_limit_op *l = (struct group_limit_op *)*out;
    int rc = program_open(x, plan->limit, &l->limit, err);
    return rc ? rc : program_open(x, plan->offset, &l->offset, err);
}
