/* kv_savepoint.c: savepoints. A rollback is represented as a range of sequence numbers. The range
 * is sent with every request until the leaders have removed all writes in it. */
#include <assert.h>

#include "base/config/optimization.h"
#include "base/runtime/fan_out.h"
#include "base/runtime/log.h"
#include "storage/kv_availability.h"
#include "storage/kv_load.h"
#include "storage/kv_savepoint.h"
#include "storage/txn/gateway/kv_batch.h"
#include "storage/txn/gateway/kv_change_set.h"
#include "storage/txn/gateway/kv_groups.h"
#include "storage/txn/gateway/kv_held_rows.h"
#include "storage/txn/gateway/kv_journal_watch.h"
#include "storage/txn/gateway/kv_private_range.h"
#include "storage/txn/route/txn_buffer.h"

uint32_t kv_savepoint(struct kv_txn *txn)
{
    bool idle = txn->undo.n_void && txn->used_seq < txn->undo.voided[txn->undo.n_void - 1].to;
    txn->undo.last_savepoint = ++txn->seq;
    if (idle)
        txn->undo.idle_savepoint = txn->seq;
    return txn->seq;
}

uint32_t kv_last_savepoint(const struct kv_txn *txn)
{
    return txn->undo.last_savepoint;
}

/* Adds a rolled-back range of sequence numbers. An application may roll back after every row, so
 * ranges with no write or lock between them are merged. A savepoint that is rolled back to again
 * may therefore be inside an existing range.
 *
 * Open reads keep their pointer to the array and their count. That is safe because they began
 * before the savepoint, so the changes made here only affect sequence numbers above those they see.
 */
static int add_rolled_back_range(struct kv_txn *txn, uint32_t from, uint32_t to, struct err *err)
{
    uint32_t n = txn->undo.n_void;
    while (n && txn->undo.voided[n - 1].from >= from)
        n--; /* Drop ranges that the new range contains. */
    struct kv_seq_range *last = n ? &txn->undo.voided[n - 1] : NULL;
    /* kv_read_is_void requires disjoint, ascending ranges. */
    assert(from < to && (!last || last->to < to));
    if (last && (last->to >= from || txn->undo.idle_savepoint == from)) {
        last->to = to;
        txn->undo.n_void = (uint16_t)n;
        return 0;
    }

    if (n == UINT16_MAX) {
        err_set(err, ERR_PROGRAM_LIMIT_EXCEEDED,
                "cannot roll back to more than %u savepoints in one transaction", n);
        return err_hint(err, "Split the work into several transactions.");
    }
    if (n == txn->undo.cap_void) {
        uint32_t cap = n ? n * 2 : 8;
        struct kv_seq_range *ranges = arena_array(&txn->arena, struct kv_seq_range, cap);
        if (n)
            memcpy(ranges, txn->undo.voided, n * sizeof *ranges);
        txn->undo.voided = ranges;
        txn->undo.cap_void = (uint16_t)(cap < UINT16_MAX ? cap : UINT16_MAX);
    }

    txn->undo.voided[n] = (struct kv_seq_range){from, to};
    txn->undo.n_void = (uint16_t)(n + 1);
    return 0;
}

static void note_rolled_back(struct kv_txn *txn, uint32_t from, uint32_t to)
{
    const struct kv_seq_range *ranges = (const struct kv_seq_range *)txn->undo.rolled_back.data;
    size_t n = txn->undo.rolled_back.len / sizeof *ranges;
    while (n && ranges[n - 1].to >= from) {
        n--;
        from = ranges[n].from < from ? ranges[n].from : from;
    }
    txn->undo.rolled_back.len = n * sizeof *ranges;
    buf_put(&txn->undo.rolled_back, &(struct kv_seq_range){from, to}, sizeof *ranges);
}

uint32_t kv_txn_seq(const struct kv_txn *txn)
{
    return txn->seq;
}

bool kv_is_rolled_back(const struct kv_txn *txn, uint32_t seq)
{
    const struct kv_seq_range *ranges = (const struct kv_seq_range *)txn->undo.rolled_back.data;
    return kv_read_is_void(ranges, (uint32_t)(txn->undo.rolled_back.len / sizeof *ranges), seq);
}

bool kv_txn_has_waited(const struct kv_txn *txn)
{
    for (uint32_t i = 0; i < txn->n_parts; i++)
        if (txn->parts[i].wait.since)
            return true;
    return txn->waits.outside.since != 0;
}

int kv_rollback_to(struct task *task, struct kv_txn *txn, uint32_t savepoint, struct err *err)
{
    assert(savepoint && savepoint <= txn->seq);
    txn->retry = KV_RETRY_NONE;
    int code = add_rolled_back_range(txn, savepoint, ++txn->seq, err);
    note_rolled_back(txn, savepoint, txn->seq);

    /* The leaders learn of the range with the next request. The gateway undoes its state now. */
    kv_held_rows_clear(txn);
    txn_buffer_roll_back(txn, savepoint);
    kv_change_set_roll_back(txn, savepoint);
    kv_journal_watch_roll_back(txn, savepoint);
    if (txn->writes.postponed && txn->writes.postponed->seq >= savepoint)
        txn->writes.postponed = NULL;
    if (txn->writes.temps)
        kv_temp_roll_back(txn, savepoint);

    /* Bulk rows bypass the lock table, so only a request can remove them. */
    struct kv_private **at = &txn->created.tables;
    while (*at && !code) {
        struct kv_private *p = *at;
        if (p->created_seq >= savepoint && p->filling)
            code = kv_bulk_drop(task, txn, p, err);
        else if (p->bulk_seq >= savepoint)
            code = kv_bulk_void(task, txn, p, err);
        if (p->bulk_seq >= savepoint)
            p->bulk_seq = 0;
        if (p->created_seq >= savepoint) {
            intmap_remove(&txn->created.by_id, p->id);
            kv_load_destroy(NULL, p->load);
            *at = p->next;
        } else {
            at = &p->next;
        }
    }
    kv_private_rejoin(task, txn, savepoint);
    return code;
}

/* Obtains the transaction's incarnation in a group whose leader has answered none of its locking
 * requests, by locking no rows. The leader ends an abandoned request that is still waiting, and
 * rejects one that arrives later (transactions.md, L8). */
static void fetch_incarnation(struct task *task, struct kv_txn *txn, struct kv_part *part)
{
    static const uint8_t no_rows[] = {0, 0, KV_LOCK_NONE, KV_WAIT, 0};
    struct txn_call call;
    struct txn_result result = {0};
    struct err err;
    kv_txn_call_init(txn, part, TXN_OP_LOCK, part->group, &call);
    call.deadline_ns = 0;
    call.request = ++part->request;
    call.body = no_rows;
    call.body_len = sizeof no_rows;
    if (txn_send(task, txn->kv, &call, true, &result, &err)) {
        log_event(txn->kv->env->log, LOG_DEBUG, "locks_kept", LOG_ERR(&err));
    } else if (result.status == TXN_OK) {
        part->incarnation = result.incarnation;
        part->lock_epoch = result.lock_epoch;
    }
    buf_done(&result.body);
}

/* Asks one Raft group's leader to release the locks that the transaction took since the savepoint.
 * Returns true if the leader is known to hold no write that the transaction made since the
 * savepoint. */
static bool unlock_part(struct task *task, struct kv_txn *txn, struct kv_part *part,
                        uint32_t savepoint)
{
    struct txn_call call;
    struct txn_result result = {0};
    struct err err;
    uint8_t body[12];
    lock_log_truncate(part->log, savepoint);
    if (!part->incarnation && (part->rows || part->has_abandoned_request) &&
        kv_group_has_quorum(txn->kv, part->group))
        fetch_incarnation(task, txn, part);
    /* A write request that was abandoned may still have reached the leader. */
    if (!part->incarnation && !part->gated)
        return !part->rows;

    /* The request also ends the marks of the rows that stay locked (W4). */
    part->write_lock.unmarked_seq = txn->seq;
    part->write_lock.has_marks = false;

    /* The record ends with its last lock, so a repeated request could not verify it (S16). */
    if (!kv_table_locks_include_group(txn, part->group))
        part->gate = 0;

    kv_txn_call_init(txn, part, TXN_OP_UNLOCK, part->group, &call);
    /* Ignore the statement's deadline. The statement may have failed because it expired. */
    call.deadline_ns = 0;
    call.flags = TXN_CALL_ASKS_REMOVED;
    store_le32(body, savepoint);
    store_le64(body + 4, part->gate);
    call.body = body;
    call.body_len = part->gate ? 12 : 4;

    /* A leader that does not receive this request keeps the locks until the transaction ends. */
    int code = kv_send_until_known(task, txn->kv, &call, &result, &err);
    if (code)
        log_event(txn->kv->env->log, LOG_DEBUG, "locks_kept", LOG_ERR(&err));
    else if (part->gated && result.body.len >= 8)
        part->gate = load_le64(result.body.data);
    bool removed = !code && result.body.len == 9 && result.body.data[8];
    buf_done(&result.body);
    return removed;
}

struct unlocking {
    struct kv_txn *txn;
    const uint32_t *groups; /* NULL stands for all groups of the transaction. */
    uint32_t savepoint;
    uint32_t n_removed; /* The number of groups for which unlock_part returned true. */
};

static int unlock_one(struct task *task, void *arg, uint32_t index, struct err *err)
{
    struct unlocking *u = arg;
    struct kv_part *part =
        u->groups ? kv_txn_part(u->txn, u->groups[index]) : &u->txn->parts[index];
    if (unlock_part(task, u->txn, part, u->savepoint))
        u->n_removed++;
    return 0;
}

/* Returns true if unlock_part does so for all `n` groups. */
static bool unlock_all(struct task *task, struct unlocking *u, uint32_t n)
{
    struct err canceled; /* The caller notices a cancellation itself. */
    (void)!fan_out(task, "unlock", n, unlock_one, u, &canceled);
    return u->n_removed == n;
}

void kv_groups_unlock(struct task *task, struct kv_txn *txn, const uint32_t *groups, uint32_t n,
                      uint32_t since)
{
    (void)unlock_all(task, &(struct unlocking){txn, groups, since, 0}, n);
}

void kv_unlock_since(struct task *task, struct kv_txn *txn, uint32_t savepoint)
{
    assert(savepoint && !txn->commit.has_begun);
    kv_gates_forget(txn, savepoint);
    kv_held_rows_clear(txn);
    bool removed = txn->used_seq < savepoint ||
                   unlock_all(task, &(struct unlocking){txn, NULL, savepoint, 0}, txn->n_parts);

    /* If no leader holds a write in the rolled-back range of sequence numbers, stop sending that
     * range with requests. Open reads began before the savepoint, so they do not include the range.
     */
    if (removed && txn->undo.n_void && txn->undo.voided[txn->undo.n_void - 1].from == savepoint)
        txn->undo.n_void--;

    /* The locks of all sequence numbers so far may have been released, so new locks must use a new
     * number. */
    txn->seq++;
    kv_private_rejoin(task, txn, savepoint);
}

void kv_withdraw_announcements(struct task *task, struct kv_txn *txn, int64_t before)
{
    if (kv_announced_rows(txn) <= before)
        return;
    txn->writes.announced_rows = before;
    if (txn->writes.expects_commit && txn->statement.number == 1)
        return; /* The locks are about to be released. */

    /* No lock has this sequence number, so the requests only carry the buffered writes and end the
     * marks. */
    uint32_t unused_seq = ++txn->seq;
    for (uint32_t i = 0; i < txn->n_parts; i++)
        if (txn->parts[i].write_lock.has_marks)
            (void)unlock_part(task, txn, &txn->parts[i], unused_seq);
    txn->seq++;
}
