/* rpc_generation.h: tells the holders of a reused node number apart (membership.md, M11).
 *
 * Each hello message carries the generation of its sender. A peer whose generation is older than
 * the known one is refused, and its open connections end with their next frame. A newer generation
 * is accepted, because a node that was away must be able to learn the membership from it.
 *
 * Any core may call these functions.
 */
#ifndef CAIRN_BASE_RPC_RPC_GENERATION_H
#define CAIRN_BASE_RPC_RPC_GENERATION_H

#include "base/rpc/rpc.h"

enum { RPC_NODES_MAX = 320 };

/* Records the latest holder of a number, and whether that node has been removed (rpc_guard.h). For
 * this node's own number, it sets the generation that the node reports. */
void rpc_set_holder(struct rpc *rpc, node_id id, uint32_t generation, bool is_removed);
uint32_t rpc_generation_of(const struct rpc *rpc, node_id id);
/* Returns whether the given holder of a number is known to have been removed. */
bool rpc_holder_is_removed(const struct rpc *rpc, node_id id, uint32_t generation);
/* Fails with object_not_in_prerequisite_state (55000) if the number has a later holder. */
MUST_CHECK int rpc_check_generation(const struct rpc *rpc, node_id id, uint32_t generation,
                                    struct err *err);

/* Records and returns that this node has learned that its own number has a later holder. */
void rpc_set_superseded(struct rpc *rpc);
bool rpc_is_superseded(const struct rpc *rpc);

#endif
