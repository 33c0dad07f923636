/* sql_json.h: the functions of SQL/JSON and their clauses.
 *
 * A call is a func_call node. It has the form AST_FORM_JSON if it uses syntax that other calls do
 * not have. Without such syntax, as in json_value(j, '$.a'), the binder prefers a user's
 * function. */
#ifndef CAIRN_PARSER_SQL_JSON_H
#define CAIRN_PARSER_SQL_JSON_H

#include "parser/ast.h"

enum sql_json_function {
    SQL_JSON_NONE,
    SQL_JSON_PARSE,
    SQL_JSON_SCALAR,
    SQL_JSON_SERIALIZE,
    SQL_JSON_OBJECT,
    SQL_JSON_ARRAY,
    SQL_JSON_OBJECTAGG,
    SQL_JSON_ARRAYAGG,
    SQL_JSON_EXISTS,
    SQL_JSON_VALUE,
    SQL_JSON_QUERY,
    SQL_JSON_TABLE,
};

/* Returns the function with this name, or SQL_JSON_NONE. */
enum sql_json_function sql_json_named(const char *name);
/* Returns the function that the call names, alone or after pg_catalog, or SQL_JSON_NONE. */
enum sql_json_function sql_json_called(const struct ast_func_call *call);
/* Returns the name in capitals. */
const char *sql_json_title(enum sql_json_function function);
/* Returns the first argument or clause that the called function does not allow, or the call if it
 * lacks a part. Returns NULL if the call is well formed. */
const struct ast_node *sql_json_find_misfit(const struct ast_func_call *call);
/* Returns the first clause that a column of JSON_TABLE cannot have there, or NULL. */
const struct ast_node *sql_json_find_column_misfit(const struct ast_list *clauses);
/* Returns the clause of this kind, or NULL. */
const struct ast_json_clause *sql_json_clause(const struct ast_list *clauses,
                                              enum ast_json_clause_kind kind);
/* Returns the choice of the clause of this kind, or AST_JSON_UNSPECIFIED. */
enum ast_json_choice sql_json_choice(const struct ast_list *clauses,
                                     enum ast_json_clause_kind kind);

#endif
