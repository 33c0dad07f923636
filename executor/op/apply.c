/* apply.c: APPLY, an inner plan opened for each outer row. executor/subplan.c does the same for
 * programs. */
#include <string.h>

#include "base/config/optimization.h"
#include "base/runtime/compute.h"
#include "executor/expected_rows.h"
#include "executor/fragment.h"
#include "executor/group_answers.h"
#include "executor/op/apply_batch.h"
#include "executor/op/apply_function.h"
#include "executor/op/apply_memo.h"

struct apply_op {
    struct op op;
    const struct plan_apply *plan;
    struct program condition;
    struct batch *left;
    struct batch *answers;         /* by the subplan for many, `repeats` a row; NULL: none */
    uint32_t asked_from, asked_to; /* the live rows that they are for */
    uint32_t at;                   /* live row being served; its inner plan is open when `open` */
    struct group_answers grouped;  /* For the live rows from `grouped_from` on. */
    uint32_t grouped_from;
    bool open, matched;
    bool is_unbatched; /* The condition has failed for a batch, so the rows go one by one. */
    uint32_t n_left, n_right;
    struct apply_memo memo;
    struct apply_function *function; /* NULL unless the inner plan is a set-returning function. */
};

static void open_inner(struct apply_op *a)
{
    struct exec *x = a->op.x;
    struct datum *values = arena_array(a->left->arena, struct datum, a->plan->outer.n + 1);
    uint32_t row = batch_row(a->left, a->at);
    for (uint32_t i = 0; i < a->plan->outer_from.n; i++)
        values[i] =
            vec_datum(&a->left->cols[plan_list_get(&x->plan->plan, a->plan->outer_from, i)], row);
    a->open = true;
    a->matched = false;
    if (a->plan->memoise && apply_memo_begin(&a->memo, values, a->plan->outer.n, a->left->arena))
        return;
    exec_set_slots(x, a->plan->outer, values);
    op_rewind(a->op.child[1]);
    if (a->plan->join_type == PLAN_JOIN_SEMI || a->plan->join_type == PLAN_JOIN_ANTI)
        op_expect_first_match(a->op.child[1]);
}

/* The outer row beside each inner row (or beside nulls). */
static struct batch *pair_up(struct apply_op *a, struct batch *inner)
{
    struct exec *x = a->op.x;
    uint32_t n = inner ? batch_count(inner) : 1, row = batch_row(a->left, a->at);
    bool semi = a->plan->join_type == PLAN_JOIN_SEMI || a->plan->join_type == PLAN_JOIN_ANTI;
    struct batch *b = batch_for(x, a->n_left + (semi && !a->condition.exec ? 0 : a->n_right));
    const struct plan_col *cols =
        plan_at(&x->plan->plan, a->op.child[1]->plan->cols, struct plan_col);
    b->n_rows = n;
    for (uint32_t c = 0; c < a->n_left; c++) {
        struct datum d = vec_datum(&a->left->cols[c], row), copy = compute_copy_datum(&d, b->arena);
        vec_const(&b->cols[c], &copy, n, b->arena);
    }
    for (uint32_t c = 0; c + a->n_left < b->n_cols; c++) {
        if (!inner) {
            struct datum null = datum_null((enum phys_kind)cols[c].kind);
            vec_const(&b->cols[a->n_left + c], &null, n, b->arena);
        }
    }
    if (!inner)
        return b;
    uint32_t *idx = arena_alloc(b->arena, (n + 1) * sizeof *idx);
    for (uint32_t i = 0; i < n; i++)
        idx[i] = batch_row(inner, i);
    for (uint32_t c = 0; c + a->n_left < b->n_cols; c++) {
        vec_flatten(&inner->cols[c], inner->sel, inner->n_sel, inner->arena);
        vec_gather(&b->cols[a->n_left + c], &inner->cols[c], idx, n, true, b->arena);
    }
    return b;
}

static void drop_left(struct apply_op *a)
{
    batch_destroy(a->left);
    batch_destroy(a->answers);
    a->left = a->answers = NULL;
    group_answers_clear(&a->grouped);
}

static void end_row(struct apply_op *a)
{
    a->open = false;
    if (++a->at == batch_count(a->left))
        drop_left(a);
}

/* For as many of the next outer rows as a batch has answers for. */
static int ask_together(struct apply_op *a, struct err *err)
{
    struct exec *x = a->op.x;
    uint32_t n = batch_count(a->left) - a->at, n_args = a->plan->outer_from.n;
    uint32_t repeats = a->plan->repeats, rows[BATCH_ROWS];
    bool may =
        repeats && repeats <= BATCH_ROWS && !a->is_unbatched && may_ask_many(x, a->plan->many, n);
    n = may && n > BATCH_ROWS / repeats ? BATCH_ROWS / repeats : n;
    batch_destroy(a->answers);
    a->answers = NULL;
    a->asked_from = a->at;
    a->asked_to = a->at + n;
    if (!may)
        return 0;
    struct vec *args = arena_array(a->left->arena, struct vec, n_args);
    for (uint32_t i = 0; i < n; i++)
        rows[i] = batch_row(a->left, a->at + i);
    for (uint32_t k = 0; k < n_args; k++)
        args[k] = a->left->cols[plan_list_get(&x->plan->plan, a->plan->outer_from, k)];
    return ask_many(x, a->plan->many, args, rows, n, repeats, &a->answers, err);
}

static uint32_t first_answer(const struct apply_op *a)
{
    return (a->at - a->asked_from) * a->plan->repeats;
}

static bool is_answered(const struct apply_op *a)
{
    bool is = a->answers && a->at < a->asked_to;
    for (uint32_t i = 0; is && i < a->plan->repeats; i++)
        is = many_says(a->answers, PLAN_MANY_KNOWN, first_answer(a) + i);
    return is;
}

/* Outer rows and the inner rows that a plan for many has found for them. The pairs of an outer row
 * are adjacent. An inner row of UINT32_MAX stands for the nulls of a LEFT join. */
struct pairs {
    uint32_t count;
    uint32_t left[BATCH_ROWS], right[BATCH_ROWS];
    bool is_grouped; /* The inner rows are in apply_op.grouped, and not in apply_op.answers. */
};

static struct batch *gather_pairs(struct apply_op *a, const struct pairs *pairs)
{
    const struct plan_col *cols = plan_at(&a->op.x->plan->plan, a->op.plan->cols, struct plan_col);
    struct batch *b = batch_for(a->op.x, a->n_left + a->n_right);
    uint32_t n = b->n_rows = pairs->count;
    for (uint32_t c = 0; c < a->n_left; c++)
        vec_gather(&b->cols[c], &a->left->cols[c], pairs->left, n, true, b->arena);

    for (uint32_t c = 0; c < a->n_right; c++) {
        struct vec *to = &b->cols[a->n_left + c];
        struct datum null = datum_null((enum phys_kind)cols[a->n_left + c].kind);
        if (!pairs->is_grouped)
            vec_gather(to, &a->answers->cols[PLAN_MANY_VALUES + c], pairs->right, n, true,
                       b->arena);
        else if (a->grouped.rows.n)
            vec_gather(to, &a->grouped.rows.cols[c].values, pairs->right, n, true, b->arena);
        else
            vec_const(to, &null, n, b->arena);
    }
    return b;
}

/* Keeps the pairs that are live in `passed`, and gives nulls to each outer row that loses all. */
static void keep_or_pad(struct pairs *pairs, const struct batch *passed)
{
    uint32_t kept = 0, next = 0;
    for (uint32_t i = 0; i < pairs->count; i++) {
        uint32_t left = pairs->left[i];
        bool passes = next < passed->n_sel && passed->sel[next] == i;
        bool is_last = i + 1 == pairs->count || pairs->left[i + 1] != left;
        bool has_match = kept && pairs->left[kept - 1] == left;
        next += passes;
        if (passes || (is_last && !has_match)) {
            pairs->right[kept] = passes ? pairs->right[i] : UINT32_MAX;
            pairs->left[kept++] = left;
        }
    }
    pairs->count = kept;
}

/* Sets *out to the joined rows of the outer rows from `from` up to a->at. If the condition fails,
 * it returns no rows and goes back to `from`, because the query may never need the row that
 * failed. */
static int serve_pairs(struct apply_op *a, struct pairs *pairs, uint32_t from, struct batch **out,
                       struct err *err)
{
    struct batch *b = gather_pairs(a, pairs);
    bool is_tested = a->condition.exec && pairs->count;
    uint32_t seen;
    if (is_tested && program_filter(a->op.x, &a->condition, b, BATCH_ROWS, &seen, err)) {
        batch_destroy(b);
        if (!fragment_may_defer_error(err->code))
            return err->code;
        err_clear(err);
        group_answers_clear(&a->grouped);
        a->is_unbatched = true;
        a->at = a->asked_to = from;
        return 0;
    }

    if (is_tested && a->plan->join_type == PLAN_JOIN_LEFT && b->n_sel < pairs->count) {
        keep_or_pad(pairs, b);
        batch_destroy(b);
        b = gather_pairs(a, pairs);
    }
    *out = b;
    if (a->at == batch_count(a->left))
        drop_left(a);
    return 0;
}

/* Serves the next outer rows, as far as the subplan for many has answered them. */
static int serve_answered(struct apply_op *a, struct batch **out, struct err *err)
{
    struct pairs pairs;
    uint32_t from = a->at, n = 0;
    for (; is_answered(a); a->at++) {
        for (uint32_t i = 0; i < a->plan->repeats; i++) {
            pairs.left[n] = batch_row(a->left, a->at);
            pairs.right[n] = first_answer(a) + i;
            n += (i == 0 && a->plan->join_type == PLAN_JOIN_LEFT) ||
                 many_says(a->answers, PLAN_MANY_HAS_ROW, pairs.right[n]);
        }
    }
    pairs.count = n;
    pairs.is_grouped = false;
    return serve_pairs(a, &pairs, from, out, err);
}

/* Runs the grouped plan for the next outer rows, unless they have answers or it is too early. */
static int run_grouped(struct apply_op *a, struct err *err)
{
    enum { MEMO_HIT_ROWS = 8 }; /* A hit in the memo costs as much as grouping this many rows. */
    struct exec *x = a->op.x;
    if (!a->plan->many || a->is_unbatched || a->open ||
        a->at < a->grouped_from + a->grouped.count ||
        batch_count(a->left) - a->at < OPTIMIZATION(subquery_batch_rows))
        return 0;
    struct group_demand demand = {.many = a->plan->many,
                                  .memo_rows = a->plan->memoise ? MEMO_HIT_ROWS : UINT32_MAX,
                                  .needs_all_rows = a->op.drained};
    struct op *source = group_answers_source(a->op.child[1], &demand);
    if (!source)
        return 0;
    struct batch args = *a->left;
    args.n_cols = a->plan->outer_from.n;
    args.cols = arena_array(a->left->arena, struct vec, args.n_cols);
    for (uint32_t k = 0; k < args.n_cols; k++)
        args.cols[k] = a->left->cols[plan_list_get(&x->plan->plan, a->plan->outer_from, k)];
    group_answers_clear(&a->grouped);
    a->grouped_from = a->at;
    return source->vt->run_group(source, &demand, &args, a->at, &a->grouped, err);
}

static bool is_grouped(const struct apply_op *a)
{
    uint32_t row = a->at - a->grouped_from;
    return row < a->grouped.count && a->grouped.is_known[row];
}

/* Serves the next outer rows, as far as the grouped plan has answered them. */
static int serve_grouped(struct apply_op *a, struct batch **out, struct err *err)
{
    const struct group_answers *g = &a->grouped;
    struct pairs pairs;
    uint32_t from = a->at, n = 0;
    for (; is_grouped(a); a->at++) {
        const uint32_t *start = &g->starts[a->at - a->grouped_from];
        bool is_padded = start[0] == start[1] && a->plan->join_type == PLAN_JOIN_LEFT;
        if (n + start[1] - start[0] + is_padded > BATCH_ROWS)
            break;
        for (uint32_t i = start[0]; i < start[1] + is_padded; i++) {
            pairs.left[n] = batch_row(a->left, a->at);
            pairs.right[n++] = is_padded ? UINT32_MAX : g->order[i];
        }
    }
    pairs.count = n;
    pairs.is_grouped = true;
    return serve_pairs(a, &pairs, from, out, err);
}

static int serve_row(struct apply_op *a, uint32_t rows_max, struct batch **out, struct err *err)
{
    uint16_t type = a->plan->join_type;
    bool semi = type == PLAN_JOIN_SEMI, anti = type == PLAN_JOIN_ANTI;
    struct batch *inner, *b;
    if (!a->open)
        open_inner(a);
    uint32_t wanted = semi || anti ? 1 : type == PLAN_JOIN_SINGLE ? 2 : rows_max;
    int rc = apply_memo_next(&a->memo, a->op.child[1], wanted, &inner, err);
    if (rc)
        return rc;
    if (!inner) {
        if ((anti && !a->matched) ||
            ((type == PLAN_JOIN_LEFT || type == PLAN_JOIN_SINGLE) && !a->matched)) {
            *out = pair_up(a, NULL);
            if (anti)
                (*out)->n_cols = a->n_left;
        }
        end_row(a);
        return 0;
    }
    b = pair_up(a, inner);
    batch_destroy(inner);
    if (a->condition.exec) {
        uint32_t seen;
        rc = program_filter(a->op.x, &a->condition, b, BATCH_ROWS, &seen, err);
        if (rc) {
            batch_destroy(b);
            return rc;
        }
    }
    uint32_t n = batch_count(b);
    if (n && type == PLAN_JOIN_SINGLE && (n > 1 || a->matched)) {
        batch_destroy(b);
        return err_set(err, ERR_CARDINALITY_VIOLATION,
                       "more than one row returned by a subquery used as an expression");
    }
    a->matched |= n > 0;
    if (n && (semi || anti)) {
        b->n_cols = a->n_left;
        end_row(a);
    }
    if (n == 0 || anti) {
        batch_destroy(b);
        b = NULL;
    }
    *out = b;
    return 0;
}

static int next_pairs(struct op *op, uint32_t rows_max, struct batch **out, struct err *err)
{
    struct apply_op *a = (struct apply_op *)op;
    while (!*out) {
        if (!a->left) {
            /* The inner side must not see the effects of later outer rows, such as a setting. */
            uint32_t wanted = op->child[0]->in_turn ? 1 : op_want(op->child[0], rows_max);
            int rc = op_next(op->child[0], wanted, &a->left, err);
            if (rc || !a->left)
                return rc;
            for (uint32_t c = 0; c < a->n_left; c++)
                vec_flatten(&a->left->cols[c], a->left->sel, a->left->n_sel, a->left->arena);
            a->left->n_cols = a->n_left;
            a->at = a->asked_to = a->grouped_from = 0;
            a->open = false;
        }
        if (a->function && apply_function_takes(a->left, a->at)) {
            *out = apply_function_next(a->function, a->left, &a->at, rows_max);
            if (a->at == batch_count(a->left))
                drop_left(a);
            return 0;
        }
        if (run_grouped(a, err))
            return err->code;
        if (!is_grouped(a) && a->at == a->asked_to && ask_together(a, err))
            return err->code;
        int rc = is_grouped(a)    ? serve_grouped(a, out, err)
                 : is_answered(a) ? serve_answered(a, out, err)
                                  : serve_row(a, rows_max, out, err);
        if (rc)
            return rc;
    }
    return 0;
}

/* Where all rows are wanted anyway, those of many outer rows leave together. */
static int next_apply(struct op *op, uint32_t rows_max, struct batch **out, struct err *err)
{
    enum { JOINED_BYTES_MAX = 256 << 10 };
    struct row_store rows;
    struct batch *b = NULL;
    int rc = next_pairs(op, rows_max, &b, err);
    if (rc || !b || !OPTIMIZATION(batch_merging) || !op->drained || op->in_turn ||
        op->x->sees_writes || !batch_count(b) || batch_count(b) >= rows_max / 4) {
        *out = b;
        return rc;
    }
    row_store_init(&rows, op->plan->n_cols, op->x->env.account);
    while (b) {
        if (batch_count(b))
            row_store_add(&rows, b, NULL);
        batch_destroy(b);
        b = NULL;
        if (op->failed || rows.n >= rows_max / 2 || row_store_bytes(&rows) >= JOINED_BYTES_MAX)
            break;
        if (next_pairs(op, rows_max - rows.n, &b, err))
            op_fail_later(op, err);
    }
    *out = row_store_batch(&rows, 0, rows.n, true, op->x->env.account);
    row_store_clear(&rows);
    return 0;
}

static void rewind_apply(struct op *op)
{
    struct apply_op *a = (struct apply_op *)op;
    drop_left(a);
    a->open = false;
    apply_function_rewind(a->function);
    apply_memo_clear(&a->memo); /* the inner plan may read values from further out */
}

static const struct op_vtable apply_vtable = {next_apply, rewind_apply, rewind_apply};

int op_plan_apply(struct exec *x, const struct plan_apply *plan, struct op **out, struct err *err)
{
    if (plan->takes_first)
        return apply_first_open(x, plan, out, err);
    int rc = op_new(x, &plan->op, sizeof(struct apply_op), &apply_vtable, out, err);
    if (rc)
        return rc;
    struct apply_op *a = (struct apply_op *)*out;
    a->plan = plan;
    a->n_left = a->op.child[0]->plan->n_cols;
    a->n_right = a->op.child[1]->plan->n_cols;
    apply_memo_init(&a->memo, a->n_right, x->env.account);
    rc = program_open(x, plan->condition, &a->condition, err);
    op_runs(&a->op, &a->condition);
    return rc ? rc : apply_function_open(&a->op, &a->condition, &a->function, err);
}
