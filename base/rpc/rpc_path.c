/* rpc_path.c: encodes, decodes and prints paths. */
#include "base/rpc/rpc_path.h"

#include "base/buf.h"
#include "base/rpc/rpc_generation.h"

void rpc_path_put(struct buf *out, const struct rpc_path *path)
{
    buf_put_u8(out, (uint8_t)path->count);
    for (uint32_t i = 0; i < path->count; i++)
        buf_put_le16(out, path->nodes[i]);
}

struct rpc_path rpc_path_take(struct buf_reader *in)
{
    struct rpc_path path = {0};
    uint32_t count = buf_take_u8(in);
    in->bad |= count > RPC_RELAYS_MAX;
    while (!in->bad && path.count < count) {
        uint16_t node = buf_take_le16(in);
        in->bad |= !node || node > RPC_NODES_MAX;
        for (uint32_t i = 0; i < path.count; i++)
            in->bad |= path.nodes[i] == node;
        path.nodes[path.count++] = node;
    }
    return path;
}

void rpc_path_print(struct buf *out, const struct rpc_path *path, const char *separator)
{
    for (uint32_t i = 0; i < path->count; i++)
        buf_printf(out, "%s%u", i ? separator : "", path->nodes[i]);
}
