/* bind_partition.h: keys and bounds of partitioned tables (catalog/deparse/partition.h) as
 * expressions. */
#ifndef CAIRN_PLANNER_BIND_BIND_PARTITION_H
#define CAIRN_PLANNER_BIND_BIND_PARTITION_H

#include "planner/bind/planner_options.h"
#include "planner/bind/query.h"
#include "planner/catalog/deparse/partition.h"

struct binder;

/* `rel` with the same columns in the same places, as another table of its tree numbers them. Those
 * that this table's storage lacks are REL_TABLEOID; an heir's own come behind. */
struct rel *bind_partition_rel(struct binder *b, const struct rel *rel,
                               const struct cat_object *table);
/* The target of a statement that writes: an INSERT means no heirs; for others, which write whole
 * rows, it gets the columns that they have beside its own. */
void bind_partition_target(struct binder *b, struct rel *rel, bool inserts);

/* Over the columns of `rel`, which is of the same tree: the parts of a table's key; what the rows
 * of a partition fulfil beside what its parent's do. */
int bind_partition_key(struct binder *b, const struct rel *rel, const struct cat_object *table,
                       struct expr *parts[PARTITION_KEYS_MAX], struct err *err) MUST_CHECK;
int bind_partition_condition(struct binder *b, const struct rel *rel,
                             const struct cat_object *partition, struct expr **out,
                             struct err *err) MUST_CHECK;
/* For DDL: the key's parts, for their types. */
int bind_partition_types(const struct planner_options *options, const struct cat_object *table,
                         struct arena *arena, struct expr *parts[PARTITION_KEYS_MAX],
                         struct err *err) MUST_CHECK;

#endif
