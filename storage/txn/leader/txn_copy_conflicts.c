/* txn_copy_conflicts.c: finds a resharded table's writers that a SERIALIZABLE reader misses. */
#include "storage/txn/leader/txn_copy_conflicts.h"

#include "storage/txn/entry/txn_copy.h"
#include "storage/txn/leader/txn_serial.h"
#include "storage/txn/route/txn_route.h"

enum { REQUEST_BYTES = 17, RESPONSE_BYTES = 16 };

static int ask_group(struct task *task, struct kv *kv, struct txn_call *call,
                     struct serial_edges *edges, struct err *err)
{
    struct txn_result result = {0};
    int code = txn_send(task, kv, call, true, &result, err);
    if (!code && (result.status != TXN_OK || result.body.len != RESPONSE_BYTES))
        code = err_set(err, ERR_SYSTEM_ERROR, "group %u did not answer", call->group);
    if (!code)
        serial_edges_add(edges, &(struct serial_edges){.out = load_le64(result.body.data),
                                                       .ahead = load_le64(result.body.data + 8)});
    buf_done(&result.body);
    return code;
}

/* Adds the conflicts with the writers of the table from which `storage` was copied. That table may
 * be a copy itself. All its groups know its origin, so only the first is asked to include it. */
static int ask_origin(struct task *task, struct txn_group *g, const struct kv_read *read,
                      storage_id storage, struct serial_edges *edges, struct err *err)
{
    struct txn_copy_origin origin;
    if (!txn_copy_find_origin(g->group, storage, &origin) || read->read_ts >= origin.until)
        return 0;
    struct buf groups = {0};
    uint8_t body[REQUEST_BYTES];
    int code = 0;
    buf_put(&groups, origin.groups, origin.n_groups * sizeof(uint32_t));
    store_le64(body, origin.source);
    store_le64(body + 8, read->read_ts);
    for (size_t at = 0; at < groups.len && !code; at += sizeof(uint32_t)) {
        struct txn_call call = {.op = TXN_OP_COPY_CONFLICTS,
                                .group = load_le32(groups.data + at),
                                .txn = read->txn,
                                .deadline_ns = read->deadline_ns,
                                .body = body,
                                .body_len = sizeof body};
        body[REQUEST_BYTES - 1] = at == 0;
        code = ask_group(task, g->kv, &call, edges, err);
    }
    buf_done(&groups);
    return code;
}

int txn_copy_add_conflicts(struct task *task, struct txn_group *g, const struct kv_read *read,
                           storage_id storage, struct txn_result *result, struct err *err)
{
    struct txn_copy_origin origin;
    if (read->isolation != KV_SERIALIZABLE || !txn_copy_find_origin(g->group, storage, &origin) ||
        read->read_ts >= origin.until)
        return 0;
    struct serial_txn *txn = serial_find(&g->serial, &read->txn);
    if (txn && serial_has_copy_edges(txn, storage))
        return 0;
    /* The readers of the old table are unknown, so one is assumed, as in transactions.md, V8. */
    struct serial_edges edges = {origin.until, SERIAL_NEVER, SERIAL_NEVER};
    int code = ask_origin(task, g, read, storage, &edges, err);
    txn = serial_find(&g->serial, &read->txn);
    if (!code && !txn)
        code = txn_fail_predicate_locks_lost(err);
    else if (!code)
        serial_add_copy_edges(txn, storage, &edges);
    if (code == ERR_SERIALIZATION_FAILURE)
        result->retry = KV_RETRY_TXN;
    return code;
}

int txn_eval_copy_conflicts(struct task *task, struct txn_group *g, const struct txn_call *call,
                            struct txn_result *result, struct err *err)
{
    if (call->body_len != REQUEST_BYTES)
        return err_set(err, ERR_PROTOCOL_VIOLATION, "request for conflicts is malformed");
    storage_id storage = load_le64(call->body);
    struct kv_read read = {
        .txn = call->txn, .read_ts = load_le64(call->body + 8), .deadline_ns = call->deadline_ns};
    struct serial_edges edges = SERIAL_NO_EDGES;
    if (g->serial.untracked_ts > read.read_ts) /* It may not know a writer (V11). */
        return txn_fail_predicate_locks_lost(err);
    if (!serial_find_missed_writers(&g->serial, storage, read.read_ts, &edges)) {
        result->status = TXN_BUSY; /* The end of a writer has not been reported yet (V6). */
        return 0;
    }
    int code = call->body[REQUEST_BYTES - 1] ? ask_origin(task, g, &read, storage, &edges, err) : 0;
    buf_put_le64(&result->body, edges.out);
    buf_put_le64(&result->body, edges.ahead);
    return code;
}
