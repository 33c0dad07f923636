/* partition_identity.h: identity columns of partitioned tables.
 *
 * Only the partitioned table stores the identity. In a session that reports version 18, its
 * partitions share it, unless they have an identity or a default of their own from version 15.
 */
#ifndef CAIRN_PLANNER_CATALOG_DEPARSE_PARTITION_IDENTITY_H
#define CAIRN_PLANNER_CATALOG_DEPARSE_PARTITION_IDENTITY_H

#include "planner/catalog/catalog.h"

/* Returns the column of an ancestor whose identity the column `c` of `table` shares, or else `c`.
 */
const struct cat_column *partition_identity_source(const struct catalog_view *view,
                                                   const struct cat_object *table,
                                                   const struct cat_column *c);

#endif
