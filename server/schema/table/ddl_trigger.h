/* ddl_trigger.h: CREATE TRIGGER, and the handling of a table's triggers by other DDL commands. */
#ifndef CAIRN_SERVER_SCHEMA_TABLE_DDL_TRIGGER_H
#define CAIRN_SERVER_SCHEMA_TABLE_DDL_TRIGGER_H

#include "server/schema/common/ddl_class.h"

/* Executes ALTER TABLE ... ENABLE TRIGGER or DISABLE TRIGGER. */
int ddl_switch_triggers(struct ddl *d, const struct cat_object *table,
                        const struct ast_alter_table_cmd *cmd, struct err *err) MUST_CHECK;
/* Handles the triggers that refer to `column` before it is dropped (`drops`) or changes its type. A
 * drop removes these triggers with `cascade`, and otherwise fails with
 * dependent_objects_still_exist (2BP01). A type change fails with feature_not_supported (0A000). */
int ddl_free_column_of_triggers(struct ddl *d, const struct cat_object *table,
                                const struct cat_column *column, bool drops, bool cascade,
                                struct err *err) MUST_CHECK;
/* Fires the BEFORE TRUNCATE triggers of the table if `before` is set, and otherwise its AFTER
 * TRUNCATE triggers. The table must be locked. */
int ddl_fire_truncate(struct ddl *d, uint32_t table_oid, bool before, struct err *err) MUST_CHECK;

#endif
