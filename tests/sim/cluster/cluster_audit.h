/* cluster_audit.h: a look at a node of the simulated cluster from inside, everything being at rest.
 *
 * A fiber on the node's first core compares what it holds: the catalog in memory with the one that
 * is stored; each relation and index with its tablets, which have the catalog's form, and no tablet
 * is left that nothing names; the two ends of each foreign key; each index, read as a whole, with
 * its table; each copy of a tablet with those of the nodes before. Nobody holds a lock, mark or
 * gate any more, in memory or in a log. What a replica still has to catch up with gets some time.
 */
#ifndef CAIRN_TESTS_SIM_CLUSTER_CLUSTER_AUDIT_H
#define CAIRN_TESTS_SIM_CLUSTER_CLUSTER_AUDIT_H

#include "base/runtime/task.h"

struct intmap;
struct kv;
struct node;
struct store;
struct store_tablet_status;

struct cluster_audit {
    struct node *node;
    struct intmap *sums; /* of the copies that were seen, by tablet */
    bool done;
    char fault[300]; /* "": none */
    struct core_msg msg;
};

/* From the driver, between events; `done` tells the end. */
void cluster_audit_start(struct cluster_audit *audit, struct node *node, struct intmap *sums);
/* cluster_audit_group.c. What transactions that ended have left behind there; NULL: nothing. */
const char *cluster_audit_group(struct kv *kv, uint32_t id);
/* cluster_audit_copy.c. Fails where it differs, or cannot be read. */
int cluster_audit_copy(struct task *task, struct store *store, uint32_t group,
                       const struct store_tablet_status *tablet, struct intmap *sums,
                       struct err *err) MUST_CHECK;

#endif
