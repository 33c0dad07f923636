/* subquery_cache.c: the KEPT operator, shown as "Keep by Key" in EXPLAIN. It caches the rows of a
 * correlated subquery that runs repeatedly with different keys.
 *
 * The operator starts by running the single-key plan for each outer row. Once that has cost as much
 * as reading the rows for all keys would, it reads all of them once into a hash table. This needs
 * no estimate of the number of outer rows, and never costs much more than the better of the two
 * plans. If the rows do not fit in memory, or if computing one fails, the operator continues with
 * the single-key plan.
 *
 * A join can return far more rows than estimated for a key that the query never asks for. The read
 * is then given up, and repeated with a larger budget once the single runs have paid for that.
 *
 * A caller that has a batch of outer rows announces their keys. The operator then counts those runs
 * before they happen, and has a third choice: to read the rows of only these keys, with one
 * filtered scan (subquery_keys.h). A later key that this read did not cover is treated as if there
 * were no cache.
 *
 * A key with many cached rows is searched by the inequalities of the filter (join_range.h).
 */
#include "executor/op/subquery/subquery_cache.h"

#include <assert.h>
#include <math.h>

#include "base/config/optimization.h"
#include "base/mem.h"
#include "executor/exec_int.h"
#include "executor/fragment.h"
#include "executor/op/join/join_range.h"
#include "executor/op/subquery/subquery_group.h"
#include "executor/op/subquery/subquery_keys.h"
#include "planner/cost/cost.h"
#include "storage/kv_regions.h"

enum { ALL = 0, ONE = 1 };

/* The cost of caching one row, in microseconds. It errs on the high side, as the estimate for the
 * single-key plan does. */
#define ROW_KEPT 0.1
/* The estimates for scans lack that error, so a filtered read is charged this many times. */
#define FILTERED_READ_FACTOR 4.0

/* The first runs show what a key costs, and spare a subquery with few runs all further work. */
enum { TRIAL_RUNS = 2 };

/* A run follows a single chain, and waits for each link. A row then costs as much as this many
 * pairs of a join, which follows many chains at once. */
enum { PAIR_WEIGHT = 8 };

/* A join may return this many times its estimated rows. Budgets also grow by this factor. */
enum { BUDGET_FACTOR = 4 };

enum cache_content { CACHE_EMPTY, CACHE_SOME_KEYS, CACHE_ALL_KEYS };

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
    enum cache_content content;
    struct subquery_keys covered;
    bool may_read_all, may_read_some; /* A kind of read is given up after a failure. */
    /* The estimated costs of the single-key runs and of the filtered reads so far. Once their sum
     * reaches switch_cost_us, the rows of all keys are read. */
    double runs_us, reads_us, switch_cost_us;
    double budget_factor;
    uint64_t run_count, read_count;
    bool was_over_budget; /* It describes the last read. */
    bool has_new_runs;    /* The single-key plan has run since keys were last announced. */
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
    k->runs_us += (double)(one->cost_est - one->start_est) * rows / (double)one->rows_est;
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

static void empty_cache(struct kept_op *k)
{
    join_table_clear(&k->table);
    join_range_clear(k->range);
    subquery_keys_clear(&k->covered);
    k->content = CACHE_EMPTY;
}

/* Limits the rows of each join below `op` that runs once. */
static void meter_joins(struct op *op, double factor)
{
    for (; op; op = op->child[0]) {
        uint16_t kind = op->plan->kind;
        if (kind == PLAN_OP_HASH_JOIN || kind == PLAN_OP_NESTED_JOIN ||
            kind == PLAN_OP_LOOKUP_JOIN) {
            double rows = factor * ((double)op->plan->rows_est +
                                    (double)OPTIMIZATION(subquery_cache_spare_rows));
            op->is_metered = rows < INT32_MAX;
            op->rows_left = op->is_metered ? (int32_t)rows : 0;
        }
        if (kind != PLAN_OP_APPLY)
            meter_joins(op->child[1], factor);
    }
}

/* Adds the rows of the plan for all keys to the table. Clears *is_complete if they do not fit, or
 * if computing one fails. */
static int read_rows(struct kept_op *k, bool *is_complete, struct err *err)
{
    /* The keys that the query asks for may never lead to a partition in a lost region. */
    *is_complete = !has_lost_table(k->op.x);
    while (*is_complete) {
        struct batch *b;
        int rc = op_next(k->op.child[ALL], BATCH_ROWS, &b, err);
        /* The error may be in the rows of a key that the query never asks for. */
        if (rc && rc != ERR_OUT_OF_MEMORY && !fragment_may_defer_error(rc))
            return rc;
        if (rc)
            err_clear(err);
        k->was_over_budget = rc == ERR_PROGRAM_LIMIT_EXCEEDED;
        *is_complete = !rc;
        if (!b)
            break;

        row_store_add(&k->table.rows, b, NULL);
        batch_destroy(b);
        *is_complete = !is_too_much(k);
    }
    return 0;
}

/* Replaces the cached rows by those of `keys`, or by those of all keys if it is NULL. The cache
 * stays empty if the read is incomplete. */
static int fill_cache(struct kept_op *k, const struct batch *keys, struct err *err)
{
    struct op *all = k->op.child[ALL];
    empty_cache(k);
    op_rewind(all);
    meter_joins(all, k->budget_factor);
    k->was_over_budget = false;
    if (keys)
        subquery_keys_filter(&k->covered, all, keys);

    bool is_complete;
    int rc = read_rows(k, &is_complete, err);
    op_release(all);
    if (!rc && is_complete)
        rc = join_table_link(&k->table, false, k->table.rows.n, err);
    if (rc || !is_complete) {
        empty_cache(k);
        return rc;
    }

    k->op.actual.memory_bytes = join_table_bytes(&k->table);
    k->content = keys ? CACHE_SOME_KEYS : CACHE_ALL_KEYS;
    return 0;
}

static int keep_all(struct kept_op *k, struct err *err)
{
    int rc = fill_cache(k, NULL, err);
    /* Another limit than the budget ends the attempts too, once the budget is unlimited. */
    k->may_read_all = k->was_over_budget && k->budget_factor < INT32_MAX;
    if (k->may_read_all) {
        k->budget_factor *= BUDGET_FACTOR;
        k->switch_cost_us *= BUDGET_FACTOR;
    }
    if (k->content == CACHE_ALL_KEYS) {
        op_close(k->op.child[ALL]);
        k->op.child[ALL] = k->op.child[ONE] = NULL;
    }
    return rc;
}

/* ---- caching the rows for the keys of a batch ---- */

/* Returns the cost of the scans below `op`, which a key filter does not reduce. */
static double sum_scan_costs(const struct plan *plan, const struct plan_op *op)
{
    double cost = 0;
    for (; op->n_children; op = plan_at(plan, op->children[0], struct plan_op))
        if (op->n_children > 1)
            cost += sum_scan_costs(plan, plan_at(plan, op->children[1], struct plan_op));
    return cost + (double)op->cost_est;
}

static double estimate_filtered_read(const struct kept_op *k, uint32_t key_count)
{
    const struct plan_op *all = k->op.child[ALL]->plan;
    double scans_us = fmin(sum_scan_costs(&k->op.x->plan->plan, all), k->switch_cost_us);
    double rows = key_count * (double)k->one->plan->rows_est;
    double share = fmin(rows / fmax((double)all->rows_est, 1), 1);
    return FILTERED_READ_FACTOR * scans_us + share * (k->switch_cost_us - scans_us);
}

bool subquery_cache_wants_keys(const struct op *op)
{
    const struct kept_op *k = (const struct kept_op *)op;
    bool may_read = k->content != CACHE_ALL_KEYS && (k->may_read_all || k->may_read_some);
    /* Without new runs, the caller has been answering its rows from earlier results. */
    bool is_in_use = k->has_new_runs || k->content == CACHE_SOME_KEYS;
    return may_read && is_in_use && k->run_count >= TRIAL_RUNS &&
           OPTIMIZATION(subquery_cache_look_ahead);
}

int subquery_cache_expect(struct op *op, const struct batch *keys, struct err *err)
{
    enum { FORCED_READS_MAX = 2 };
    struct kept_op *k = (struct kept_op *)op;
    assert(subquery_cache_wants_keys(op));
    k->has_new_runs = false;

    struct subquery_key_counts counts = subquery_keys_count(&k->covered, keys);
    uint32_t missing_count = k->content == CACHE_EMPTY ? counts.all : counts.uncovered;
    if (!missing_count)
        return 0;

    double runs_us = missing_count * k->runs_us / (double)k->run_count;
    double read_us = estimate_filtered_read(k, counts.all);
    bool is_forced =
        OPTIMIZATION_IS_FORCED(subquery_cache_look_ahead) && k->read_count < FORCED_READS_MAX;
    bool prefers_read = k->may_read_some && (is_forced || read_us < runs_us);
    if (prefers_read)
        prefers_read = k->may_read_some = subquery_keys_may_filter(&k->covered, k->op.child[ALL]);

    double spent_us = k->runs_us + k->reads_us + (prefers_read ? read_us : runs_us);
    if (k->may_read_all && !(is_forced && prefers_read) &&
        OPTIMIZATION_CHOOSES(subquery_cache_switch, spent_us >= k->switch_cost_us)) {
        if (keep_all(k, err))
            return err->code;
        prefers_read &= k->content != CACHE_ALL_KEYS;
    }
    if (!prefers_read)
        return 0;

    k->reads_us += read_us;
    k->read_count++;
    int rc = fill_cache(k, keys, err);
    /* The rows of all keys would not fit, or would fail, too. */
    if (k->content == CACHE_EMPTY) {
        k->may_read_some = false;
        k->may_read_all &= k->was_over_budget;
    }
    return rc;
}

/* ---- reading the cache ---- */

/* Computes the current key and positions the cursor at its first cached row. Leaves the run to the
 * single-key plan if the key is not covered, or if computing it fails. That plan raises the error
 * only if a row needs the key. */
static int find_first(struct kept_op *k, struct err *err)
{
    struct batch key = {.n_rows = 1, .n_cols = k->plan->keys.n, .arena = &k->scratch};
    arena_reset(&k->scratch);
    key.cols = arena_array(key.arena, struct vec, key.n_cols);
    for (uint32_t i = 0; i < key.n_cols; i++) {
        struct datum value;
        if (program_scalar(k->op.x, &k->keys[i], key.arena, &value, err)) {
            if (k->content == CACHE_ALL_KEYS)
                op_rewind(k->one);
            return task_check(k->op.x->env.task, err);
        }
        vec_const(&key.cols[i], &value, 1, key.arena);
    }

    if (!subquery_keys_cover(&k->covered, &key, 0))
        return 0;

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
        join_range_count_pairs(k->range, PAIR_WEIGHT * n, PAIR_WEIGHT * batch_count(b));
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
    k->is_started = k->is_by_one = true;
    k->portion = 0;
    int rc = k->content == CACHE_EMPTY ? 0 : find_first(k, err);
    if (rc || !k->is_by_one || k->content == CACHE_ALL_KEYS)
        return rc;

    bool has_paid = k->runs_us + k->reads_us >= k->switch_cost_us;
    if (k->may_read_all && k->run_count >= TRIAL_RUNS &&
        OPTIMIZATION_CHOOSES(subquery_cache_switch, has_paid))
        rc = keep_all(k, err);
    if (rc || k->content == CACHE_ALL_KEYS)
        return rc ? rc : find_first(k, err);

    k->run_count++;
    k->has_new_runs = true;
    k->runs_us += (double)find_metered(k->one)->plan->start_est + cost_constants[COST_SCAN_OPEN].us;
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
    if (k->content == CACHE_ALL_KEYS)
        op_close(k->one);
    empty_cache(k);
    arena_done(&k->scratch);
}

const struct join_table *subquery_cache_table(const struct op *op)
{
    const struct kept_op *k = (const struct kept_op *)op;
    return k->content == CACHE_EMPTY ? NULL : &k->table;
}

bool subquery_cache_covers(const struct op *op, const struct batch *keys, uint32_t row)
{
    const struct kept_op *k = (const struct kept_op *)op;
    return k->content == CACHE_ALL_KEYS ||
           (k->content == CACHE_SOME_KEYS && subquery_keys_cover(&k->covered, keys, row));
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
    k->may_read_all = k->may_read_some = true;
    k->budget_factor = BUDGET_FACTOR;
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
    subquery_keys_init(&k->covered, x, columns, k->key_types, n);
    for (uint32_t i = 0; !rc && i < n; i++) {
        rc = program_open(x, plan_list_get(bytes, plan->keys, i), &k->keys[i], err);
        op_runs(&k->op, &k->keys[i]);
    }
    if (!rc)
        rc = program_open(x, plan->filter, &k->filter, err);
    op_runs(&k->op, &k->filter);
    return rc ? rc : join_range_open(x, &plan->range, &k->table, NULL, &k->range, err);
}
