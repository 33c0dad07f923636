/* txn_buffer.c: keeps a transaction's unsent writes, and attaches them to its requests. */
#include "storage/txn/route/txn_buffer.h"

#include <assert.h>

#include "storage/txn/entry/txn_operation.h"
#include "storage/txn/route/lock_log.h"

struct kv_txn *txn_find_on_core(struct kv *kv, const struct kv_txn_id *id)
{
    uint32_t index = core_running()->index;
    if (id->gateway != kv->self || id->boot_epoch != kv->boot_epoch ||
        id->number >> TXN_CORE_SHIFT != index)
        return NULL;
    return intmap_get(&kv->cores[index]->txns, id->number);
}

void txn_buffer_add_operation(struct kv_txn *txn, struct kv_part *part, uint8_t op, uint16_t flags,
                              hlc_time read_ts, const struct buf *body)
{
    assert(part->incarnation && !txn->commit.has_begun);
    struct txn_operation write = {.op = op,
                                  .flags = flags,
                                  .number = ++part->buffered_count,
                                  .seq = txn->seq,
                                  .read_ts = read_ts,
                                  .isolation = txn->options.isolation,
                                  .body = body->data,
                                  .body_len = body->len};
    txn_operation_put(&part->buffered, &write);
    part->rows = true;
    txn->used_seq = txn->seq;
}

void txn_buffer_add(struct kv_txn *txn, struct kv_part *part, const struct buf *body)
{
    txn_buffer_add_operation(txn, part, TXN_OP_WRITE, TXN_CALL_FOR_WRITE, txn->snapshot.read_ts,
                             body);
}

size_t txn_buffer_bytes(const struct kv_txn *txn)
{
    size_t bytes = 0;
    for (uint32_t i = 0; i < txn->n_parts; i++)
        bytes += txn->parts[i].buffered.len;
    return bytes;
}

/* Returns the size of the leading writes that have a number up to `last` and a sequence number
 * below `seq`. Both numbers ascend within the list. */
static size_t measure_prefix(const struct buf *writes, uint64_t last, uint32_t seq)
{
    struct buf_reader in = buf_reader_of(writes->data, writes->len);
    struct txn_operation write;
    size_t bytes = 0;
    while (txn_operation_take(&in, &write) && write.number <= last && write.seq < seq)
        bytes = writes->len - buf_reader_left(&in);
    return bytes;
}

void txn_buffer_roll_back(struct kv_txn *txn, uint32_t savepoint)
{
    if (txn->kv->faults & TXN_FAULT_ROLLBACK_DROPS_BUFFER)
        savepoint = 0;
    for (uint32_t i = 0; i < txn->n_parts; i++) {
        struct kv_part *part = &txn->parts[i];
        if (part->buffered.len)
            part->buffered.len = measure_prefix(&part->buffered, UINT64_MAX, savepoint);
        if (part->write_lock.seq >= savepoint)
            part->write_lock.table = 0;
    }
}

/* Returns true for the operations that neither read the transaction's uncommitted rows nor advance
 * its sequence number at the leader. */
static bool ignores_own_writes(uint8_t op)
{
    return op == TXN_OP_PROPOSE || op == TXN_OP_LOOK || op == TXN_OP_ABORT || op == TXN_OP_CANCEL ||
           op == TXN_OP_KEPT || op == TXN_OP_PARKED || op == TXN_OP_END || op == TXN_OP_BULK ||
           op == TXN_OP_VOID;
}

/* Returns the state of the request's transaction in its group if writes are buffered there. */
static struct kv_part *find_buffering_part(struct kv *kv, const struct txn_call *call)
{
    struct kv_part *part = kv_txn_find_part(txn_find_on_core(kv, &call->txn), call->group);
    return part && part->buffered.len ? part : NULL;
}

bool txn_buffer_precedes(struct kv *kv, const struct txn_call *call)
{
    if (call->op == TXN_OP_SCAN && kv->faults & TXN_FAULT_SCAN_PASSES_BUFFER)
        return false;
    return !ignores_own_writes(call->op) && find_buffering_part(kv, call);
}

bool txn_buffer_has_table(struct kv *kv, const struct txn_call *call, storage_id storage)
{
    const struct kv_part *part = find_buffering_part(kv, call);
    struct buf_reader in =
        buf_reader_of(part ? part->buffered.data : NULL, part ? part->buffered.len : 0);
    for (struct txn_operation write; txn_operation_take(&in, &write);) {
        struct buf_reader body = buf_reader_of(write.body, write.body_len);
        if (write.op != TXN_OP_WRITE || buf_take_varint(&body) == storage)
            return true;
    }
    return false;
}

uint64_t txn_buffer_attach(struct kv *kv, struct txn_call *call, struct buf *body)
{
    const struct kv_txn *txn = txn_find_on_core(kv, &call->txn);
    const struct kv_part *part = find_buffering_part(kv, call);
    assert(txn && part);

    buf_put_varint(body, part->lock_epoch);
    buf_put_varint(body, part->incarnation);
    buf_put_sized(body, part->buffered.data, part->buffered.len);
    buf_put(body, call->body, call->body_len);

    call->flags |= TXN_CALL_WITH_WRITES;
    call->body = body->data;
    call->body_len = body->len;
    call->n_void =
        txn->undo.n_void; /* The header of a scan has no rolled-back ranges of its own. */
    call->voided = txn->undo.voided;
    return part->buffered_count;
}

void txn_buffer_acknowledge(struct kv *kv, const struct txn_call *call, uint64_t last,
                            uint64_t term)
{
    struct kv_part *part = find_buffering_part(kv, call);
    if (!part || txn_op_logs_rows(call->op) || lock_log_is_stale(kv, call, term))
        return;

    /* The applied writes move to the log, from which a new leader would restore them. */
    struct buf *writes = &part->buffered;
    size_t applied = measure_prefix(writes, last, UINT32_MAX);
    struct buf_reader in = buf_reader_of(writes->data, applied);
    for (struct txn_operation write; part->log && txn_operation_take(&in, &write);)
        lock_log_add_buffered(part->log, &write);

    memmove(writes->data, writes->data + applied, writes->len - applied);
    writes->len -= applied;
}
