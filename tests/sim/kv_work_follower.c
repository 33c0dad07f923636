/* kv_work_follower.c: clients that read from followers while the other clients write (--followers).
 *
 * A read through a read index or a lease must see every increment of a counter that was
 * acknowledged or read before it began. A stale read must see those that are older than its bound.
 * Every snapshot must equal what the leaders have at the same timestamp, and a transaction must see
 * its own writes.
 */
#include "tests/sim/kv_work_int.h"

enum { CLOCK_OFFSET_MS = 250 };

static uint64_t now_ns(const struct kv_work *w)
{
    return w->world.now_ns(w->world.clock);
}

static int64_t find_lower_bound(const struct kv_work *w)
{
    int64_t acked = 0;
    for (int i = 0; i < COUNTERS; i++)
        acked += w->counter_acked[i];
    return acked > w->followers.seen ? acked : w->followers.seen;
}

/* Returns a sum that the counters had reached at least `age_ms` ago. */
static int64_t find_old_bound(struct kv_work *w, uint64_t age_ms)
{
    struct follower_history *h = &w->followers;
    uint64_t step = now_ns(w) / (FOLLOWER_STEP_MS * WORK_MS);
    uint64_t back = age_ms / FOLLOWER_STEP_MS + 2;
    if (step >= FOLLOWER_STEPS)
        return 0;
    h->sums[step] = find_lower_bound(w);
    return step >= back ? h->sums[step - back] : 0;
}

static int64_t sum_values(const struct kv_rows *rows)
{
    int64_t sum = 0;
    for (uint32_t i = 0; i < rows->n; i++)
        sum += rows->values[i * rows->width + 1];
    return sum;
}

/* Begins a statement as the SQL layer does. */
static int begin_query(struct client *c, struct kv_txn *txn, const struct kv_rows_table *t,
                       uint64_t staleness_ms, struct kv_read *read)
{
    const struct kv_schema *schemas[] = {&t->schema};
    struct kv_statement query = {.schemas = schemas, .n_schemas = 1, .allows_follower = true};
    if (staleness_ms)
        query.stale = kv_find_stale_snapshot(c->task, txn, &query, staleness_ms * 1000);
    return begin_described(c, txn, &query, read);
}

static int read_table(struct client *c, struct kv_txn *txn, const struct kv_read *read,
                      const struct kv_rows_table *t, struct kv_rows *rows)
{
    kv_rows_done(rows);
    return kv_rows_read(c->task, c->kv, txn, read, &(struct kv_rows_query){.table = t}, rows,
                        &c->err);
}

/* Reads the table again, once in the same way and once at the leaders. */
static int compare_with_leaders(struct client *c, struct kv_txn *txn, const struct kv_read *read,
                                const struct kv_rows_table *t, const struct kv_rows *first)
{
    struct kv_rows rows = {0};
    struct kv_read at_leaders = *read;
    at_leaders.has_writes = true; /* Without its transaction, such a read never uses a follower. */
    int code = task_sleep(c->task, draw(c, 10 * WORK_MS), &c->err);
    for (int i = 0; i < 2 && !code; i++) {
        code = read_table(c, i ? NULL : txn, i ? &at_leaders : read, t, &rows);
        if (!code && (rows.n != first->n || sum_values(&rows) != sum_values(first)))
            kv_work_fail(c->w, "a follower's snapshot of table %llu differs when it is read again",
                         (unsigned long long)t->schema.id);
    }
    kv_rows_done(&rows);
    return code;
}

static int read_counters(struct client *c, struct kv_txn *txn, uint64_t staleness_ms)
{
    struct kv_work *w = c->w;
    int64_t old = find_old_bound(w, staleness_ms + CLOCK_OFFSET_MS);
    int64_t least = staleness_ms ? old : find_lower_bound(w);
    struct kv_rows rows = {0};
    struct kv_read read;
    int code = begin_query(c, txn, &w->counters, staleness_ms, &read);
    if (!code)
        code = read_table(c, txn, &read, &w->counters, &rows);
    int64_t sum = sum_values(&rows);
    if (!code && (rows.n != COUNTERS || sum < least))
        kv_work_fail(w, "%u counters sum to %lld after %lld, with a staleness of %llu ms", rows.n,
                     (long long)sum, (long long)least, (unsigned long long)staleness_ms);
    if (!code && sum > w->followers.seen)
        w->followers.seen = sum;
    if (!code && !draw(c, 4))
        code = compare_with_leaders(c, txn, &read, &w->counters, &rows);
    kv_rows_done(&rows);
    return code;
}

static int read_accounts(struct client *c, struct kv_txn *txn, uint64_t staleness_ms)
{
    struct kv_rows rows = {0};
    struct kv_read read;
    int code = begin_query(c, txn, &c->w->accounts, staleness_ms, &read);
    for (int i = 0; i < 3 && !code; i++) {
        code = read_table(c, txn, &read, &c->w->accounts, &rows);
        if (!code && (rows.n != ACCOUNTS || sum_values(&rows) != ACCOUNTS * START_BALANCE))
            kv_work_fail(c->w, "a follower's snapshot of %u accounts sums to %lld", rows.n,
                         (long long)sum_values(&rows));
    }
    kv_rows_done(&rows);
    return code;
}

/* The last transfer commits in several groups, and may still be prepared in the group of `notes`.
 */
static int read_last_note(struct client *c, struct kv_txn *txn)
{
    struct kv_work *w = c->w;
    int64_t id = (int64_t)w->last_acked - 1;
    struct kv_rows_query query = {.table = &w->notes, .keys = &id, .n_keys = 1};
    struct kv_rows rows = {0};
    struct kv_read read;
    if (id < 0 || !w->ops[id].noted)
        return 0;
    int code = begin_query(c, txn, &w->notes, 0, &read);
    if (!code)
        code = kv_rows_read(c->task, c->kv, txn, &read, &query, &rows, &c->err);
    if (!code && rows.n != 1)
        kv_work_fail(w, "a follower misses the acknowledged transfer %lld", (long long)id);
    kv_rows_done(&rows);
    return code;
}

static int read_own_write(struct client *c, struct kv_txn *txn)
{
    const struct kv_rows_table *t = &c->w->counters;
    int64_t values[KV_ROWS_COLUMNS_MAX] = {COUNTERS + (int64_t)draw(c, 1000)};
    struct kv_rows rows = {0};
    struct kv_read read;
    uint8_t result;
    int code = statement(c, txn, t, NULL, &read);
    if (!code)
        code = kv_rows_write(c->task, txn, t, KV_INSERT, values, &result, &c->err);
    if (!code)
        code = begin_query(c, txn, t, 0, &read);
    if (!code)
        code = read_table(c, txn, &read, t, &rows);
    if (!code && !kv_rows_find(&rows, values[0]))
        kv_work_fail(c->w, "a read on a follower misses the transaction's own write");
    kv_rows_done(&rows);
    return code;
}

int kv_work_read_follower(struct client *c)
{
    uint64_t dice = draw(c, 100);
    uint64_t staleness_ms = draw(c, 4) ? 0 : 20 + draw(c, 700);
    struct kv_txn *txn = begin(c, dice % 8 ? KV_READ_COMMITTED : KV_REPEATABLE_READ);
    int code = dice < 70   ? read_counters(c, txn, staleness_ms)
               : dice < 83 ? read_accounts(c, txn, staleness_ms)
               : dice < 98 ? read_last_note(c, txn)
                           : read_own_write(c, txn);
    c->result->reads += !code;
    kv_abort(c->task, txn);
    return code;
}
