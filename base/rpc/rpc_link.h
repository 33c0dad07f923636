/* rpc_link.h: finds a working path to each peer (links.md, N3 to N6 and N9).
 *
 * The layer above sends heartbeats from core 0, and reports in each of its turns how they fare.
 * When they stop, this module tries a new direct connection, and then the paths that other nodes
 * offer. All cores use the path that it finds. Only core 0 may call these functions.
 */
#ifndef CAIRN_BASE_RPC_RPC_LINK_H
#define CAIRN_BASE_RPC_RPC_LINK_H

#include "base/rpc/rpc.h"
#include "base/rpc/rpc_path.h"

struct rpc_heartbeats {
    uint64_t round_trip_ns;
    bool is_overdue; /* A heartbeat to the peer should have been answered by now. */
    bool is_heard;   /* The peer has just sent a heartbeat or an answer. */
};

struct rpc_link_status {
    struct rpc_path path;
    /* For seconds, no new connection has reached the peer by any path, although it is running. */
    bool is_blocked;
};

/* Advances the search for a path to one peer. Call it after sending the turn's heartbeat. Returns
 * whether missing heartbeats should resume shortly, because a path has been offered or found. */
bool rpc_link_update(struct rpc *rpc, node_id id, const struct rpc_heartbeats *heartbeats);
/* Ends a turn, and asks some other nodes for the paths that are needed. */
void rpc_link_ask(struct rpc *rpc);
struct rpc_link_status rpc_link_status(struct rpc *rpc, node_id id);
/* Makes all cores use `path` for new calls to a peer, and check their connections to it. */
void rpc_peer_set_path(struct rpc *rpc, node_id id, const struct rpc_path *path);

/* Returns whether the peer answers heartbeats in time, but no new connection reaches it (N9). */
bool rpc_link_is_closed(struct rpc *rpc, node_id id);
/* Returns whether the peer has just accepted a new connection. If it has not, this starts a probe,
 * whose result a later call returns. */
bool rpc_link_test_port(struct rpc *rpc, node_id id);
/* Closes the heartbeat connection, so that the peer is down until it accepts a new one. */
void rpc_link_give_up(struct rpc *rpc, node_id id);

#endif
