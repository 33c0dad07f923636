/* ddl_backfill.h: fills tables in a database other than the session's, and samples index keys. The
 * other functions of ddl_backfill.c are declared in common/ddl_int.h. */
#ifndef CAIRN_SERVER_SQL_DDL_ROWS_DDL_BACKFILL_H
#define CAIRN_SERVER_SQL_DDL_ROWS_DDL_BACKFILL_H

#include "base/hashmap.h"
#include "server/sql/ddl/common/ddl_int.h"
#include "storage/kv_skew.h"

/* Switches the session's catalog view to the database `db_oid`. The caller must switch back before
 * the statement ends. */
int ddl_switch_database(struct ddl *d, uint32_t db_oid, struct err *err) MUST_CHECK;
/* Copies the rows of `from`, as of `read`, into the new physical tables of `to`. `to` is a copy of
 * `from` under new OIDs. OIDs within the values are translated through `numbers`
 * (catalog_renumber.h). */
int ddl_copy_rows(struct ddl *d, const struct cat_relation *from, const struct cat_object *to,
                  const struct kv_read *read, const struct intmap *numbers,
                  struct err *err) MUST_CHECK;
/* Adds a sample of the keys that ddl_fill_index would write to `skew`. */
int ddl_sample_index(struct ddl *d, const struct cat_object *table, const struct cat_index *index,
                     struct kv_skew *skew, struct err *err) MUST_CHECK;

#endif
