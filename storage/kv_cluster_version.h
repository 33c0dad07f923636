/* kv_cluster_version.h: checks whether the cluster version allows a new format to be written.
 *
 * Every log entry, stored record or message that an older release would misread requires a minimum
 * version (base/cluster_version.def), also called a level. Code that is about to write the first
 * item in such a format checks the version here.
 *
 * The cluster version is stored durably in the identity file of every store. A new cluster starts
 * at the version of the release that created it. Upgrading the nodes does not change the cluster
 * version, so each node can still be downgraded. Finalizing the upgrade raises it (versioning.md).
 */
#ifndef CAIRN_STORAGE_KV_CLUSTER_VERSION_H
#define CAIRN_STORAGE_KV_CLUSTER_VERSION_H

#include "base/cluster_version.h"
#include "storage/kv.h"

/* Returns 0 if the formats of cluster version `level` may be written. Otherwise fails with
 * object_not_in_prerequisite_state (55000) and an error that says that the action `what` needs a
 * finalized upgrade.
 *
 * On a single-node cluster, this call finalizes the upgrade as a side effect. Call it only for
 * actions that a user requested. Background work must check store_level instead.
 */
int kv_level_known(struct task *task, struct kv *kv, uint32_t level, const char *what,
                   struct err *err) MUST_CHECK;
/* Returns true, only once, if kv_level_known has finalized the upgrade for this task. */
bool kv_level_take_finalization(const struct task *task, struct kv *kv);

#endif
