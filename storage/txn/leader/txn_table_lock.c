/* txn_table_lock.c: table locks at a Raft group's leader (transactions.md, S5 to S7, S11, S16).
 *
 * A strong lock is first acquired on the table's entry in the in-memory lock table. There it queues
 * behind holders of conflicting locks and behind transactions that have written to the table
 * (lock_table.h), and it blocks later requests. It is then written to the Raft log, after which it
 * survives a change of leader.
 *
 * All table locks of a transaction in the group form one record in the state store. The record has
 * a number, which the transaction's commit must supply (txn_command.h). A lock is removed from
 * memory only when the log entry that releases it is applied.
 */
#include <assert.h>

#include "base/config/optimization.h"
#include "storage/txn/group/read_leases.h"
#include "storage/txn/leader/txn_announce.h"
#include "storage/txn/leader/txn_leader.h"

static bool is_table_lock(const struct lock_holder *h)
{
    return h->row->space->shard == LOCK_SHARD_CHANGES && !h->row->key_len &&
           h->mode >= KV_SHARE_UPDATE_EXCLUSIVE && h->mode <= KV_ACCESS_EXCLUSIVE &&
           !(h->row->writer == h->txn && h->row->value && h->row->value->op == LOCK_OP_CREATE);
}

uint8_t txn_find_strong_lock(const struct txn_group *g, const struct lock_txn *txn, uint64_t table)
{
    const struct lock_row *row = lock_table_find(&g->locks, table, LOCK_SHARD_CHANGES, "", 0);
    if (!row)
        return 0;

    list_each(struct lock_holder, h, &row->holders, row_link)
    {
        if (h->txn == txn && h->mode >= KV_SHARE_UPDATE_EXCLUSIVE && h->mode <= KV_ACCESS_EXCLUSIVE)
            return h->mode;
    }
    return 0;
}

/* Returns whether the lock was taken in the rolled-back sequence number range from `since` to `to`,
 * inclusive. */
static bool is_in_rolled_back_range(const struct lock_holder *h, uint32_t since, uint32_t to)
{
    return h->seq >= since && h->seq <= to;
}

static bool has_table_locks_since(const struct lock_txn *txn, uint32_t since, uint32_t to)
{
    if (txn->table_lock_seq < since)
        return false;
    list_each(struct lock_holder, h, &txn->holders, txn_link)
    {
        if (is_table_lock(h) && is_in_rolled_back_range(h, since, to))
            return true;
    }
    return false;
}

static bool is_recorded(const struct txn_group *g, const struct kv_txn_id *id, uint64_t storage,
                        uint8_t mode)
{
    struct txn_command kept;
    struct txn_item item;
    if (!txn_state_gates(g->group, id, &kept))
        return false;
    for (uint32_t i = 0; i < kept.n_items && txn_item_take(&kept.items, &item); i++)
        if (item.storage == storage && lock_tables_include(item.mode, mode))
            return true;
    return false;
}

/* Returns whether a request with a sequence number of at least `since` wrote the record. That
 * request has verified the earlier locks, but its response with the new number may be lost. */
static bool is_recorded_since(const struct txn_group *g, const struct kv_txn_id *id, uint32_t since)
{
    struct txn_command kept;
    struct txn_item item;
    if (!txn_state_gates(g->group, id, &kept))
        return false;

    for (uint32_t i = 0; i < kept.n_items && txn_item_take(&kept.items, &item); i++)
        if (item.data_len == sizeof since && load_le32(item.data) >= since)
            return true;
    return false;
}

static void put_lock(struct buf *items, const struct lock_holder *h, uint32_t seq)
{
    uint8_t data[sizeof seq];
    store_le32(data, seq);
    txn_item_put(items, &(struct txn_item){.storage = h->row->space->storage,
                                           .shard = LOCK_SHARD_CHANGES,
                                           .mode = h->mode,
                                           .data = data,
                                           .data_len = sizeof data});
}

/* Encodes the entry that replaces the transaction's record by the `count` locks in `items`. New
 * locks come last, so an entry that only adds locks can omit the record's own. Otherwise n single
 * requests would write n * n / 2 items. */
static void encode_record(const struct txn_group *g, const struct lock_txn *txn,
                          const struct buf *items, uint32_t count, struct buf *entry)
{
    struct txn_command kept = {0};
    struct txn_command head = {.kind = TXN_KEEP,
                               .flags = TXN_GATES | TXN_FREES,
                               .txn = txn->id,
                               .session = txn->started,
                               .ts = txn_state_gates(g->group, &txn->id, &kept),
                               .n_items = count};

    size_t kept_len = head.ts ? buf_reader_left(&kept.items) : 0;
    bool only_adds =
        kept_len && kept_len < items->len && memcmp(items->data, kept.items.at, kept_len) == 0;
    size_t omitted_len = only_adds ? kept_len : 0;
    if (only_adds) {
        head.flags |= TXN_ADDS;
        head.n_items -= kept.n_items;
    }

    txn_command_begin(entry, &head, NULL);
    if (count)
        buf_put(entry, items->data + omitted_len, items->len - omitted_len);
}

/* Proposes a new record of the transaction's table locks. It lists all of them except those taken
 * in the sequence number range from `since` to `to`. */
static int record_table_locks(struct task *task, struct txn_group *g, struct lock_txn *txn,
                              uint32_t since, uint32_t to, struct txn_result *result,
                              struct err *err)
{
    struct buf entry = {0}, items = {0};
    struct txn_answer answer;
    struct kv_txn_id id = txn->id;
    const struct lock_holder *last = NULL;
    uint32_t n = 0;
    list_each(struct lock_holder, h, &txn->holders, txn_link)
    {
        if (!is_table_lock(h) || is_in_rolled_back_range(h, since, to))
            continue;
        put_lock(&items, h, h->seq);
        last = h;
        n++;
    }

    /* A request that adds no lock repeats one under its own sequence number, for is_recorded_since.
     * A new leader keeps the first of the two. */
    if (last && last->seq < txn->seq) {
        put_lock(&items, last, txn->seq);
        n++;
    }
    encode_record(g, txn, &items, n, &entry);
    buf_done(&items);

    assert(txn->phase == LOCK_ACTIVE && !txn->dropping);
    /* From now on, only a later log entry can end the transaction in this group. */
    txn->kept = txn->gated = true;
    int code = txn_group_propose(task, g, &entry, &result->status, &answer, err);
    buf_done(&entry);
    if (code || result->status != TXN_OK)
        return code;

    /* The replicated record of the transaction's table locks exists exactly if it still holds some,
     * unless the transaction ended in the meantime. */
    assert(answer.verdict != TXN_DONE || !n == !txn_state_gates(g->group, &id, NULL) ||
           !lock_table_txn(&g->locks, &id) || g->kv->faults);

    /* An earlier version of the table lock record was still being replicated, so the sender must
     * retry. */
    if (answer.verdict == TXN_STALE)
        result->status = TXN_BUSY;
    else if (answer.verdict != TXN_DONE)
        return txn_fail_locks_lost(result, err);
    return 0;
}

static void answer_number(const struct txn_group *g, const struct kv_txn_id *id,
                          struct txn_result *result)
{
    if (result->status == TXN_OK)
        buf_put_le64(&result->body, txn_state_gates(g->group, id, NULL));
}

/* Returns whether no other transaction still uses the table in a mode that conflicts with `mode`.
 * Used in assertions. */
static bool has_no_conflicting_users(const struct txn_group *g, const struct lock_txn *owner,
                                     uint64_t storage, uint8_t mode)
{
    for (size_t i = 0; i < g->locks.txns.entry_count; i++) {
        const struct lock_txn *txn = g->locks.txns.entries[i].value;
        for (uint32_t u = 0; txn && txn != owner && !txn->settling && u < txn->n_uses; u++)
            if (txn->uses[u].storage == storage && lock_tables_conflict(txn->uses[u].mode, mode))
                return false;
    }
    return true;
}

static bool is_written_by_others(const struct txn_group *g, const struct lock_txn *owner,
                                 uint64_t storage, uint16_t shard)
{
    const struct lock_row *row = lock_table_seek(&g->locks, storage, shard, "", 0);
    for (; row; row = lock_row_next(row))
        if (row->writer && row->writer != owner && !row->writer->settling &&
            /* The last value of a transaction that has spilled may have been rolled back. */
            !row->writer->spill)
            return true;
    return false;
}

struct writers_search {
    const struct txn_group *g;
    const struct lock_txn *owner;
    bool found;
};

static void search_tablet(void *arg, uint64_t storage, uint16_t shard, struct lsm *lsm)
{
    struct writers_search *search = arg;
    search->found |= is_written_by_others(search->g, search->owner, storage, shard);
}

/* Returns whether no other transaction has an uncommitted write in the table. It inspects the row
 * locks themselves instead of relying on the recorded weak table locks. */
static bool has_no_writers(const struct txn_group *g, const struct lock_txn *owner,
                           uint64_t storage)
{
    struct writers_search search = {.g = g, .owner = owner};
    group_tablet_each(g->group, storage, search_tablet, &search);
    return !search.found;
}

/* Makes followers stop reading a table on which `txn` has just been granted a strong lock
 * (transactions.md, F6), and waits for a move of its keys (ranges.md, N12). The lock in memory
 * prevents the next move. Fails if the transaction loses its locks in the meantime. */
static int quiesce_table(struct task *task, struct txn_group *g, const struct lock_txn *txn,
                         uint64_t table, struct txn_result *result, struct err *err)
{
    struct kv_txn_id id = txn->id;
    uint64_t term = g->term, incarnation = txn->incarnation;
    int code = read_leases_revoke(task, g, table, err);
    if (code)
        return code;
    if (owned_ranges_are_moving(g, table))
        owned_ranges_await(task, g);

    if (!txn_group_is_leading(g, term))
        txn_result_elsewhere(g, result);
    else if (!txn_has_locks(g, &id, term, incarnation))
        return txn_fail_locks_lost(result, err);
    else if (owned_ranges_are_moving(g, table))
        result->status = TXN_BUSY;
    return 0;
}

/* Acquires the table lock in the in-memory lock table, waiting if necessary. If the lock is not
 * granted, *txn is NULL and the return code or `result` gives the reason. */
static int acquire_in_memory(struct task *task, struct txn_group *g, const struct txn_call *call,
                             uint64_t storage, uint8_t mode, uint8_t wait, struct lock_txn **txn,
                             struct txn_result *result, struct err *err)
{
    struct lock_row *row;
    struct lock_txn *requester = txn_find_or_add(g, call, result, err);
    *txn = NULL;
    if (!requester)
        return ERR_SERIALIZATION_FAILURE;

    /* Do not return the identity of the in-memory lock table entry (`lock_epoch` and `incarnation`)
     * to the sender. A logged table lock survives the loss of that entry. */
    if (!call->incarnation)
        result->lock_epoch = result->incarnation = 0;

    if (!(g->kv->faults & TXN_FAULT_WRITERS_PASSED))
        lock_uses_show(&g->locks, storage);
    bool granted =
        lock_acquire(&g->locks, requester, storage, LOCK_SHARD_CHANGES, "", 0, mode, &row);
    if (!granted) {
        int code = txn_wait_lock(task, g, call, requester, row, mode, wait, &granted, result, err);
        if (code || !granted)
            return code;
    }

    requester = lock_table_txn(&g->locks, &call->txn);
    if (requester && call->op == TXN_OP_GATE) {
        int code = quiesce_table(task, g, requester, storage, result, err);
        if (code || result->status != TXN_OK)
            return code;
    }
    *txn = requester;
    return 0;
}

/* Asserts that the conflicting users of a table have ended before its lock was granted (S6). */
static void assert_granted(const struct txn_group *g, const struct lock_txn *txn, uint64_t storage,
                           uint8_t mode)
{
    assert(has_no_conflicting_users(g, txn, storage, mode) || g->kv->faults);
    assert(mode < KV_SHARE || has_no_writers(g, txn, storage) || g->kv->faults);
}

int txn_eval_table_lock(struct task *task, struct txn_group *g, const struct txn_call *call,
                        struct txn_result *result, struct err *err)
{
    struct buf_reader in = buf_reader_of(call->body, call->body_len);
    uint64_t storage = buf_take_varint(&in);
    uint8_t mode = buf_take_u8(&in), wait = buf_take_u8(&in);
    uint64_t known = buf_take_le64(&in);
    struct lock_txn *txn;
    if (in.bad || mode < KV_SHARE_UPDATE_EXCLUSIVE || mode > KV_ACCESS_EXCLUSIVE)
        return err_set(err, ERR_PROTOCOL_VIOLATION, "request for a table lock is malformed");

    bool several = buf_reader_left(&in) > 0;
    int code = acquire_in_memory(task, g, call, storage, mode, wait, &txn, result, err);
    uint64_t incarnation = txn ? txn->incarnation : 0;
    while (!code && txn && buf_reader_left(&in)) {
        storage = buf_take_varint(&in);
        if (in.bad)
            return err_set(err, ERR_PROTOCOL_VIOLATION, "request for a table lock is malformed");
        code = acquire_in_memory(task, g, call, storage, mode, wait, &txn, result, err);
        assert(!txn || txn->incarnation == incarnation); /* A wait fails if the locks are lost. */
    }
    if (code || !txn)
        return code;

    if (txn->dropping) /* The transaction was aborted while it was waiting. */
        return txn_fail_locks_lost(result, err);
    assert_granted(g, txn, storage, mode);

    /* The response's number must not hide that earlier table locks were lost (S16). Even a record
     * that has this lock may come from a late duplicate of a request that was rolled back. */
    bool has_lock = !several && is_recorded(g, &txn->id, storage, mode);
    bool may_be_repeated = several || has_lock;
    bool has_table_locks = !known || known == txn_state_gates(g->group, &txn->id, NULL) ||
                           (may_be_repeated && is_recorded_since(g, &txn->id, call->seq));
    if (!has_table_locks)
        return txn_fail_locks_lost(result, err);

    if (!has_lock)
        code = record_table_locks(task, g, txn, 1, 0, result, err);
    if (code || result->status != TXN_OK)
        return code;

    /* A granted lock is in the replicated state (S7). */
    assert(is_recorded(g, &call->txn, storage, mode) || !lock_table_txn(&g->locks, &call->txn) ||
           g->kv->faults);
    answer_number(g, &call->txn, result);
    if (several)
        buf_put_u8(&result->body, 1);
    return 0;
}

/* Waits until each listed table could be locked in the listed mode. Each lock is released as soon
 * as it is granted, so the transaction holds none of them while it waits for the next. */
int txn_eval_table_lock_wait(struct task *task, struct txn_group *g, const struct txn_call *call,
                             struct txn_result *result, struct err *err)
{
    struct buf_reader in = buf_reader_of(call->body, call->body_len);
    int code = 0;
    while (!code && result->status == TXN_OK && buf_reader_left(&in)) {
        uint64_t storage = buf_take_varint(&in);
        uint8_t mode = buf_take_u8(&in);
        struct lock_txn *txn = NULL;
        if (in.bad || mode < KV_ACCESS_SHARE || mode > KV_ACCESS_EXCLUSIVE)
            return err_set(err, ERR_PROTOCOL_VIOLATION, "request for a table lock is malformed");
        if (!lock_table_find(&g->locks, storage, LOCK_SHARD_CHANGES, "", 0))
            continue;
        code = acquire_in_memory(task, g, call, storage, mode, KV_WAIT, &txn, result, err);
        if (!code && txn)
            lock_release_since(&g->locks, txn, call->seq, call->seq);
    }
    return code;
}

/* Waits until a committing change of the table has been applied in this group. The client may see
 * its commit before the entry that alters the tablets is applied, and until then writers are still
 * admitted under the old schema version. */
static int wait_for_change(struct task *task, struct txn_group *g, const struct txn_call *call,
                           uint64_t table, struct txn_result *result, struct err *err)
{
    const struct lock_row *row;
    bool ended = true;
    int code = 0;
    while (!code && ended && (row = lock_table_find(&g->locks, table, LOCK_SHARD_CHANGES, "", 0)) &&
           row->writer && row->writer->phase != LOCK_ACTIVE) {
        hlc_time ts;
        code = txn_wait_end(task, g, row->writer, call->deadline_ns, &ended, &ts, err);
    }
    if (!code && !ended)
        txn_result_elsewhere(g, result);
    return code;
}

/* Waits for the transactions that wrote to the table under an older schema version. They are made
 * holders of a synthetic lock, so that this wait gets the same timeouts and deadlock detection as
 * any other lock wait. */
int txn_eval_drain(struct task *task, struct txn_group *g, const struct txn_call *call,
                   struct txn_result *result, struct err *err)
{
    struct buf_reader in = buf_reader_of(call->body, call->body_len);
    uint64_t table = buf_take_varint(&in);
    uint32_t version = buf_take_le32(&in);
    struct lock_row *row;
    if (in.bad)
        return err_set(err, ERR_PROTOCOL_VIOLATION, "request to wait for writers is malformed");

    int code = wait_for_change(task, g, call, table, result, err);
    if (code || result->status != TXN_OK)
        return code;

    struct lock_txn *txn = txn_find_or_add(g, call, result, err);
    if (!txn)
        return ERR_SERIALIZATION_FAILURE;
    if (!call->incarnation)
        result->lock_epoch = result->incarnation = 0;

    lock_uses_gather(&g->locks, table, version, &call->txn, sizeof call->txn);
    bool granted = lock_acquire(&g->locks, txn, table, LOCK_SHARD_CHANGES, &call->txn,
                                sizeof call->txn, KV_SHARE, &row);
    if (!granted)
        code = txn_wait_lock(task, g, call, txn, row, KV_SHARE, KV_WAIT, &granted, result, err);
    if (granted)
        lock_release_since(&g->locks, lock_table_txn(&g->locks, &call->txn), call->seq, call->seq);
    return code;
}

/* Returns whether the transaction has continued since this unlock request was sent. The request is
 * not numbered, so a duplicate can arrive late. Executing it would treat the writes made since then
 * as rolled back. */
static bool is_stale_unlock(const struct lock_txn *txn, const struct txn_call *call)
{
    return txn->seq > call->seq || txn->phase != LOCK_ACTIVE || txn->spilling || txn->parked;
}

int txn_eval_unlock(struct task *task, struct txn_group *g, const struct txn_call *call,
                    struct txn_result *result, struct err *err)
{
    struct lock_txn *txn = lock_table_txn(&g->locks, &call->txn);
    struct buf_reader in = buf_reader_of(call->body, call->body_len);
    uint32_t since = buf_take_le32(&in);
    uint64_t known = buf_reader_left(&in) ? buf_take_le64(&in) : 0;
    if (!txn || is_stale_unlock(txn, call) || txn->dropping || in.bad)
        return 0;

    bool has_row_locks =
        !call->incarnation || txn_is_named(g, txn, call->lock_epoch, call->incarnation);
    bool has_table_locks = !known || known == txn_state_gates(g->group, &call->txn, NULL) ||
                           is_recorded_since(g, &call->txn, since);
    if (!has_row_locks || !has_table_locks)
        return 0; /* COMMIT will detect the loss. */

    int code = 0;
    txn->seq = call->seq; /* From now on, requests with an earlier sequence number are refused. */
    if (txn_state_gates(g->group, &call->txn, NULL) && has_table_locks_since(txn, since, call->seq))
        code = record_table_locks(task, g, txn, since, call->seq, result, err);
    txn = lock_table_txn(&g->locks, &call->txn);
    if (code || result->status != TXN_OK || !txn || is_stale_unlock(txn, call))
        return code;

    lock_release_since(&g->locks, txn, since, call->seq);
    result->lock_epoch = g->term;
    txn_end_announced_writes(txn);
    serial_roll_back(&g->serial, &call->txn, since);

    answer_number(g, &call->txn, result);
    if (call->flags & TXN_CALL_ASKS_REMOVED)
        buf_put_u8(&result->body, txn->lasting_seq < since);
    return 0;
}

/* Proposes the entry that releases the table locks of an aborted transaction. Its other locks are
 * released too when the entry is applied. */
int txn_drop_table_locks(struct task *task, struct txn_group *g, struct lock_txn *txn,
                         struct txn_result *result, struct err *err)
{
    struct buf entry = {0};
    struct txn_answer answer;
    /* A prepared transaction keeps its table locks until its outcome is known (transactions.md,
     * S20). */
    assert(txn->gated && txn->phase == LOCK_ACTIVE);
    txn->dropping = true;
    txn_command_begin(&entry, &(struct txn_command){.kind = TXN_FINISH, .n_items = 1}, NULL);
    txn_finish_put(&entry, &(struct txn_finish){.what = TXN_DROP_KEPT, .txn = txn->id});
    int code = txn_group_propose(task, g, &entry, &result->status, &answer, err);
    buf_done(&entry);
    return code;
}
