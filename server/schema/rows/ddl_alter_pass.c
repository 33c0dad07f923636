/* ddl_alter_pass.c: assigns each ALTER TABLE subcommand to a pass. */
#include "server/schema/rows/ddl_alter_pass.h"

#include <string.h>

#include "base/runtime/compute.h"

static enum pass pass_of(const struct ast_alter_table_cmd *cmd)
{
    switch (cmd->kind) {
    case AST_AT_DROP_COLUMN:
    case AST_AT_DROP_DEFAULT:
    case AST_AT_DROP_EXPRESSION:
    case AST_AT_DROP_IDENTITY:
    case AST_AT_DROP_NOT_NULL:
    case AST_AT_DROP_CONSTRAINT:
        return PASS_DROP;
    case AST_AT_ALTER_TYPE:
        return PASS_TYPE;
    case AST_AT_ADD_COLUMN:
        return PASS_ADD;
    case AST_AT_SET_EXPRESSION:
        return PASS_EXPRESSION;
    case AST_AT_SET_NOT_NULL:
        return PASS_ATTRIBUTE;
    case AST_AT_ADD_CONSTRAINT: {
        const struct ast_constraint *c = ast_to(constraint, cmd->def);
        bool key = c->kind == AST_CONSTR_PRIMARY || c->kind == AST_CONSTR_UNIQUE;
        return key ? PASS_KEY : c->kind == AST_CONSTR_NOT_NULL ? PASS_ATTRIBUTE : PASS_CONSTRAINT;
    }
    case AST_AT_SET_DEFAULT:
    case AST_AT_ADD_IDENTITY:
        return PASS_CONSTRAINT;
    default:
        return PASS_MISC;
    }
}

static int find_name(struct ast_node *node, void *name)
{
    const struct ast_list *parts = ast_is(column_ref, node) ? ast_to(column_ref, node)->fields : 0;
    for (uint32_t i = 0; i < ast_count(parts); i++)
        if (ast_is(string, parts->items[i]) && strcmp(ast_string_at(parts, i), name) == 0)
            return -1;
    return 0;
}

/* A USING clause reads the old row, so a column that it names is dropped only after the type
 * changes. */
enum pass ddl_alter_pass(const struct ast_alter_table_stmt *stmt,
                         const struct ast_alter_table_cmd *cmd, struct arena *scratch)
{
    for (uint32_t i = 0; cmd->kind == AST_AT_DROP_COLUMN && i < ast_count(stmt->cmds); i++) {
        const struct ast_alter_table_cmd *other = ast_to(alter_table_cmd, stmt->cmds->items[i]);
        compute_tick(1);
        if (other->kind == AST_AT_ALTER_TYPE && other->expr &&
            strcmp(other->name, cmd->name) != 0 &&
            ast_walk(other->expr, scratch, find_name, (void *)cmd->name))
            return PASS_DROP_READ;
    }
    return pass_of(cmd);
}
