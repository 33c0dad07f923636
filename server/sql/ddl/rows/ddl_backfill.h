/* ddl_backfill.h: rows for tables of other databases than the session's. The rest of ddl_backfill.c
 * is in ddl_int.h. */
#ifndef CAIRN_SERVER_SQL_DDL_ROWS_DDL_BACKFILL_H
#define CAIRN_SERVER_SQL_DDL_ROWS_DDL_BACKFILL_H

#include "base/hashmap.h"
#include "server/sql/ddl/common/ddl_int.h"

/* The statement goes on as from within that database; the caller comes back before it ends. */
int ddl_look_from(struct ddl *d, uint32_t db_oid, struct err *err) MUST_CHECK;
/* `to` is `from` under other numbers (catalog_renumber.h), with new storages. */
int ddl_copy_rows(struct ddl *d, const struct cat_relation *from, const struct cat_object *to,
                  const struct kv_read *read, const struct intmap *numbers,
                  struct err *err) MUST_CHECK;

#endif
