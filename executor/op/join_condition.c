/* join_condition.c: gathers the inputs of a join's condition, and keeps its operands. */
#include "executor/op/join_condition.h"

#include <stdlib.h>
#include <string.h>

#include "base/config/optimization.h"
#include "base/mem.h"
#include "base/runtime/compute.h"

/* The operands of one join may take this fraction of the statement's free memory. */
enum { MEMORY_SHARE = 8 };

/* A program and the columns that it reads, in ascending order. */
struct reader {
    struct program program;
    const uint32_t *columns;
    uint32_t column_count;
};

struct operand {
    int side;
    struct reader reader;
    struct row_store values;
    uint32_t
        *places; /* For each row of the side, the place of its value, or NO_ROW. May be NULL. */
    uint32_t place_count;
};

struct join_condition {
    struct reader plain, with_operands;
    struct plan_join_operands plan;
    struct operand *operands; /* NULL until they are first used. */
    uint64_t left_count;
    uint64_t pair_counts[2]; /* The pairs of the left_count rows, and those of the current table. */
    bool is_too_large, has_passed_most;
};

static int open_reader(struct exec *x, plan_off at, struct reader *out, struct err *err)
{
    if (bug_if(!at, err) || program_open(x, at, &out->program, err))
        return err->code;
    uint32_t len;
    const void *code = plan_program_code(&x->plan->plan, at, &len);
    struct expr_program_info info;
    if (bug_if(!expr_program_info(code, len, &info), err))
        return err->code;
    out->columns = info.columns;
    out->column_count = info.n_columns;
    return 0;
}

int join_condition_open(struct join_op *j, const struct plan_hash_join *plan, struct err *err)
{
    if (!plan->residual)
        return 0;
    struct join_condition *c = op_alloc(j->op.x, sizeof *c);
    *c = (struct join_condition){.plan = plan->operands};
    if (open_reader(j->op.x, plan->residual, &c->plain, err))
        return err->code;
    j->residual = c->plain.program;
    j->condition = c;
    return 0;
}

/* ---- gathering ---- */

/* `rows` are positions among the live rows of the left batch, in ascending order. */
static void gather_left(const struct join_op *j, const struct reader *reader, const uint32_t *rows,
                        struct batch *out)
{
    struct batch *left = j->left;
    uint32_t count = out->n_rows;
    bool is_one_row = rows[0] == rows[count - 1];
    if (left->sel) {
        uint32_t *selected = arena_alloc(out->arena, count * sizeof *selected);
        for (uint32_t i = 0; i < count; i++)
            selected[i] = left->sel[rows[i]];
        rows = selected;
    }

    for (uint32_t i = 0; i < reader->column_count && reader->columns[i] < j->n_cols[LEFT]; i++) {
        struct vec *from = &left->cols[reader->columns[i]], *to = &out->cols[reader->columns[i]];
        vec_flatten(from, left->sel, left->n_sel, left->arena);
        if (is_one_row) {
            struct datum value = vec_datum(from, rows[0]);
            vec_const(to, &value, count, out->arena);
        } else {
            vec_gather(to, from, rows, count, false, out->arena);
        }
    }
}

/* `first` is the column of `out` at which the right side starts. */
static void gather_right(const struct join_op *j, const struct reader *reader, uint32_t first,
                         const uint32_t *rows, struct batch *out)
{
    const uint16_t *codes = join_find_codes(j, rows, out->n_rows, out->arena);
    for (uint32_t i = 0; i < reader->column_count; i++) {
        uint32_t column = reader->columns[i];
        if (column >= first && column < out->n_cols)
            join_gather_right(j, column - first, rows, codes, out->n_rows, &out->cols[column],
                              out->arena);
    }
}

/* ---- operands ---- */

static void clear_operand(struct operand *o, struct mem_account *account)
{
    mem_release(account, o->place_count * sizeof *o->places);
    free(o->places);
    o->places = NULL;
    o->place_count = 0;
    row_store_clear(&o->values);
}

void join_condition_forget(struct join_op *j, int side)
{
    struct join_condition *c = j->condition;
    if (!c)
        return;
    for (uint32_t i = 0; c->operands && i < c->plan.programs.n; i++)
        if (c->operands[i].side == side)
            clear_operand(&c->operands[i], j->op.x->env.account);
    if (side == RIGHT) {
        c->pair_counts[RIGHT] = 0;
        c->is_too_large = false;
    }
}

/* Computes and keeps the operand for `count` rows of its side. After an error, the values of the
 * rows before the failing one are kept. */
static int compute_values(struct join_op *j, struct operand *o, const uint32_t *rows,
                          uint32_t count, struct err *err)
{
    struct batch *b = batch_for(j->op.x, j->n_cols[o->side]);
    b->n_rows = count;
    if (o->side == LEFT)
        gather_left(j, &o->reader, rows, b);
    else
        gather_right(j, &o->reader, 0, rows, b);

    /* `err` may hold the error of a later pair, which must survive if these rows succeed. */
    struct err own = {0};
    struct vec values;
    struct batch result = {.n_cols = 1, .cols = &values, .arena = b->arena};
    int rc = expr_eval(j->op.x->env.task, o->reader.program.exec, b, count, &values, b->arena,
                       &result.n_sel, &own);
    if (rc)
        *err = own;
    if (result.n_sel) {
        uint16_t *sel = arena_alloc(b->arena, result.n_sel * sizeof *sel);
        for (uint32_t i = 0; i < result.n_sel; i++)
            sel[i] = (uint16_t)i;
        result.sel = sel;
        result.n_rows = count;
        row_store_add(&o->values, &result, NULL);
    }
    j->op.actual.values_decoded += result.n_sel;
    batch_destroy(b);
    return rc;
}

/* Sets the places of the values for the pairs in `sel`, and computes the missing values. On an
 * error, sets *failed to the index in `sel` of the first pair that has no value. */
static int find_places(struct join_op *j, struct operand *o, const uint16_t *sel, uint32_t n,
                       uint32_t *places, struct arena *arena, uint32_t *failed, struct err *err)
{
    const uint32_t *rows = o->side == LEFT ? j->pairs.left : j->pairs.right;
    uint32_t *missing = arena_alloc(arena, n * sizeof *missing), missing_count = 0;
    uint32_t *known = o->places, next_place = o->values.n;
    for (uint32_t i = 0; i < n; i++) {
        uint32_t pair = sel ? sel[i] : i, row = rows[pair];
        if (known[row] == NO_ROW) {
            known[row] = next_place + missing_count;
            missing[missing_count++] = row;
        }
        places[pair] = known[row];
    }
    int rc = missing_count ? compute_values(j, o, missing, missing_count, err) : 0;
    if (!rc)
        return 0;

    *failed = 0;
    for (uint32_t i = n; i-- > 0;) {
        uint32_t pair = sel ? sel[i] : i;
        if (places[pair] >= o->values.n) {
            places[pair] = known[rows[pair]] = NO_ROW;
            *failed = i;
        }
    }
    return rc;
}

/* The condition calls this for a subplan (struct expr_env). An operand has an argument, and the
 * values that a fragment gets from the gateway have none. */
static int call_operand(struct task *task, void *ctx, uint32_t index, const struct vec *args,
                        uint32_t n_args, const uint16_t *sel, uint32_t n, struct vec *out,
                        struct arena *arena, uint32_t *failed, struct err *err)
{
    struct join_op *j = ctx;
    const struct expr_env *env = &j->op.x->expr_env;
    if (bug_if(n_args ? index >= j->condition->plan.programs.n : !env->subplan, err))
        return err->code;
    if (!n_args)
        return env->subplan(task, env->subplan_ctx, index, args, 0, sel, n, out, arena, failed,
                            err);

    struct operand *o = &j->condition->operands[index];
    if (!o->places) {
        o->place_count = o->side == LEFT ? batch_count(j->left) : j->table->rows.n;
        mem_charge_always(j->op.x->env.account, o->place_count * sizeof *o->places);
        o->places = alloc_filled(o->place_count * sizeof *o->places, 0xff);
    }
    const struct pairs *p = &j->pairs;
    uint32_t *places = arena_array(arena, uint32_t, p->n);
    bool is_one_row = o->side == LEFT && p->left[0] == p->left[p->n - 1];
    int rc = find_places(j, o, sel, is_one_row ? 1 : n, places, arena, failed, err);
    if (rc && !*failed)
        return rc;

    const struct vec *values = &o->values.cols[0].values;
    if (is_one_row) {
        struct datum value = vec_datum(values, places[sel ? sel[0] : 0]);
        vec_const(out, &value, p->n, arena);
    } else {
        vec_gather(out, values, places, p->n, false, arena);
    }
    return rc;
}

static int open_operands(struct join_op *j, struct err *err)
{
    struct join_condition *c = j->condition;
    struct exec *x = j->op.x;
    struct operand *operands = op_alloc(x, c->plan.programs.n * sizeof *operands);
    for (uint32_t i = 0; i < c->plan.programs.n; i++) {
        operands[i] = (struct operand){.side = c->plan.right_mask >> i & 1 ? RIGHT : LEFT};
        row_store_init(&operands[i].values, 1, x->env.account);
        if (open_reader(x, plan_list_get(&x->plan->plan, c->plan.programs, i), &operands[i].reader,
                        err))
            return err->code;
    }
    if (open_reader(x, c->plan.condition, &c->with_operands, err))
        return err->code;

    struct expr_env env = x->expr_env;
    env.subplan = call_operand;
    env.subplan_ctx = j;
    expr_exec_rebind(c->with_operands.program.exec, &env);
    c->operands = operands;
    return 0;
}

/* Gives the operands up for the current table if they would outgrow their share of memory. */
static void limit_memory(struct join_op *j)
{
    struct join_condition *c = j->condition;
    uint64_t bytes = 0;
    for (uint32_t i = 0; i < c->plan.programs.n; i++) {
        const struct operand *o = &c->operands[i];
        bytes += row_store_bytes(&o->values) + row_store_growth(&o->values) +
                 (o->side == RIGHT ? j->table->rows.n * sizeof *o->places : 0);
    }
    c->is_too_large = bytes > mem_room(j->op.x->env.account) / MEMORY_SHARE;
    for (uint32_t i = 0; c->is_too_large && i < c->plan.programs.n; i++)
        clear_operand(&c->operands[i], j->op.x->env.account);
}

bool join_condition_keeps_operands(const struct join_op *j)
{
    const struct join_condition *c = j->condition;
    if (!c || !c->plan.condition || c->is_too_large)
        return false;
    uint64_t pairs_min = (uint64_t)OPTIMIZATION(join_operand_pairs);
    bool has_left = (uint32_t)__builtin_popcount(c->plan.right_mask) < c->plan.programs.n;
    return (has_left && c->pair_counts[LEFT] / (c->left_count + 1) >= pairs_min) ||
           (c->plan.right_mask && c->pair_counts[RIGHT] / (j->table->rows.n + 1) >= pairs_min);
}

void join_condition_count(struct join_op *j, uint32_t left_count, uint32_t pair_count)
{
    if (!j->condition)
        return;
    j->condition->left_count += left_count;
    j->condition->pair_counts[LEFT] += pair_count;
    j->condition->pair_counts[RIGHT] += pair_count;
    j->op.actual.asked += pair_count;
}

/* ---- testing ---- */

/* In the nested loop of a NOT IN, a null condition counts as a match. */
static int keep_not_false(struct join_op *j, struct batch *b, struct err *err)
{
    struct vec v;
    uint32_t n_ok, kept = 0;
    uint16_t *sel = arena_alloc(b->arena, b->n_rows * sizeof *sel);
    int rc = expr_eval(j->op.x->env.task, j->residual.exec, b, b->n_rows, &v, b->arena, &n_ok, err);
    for (uint32_t i = 0; !rc && i < b->n_rows; i++) {
        struct datum d = vec_datum(&v, i);
        if (d.null || d.u.b)
            sel[kept++] = (uint16_t)i;
    }
    b->sel = sel;
    b->n_sel = kept;
    return rc;
}

bool join_condition_passes_most(const struct join_op *j)
{
    return j->condition && j->condition->has_passed_most;
}

int join_condition_test(struct join_op *j, struct batch *joined, struct err *err)
{
    enum { REJECTED_SHARE = 8 }; /* Most pairs pass if at most this fraction of them fails. */
    struct join_condition *c = j->condition;
    struct pairs *p = &j->pairs;
    join_condition_count(j, 0, p->n);
    if (join_condition_keeps_operands(j)) {
        if (!c->operands && open_operands(j, err))
            return err->code;
        limit_memory(j);
    }
    struct reader *reader = join_condition_keeps_operands(j) ? &c->with_operands : &c->plain;

    struct batch *b = joined;
    if (!joined) {
        b = batch_for(j->op.x, j->n_cols[LEFT] + j->n_cols[RIGHT]);
        b->n_rows = p->n;
        gather_left(j, reader, p->left, b);
        gather_right(j, reader, j->n_cols[LEFT], p->right, b);
    }
    uint32_t seen;
    int rc = j->null_aware && !j->hash
                 ? keep_not_false(j, b, err)
                 : program_filter(j->op.x, &reader->program, b, p->n, &seen, err);

    c->has_passed_most = b->n_sel >= p->n - p->n / REJECTED_SHARE;
    bool needs_pairs = !joined || j->type != PLAN_JOIN_INNER;
    for (uint32_t i = 0; needs_pairs && b->n_sel < p->n && i < b->n_sel; i++) {
        p->left[i] = p->left[b->sel[i]];
        p->right[i] = p->right[b->sel[i]];
    }
    p->n = b->n_sel;
    if (!joined)
        batch_destroy(b);
    return rc;
}
