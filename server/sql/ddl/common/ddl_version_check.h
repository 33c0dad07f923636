/* ddl_version_check.h: keeps DDL from storing objects that a node of an older version would not
 * understand.
 *
 * Views, check constraints and other stored expressions refer to built-in functions and types by
 * name. Until an upgrade is finalized, a node may be downgraded. On that node, a check constraint
 * that uses an unknown name would reject every row.
 */
#ifndef CAIRN_SERVER_SQL_DDL_COMMON_DDL_VERSION_CHECK_H
#define CAIRN_SERVER_SQL_DDL_COMMON_DDL_VERSION_CHECK_H

#include "server/sql/ddl/common/ddl_int.h"

/* Fails, like kv_level_known, if a stored expression of `obj` uses a function, type or syntax that
 * the cluster version does not support. The expressions are not examined once the upgrade is
 * finalized. */
int ddl_level_check_texts(struct ddl *d, const struct cat_object *obj, struct err *err) MUST_CHECK;
/* Fails, like kv_level_known, if `obj` is of a kind that the cluster version does not support. This
 * covers columns of type pg_snapshot, txid_snapshot or
 * tid. */
int ddl_level_check_kind(struct ddl *d, const struct cat_object *obj, struct err *err) MUST_CHECK;

#endif
