/* extension.h: maps compiled-in objects to the extensions that own them.
 *
 * Extension objects are ordinary rows of the built-in tables (extensions/README.md), with OIDs that
 * PostgreSQL does not use. Values and programs treat them like any built-in object. Only name
 * lookup differs: an object is visible only where its extension was created, in the extension's
 * schema (see planner/catalog/catalog_extension.h).
 */
#ifndef CAIRN_TYPES_TYPE_EXTENSION_H
#define CAIRN_TYPES_TYPE_EXTENSION_H

#include <stdint.h>

enum extension_number {
    EXTENSION_OID_FIRST = 7000,
    EXTENSION_OID_END = 10000,
    /* The core implements these objects, and an extension only makes them available. */
    OID_UNACCENT_DICTIONARY = 8190,
    EXTENSION_BTREE_GIN = 8700,
    EXTENSION_BTREE_GIST = 8800,
    EXTENSION_PG_STAT_STATEMENTS = 8950,
};

struct extension {
    uint32_t number; /* It is also the first OID of the extension's range. */
    const char *name, *version, *comment;
    const char *version_18; /* Its version in PostgreSQL 18. It is NULL if it is not compiled in. */
    uint32_t last_oid;
};

static inline bool extension_has(uint32_t oid)
{
    return oid >= EXTENSION_OID_FIRST && oid < EXTENSION_OID_END;
}

const struct extension *extension_table(uint32_t *count);
/* Returns the extension that has this number or owns the object with this OID, or NULL if there is
 * none. */
const struct extension *extension_of(uint32_t oid);
/* Returns the number of that extension, or 0. */
uint32_t extension_number_of(uint32_t oid);
const struct extension *extension_named(const char *name);

#endif
