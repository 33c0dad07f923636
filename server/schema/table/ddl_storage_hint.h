/* ddl_storage_hint.h: UNLOGGED, and the STORAGE, COMPRESSION and STATISTICS of a column.
 *
 * They tune PostgreSQL's storage and have no effect in Cairn, which warns about them. They are
 * stored so that the catalogs and dumps reproduce them. Released versions accept them everywhere,
 * so a hint that does not apply is an error only if the session reports version 18.
 */
#ifndef CAIRN_SERVER_SCHEMA_TABLE_DDL_STORAGE_HINT_H
#define CAIRN_SERVER_SCHEMA_TABLE_DDL_STORAGE_HINT_H

#include "server/schema/common/ddl_int.h"

/* Returns the keyword for a value of pg_attribute.attstorage. */
const char *ddl_storage_hint_name(char storage);
/* Sets those hints of an unstored column that are not NULL. */
MUST_CHECK int ddl_storage_hint_set(struct ddl *d, struct cat_column *c, const char *storage,
                                    const char *compression, struct err *err);
MUST_CHECK int ddl_storage_hint_alter_column(struct ddl *d, const struct cat_object *table,
                                             const struct ast_alter_table_cmd *cmd,
                                             struct err *err);
/* SET LOGGED and SET UNLOGGED, which also apply to the sequences that the table owns. */
MUST_CHECK int ddl_storage_hint_set_logged(struct ddl *d, const struct cat_object *table,
                                           bool is_logged, struct err *err);

#endif
