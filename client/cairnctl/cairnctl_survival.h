/* cairnctl_survival.h: works out which further failures a cluster would survive. The function does
 * no I/O.
 *
 * A cluster serves everything while a majority of its voting nodes and of each Raft group's
 * replicas are up. Nodes that did not answer count as lost.
 */
#ifndef CAIRN_CLIENT_CAIRNCTL_CAIRNCTL_SURVIVAL_H
#define CAIRN_CLIENT_CAIRNCTL_CAIRNCTL_SURVIVAL_H

#include "client/cairnctl/cairnctl_cluster.h"

struct ctl_survival {
    int nodes;      /* Any this many more nodes may fail at once. */
    bool has_zones; /* Whether any node has a zone. */
    bool zone;      /* Whether all nodes have zones, and any one of them may fail. */
    char text[300];
};

void cluster_survival(const struct ctl_cluster *c, struct ctl_survival *out);

#endif
