/* range_gossip.c: encodes the changes of a node's directory for other nodes. */
#include "storage/txn/group/range_gossip.h"

#include "base/config/optimization.h"

enum { PREFIX_FORMAT = 2, PROCESS_SHIFT = 32 };

static bool has_prefix(const struct buf_reader *in)
{
    return buf_reader_left(in) && *in->at == PREFIX_FORMAT;
}

void range_gossip_put_request(struct kv *kv, node_id to, struct buf *out)
{
    uint64_t known = to <= TXN_NODES_MAX ? atomic_load(&kv->directory_positions[to]) : 0;
    if (!known)
        return;
    buf_put_u8(out, PREFIX_FORMAT);
    buf_put_le64(out, known);
}

uint64_t range_gossip_take_request(struct buf_reader *in)
{
    if (!has_prefix(in))
        return 0;
    buf_take_u8(in);
    return buf_take_le64(in);
}

void range_gossip_put_response(struct kv *kv, uint64_t known, struct buf *out)
{
    uint32_t since = known >> PROCESS_SHIFT == kv->directory_process ? (uint32_t)known : 0;
    if (since == atomic_load(&kv->directory.version))
        return;

    struct buf changes = {0};
    uint32_t version = range_directory_put_changes(&kv->directory, since, &changes);
    buf_put_u8(out, PREFIX_FORMAT);
    buf_put_le64(out, (uint64_t)kv->directory_process << PROCESS_SHIFT | version);
    buf_put_sized(out, changes.data, changes.len);
    buf_done(&changes);
}

void range_gossip_take_response(struct kv *kv, node_id from, struct buf_reader *in)
{
    if (!has_prefix(in))
        return;

    struct buf_reader rest = *in;
    size_t len;
    uint64_t position = range_gossip_take_request(&rest);
    const uint8_t *changes = buf_take_sized(&rest, &len);
    if (rest.bad || !range_directory_take_changes(&kv->directory, buf_reader_of(changes, len)))
        return;

    if (from <= TXN_NODES_MAX)
        atomic_store(&kv->directory_positions[from], position);
    *in = rest;
}

void range_gossip_announce(struct kv *kv, uint32_t since)
{
    if (since == atomic_load(&kv->directory.version))
        return;

    /* Tests need outdated directories, so they lose most announcements. */
    if (OPTIMIZATION(shuffle_ranges) && since % 4)
        return;

    struct buf changes = {0};
    range_directory_put_changes(&kv->directory, since, &changes);
    struct rpc_call call = {.method = TXN_METHOD_RANGES,
                            .cls = RPC_STATEMENT,
                            .msg = changes.data,
                            .msg_len = changes.len};
    struct node_set others = node_set_without(store_nodes(kv->store), kv->self);
    while ((call.to = node_set_next(others, call.to)))
        (void)!rpc_send(core_running(), kv->rpc, &call);
    buf_done(&changes);
}

static int serve_announcement(struct task *task, void *ctx, const struct rpc_in *in,
                              struct rpc_out *out, struct err *err)
{
    struct kv *kv = ctx;
    if (!range_directory_take_changes(&kv->directory, buf_reader_of(in->msg, in->msg_len)))
        return err_set(err, ERR_PROTOCOL_VIOLATION, "announcement of key ranges is malformed");
    return 0;
}

void range_gossip_register(struct kv *kv)
{
    rpc_handle(kv->rpc, TXN_METHOD_RANGES, "txn_ranges", serve_announcement, kv);
}
