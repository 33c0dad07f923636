/* commit_notice.c: sends notices, and passes them to the cores of their groups. */
#include "storage/txn/recovery/commit_notice.h"

#include <stdlib.h>

#include "base/config/optimization.h"
#include "base/mem.h"
#include "storage/txn/group/early_release.h"

struct posted_notice {
    struct core_msg msg;
    struct txn_group *g;
    struct txn_finish resolve;
};

static void receive_posted(struct core *core, struct core_msg *msg)
{
    struct posted_notice *posted = container_of(msg, struct posted_notice, msg);
    early_release_commit(posted->g, &posted->resolve);
    txn_background_done(posted->g->kv);
    free(posted);
}

/* Returns false if this node does not lead the group. */
static bool deliver(struct kv *kv, uint32_t group, const struct txn_finish *resolve)
{
    struct txn_group *g = txn_local_group(kv, group);
    if (!g || !g->leading)
        return false;
    if (txn_group_is_here(g)) {
        early_release_commit(g, resolve);
        return true;
    }

    /* kv_node_stop sets `stopping` and then waits for this count, so the group stays open. */
    atomic_fetch_add(&kv->background, 1);
    if (atomic_load(&kv->stopping)) {
        txn_background_done(kv);
        return false;
    }

    struct posted_notice *posted = mem_alloc(sizeof *posted);
    *posted = (struct posted_notice){.g = g, .resolve = *resolve};
    core_post(store_group_core(kv->store, group), &posted->msg, receive_posted);
    return true;
}

bool commit_notice_send(struct kv_core *core, uint32_t group, const struct txn_finish *resolve)
{
    struct kv *kv = core->kv;
    struct store_route route;
    if (!OPTIMIZATION(commit_notices) || !store_route(kv->store, group, &route) ||
        !route.leader_node)
        return false;
    if (route.leader_node == kv->self)
        return deliver(kv, group, resolve);

    struct buf notice = {0};
    buf_put_varint(&notice, group);
    txn_finish_put_compact(&notice, resolve);
    struct rpc_call call = {.to = route.leader_node,
                            .method = TXN_METHOD_COMMIT_NOTICE,
                            .cls = RPC_STATEMENT,
                            .msg = notice.data,
                            .msg_len = notice.len};
    bool is_sent = rpc_send(core->core, kv->rpc, &call) == RPC_SENT;
    buf_done(&notice);
    return is_sent;
}

static int serve_notice(struct task *task, void *ctx, const struct rpc_in *in, struct rpc_out *out,
                        struct err *err)
{
    struct buf_reader notice = buf_reader_of(in->msg, in->msg_len);
    uint64_t group = buf_take_varint(&notice);
    struct txn_finish resolve;
    if (!txn_finish_take(&notice, &resolve) || group > TXN_GROUP_ID_MAX ||
        resolve.what != TXN_RESOLVE || resolve.outcome != TXN_COMMITTED || !resolve.ts)
        return err_set(err, ERR_PROTOCOL_VIOLATION, "commit notice is malformed");
    (void)deliver(ctx, (uint32_t)group, &resolve);
    return 0;
}

void commit_notice_register(struct kv *kv)
{
    rpc_handle(kv->rpc, TXN_METHOD_COMMIT_NOTICE, "txn_commit_notice", serve_notice, kv);
}
