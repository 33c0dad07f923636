/* partition_index.h: the partitions of a table, sorted by their bounds for binary search.
 *
 * The index is built when a statement first needs it and is kept with that version of the catalog
 * (catalog_lookup.h). It knows only the first part of a range key and treats every range as closed,
 * so it returns candidates, whose bounds the caller still checks.
 */
#ifndef CAIRN_PLANNER_CATALOG_DEPARSE_PARTITION_INDEX_H
#define CAIRN_PLANNER_CATALOG_DEPARSE_PARTITION_INDEX_H

#include "planner/catalog/deparse/partition.h"
#include "types/type/type.h"

struct partition_limit {
    int8_t infinite; /* -1 for MINVALUE, 1 for MAXVALUE, 0 for `value` */
    struct datum value;
};

/* A range partition, one value of a list partition (low equals high), or a hash partition (low is
 * the modulus and high the remainder). */
struct partition_entry {
    uint32_t oid;
    uint32_t type;
    struct partition_limit low, high;
};

struct partition_index {
    uint32_t n_partitions;
    uint32_t default_oid; /* 0: the table has no default partition */
    uint32_t n_entries;
    struct partition_entry *entries; /* sorted by low, then by high */
};

/* Returns the index of a table whose first key part has the type `type`. Returns NULL if the table
 * has few partitions, or if the view's own changes may have altered them. */
const struct partition_index *partition_index_of(const struct catalog_view *view,
                                                 const struct type_env *env,
                                                 const struct cat_object *table, uint32_t type);

/* For range and list partitions: the position of the first entry that does not lie wholly below the
 * value, and the position of the first entry that lies wholly above it. */
uint32_t partition_index_from(const struct partition_index *index, const struct datum *value);
uint32_t partition_index_to(const struct partition_index *index, const struct datum *value);

/* For hash partitions: the OID of the partition that takes rows with this hash, or 0. */
uint32_t partition_index_find_hash(const struct partition_index *index, uint64_t hash);

#endif
