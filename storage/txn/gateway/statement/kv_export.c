/* kv_export.c: passes an exported snapshot from the node of the exporting session to the node of
 * the importing session. The messages of TXN_METHOD_EXPORT are:
 *
 *     request   transaction number (u64), boot epoch (u32), export number (u32)
 *     response  timestamp (u64), realm (u32), number of groups that the snapshot covers (u32),
 *               or empty if the snapshot does not exist
 *
 * The number of groups may be EXPORT_EVERY_GROUP.
 */
#include <assert.h>

#include "base/rpc/rpc_replaced.h"
#include "storage/kv_export.h"
#include "storage/kv_statement_snapshot.h"
#include "storage/txn/gateway/kv_snapshot.h"

enum { EXPORT_EVERY_GROUP = 1 << 30 };

struct kv_exported {
    struct kv_exported *older;
    uint32_t number, realm, n_groups;
    hlc_time ts;
};

int kv_export(struct task *task, struct kv_txn *txn, uint32_t realm, struct kv_export *out,
              struct err *err)
{
    struct kv_read read = {.read_ts = txn->snapshot.read_ts,
                           .n_opened = txn->snapshot.n_opened,
                           .opened = txn->snapshot.opened};
    if (txn->options.isolation == KV_READ_COMMITTED && kv_read_all_groups(task, txn, &read, err))
        return err->code;
    assert(read.read_ts && txn->reads.oldest_ts && txn->reads.oldest_ts <= read.read_ts);
    struct kv_exported *e = txn->reads.exported;
    if (!e || e->ts != read.read_ts) {
        uint32_t n_groups =
            kv_read_is_opened(&read, KV_EVERY_GROUP) ? EXPORT_EVERY_GROUP : read.n_opened;
        e = arena_new(&txn->arena, struct kv_exported);
        *e = (struct kv_exported){txn->reads.exported,
                                  txn->reads.exported ? txn->reads.exported->number + 1 : 1, realm,
                                  n_groups, read.read_ts};
        txn->reads.exported = e;
    }
    *out = (struct kv_export){txn->id, e->number};
    return 0;
}

void kv_txn_release_snapshots(struct kv_txn *txn)
{
    if (txn->options.isolation != KV_READ_COMMITTED || txn->reads.exported || txn->reads.deferred)
        return;
    txn->reads.oldest_ts = 0;
    txn->reads.needs_history = false;
}

struct export_lookup {
    struct kv_core *core;
    uint64_t txn_number;
    uint32_t number;
    struct buf *answer;
};

static void look_up_export(struct task *task, void *arg)
{
    const struct export_lookup *l = arg;
    const struct kv_txn *txn = intmap_get(&l->core->txns, l->txn_number);
    const struct kv_exported *e = txn ? txn->reads.exported : NULL;
    while (e && e->number != l->number)
        e = e->older;
    if (!e)
        return;
    exported_snapshots_add(&l->core->lent, e->ts, env_mono_ns(task->env));
    buf_put_le64(l->answer, e->ts);
    buf_put_le32(l->answer, e->realm);
    buf_put_le32(l->answer, e->n_groups);
}

static int serve_export(struct task *task, void *ctx, const struct rpc_in *in, struct rpc_out *out,
                        struct err *err)
{
    struct kv *kv = ctx;
    if (!out || in->msg_len != 16)
        return err_set(err, ERR_PROTOCOL_VIOLATION, "request for a snapshot is malformed");
    struct export_lookup l = {NULL, load_le64(in->msg), load_le32(in->msg + 12), &out->msg};
    uint64_t core = l.txn_number >> TXN_CORE_SHIFT;
    if (!atomic_load(&kv->ready) || load_le32(in->msg + 8) != kv->boot_epoch || core >= kv->n_cores)
        return 0;
    l.core = kv->cores[core];
    core_call(task, l.core->core, TASK_TXN, look_up_export, &l);
    return 0;
}

void kv_export_register(struct kv *kv)
{
    rpc_handle(kv->rpc, TXN_METHOD_EXPORT, "txn_export", serve_export, kv);
}

static void install_snapshot(struct kv_txn *txn, hlc_time ts, uint32_t n_groups)
{
    hlc_merge_trusted(txn->kv->hlc, ts);
    if (n_groups == EXPORT_EVERY_GROUP)
        kv_txn_set_snapshot(txn, ts, KV_EVERY_GROUP, 1);
    else
        kv_txn_set_snapshot(txn, ts, PLACE_SYSTEM_GROUP, n_groups);

    /* Only a transaction's first statement may retry with a newer snapshot. Advance the statement
     * count so that no statement replaces the imported snapshot. */
    txn->statement.number += 2;
}

int kv_import(struct task *task, struct kv_txn *txn, const struct kv_export *exported,
              uint32_t realm, enum kv_import *result, struct err *err)
{
    uint8_t request[16];
    struct rpc_reply reply;
    struct rpc_call call = {.to = exported->txn.gateway,
                            .method = TXN_METHOD_EXPORT,
                            .cls = RPC_STATEMENT,
                            .msg = request,
                            .msg_len = sizeof request};
    assert(txn->options.isolation == KV_REPEATABLE_READ && !txn->ssi.is_requested);
    *result = KV_IMPORT_UNKNOWN;
    if (!call.to || call.to > TXN_NODES_MAX || !node_set_has(store_nodes(txn->kv->store), call.to))
        return 0;
    store_le64(request, exported->txn.number);
    store_le32(request + 8, exported->txn.boot_epoch);
    store_le32(request + 12, exported->number);
    if (rpc_call_idempotent(task, txn->kv->rpc, &call, &reply, err))
        return err->code;
    uint32_t n_groups = reply.msg_len == 16 ? load_le32(reply.msg + 12) : UINT32_MAX;
    if (n_groups <= TXN_GROUP_ID_MAX || n_groups == EXPORT_EVERY_GROUP)
        *result = load_le32(reply.msg + 8) == realm ? KV_IMPORTED : KV_IMPORT_OTHER_REALM;
    if (*result == KV_IMPORTED)
        install_snapshot(txn, load_le64(reply.msg), n_groups);
    rpc_reply_done(&reply);
    return 0;
}
