/* ddl_alter_pass.h: orders the subcommands of one ALTER TABLE. As in PostgreSQL, they run in passes
 * regardless of their written order: first drops, then type changes, then additions. */
#ifndef CAIRN_SERVER_SCHEMA_ROWS_DDL_ALTER_PASS_H
#define CAIRN_SERVER_SCHEMA_ROWS_DDL_ALTER_PASS_H

#include "parser/ast.h"

enum pass {
    PASS_DROP,
    PASS_TYPE,
    PASS_DROP_READ, /* Drops of columns that the USING clause of a type change reads. */
    PASS_ADD,
    PASS_EXPRESSION,
    PASS_ATTRIBUTE,
    PASS_KEY,
    PASS_CONSTRAINT,
    PASS_MISC
};

/* Returns the pass in which the subcommand `cmd` of `stmt` runs. */
enum pass ddl_alter_pass(const struct ast_alter_table_stmt *stmt,
                         const struct ast_alter_table_cmd *cmd, struct arena *scratch);

#endif
