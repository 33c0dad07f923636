/* rpc_path.h: the relays through which a connection reaches its peer (links.md).
 *
 * On the wire, a path is a u8 count followed by that many node IDs as little-endian u16.
 */
#ifndef CAIRN_BASE_RPC_RPC_PATH_H
#define CAIRN_BASE_RPC_RPC_PATH_H

#include <stdint.h>
#include <string.h>

struct buf;
struct buf_reader;

/* This is enough for seven nodes that are only connected in a line. */
enum { RPC_RELAYS_MAX = 5 };

/* A path without nodes is direct. Unused entries are 0. */
struct rpc_path {
    uint16_t count;
    uint16_t nodes[RPC_RELAYS_MAX];
};

static inline bool rpc_path_equal(const struct rpc_path *a, const struct rpc_path *b)
{
    return memcmp(a, b, sizeof *a) == 0;
}

/* Returns the path without its first `count` nodes. */
static inline struct rpc_path rpc_path_skip(const struct rpc_path *path, uint32_t count)
{
    struct rpc_path rest = {0};
    for (uint32_t i = count; i < path->count; i++)
        rest.nodes[rest.count++] = path->nodes[i];
    return rest;
}

/* Derives a path for node `self` from the one that its `neighbor` uses. If that leads through
 * `self`, the result is the rest from there. Returns false if the result would be too long. */
static inline bool rpc_path_derive(uint32_t self, uint32_t neighbor, const struct rpc_path *offer,
                                   struct rpc_path *out)
{
    for (uint32_t i = 0; i < offer->count; i++) {
        if (offer->nodes[i] == self) {
            *out = rpc_path_skip(offer, i + 1);
            return true;
        }
    }
    if (offer->count == RPC_RELAYS_MAX)
        return false;
    *out = (struct rpc_path){.count = 1, .nodes = {(uint16_t)neighbor}};
    for (uint32_t i = 0; i < offer->count; i++)
        out->nodes[out->count++] = offer->nodes[i];
    return true;
}

void rpc_path_put(struct buf *out, const struct rpc_path *path);
/* Decodes a path. Marks the reader as bad if it is too long or has an invalid or repeated node. */
struct rpc_path rpc_path_take(struct buf_reader *in);
/* Appends the nodes as text, with `separator` between them. */
void rpc_path_print(struct buf *out, const struct rpc_path *path, const char *separator);

#endif
