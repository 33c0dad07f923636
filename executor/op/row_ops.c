/* row_ops.c: operators that work row by row: FILTER, PROJECT, LIMIT, APPEND. */
#include "executor/op/row_ops.h"

#include <string.h>

#include "base/config/optimization.h"
#include "base/encoding/key.h"
#include "base/runtime/compute.h"

#include "executor/exec_int.h"
#include "executor/expected_rows.h"
#include "executor/op/append_prefetch.h"
#include "executor/op/filter_input.h"
#include "executor/op/group_limit.h"
#include "executor/op/short_batch.h"
#include "executor/op/topn_collated.h"
#include "executor/rows/row_key.h"
#include "types/expr/collated.h"

/* ---- FILTER ---- */

struct filter_op {
    struct op op;
    struct program program;
    struct filter_input input;
    bool once, passed; /* once: it is asked before the first row is */
};

static int ask_once(struct filter_op *f, struct err *err)
{
    struct batch *row = batch_for(f->op.x, 0);
    uint32_t seen;
    row->n_rows = 1;
    int rc = program_filter(f->op.x, &f->program, row, 1, &seen, err);
    f->passed = !rc && row->n_sel;
    f->op.ended = !f->passed;
    batch_destroy(row);
    return rc;
}

int filter_decide_early(struct op *op, bool *reads_child, struct err *err)
{
    struct filter_op *f = (struct filter_op *)op;
    bool is_undecided = f->once && !f->passed;
    if (is_undecided && append_prefetch_may_run(op->x, &f->program) && ask_once(f, err))
        return err->code;
    *reads_child = !f->once || f->passed;
    return 0;
}

static int next_filter(struct op *op, uint32_t rows_max, struct batch **out, struct err *err)
{
    struct filter_op *f = (struct filter_op *)op;
    if (f->once && !f->passed) {
        int rc = ask_once(f, err);
        if (rc || !f->passed)
            return rc;
    }
    if (f->once)
        return op_next(op->child[0], op_want(op->child[0], rows_max), out, err);
    if (filter_input_is_empty(&f->input)) {
        int rc = op_next(op->child[0], op_want(op->child[0], rows_max), &f->input.next, err);
        if (rc || !f->input.next)
            return rc;
    }
    *out = filter_input_test(op, &f->program, &f->input, rows_max, err);
    return 0;
}

static void rewind_filter(struct op *op)
{
    struct filter_op *f = (struct filter_op *)op;
    filter_input_clear(&f->input);
    f->passed = false;
}

static const struct op_vtable filter_vtable = {next_filter, rewind_filter, rewind_filter};

int op_plan_filter(struct exec *x, const struct plan_filter *plan, struct op **out, struct err *err)
{
    int rc = op_new(x, &plan->op, sizeof(struct filter_op), &filter_vtable, out, err);
    if (rc)
        return rc;
    struct filter_op *f = (struct filter_op *)*out;
    f->once = plan->once;
    rc = program_open(x, plan->program, &f->program, err);
    op_runs(&f->op, &f->program);
    return rc;
}

/* ---- PROJECT ---- */

struct project_op {
    struct op op;
    uint32_t n;
    struct program *programs;
    uint32_t *types;
    bool in_turn; /* calls here and below mind their turn among each other: a row at a time */
    bool singly;  /* also up to who writes them: a source goes on once its last rows are written */
    bool has_subquery;
    struct batch_list returned; /* of a write by row: all of it, before its first row */
    uint32_t at;
    struct topn_collated_spec top_spec;
    struct topn_collated *top; /* NULL unless rows are dropped for a sort above. */
};

/* Several rows a call all the same: a batch of one would cost whoever stands above. */
static int next_in_turn(struct project_op *p, uint32_t rows_max, struct batch **out,
                        struct err *err)
{
    struct op *op = &p->op;
    const struct plan_col *cols = plan_at(&op->x->plan->plan, op->plan->cols, struct plan_col);
    struct batch *b = *out = batch_for(op->x, p->n), *one;
    uint32_t n = 0, max = rows_max < BATCH_ROWS ? rows_max : BATCH_ROWS;
    for (uint32_t c = 0; c < p->n; c++)
        vec_alloc(&b->cols[c], (enum phys_kind)cols[c].kind, max, b->arena);
    for (; n < max; n++) {
        int rc = op_next(op->child[0], 1, &one, err);
        if (rc == 0 && !one)
            break;
        uint32_t n_ok;
        struct vec *row = one ? arena_array(one->arena, struct vec, p->n + 1) : NULL;
        if (rc == 0)
            rc = programs_eval(op->x, p->programs, p->n, p->types, one, row, &n_ok, err);
        for (uint32_t c = 0; rc == 0 && c < p->n; c++) {
            struct datum d = vec_datum(&row[c], batch_row(one, 0));
            d = compute_copy_datum(&d, b->arena);
            vec_put_value(&b->cols[c], n, p->types[c], &d, b->arena);
        }
        batch_destroy(one);
        if (rc) {
            op_fail_later(op, err);
            break;
        }
    }
    b->n_rows = n;
    for (uint32_t c = 0; c < p->n; c++)
        b->cols[c].n = n;
    if (n == 0 && !op->failed)
        op->ended = true;
    return 0;
}

/* A client that takes only some of what RETURNING gives has changed all the rows. */
static int next_returned(struct project_op *p, struct batch **out, struct err *err)
{
    struct op *op = &p->op;
    while (!op->ended) {
        struct batch *b;
        int rc = next_in_turn(p, BATCH_ROWS, &b, err);
        if (rc == 0 && op->failed)
            rc = (*err = *op->stop).code;
        if (rc == 0 && b->n_rows)
            rc = batch_list_add(op->x, &p->returned, b, "RETURNING", err);
        batch_destroy(b);
        if (rc)
            return rc;
    }
    op->ended = p->at == p->returned.n;
    if (op->ended)
        return 0;
    *out = p->returned.batches[p->at];
    p->returned.batches[p->at++] = NULL;
    return 0;
}

static void close_project(struct op *op)
{
    batch_list_clear(&((struct project_op *)op)->returned);
    topn_collated_destroy(((struct project_op *)op)->top);
    ((struct project_op *)op)->top = NULL;
}

void project_expect_top_rows(struct op *op, const struct plan_sort_key *key, uint64_t keep)
{
    if (key->type_oid != TYPE_COLLATED || op->plan->kind != PLAN_OP_PROJECT ||
        !OPTIMIZATION(collation_without_keys))
        return;
    struct project_op *p = (struct project_op *)op;
    for (uint32_t i = 0; i < p->n; i++)
        if (i == key->column ? !p->programs[i].exec : !program_pure(&p->programs[i]))
            return;
    const struct plan *plan = &op->x->plan->plan;
    plan_off at =
        plan_list_get(plan, ((const struct plan_project *)op->plan)->programs, key->column);
    struct topn_collated_spec spec = {.keep = keep, .is_descending = key->desc};
    uint32_t len;
    if (!collated_is_column_key(plan_program_code(plan, at, &len), &spec.column, &spec.rules))
        return;
    topn_collated_destroy(p->top);
    p->top_spec = spec;
    p->top = topn_collated_create(&spec, op->x->env.account);
}

int project_batch(struct op *op, struct batch *b, struct vec *cols, struct err *err)
{
    const struct project_op *p = (const struct project_op *)op;
    uint32_t n_ok;
    return programs_eval(op->x, p->programs, p->n, p->types, b, cols, &n_ok, err);
}

static int next_project(struct op *op, uint32_t rows_max, struct batch **out, struct err *err)
{
    struct project_op *p = (struct project_op *)op;
    struct batch *b;
    if (p->in_turn && op->child[0]->by_row)
        return next_returned(p, out, err);
    if (p->in_turn)
        return next_in_turn(p, rows_max, out, err);
    uint32_t max = p->singly ? 1 : op->pure ? BATCH_ROWS : rows_max;
    int rc = op_next(op->child[0], max, &b, err);
    if (rc || !b)
        return rc;
    /* A subquery may read the rows for a whole batch at once (subquery_cache.h). */
    if (p->has_subquery && op->drained && !op->in_turn && !op->x->sees_writes)
        b = short_batch_extend(op->child[0], b);
    if (p->top && ((rc = topn_collated_apply(p->top, b, err)) || !batch_count(b))) {
        *out = b;
        return rc;
    }
    struct vec *cols = arena_array(b->arena, struct vec, p->n + 1);
    uint32_t n_ok;
    if (programs_eval(op->x, p->programs, p->n, p->types, b, cols, &n_ok, err)) {
        op_fail_later(op, err);
        batch_cut(b, n_ok);
    }
    b->cols = cols;
    b->n_cols = p->n;
    *out = b;
    return 0;
}

static bool is_over_source(const struct op *op)
{
    while (op->plan->kind == PLAN_OP_FILTER)
        op = op->child[0];
    return op->plan->kind == PLAN_OP_SOURCE;
}

static const struct op_vtable project_vtable = {next_project, NULL, close_project};

int op_plan_project(struct exec *x, const struct plan_project *plan, struct op **out,
                    struct err *err)
{
    int rc = op_new(x, &plan->op, sizeof(struct project_op), &project_vtable, out, err);
    if (rc)
        return rc;
    struct project_op *p = (struct project_op *)*out;
    const struct plan_col *cols = plan_at(&x->plan->plan, plan->op.cols, struct plan_col);
    const struct project_op *original = (const struct project_op *)op_original(&p->op);
    if (original)
        p->top = topn_collated_create(&original->top_spec, x->env.account);
    bool here = false;
    p->n = plan->programs.n;
    p->programs = op_alloc(x, sizeof *p->programs * (p->n + 1));
    p->types = op_alloc(x, sizeof *p->types * (p->n + 1));
    for (uint32_t i = 0; rc == 0 && i < p->n; i++) {
        rc = program_open_column(x, plan_list_get(&x->plan->plan, plan->programs, i),
                                 &p->programs[i], err);
        op_runs(&p->op, &p->programs[i]);
        p->types[i] = cols[i].type_oid;
        here |= (p->programs[i].traits & EXPR_IN_TURN) != 0;
        p->has_subquery |= (p->programs[i].traits & EXPR_HAS_SUBPLAN) != 0;
    }
    struct op *child = p->op.child[0];
    p->singly = here && child->in_turn && is_over_source(child);
    uint16_t kind = child->plan->kind;
    bool is_returning = kind == PLAN_OP_INSERT || kind == PLAN_OP_MODIFY || kind == PLAN_OP_ROUTE ||
                        kind == PLAN_OP_FIRE;
    p->in_turn = here && (child->in_turn || is_returning) && !p->singly;
    child->by_row |= p->in_turn && is_returning;
    return rc;
}

/* ---- LIMIT ---- */

struct limit_op {
    struct op op;
    const struct plan_limit *plan;
    struct program limit, offset;
    bool known, endless, in_ties;
    uint64_t skip, left;
    struct buf last_key;
};

static int read_count(struct op *op, struct program *p, const char *what, enum err_code code,
                      uint64_t *out, bool *null, struct err *err)
{
    struct arena scratch;
    struct datum v;
    arena_init(&scratch, NULL);
    int rc = program_scalar(op->x, p, &scratch, &v, err);
    arena_done(&scratch);
    if (rc)
        return rc;
    *null = v.null;
    if (!v.null && v.u.i64 < 0)
        return err_set(err, code, "%s must not be negative", what);
    *out = v.null ? 0 : (uint64_t)v.u.i64;
    return 0;
}

static int learn_limit(struct limit_op *l, struct err *err)
{
    bool null = true;
    int rc = 0;
    l->skip = 0;
    if (l->offset.exec)
        rc = read_count(&l->op, &l->offset, "OFFSET", ERR_INVALID_ROW_COUNT_IN_OFFSET, &l->skip,
                        &null, err);
    null = true;
    if (rc == 0 && l->limit.exec)
        rc = read_count(&l->op, &l->limit, "LIMIT", ERR_INVALID_ROW_COUNT_IN_LIMIT, &l->left, &null,
                        err);
    l->endless = null;
    bool few = !null && l->left < BATCH_ROWS && l->skip < BATCH_ROWS;
    op_expect_rows(l->op.child[0], few ? (uint32_t)(l->left + l->skip) : 0, !l->plan->with_ties);
    l->known = true;
    l->in_ties = l->plan->by_runs && !l->endless;
    buf_reset(&l->last_key);
    return rc;
}

int op_limit_decide_early(struct op *op, bool *reads_child, struct err *err)
{
    if (((const struct plan_limit *)op->plan)->per_group) {
        *reads_child = false;
        return 0;
    }

    struct limit_op *l = (struct limit_op *)op;
    bool may_run =
        append_prefetch_may_run(op->x, &l->limit) && append_prefetch_may_run(op->x, &l->offset);
    if (!l->known && may_run && learn_limit(l, err))
        return err->code;
    *reads_child = l->known && (l->endless || l->left);
    return 0;
}

static void put_tie_key(struct limit_op *l, struct batch *b, uint32_t live_row, struct buf *out)
{
    row_key_make(&l->op.x->plan->plan, l->plan->ties, b, batch_row(b, live_row), out);
}

/* Keeps the rows of the last key and of l->left more keys. A Vector Scan can go back to a smaller
 * key. That key may have been counted already, so it does not start a run. */
static void keep_runs(struct limit_op *l, struct batch *b)
{
    struct buf key = {0};
    uint32_t live = batch_count(b), n = 0;
    for (uint32_t c = 0; c < b->n_cols; c++)
        vec_flatten(&b->cols[c], b->sel, b->n_sel, b->arena);
    for (; n < live; n++) {
        put_tie_key(l, b, n, &key);
        int order =
            l->last_key.len ? key_compare(key.data, key.len, l->last_key.data, l->last_key.len) : 1;
        if (order == 0 || (order < 0 && l->plan->by_runs))
            continue;
        if (l->left == 0)
            break;
        l->left--;
        buf_reset(&l->last_key);
        buf_put(&l->last_key, key.data, key.len);
    }
    buf_done(&key);
    batch_cut(b, n);
    l->op.ended = n < live;
    compute_tick(n);
}

static int next_ties(struct limit_op *l, struct batch **out, struct err *err)
{
    struct op *child = l->op.child[0];
    int rc = op_next(child, op_want(child, l->plan->by_runs ? BATCH_ROWS : 1), out, err);
    if (!rc && *out)
        keep_runs(l, *out);
    return rc;
}

static int next_limit(struct op *op, uint32_t rows_max, struct batch **out, struct err *err)
{
    struct limit_op *l = (struct limit_op *)op;
    if (!l->known) {
        int rc = learn_limit(l, err);
        if (rc)
            return rc;
    }
    for (;;) {
        struct batch *b;
        if (l->in_ties)
            return next_ties(l, out, err);
        if (!l->endless && l->left == 0) {
            /* Each partition has its own search, and their candidates must not add up. */
            if (op->child[0]->plan->kind == PLAN_OP_VECTOR_SCAN)
                op_release(op->child[0]);
            op->ended = true;
            return 0;
        }
        uint64_t want = rows_max;
        if (!l->endless && want > l->left)
            want = l->left;
        if (l->skip)
            want = l->skip < BATCH_ROWS ? l->skip : BATCH_ROWS;
        int rc = op_next(op->child[0], (uint32_t)want, &b, err);
        if (rc || !b)
            return rc;
        uint32_t live = batch_count(b);
        if (l->skip) {
            l->skip -= live;
            batch_destroy(b);
            continue;
        }
        if (!l->endless)
            l->left -= live;
        if (!l->endless && l->left == 0 && l->plan->with_ties) {
            put_tie_key(l, b, live - 1, &l->last_key);
            l->in_ties = true;
        }
        *out = b;
        return 0;
    }
}

uint64_t op_limit_count_wanted(const struct op *op, uint64_t wanted)
{
    const struct limit_op *l = (const struct limit_op *)op;
    if (!l->known || l->in_ties)
        return 0;
    if (!l->endless && l->left < wanted)
        wanted = l->left;
    return wanted > UINT64_MAX - l->skip ? UINT64_MAX : wanted + l->skip;
}

static void rewind_limit(struct op *op)
{
    ((struct limit_op *)op)->known = false;
}

static void close_limit(struct op *op)
{
    buf_done(&((struct limit_op *)op)->last_key);
}

static const struct op_vtable limit_vtable = {next_limit, rewind_limit, close_limit};

int op_plan_limit(struct exec *x, const struct plan_limit *plan, struct op **out, struct err *err)
{
    if (plan->per_group)
        return group_limit_open(x, plan, out, err);
    int rc = op_new(x, &plan->op, sizeof(struct limit_op), &limit_vtable, out, err);
    if (rc)
        return rc;
    struct limit_op *l = (struct limit_op *)*out;
    l->plan = plan;
    buf_init(&l->last_key);
    rc = program_open(x, plan->limit, &l->limit, err);
    return rc ? rc : program_open(x, plan->offset, &l->offset, err);
}

/* ---- APPEND ---- */

struct append_op {
    struct op op;
    bool has_begun, second;
};

static int next_append(struct op *op, uint32_t rows_max, struct batch **out, struct err *err)
{
    struct append_op *a = (struct append_op *)op;
    if (!a->second) {
        if (!a->has_begun)
            append_prefetch(op);
        a->has_begun = true;

        int rc = op_next(op->child[0], op_want(op->child[0], rows_max), out, err);
        if (rc || *out)
            return rc;
        a->second = true;
    }
    return op_next(op->child[1], op_want(op->child[1], rows_max), out, err);
}

static void rewind_append(struct op *op)
{
    struct append_op *a = (struct append_op *)op;
    a->has_begun = a->second = false;
}

static const struct op_vtable append_vtable = {next_append, rewind_append, NULL};

int op_plan_append(struct exec *x, const struct plan_append *plan, struct op **out, struct err *err)
{
    return op_new(x, &plan->op, sizeof(struct append_op), &append_vtable, out, err);
}
