/* kv_advisory.c: takes a session lock in one request, and waits for the holders of advisory locks.
 * leader/txn_keep.c describes the messages. */
#include <assert.h>
#include <string.h>

#include "base/config/optimization.h"
#include "storage/kv_advisory.h"
#include "storage/txn/gateway/kv_batch.h"
#include "storage/txn/gateway/kv_groups.h"

#define POLL_NS (50 * TXN_MS)

enum { ID_BYTES = 16, HOLDER_BYTES = ID_BYTES + 1 };

void kv_advisory_join_family(struct kv_txn *txn, uint64_t family)
{
    assert(!txn->n_parts);
    txn->locks.family = family;
}

bool kv_advisory_may_try(struct kv *kv, uint32_t group)
{
    return kv_group_is_remote(kv, group);
}

int kv_advisory_try_session_lock(struct task *task, struct kv_txn *txn,
                                 const struct kv_schema *schema, struct bytes_view key,
                                 enum kv_lock_mode mode, bool *is_taken, struct err *err)
{
    struct txn_result result = {0};
    struct txn_call call;
    struct buf body = {0};
    assert(!txn->n_parts && !txn->locks.kept);
    struct kv_part *part = kv_txn_part(txn, kv_group_of(txn->kv, schema, 0));
    kv_lock_put_header(&body, schema, (uint8_t)mode | TXN_LOCK_WITHOUT_ROW, KV_SKIP_LOCKED, 1);
    buf_put_varint(&body, 0);
    buf_put_sized(&body, view_data(&key), key.len);
    kv_txn_call_init(txn, part, TXN_OP_KEEP, part->group, &call);
    call.body = body.data;
    call.body_len = body.len;
    txn->locks.kept =
        true; /* An abort must now remove the lock from the log, in case it is there. */
    txn->reads.oldest_ts = 0;
    int code = kv_send_until_known(task, txn->kv, &call, &result, err);
    if (!code && (result.status != TXN_OK || result.body.len != 1))
        code = err_set(err, ERR_SYSTEM_ERROR, "group %u did not answer", call.group);
    if (!code)
        *is_taken = txn->locks.kept = result.body.data[0] == KV_ROW_OK;
    if (!code && *is_taken) {
        part->incarnation = result.incarnation;
        part->lock_epoch = result.lock_epoch;
    }
    buf_done(&body);
    buf_done(&result.body);
    return code;
}

static int list_holders(struct task *task, struct kv *kv, const struct kv_advisory_move *move,
                        uint32_t group, struct buf *holders, struct err *err)
{
    struct txn_result result = {0};
    struct buf body = {0};
    buf_put_varint(&body, move->storage);
    buf_put_sized(&body, view_data(&move->start), move->start.len);
    buf_put_sized(&body, view_data(&move->end), move->end.len);
    struct txn_call call = {.op = TXN_OP_ADVISORY_HOLDERS,
                            .class_ = TASK_TXN,
                            .group = group,
                            .txn = {.gateway = kv->self, .boot_epoch = kv->boot_epoch},
                            .body = body.data,
                            .body_len = body.len};
    int code = txn_send(task, kv, &call, true, &result, err);
    if (!code && (result.status != TXN_OK || result.body.len % HOLDER_BYTES))
        code = err_set(err, ERR_PROTOCOL_VIOLATION, "list of advisory locks is malformed");
    buf_done(&body);
    buf_done(holders);
    *holders = result.body;
    return code;
}

/* Keeps those of `blockers` for which it equals `is_wanted` whether `holders` lists them. With
 * `needs_session_lock`, only the session locks among `holders` count. */
static void filter_blockers(struct buf *blockers, const struct buf *holders,
                            bool needs_session_lock, bool is_wanted)
{
    struct hashmap listed;
    size_t len = 0;
    hashmap_init(&listed);
    for (size_t at = 0; at < holders->len; at += HOLDER_BYTES)
        if (!needs_session_lock || holders->data[at + ID_BYTES])
            hashmap_put(&listed, holders->data + at, ID_BYTES, &listed);
    for (size_t at = 0; at < blockers->len; at += HOLDER_BYTES) {
        if ((hashmap_get(&listed, blockers->data + at, ID_BYTES) != NULL) != is_wanted)
            continue;
        memmove(blockers->data + len, blockers->data + at, HOLDER_BYTES);
        len += HOLDER_BYTES;
    }
    blockers->len = len;
    hashmap_done(&listed);
}

int kv_advisory_await_holders(struct task *task, struct kv *kv, const struct kv_advisory_move *move,
                              uint64_t until_ns, bool *are_gone, struct err *err)
{
    struct buf blockers = {0}, holders = {0};
    int code = list_holders(task, kv, move, move->from_group, &blockers, err);
    while (!code && blockers.len) {
        code = list_holders(task, kv, move, move->to_group, &holders, err);
        if (!code)
            filter_blockers(&blockers, &holders, true, false);
        if (code || !blockers.len || env_mono_ns(kv->env) >= until_ns)
            break;
        code = task_sleep(task, POLL_NS, err);
        if (!code)
            code = list_holders(task, kv, move, move->from_group, &holders, err);
        if (!code)
            filter_blockers(&blockers, &holders, false, true);
    }
    if (!code)
        *are_gone = !blockers.len;
    buf_done(&blockers);
    buf_done(&holders);
    return code;
}
