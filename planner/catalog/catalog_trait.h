/* catalog_trait.h: finds the objects that have a certain property, without visiting the others.
 *
 * A trait has a value, and the catalog's index has a key for each trait of each object
 * (catalog_index.h). Background services use traits so that their work after a DDL statement does
 * not grow with the catalog. A trait depends only on the object itself. catalog_index.c determines
 * the traits, and catalog.c implements the lookups.
 */
#ifndef CAIRN_PLANNER_CATALOG_CATALOG_TRAIT_H
#define CAIRN_PLANNER_CATALOG_CATALOG_TRAIT_H

#include "planner/catalog/catalog.h"

enum catalog_trait {
    TRAIT_STORAGE,      /* A table with rows. The value is the ID of its physical table. */
    TRAIT_FAMILY,       /* A co-located table. The value is its distribution_family. */
    TRAIT_VECTOR_INDEX, /* A table with a vector index. The value is its OID. */
    TRAIT_PG_SCHEMA,    /* A reserved schema, such as a temporary one. The value is its OID. */
    TRAIT_STRING_RANGE, /* A range type over strings. The value is its OID. */
    TRAIT_ICU,          /* An object that may need ICU. The value is the OID of its database. */
    TRAIT_SORT_KEYS,    /* A table that stores sort keys. The value is catalog_sort_key_id. */
    TRAIT_REFERENCE,    /* A reference table. The value is its OID. */
    TRAIT_LIBRARY,      /* A table with a library stamp or older results. The value is its OID. */
    TRAIT_NO_STAMPS,    /* A table whose rows lack stamps. The value is its OID. */
};

/* Returns a hash of the database, collation and key version if the key of the table's index is
 * stored as ICU sort keys, or else 0. */
uint64_t catalog_sort_key_id(const struct cat_object *table, const struct cat_index *index,
                             const struct cat_key_part *key);

/* Fails if the table is both partitioned and a reference table. */
int catalog_check_reference(const struct cat_object *table, struct err *err) MUST_CHECK;

/* Iterates over the distinct values of a trait in all databases, and returns the object with the
 * lowest OID for each. Set *at to the lowest value of interest before the first call. A call sets
 * it to the value that was found plus one. */
const struct cat_object *catalog_next_by_trait(struct catalog *c, enum catalog_trait trait,
                                               uint64_t *at);
/* Iterates over the view's objects whose trait has this value. Set *at to 0 before the first call.
 */
const struct cat_object *catalog_view_next_with_trait(const struct catalog_view *v,
                                                      enum catalog_trait trait, uint64_t value,
                                                      uint64_t *at);

#endif
