/* upgrade.h: brings the store and the catalog of an earlier release up to date. README.md has the
 * order and the invariants. */
#ifndef CAIRN_SERVER_UPGRADE_UPGRADE_H
#define CAIRN_SERVER_UPGRADE_UPGRADE_H

#include "server/session/sql_node.h"
#include "storage/placement/placement.h"

/* Raises a store whose cluster version is below CLUSTER_VERSION_OLDEST. In a cluster of several
 * nodes, it first waits for a majority of the voters, unless `recover`, the argument of --recover,
 * confirms that they are lost. It fails with object_not_in_prerequisite_state (55000) if a node
 * runs an earlier release, and has then written nothing. */
MUST_CHECK int upgrade_store(struct task *task, struct placement *placement, struct store_dir *dir,
                             const char *recover, struct err *err);

/* Repairs every table whose tablets do not match the catalog. Sets *behind if, after `patience_ms`,
 * a mismatch may still only mean that this node's replicas lag. */
MUST_CHECK int upgrade_tablets(struct task *task, struct sql_node *node, uint32_t patience_ms,
                               bool *behind, struct err *err);

/* Starts the fiber that takes the catalog's steps, now and after every change of the catalog, such
 * as a restore. It returns when the steps that must precede the node's first statement have ended,
 * or after ten seconds. The caller ends the fiber with task_shut_down. */
struct task *upgrade_catalog_start(struct task *task, struct sql_node *node);

#endif
