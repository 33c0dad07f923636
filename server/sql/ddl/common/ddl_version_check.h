/* ddl_version_check.h: what a program of an older level would not understand in a stored text.
 *
 * Views, checks and their kin name built-in functions and types. Until an upgrade is finalised a
 * node may go back, and there a check with a name that it lacks would refuse every row.
 */
#ifndef CAIRN_SERVER_SQL_DDL_COMMON_DDL_VERSION_CHECK_H
#define CAIRN_SERVER_SQL_DDL_COMMON_DDL_VERSION_CHECK_H

#include "server/sql/ddl/common/ddl_int.h"

/* Fails as kv_level_known does. Costs nothing once the cluster is finalised. */
int ddl_level_check_texts(struct ddl *d, const struct cat_object *obj, struct err *err) MUST_CHECK;
/* The same for objects of text search and of statistics, and columns of snapshots and tid. */
int ddl_level_check_kind(struct ddl *d, const struct cat_object *obj, struct err *err) MUST_CHECK;

#endif
