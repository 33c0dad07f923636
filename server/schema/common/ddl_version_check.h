/* ddl_version_check.h: keeps DDL from storing objects that a node of an older version would not
 * understand.
 *
 * Until an upgrade is finalized, a node may be downgraded. On that node, a check constraint that
 * uses an unknown function would reject every row. The versions come from the tables of built-in
 * objects (types/func/builtin_version.h) and of syntax (parser/ast_version.h). An OID or a node
 * without a version needs the newest one. Nothing is examined once the upgrade is finalized.
 */
#ifndef CAIRN_SERVER_SCHEMA_COMMON_DDL_VERSION_CHECK_H
#define CAIRN_SERVER_SCHEMA_COMMON_DDL_VERSION_CHECK_H

#include "server/schema/common/ddl_int.h"

/* Makes the binder record its choices for this statement, unless the upgrade is finalized. */
void ddl_version_check_begin(struct ddl *d);
/* Fails, like kv_level_known, if `obj` uses a function, operator, cast, type or syntax that the
 * cluster version does not have. */
int ddl_version_check(struct ddl *d, const struct cat_object *obj, struct err *err) MUST_CHECK;

#endif
