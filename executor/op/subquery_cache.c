/* subquery_cache.c: the KEPT operator, shown as "Keep by Key" in EXPLAIN. It caches the rows of a
 * correlated subquery that runs repeatedly with different keys.
 *
 * The operator starts by running the single-key plan for each outer row. Once that has cost as much
 * as reading the rows for all keys would, it reads all of them once into a hash table. This needs
 * no estimate of the number of outer rows, and never costs much more than the better of the two
 * plans. If the rows do not fit in memory, or if computing one fails, the operator continues with
 * the single-key plan.
 *
 * A key with many cached rows is searched by the inequalities of the filter (join_range.h).
 */
#include "executor/op/subquery_cache.h"

#include "base/config/optimization.h"
#include "base/mem.h"
#include "executor/exec_int.h"
#include "executor/fragment.h"
#include "executor/op/join_range.h"
#include "executor/op/subquery_group.h"
#include "planner/cost/cost.h"
#include "storage/kv_regions.h"

enum { ALL = 0, ONE = 1 };

/* The cost of caching one row, in microseconds. It errs on the high side, as the estimate for the
 * single-key plan does. */
#define ROW_KEPT 0.1

struct kept_op {
    struct op op;
    const struct plan_kept *plan;
    struct program *keys, filter;
    uint32_t *key_types, *key_places;
    struct join_table table;
    struct join_range *range; /* NULL unless the filter has bounds. */
    /* The plan that runs the subquery for a single key. Once the rows of all keys are cached, it is
     * no longer listed as a child operator, so that it is rewound only when it actually runs. */
    struct op *one;
    bool is_tried, is_kept;
    /* The estimated cost of the single-key runs so far, and the cost at which to build the cache.
     */
    double spent_us, switch_cost_us;
    uint32_t n_starts;
    /* The remaining fields describe the current run of the subquery. */
    bool is_started, is_by_one, uses_range;
    struct arena scratch; /* It holds the key and its bounds. */
    uint32_t cursor;      /* The next cached row for the current key, or KEY_NONE. */
    uint32_t portion;
};

/* ---- running the single-key plan ---- */

/* Returns the input of `one` if that is an aggregation without groups, and otherwise `one`. Its
 * rows show how much work the key has taken. */
static const struct op *find_metered(const struct op *one)
{
    const struct op *op = one;
    while (op->plan->kind == PLAN_OP_PROJECT && op->child[0])
        op = op->child[0];
    bool is_one_group =
        op->plan->kind == PLAN_OP_AGGREGATE && !((const struct plan_aggregate *)op->plan)->groups.n;
    return is_one_group && op->child[0] ? op->child[0] : one;
}

static int next_of_one(struct kept_op *k, uint32_t rows_max, struct batch **out, struct err *err)
{
    const struct op *metered = find_metered(k->one);
    const struct plan_op *one = metered->plan;
    uint64_t rows_before = metered->actual.rows;
    int rc = op_next(k->one, rows_max, out, err);
    double rows = (double)(metered->actual.rows - rows_before);
    k->portion += (uint32_t)rows;
    /* The single-key plan ended with fewer rows than estimated. Charge the cost of the missing rows
     * too, because the plan still had to search for them. */
    if (!rc && !*out && (double)one->rows_est > k->portion)
        rows = (double)one->rows_est - k->portion;
    k->spent_us += (double)(one->cost_est - one->start_est) * rows / (double)one->rows_est;
    return rc;
}

/* ---- caching the rows for all keys ---- */

static bool is_too_much(const struct kept_op *k)
{
    const struct mem_account *a = k->op.x->env.account;
    uint64_t more = join_table_growth(&k->table);
    return !mem_has_room(a, 2 * more) || k->table.rows.n > ROW_STORE_ROWS_MAX - BATCH_ROWS ||
           (a && a->limit_bytes && a->used_bytes + more > a->limit_bytes / 4);
}

static bool has_lost_table(const struct exec *x)
{
    for (uint32_t i = 0; i < x->plan->n_schemas; i++)
        if (kv_table_distance(x->env.kv, x->plan->schemas[i]) == KV_LOST)
            return true;
    return false;
}

static int keep_all(struct kept_op *k, struct err *err)
{
    struct op *all = k->op.child[ALL];
    /* The keys that the query asks for may never lead to a partition in a lost region. */
    bool fits = !has_lost_table(k->op.x);
    k->is_tried = true;
    while (fits) {
        struct batch *b;
        int rc = op_next(all, BATCH_ROWS, &b, err);
        /* The error may be in the rows of a key that the query never asks for. */
        if (rc && rc != ERR_OUT_OF_MEMORY && !fragment_may_defer_error(rc))
            return rc;
        if (rc)
            err_clear(err);
        fits = !rc;
        if (!b)
            break;
        row_store_add(&k->table.rows, b, NULL);
        batch_destroy(b);
        fits = !is_too_much(k);
    }
    op_close(all);
    k->op.child[ALL] = NULL;
    if (!fits) {
        join_table_clear(&k->table);
        return 0;
    }
    int rc = join_table_link(&k->table, false, k->table.rows.n, err);
    if (rc)
        return rc;
    k->op.child[ONE] = NULL;
    k->op.actual.memory_bytes = join_table_bytes(&k->table);
    k->is_kept = true;
    return 0;
}

/* Computes the current key and positions the cursor at its first cached row. If computing the key
 * fails, falls back to the single-key plan, which raises the error only if a row needs the key. */
static int find_first(struct kept_op *k, struct err *err)
{
    struct batch key = {.n_rows = 1, .n_cols = k->plan->keys.n, .arena = &k->scratch};
    arena_reset(&k->scratch);
    key.cols = arena_array(key.arena, struct vec, key.n_cols);
    for (uint32_t i = 0; i < key.n_cols; i++) {
        struct datum value;
        if (program_scalar(k->op.x, &k->keys[i], key.arena, &value, err)) {
            op_rewind(k->one);
            return task_check(k->op.x->env.task, err);
        }
        vec_const(&key.cols[i], &value, 1, key.arena);
    }

    k->is_by_one = false;
    int rc = join_table_find(&k->table, &key, k->key_places, &k->cursor, err);
    if (rc || !k->range)
        return rc;
    join_range_forget_left(k->range);
    return join_range_find(k->range, &key, 0, &k->cursor, &k->uses_range, err);
}

/* Returns the next batch of cached rows for the current key. Batches start small and grow, because
 * the first rows often decide the subquery's result. */
static int next_of_all(struct kept_op *k, uint32_t rows_max, struct batch **out, struct err *err)
{
    uint32_t rows[BATCH_ROWS], n = 0, seen, most = rows_max;
    if (k->filter.exec && program_pure(&k->filter)) {
        k->portion = k->portion < BATCH_ROWS / 4 ? 4 * k->portion + 32 : BATCH_ROWS;
        most = most > k->portion ? most : k->portion;
    }
    for (; k->cursor != KEY_NONE && n < most && n < BATCH_ROWS; n++) {
        rows[n] = k->cursor;
        k->cursor = k->uses_range ? join_range_next(k->range, 0, k->cursor)
                                  : join_table_next(&k->table, k->cursor);
    }
    if (!n)
        return 0;
    struct batch *b = *out = batch_for(k->op.x, k->op.plan->n_cols);
    b->n_rows = n;
    for (uint32_t c = 0; c < b->n_cols; c++)
        vec_gather(&b->cols[c], &k->table.rows.cols[c].values, rows, n, true, b->arena);
    k->op.actual.asked += k->filter.exec ? n : 0;
    if (k->filter.exec && program_filter(k->op.x, &k->filter, b, BATCH_ROWS, &seen, err))
        op_fail_later(&k->op, err);
    if (k->range)
        join_range_count_pairs(k->range, n, batch_count(b));
    return 0;
}

/* ---- the operator ---- */

/* The estimates for a single key are too high, so a cache of results is charged for all the rows
 * that it aggregates. It would otherwise be built for a few dozen outer rows. */
static double estimate_switch_cost(const struct kept_op *k)
{
    const struct plan_op *all = k->op.child[ALL]->plan;
    const struct op *metered = find_metered(k->one);
    double rows_per_result = metered == k->one ? 1 : (double)metered->plan->rows_est;
    return (double)all->cost_est + (double)all->rows_est * rows_per_result * ROW_KEPT;
}

static int start(struct kept_op *k, struct err *err)
{
    int rc = 0;
    k->is_started = k->is_by_one = true;
    k->portion = 0;
    if (!k->is_tried && k->n_starts++ > 1 &&
        OPTIMIZATION_CHOOSES(subquery_cache_switch, k->spent_us >= k->switch_cost_us))
        rc = keep_all(k, err);
    if (rc || k->is_kept)
        return rc ? rc : find_first(k, err);
    k->spent_us +=
        (double)find_metered(k->one)->plan->start_est + cost_constants[COST_SCAN_OPEN].us;
    return 0;
}

static int next_kept(struct op *op, uint32_t rows_max, struct batch **out, struct err *err)
{
    struct kept_op *k = (struct kept_op *)op;
    int rc = k->is_started ? 0 : start(k, err);
    if (rc)
        return rc;
    return k->is_by_one ? next_of_one(k, rows_max, out, err) : next_of_all(k, rows_max, out, err);
}

static void rewind_kept(struct op *op)
{
    ((struct kept_op *)op)->is_started = false;
}

static void close_kept(struct op *op)
{
    struct kept_op *k = (struct kept_op *)op;
    join_table_clear(&k->table);
    join_range_clear(k->range);
    arena_done(&k->scratch);
    if (k->is_kept)
        op_close(k->one);
}

const struct join_table *subquery_cache_table(const struct op *op)
{
    const struct kept_op *k = (const struct kept_op *)op;
    return k->is_kept ? &k->table : NULL;
}

static const struct op_vtable kept_vtable = {next_kept, rewind_kept, close_kept,
                                             .may_group = subquery_group_is_ready,
                                             .run_group = subquery_group_run};

int op_plan_kept(struct exec *x, const struct plan_kept *plan, struct op **out, struct err *err)
{
    int rc = op_new(x, &plan->op, sizeof(struct kept_op), &kept_vtable, out, err);
    if (rc)
        return rc;
    struct kept_op *k = (struct kept_op *)*out;
    const struct plan *bytes = &x->plan->plan;
    const struct plan_op *all = k->op.child[ALL]->plan;
    const uint32_t *columns = plan_at(bytes, plan->columns.at, uint32_t);
    uint32_t n = plan->keys.n;
    k->plan = plan;
    arena_init(&k->scratch, x->env.account);
    k->one = k->op.child[ONE];
    k->switch_cost_us = estimate_switch_cost(k);
    k->op.keeps_first = k->op.child[ALL]->drained = true;
    k->keys = op_alloc(x, n * sizeof *k->keys);
    k->key_types = op_alloc(x, n * sizeof *k->key_types);
    k->key_places = op_alloc(x, n * sizeof *k->key_places);
    for (uint32_t i = 0; i < n; i++) {
        k->key_types[i] = plan_at(bytes, all->cols, struct plan_col)[columns[i]].type_oid;
        k->key_places[i] = i;
    }
    join_table_init(&k->table, all->n_cols, columns, k->key_types, n, &x->arena);
    for (uint32_t i = 0; !rc && i < n; i++) {
        rc = program_open(x, plan_list_get(bytes, plan->keys, i), &k->keys[i], err);
        op_runs(&k->op, &k->keys[i]);
    }
    if (!rc)
        rc = program_open(x, plan->filter, &k->filter, err);
    op_runs(&k->op, &k->filter);
    return rc ? rc : join_range_open(x, &plan->range, &k->table, NULL, &k->range, err);
}
