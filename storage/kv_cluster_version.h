/* kv_cluster_version.h: whether a new form may be written yet.
 *
 * A log entry, stored record or message that an older program would misread has a level
 * (base/rpc/rpc.h). Whoever is about to write the first of its kind asks here.
 *
 * The cluster has a level too, durable in every store's identity. It is born with that of its
 * program and keeps it when the nodes are upgraded, so each may go back; finalising raises it
 * (versioning.md). Programs up to level 5 keep none: their forms are used unless a node is
 * known to be older.
 */
#ifndef CAIRN_STORAGE_KV_CLUSTER_VERSION_H
#define CAIRN_STORAGE_KV_CLUSTER_VERSION_H

#include "storage/kv.h"

enum {
    KV_LEVEL_GATES = 2,   /* table locks are entries of the logs */
    KV_LEVEL_OBJECTS = 6, /* the catalog holds types, routines, triggers, indexes on expressions */
    KV_LEVEL_GRANTS = 8,  /* privileges, and all else that base/rpc/rpc.h lists for it */
    KV_LEVEL_LARGE = 9,   /* large objects, and all else listed for it */
};

/* May forms of this level be written? Else 55000: "cannot `what` before the upgrade is finalised".
 * A node that is alone is finalised by the question, so only ask for what a user has ordered; work
 * that nobody ordered looks at store_level. */
int kv_level_known(struct task *task, struct kv *kv, uint32_t level, const char *what,
                   struct err *err) MUST_CHECK;

#endif
