/* user_type.h: types that users define, as far as values need to know them.
 *
 * The OID of such a type tells how its values lie, so that comparing, hashing, sorting and storing
 * them asks no catalog, on whichever node:
 *
 *     n | USER_TYPE_ENUM     an enum; the object of the catalog has this very OID
 *     n | USER_TYPE_ROW      a row of the relation n: a table, a view, a composite type
 *     t | USER_TYPE_ARRAY    the array of the enum, row type or domain t
 *
 * A domain has a plain OID, which the binder alone sees: its values are of its base type.
 */
#ifndef CAIRN_TYPES_TYPE_USER_TYPE_H
#define CAIRN_TYPES_TYPE_USER_TYPE_H

#include <stdbool.h>
#include <stdint.h>

enum {
    USER_TYPE_ENUM = 1 << 27,
    USER_TYPE_ARRAY = 1 << 28,
    USER_TYPE_ROW = 1 << 29,
    USER_TYPE_BITS = USER_TYPE_ENUM | USER_TYPE_ARRAY | USER_TYPE_ROW,
};

static inline bool type_is_user(uint32_t type)
{
    return type & USER_TYPE_BITS;
}

static inline bool type_is_enum(uint32_t type)
{
    return (type & USER_TYPE_BITS) == USER_TYPE_ENUM;
}

static inline bool type_is_named_row(uint32_t type)
{
    return (type & USER_TYPE_BITS) == USER_TYPE_ROW;
}

/* The object of the catalog that a type, or the element of an array type, comes from. */
static inline uint32_t user_type_object(uint32_t type)
{
    return type & ~(uint32_t)(USER_TYPE_ARRAY | USER_TYPE_ROW);
}

#endif
