#include "tests/sim/kv_work.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/config/optimization.h"
#include "tests/sim/kv_two_phase.h"
#include "tests/sim/kv_work_int.h"

void kv_work_fail(struct kv_work *w, const char *fmt, ...)
{
    va_list args;
    struct kv_sim_result *result = w->world.result;
    if (result->failed)
        return;
    result->failed = true;
    va_start(args, fmt);
    vsnprintf(result->what, sizeof result->what, fmt, args);
    va_end(args);
}

/* ---- transactions --------------------------------------------------------------------------- */

static bool chance(struct client *c, double p)
{
    return prng_chance(c->prng, p);
}

/* Codes a client may see under faults; anything else is a bug. */
static void judge_error(struct client *c, int code, const char *where)
{
    c->result->deadlocks += code == ERR_DEADLOCK_DETECTED;
    c->result->timeouts += code == ERR_QUERY_CANCELED;
    switch (code) {
    case ERR_SERIALIZATION_FAILURE:
    case ERR_DEADLOCK_DETECTED:
    case ERR_STATEMENT_COMPLETION_UNKNOWN:
    case ERR_QUERY_CANCELED:
    case ERR_LOCK_NOT_AVAILABLE:
    case ERR_SYSTEM_ERROR:
        return;
    default:
        kv_work_fail(c->w, "%s: unexpected error %s: %s", where, err_sqlstate(code),
                     c->err.message);
    }
}

static uint8_t end_txn(struct client *c, struct kv_txn *txn, int code, const char *where)
{
    if (code) {
        judge_error(c, code, where);
        kv_abort(c->task, txn);
        c->result->aborted++;
        return OP_ABORTED;
    }
    bool parks = c->w->world.seed % 7 == 3 && strcmp(where, "transfer") == 0 && chance(c, 0.6);
    code = parks ? kv_two_phase(c->task, c->kv, txn, &c->w->locks.schema, c->prng, &c->err)
                 : kv_commit(c->task, txn, &c->commit_ts, &c->err);
    if (!code) {
        c->result->committed++;
        return OP_COMMITTED;
    }
    judge_error(c, code, where);
    if (code == ERR_STATEMENT_COMPLETION_UNKNOWN) {
        c->result->unknown++;
        return OP_UNKNOWN;
    }
    c->result->aborted++;
    return OP_ABORTED;
}

static uint8_t finish(struct client *c, struct kv_txn *txn, int code, const char *where)
{
    if (code || !c->w->world.journal || c->w->changes.count == OPS_MAX)
        return end_txn(c, txn, code, where);
    uint32_t id = c->w->changes.count++;
    return c->w->changes.sets[id].state = end_txn(c, txn, kv_work_journal_write(c, txn, id), where);
}

/* ---- transfers ------------------------------------------------------------------------------ */

/* Both balances, locked: by a locking scan, or read first and locked with a re-check. */
static int lock_balances(struct client *c, struct kv_txn *txn, const struct kv_read *read,
                         const int64_t *keys, int64_t *balances)
{
    struct kv_rows rows = {0};
    bool scan_locks = chance(c, 0.5);
    struct kv_rows_query query = {.table = &c->w->accounts,
                                  .keys = keys,
                                  .n_keys = 2,
                                  .unordered = chance(c, 0.5),
                                  .lock = scan_locks ? KV_LOCK_NO_KEY_UPDATE : KV_LOCK_NONE};
    query.lock_ahead = !scan_locks && combines_scans(c) ? KV_LOCK_UPDATE : KV_LOCK_NONE;
    int code = kv_rows_read(c->task, c->kv, txn, read, &query, &rows, &c->err);
    for (int i = 0; i < 2 && !code; i++) {
        const int64_t *row = kv_rows_find(&rows, keys[i]);
        int64_t values[KV_ROWS_COLUMNS_MAX];
        uint8_t result = KV_ROW_OK;
        if (!row) {
            kv_work_fail(c->w, "account %lld is not there", (long long)keys[i]);
            break;
        }
        balances[i] = row[1];
        if (!scan_locks)
            code = kv_rows_lock_scanned(c->task, txn, read, &c->w->accounts, keys[i],
                                        KV_LOCK_UPDATE, &result, values, &c->err);
        if (!code && result == KV_ROW_CHANGED)
            balances[i] = values[1];
        else if (!code && result != KV_ROW_OK)
            kv_work_fail(c->w, "account %lld answers %u to a lock", (long long)keys[i], result);
    }
    kv_rows_done(&rows);
    return code;
}

static int put(struct client *c, struct kv_txn *txn, const struct kv_rows_table *t,
               enum kv_write_op op, int64_t a, int64_t b, int64_t d, int64_t e)
{
    int64_t values[] = {a, b, d, e};
    uint8_t result;
    int code = kv_rows_write(c->task, txn, t, op, values, &result, &c->err);
    if (!code && result != KV_ROW_OK)
        kv_work_fail(c->w, "a write to storage %llu answers %u", (unsigned long long)t->schema.id,
                     result);
    return code;
}

/* A statement that runs out of time may leave its request on the way. */
static int write_void(struct client *c, struct kv_txn *txn, uint32_t id, int64_t account)
{
    int code = put(c, txn, &c->w->accounts, KV_PUT, account, 777, 0, 0);
    if (code || c->w->world.seed % 8 != 5)
        return code ? code : put(c, txn, &c->w->journal, KV_INSERT, VOID_ID + id, 0, 0, 0);
    uint8_t result;
    kv_txn_set_deadline(txn, env_mono_ns(c->task->env) + 1 + draw(c, 2 * WORK_MS), 0);
    code = kv_rows_write(c->task, txn, &c->w->journal, KV_INSERT, (int64_t[]){id, 0, 0, 0}, &result,
                         &c->err);
    if (!code)
        code = put(c, txn, &c->w->journal, KV_UNDO, id, 0, 0, 0);
    kv_txn_set_deadline(txn, env_mono_ns(c->task->env) + 3000 * WORK_MS, 0);
    return code == ERR_QUERY_CANCELED ? 0 : code;
}

static int write_transfer(struct client *c, struct kv_txn *txn, uint32_t id, const int64_t *keys,
                          const int64_t *balances, int64_t amount)
{
    int code = 0;
    if (chance(c, 0.3)) { /* written and taken back */
        uint32_t savepoint = kv_savepoint(txn);
        code = write_void(c, txn, id, keys[0]);
        if (!code)
            code = kv_rollback_to(c->task, txn, savepoint, &c->err);
        if (!code && c->w->world.seed % 4 == 1) /* worlds with many late requests */
            kv_unlock_since(c->task, txn, savepoint);
        kv_savepoint(txn);
    }
    if (!code)
        code = put(c, txn, &c->w->accounts, KV_PUT, keys[0], balances[0] - amount, 0, 0);
    if (!code)
        code = put(c, txn, &c->w->accounts, KV_PUT, keys[1], balances[1] + amount, 0, 0);
    if (!code)
        code = put(c, txn, &c->w->journal, KV_INSERT, id, keys[0], keys[1], amount);
    if (!code && c->w->ops[id].noted)
        code = put(c, txn, &c->w->notes, KV_INSERT, id, 1, 0, 0);
    return code;
}

static int check_own_writes(struct client *c, struct kv_txn *txn, const struct kv_read *read,
                            const int64_t *keys, const int64_t *balances, int64_t amount)
{
    struct kv_rows rows = {0};
    struct kv_read now = kv_read_now(txn, read);
    struct kv_rows_query query = {
        .table = &c->w->accounts, .keys = chance(c, 0.5) ? keys : NULL, .n_keys = 2};
    int code = kv_rows_read(c->task, c->kv, txn, &now, &query, &rows, &c->err);
    const int64_t *a = code ? NULL : kv_rows_find(&rows, keys[0]);
    const int64_t *b = code ? NULL : kv_rows_find(&rows, keys[1]);
    if (!code && (!a || !b || a[1] != balances[0] - amount || b[1] != balances[1] + amount))
        kv_work_fail(c->w, "a transaction does not see its own writes");
    kv_rows_done(&rows);
    return code;
}

static void do_transfer(struct client *c)
{
    struct kv_work *w = c->w;
    if (w->n_ops == OPS_MAX)
        return;
    uint32_t id = w->n_ops++;
    struct op *op = &w->ops[id];
    int64_t keys[2] = {(int64_t)draw(c, ACCOUNTS), 0}, balances[2];
    keys[1] = (keys[0] + 1 + (int64_t)draw(c, ACCOUNTS - 1)) % ACCOUNTS;
    op->noted = chance(c, 0.5);
    op->from = keys[0];
    op->to = keys[1];
    op->amount = 1 + (int64_t)draw(c, 50);
    struct kv_txn *txn = begin(c, chance(c, 0.3) ? KV_REPEATABLE_READ : KV_READ_COMMITTED);
    struct kv_read read;
    int code = scanning_statement(c, txn, &w->accounts, &read);
    if (!code)
        code = lock_balances(c, txn, &read, keys, balances);
    if (!code)
        code = write_transfer(c, txn, id, keys, balances, op->amount);
    if (!code && chance(c, 0.3))
        code = check_own_writes(c, txn, &read, keys, balances, op->amount);
    if (!code && chance(c, 0.03)) { /* the client changes its mind */
        kv_abort(c->task, txn);
        op->state = OP_ABORTED;
        return;
    }
    op->state = finish(c, txn, code, "transfer");
    op->commit_ts = c->commit_ts;
    if (op->state == OP_COMMITTED)
        c->w->last_acked = id + 1;
}

/* ---- readers -------------------------------------------------------------------------------- */

static int64_t sum_balances(const struct kv_rows *rows)
{
    int64_t sum = 0;
    for (uint32_t i = 0; i < rows->n; i++)
        sum += rows->values[i * rows->width + 1];
    return sum;
}

static void do_sum(struct client *c)
{
    enum kv_isolation isolation = chance(c, 0.5) ? KV_REPEATABLE_READ : KV_READ_COMMITTED;
    struct kv_txn *txn = begin(c, isolation);
    struct kv_rows first = {0}, second = {0};
    struct kv_read read;
    struct kv_rows_query query = {
        .table = &c->w->accounts, .unordered = chance(c, 0.5), .reverse = chance(c, 0.3)};
    int code = scanning_statement(c, txn, &c->w->accounts, &read);
    if (!code)
        code = kv_rows_read(c->task, c->kv, txn, &read, &query, &first, &c->err);
    if (!code && (first.n != ACCOUNTS || sum_balances(&first) != ACCOUNTS * START_BALANCE))
        kv_work_fail(c->w, "a snapshot of %u accounts sums to %lld", first.n,
                     (long long)sum_balances(&first));
    if (!code && chance(c, 0.5))
        code = task_sleep(c->task, draw(c, 30 * WORK_MS), &c->err);
    if (!code && isolation == KV_REPEATABLE_READ)
        code = statement(c, txn, &c->w->accounts, NULL, &read);
    if (!code)
        code = kv_rows_read(c->task, c->kv, txn, &read, &query, &second, &c->err);
    if (!code && (first.n != second.n || memcmp(first.values, second.values,
                                                first.n * first.width * sizeof *first.values)))
        kv_work_fail(c->w, "a snapshot changed while it was read");
    c->result->reads += !code;
    if (code)
        judge_error(c, code, "sum");
    kv_abort(c->task, txn);
    kv_rows_done(&first);
    kv_rows_done(&second);
}

/* Rows that single-group commits change, read twice at one timestamp. */
static void do_repeat(struct client *c)
{
    struct kv_txn *txn = begin(c, KV_REPEATABLE_READ);
    struct kv_rows first = {0}, second = {0};
    struct kv_read read;
    struct kv_rows_query query = {.table = &c->w->counters};
    int code = statement(c, txn, &c->w->counters, NULL, &read);
    if (!code)
        code = kv_rows_read(c->task, c->kv, txn, &read, &query, &first, &c->err);
    if (!code)
        code = task_sleep(c->task, draw(c, 200 * WORK_MS), &c->err);
    if (!code)
        code = kv_rows_read(c->task, c->kv, txn, &read, &query, &second, &c->err);
    if (!code && (first.n != second.n || memcmp(first.values, second.values,
                                                first.n * first.width * sizeof *first.values)))
        kv_work_fail(c->w, "a snapshot of the counters changed while it was read");
    if (code)
        judge_error(c, code, "repeat");
    kv_abort(c->task, txn);
    kv_rows_done(&first);
    kv_rows_done(&second);
}

/* Whatever was acknowledged before a statement began is seen by it, through any node. */
static void look_up(struct client *c, int64_t id)
{
    struct kv_work *w = c->w;
    if (w->ops[id].state != OP_COMMITTED)
        return;
    if (w->world.lazy) {
        kv_work_check_lazy_snapshot(c, w->ops[id].commit_ts);
        return;
    }
    struct kv_txn *txn = begin(c, KV_READ_COMMITTED);
    struct kv_rows rows = {0};
    struct kv_read read;
    const struct kv_rows_table *t = w->ops[id].noted && chance(c, 0.7) ? &w->notes : &w->journal;
    struct kv_rows_query query = {.table = t, .keys = &id, .n_keys = 1};
    bool opened = t == &w->notes || chance(c, 0.5); /* else only another group */
    int code = scanning_statement(c, txn, opened ? t : &w->counters, &read);
    if (!code && !opened)
        code = kv_snapshot_acquire(c->task, txn, &c->err);
    if (!code)
        code = kv_rows_read(c->task, c->kv, txn, &read, &query, &rows, &c->err);
    if (!code && rows.n != 1)
        kv_work_fail(w, "transfer %lld was acknowledged at %llu and is not seen in %llu at %llu%s",
                     (long long)id, (unsigned long long)w->ops[id].commit_ts,
                     (unsigned long long)t->schema.id, (unsigned long long)read.read_ts,
                     opened ? "" : " (a group not opened)");
    c->result->reads += !code;
    if (code)
        judge_error(c, code, "look up");
    kv_abort(c->task, txn);
    kv_rows_done(&rows);
}

static void do_look_up(struct client *c)
{
    struct kv_work *w = c->w;
    uint32_t before = w->last_acked;
    if (!w->n_ops)
        return;
    if (chance(c, 0.5)) { /* some time ago */
        uint32_t window = w->n_ops < 16 ? w->n_ops : 16;
        look_up(c, w->n_ops - 1 - (int64_t)draw(c, window));
        return;
    }
    for (uint32_t i = 0; i < 200 && w->last_acked == before; i++) /* this very moment */
        if (task_sleep(c->task, WORK_MS / 5, &c->err))
            return;
    if (w->last_acked != before)
        look_up(c, w->last_acked - 1);
}

/* ---- counters ------------------------------------------------------------------------------- */

/* As an UPDATE of many rows does: it is locked and looked at again only if it has changed. */
static int count_unchanged(struct client *c, struct kv_txn *txn, const struct kv_read *read,
                           int64_t key, int64_t count)
{
    const struct kv_rows_table *t = &c->w->counters;
    int64_t values[KV_ROWS_COLUMNS_MAX] = {key, count + 1};
    uint8_t result;
    int code = kv_rows_write_unchanged(c->task, txn, read, t, values, &result, &c->err);
    if (code || result == KV_ROW_OK)
        return code;
    code = kv_rows_lock(c->task, txn, read, t, key, KV_LOCK_UPDATE, &result, values, &c->err);
    if (!code && result != KV_ROW_CHANGED)
        kv_work_fail(c->w, "counter %lld has changed and answers %u", (long long)key, result);
    return code ? code : put(c, txn, t, KV_PUT, key, values[1] + 1, 0, 0);
}

/* Increments a counter that its scan may already have locked, as an UPDATE by key does. */
static int count_scanned(struct client *c, struct kv_txn *txn, const struct kv_read *read,
                         int64_t key, int64_t count)
{
    const struct kv_rows_table *t = &c->w->counters;
    int64_t values[KV_ROWS_COLUMNS_MAX] = {key, count};
    uint8_t result;
    int code =
        kv_rows_lock_scanned(c->task, txn, read, t, key, KV_LOCK_UPDATE, &result, values, &c->err);
    if (!code && result != KV_ROW_OK && result != KV_ROW_CHANGED)
        kv_work_fail(c->w, "counter %lld answers %u to a lock", (long long)key, result);
    return code ? code : put(c, txn, t, KV_PUT, key, values[1] + 1, 0, 0);
}

static void do_count(struct client *c)
{
    struct kv_work *w = c->w;
    if (w->world.lazy && chance(c, 0.3))
        kv_work_check_seen_counter(c);
    int64_t key = (int64_t)draw(c, COUNTERS), acked = 0;
    bool locks = chance(c, 0.5);
    bool hopes = !locks && w->world.seed % 8 == 5;
    struct kv_txn *txn = begin(c, locks || hopes ? KV_READ_COMMITTED : KV_REPEATABLE_READ);
    struct kv_rows rows = {0};
    struct kv_read read;
    struct kv_rows_query query = {
        .table = &w->counters, .keys = &key, .n_keys = 1, .lock = locks ? KV_LOCK_UPDATE : 0};
    if (combines_scans(c) && !hopes) {
        query.lock = KV_LOCK_NONE;
        query.lock_ahead = KV_LOCK_UPDATE;
    }
    acked = w->counter_acked[key];
    int code = scanning_statement(c, txn, &w->counters, &read);
    if (!code)
        code = kv_rows_read(c->task, c->kv, txn, &read, &query, &rows, &c->err);
    if (!code && rows.n != 1)
        kv_work_fail(c->w, "counter %lld is not there", (long long)key);
    if (!code && rows.n == 1 && rows.values[1] < acked)
        kv_work_fail(c->w, "counter %lld reads %lld after %lld were acknowledged", (long long)key,
                     (long long)rows.values[1], (long long)acked);
    if (!code && rows.n == 1 && rows.values[1] > w->counter_seen[key])
        w->counter_seen[key] = rows.values[1];
    if (!code && rows.n == 1 && query.lock_ahead)
        code = count_scanned(c, txn, &read, key, rows.values[1]);
    else if (!code && rows.n == 1)
        code = hopes ? count_unchanged(c, txn, &read, key, rows.values[1])
                     : put(c, txn, &w->counters, KV_PUT, key, rows.values[1] + 1, 0, 0);
    w->counter_unknown[key]++; /* until it is known; a crash leaves it so */
    uint8_t state = finish(c, txn, code, "count");
    w->counter_unknown[key] -= state != OP_UNKNOWN;
    w->counter_acked[key] += state == OP_COMMITTED;
    kv_rows_done(&rows);
}

/* Reads a counter right after an increment was acknowledged, when this node's clock may still be
 * below the commit timestamp. The snapshot comes from the scan or from another table's group. */
static void do_watch_counter(struct client *c)
{
    struct kv_work *w = c->w;
    int64_t key = (int64_t)draw(c, COUNTERS), acked = w->counter_acked[key];
    for (uint32_t i = 0; i < 500 && w->counter_acked[key] == acked; i++)
        if (task_sleep(c->task, WORK_MS / 5, &c->err))
            return;
    acked = w->counter_acked[key];
    struct kv_txn *txn = begin(c, KV_READ_COMMITTED);
    struct kv_rows rows = {0};
    struct kv_read read;
    struct kv_rows_query query = {.table = &w->counters, .keys = &key, .n_keys = 1};
    bool asks_other = chance(c, 0.5);
    int code = scanning_statement(c, txn, asks_other ? &w->journal : &w->counters, &read);
    struct kv_rows_query no_row = {
        .table = &w->journal, .keys = &(int64_t){-1 - (int64_t)draw(c, 16)}, .n_keys = 1};
    if (!code && asks_other)
        code = kv_rows_read(c->task, c->kv, txn, &read, &no_row, &rows, &c->err);
    if (!code)
        code = kv_rows_read(c->task, c->kv, txn, &read, &query, &rows, &c->err);
    if (!code && (rows.n != 1 || rows.values[1] < acked))
        kv_work_fail(w, "increment %lld of counter %lld was acknowledged and is not seen",
                     (long long)acked, (long long)key);
    c->result->reads += !code;
    if (code)
        judge_error(c, code, "watch");
    kv_abort(c->task, txn);
    kv_rows_done(&rows);
}

static void do_skew(struct client *c)
{
    struct kv_txn *txn = begin(c, KV_SERIALIZABLE);
    bool *committed;
    int code = kv_skew_play(c->task, c->kv, txn, &c->w->skew, c->prng, &committed, &c->err);
    if (finish(c, txn, code, "skew") == OP_COMMITTED && committed)
        *committed = true;
}

/* ---- kept locks ----------------------------------------------------------------------------- */

static uint64_t world_now(const struct client *c)
{
    return c->w->world.now_ns(c->w->world.clock);
}

/* Asks now and then, and goes by the answer for KV_SESSION_LOCK_CHECK_MS. */
static void use_lock(struct client *c, struct kv_txn *txn, struct keep *keep, uint64_t asked_ns)
{
    uint32_t owner = ++c->w->owner_next;
    bool held = true;
    int code = 0;
    if (world_now(c) < keep->until_ns)
        kv_work_fail(c->w, "a kept lock of node %u was given to node %u", keep->node,
                     kv_self(c->kv));
    *keep = (struct keep){.owner = owner, .node = kv_self(c->kv)};
    for (uint64_t turns = draw(c, 4); !code && held && keep->owner == owner; turns--) {
        keep->until_ns = asked_ns + KV_SESSION_LOCK_CHECK_MS * WORK_MS;
        if (!turns)
            break;
        code = task_sleep(c->task, draw(c, 700 * WORK_MS), &c->err);
        asked_ns = world_now(c);
        if (!code)
            code = kv_session_locks_check(c->task, &txn, 1, &held, &c->err);
        if (!code && held && keep->owner != owner)
            kv_work_fail(c->w, "a kept lock that stands has another owner");
    }
    if (code)
        judge_error(c, code, "kept");
    if (keep->owner == owner)
        keep->until_ns = 0;
}

static void do_keep(struct client *c)
{
    int64_t key = (int64_t)draw(c, KEEPS), values[KV_ROWS_COLUMNS_MAX];
    struct kv_txn *txn = begin(c, KV_READ_COMMITTED);
    struct kv_read read;
    uint8_t result;
    int code = statement(c, txn, &c->w->locks, NULL, &read);
    if (!code)
        code = kv_rows_lock(c->task, txn, &read, &c->w->locks, key, KV_LOCK_UPDATE, &result, values,
                            &c->err);
    uint64_t asked_ns = world_now(c);
    if (!code)
        code = kv_session_lock_persist(c->task, txn, &c->err);
    kv_txn_set_deadline(txn, 0, 0);
    if (code)
        judge_error(c, code, "keep");
    else
        use_lock(c, txn, &c->w->keeps[key], asked_ns);
    kv_abort(c->task, txn);
}

/* ---- table locks ---------------------------------------------------------------------------- */

static int read_latest(struct client *c, struct kv_txn *txn, const struct kv_rows_table *t,
                       struct kv_rows *rows)
{
    const struct kv_schema *schema = &t->schema;
    struct kv_rows_query query = {.table = t};
    struct kv_read read;
    int code = kv_read_latest(c->task, txn, &schema, 1, &read, &c->err);
    return code ? code : kv_rows_read(c->task, c->kv, txn, &read, &query, rows, &c->err);
}

/* What a lock keeps out does not happen while it is held; COMMIT says whether it was. */
static void do_lock(struct client *c)
{
    static const uint8_t modes[] = {KV_SHARE, KV_SHARE_ROW_EXCLUSIVE, KV_EXCLUSIVE,
                                    KV_ACCESS_EXCLUSIVE};
    const struct kv_rows_table *t = chance(c, 0.5) ? &c->w->accounts : &c->w->counters;
    struct kv_txn *txn = begin(c, KV_READ_COMMITTED);
    struct kv_rows first = {0}, second = {0};
    int code = kv_table_lock_acquire(c->task, txn, &t->schema, modes[draw(c, sizeof modes)],
                                     KV_WAIT, &c->err);
    if (!code)
        code = read_latest(c, txn, t, &first);
    if (!code)
        code = task_sleep(c->task, draw(c, (chance(c, 0.1) ? 4000 : 100) * WORK_MS), &c->err);
    if (!code)
        code = read_latest(c, txn, t, &second);
    bool same = !code && first.n == second.n &&
                !memcmp(first.values, second.values, first.n * first.width * sizeof *first.values);
    if (finish(c, txn, code, "lock") == OP_COMMITTED && !same)
        kv_work_fail(c->w, "storage %llu changed while its table was locked",
                     (unsigned long long)t->schema.id);
    kv_rows_done(&first);
    kv_rows_done(&second);
}

/* ---- foreign keys by locks alone ------------------------------------------------------------ */

static void do_child(struct client *c)
{
    struct kv_work *w = c->w;
    int64_t parent = (int64_t)draw(c, PARENTS), child = w->child_next++;
    struct kv_txn *txn = begin(c, KV_READ_COMMITTED);
    struct kv_rows rows = {0};
    struct kv_read read;
    struct kv_rows_query query = {
        .table = &w->parents, .keys = &parent, .n_keys = 1, .lock = KV_LOCK_KEY_SHARE};
    int code = statement(c, txn, &w->parents, &w->children, &read);
    if (!code)
        code = put(c, txn, &w->children, KV_INSERT, child, parent, 0, 0);
    if (!code)
        code = kv_rows_read(c->task, c->kv, txn, &read, &query, &rows, &c->err);
    if (!code && !rows.n) {
        kv_abort(c->task, txn);
        return;
    }
    if (!code && chance(c, 0.6)) /* the locks alone keep the parent there */
        code = task_sleep(c->task, draw(c, 400 * WORK_MS), &c->err);
    finish(c, txn, code, "child");
    kv_rows_done(&rows);
}

static void do_parent(struct client *c)
{
    struct kv_work *w = c->w;
    int64_t parent = (int64_t)draw(c, PARENTS), values[KV_ROWS_COLUMNS_MAX];
    uint8_t result = KV_ROW_GONE;
    struct kv_txn *txn = begin(c, KV_READ_COMMITTED);
    struct kv_rows rows = {0};
    struct kv_read read;
    struct kv_rows_query query = {.table = &w->children, .test_column = 1, .test_value = parent};
    int code = statement(c, txn, &w->parents, &w->children, &read);
    if (!code)
        code = kv_rows_lock(c->task, txn, &read, &w->parents, parent, KV_LOCK_UPDATE, &result,
                            values, &c->err);
    if (!code && result == KV_ROW_GONE) {
        int64_t row[] = {parent, 1, 0, 0};
        code = kv_rows_write(c->task, txn, &w->parents, KV_INSERT, row, &result, &c->err);
        if (!code && result == KV_ROW_OK)
            code = statement(c, txn, &w->parents, &w->children, &read);
        if (!code && result == KV_ROW_OK)
            code = kv_rows_read(c->task, c->kv, txn, &read, &query, &rows, &c->err);
        if (!code && rows.n)
            kv_work_fail(w, "parent %lld was gone and child %lld is there", (long long)parent,
                         (long long)rows.values[0]);
    } else if (!code) {
        code = statement(c, txn, &w->parents, &w->children, &read);
        if (!code)
            code = kv_rows_read(c->task, c->kv, txn, &read, &query, &rows, &c->err);
        for (uint32_t i = 0; i < rows.n && !code; i++) /* with all its children */
            code = put(c, txn, &w->children, KV_DELETE, rows.values[i * rows.width], 0, 0, 0);
        if (!code)
            code = put(c, txn, &w->parents, KV_DELETE, parent, 0, 0, 0);
    }
    finish(c, txn, code, "parent");
    kv_rows_done(&rows);
}

static void do_key_check(struct client *c)
{
    if (chance(c, 0.5)) {
        do_parent(c);
        return;
    }
    struct kv_txn *txn = begin(c, chance(c, 0.5) ? KV_READ_COMMITTED : KV_REPEATABLE_READ);
    finish(c, txn, kv_work_add_checked_child(c, txn), "checked child");
}

/* ---- tables that come and go ---- */

static int write_bulk(struct client *c, struct kv_txn *txn, struct made *m)
{
    int64_t keys[BULK_ROWS];
    uint8_t results[BULK_ROWS];
    for (uint32_t i = 0; i < m->rows; i++)
        keys[i] = (int64_t)i;
    if (!kv_storage_is_private(txn, &m->table.schema)) {
        kv_work_fail(c->w, "a table of the transaction's own is not private to it");
        return 0;
    }
    int code = kv_rows_bulk(c->task, txn, &m->table, keys, m->rows, results, &c->err);
    for (uint32_t i = 0; i < m->rows && !code; i++)
        if (results[i] != KV_ROW_OK)
            kv_work_fail(c->w, "bulk row %u answers %u", i, results[i]);
    return code;
}

static int check_made(struct client *c, struct kv_txn *txn, const struct kv_read *read,
                      struct made *m, uint32_t want)
{
    struct kv_rows rows = {0};
    struct kv_rows_query query = {.table = &m->table, .unordered = chance(c, 0.5)};
    int code = kv_rows_read(c->task, c->kv, txn, read, &query, &rows, &c->err);
    if (!code && rows.n != want)
        kv_work_fail(c->w, "table %llu holds %u rows of %u", (unsigned long long)m->id, rows.n,
                     want);
    kv_rows_done(&rows);
    return code;
}

static int fill_made(struct client *c, struct kv_txn *txn, struct made *m, struct arena *arena)
{
    struct kv_read read;
    int code = kv_stmt_begin(c->task, txn, NULL, 0, NULL, &read, &c->err);
    if (!code)
        code = kv_storage_create(c->task, txn, &m->table.schema, false, arena, &c->err);
    for (uint32_t i = 0; i < m->table.schema.n_shards && !code; i++)
        m->table.groups[i] = m->table.schema.groups[i];
    m->table.schema.groups = m->table.groups;
    if (!code && chance(c, 0.4)) { /* filled, thrown away, filled again */
        uint32_t savepoint = kv_savepoint(txn);
        code = write_bulk(c, txn, m);
        if (!code)
            code = kv_rollback_to(c->task, txn, savepoint, &c->err);
        read = kv_read_now(txn, &read);
        if (!code)
            code = check_made(c, txn, &read, m, 0);
    }
    if (!code)
        code = write_bulk(c, txn, m);
    read = kv_read_now(txn, &read);
    return code ? code : check_made(c, txn, &read, m, m->rows);
}

static void do_make(struct client *c)
{
    struct kv_work *w = c->w;
    struct arena arena;
    storage_id id;
    if (w->n_made == MADE_MAX || kv_storage_id_next(c->task, c->kv, &id, &c->err))
        return;
    struct made *m = &w->made[w->n_made++];
    m->id = id;
    m->rows = 1 + (uint32_t)draw(c, BULK_ROWS);
    kv_rows_table_init(&m->table, id, 2, chance(c, 0.5) ? 3 : 1);
    arena_init(&arena, NULL);
    struct kv_txn *txn = begin(c, KV_READ_COMMITTED);
    int code = fill_made(c, txn, m, &arena);
    if (!code && chance(c, 0.3)) {
        kv_abort(c->task, txn);
        m->state = OP_ABORTED;
    } else {
        m->state = finish(c, txn, code, "make");
        m->commit_ts = c->commit_ts;
    }
    arena_done(&arena);
}

/* Reads a table that was made, maybe in a snapshot older than it, and sometimes drops it. */
static void do_use(struct client *c)
{
    struct kv_work *w = c->w;
    bool old = chance(c, 0.4);
    struct kv_txn *txn = begin(c, old ? KV_REPEATABLE_READ : KV_READ_COMMITTED);
    struct kv_read read;
    int code = old ? statement(c, txn, &w->counters, NULL, &read) : 0;
    if (!code && old)
        code = task_sleep(c->task, draw(c, 200 * WORK_MS), &c->err);
    struct made *m = w->n_made ? &w->made[draw(c, w->n_made)] : NULL;
    if (!m || m->state != OP_COMMITTED || m->dropping) {
        kv_abort(c->task, txn);
        return;
    }
    if (!code)
        code = statement(c, txn, &m->table, NULL, &read);
    if (!code)
        code = check_made(c, txn, &read, m, read.read_ts < m->commit_ts ? 0 : m->rows);
    if (code == ERR_OBJECT_NOT_IN_PREREQUISITE_STATE && m->dropping)
        code = 0; /* somebody drops it meanwhile; catalog locks forbid that above this floor */
    if (!code && !m->dropping && chance(c, 0.3)) {
        m->dropping = true;
        code = kv_storage_drop(c->task, txn, &m->table.schema, &c->err);
    }
    finish(c, txn, code, "use");
}

/* ---- clients -------------------------------------------------------------------------------- */

static int set_up_rows(struct client *c, struct kv_txn *txn)
{
    struct kv_work *w = c->w;
    int code = 0;
    for (int64_t i = 0; i < ACCOUNTS && !code; i++)
        code = put(c, txn, &w->accounts, KV_INSERT, i, START_BALANCE, 0, 0);
    for (int64_t i = 0; i < COUNTERS && !code; i++)
        code = put(c, txn, &w->counters, KV_INSERT, i, 0, 0, 0);
    for (int64_t i = 0; i < PARENTS && !code; i++)
        code = put(c, txn, &w->parents, KV_INSERT, i, 0, 0, 0);
    for (int64_t i = 0; i < KEEPS && !code; i++)
        code = put(c, txn, &w->locks, KV_INSERT, i, 0, 0, 0);
    for (int64_t i = 0; i < SKEW_ROWS && !code; i++)
        code = put(c, txn, &w->skew.table, KV_INSERT, i, 0, 0, 0);
    return code;
}

static void set_up(struct client *c)
{
    struct kv_work *w = c->w;
    struct kv_rows_table *tables[] = {&w->accounts, &w->journal,  &w->counters,
                                      &w->parents,  &w->children, &w->notes,
                                      &w->locks, &w->skew.table};
    struct arena arena;
    arena_init(&arena, NULL);
    while (!w->ready && !c->result->failed) {
        struct kv_read read;
        struct kv_txn *txn = begin(c, KV_READ_COMMITTED);
        int code = kv_stmt_begin(c->task, txn, NULL, 0, NULL, &read, &c->err);
        for (uint32_t i = 0; i < sizeof tables / sizeof(void *) && !code; i++) {
            code = kv_storage_create(c->task, txn, &tables[i]->schema, false, &arena, &c->err);
            for (uint32_t s = 0; s < tables[i]->schema.n_shards && !code; s++)
                tables[i]->groups[s] = tables[i]->schema.groups[s];
            tables[i]->schema.groups = tables[i]->groups;
        }
        if (!code)
            code = set_up_rows(c, txn);
        w->ready = finish(c, txn, code, "set up") == OP_COMMITTED;
    }
    arena_done(&arena);
}

/* Shares of a hundred; each run has one of these mixes, each seventh behind kv_skew.h. */
static const struct {
    uint8_t transfer, count, sum, look_up, repeat, child, parent, keep, lock, make, use;
} mixes[] = {
    {34, 14, 10, 10, 4, 8, 7, 5, 2, 3, 3},
    {10, 0, 0, 0, 0, 45, 45, 0, 0, 0, 0}, /* foreign keys */
    {10, 45, 0, 5, 40, 0, 0, 0, 0, 0, 0}, /* one group, read again and again */
    {45, 5, 0, 46, 0, 0, 0, 0, 0, 2, 2},  /* what was acknowledged just now */
    {50, 30, 5, 5, 0, 0, 0, 0, 10, 0, 0}, /* tables locked while in use */
};

static void do_one(struct client *c)
{
    uint32_t mix = c->w->world.seed % (sizeof mixes / sizeof *mixes);
    uint32_t dice = (uint32_t)draw(c, 100), sum = 0;
    if (c->w->world.seed % 7 == 3 && chance(c, 0.1))
        (void)kv_two_phase(c->task, c->kv, NULL, &c->w->locks.schema, c->prng, &c->err);
    else if (c->w->world.seed % (c->w->world.lazy ? 3 : 7) == 0 && chance(c, 0.9))
        do_skew(c);
    else if (c->w->world.seed % 13 == 2 && chance(c, 0.7))
        do_key_check(c);
    else if (combines_scans(c) && mixes[mix].count && chance(c, 0.2))
        do_watch_counter(c);
    else if (c->w->world.seed % 11 == 6 && chance(c, 0.7))
        kv_work_combined(c, finish);
    else if (dice < (sum += mixes[mix].transfer))
        do_transfer(c);
    else if (dice < (sum += mixes[mix].count))
        do_count(c);
    else if (dice < (sum += mixes[mix].sum))
        do_sum(c);
    else if (dice < (sum += mixes[mix].look_up))
        do_look_up(c);
    else if (dice < (sum += mixes[mix].repeat))
        do_repeat(c);
    else if (dice < (sum += mixes[mix].child))
        do_child(c);
    else if (dice < (sum += mixes[mix].parent))
        do_parent(c);
    else if (dice < (sum += mixes[mix].keep))
        do_keep(c);
    else if (dice < (sum += mixes[mix].lock))
        do_lock(c);
    else if (dice < (sum += mixes[mix].make))
        do_make(c);
    else
        do_use(c);
}

static void run_client(struct task *task, void *arg)
{
    struct client c = *(struct client *)arg;
    free(arg);
    c.task = task;
    while (!c.w->stop && !c.result->failed && !(c.stop && *c.stop)) {
        if (task_sleep(task, draw(&c, 8 * WORK_MS), &c.err))
            break;
        if (!c.w->ready)
            continue;
        int code = 0;
        if (c.reads_journal)
            code = kv_work_journal_read(&c);
        else if (c.w->world.followers && chance(&c, 0.9))
            code = kv_work_read_follower(&c);
        else
            do_one(&c);
        if (code && !(c.reads_journal && c.w->stop)) /* The last check trims everything. */
            judge_error(&c, code, c.reads_journal ? "journal" : "follower read");
    }
    if (c.running)
        --*c.running;
}

static void run_journal_reader(struct task *task, void *arg)
{
    ((struct client *)arg)->reads_journal = true;
    run_client(task, arg);
}

static void run_setup(struct task *task, void *arg)
{
    struct client c = *(struct client *)arg;
    free(arg);
    c.task = task;
    set_up(&c);
}

static void spawn_client(struct kv_work *w, const struct kv_work_node *node, const char *name,
                         task_fn *fn)
{
    struct client *c = calloc(1, sizeof *c);
    if (!c)
        abort();
    c->w = w;
    c->kv = node->kv;
    c->core = node->core;
    c->prng = w->world.prng;
    c->result = w->world.result;
    c->stop = node->stop;
    c->running = node->running;
    task_spawn(node->core, TASK_TXN, name, fn, c);
}

void kv_work_node_died(struct kv_work *w, node_id node)
{
    for (uint32_t i = 0; i < KEEPS; i++)
        if (w->keeps[i].node == node)
            w->keeps[i].until_ns = 0;
}

void kv_work_start(struct kv_work *w, const struct kv_work_node *node, bool first)
{
    if (w->stop)
        return;
    if (first)
        spawn_client(w, node, "setup", run_setup);
    kv_work_node_died(w, kv_self(node->kv)); /* if nobody said so */
    bool reads_journal = w->world.journal && kv_self(node->kv) <= JOURNAL_READERS;
    for (uint32_t i = 0; i < w->world.clients + reads_journal; i++) {
        if (node->running)
            ++*node->running;
        spawn_client(w, node, "client", i < w->world.clients ? run_client : run_journal_reader);
    }
}

struct kv_work *kv_work_create(const struct kv_work_world *world)
{
    struct kv_work *w = calloc(1, sizeof *w);
    if (!w)
        abort();
    w->world = *world;
    w->skew.starts_early = world->lazy;
    if (world->followers &&
        optimization_configure("follower_reads=eager,read_leases=eager,read_lease_reads=1", NULL))
        abort();
    if (world->journal &&
        optimization_configure("journal_chunk_bytes=eager,journal_tail_bytes=eager,"
                               "journal_segment_bytes=eager,journal_page_bytes=eager",
                               NULL))
        abort();
    kv_rows_table_init(&w->accounts, 20001, 2, 3);
    kv_rows_table_init(&w->journal, 20002, 4, 3);
    kv_rows_table_init(&w->counters, 20003, 2, 1);
    kv_rows_table_init(&w->parents, 20004, 2, 3);
    kv_rows_table_init(&w->children, 20005, 2, 3);
    kv_rows_table_init(&w->notes, 20006, 2, 1);
    kv_rows_table_init(&w->locks, 20007, 2, 1);
    kv_rows_table_init(&w->skew.table, 20008, 2, 3);
    return w;
}

bool kv_work_may_exist(const struct kv_work *w, storage_id id)
{
    for (uint32_t i = 0; i < w->n_made; i++)
        if (w->made[i].id == id)
            return w->made[i].state != OP_ABORTED;
    return true;
}

bool kv_work_is_ready(const struct kv_work *w)
{
    return w->ready;
}

void kv_work_stop(struct kv_work *w)
{
    w->stop = true;
}

bool kv_work_is_checked(const struct kv_work *w)
{
    return w->checked;
}

void kv_work_destroy(struct kv_work *w)
{
    free(w);
}

/* ---- the end -------------------------------------------------------------------------------- */

static void run_check(struct task *task, void *arg)
{
    struct client c = *(struct client *)arg;
    free(arg);
    c.task = task;
    /* A transaction that stayed prepared would keep its segment of the change journal. */
    if (c.w->world.journal && kv_two_phase(task, c.kv, NULL, &c.w->locks.schema, c.prng, &c.err))
        kv_work_fail(c.w, "the prepared transactions did not end: %s", c.err.message);
    kv_work_check_end(&c);
    c.w->checked = true;
}

void kv_work_check(struct kv_work *w, const struct kv_work_node *node)
{
    if (w->checking)
        return;
    w->checking = true;
    spawn_client(w, node, "check", run_check);
}
