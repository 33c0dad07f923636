/* referrer_pruning.h: finds the partitions that cannot refer to a row of another partition, so that
 * deleting the row does not wait for their regions.
 *
 * Two tables may be partitioned by columns that a foreign key pairs. If two of their partitions
 * then have the same bound, all rows that refer to one are in the other, its *twin*. Otherwise the
 * executor tests each key against the bounds of a partition before it searches there.
 */
#ifndef CAIRN_PLANNER_OPT_EMIT_REFERRER_PRUNING_H
#define CAIRN_PLANNER_OPT_EMIT_REFERRER_PRUNING_H

#include "planner/opt/node/opt.h"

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
/* Sets *out to a test of a row of `referenced` that is false if the bounds of `referrer` exclude
 * its key. *out is NULL if they never do, or if both tables are in one tablespace. `key` must
 * have the column numbers of `referenced`. Returns 0 or an error code. */
int referrer_bind_condition(struct planner *p, const struct rel *referenced,
                            const struct cat_object *referrer, const struct cat_constraint *key,
                            struct expr **out, struct err *err) MUST_CHECK;

#endif
