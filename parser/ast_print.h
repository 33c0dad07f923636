/* ast_print.h: a syntax tree back to SQL.
 *
 * parse(ast_print(parse(x))) equals parse(x) for every statement but unsupported_stmt and
 * unsupported_expr (printed as their name, for messages only). Used for stored definitions
 * (pg_get_viewdef and its kin) and for logs.
 *
 * The text is one line, keywords in capitals, names quoted only when they must be, operands of an
 * operator in brackets unless they are of one piece, and SQL's own type names where it has them
 * (integer, not pg_catalog.int4).
 *
 * Invariants
 * 1. Printing does not recurse: a node's printer lists its parts, and the parts wait on a stack in
 *    the arena.
 * 2. The text reads the same under either setting of standard_conforming_strings. */
#ifndef CAIRN_PARSER_AST_PRINT_H
#define CAIRN_PARSER_AST_PRINT_H

#include "parser/ast.h"

/* The result lives in the arena. */
char *ast_print(struct arena *arena, const struct ast_node *node);
/* A query on several lines, as PostgreSQL shows a view's. BRACKETED: conditions and joins stand in
 * brackets. PRETTY: the terms of AND and OR do not. */
enum print_style { PRINT_ONE_LINE, PRINT_BRACKETED, PRINT_PRETTY };
char *ast_print_styled(struct arena *arena, const struct ast_node *node, enum print_style style);
/* Prints a tree that planner/canonical has rewritten, exactly as PostgreSQL's pg_get_expr and
 * pg_get_viewdef do. Strings are written for standard_conforming_strings = on. */
char *ast_print_canonical(struct arena *arena, const struct ast_node *node, bool is_pretty);
/* Returns true for a call that is written like an operator, such as x AT TIME ZONE y. */
bool ast_is_infix_call(const struct ast_func_call *call);
/* A name as SQL must write it: bare or in double quotes. */
const char *ast_print_name(struct arena *arena, const char *name);
/* A string literal: '...' or E'...'. */
const char *ast_print_literal(struct arena *arena, const char *text);
/* Returns whether XMLSERIALIZE implies the cast. It is printed in that form, because an explicit
 * cast would truncate a value that is too long. */
bool ast_print_is_xml_cast(const struct ast_type_cast *cast);

#endif
