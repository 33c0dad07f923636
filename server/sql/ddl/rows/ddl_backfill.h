/* ddl_backfill.h: fills tables in a database other than the session's. The other functions of
 * ddl_backfill.c are declared in common/ddl_int.h. */
#ifndef CAIRN_SERVER_SQL_DDL_ROWS_DDL_BACKFILL_H
#define CAIRN_SERVER_SQL_DDL_ROWS_DDL_BACKFILL_H

#include "base/hashmap.h"
#include "server/sql/ddl/common/ddl_int.h"

/* Switches the session's catalog view to the database `db_oid`. The caller must switch back before
 * the statement ends. */
int ddl_switch_database(struct ddl *d, uint32_t db_oid, struct err *err) MUST_CHECK;
/* Copies the rows of `from`, as of `read`, into the new physical tables of `to`. `to` is a copy of
 * `from` under new OIDs. OIDs within the values are translated through `numbers`
 * (catalog_renumber.h). */
int ddl_copy_rows(struct ddl *d, const struct cat_relation *from, const struct cat_object *to,
                  const struct kv_read *read, const struct intmap *numbers,
                  struct err *err) MUST_CHECK;

#endif
