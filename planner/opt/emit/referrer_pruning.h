/* referrer_pruning.h: finds the partitions that cannot refer to a row of another partition, so that
 * deleting the row does not wait for their regions.
 *
 * Two tables may be partitioned by columns that a foreign key pairs. If two of their partitions
 * then have the same bound, all rows that refer to one are in the other, its *twin*.
 */
#ifndef CAIRN_PLANNER_OPT_EMIT_REFERRER_PRUNING_H
#define CAIRN_PLANNER_OPT_EMIT_REFERRER_PRUNING_H

#include "planner/catalog/catalog.h"

/* The caller sets the first two members, and zeroes the others. */
struct referrer_pruning {
    const struct catalog_view *view;
    const struct cat_object *referenced; /* The table whose rows are deleted or updated. */
    /* The last search for a twin, which may be NULL. */
    const struct cat_object *root, *twin;
    uint32_t referenced_root_oid;
};

/* Returns true if `referrer`, which has the foreign key `key`, is in another tablespace and stores
 * no row that refers to the referenced table. */
bool referrer_is_pruned(struct referrer_pruning *pruning, const struct cat_object *referrer,
                        const struct cat_constraint *key);

#endif
