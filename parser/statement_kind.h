/* statement_kind.h: the command tag and the traits of a statement, from statement.def. */
#ifndef CAIRN_PARSER_STATEMENT_KIND_H
#define CAIRN_PARSER_STATEMENT_KIND_H

#include "parser/ast.h"

enum statement_trait {
    /* Each statement has exactly one of the first three traits. */
    STMT_QUERY = 1 << 0,
    STMT_UTILITY = 1 << 1,
    STMT_DDL = 1 << 2,
    /* log_statement counts it as "mod". */
    STMT_CHANGES_ROWS = 1 << 3,
    /* It is refused while the session runs another role's code, as in an index build. */
    STMT_CHANGES_SESSION = 1 << 4,
    /* The audit log counts it as "role" instead of "ddl". */
    STMT_CHANGES_ACCESS = 1 << 5,
    /* It is DDL that a read-only transaction may run, because no dump would show its effect. */
    STMT_READ_ONLY = 1 << 6,
    /* It is DDL that log_statement does not count as "ddl". */
    STMT_KEEPS_DEFINITIONS = 1 << 7,
    STMT_AUDITED_AS_WRITE = 1 << 8,
    STMT_NOT_AUDITED = 1 << 9,
};

enum { COMMAND_TAG_BYTES = 96 };

/* Returns a mask of enum statement_trait, which is 0 if `node` is not a statement. */
uint32_t statement_traits(const struct ast_node *node);
/* Writes the statement's command tag without a row count, such as "ALTER VIEW", and returns `tag`.
 */
const char *statement_tag(const struct ast_node *node, char tag[COMMAND_TAG_BYTES]);

/* Returns the target of an UPDATE or DELETE that names a system catalog whose changes are
 * schema changes, or NULL for any other statement. Such a statement has STMT_DDL. */
struct ast_range_var *statement_catalog_target(const struct ast_node *node);

static inline bool statement_is_plannable(const struct ast_node *node)
{
    return statement_traits(node) & STMT_QUERY;
}

static inline bool statement_is_ddl(const struct ast_node *node)
{
    return statement_traits(node) & STMT_DDL;
}

#endif
