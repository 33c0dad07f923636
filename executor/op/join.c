/* join.c: HASH_JOIN and NESTED_JOIN.
 *
 * The right side is kept (join_table.h); left batches are matched against it. Each left row has a
 * cursor in the chain of its key. Pairs (left row, right row) gather up to a batch and are checked
 * by the residual condition together; what matched is remembered per left row and, for the joins
 * that give right rows without a partner or without its columns, per right row. Where no key comes
 * twice on the right, the left batch itself goes on, with more columns and nothing copied.
 *
 * A hash join that drops left rows without a partner tells the scans below what keys it has
 * (key_filter.h), and with none it does not read its left side.
 *
 * A range join takes its candidates from an index (join_range.h) instead of a chain.
 * join_condition.c tests the pairs.
 * join_read_ahead.c reads a cheap left side first, and join_lock_order.c one that locks rows.
 * join_spill.c handles a right side that does not fit into memory.
 */
#include "executor/op/join_int.h"

#include <stdlib.h>
#include <string.h>

#include "base/config/optimization.h"
#include "base/mem.h"
#include "base/runtime/compute.h"
#include "base/simd/simd.h"
#include "executor/exec_int.h"
#include "executor/fragment.h"
#include "executor/op/join/join_range.h"
#include "executor/op/join_condition.h"
#include "executor/op/scan.h"
#include "executor/parallel.h"
#include "executor/runs.h"
#include "executor/spill.h"

enum { WARM_CHAINS = 32, WARM_LINKS = 32 };

/* A join has the second from when it has spilled until it reads a partition itself. */
static const struct op_vtable join_vtable, partitioned_vtable;

static bool gives_left(const struct join_op *j)
{
    return j->type == PLAN_JOIN_SEMI || j->type == PLAN_JOIN_ANTI;
}

static bool gives_right(const struct join_op *j)
{
    return j->type == PLAN_JOIN_RIGHT_SEMI || j->type == PLAN_JOIN_RIGHT_ANTI;
}

static bool has_marks(const struct join_op *j)
{
    return gives_right(j) || j->type == PLAN_JOIN_FULL;
}

/* A left row without a partner is of no consequence. */
static bool drops_left(const struct join_op *j)
{
    return gives_right(j) || j->type == PLAN_JOIN_INNER || j->type == PLAN_JOIN_SEMI;
}

/* ---- sides ---- */

static bool has_null_key(const struct join_op *j, int side, const struct batch *b, uint32_t i)
{
    for (uint32_t k = 0; k < j->n_keys; k++)
        if (vec_is_null(&b->cols[j->cols[side][k]], batch_row(b, i)))
            return true;
    return false;
}

/* ---- build ---- */

static int check_memory(struct join_op *j, struct err *err)
{
    if (mem_is_over(j->op.x->env.account) || j->table->rows.n > ROW_STORE_ROWS_MAX - BATCH_ROWS)
        return exec_no_memory(j->op.x, j->hash ? "a hash join" : "a nested loop", err);
    return 0;
}

/* Doubling a large table copies it to new pages. If the plan expects far more rows and memory is
 * plentiful, the table skips some doublings. */
static void reserve_rows(struct join_op *j)
{
    enum { FACTOR_MAX = 64 };
    struct row_store *rows = &j->table->rows;
    if (rows->n < OPTIMIZATION(join_reserve_rows) || !row_store_growth(rows) ||
        j->parts[RIGHT].now.level)
        return;
    double expected = (double)j->op.child[RIGHT]->plan->rows_est;
    uint64_t factor = 1, room = parallel_free_bytes(j->op.x) / 8;
    while (factor < FACTOR_MAX && (double)(factor * rows->cap) < expected &&
           2 * factor * rows->charged_bytes < room && factor * rows->cap < ROW_STORE_ROWS_MAX / 2)
        factor *= 2;
    row_store_reserve(rows, (uint32_t)(factor * rows->cap));
}

static int fill_table(struct join_op *j, struct err *err)
{
    for (;;) {
        struct batch *b;
        int rc = join_pull(j, RIGHT, BATCH_ROWS, &b, err);
        if (rc || !b)
            return rc;
        j->has_right = true;
        join_table_add(j->table, b);
        batch_destroy(b);
        if (join_is_full(j))
            return join_spill(j, err);
        reserve_rows(j);
        rc = check_memory(j, err);
        if (rc)
            return rc;
    }
}

static void add_filter(void *filter, struct op *scan, uint32_t column)
{
    scan_add_filter(scan, column, filter);
}

static void pass_on_filters(struct join_op *j)
{
    for (uint32_t k = 0; k < j->n_keys; k++)
        if (j->table->filters[k].kind)
            key_filter_visit_targets(j->op.child[LEFT], j->cols[LEFT][k], add_filter,
                                     &j->table->filters[k]);
}

/* The plan's rows are those that the filters leave; they are asked of all that a scan reads. */
static double estimate_rows_probed(const struct join_op *j)
{
    double rows = (double)j->op.child[LEFT]->plan->rows_est;
    for (uint32_t k = 0; k < j->n_keys && drops_left(j); k++) {
        double scanned = key_filter_estimate_tests(j->op.child[LEFT], j->cols[LEFT][k]);
        rows = scanned > rows ? scanned : rows;
    }
    return rows;
}

/* Returns whether an error in `op` leaves nothing half done that the statement could use later,
 * such as the rows of a WITH query or a subquery, or the writes of a function. */
static bool may_abandon(struct op *op, uint32_t depth)
{
    enum { DEPTH_MAX = 64 };
    if (!op)
        return true;
    struct op *first = op->vt->in_place ? op->vt->in_place(op) : op->child[0];
    bool may_run_subquery = op->stays && plan_head(&op->x->plan->plan)->subplans.n;
    return depth < DEPTH_MAX && !may_run_subquery && !op->in_turn && !op->keeps_first &&
           op->plan->kind != PLAN_OP_CTE_SCAN && op->plan->kind != PLAN_OP_FOREIGN_SCAN &&
           may_abandon(first, depth + 1) && may_abandon(op->child[1], depth + 1);
}

/* PostgreSQL does not read the right side if the left side is empty. Returns the right side's error
 * in `err`, or clears it and ends the join if there is no left row. */
static int fail_unless_left_is_empty(struct join_op *j, struct err *err)
{
    if (j->type == PLAN_JOIN_FULL || j->type == PLAN_JOIN_RIGHT_ANTI ||
        !fragment_may_defer_error(err->code) || !may_abandon(j->op.child[RIGHT], 0))
        return err->code;
    struct err left_err = {0};
    struct batch *b;
    int rc = join_pull(j, LEFT, 1, &b, &left_err);
    if (rc && !fragment_may_defer_error(rc))
        *err = left_err;
    if (rc || b) {
        batch_destroy(b);
        return err->code;
    }
    err_clear(err);
    join_table_clear(j->table);
    join_drop_files(j);
    j->left_done = true;
    return 0;
}

static int build(struct join_op *j, struct err *err)
{
    struct op *left = j->op.child[LEFT];
    int rc = fill_table(j, err);
    if (rc && j->has_right_failed)
        rc = fail_unless_left_is_empty(j, err);
    uint32_t level = j->parts[LEFT].now.level;
    if (!rc && !level)
        j->rows_probed = estimate_rows_probed(j);
    if (!rc)
        rc = join_table_link(j->table, has_marks(j), j->rows_probed / (level ? SPILL_PARTS : 1),
                             err);
    if (!rc)
        rc = check_memory(j, err);
    if (rc)
        return rc;
    j->built = true;
    if (!level && j->parts[LEFT].n && j->hash && !j->keeps_order)
        j->op.vt = &partitioned_vtable;
    j->has_null_key |= j->table->has_null_key;
    if (join_table_bytes(j->table) > j->op.actual.memory_bytes)
        j->op.actual.memory_bytes = join_table_bytes(j->table);
    if (!drops_left(j) || j->left_done || j->right_file)
        return 0;
    if (!j->table->rows.n)
        j->left_done = level || (!left->in_turn && (j->hash || left->pure));
    else if (!level && !join_has_read_ahead(j) && !join_has_locked_first(j))
        pass_on_filters(j);
    return 0;
}

static int build_for_lanes(struct op *op, bool *shared, struct err *err)
{
    struct join_op *j = (struct join_op *)op;
    *shared = false;
    if (join_must_lock_first(j))
        return 0;

    op->x->write_order.join_depth++;
    int rc = j->built ? 0 : build(j, err);
    op->x->write_order.join_depth--;

    op->actual.executed = true;
    *shared = !rc && !j->left_done && !j->right_file;
    return *shared && j->range ? join_range_share(j->range, err) : rc;
}

/* ---- left batches ---- */

/* Before any other of their columns is decoded. */
static void drop_lonely(struct join_op *j)
{
    struct batch *b = j->left;
    uint32_t live = batch_count(b), n = 0, *cursors = j->cursors;
    if (!simd_integers(sizeof *cursors)->contains(cursors, live, (int32_t)NO_ROW))
        return;
    const struct batch all = *b;
    uint16_t *sel = arena_alloc(b->arena, live * sizeof *sel);
    for (uint32_t i = 0; i < live; i++) {
        uint32_t cursor = cursors[i];
        sel[n] = (uint16_t)batch_row(&all, i);
        cursors[n] = cursor;
        n += cursor != NO_ROW;
    }
    b->sel = sel;
    b->n_sel = n;
}

int join_start_range(struct join_op *j, uint32_t from, struct err *err)
{
    bool is_used = false;
    int rc = j->range ? join_range_find(j->range, j->left, from, j->cursors, &is_used, err) : 0;
    j->range_at = is_used ? from : NO_ROW;
    return rc;
}

static int begin_left(struct join_op *j, struct batch *take_batch, struct err *err)
{
    uint32_t live = batch_count(take_batch);
    arena_reset(&j->probe);
    j->left = take_batch;
    j->cursors = arena_alloc(&j->probe, live * sizeof *j->cursors);
    j->matched = arena_array(&j->probe, bool, live);
    j->pairs = (struct pairs){0};
    j->at = 0;
    j->tries = 1;
    join_condition_forget(j, LEFT);
    join_condition_count(j, live, 0);
    if (j->range)
        join_range_forget_left(j->range);
    if (j->right_file) {
        spill_rewind(j->right_file);
        j->at = live;
        j->blocks.has_more = true;
        return 0;
    }
    if (join_table_find(j->table, j->left, j->cols[LEFT], j->cursors, err))
        return err->code;
    if (join_start_range(j, 0, err))
        return err->code;
    if (j->blocks.index)
        join_recall_matches(j);
    if (drops_left(j))
        drop_lonely(j);
    return 0;
}

static struct batch *take_left(struct join_op *j)
{
    struct batch *b = j->left;
    j->left = NULL;
    return b;
}

static int load_left(struct join_op *j, uint32_t rows_max, struct err *err)
{
    struct batch *b;
    uint32_t wanted =
        gives_right(j) || j->reads_partitions ? BATCH_ROWS : op_want(j->op.child[LEFT], rows_max);
    if (j->right_file && !gives_left(j))
        wanted = j->range && !j->keeps_order && !j->op.in_turn ? op_want(&j->op, rows_max) : 1;
    int rc = join_pull(j, LEFT, wanted, &b, err);
    j->left_done = !rc && !b;
    return rc || !b ? rc : begin_left(j, b, err);
}

/* ---- pairs ---- */

static struct pairs *start_pairs(struct join_op *j)
{
    struct pairs *p = &j->pairs;
    if (!p->left) {
        p->left = arena_alloc(&j->probe, BATCH_ROWS * sizeof *p->left);
        p->right = arena_alloc(&j->probe, BATCH_ROWS * sizeof *p->right);
    }
    p->n = 0;
    return p;
}

/* A chain through a large table misses the cache at every link, and one link waits for the other.
 * Several chains that are walked side by side wait together, and are in the cache afterwards. */
static void warm_chains(const struct join_table *table, const uint32_t *cursors, uint32_t n)
{
    uint32_t rows[WARM_CHAINS], left = 0;
    for (uint32_t i = 0; i < n && i < WARM_CHAINS; i++) {
        rows[left] = cursors[i];
        left += cursors[i] != NO_ROW;
    }
    for (uint32_t link = 0; left > 1 && link < WARM_LINKS; link++) {
        uint32_t going = 0;
        for (uint32_t i = 0; i < left; i++)
            rows[i] = join_table_next(table, rows[i]);
        for (uint32_t i = 0; i < left; i++) {
            uint32_t row = rows[i];
            rows[going] = row;
            going += row != NO_ROW;
        }
        left = going;
    }
}

static inline uint32_t next_candidate(const struct join_op *j, uint32_t left, uint32_t row)
{
    return left >= j->range_at ? join_range_next(j->range, batch_row(j->left, left), row)
                               : join_table_next(j->table, row);
}

static inline uint32_t next_unmarked(const struct join_op *j, uint32_t left, uint32_t row)
{
    return left >= j->range_at ? join_range_next_unmarked(j->range, batch_row(j->left, left), row)
                               : join_table_next_unmarked(j->table, row);
}

/* Up to `max` candidates, row after row. A right row that is only to be marked is tried until it
 * is. */
static void collect_all(struct join_op *j, struct pairs *p, uint32_t max)
{
    const struct join_table *table = j->table;
    uint32_t live = batch_count(j->left), at = j->at, n = 0, steps = 0;
    bool once = gives_right(j);
    bool warms = !once && j->hash && table->next && j->range_at == NO_ROW &&
                 table->rows.n >= OPTIMIZATION(hash_join_prefetch_rows) && max >= BATCH_ROWS / 2;
    for (; at < live; at++) {
        uint32_t row = j->cursors[at];
        if (warms && at % WARM_CHAINS == 0)
            warm_chains(table, j->cursors + at, live - at);
        if (row == NO_ROW && j->keeps_order && j->type == PLAN_JOIN_LEFT && !j->blocks.has_more &&
            !j->matched[at]) {
            if (n == max)
                break;
            p->left[n] = at;
            p->right[n++] = NO_ROW;
        }
        for (; row != NO_ROW && n < max && steps < 8 * BATCH_ROWS; steps++) {
            p->left[n] = at;
            p->right[n] = row;
            n += !once || !join_table_is_marked(table, row);
            row = once ? next_unmarked(j, at, row) : next_candidate(j, at, row);
        }
        j->cursors[at] = row;
        if (row != NO_ROW)
            break;
    }
    j->at = at;
    p->n = n;
}

/* SEMI, ANTI: a few candidates of each row that has no partner yet, twice as many each time. */
static void collect_some(struct join_op *j, struct pairs *p)
{
    uint32_t live = batch_count(j->left), n = 0;
    while (j->at < live && (j->matched[j->at] || j->cursors[j->at] == NO_ROW))
        j->at++;
    for (uint32_t i = j->at; i < live && n < BATCH_ROWS; i++) {
        uint32_t row = j->matched[i] ? NO_ROW : j->cursors[i];
        for (uint32_t k = 0; row != NO_ROW && k < j->tries && n < BATCH_ROWS; k++) {
            p->left[n] = i;
            p->right[n++] = row;
            row = next_candidate(j, i, row);
        }
        j->cursors[i] = row;
    }
    j->tries = j->tries < BATCH_ROWS ? 2 * j->tries : j->tries;
    p->n = n;
}

static void put_nulls(const struct join_op *j, int side, uint32_t c, uint32_t n, struct vec *out,
                      struct arena *arena)
{
    struct datum null = datum_null((enum phys_kind)j->declared[side][c].kind);
    vec_const(out, &null, n, arena);
}

const uint16_t *join_find_codes(const struct join_op *j, const uint32_t *rows, uint32_t n,
                                struct arena *arena)
{
    if (j->table->rows.n > n / 2)
        return NULL;
    uint16_t *codes = arena_alloc(arena, n * sizeof *codes);
    for (uint32_t i = 0; i < n; i++) {
        if (rows[i] == NO_ROW)
            return NULL;
        codes[i] = (uint16_t)rows[i];
    }
    return codes;
}

void join_gather_right(const struct join_op *j, uint32_t column, const uint32_t *rows,
                       const uint16_t *codes, uint32_t n, struct vec *out, struct arena *arena)
{
    const struct row_store *store = &j->table->rows;
    const struct vec *all = store->n ? &store->cols[column].values : NULL;
    if (!all)
        put_nulls(j, RIGHT, column, n, out, arena);
    else if (codes && all->kind == PHYS_BYTES && !all->valid)
        *out = (struct vec){.kind = PHYS_BYTES,
                            .form = VEC_DICT,
                            .dec_scale = all->dec_scale,
                            .n = n,
                            .dict = all,
                            .codes = codes};
    else
        vec_gather(out, all, rows, n, false, arena);
}

static void gather_right(struct join_op *j, const uint32_t *rows, uint32_t n, struct vec *out,
                         struct arena *arena)
{
    const uint16_t *codes = join_find_codes(j, rows, n, arena);
    for (uint32_t c = 0; c < j->n_cols[RIGHT]; c++)
        join_gather_right(j, c, rows, codes, n, &out[c], arena);
}

/* Without a left batch its columns are null. */
static struct batch *make_batch(struct join_op *j, const struct pairs *p)
{
    uint32_t n_cols = j->n_cols[LEFT] + j->n_cols[RIGHT];
    struct batch *b = batch_for(j->op.x, n_cols + join_is_numbered(j)), *left = j->left;
    uint32_t *rows = arena_alloc(b->arena, p->n * sizeof *rows);
    b->n_rows = p->n;
    for (uint32_t i = 0; left && i < p->n; i++)
        rows[i] = batch_row(left, p->left[i]);
    for (uint32_t c = 0; c < j->n_cols[LEFT]; c++) {
        if (!left) {
            put_nulls(j, LEFT, c, p->n, &b->cols[c], b->arena);
            continue;
        }
        vec_flatten(&left->cols[c], left->sel, left->n_sel, left->arena);
        vec_gather(&b->cols[c], &left->cols[c], rows, p->n, true, b->arena);
    }
    gather_right(j, p->right, p->n, b->cols + j->n_cols[LEFT], b->arena);
    if (left && join_is_numbered(j))
        vec_gather(&b->cols[n_cols], &left->cols[j->n_cols[LEFT]], rows, p->n, true, b->arena);
    return b;
}

/* Of pairs that have passed the condition. */
static int note_matches(struct join_op *j, const struct pairs *p, struct err *err)
{
    if (j->type == PLAN_JOIN_INNER)
        return 0;
    for (uint32_t pair = 0; pair < p->n; pair++) {
        if (j->type == PLAN_JOIN_SINGLE && j->matched[p->left[pair]])
            return err_set(err, ERR_CARDINALITY_VIOLATION,
                           "more than one row returned by a subquery used as an expression");
        j->matched[p->left[pair]] = true;
        if (has_marks(j))
            join_table_mark(j->table, p->right[pair]);
    }
    return 0;
}

/* Rows of one key are marked together, the first one first. */
static void match_by_keys(struct join_op *j)
{
    uint32_t live = batch_count(j->left);
    for (uint32_t i = 0; gives_left(j) && i < live; i++)
        j->matched[i] |= j->cursors[i] != NO_ROW;
    for (uint32_t i = 0, marked = 0; gives_right(j) && i < live; i++) {
        uint32_t row = j->cursors[i];
        for (; row != NO_ROW && !join_table_is_marked(j->table, row); marked++) {
            join_table_mark(j->table, row);
            row = join_table_next(j->table, row);
            if (marked % 1024 == 1023)
                compute_tick(200);
        }
    }
    j->at = live;
}

/* Can the left batch go on as it is, each row with one partner at most? Not when few of its rows
 * are left: every vector made for it is as long as all of them. */
static bool may_extend(const struct join_op *j, uint32_t rows_max)
{
    uint32_t live = batch_count(j->left);
    if (j->table->next || j->at || join_is_numbered(j) || live < j->left->n_rows / 2 ||
        j->blocks.index || j->blocks.has_more || join_condition_keeps_operands(j))
        return false;
    if (j->type == PLAN_JOIN_INNER)
        return !j->residual.exec || j->op.pure || live <= rows_max;
    return (j->type == PLAN_JOIN_LEFT || j->type == PLAN_JOIN_SINGLE) && !j->residual.exec;
}

static int extend_left(struct join_op *j, struct batch **out, struct err *err)
{
    struct batch *b = *out = take_left(j);
    uint32_t *rows = j->cursors, seen;
    if (b->sel) {
        rows = arena_array(&j->probe, uint32_t, b->n_rows);
        for (uint32_t i = 0; i < b->n_sel; i++)
            rows[b->sel[i]] = j->cursors[i];
    }
    struct vec *cols = arena_alloc(b->arena, (j->n_cols[LEFT] + j->n_cols[RIGHT]) * sizeof *cols);
    memcpy(cols, b->cols, j->n_cols[LEFT] * sizeof *cols);
    gather_right(j, rows, b->n_rows, cols + j->n_cols[LEFT], b->arena);
    b->cols = cols;
    b->n_cols = j->n_cols[LEFT] + j->n_cols[RIGHT];
    join_condition_count(j, 0, batch_count(b));
    return j->residual.exec ? program_filter(j->op.x, &j->residual, b, BATCH_ROWS, &seen, err) : 0;
}

/* An inner join in which each left row has exactly one partner needs no list of pairs. If few rows
 * of the left batch remain, they are moved together, so that the batch can be extended. */
static void compact_left(struct join_op *j)
{
    if (j->type == PLAN_JOIN_INNER && !j->table->next && !j->at && !join_is_numbered(j) &&
        !j->right_file &&
        OPTIMIZATION_CHOOSES(sparse_batch_compaction, batch_count(j->left) < j->left->n_rows / 2))
        batch_close_gaps(j->left);
}

/* Switches to the index within a left batch. The row at hand finishes its chain. A semi join or
 * anti join has begun all its rows, and tests some pairs again unless that could be observed. */
static int switch_to_range(struct join_op *j, struct err *err)
{
    if (!j->range || j->range_at != NO_ROW || !join_range_is_due(j->range))
        return 0;
    if (!gives_left(j))
        return join_start_range(j, j->at + 1, err);
    return j->residual.traits & (EXPR_HAS_VOLATILE | EXPR_WAITS) ? 0 : join_start_range(j, 0, err);
}

/* A step through the left batch's candidates. */
static int match_left(struct join_op *j, uint32_t rows_max, struct batch **out, struct err *err)
{
    bool gives_pairs = !gives_left(j) && !gives_right(j);
    if (!gives_pairs && !j->residual.exec) {
        match_by_keys(j);
        return 0;
    }
    compact_left(j);
    if (may_extend(j, rows_max))
        return extend_left(j, out, err);
    if (switch_to_range(j, err))
        return err->code;
    struct pairs *p = start_pairs(j);
    if (gives_left(j))
        collect_some(j, p);
    else
        collect_all(j, p, j->op.pure || !gives_pairs ? BATCH_ROWS : rows_max);
    int rc = compute_check(50 + p->n / 16, err);
    if (rc || !p->n)
        return rc;
    uint32_t tested = p->n;
    bool may_be_sparse = !join_condition_passes_most(j);
    bool tests_first = OPTIMIZATION_CHOOSES(sparse_batch_compaction, may_be_sparse);
    struct batch *joined = gives_pairs && !tests_first ? make_batch(j, p) : NULL;
    if ((j->condition && join_condition_test(j, joined, err)) || note_matches(j, p, err)) {
        batch_destroy(joined);
        return err->code;
    }
    if (j->range)
        join_range_count_pairs(j->range, tested, p->n);
    if (gives_pairs && p->n)
        *out = joined ? joined : make_batch(j, p);
    else
        batch_destroy(joined);
    return 0;
}

/* ---- marking in lanes ---- */

static int mark_in_lane(struct task *task, void *ctx, uint32_t lane, struct batch *take_batch,
                        bool *enough, struct err *err)
{
    struct join_op *twin = (struct join_op *)((struct op **)ctx)[lane];
    struct batch *none = NULL;
    int rc = begin_left(twin, take_batch, err);
    while (!rc && twin->at < batch_count(twin->left))
        rc = match_left(twin, BATCH_ROWS, &none, err);
    batch_destroy(take_left(twin));
    return rc;
}

/* RIGHT SEMI, RIGHT ANTI: where the left side runs in lanes, nothing of it need leave them. */
static int mark_in_lanes(struct join_op *j, struct err *err)
{
    struct op *left = j->op.child[LEFT];
    int rc = parallel_try(left, err);
    if (rc || !left->lanes || j->op.stays)
        return rc;
    uint32_t n = parallel_worker_count(left->lanes);
    struct op **twins = arena_array(&j->probe, struct op *, n);
    rc = j->range ? join_range_share(j->range, err) : 0;
    for (uint32_t i = 0; !rc && i < n; i++)
        rc = parallel_open_instance(left->lanes, i, &j->op, &twins[i], err);
    for (bool ended = false; !rc && !ended;)
        rc = parallel_feed(left->lanes, mark_in_lane, twins, &ended, err);
    return rc;
}

/* ---- rows by whether they matched ---- */

static void select_left(struct join_op *j)
{
    struct batch *b = j->left;
    uint32_t live = batch_count(b), n = 0;
    uint16_t *sel = arena_alloc(b->arena, live * sizeof *sel);
    bool want = j->type == PLAN_JOIN_SEMI, unknown = j->null_aware && j->hash && j->has_right;
    for (uint32_t i = 0; i < live; i++) {
        sel[n] = (uint16_t)batch_row(b, i);
        n +=
            j->matched[i] == want && !(unknown && (j->has_null_key || has_null_key(j, LEFT, b, i)));
    }
    b->sel = sel;
    b->n_sel = n;
}

/* The left batch was looked through. */
static struct batch *finish_left(struct join_op *j)
{
    struct batch *out = NULL;
    if (j->blocks.index || j->blocks.has_more)
        join_remember_matches(j);
    if (j->type == PLAN_JOIN_SEMI || (gives_left(j) && !j->blocks.has_more)) {
        select_left(j);
        return take_left(j);
    }
    if (!drops_left(j) && !j->blocks.has_more) {
        struct pairs *p = start_pairs(j);
        for (uint32_t i = 0; i < batch_count(j->left); i++) {
            p->left[p->n] = i;
            p->right[p->n] = NO_ROW;
            p->n += !j->matched[i];
        }
        out = p->n ? make_batch(j, p) : NULL;
    }
    batch_destroy(take_left(j));
    return out;
}

/* All left rows were: the next of the build rows, by their marks. */
static struct batch *finish_right(struct join_op *j)
{
    const struct row_store *store = &j->table->rows;
    struct pairs *p = start_pairs(j);
    bool want = j->type == PLAN_JOIN_RIGHT_SEMI;
    uint32_t end =
        store->n - j->marks_at < 16 * BATCH_ROWS ? store->n : j->marks_at + 16 * BATCH_ROWS;
    for (; j->marks_at < end && p->n < BATCH_ROWS; j->marks_at++) {
        p->right[p->n] = j->marks_at;
        p->n += join_table_is_marked(j->table, j->marks_at) == want;
    }
    if (j->type == PLAN_JOIN_FULL)
        return make_batch(j, p);
    struct batch *b = batch_for(j->op.x, store->n_cols);
    b->n_rows = p->n;
    for (uint32_t c = 0; c < store->n_cols; c++)
        vec_gather(&b->cols[c], &store->cols[c].values, p->right, p->n, false, b->arena);
    return b;
}

/* ---- the operator ---- */

static void clear_table(struct join_op *j)
{
    batch_destroy(take_left(j));
    join_table_clear(j->table);
    join_range_clear(j->range);
    join_condition_forget(j, RIGHT);
    arena_reset(&j->probe);
    j->pairs = (struct pairs){0};
    j->built = j->left_done = false;
    j->marks_at = 0;
}

static bool next_part(struct join_op *j)
{
    if (!join_advance(j))
        return false;
    clear_table(j);
    return true;
}

/* Of the whole sides, or of the pair of parts at hand. */
static int next_of_part(struct join_op *j, uint32_t rows_max, struct batch **out, struct err *err)
{
    struct op *op = &j->op;
    if (!j->built && (join_lock_first(j, err) || join_read_ahead(j, rows_max, err)))
        return err->code;

    int rc = 0;
    while (!rc && !*out) {
        if (!j->built)
            rc = build(j, err);
        else if (j->left && j->at < batch_count(j->left))
            rc = match_left(j, rows_max, out, err);
        else if (j->left && j->right_file && j->blocks.has_more)
            rc = join_read_right_file(j, err);
        else if (j->left)
            *out = finish_left(j);
        else if (!j->left_done && gives_right(j) && !j->reads_partitions &&
                 !op->child[LEFT]->lanes_tried)
            rc = mark_in_lanes(j, err);
        else if (!j->left_done)
            rc = load_left(j, rows_max, err);
        else if (has_marks(j) && j->marks_at < j->table->rows.n)
            *out = finish_right(j);
        else
            break;
    }
    return rc;
}

static int write_run(struct join_op *j, struct err *err)
{
    enum { BLOCK_ROWS = BATCH_ROWS / 8 }; /* merging holds a block of each run */
    struct spill *run = spill_create(j->op.x);
    int rc = 0;
    for (bool has_more = true; !rc && has_more;) {
        struct batch *b = NULL;
        rc = next_of_part(j, BATCH_ROWS, &b, err);
        has_more = b != NULL;
        for (uint32_t at = 0, live = b ? batch_count(b) : 0; !rc && at < live; at += BLOCK_ROWS) {
            uint32_t n = live - at < BLOCK_ROWS ? live - at : BLOCK_ROWS;
            struct batch *block = batch_slice(j->op.x, b, at, n);
            rc = spill_put(run, block, err);
            batch_destroy(block);
        }
        batch_destroy(b);
        rc = rc ? rc : compute_check(BATCH_ROWS / 8, err);
    }
    if (rc) {
        spill_destroy(run);
        return rc;
    }
    j->op.actual.spilled_bytes += spill_bytes(run);
    return runs_add(j->runs, run, err);
}

/* Of sides that were just cut. */
static int write_runs(struct join_op *j, struct err *err)
{
    struct exec *x = j->op.x;
    int rc = 0;
    j->runs = j->runs ? j->runs : op_alloc(x, sizeof *j->runs);
    *j->runs = (struct runs){.x = x,
                             .cols = plan_at(&x->plan->plan, j->op.plan->cols, struct plan_col),
                             .n_cols = j->op.plan->n_cols};
    while (!rc && next_part(j))
        rc = write_run(j, err);
    clear_table(j);
    return rc;
}

static int next_join(struct op *op, uint32_t rows_max, struct batch **out, struct err *err)
{
    struct join_op *j = (struct join_op *)op;
    int rc = 0;
    while (!rc && !*out) {
        if (join_is_numbered(j))
            return runs_next(j->runs, rows_max, false, out, err);
        rc = next_of_part(j, rows_max, out, err);
        if (rc || *out)
            break;
        if (op->vt == &partitioned_vtable && !j->reads_partitions) {
            /* A consumer must not find the flag cleared, since its workers would repeat rows. */
            op->lanes_tried &= !op->drained;
            rc = op->drained ? parallel_try(op, err) : 0;
            if (rc || op->lanes)
                return rc ? rc : parallel_next(op, out, err);
            op->vt = &join_vtable;
        }
        if (j->keeps_order && j->parts[LEFT].n)
            rc = write_runs(j, err);
        else if (!next_part(j))
            break;
    }
    return rc;
}

static void rewind_join(struct op *op)
{
    struct join_op *j = (struct join_op *)op;
    if (!op->x->env.lane_of) {
        op->vt = &join_vtable;
    } else if (!j->reads_partitions) {
        batch_destroy(take_left(j));
        j->left_done = false;
        return;
    }
    clear_table(j);
    join_drop_files(j);
    join_forget_ahead(j);
    join_forget_locked(j);
    if (j->runs)
        runs_clear(j->runs);
    j->has_null_key = j->has_right = false;
}

static void close_join(struct op *op)
{
    struct join_op *j = (struct join_op *)op;
    rewind_join(op);
    join_range_clear(j->range);
    join_condition_forget(j, LEFT);
    join_condition_forget(j, RIGHT);
    arena_done(&j->probe);
}

static const struct op_vtable join_vtable = {next_join, rewind_join, close_join,
                                             .build = build_for_lanes};
static const struct op_vtable partitioned_vtable = {next_join, rewind_join, close_join,
                                                    .cut = join_count_partitions,
                                                    .set_part = join_take_partition};

static void open_table(struct join_op *j)
{
    struct exec *x = j->op.x;
    const struct join_op *original = (const struct join_op *)op_original(&j->op);
    if (original && !j->reads_partitions) {
        j->table = original->table;
        j->has_null_key = original->has_null_key;
        j->has_right = original->has_right;
        j->built = true;
        return;
    }
    uint32_t *types = op_alloc(x, sizeof *types * (j->n_keys + 1));
    for (uint32_t k = 0; k < j->n_keys; k++)
        types[k] = j->declared[LEFT][j->cols[LEFT][k]].type_oid;
    j->table = op_alloc(x, sizeof *j->table);
    join_table_init(j->table, j->n_cols[RIGHT], j->cols[RIGHT], types, j->n_keys, &x->arena);
    j->table->exec = x;
    if (original)
        return;
    j->op.child[RIGHT]->drained = true;
    j->op.child[LEFT]->drained = gives_right(j);
}

/* A nested join is one without keys. */
static int open_join(struct exec *x, const struct plan_op *plan, const struct plan_hash_join *as,
                     struct op **out, struct err *err)
{
    const struct op_vtable *vt =
        x->env.lane_of ? x->env.lane_of->x->ops[plan->id]->vt : &join_vtable;
    if (vt == &partitioned_vtable)
        x->fed = plan;
    int rc = op_new(x, plan, sizeof(struct join_op), vt, out, err);
    if (rc)
        return rc;
    struct join_op *j = (struct join_op *)*out;
    const struct plan *bytes = &x->plan->plan;
    j->reads_partitions = vt == &partitioned_vtable;
    j->type = (uint8_t)as->join_type;
    j->null_aware = as->null_aware;
    j->keeps_order = as->keeps_order;
    j->hash = plan->kind == PLAN_OP_HASH_JOIN;
    j->n_keys = as->left_keys.n;
    j->cols[LEFT] = plan_at(bytes, as->left_keys.at, uint32_t);
    j->cols[RIGHT] = plan_at(bytes, as->right_keys.at, uint32_t);
    for (int side = LEFT; side <= RIGHT; side++) {
        const struct plan_op *child = plan_at(bytes, plan->children[side], struct plan_op);
        j->n_cols[side] = child->n_cols;
        j->declared[side] = plan_at(bytes, child->cols, struct plan_col);
    }
    open_table(j);
    arena_init(&j->probe, x->env.account);
    rc = join_condition_open(j, as, err);
    op_runs(&j->op, &j->residual);
    const struct join_op *original =
        j->reads_partitions ? NULL : (const struct join_op *)op_original(&j->op);
    return rc ? rc
              : join_range_open(x, &as->range, j->table, original ? original->range : NULL,
                                &j->range, err);
}

int op_plan_hash_join(struct exec *x, const struct plan_hash_join *plan, struct op **out,
                      struct err *err)
{
    return open_join(x, &plan->op, plan, out, err);
}

int op_plan_nested_join(struct exec *x, const struct plan_nested_join *plan, struct op **out,
                        struct err *err)
{
    struct plan_hash_join as = {.join_type = plan->join_type,
                                .null_aware = plan->null_aware,
                                .keeps_order = plan->keeps_order,
                                .residual = plan->condition,
                                .range = plan->range,
                                .operands = plan->operands};
    return open_join(x, &plan->op, &as, out, err);
}
