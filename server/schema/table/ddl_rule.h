/* ddl_rule.h: CREATE RULE, and the handling of rewrite rules by other DDL commands (see
 * planner/catalog/deparse/rule.h). */
#ifndef CAIRN_SERVER_SCHEMA_TABLE_DDL_RULE_H
#define CAIRN_SERVER_SCHEMA_TABLE_DDL_RULE_H

#include "server/schema/common/ddl_class.h"

/* Executes ALTER TABLE ... ENABLE RULE or DISABLE RULE. */
int ddl_switch_rule(struct ddl *d, const struct cat_object *table,
                    const struct ast_alter_table_cmd *cmd, struct err *err) MUST_CHECK;

/* Rechecks the rules that use a relation after one of its columns was dropped, renamed or given
 * another type. `dropped` describes a dropped column, and is NULL otherwise. A rule that is no
 * longer valid causes an error, or is dropped if `cascade` is set. */
int ddl_check_rules(struct ddl *d, uint32_t relation_oid, const char *dropped, bool cascade,
                    struct err *err) MUST_CHECK;

#endif
