/* builtin_version.h: the cluster version that added each built-in object.
 *
 * The version is the last column of func.def, oper.def, cast.def, opclass.def, type.def and
 * the rows of an extension.def.
 */
#ifndef CAIRN_TYPES_FUNC_BUILTIN_VERSION_H
#define CAIRN_TYPES_FUNC_BUILTIN_VERSION_H

#include <stdint.h>

enum builtin_kind {
    BUILTIN_FUNC,
    BUILTIN_OPER,
    BUILTIN_CAST,
    BUILTIN_TYPE,
    BUILTIN_EXTENSION,
    BUILTIN_OPCLASS
};

/* Returns the object's version, or UINT32_MAX if its table has no such OID. */
uint32_t builtin_version(enum builtin_kind kind, uint32_t oid);
/* Returns the version of the oldest function with this name, or 0 if there is none. */
uint32_t builtin_version_of_name(const char *name);

/* Returns true for a function that PostgreSQL added after version 15. Such a function ranks below
 * every user-defined one of its name, so that it changes the meaning of no existing statement. */
bool builtin_is_after_15(uint32_t func);
/* Returns true if a call of `name` can mean such a function. */
bool builtin_name_is_after_15(const char *name);
/* Returns true if there is a built-in cast that users cannot replace. They can replace the casts
 * that PostgreSQL added after version 15. */
bool builtin_cast_is_fixed(uint32_t from, uint32_t to);

#endif
