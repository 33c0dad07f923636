/* kv_cluster_version.h: checks whether the cluster version allows a new format to be written.
 *
 * Every log entry, stored record or message that an older release would misread requires a minimum
 * version, called a `level` in the code (base/rpc/rpc.h). Code that is about to write the first
 * item in such a format checks the version here.
 *
 * The cluster version is stored durably in the identity file of every store. A new cluster starts
 * at the version of the release that created it. Upgrading the nodes does not change the cluster
 * version, so each node can still be downgraded. Finalizing the upgrade raises it (versioning.md).
 * Releases up to version 5 do not store a cluster version. Their formats are used unless some node
 * is known to run an older release.
 */
#ifndef CAIRN_STORAGE_KV_CLUSTER_VERSION_H
#define CAIRN_STORAGE_KV_CLUSTER_VERSION_H

#include "storage/kv.h"

enum {
    KV_LEVEL_TABLE_LOCKS = 2, /* Table locks are replicated as Raft log entries. */
    /* The catalog can hold types, routines, triggers and expression indexes. */
    KV_LEVEL_OBJECTS = 6,
    /* Privileges, and the other features that base/rpc/rpc.h lists for this version. */
    KV_LEVEL_GRANTS = 8,
    /* Large objects, and the other features that base/rpc/rpc.h lists for this version. */
    KV_LEVEL_LARGE = 9,
    /* Combined transaction requests, co-located tables, and reads on followers. */
    KV_LEVEL_ROUND_TRIPS = 10,
    /* Large clusters: the features that base/rpc/rpc.h lists for this version. */
    KV_LEVEL_SCALE_OUT = 11,
    /* Cluster-wide settings, statistics and scheduled backups. */
    KV_LEVEL_OPERATIONS = 12,
    /* Table files with value pages, and the other features that base/rpc/rpc.h lists. */
    KV_LEVEL_LIVE_DATA = 13,
};

/* Returns 0 if the formats of cluster version `level` may be written. Otherwise fails with
 * object_not_in_prerequisite_state (55000) and an error that says that the action `what` needs a
 * finalized upgrade.
 *
 * On a single-node cluster, this call finalizes the upgrade as a side effect. Call it only for
 * actions that a user requested. Background work must check store_level instead.
 */
int kv_level_known(struct task *task, struct kv *kv, uint32_t level, const char *what,
                   struct err *err) MUST_CHECK;

#endif
