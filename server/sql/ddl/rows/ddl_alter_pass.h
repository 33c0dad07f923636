/* ddl_alter_pass.h: the commands of one ALTER TABLE run in PostgreSQL's order, whatever the one
 * they are written in: what goes, new types, what comes. */
#ifndef CAIRN_SERVER_SQL_DDL_ROWS_DDL_ALTER_PASS_H
#define CAIRN_SERVER_SQL_DDL_ROWS_DDL_ALTER_PASS_H

#include "parser/ast.h"

enum pass {
    PASS_DROP,
    PASS_TYPE,
    PASS_DROP_READ, /* columns that a USING has read */
    PASS_ADD,
    PASS_ATTRIBUTE,
    PASS_KEY,
    PASS_CONSTRAINT,
    PASS_MISC
};

enum pass ddl_alter_pass(const struct ast_alter_table_stmt *stmt,
                         const struct ast_alter_table_cmd *cmd, struct arena *scratch);

#endif
