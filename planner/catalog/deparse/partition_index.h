/* partition_index.h: the partitions of a table, sorted by their bounds for binary search.
 *
 * The index is built when a statement first needs it and is cached with that version of the catalog
 * (catalog_lookup.h). It covers only the first part of a range key and treats every range as
 * closed. It therefore returns candidates, whose bounds the caller must still check.
 */
#ifndef CAIRN_PLANNER_CATALOG_DEPARSE_PARTITION_INDEX_H
#define CAIRN_PLANNER_CATALOG_DEPARSE_PARTITION_INDEX_H

#include "planner/catalog/deparse/partition.h"
#include "types/type/type.h"

struct partition_limit {
    int8_t infinite; /* -1 for MINVALUE, 1 for MAXVALUE, or 0 if the limit is `value`. */
    struct datum value;
};

/* A range partition, one value of a list partition (low equals high), or a hash partition (low is
 * the modulus and high the remainder). */
struct partition_entry {
    uint32_t oid;
    uint32_t type;
    const char *rules;
    struct partition_limit low, high;
};

struct partition_index {
    uint32_t n_partitions;
    uint32_t default_oid;   /* The OID of the default partition, or 0 if there is none. */
    bool spans_tablespaces; /* Its partitions, or theirs, are in several tablespaces. */
    uint32_t n_entries;
    struct partition_entry *entries; /* Sorted by `low`, then by `high`. */
};

/* Returns whether the partitions of a partitioned table are in several tablespaces. The answer may
 * ignore uncommitted changes. */
bool partition_spans_tablespaces(const struct catalog_view *view, const struct cat_object *table);

/* Compares two limits, under the rules of a locale unless those are NULL. */
int partition_index_compare(uint32_t type, const char *rules, const struct partition_limit *a,
                            const struct partition_limit *b);
/* Returns the partition index of a table whose first key part has the type `type`. Returns NULL if
 * the table has few partitions in one tablespace, or if the transaction's uncommitted changes may
 * have altered them. `rules` are those of the locale that orders the limits, or NULL. */
const struct partition_index *partition_index_of(const struct catalog_view *view,
                                                 const struct type_env *env,
                                                 const struct cat_object *table, uint32_t type,
                                                 const char *rules);

/* Returns the position of the first range or list entry that is not entirely below `value`. */
uint32_t partition_index_from(const struct partition_index *index, const struct datum *value);
/* Returns the position of the first range or list entry that is entirely above `value`. */
uint32_t partition_index_to(const struct partition_index *index, const struct datum *value);

/* Returns the OID of the hash partition that stores rows with this hash, or 0 if there is none. */
uint32_t partition_index_find_hash(const struct partition_index *index, uint64_t hash);

#endif
