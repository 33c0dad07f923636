/* cairnctl_node.h: `cairnctl node VERB N`: calls the SQL function cairn_node_VERB at a node that is
 * up, and prints its answer (docs/members.md).
 */
#ifndef CAIRN_CLIENT_CAIRNCTL_NODE_H
#define CAIRN_CLIENT_CAIRNCTL_NODE_H

#include "client/cairnctl_cluster.h"
#include "client/cairnctl_exit.h"

struct ctl_order {
    const char *verb;
    uint32_t node;
    bool dry_run, wait, json;
};

bool ctl_is_node_verb(const char *word);
enum ctl_exit ctl_node_order(const struct ctl_cluster *c, const struct ctl_order *order);

#endif
