/* ddl_restore_uses.h: whether one table of a backup can stand in this cluster.
 *
 * Its rows hold the places of an enum's labels and the fields of composite types, and its indexes
 * name functions, all by OID. In another cluster, or after DDL, an OID may stand for something
 * else.
 */
#ifndef CAIRN_SERVER_SQL_DDL_RESTORE_USES_H
#define CAIRN_SERVER_SQL_DDL_RESTORE_USES_H

#include "server/sql/ddl/common/ddl_int.h"

/* 55000 unless all that the table uses is here as it is in `backup` (OID -> object). */
int ddl_restore_check_uses(struct ddl *d, const struct intmap *backup,
                           const struct cat_object *table, struct err *err) MUST_CHECK;

#endif
