/* link_status.c: reports this node's links to the other nodes. */
#include "server/status/link_status.h"

#include <stdio.h>

#include "base/json_writer.h"
#include "base/metric.h"
#include "base/rpc/rpc_link.h"
#include "storage/tablet/store_link.h"

const char *link_status_name(enum link_state state)
{
    static const char *const names[LINK_STATES] = {"direct", "relayed", "blocked", "down"};
    return names[state];
}

struct link_status link_status_get(const struct sql_node *node, uint32_t peer)
{
    struct rpc_link_status link = rpc_link_status(node->rpc, peer);
    struct link_status status = {.state = LINK_DOWN};
    if (store_node_alive(node->store, peer))
        status = (struct link_status){link.path.count ? LINK_RELAYED : LINK_DIRECT,
                                      (uint32_t)store_round_trip_us(node->store, peer), link.path};
    if (link.is_blocked)
        status.state = LINK_BLOCKED;
    return status;
}

bool link_status_describe(const struct sql_node *node, uint32_t peer, char *text, size_t size)
{
    struct link_status link = link_status_get(node, peer);
    struct buf detail = {0};
    if (link.state == LINK_RELAYED) {
        buf_printf(&detail, "its traffic is relayed through node%s ",
                   link.relays.count > 1 ? "s" : "");
        rpc_path_print(&detail, &link.relays, ", ");
    } else if (link.state == LINK_BLOCKED) {
        buf_put_text(&detail, "no relay works, although both nodes are running");
    } else {
        return false;
    }
    (void)snprintf(text, size,
                   "the link from node %u to node %u is broken, and %s; check the firewalls, the "
                   "routes and the MTU",
                   store_node_id(node->store), peer, buf_text(&detail));
    buf_done(&detail);
    return true;
}

bool link_status_hides_leader(const struct sql_node *node, uint32_t peer)
{
    if (link_status_get(node, peer).state != LINK_BLOCKED || store_node_alive(node->store, peer))
        return false;
    for (uint32_t group = 1; group <= store_group_count(node->store); group++) {
        struct store_route route;
        if (node_set_has(store_group_holders(node->store, group), peer) &&
            store_route(node->store, group, &route) &&
            (!route.leader_node || route.leader_node == peer))
            return true;
    }
    return false;
}

void link_status_put_json(const struct sql_node *node, struct buf *out)
{
    struct node_set peers = node_set_without(store_nodes(node->store), store_node_id(node->store));
    buf_put_text(out, ",\"links\":[");
    for (uint32_t peer = 0, i = 0; (peer = node_set_next(peers, peer)); i++) {
        struct link_status link = link_status_get(node, peer);
        json_printf(out, "%s{\"peer\":%u,\"state\":\"%s\",\"round_trip_us\":%u,\"relays\":[",
                    i ? "," : "", peer, link_status_name(link.state), link.round_trip_us);
        rpc_path_print(out, &link.relays, ",");
        buf_put_text(out, "]}");
    }
    buf_put_u8(out, ']');
}

void link_status_put_metrics(const struct sql_node *node, struct buf *out)
{
    static const struct {
        const char *name, *help;
    } gauges[] = {
        {"link_up", "Whether this node reaches the peer, directly or through relays"},
        {"link_broken", "Whether the direct link to a running peer has failed"},
        {"link_relays", "Nodes that relay this node's traffic to the peer"},
        {"link_round_trip_us", "Round trip of heartbeats to the peer in microseconds"},
    };
    struct node_set nodes = store_nodes(node->store);
    for (size_t i = 0; i < sizeof gauges / sizeof *gauges; i++) {
        const char *help = gauges[i].help;
        for (uint32_t peer = 0; (peer = node_set_next(nodes, peer)); help = NULL) {
            struct link_status link = link_status_get(node, peer);
            double values[] = {link.state <= LINK_RELAYED,
                               link.state == LINK_RELAYED || link.state == LINK_BLOCKED,
                               link.relays.count, link.round_trip_us};
            char id[16];
            (void)snprintf(id, sizeof id, "%u", peer);
            metric_print_labelled(out, gauges[i].name, help, METRIC_GAUGE, "peer", id, values[i]);
        }
    }
}
