/* catalog_index.h: the in-memory index of the catalog, which holds all lookup keys of all objects
 * in one map (base/trie.h).
 *
 * Each catalog version is such a map, and a transaction's uncommitted changes are another. The keys
 * that an object adds depend only on that object, so the cost of a change is proportional to the
 * size of the changed objects.
 *
 * Every key ends in an OID and is looked up by the prefix before it. Two objects therefore never
 * share a key, even if a node receives changes in a different order than they were committed in.
 *
 *     CATALOG_BY_OID     OID
 *     CATALOG_BY_PART    OID of an index, constraint or default, OID of its table or domain
 *     CATALOG_BY_NAME    database, class, schema, NUL-terminated name, OID (highest first)
 *     CATALOG_BY_CLASS   class, OID
 *     CATALOG_BY_USED    OID of an object, OID of one that is in it or uses it (dependency.h)
 *     CATALOG_BY_IDENT   NUL-terminated name, OID
 *     CATALOG_BY_PARENT  OID of an object, OID of one attached to it (catalog_lookup.h)
 *     CATALOG_BY_TARGET  OID of a table, OID of one with a foreign key to it
 *     CATALOG_BY_DB      database, class (each object is also listed under 0), OID
 *     CATALOG_BY_TRAIT   trait, its value (catalog_trait.h), OID
 *     CATALOG_CHANGED    OID, only in a transaction's changes (the value is NULL if dropped)
 */
#ifndef CAIRN_PLANNER_CATALOG_CATALOG_INDEX_H
#define CAIRN_PLANNER_CATALOG_CATALOG_INDEX_H

#include "base/trie.h"
#include "planner/catalog/catalog.h"
#include "planner/catalog/catalog_trait.h"

enum catalog_key_kind {
    CATALOG_BY_OID = 1,
    CATALOG_BY_PART,
    CATALOG_BY_NAME,
    CATALOG_BY_CLASS,
    CATALOG_BY_USED,
    CATALOG_BY_IDENT,
    CATALOG_BY_PARENT,
    CATALOG_BY_TARGET,
    CATALOG_BY_DB,
    CATALOG_BY_TRAIT,
    CATALOG_CHANGED
};

struct catalog_key {
    uint32_t len;
    uint8_t bytes[96];
};

/* Returns a key prefix that consists of the key kind and `oid`. For CATALOG_BY_NAME use
 * catalog_key_named instead, and for CATALOG_BY_IDENT use catalog_key_called. */
struct catalog_key catalog_key_of(enum catalog_key_kind way, uint32_t oid);
struct catalog_key catalog_key_named(uint32_t db_oid, uint32_t class_oid, uint32_t namespace_oid,
                                     const char *name);
/* Returns the CATALOG_BY_IDENT key prefix for all objects called `name`. */
struct catalog_key catalog_key_called(const char *name);
struct catalog_key catalog_key_in_database(uint32_t db_oid, uint32_t class_oid, uint32_t oid);
/* Returns the CATALOG_BY_TRAIT key prefix for the objects with this value. */
struct catalog_key catalog_key_of_trait(enum catalog_trait trait, uint64_t value);
void catalog_key_add(struct catalog_key *key, uint32_t oid);
/* Returns the OID at the end of a key. */
uint32_t catalog_key_last(const uint8_t *key, uint32_t len);

void catalog_index_init(struct trie *index);
/* Adds all keys of `obj` to the index, which takes its own references to the object. */
void catalog_index_add(struct trie *index, const struct cat_object *obj);
/* Removes all keys of `obj` from the index. `obj` must be the same version of the object that was
 * added. */
void catalog_index_remove(struct trie *index, const struct cat_object *obj);

#endif
