/* cluster_audit.h: checks the internal consistency of a simulated node once the cluster is idle.
 *
 * A fiber on the node's first core verifies the following:
 * - The catalog in memory equals the stored catalog.
 * - Each table and index has its tablets, with the catalog's schema version, and no tablet is
 *   orphaned.
 * - Both ends of each foreign key refer to each other.
 * - Each index has the same rows as its table.
 * - Each tablet replica equals the replicas on the nodes that were checked earlier.
 * - No row lock, pending lock or table lock remains, in memory or in a Raft log.
 *
 * Failed checks are retried for a while, so that replicas can catch up.
 */
#ifndef CAIRN_TESTS_SIM_CLUSTER_CLUSTER_AUDIT_H
#define CAIRN_TESTS_SIM_CLUSTER_CLUSTER_AUDIT_H

#include "base/runtime/task.h"

struct intmap;
struct kv;
struct node;
struct store_tablet_status;

struct cluster_audit {
    struct node *node;
    struct intmap *sums; /* The checksums of the replicas checked so far, by tablet. */
    bool done;
    char fault[300]; /* A description of the first failed check, or "" if all passed. */
    struct core_msg msg;
};

/* Starts the checks on `node`. The simulation driver calls this between events, and audit->done is
 * set when they have finished. */
void cluster_audit_start(struct cluster_audit *audit, struct node *node, struct intmap *sums);
/* Returns a description of any locks or rows that finished transactions have left behind in Raft
 * group `id`, or NULL if there are none. */
const char *cluster_audit_group(struct kv *kv, uint32_t id);
/* Compares the local replica of a tablet with the checksum in `sums`, or records it if it is the
 * first. Fails if the replica differs or cannot be read. */
int cluster_audit_copy(struct task *task, struct kv *kv, uint32_t group,
                       const struct store_tablet_status *tablet, struct intmap *sums,
                       struct err *err) MUST_CHECK;

#endif
