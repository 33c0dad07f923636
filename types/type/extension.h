/* extension.h: maps compiled-in objects to the extensions that own them.
 *
 * Extension objects are ordinary entries in type.def, func.def and the other tables, with OIDs that
 * PostgreSQL does not use. Values and programs treat them like any built-in object. Only name
 * lookup differs: an object is visible only where its extension was created, in the extension's
 * schema (see planner/catalog/catalog_extension.h).
 */
#ifndef CAIRN_TYPES_TYPE_EXTENSION_H
#define CAIRN_TYPES_TYPE_EXTENSION_H

#include <stdbool.h>
#include <stdint.h>

enum extension_number {
#define EXTENSION(NAME, number, ...) EXTENSION_##NAME = (number),
#include "types/type/extension.def"
#undef EXTENSION
    EXTENSION_OID_FIRST = 8000,
    EXTENSION_OID_END = 10000,
    OID_UNACCENT_DICTIONARY = EXTENSION_UNACCENT + 10,
};

struct extension {
    uint32_t number;
    const char *name, *version, *comment;
};

static inline bool extension_has(uint32_t oid)
{
    return oid >= EXTENSION_OID_FIRST && oid < EXTENSION_OID_END;
}

const struct extension *extension_table(uint32_t *count);
/* Returns the extension that has this number or owns the object with this OID, or NULL if there is
 * none. */
const struct extension *extension_of(uint32_t oid);
const struct extension *extension_named(const char *name);

#endif
