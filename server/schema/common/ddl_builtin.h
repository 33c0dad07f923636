/* ddl_builtin.h: commands that name a compiled-in function.
 *
 * Such a function has no catalog object. Changes to it are stored in the object of CLASS_ACL_HOLDER
 * that has its privileges. For a function of an extension, this holder can also have an owner and
 * the attribute "immutable", which admits a STABLE function to indexes and generated columns.
 */
#ifndef CAIRN_SERVER_SCHEMA_COMMON_DDL_BUILTIN_H
#define CAIRN_SERVER_SCHEMA_COMMON_DDL_BUILTIN_H

#include "server/schema/common/ddl_class.h"
#include "types/func/func.h"

/* Returns the OID of a compiled-in function of PostgreSQL 15, or with `is_after_15` of a later one.
 * Returns 0 unless there is a match, which must be the only one for a name without arguments. */
uint32_t ddl_builtin_match(struct ddl *d, const struct ast_node *name, bool is_after_15);
/* Returns the compiled-in function that a statement names, or NULL if it names anything else. A
 * user's function has precedence. */
const struct func_info *ddl_builtin_find(struct ddl *d, enum ast_object_kind kind,
                                         const struct ast_node *name);
/* Locks the holder of a function that the user owns, and creates it if there is none. Fails with
 * feature_not_supported (0A000) unless the function belongs to an extension. */
int ddl_builtin_lock(struct ddl *d, const struct func_info *func, const struct cat_object **holder,
                     struct err *err) MUST_CHECK;
/* Drops the holders of the members of an extension that is being dropped. */
int ddl_builtin_drop_holders(struct ddl *d, const struct cat_object *extension,
                             struct err *err) MUST_CHECK;
/* Returns the compiled-in extension for one of whose members `obj` is the holder, or NULL. */
const struct extension *ddl_builtin_find_extension(const struct cat_object *obj);

#endif
