/* cluster_mark.h: facts that a cluster records about itself.
 *
 * A mark is a hidden cluster setting like those of cluster_role.h. Backups have it, but a restore
 * or a standby gets no copy of it. A change of the role keeps it.
 */
#ifndef CAIRN_PLANNER_CATALOG_CLUSTER_MARK_H
#define CAIRN_PLANNER_CATALOG_CLUSTER_MARK_H

#include "planner/catalog/catalog.h"

enum cluster_mark {
    /* A restored or promoted cluster must still prepare the transactions of its source again
     * (transactions.md, K9). The value is "1". */
    CLUSTER_MARK_RECOVERS,
    /* The IDs of the nodes that encrypt their stores, each followed by a space. */
    CLUSTER_MARK_ENCRYPTED,
    CLUSTER_MARK_COUNT
};

/* Returns the mark's value in the object OID_CLUSTER, or NULL. The object may be NULL. */
const char *cluster_mark_get(const struct cat_object *cluster, enum cluster_mark mark);
/* Copies the value into a new version of that object, or removes the mark if `value` is NULL. */
void cluster_mark_set(struct cat_object *cluster, enum cluster_mark mark, const char *value);
/* Returns whether the cluster setting of that name is a mark. */
bool cluster_mark_owns_setting(const char *name);

#endif
