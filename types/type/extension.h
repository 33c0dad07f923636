/* extension.h: which compiled-in objects belong to an extension.
 *
 * They are lines of type.def, func.def and the other tables like all others, with OIDs that
 * PostgreSQL gives to nothing. Values and programs need no more than that. Only names do: an object
 * is found where its extension was created, in that schema (planner/catalog/catalog_extension.h).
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
/* The one that has this number, or an object with this OID; NULL = none. */
const struct extension *extension_of(uint32_t oid);
const struct extension *extension_named(const char *name);

#endif
