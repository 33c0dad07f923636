/* cluster_recovery.h: whether a restored or promoted cluster must still prepare the transactions of
 * its source again (transactions.md, K9).
 *
 * The mark is a hidden cluster setting like those of cluster_role.h, so no other cluster gets a
 * copy of it. A change of the role keeps it.
 */
#ifndef CAIRN_PLANNER_CATALOG_CLUSTER_RECOVERY_H
#define CAIRN_PLANNER_CATALOG_CLUSTER_RECOVERY_H

#include "planner/catalog/catalog.h"

#define CLUSTER_RECOVERY_SETTING "cluster_role_recovers"

/* Reads the mark from the object OID_CLUSTER, which may be NULL. */
bool cluster_recovery_is_pending(const struct cat_object *cluster);
/* Sets or removes the mark in a new version of that object. */
void cluster_recovery_store(struct cat_object *cluster, bool is_pending);

#endif
