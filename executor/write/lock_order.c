/* lock_order.c: divides the locks of sorted rows into runs, and backs off if one is blocked. */
#include "executor/write/lock_order.h"

#include <stdlib.h>
#include <string.h>

#include "base/config/optimization.h"
#include "base/runtime/compute.h"
#include "storage/kv_lock_order.h"

enum {
    EXTRA_RUNS_MAX = 2, /* The order of the rows is preferred if it adds at most this many runs. */
};

struct row_lock {
    struct lock_batch *batch;
    uint64_t rank;
    uint32_t rel, row;
    uint32_t position; /* Its index in lock_order.by_row. */
};

struct lock_order {
    const struct relock *rels;
    struct lock_batch *batches;
    uint32_t count;
    struct row_lock *by_row, *by_group;
};

static int compare_by_group(const void *left, const void *right)
{
    const struct row_lock *a = left, *b = right;
    if (a->rel != b->rel)
        return a->rel < b->rel ? -1 : 1;
    if (a->rank != b->rank)
        return a->rank < b->rank ? -1 : 1;
    return (int)a->position - (int)b->position;
}

static bool has_row(const struct plan_lock_rel *plan, const struct batch *rows, uint32_t row)
{
    const struct vec *oids = &rows->cols[plan->oid];
    if (plan->partition &&
        (vec_is_null(oids, row) || ((const int64_t *)oids->data)[row] != plan->partition))
        return false;
    return !vec_is_null(&rows->cols[plan->key], row);
}

static uint64_t find_rank(const struct relock *rel, const struct batch *rows, uint32_t row,
                          bool is_by_tablet)
{
    if (!kv_is_divided(rel->x->env.kv, rel->schema))
        return 0;
    const struct bytes_view *key = (const struct bytes_view *)rows->cols[rel->key].data + row;
    uint64_t rank = kv_key_lock_rank(rel->x->env.kv, rel->schema, key);
    return is_by_tablet ? rank : rank >> 32;
}

struct lock_order *lock_order_plan(const struct relock *rels,
                                   const struct plan_lock_rel *const *plans, uint32_t count,
                                   struct lock_batch *batches)
{
    struct arena *arena = batches->rows->arena;
    struct buf list = {0};
    struct row_lock last = {0};
    uint32_t row_count = 0, lock_count = 0;
    bool is_grouped = true;
    for (const struct lock_batch *batch = batches; batch; batch = batch->next)
        row_count += batch->rows->n_rows;
    for (struct lock_batch *batch = batches; batch && row_count > 1; batch = batch->next) {
        for (uint32_t i = 0; i < batch->rows->n_rows * count; i++) {
            struct row_lock lock = {batch, .rel = i % count, .row = i / count};
            if (!has_row(plans[lock.rel], batch->rows, lock.row))
                continue;
            lock.position = lock_count++;
            lock.rank =
                find_rank(&rels[lock.rel], batch->rows, lock.row, row_count > KV_ORDERED_ROWS);
            is_grouped &= compare_by_group(&last, &lock) <= 0;
            buf_put(&list, &lock, sizeof lock);
            last = lock;
        }
        compute_tick(count * batch->rows->n_rows / 16);
    }
    struct lock_order *order = is_grouped ? NULL : arena_new(arena, struct lock_order);
    if (order) {
        *order = (struct lock_order){.rels = rels,
                                     .batches = batches,
                                     .count = lock_count,
                                     .by_row = arena_memdup(arena, list.data, list.len),
                                     .by_group = arena_memdup(arena, list.data, list.len)};
        qsort(order->by_group, order->count, sizeof last, compare_by_group);
    }
    buf_done(&list);
    return order;
}

static uint32_t find_run_end(const struct lock_order *order, const struct row_lock *locks,
                             uint32_t start)
{
    uint32_t end = start + 1;
    while (end < order->count && locks[end].rel == locks[start].rel &&
           locks[end].rank == locks[start].rank)
        end++;
    return end;
}

static uint32_t count_runs(const struct lock_order *order, const struct row_lock *locks)
{
    uint32_t count = 0;
    for (uint32_t at = 0; at < order->count; at = find_run_end(order, locks, at))
        count++;
    return count;
}

static int lock_run(struct lock_order *order, const struct row_lock *locks, uint32_t start,
                    struct err *err)
{
    for (uint32_t end = find_run_end(order, locks, start), at = start; at < end;) {
        bool picked[BATCH_ROWS] = {0};
        struct lock_batch *batch = locks[at].batch;
        for (; at < end && locks[at].batch == batch; at++)
            picked[locks[at].row] = batch->live[locks[at].row];
        if (relock_rows(&order->rels[locks[start].rel], batch->rows, picked, batch->changed, err) ||
            compute_check(1 + batch->rows->n_rows / 64, err))
            return err->code;
        for (; start < at; start++)
            batch->live[locks[start].row] = picked[locks[start].row];
    }
    return 0;
}

/* Locks all runs but the one at *start. On failure, sets *start to the run that has failed. */
static int lock_other_runs(struct lock_order *order, const struct row_lock *locks, uint32_t *start,
                           struct err *err)
{
    for (uint32_t at = 0; at < order->count; at = find_run_end(order, locks, at)) {
        if (at != *start && lock_run(order, locks, at, err)) {
            *start = at;
            return err->code;
        }
    }
    return 0;
}

/* Releases the locks of an attempt, and puts back the rows that it has replaced. */
static int undo_attempt(struct lock_order *order, uint32_t savepoint, struct err *err)
{
    const struct exec_env *env = &order->rels->x->env;
    if (kv_rollback_to(env->task, env->txn, savepoint, err))
        return err->code;
    kv_unlock_since(env->task, env->txn, savepoint);
    for (const struct row_lock *lock = order->by_row; lock < order->by_row + order->count; lock++)
        if (lock->batch->changed[lock->row])
            relock_restore(&order->rels[lock->rel], lock->batch->rows, lock->row,
                           lock->batch->original, lock->row);
    for (struct lock_batch *batch = order->batches; batch; batch = batch->next) {
        memset(batch->live, true, batch->rows->n_rows);
        memset(batch->changed, false, batch->rows->n_rows);
    }
    return 0;
}

static int run_attempts(struct lock_order *order, struct err *err)
{
    struct kv_txn *txn = order->rels->x->env.txn;
    const struct row_lock *locks = order->by_group;
    if (count_runs(order, order->by_row) <= count_runs(order, locks) + EXTRA_RUNS_MAX)
        locks = order->by_row;
    uint32_t start = 0;
    uint64_t wait_ns = LOCK_ORDER_WAIT_NS_FIRST;
    for (int64_t attempt = 0; attempt < OPTIMIZATION(sorted_lock_attempts); attempt++) {
        uint32_t savepoint = kv_savepoint(txn);
        if (lock_run(order, locks, start, err))
            return err->code;
        uint64_t timeout_ns = kv_exchange_lock_timeout(txn, wait_ns);
        int rc = lock_other_runs(order, locks, &start, err);
        kv_exchange_lock_timeout(txn, timeout_ns);
        if (rc != ERR_LOCK_NOT_AVAILABLE)
            return rc;
        err_clear(err);
        if (undo_attempt(order, savepoint, err))
            return err->code;
        wait_ns = wait_ns < LOCK_ORDER_WAIT_NS_MAX ? 2 * wait_ns : LOCK_ORDER_WAIT_NS_MAX;
    }
    start = order->count;
    return lock_other_runs(order, order->by_row, &start, err);
}

/* Returns the locks with one run for each table, or NULL if that would save few round trips. */
static const struct row_lock *list_by_table(const struct lock_order *order)
{
    int64_t group_runs = count_runs(order, order->by_group);
    if (group_runs < OPTIMIZATION(parallel_lock_groups) || order->rels->x->locks_in_order)
        return NULL;

    struct row_lock *locks =
        arena_memdup(order->batches->rows->arena, order->by_row, order->count * sizeof *locks);
    for (uint32_t i = 0; i < order->count; i++)
        locks[i].rank = 0;
    qsort(locks, order->count, sizeof *locks, compare_by_group);

    int64_t saved_runs = group_runs - count_runs(order, locks);
    return saved_runs + 1 >= OPTIMIZATION(parallel_lock_groups) ? locks : NULL;
}

/* Tries to lock the rows of each table in all its groups at once, without a wait (W15). */
static int lock_at_once(struct lock_order *order, bool *is_done, struct err *err)
{
    struct exec *x = order->rels->x;
    const struct row_lock *locks = list_by_table(order);
    *is_done = false;
    if (!locks)
        return 0;

    uint32_t savepoint = kv_savepoint(x->env.txn), start = order->count;
    uint64_t timeout_ns = kv_exchange_lock_timeout(x->env.txn, KV_NO_WAIT_NS);
    int rc = lock_other_runs(order, locks, &start, err);
    kv_exchange_lock_timeout(x->env.txn, timeout_ns);
    *is_done = !rc;
    if (rc != ERR_LOCK_NOT_AVAILABLE)
        return rc;

    err_clear(err);
    x->locks_in_order = true;
    return undo_attempt(order, savepoint, err);
}

int lock_order_run(struct lock_order *order, struct err *err)
{
    for (struct lock_batch *batch = order->batches; batch; batch = batch->next)
        batch->original = batch_slice(order->rels->x, batch->rows, 0, batch->rows->n_rows);
    bool is_done;
    int rc = lock_at_once(order, &is_done, err);
    if (!rc && !is_done)
        rc = run_attempts(order, err);
    for (struct lock_batch *batch = order->batches; batch; batch = batch->next)
        batch_destroy(batch->original);
    return rc;
}
