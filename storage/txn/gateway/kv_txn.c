#include "storage/txn/gateway/kv_txn.h"

#include <assert.h>
#include <stdlib.h>

#include "base/mem.h"
#include "base/mem_budget.h"
#include "storage/kv_load.h"
#include "storage/kv_retry.h"
#include "storage/txn/gateway/kv_certify.h"
#include "storage/txn/gateway/kv_change_set.h"
#include "storage/txn/gateway/kv_groups.h"
#include "storage/txn/gateway/kv_sampler.h"
#include "storage/txn/recovery/txn_yield.h"

struct kv_txn *kv_txn_begin(struct kv *kv, const struct kv_txn_options *options)
{
    struct kv_core *core = kv->cores[core_running()->index];
    struct kv_txn *txn = mem_budget_zalloc(BUDGET_WRITES, 1, sizeof *txn);
    arena_init(&txn->arena, mem_budget_for_arena(BUDGET_WRITES));
    intmap_init(&txn->locks.by_table);
    intmap_init(&txn->created.by_id);
    intmap_init(&txn->writes.watches);
    txn->kv = kv;
    txn->core = core;
    txn->options = *options;
    kv_txn_set_isolation(txn, options->isolation);
    kv_txn_set_deadlock(txn, options->deadlock_ns);
    txn->id = (struct kv_txn_id){
        .gateway = kv->self,
        .boot_epoch = kv->boot_epoch,
        .number = (uint64_t)core->index << TXN_CORE_SHIFT | ++core->txn_next,
    };
    txn->started = hlc_last(kv->hlc);
    assert(!intmap_get(&core->txns, txn->id.number)); /* ids name one transaction for ever */
    if (options->client) {
        struct kv_txn **first = &options->client->first;
        txn->next_of_client = *first;
        txn->link_of_client = first;
        if (*first)
            (*first)->link_of_client = &txn->next_of_client;
        *first = txn;
    }
    intmap_put(&core->txns, txn->id.number, txn);
    list_push_back(&core->active, &txn->link);
    kv_sampler_begin(txn);
    return txn;
}

void kv_txn_free(struct kv_txn *txn)
{
    for (uint32_t i = 0; i < txn->n_parts; i++) {
        assert(!txn->parts[i].asking); /* its answer would be written into freed memory */
        buf_done(&txn->parts[i].buffered);
        lock_log_close(&txn->parts[i]);
    }
    assert(txn->core->core == core_running());
    if (txn->sample)
        kv_sampler_end(txn);
    if (txn->writes.temps)
        kv_temp_end(txn, false);
    if (txn->link_of_client)
        *txn->link_of_client = txn->next_of_client;
    if (txn->next_of_client)
        txn->next_of_client->link_of_client = txn->link_of_client;
    intmap_remove(&txn->core->txns, txn->id.number);
    list_remove(&txn->link);
    intmap_done(&txn->locks.by_table);
    for (struct kv_private *table = txn->created.tables; table; table = table->next)
        kv_load_destroy(NULL, table->load);
    intmap_done(&txn->created.by_id);
    intmap_done(&txn->writes.watches);
    buf_done(&txn->locks.ahead.bytes);
    kv_change_set_done(txn);
    buf_done(&txn->undo.rolled_back);
    buf_done(&txn->statement.tables);
    buf_done(&txn->follower.references);
    arena_done(&txn->arena);
    mem_budget_track(BUDGET_TABLETS, &txn->created.tablet_bytes, 0);
    mem_budget_free(BUDGET_WRITES, txn);
}

struct kv_txn_id kv_txn_id_of(const struct kv_txn *txn)
{
    return txn->id;
}

bool kv_txn_wrote(const struct kv_txn *txn)
{
    for (uint32_t i = 0; i < txn->n_parts; i++)
        if (txn->parts[i].rows || txn->parts[i].incarnation || txn->parts[i].gated)
            return true;
    return txn->writes.temps || txn->writes.change_set;
}

enum kv_retry kv_txn_retry(const struct kv_txn *txn)
{
    return txn->retry;
}

void kv_txn_set_deadline(struct kv_txn *txn, uint64_t deadline_ns, uint64_t lock_timeout_ns)
{
    txn->options.deadline_ns = deadline_ns;
    txn->options.lock_timeout_ns = lock_timeout_ns;
}

bool kv_txn_set_isolation(struct kv_txn *txn, enum kv_isolation level)
{
    if (txn->statement.number)
        return false;
    txn->ssi.is_requested = level == KV_SERIALIZABLE;
    txn->options.isolation = txn->ssi.is_requested ? KV_REPEATABLE_READ : level; /* kv_certify.h */
    return true;
}

void kv_txn_set_deadlock(struct kv_txn *txn, uint64_t deadlock_ns)
{
    txn->options.deadlock_ns = deadlock_ns ? deadlock_ns : TXN_DEADLOCK_NS;
}

void kv_txn_fail(struct kv_txn *txn, enum kv_retry retry)
{
    if (retry == KV_RETRY_STATEMENT && txn->options.isolation != KV_READ_COMMITTED) {
        if (txn->statement.number > 1)
            retry = KV_RETRY_TXN; /* the snapshot may not move any more */
        else
            txn->snapshot.read_ts = 0;
    }
    txn->retry = retry;
}

void kv_txn_restore_retry(struct kv_txn *txn, enum kv_retry retry)
{
    txn->retry = retry;
}

void kv_txn_note_error(struct kv_txn *txn, const struct err *err)
{
    switch (err->code) {
    case ERR_SERIALIZATION_FAILURE:
        kv_txn_fail(txn, strcmp(err->detail, KV_TABLE_LOCKED_DETAIL) == 0 ? KV_RETRY_GATE
                                                                          : KV_RETRY_STATEMENT);
        break;
    case ERR_CONNECTION_DOES_NOT_EXIST:
    case ERR_CONNECTION_FAILURE:
        txn->retry = KV_RETRY_STATEMENT; /* fragments only read: again, in the same snapshot */
        break;
    case ERR_OBJECT_NOT_IN_PREREQUISITE_STATE:
        kv_txn_fail(txn, KV_RETRY_SCHEMA);
        break;
    default:
        break;
    }
}

/* ---- participants --------------------------------------------------------------------------- */

struct kv_part *kv_txn_part(struct kv_txn *txn, uint32_t group)
{
    assert(txn);
    struct kv_part *part = kv_txn_find_part(txn, group);
    if (part)
        return part;
    if (txn->n_parts == txn->cap_parts) {
        uint32_t cap = txn->cap_parts ? 2 * txn->cap_parts : 4;
        struct kv_part *more = arena_array(&txn->arena, struct kv_part, cap);
        if (txn->n_parts)
            memcpy(more, txn->parts, sizeof *more * txn->n_parts);
        txn->parts = more;
        txn->cap_parts = cap;
    }
    if (!txn->anchor_group)
        txn->anchor_group = group;
    assert(group && group <= TXN_GROUP_ID_MAX);
    txn->parts[txn->n_parts] = (struct kv_part){.group = group};
    return &txn->parts[txn->n_parts++];
}

/* Requests for table locks and schema changes go to all their groups at once. */
static bool is_only_wait(const struct kv_txn *txn, uint8_t op)
{
    return !txn->waits.asks_in_parallel && (op == TXN_OP_WRITE || op == TXN_OP_LOCK ||
                                            op == TXN_OP_FIRST_SCAN || op == TXN_OP_BATCH);
}

int kv_txn_request(struct task *task, struct kv_txn *txn, struct kv_part *part, uint8_t op,
                   uint16_t flags, const struct buf *body, const struct kv_read *read,
                   struct txn_result *result, struct err *err)
{
    struct txn_call call;
    uint32_t group = part->group;
    bool locks_rows = op != TXN_OP_GATE && op != TXN_OP_GATE_WAIT && op != TXN_OP_DRAIN;
    if (txn->ssi.serial && locks_rows) {
        int enrolled = kv_serial_enroll(task, txn, &group, 1, err);
        if (enrolled)
            return enrolled;
        part = kv_txn_part(txn, group); /* Requests in parallel may have moved the array. */
    }
    assert(!part->asking && !txn->commit.has_begun); /* one request a group (L6) */
    kv_txn_call_init(txn, part, op, group, &call);
    txn->used_seq = txn->seq;
    call.request = ++part->request;
    call.flags = flags | (is_only_wait(txn, op) ? TXN_CALL_ONLY_WAIT : 0);
    if (op != TXN_OP_ADOPT) /* The locks of a prepared transaction are in the Raft log. */
        call.flags |= lock_log_begin_request(txn, part, body->len);
    if (read) {
        call.read_ts = read->read_ts;
        call.isolation = read->isolation;
    }
    call.body = body->data;
    call.body_len = body->len;
    result->incarnation = 0;
    result->retry = KV_RETRY_NONE;
    part->asking = true;
    part->wait.n = 0;
    /* A request that ended with the leadership has left no rows at the successor. */
    int code = kv_send_until_known(task, txn->kv, &call, result, err);
    part = kv_txn_part(txn, group); /* requests in parallel may have moved the array */
    assert(part->asking && part->request == call.request);
    part->asking = false;
    part->wait.n = 0; /* A blocker that has only rolled back to a savepoint may wait for it next. */
    part->has_abandoned_request |= locks_rows && code && result->status != TXN_FAILED;
    if (result->incarnation && !part->incarnation &&
        (!code || !lock_log_is_stale(txn->kv, &call, result->lock_epoch))) {
        part->incarnation = result->incarnation;
        part->lock_epoch = result->lock_epoch;
    }
    if (!code && result->status == TXN_OK)
        lock_log_add_request(part->log, &call, buf_reader_of(result->body.data, result->body.len));
    if (flags & TXN_CALL_FOR_WRITE) /* A first scan without rows names no locks. */
        part->write_lock.has_pinned_indexes = !code && result->status == TXN_OK &&
                                              result->incarnation &&
                                              result->hint != TXN_HINT_INDEXES_MOVE;
    if (!code && result->status == TXN_MOVED)
        part->rows &= part->incarnation || part->has_abandoned_request;
    else if (!code && result->status != TXN_OK)
        code = err_set(err, ERR_SYSTEM_ERROR, "group %u did not answer", group);
    if (code == ERR_DEADLOCK_DETECTED)
        code = txn_yield_fail_request(txn, err);
    if (code && !txn->retry) /* of requests in parallel the first to fail says why */
        kv_txn_fail(txn, result->retry);
    return code;
}

struct kv_private *kv_txn_private(const struct kv_txn *txn, storage_id id)
{
    return txn->created.tables ? intmap_get(&txn->created.by_id, id) : NULL;
}
