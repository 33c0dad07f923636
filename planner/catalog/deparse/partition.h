/* partition.h: the catalog representation of partitioned tables.
 *
 * A partitioned table is a table with a partition_key, and stores no rows itself. A partition is a
 * table with a partition_bound, whose parent_oid is the partitioned table. Both the key and the
 * bound are lists of strings. The first string is one letter that gives the kind:
 *
 *     key     r | l | h   followed by the key parts, as stored expressions over the table
 *     bound   r           followed by n lower and n upper values
 *             l           followed by the listed values
 *             h           followed by the modulus and the remainder
 *             d           the default partition
 *
 * A "-" after a bound's letter means that the partition is being
 * detached concurrently. Queries on its parent omit it, but schema changes still reach it.
 *
 * Each value starts with its enum partition_tag. The rest is a literal whose meaning does not
 * depend on session settings.
 *
 * The catalog does not store which index or constraint of a partition corresponds to one of its
 * parent. They are matched by comparing their definitions (partition_match.c).
 *
 * Releases before cluster version 15 did not match a record with a null field against the bounds.
 * They stored such a *misplaced* row in the default partition or in the partition for NULL.
 *
 * Invariants (maintained by server/schema/partition/ddl_partition.h):
 * 1. A partition has exactly its parent's columns, with the same names and types, in any order.
 * 2. The bounds of two partitions of one table never overlap.
 * 3. A unique index of a partitioned table includes all parts of the partition key, and those parts
 *    are plain columns.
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
    /* A value that is printed without quotes, such as a number or a Boolean. */
    PARTITION_PLAIN = 'p',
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
static inline bool partition_is_detaching(const struct cat_object *obj)
{
    return is_partition(obj) && obj->relation->partition_bound.items[0][1] == '-';
}
/* Accessors for a partition key or bound: its kind, and the number and text of the items after the
 * kind. */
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

/* Returns true if the relation's partition key and bound are well formed. Used to validate an
 * object after decoding it. */
bool partition_is_sound(const struct cat_relation *r);

/* Returns the partitioned table that `table` is a partition of, or NULL if it is not a partition.
 */
const struct cat_object *partition_parent(const struct catalog_view *v,
                                          const struct cat_object *table);
/* Iterates over the direct partitions of `table` in OID order, and returns NULL at the end. Set *at
 * to 0 before the first call. */
const struct cat_object *partition_next(const struct catalog_view *v,
                                        const struct cat_object *table, uint64_t *at);
/* Returns the default partition of `table`, or NULL if it has none. */
const struct cat_object *partition_default(const struct catalog_view *v,
                                           const struct cat_object *table);
/* Returns the attribute number of a partition key part, or 0 if the part is an expression. */
int32_t partition_key_column(const struct cat_object *table, uint32_t part);

/* Appends the partition constraint for `bound`, as a stored expression over the partitioned table
 * `table`. The condition never evaluates to null. */
void partition_put_condition(const struct catalog_view *v, const struct cat_object *table,
                             const struct cat_texts *bound, struct buf *out);
/* Appends a partition constraint that misplaced rows satisfy too. */
void partition_put_lenient_condition(const struct catalog_view *v, const struct cat_object *table,
                                     const struct cat_texts *bound, struct buf *out);
/* Returns whether the bound is DEFAULT or lists NULL. */
bool partition_accepts_null(const struct cat_texts *bound);
/* Returns whether the partition of `table` with this bound can contain misplaced rows. */
bool partition_may_have_misplaced(const struct cat_object *table, const struct cat_texts *bound);
/* Appends the table's partition key as SQL, for example "RANGE (a, lower(b))". */
int partition_put_key(const struct catalog_view *v, const struct cat_object *table, struct buf *out,
                      struct err *err) MUST_CHECK;
int partition_put_key_parts(const struct catalog_view *v, const struct cat_object *table,
                            struct buf *out, struct err *err) MUST_CHECK;
/* Appends a partition bound as SQL, for example "FOR VALUES IN (1, 2)". */
void partition_put_bound(const struct cat_texts *bound, struct buf *out);

/* ---- partition_match.c ---- */

/* Returns the index of table `to` that corresponds to `index` of table `from`, or NULL if there is
 * none. Either table may be the partition. */
const struct cat_index *partition_match_index(const struct cat_object *from,
                                              const struct cat_index *index,
                                              const struct cat_object *to);
/* Returns the constraint of table `to` that corresponds to `constraint` of table `from`, or NULL if
 * there is none. Either table may be the partition. */
const struct cat_constraint *partition_match_constraint(const struct cat_object *from,
                                                        const struct cat_constraint *constraint,
                                                        const struct cat_object *to);
bool partition_indexes_are_alike(const struct cat_object *a, uint32_t index_a,
                                 const struct cat_object *b, uint32_t index_b);
/* Returns true if every partition below `table` has a valid index that corresponds to `index`. */
bool partition_index_is_whole(const struct catalog_view *v, const struct cat_object *table,
                              const struct cat_index *index);

#endif
