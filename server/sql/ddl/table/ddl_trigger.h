/* ddl_trigger.h: CREATE TRIGGER, and what other DDL commands do with the triggers of a table. */
#ifndef CAIRN_SERVER_SQL_DDL_TABLE_DDL_TRIGGER_H
#define CAIRN_SERVER_SQL_DDL_TABLE_DDL_TRIGGER_H

#include "server/sql/ddl/common/ddl_class.h"

int ddl_create_trigger(struct ddl *d, const struct ast_create_trigger_stmt *stmt,
                       struct err *err) MUST_CHECK;
/* ALTER TABLE ... ENABLE and DISABLE TRIGGER. */
int ddl_switch_triggers(struct ddl *d, const struct cat_object *table,
                        const struct ast_alter_table_cmd *cmd, struct err *err) MUST_CHECK;
/* Before a column goes (cascade: with the triggers that name it, else 2BP01), or gets another type
 * (0A000). */
int ddl_free_column_of_triggers(struct ddl *d, const struct cat_object *table,
                                const struct cat_column *column, bool drops, bool cascade,
                                struct err *err) MUST_CHECK;
/* The BEFORE or AFTER TRUNCATE triggers of a table that is locked. */
int ddl_fire_truncate(struct ddl *d, uint32_t table_oid, bool before, struct err *err) MUST_CHECK;

#endif
