/* kv_table_lock.c: acquires table locks from the session's node. A lock takes one request to the
 * leader of each Raft group that holds a part of the table. */
#include <assert.h>
#include <stdlib.h>

#include "base/config/optimization.h"
#include "base/mem.h"
#include "base/runtime/fan_out.h"
#include "storage/kv_availability.h"
#include "storage/kv_range.h"
#include "storage/kv_table_lock.h"
#include "storage/txn/gateway/kv_groups.h"
#include "storage/txn/gateway/kv_late_groups.h"
#include "storage/txn/gateway/kv_members.h"

/* An element of txn->locks.tables. */
struct granted_lock {
    struct kv_held_table_lock held;
    /* A bit for each group that has this lock or an earlier one. */
    const uint8_t *groups;
};

bool kv_table_locks_include_group(const struct kv_txn *txn, uint32_t group)
{
    const struct granted_lock *newest = (const struct granted_lock *)txn->locks.tables;
    return newest && newest->groups[group / 8] & 1U << group % 8;
}

bool kv_gate_held(const struct kv_txn *txn, storage_id storage, uint8_t mode)
{
    const struct kv_held_table_lock *gate = intmap_get(&txn->locks.by_table, storage);
    while (gate && !lock_tables_include(gate->mode, mode))
        gate = gate->other;
    return gate != NULL;
}

/* Consecutive locks usually have the same bitmap, which they then share. */
static const uint8_t *collect_locked_groups(struct kv_txn *txn)
{
    uint8_t groups[TXN_GROUP_ID_MAX / 8 + 1] = {0};
    for (uint32_t i = 0; i < txn->n_parts; i++) {
        uint32_t group = txn->parts[i].group;
        if (txn->parts[i].gate)
            groups[group / 8] |= (uint8_t)(1U << group % 8);
    }

    const struct granted_lock *newest = (const struct granted_lock *)txn->locks.tables;
    if (newest && memcmp(newest->groups, groups, sizeof groups) == 0)
        return newest->groups;
    return memcpy(arena_array(&txn->arena, uint8_t, sizeof groups), groups, sizeof groups);
}

static void remember_table_lock(struct kv_txn *txn, storage_id table, uint8_t mode)
{
    struct granted_lock *granted = arena_new(&txn->arena, struct granted_lock);
    granted->groups = collect_locked_groups(txn);

    struct kv_held_table_lock *gate = &granted->held;
    *gate = (struct kv_held_table_lock){txn->locks.tables, intmap_get(&txn->locks.by_table, table),
                                        table, txn->seq, mode};
    txn->locks.tables = gate;
    intmap_put(&txn->locks.by_table, table, gate);
}

static bool needs_table_lock(const struct kv_txn *txn, const struct kv_schema *schema, uint8_t mode)
{
    return !kv_is_temp(schema->id) && !kv_txn_private(txn, schema->home) &&
           !kv_gate_held(txn, schema->home, mode);
}

/* Acquires strong table locks (SHARE UPDATE EXCLUSIVE or above) in one Raft group. `tables` has
 * their IDs as varints. */
static int lock_in_group(struct task *task, struct kv_txn *txn, uint32_t group,
                         struct buf_reader tables, uint8_t mode, uint8_t wait, struct err *err)
{
    struct txn_result result = {0};
    struct buf body = {0};
    kv_txn_part(txn, group)->gated = true;
    buf_put_varint(&body, buf_take_varint(&tables));
    buf_put_u8(&body, mode);
    buf_put_u8(&body, wait);
    buf_put_le64(&body, kv_txn_part(txn, group)->gate);
    bool has_more = buf_reader_left(&tables);
    buf_put(&body, tables.at, buf_reader_left(&tables));
    int code = kv_txn_request(task, txn, kv_txn_part(txn, group), TXN_OP_GATE, 0, &body, NULL,
                              &result, err);
    buf_done(&body);
    if (!code && result.body.len != sizeof(uint64_t) + has_more)
        code = err_set(err, ERR_PROTOCOL_VIOLATION, "answer to a table lock is malformed");
    if (!code)
        kv_txn_part(txn, group)->gate = load_le64(result.body.data);
    buf_done(&result.body);
    /* The lock was lost while the response was in flight. */
    if (!code && !kv_txn_part(txn, group)->gate) {
        code = err_set(err, ERR_SERIALIZATION_FAILURE, "table locks of the transaction were lost");
        kv_txn_fail(txn, KV_RETRY_TXN);
    }
    return code;
}

/* Checks that no table lock in the Raft group conflicts with a weak lock (ROW EXCLUSIVE or below),
 * and waits for a conflicting one if `wait` is KV_WAIT. The leader stores nothing for a weak lock.
 */
static int check_weak_lock(struct task *task, struct kv_txn *txn, uint32_t group,
                           const struct buf *body, uint8_t wait, struct err *err)
{
    struct txn_result result = {0};
    struct txn_call call;
    int code;
    if (wait == KV_WAIT) {
        code = kv_txn_request(task, txn, kv_txn_part(txn, group), TXN_OP_GATE_WAIT, 0, body, NULL,
                              &result, err);
    } else {
        kv_txn_call_init(txn, NULL, TXN_OP_OPEN, group, &call);
        call.body = body->data;
        call.body_len = body->len;
        code = txn_send(task, txn->kv, &call, true, &result, err);
        if (code && result.retry == KV_RETRY_GATE)
            code = err_set(err, ERR_LOCK_NOT_AVAILABLE, "could not obtain lock on relation");
    }
    buf_done(&result.body);
    return code;
}

uint32_t kv_table_find_lost_group(struct kv *kv, const struct kv_schema *schema)
{
    uint32_t groups[TXN_GROUP_ID_MAX];
    uint32_t count = kv_is_temp(schema->id) ? 0 : kv_range_add_members(kv, schema, groups, 0);
    for (uint32_t i = 0; i < count; i++)
        if (kv_group_is_lost(kv, groups[i]))
            return groups[i];
    return 0;
}

static bool blocks_users(const struct kv_txn *txn)
{
    for (const struct kv_held_table_lock *lock = txn->locks.tables; lock; lock = lock->next)
        if (lock->mode > KV_SHARE_UPDATE_EXCLUSIVE)
            return true;
    return false;
}

int kv_table_await_groups(struct task *task, struct kv_txn *txn, const struct kv_schema *schema,
                          struct err *err)
{
    const struct buf no_tables = {0};
    for (uint32_t answered = 0;;) {
        uint32_t group = kv_table_find_lost_group(txn->kv, schema);
        if (!group || group == answered)
            return 0;

        txn->retry = KV_RETRY_NONE;
        if (blocks_users(txn))
            return kv_fail_lost_group(group, err);
        if (check_weak_lock(task, txn, group, &no_tables, KV_NOWAIT, err))
            return err->code;
        answered = group;
    }
}

/* The table locks that one call requests. */
struct lock_plan {
    struct kv_txn *txn;
    const struct kv_schema *const *schemas;
    uint32_t n_schemas;
    const uint32_t *groups; /* In ascending order. */
    uint32_t n_groups;
    const struct buf *tables; /* For each group ID, the IDs of its tables as varints. */
    uint8_t mode, wait;
    uint32_t next;      /* The index of the first group that is not locked. */
    uint32_t refused;   /* The lowest index at which a parallel request has failed, or n_groups. */
    struct err failure; /* The first error other than a lock conflict. */
};

/* Locks the plan's tables in one group. */
static int lock_tables_in_group(struct task *task, const struct lock_plan *p, uint32_t index,
                                uint8_t wait, struct err *err)
{
    uint32_t group = p->groups[index];
    const struct buf *tables = &p->tables[group];
    return lock_in_group(task, p->txn, group, buf_reader_of(tables->data, tables->len), p->mode,
                         wait, err);
}

/* A failure must not cancel the other requests, because the transaction has to learn the number of
 * every lock that is granted. */
static int try_group(struct task *task, void *arg, uint32_t offset, struct err *err)
{
    struct lock_plan *p = arg;
    uint32_t index = p->next + offset;
    struct err failure;
    int code = lock_tables_in_group(task, p, index, KV_NOWAIT, &failure);
    if (code && index < p->refused)
        p->refused = index;
    if (code && (code != ERR_LOCK_NOT_AVAILABLE || p->wait != KV_WAIT) && !p->failure.code)
        p->failure = failure;
    return 0;
}

/* Requests all remaining locks in parallel, without waiting for a conflicting one. If a group
 * refuses, the locks in the groups above it are released again. */
static int try_remaining_groups(struct task *task, struct lock_plan *p, struct err *err)
{
    uint32_t since = ++p->txn->seq;
    p->refused = p->n_groups;
    int code = fan_out(task, "table_lock", p->n_groups - p->next, try_group, p, err);
    if (code)
        return code;
    if (p->failure.code) {
        *err = p->failure;
        return err->code;
    }
    p->next = p->refused;
    if (p->next + 1 < p->n_groups) {
        kv_groups_unlock(task, p->txn, &p->groups[p->next + 1], p->n_groups - p->next - 1, since);
        p->txn->seq++;
    }
    return 0;
}

/* Takes strong locks. The transaction waits in a group only while it holds none of these locks in a
 * higher group, so two such calls cannot deadlock (transactions.md, S5). The number of parallel
 * attempts is limited, because each can write two log entries in every group. */
static int lock_groups(struct task *task, struct lock_plan *p, struct err *err)
{
    int code = 0;
    for (uint32_t attempt = 0; !code && p->next < p->n_groups; attempt++) {
        code = lock_tables_in_group(task, p, p->next++, p->wait, err);
        if (!code && p->n_groups - p->next > 1 && attempt < OPTIMIZATION(parallel_lock_attempts))
            code = try_remaining_groups(task, p, err);
    }
    return code;
}

/* For a weak mode, each table in the plan's lists is followed by the mode. */
static int check_group(struct task *task, void *arg, uint32_t index, struct err *err)
{
    const struct lock_plan *p = arg;
    uint32_t group = p->groups[index];
    return check_weak_lock(task, p->txn, group, &p->tables[group], p->wait, err);
}

static void list_table(struct buf *tables, const struct kv_schema *schema, uint8_t mode)
{
    buf_put_varint(tables, schema->home);
    if (mode < KV_SHARE_UPDATE_EXCLUSIVE)
        buf_put_u8(tables, mode);
}

static int run_plan(struct task *task, struct lock_plan *p, struct err *err)
{
    if (p->mode >= KV_SHARE_UPDATE_EXCLUSIVE)
        return lock_groups(task, p, err);
    return fan_out(task, "table_lock", p->n_groups, check_group, p, err);
}

/* Adds each table to the lists of its groups, unless `tables` is NULL, and counts these entries.
 * Every strong lock is also in the root groups, so a weak lock need not ask the other members. */
static uint64_t list_tables(const struct lock_plan *p, struct buf *tables)
{
    uint32_t groups[TXN_GROUP_ID_MAX];
    uint64_t count = 0;
    for (uint32_t i = 0; i < p->n_schemas; i++) {
        const struct kv_schema *schema = p->schemas[i];
        if (!needs_table_lock(p->txn, schema, p->mode))
            continue;

        uint32_t n = p->mode < KV_SHARE_UPDATE_EXCLUSIVE
                         ? kv_groups_of(p->txn->kv, schema, groups)
                         : kv_range_add_members(p->txn->kv, schema, groups, 0);
        count += n;
        while (tables && n--)
            list_table(&tables[groups[n]], schema, p->mode);
    }
    return count;
}

/* Locks the tables in the members that the node knows. If their responses name further ones, which
 * may come earlier in the lock order, it releases the locks and clears *is_complete (N12). */
static int lock_known_members(struct task *task, struct lock_plan plan, bool *is_complete,
                              struct err *err)
{
    struct buf *tables = mem_zalloc(TXN_GROUP_ID_MAX + 1, sizeof *tables);
    uint64_t entry_count = list_tables(&plan, tables);

    /* All transactions lock the groups in ascending order (transactions.md, S5). */
    uint32_t groups[TXN_GROUP_ID_MAX + 1];
    for (uint32_t group = 0; group <= TXN_GROUP_ID_MAX; group++)
        if (tables[group].len)
            groups[plan.n_groups++] = group;
    plan.groups = groups;
    plan.tables = tables;

    /* Anything that the leaders record belongs to a new sequence number. */
    uint32_t since = plan.n_groups ? ++plan.txn->seq : 0;
    int code = plan.n_groups ? run_plan(task, &plan, err) : 0;
    for (uint32_t i = 0; i < plan.n_groups; i++)
        buf_done(&tables[groups[i]]);
    free(tables);
    if (code)
        return code;

    /* COMMIT must present the number of the transaction's table locks in each group (S16). */
    for (uint32_t i = 0; plan.mode >= KV_SHARE_UPDATE_EXCLUSIVE && i < plan.n_groups; i++)
        assert(kv_txn_part(plan.txn, groups[i])->gate);

    *is_complete = list_tables(&plan, NULL) == entry_count;
    if (!*is_complete) {
        kv_groups_unlock(task, plan.txn, groups, plan.n_groups, since);
        plan.txn->seq++;
    }
    return 0;
}

int kv_table_locks_acquire(struct task *task, struct kv_txn *txn,
                           const struct kv_schema *const *schemas, uint32_t n_schemas, uint8_t mode,
                           uint8_t wait, struct err *err)
{
    assert(mode >= KV_ACCESS_SHARE && mode <= KV_ACCESS_EXCLUSIVE && !txn->commit.has_begun);
    txn->retry = KV_RETRY_NONE;

    struct lock_plan plan = {
        .txn = txn, .schemas = schemas, .n_schemas = n_schemas, .mode = mode, .wait = wait};
    int code = 0;
    for (bool is_complete = false; !code && !is_complete;)
        code = lock_known_members(task, plan, &is_complete, err);
    if (code || mode < KV_SHARE_UPDATE_EXCLUSIVE)
        return code;

    for (uint32_t i = 0; i < n_schemas; i++)
        if (needs_table_lock(txn, schemas[i], mode))
            remember_table_lock(txn, schemas[i]->home, mode);
    return 0;
}

int kv_table_lock_acquire(struct task *task, struct kv_txn *txn, const struct kv_schema *schema,
                          uint8_t mode, uint8_t wait, struct err *err)
{
    txn->retry = KV_RETRY_NONE;
    if (!needs_table_lock(txn, schema, mode))
        return 0;
    return kv_table_locks_acquire(task, txn, &schema, 1, mode, wait, err);
}

int kv_table_lock_wait(struct task *task, struct kv_txn *txn, struct err *err)
{
    int code = 0;
    txn->retry = KV_RETRY_NONE;
    txn->seq++;
    kv_statement_add_members(txn);
    for (uint32_t i = 0; !code && i < txn->statement.n_groups; i++) {
        /* The statement may not need a lost partition (R35). */
        uint32_t group = txn->statement.groups[i];
        if (i < kv_late_groups_start(txn) || kv_group_has_quorum(txn->kv, group))
            code = check_weak_lock(task, txn, group, &txn->statement.tables, KV_WAIT, err);
    }
    return code;
}

int kv_table_lock_drain(struct task *task, struct kv_txn *txn, const struct kv_schema *schema,
                        struct err *err)
{
    struct buf body = {0};
    txn->retry = KV_RETRY_NONE;
    txn->seq++;
    buf_put_varint(&body, schema->home);
    buf_put_le32(&body, schema->version);

    /* The responses may name further members. A group that becomes one later has no old writer. */
    uint32_t groups[TXN_GROUP_ID_MAX], drained = 0;
    int code = 0;
    while (!code && !kv_is_temp(schema->id)) {
        uint32_t n = kv_range_add_members(txn->kv, schema, groups, drained);
        if (n == drained)
            break;
        code =
            kv_groups_request(task, txn, groups + drained, n - drained, TXN_OP_DRAIN, &body, err);
        drained = n;
    }
    buf_done(&body);
    return code;
}

void kv_gates_forget(struct kv_txn *txn, uint32_t since)
{
    for (struct kv_held_table_lock *gate; (gate = txn->locks.tables) && gate->seq >= since;
         txn->locks.tables = gate->next) {
        if (gate->other)
            intmap_put(&txn->locks.by_table, gate->storage, gate->other);
        else
            intmap_remove(&txn->locks.by_table, gate->storage);
    }
}
