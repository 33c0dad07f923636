/* catalog_index.h: every way to an object, as keys of one map (base/trie.h).
 *
 * A version of the catalog is such a map, a transaction's own changes are another; what one object
 * adds to it depends on that object alone, so that a change costs what the changed objects weigh.
 *
 * Each key ends in an OID and is found by what stands before it. Two objects can therefore never
 * take a key from each other, also while a node hears of changes in another order than they were
 * committed in.
 *
 *     CATALOG_BY_OID     OID
 *     CATALOG_BY_PART    OID of an index or a constraint, its table's
 *     CATALOG_BY_NAME    database, class, schema, name with its end, OID; highest OID first
 *     CATALOG_BY_CLASS   class, OID
 *     CATALOG_BY_USED    OID of an object, that of one that lies in it or uses it (dependency.h)
 *     CATALOG_BY_IDENT   name with its end, OID
 *     CATALOG_BY_PARENT  OID of an object, that of one attached to it (catalog_lookup.h)
 *     CATALOG_CHANGED    OID, in a transaction's changes only: the object, NULL when dropped
 */
#ifndef CAIRN_PLANNER_CATALOG_CATALOG_INDEX_H
#define CAIRN_PLANNER_CATALOG_CATALOG_INDEX_H

#include "base/trie.h"
#include "planner/catalog/catalog.h"

enum catalog_way {
    CATALOG_BY_OID = 1,
    CATALOG_BY_PART,
    CATALOG_BY_NAME,
    CATALOG_BY_CLASS,
    CATALOG_BY_USED,
    CATALOG_BY_IDENT,
    CATALOG_BY_PARENT,
    CATALOG_CHANGED
};

struct catalog_key {
    uint32_t len;
    uint8_t bytes[96];
};

/* CATALOG_BY_NAME begins with catalog_key_named, all others with the number they are found by. */
struct catalog_key catalog_key_of(enum catalog_way way, uint32_t oid);
struct catalog_key catalog_key_named(uint32_t db_oid, uint32_t class_oid, uint32_t namespace_oid,
                                     const char *name);
struct catalog_key catalog_key_called(const char *name); /* of CATALOG_BY_IDENT */
void catalog_key_add(struct catalog_key *key, uint32_t oid);
/* The OID a key ends in. */
uint32_t catalog_key_last(const uint8_t *key, uint32_t len);

void catalog_index_init(struct trie *index);
/* The map counts its references itself. Removing wants the object as it was added. */
void catalog_index_add(struct trie *index, const struct cat_object *obj);
void catalog_index_remove(struct trie *index, const struct cat_object *obj);

#endif
