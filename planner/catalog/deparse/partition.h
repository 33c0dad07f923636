/* partition.h: partitioned tables in the catalog.
 *
 * A partitioned table is a table with a partition_key, whose own storage stays empty; a partition
 * is one with a partition_bound, and the partitioned table as its parent_oid. Each is a list of
 * texts, the first of which is one letter, its kind:
 *
 *     key     r | l | h   then the parts, bound text over the table
 *     bound   r           then n lower values and n upper ones
 *             l           then the values
 *             h           then modulus and remainder
 *             d           the default partition
 *
 * A value begins with its enum partition_tag; what follows is read alike by every session.
 *
 * Which index or constraint of a partition stands for one of its parent's is not stored: it is the
 * one that is defined alike (partition_match.c).
 *
 * Invariants (server/sql/ddl/partition/ddl_partition.h keeps them)
 * 1. A partition has its parent's columns, by name and type, in any order, and no others.
 * 2. No value lies within the bounds of two partitions of one table.
 * 3. A unique index of a partitioned table has all the key's parts, which are plain columns.
 */
#ifndef CAIRN_PLANNER_CATALOG_DEPARSE_PARTITION_H
#define CAIRN_PLANNER_CATALOG_DEPARSE_PARTITION_H

#include "base/buf.h"
#include "planner/catalog/catalog.h"

enum { PARTITION_KEYS_MAX = 32, PARTITION_DEPTH_MAX = 16 };
enum partition_kind {
    PARTITION_RANGE = 'r',
    PARTITION_LIST = 'l',
    PARTITION_HASH = 'h',
    PARTITION_DEFAULT = 'd'
};
enum partition_tag {
    PARTITION_QUOTED = 'q',
    PARTITION_PLAIN = 'p', /* shown without quotes: a number, a truth value */
    PARTITION_NULL = 'n',
    PARTITION_MIN = '<',
    PARTITION_MAX = '>'
};

static inline bool is_partitioned(const struct cat_object *obj)
{
    return obj && obj->relation && obj->relation->partition_key.n;
}
static inline bool is_partition(const struct cat_object *obj)
{
    return obj && obj->relation && obj->relation->partition_bound.n;
}
/* Of a key or a bound: its kind, and the texts behind that. */
static inline enum partition_kind partition_kind(const struct cat_texts *list)
{
    return (enum partition_kind)list->items[0][0];
}
static inline uint32_t partition_count(const struct cat_texts *list)
{
    return list->n - 1;
}
static inline const char *partition_item(const struct cat_texts *list, uint32_t i)
{
    return list->items[i + 1];
}

/* Have the lists of an object that was read from somewhere the shape above? */
bool partition_is_sound(const struct cat_relation *r);

/* NULL: it is no partition. */
const struct cat_object *partition_parent(const struct catalog_view *v,
                                          const struct cat_object *table);
/* A table's own partitions, in OID order; *at starts at 0. */
const struct cat_object *partition_next(const struct catalog_view *v,
                                        const struct cat_object *table, uint64_t *at);
const struct cat_object *partition_default(const struct catalog_view *v,
                                           const struct cat_object *table);
/* The column that a part of the key is; 0: an expression. */
int32_t partition_key_column(const struct cat_object *table, uint32_t part);

/* What the rows within a bound fulfil, never null: bound text over the partitioned table. */
void partition_put_condition(const struct catalog_view *v, const struct cat_object *table,
                             const struct cat_texts *bound, struct buf *out);
/* "RANGE (a, lower(b))"; "FOR VALUES IN (1, 2)" */
int partition_put_key(const struct catalog_view *v, const struct cat_object *table, struct buf *out,
                      struct err *err) MUST_CHECK;
int partition_put_key_parts(const struct catalog_view *v, const struct cat_object *table,
                            struct buf *out, struct err *err) MUST_CHECK;
void partition_put_bound(const struct cat_texts *bound, struct buf *out);

/* ---- partition_match.c ---- */

/* The index or constraint of table `to` that stands for this one of `from`, whichever of the two is
 * the partition; NULL: none does. */
const struct cat_index *partition_match_index(const struct cat_object *from,
                                              const struct cat_index *index,
                                              const struct cat_object *to);
const struct cat_constraint *partition_match_constraint(const struct cat_object *from,
                                                        const struct cat_constraint *constraint,
                                                        const struct cat_object *to);
/* Bound texts over two tables. */
bool partition_texts_are_alike(const struct cat_object *a, const char *text_a,
                               const struct cat_object *b, const char *text_b);
bool partition_indexes_are_alike(const struct cat_object *a, uint32_t index_a,
                                 const struct cat_object *b, uint32_t index_b);
/* Has every partition below a valid index for this one of the table's? */
bool partition_index_is_whole(const struct catalog_view *v, const struct cat_object *table,
                              const struct cat_index *index);

#endif
