/* link_status.h: reports this node's links to the other nodes (links.md).
 *
 * Only core 0 may call the functions that take a node.
 */
#ifndef CAIRN_SERVER_STATUS_LINK_STATUS_H
#define CAIRN_SERVER_STATUS_LINK_STATUS_H

#include "base/rpc/rpc_path.h"
#include "server/session/session.h"

/* The numbers are sent between nodes. */
enum link_state {
    LINK_DIRECT,
    LINK_RELAYED,
    LINK_BLOCKED, /* The peer is running, but new connections reach it by no path. */
    LINK_DOWN,
    LINK_STATES
};

struct link_status {
    enum link_state state;
    uint32_t round_trip_us; /* It is 0 if the peer does not answer. */
    struct rpc_path relays;
};

const char *link_status_name(enum link_state state);
struct link_status link_status_get(const struct sql_node *node, uint32_t peer);
/* Describes a link that is relayed or blocked. Returns false for any other. */
bool link_status_describe(const struct sql_node *node, uint32_t peer, char *text, size_t size);
/* Returns whether the link is blocked and keeps this node from the leader of a Raft group. */
bool link_status_hides_leader(const struct sql_node *node, uint32_t peer);
/* Appends the member "links" of the status page. */
void link_status_put_json(const struct sql_node *node, struct buf *out);
void link_status_put_metrics(const struct sql_node *node, struct buf *out);

#endif
