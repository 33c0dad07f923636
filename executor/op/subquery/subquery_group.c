/* subquery_group.c: joins outer rows with a subquery's cached rows and runs its grouped plan. */
#include "executor/op/subquery/subquery_group.h"

#include "base/config/optimization.h"
#include "base/runtime/compute.h"
#include "executor/fragment.h"
#include "executor/op/subquery/subquery_cache.h"
#include "planner/plan/plan_subplan.h"

/* One in SAMPLE_STEP argument values is tracked, to find out whether values repeat. */
enum { SAMPLE_STEP = 16, SAMPLE_SLOTS = 8192, SAMPLES_MIN = 64 };

struct subquery_group {
    struct program *keys;
    uint32_t *key_types, *key_columns;
    uint32_t key_rows_max; /* A key with more rows stays unanswered. */
    bool has_failed;
    uint64_t outer_count, pair_count;
    uint64_t sample_count, repeat_count;
    uint32_t samples[SAMPLE_SLOTS]; /* Parts of the hashes of sampled arguments. */
};

struct run {
    struct exec *x;
    struct op *cache;
    const struct group_demand *demand;
    struct exec_subplan *s;
    const struct plan_subplan_grouped *plan;
    const struct join_table *table;
    struct group_answers *out;
    struct batch *outer; /* The arguments and numbers of the outer rows. */
    struct batch keys;   /* Their keys, in the arena of `outer`. */
    struct batch_list pairs;
};

static bool should_look_ahead(const struct op *cache, const struct group_demand *demand)
{
    return demand->needs_all_rows && subquery_cache_wants_keys(cache);
}

/* Returns whether the caller's cache of results answers the outer rows more cheaply. */
static bool prefers_memo(const struct subquery_group *g, const struct group_demand *demand)
{
    bool is_repetitive = g->sample_count >= SAMPLES_MIN && 2 * g->repeat_count > g->sample_count;
    return is_repetitive && g->pair_count / g->outer_count >= demand->memo_rows;
}

bool subquery_group_is_ready(const struct op *cache, const struct group_demand *demand)
{
    const struct subquery_group *g = cache->x->subplans[demand->many - 1].group;
    if (g && g->has_failed)
        return false;
    return should_look_ahead(cache, demand) ||
           (subquery_cache_table(cache) && !(g && prefers_memo(g, demand)));
}

/* A full sort costs more for each row than the top-N sort that it replaces. */
static uint32_t limit_key_rows(const struct op *root)
{
    enum { KEY_ROWS_MAX = BATCH_ROWS / 2 };
    int64_t rows = OPTIMIZATION(subquery_group_key_rows);
    while (root && root->plan->kind != PLAN_OP_SORT)
        root = root->child[root->plan->kind == PLAN_OP_HASH_JOIN];
    rows = root ? rows / 2 : rows;
    return rows < KEY_ROWS_MAX ? (uint32_t)rows : KEY_ROWS_MAX;
}

static int open_group(struct run *r, struct err *err)
{
    const struct plan *bytes = &r->x->plan->plan;
    struct subquery_group *g = op_alloc(r->x, sizeof *g);
    uint32_t n = r->plan->keys.n;
    const struct plan_kept *kept = (const struct plan_kept *)r->cache->plan;
    const struct plan_op *all = plan_at(bytes, kept->op.children[0], struct plan_op);
    g->keys = op_alloc(r->x, n * sizeof *g->keys);
    g->key_types = op_alloc(r->x, n * sizeof *g->key_types);
    g->key_columns = op_alloc(r->x, n * sizeof *g->key_columns);
    for (uint32_t i = 0; i < n; i++) {
        uint32_t column = plan_list_get(bytes, kept->columns, i);
        g->key_types[i] = plan_at(bytes, all->cols, struct plan_col)[column].type_oid;
        g->key_columns[i] = i;
        if (program_open(r->x, plan_list_get(bytes, r->plan->keys, i), &g->keys[i], err))
            return err->code;
    }
    if (op_create(r->x, r->s->plan->root, &r->s->root, err))
        return err->code;
    g->key_rows_max = limit_key_rows(r->s->root);
    r->s->group = g;
    return 0;
}

/* ---- the input ---- */

/* Copies the next outer rows. Earlier runs tell how many of them one run can take, but the cache
 * needs to see all. */
static void copy_outer_rows(struct run *r, const struct batch *args, uint32_t from)
{
    const struct subquery_group *g = r->s->group;
    uint64_t fitting = 1 + (uint64_t)OPTIMIZATION(subquery_group_rows) * (g->outer_count + 1) /
                               (g->pair_count + 1);
    uint32_t n = batch_count(args) - from;
    if (n > fitting && !should_look_ahead(r->cache, r->demand))
        n = (uint32_t)fitting;

    struct batch *b = r->outer = batch_for(r->x, args->n_cols + 1);
    uint32_t *rows = arena_alloc(b->arena, n * sizeof *rows);
    b->n_rows = n;
    vec_alloc(&b->cols[args->n_cols], PHYS_INT32, n, b->arena);
    for (uint32_t i = 0; i < n; i++) {
        rows[i] = batch_row(args, from + i);
        ((int32_t *)b->cols[args->n_cols].data)[i] = (int32_t)i;
    }
    for (uint32_t c = 0; c < args->n_cols; c++)
        vec_gather(&b->cols[c], &args->cols[c], rows, n, false, b->arena);
}

static int compute_keys(struct run *r, struct err *err)
{
    const struct subquery_group *g = r->s->group;
    struct batch *keys = &r->keys;
    uint32_t n_ok;
    *keys = *r->outer;
    keys->n_cols = r->plan->keys.n;
    keys->cols = arena_array(keys->arena, struct vec, keys->n_cols);
    if (programs_eval(r->x, g->keys, keys->n_cols, g->key_types, r->outer, keys->cols, &n_ok, err))
        return err->code;

    for (uint32_t k = 0; k < keys->n_cols; k++)
        vec_flatten(&keys->cols[k], NULL, 0, keys->arena);
    return 0;
}

static void sample_arguments(struct run *r)
{
    struct subquery_group *g = r->s->group;
    uint64_t *hashes = arena_alloc(r->outer->arena, r->out->count * sizeof *hashes);
    keys_hash(r->outer->cols, r->outer->n_cols - 1, r->out->count, hashes);
    for (uint32_t i = 0; i < r->out->count; i++) {
        if (hashes[i] % SAMPLE_STEP)
            continue;
        uint32_t *slot = &g->samples[hashes[i] / SAMPLE_STEP % SAMPLE_SLOTS];
        uint32_t tag = (uint32_t)(hashes[i] >> 32);
        g->sample_count++;
        g->repeat_count += *slot == tag;
        *slot = tag;
    }
}

static void add_pairs(struct run *r, const uint32_t *outer, const uint32_t *cached, uint32_t n)
{
    uint32_t n_cached = r->table->rows.n_cols;
    struct batch *b = batch_for(r->x, n_cached + r->outer->n_cols);
    b->n_rows = n;
    for (uint32_t c = 0; c < n_cached; c++)
        vec_gather(&b->cols[c], &r->table->rows.cols[c].values, cached, n, false, b->arena);
    for (uint32_t c = 0; c < r->outer->n_cols; c++)
        vec_gather(&b->cols[n_cached + c], &r->outer->cols[c], outer, n, false, b->arena);
    r->pairs.batches[r->pairs.n++] = b;
    compute_tick(n / 16);
}

/* Pairs outer rows with their cached rows until the run is full, and drops the other outer rows. */
static void join_rows(struct run *r, const uint32_t *firsts)
{
    enum { PAIRS_MAX = 64 * BATCH_ROWS };
    struct group_answers *out = r->out;
    uint64_t key_max = r->s->group->key_rows_max;
    uint64_t pairs_max = (uint64_t)OPTIMIZATION(subquery_group_rows);
    pairs_max = pairs_max < PAIRS_MAX ? pairs_max : PAIRS_MAX;
    uint32_t *outer = arena_alloc(&out->arena, (pairs_max + key_max) * sizeof *outer);
    uint32_t *cached = arena_alloc(&out->arena, (pairs_max + key_max) * sizeof *cached);
    uint16_t *sel = arena_alloc(&out->arena, r->outer->n_rows * sizeof *sel);
    uint32_t n = 0, i = 0, known = 0, uncovered = 0;
    for (; i < r->outer->n_rows && (!i || n < pairs_max); i++) {
        if (!subquery_cache_covers(r->cache, &r->keys, i)) {
            uncovered++;
            continue;
        }

        uint32_t row = firsts[i], end = n;
        for (; row != KEY_NONE && end - n < key_max; row = join_table_next(r->table, row)) {
            outer[end] = i;
            cached[end++] = row;
        }
        out->is_known[i] = row == KEY_NONE;
        n = row == KEY_NONE ? end : n;
        sel[known] = (uint16_t)i;
        known += row == KEY_NONE;
    }
    out->count = i;
    r->s->group->outer_count += i;
    r->s->group->pair_count += n + (i - known - uncovered) * key_max;
    r->pairs.batches = arena_array(&out->arena, struct batch *, n / BATCH_ROWS + 1);
    for (uint32_t at = 0; at < n; at += BATCH_ROWS)
        add_pairs(r, outer + at, cached + at, n - at < BATCH_ROWS ? n - at : BATCH_ROWS);
    r->outer->sel = sel;
    r->outer->n_sel = known;
}

/* ---- the result ---- */

static int run_plan(struct run *r, struct err *err)
{
    struct exec *x = r->x;
    struct spool *outer = exec_spool(x, r->s->plan->slot);
    struct spool *pairs = exec_spool(x, r->s->plan->slot + 1);
    struct batch_list outer_rows = {.batches = &r->outer, .n = 1};
    struct batch *b = NULL;
    bool timing = x->timing;
    int rc;
    if (bug_if(!outer || !pairs, err))
        return err->code;
    outer->working = &outer_rows;
    pairs->working = &r->pairs;
    x->timing = x->env.timing; /* The cost model does not use these times. */
    op_rewind(r->s->root);
    while (!(rc = op_next(r->s->root, BATCH_ROWS, &b, err)) && b) {
        row_store_add(&r->out->rows, b, NULL);
        batch_destroy(b);
    }
    op_release(r->s->root);
    x->timing = timing;
    outer->working = pairs->working = NULL;
    return rc;
}

/* Orders the result by outer row with a counting sort, which keeps the order within each. */
static void order_rows(struct group_answers *out)
{
    const struct row_store *rows = &out->rows;
    uint32_t *ends = out->starts = arena_array(&out->arena, uint32_t, out->count + 2);
    out->order = arena_alloc(&out->arena, (rows->n + 1) * sizeof *out->order);
    if (!rows->n)
        return;
    const int32_t *numbers = rows->cols[rows->n_cols - 1].values.data;
    for (uint32_t i = 0; i < rows->n; i++)
        ends[numbers[i] + 2]++;
    for (uint32_t i = 2; i < out->count + 2; i++)
        ends[i] += ends[i - 1];
    for (uint32_t i = 0; i < rows->n; i++)
        out->order[ends[numbers[i] + 1]++] = i;
    compute_tick((rows->n + out->count) / 32);
}

static int answer_rows(struct run *r, struct err *err)
{
    if (compute_keys(r, err))
        return err->code;
    if (should_look_ahead(r->cache, r->demand) && subquery_cache_expect(r->cache, &r->keys, err))
        return err->code;
    r->table = subquery_cache_table(r->cache);
    if (!r->table || prefers_memo(r->s->group, r->demand))
        return 0;

    uint32_t *firsts = arena_alloc(&r->out->arena, r->outer->n_rows * sizeof *firsts);
    if (join_table_find(r->table, &r->keys, r->s->group->key_columns, firsts, err))
        return err->code;
    join_rows(r, firsts);
    sample_arguments(r);
    return r->outer->n_sel ? run_plan(r, err) : 0;
}

int subquery_group_run(struct op *cache, const struct group_demand *demand,
                       const struct batch *args, uint32_t from, struct group_answers *out,
                       struct err *err)
{
    struct exec *x = cache->x;
    struct exec_subplan *s = &x->subplans[demand->many - 1];
    struct run r = {x, cache, demand, s, (const void *)s->plan, .out = out};
    *out = (struct group_answers){0};
    if (!s->group && open_group(&r, err))
        return err->code;
    arena_init(&out->arena, x->env.account);
    row_store_init(&out->rows, s->root->plan->n_cols, x->env.account);
    copy_outer_rows(&r, args, from);
    out->count = r.outer->n_rows;
    out->is_known = arena_array(&out->arena, bool, out->count);
    int rc = answer_rows(&r, err);
    while (r.pairs.n)
        batch_destroy(r.pairs.batches[--r.pairs.n]);
    batch_destroy(r.outer);
    if (rc && rc != ERR_OUT_OF_MEMORY && !fragment_may_defer_error(rc))
        return rc;
    if (rc) {
        err_clear(err);
        s->group->has_failed = true;
        row_store_clear(&out->rows);
        out->is_known = arena_array(&out->arena, bool, out->count);
    }
    order_rows(out);
    return 0;
}
