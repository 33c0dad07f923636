/* host_nodes.c: cairn_node_drain() and its like: orders about the cluster's nodes
 * (docs/members.md). They count at once, whatever becomes of the transaction. */
#include "server/sql/host/host_int.h"
#include "storage/placement/steward.h"
#include "storage/tablet/store.h"

static uint8_t verb_of(enum host_func func)
{
    switch (func) {
    case HOST_NODE_DRAIN:
    case HOST_NODE_DRAIN_DRY:
        return ROSTER_DRAIN;
    case HOST_NODE_DECOMMISSION:
    case HOST_NODE_DECOMMISSION_DRY:
        return ROSTER_DECOMMISSION;
    case HOST_NODE_REPLACE:
    case HOST_NODE_REPLACE_DRY:
        return ROSTER_REPLACE;
    default:
        return ROSTER_RECOMMISSION;
    }
}

int host_nodes_call(struct task *task, struct host_answer *a, enum host_func func, struct err *err)
{
    struct sql_node *node = a->host->session->node;
    struct roster_order order = {.verb = verb_of(func),
                                 .dry_run = a->n_args > 1 && a->args[1].u.b,
                                 .node.id = (uint32_t)a->args[0].u.i32};
    struct roster_outcome outcome;
    if (bug_if(!node->steward, err) || steward_order(task, node->steward, &order, &outcome, err))
        return err->code;
    struct buf json = {0};
    char cluster[33];
    store_cluster_text(store_cluster_id(node->store), cluster);
    /* The text is of fixed words and numbers. */
    buf_printf(&json, "{\"node\":%u,\"changed\":%s,\"done\":%s,\"text\":\"%s\",\"cluster\":\"%s\"}",
               outcome.node, outcome.changed ? "true" : "false", outcome.done ? "true" : "false",
               outcome.text, cluster);
    answer_buf(a, &json);
    return 0;
}
