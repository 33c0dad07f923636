/* ddl_restore_uses.h: checks whether a single table from a backup can be restored into this
 * cluster.
 *
 * The table's rows contain enum label positions and fields of composite types, and its indexes call
 * functions. All of these objects are identified by OID. In another cluster, or after later DDL,
 * the same OID may identify something else.
 */
#ifndef CAIRN_SERVER_SQL_DDL_RESTORE_USES_H
#define CAIRN_SERVER_SQL_DDL_RESTORE_USES_H

#include "server/sql/ddl/common/ddl_int.h"

/* Fails with object_not_in_prerequisite_state (55000) unless every object that `table` uses exists
 * here with a definition compatible with the one in `backup`, which maps OIDs to objects. */
int ddl_restore_check_uses(struct ddl *d, const struct intmap *backup,
                           const struct cat_object *table, struct err *err) MUST_CHECK;

#endif
