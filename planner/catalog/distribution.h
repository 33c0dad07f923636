/* distribution.h: families of tables that are co-located by a shared key (resharding.md).
 *
 * A table is in a family if it has a distribution column. The family is identified by the OID of
 * the table with which it began, which the other members store in `colocated_with`. That OID is
 * only a label. The table may since have been dropped or have left the family, so no change of one
 * member has to touch another. If that table starts another family while the label is in use, the
 * new label is an OID that no object has. Declared and inferred members never share a family, and
 * neither do tables in different tablespaces, even if they have the same label.
 *
 * One member, the root, determines the number of tablets and their Raft groups. It is the table
 * with which the family began or, if that is no longer a member, the one with the lowest OID.
 */
#ifndef CAIRN_PLANNER_CATALOG_DISTRIBUTION_H
#define CAIRN_PLANNER_CATALOG_DISTRIBUTION_H

#include "planner/catalog/catalog.h"

/* Returns the label of the family of `table`, or 0 if it is in none. */
uint32_t distribution_family(const struct cat_object *table);
bool distribution_is_declared(const struct cat_relation *r);
void distribution_leave_family(struct cat_relation *r);
/* Iterates over the other members of the family of `table` in OID order. *at starts at 0. This
 * visits all relations of the database. */
const struct cat_object *distribution_next_member(const struct catalog_view *view,
                                                  const struct cat_object *table, uint64_t *at);
/* Returns the root of the family of `table`, or `table` itself if it is the root or in no family.
 * `table` may be a changed copy that the view does not contain yet. */
const struct cat_object *distribution_root(const struct catalog_view *view,
                                           const struct cat_object *table);
/* Returns the table whose tablets `table` must have. That is the root, except for a changed copy or
 * a new table that becomes the root by joining a family. It takes the tablets of the previous root,
 * so that the family is not resharded for its sake. */
const struct cat_object *distribution_model(const struct catalog_view *view,
                                            const struct cat_object *table);
/* Returns whether two physical tables have equally many shards in the same Raft groups. */
bool distribution_is_aligned(const struct kv_schema *a, const struct kv_schema *b);

/* Returns why `column` cannot be the distribution column of `r`, or NULL if it can. */
const char *distribution_refusal(const struct cat_relation *r, const struct cat_column *column);
/* Returns whether equal values of the two columns have the same bucket. */
bool distribution_hashes_alike(const struct cat_column *a, const struct cat_column *b);
/* Returns 0 if `r` cannot be distributed by the first column of its primary key. Otherwise it
 * returns a number that is equal for tables whose first key columns hash alike. */
uint64_t distribution_key_type(const struct cat_relation *r);

/* Returns the table with which `table` should be co-located according to one of its foreign keys,
 * and sets *column to the distribution column. Returns NULL if there is none. */
const struct cat_object *distribution_inferred_parent(const struct catalog_view *view,
                                                      const struct cat_object *table,
                                                      int32_t *column);
/* Follows the inferred parents of `table`, which is in no family, until one of them is in a family
 * or has no parent, and returns that table. Returns `table` itself if it only has children, and
 * NULL if it has neither. Sets *column to the distribution column of `table`. */
const struct cat_object *distribution_infer(const struct catalog_view *view,
                                            const struct cat_object *table, int32_t *column);
/* Returns the label of the tables whose ranges are cut at the same values, and sets *column to the
 * column with those values, or to 0. They are a declared or inferred family, or `table` alone. */
uint32_t distribution_range_family(const struct catalog_view *view, const struct cat_object *table,
                                   int32_t *column);

/* Foreign keys are followed through at most this many tables, which also ends cycles. */
enum { DISTRIBUTION_DEPTH_MAX = 16 };

#endif
