/* bind_partition.h: binds the partition keys and partition bounds of tables
 * (catalog/deparse/partition.h) as expressions. */
#ifndef CAIRN_PLANNER_BIND_BIND_PARTITION_H
#define CAIRN_PLANNER_BIND_BIND_PARTITION_H

#include "planner/bind/planner_options.h"
#include "planner/bind/query.h"
#include "planner/catalog/deparse/partition.h"

struct binder;

/* Returns a copy of `rel` that refers to `table`, another table of the same partition or
 * inheritance tree. The columns keep their positions but get the attribute numbers of `table`. A
 * column that `table` does not store gets the number REL_TABLEOID, and a child table's additional
 * columns are appended. */
struct rel *bind_partition_rel(struct binder *b, const struct rel *rel,
                               const struct cat_object *table);
/* Adjusts the target of a data-modifying statement on an inheritance parent. An INSERT writes only
 * to the parent. Other commands write whole rows of the child tables, so the children's additional
 * columns are added to `rel`. */
void bind_partition_target(struct binder *b, struct rel *rel, bool inserts);

/* Binds a stored expression of `table` over the columns of `rel`, one of its partitions. */
int bind_partition_stored(struct binder *b, const struct rel *rel, const struct cat_object *table,
                          const char *bound, struct expr **out, struct err *err) MUST_CHECK;
/* Binds the partition key expressions of `table` over the columns of `rel`, which must belong to
 * the same partition tree. */
int bind_partition_key(struct binder *b, const struct rel *rel, const struct cat_object *table,
                       struct expr *parts[PARTITION_KEYS_MAX], struct err *err) MUST_CHECK;
/* Binds the partition constraint of `partition` over the columns of `rel`, which must belong to the
 * same partition tree. The constraints of the partition's ancestors are not included. */
int bind_partition_condition(struct binder *b, const struct rel *rel,
                             const struct cat_object *partition, struct expr **out,
                             struct err *err) MUST_CHECK;
/* Binds the partition key expressions of `table` without a statement. DDL uses this to find their
 * types. */
int bind_partition_types(const struct planner_options *options, const struct cat_object *table,
                         struct arena *arena, struct expr *parts[PARTITION_KEYS_MAX],
                         struct err *err) MUST_CHECK;

#endif
