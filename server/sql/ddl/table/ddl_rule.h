/* ddl_rule.h: CREATE RULE, and how other commands name and mind a rule
 * (planner/catalog/deparse/rule.h). */
#ifndef CAIRN_SERVER_SQL_DDL_TABLE_DDL_RULE_H
#define CAIRN_SERVER_SQL_DDL_TABLE_DDL_RULE_H

#include "server/sql/ddl/common/ddl_class.h"

int ddl_create_rule(struct ddl *d, const struct ast_rule_stmt *stmt, struct err *err) MUST_CHECK;
/* ALTER TABLE ... ENABLE RULE and DISABLE RULE. */
int ddl_switch_rule(struct ddl *d, const struct cat_object *table,
                    const struct ast_alter_table_cmd *cmd, struct err *err) MUST_CHECK;

/* A column of the relation has gone (`dropped` describes it), or has another name or type (NULL). A
 * rule that means nothing any more stands in the way; with `cascade` it goes. */
int ddl_check_rules(struct ddl *d, uint32_t relation_oid, const char *dropped, bool cascade,
                    struct err *err) MUST_CHECK;

#endif
