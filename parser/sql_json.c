/* sql_json.c: the arguments and clauses that each function of SQL/JSON takes. */
#include "parser/sql_json.h"

#include <string.h>

#define HAS(kind) (1U << AST_JSON_##kind)
#define RETURNS (HAS(RETURNING) | HAS(FORMAT))
#define BEHAVIORS (HAS(ON_EMPTY) | HAS(ON_ERROR))
#define WRAPS (HAS(WRAPPER) | HAS(QUOTES))

static const struct {
    const char *name, *title;
    uint32_t argument_count; /* 0 allows any number. */
    uint32_t clauses;
} functions[] = {
    [SQL_JSON_NONE] = {"", ""},
    [SQL_JSON_PARSE] = {"json", "JSON", 1, HAS(UNIQUE)},
    [SQL_JSON_SCALAR] = {"json_scalar", "JSON_SCALAR", 1, 0},
    [SQL_JSON_SERIALIZE] = {"json_serialize", "JSON_SERIALIZE", 1, RETURNS},
    [SQL_JSON_OBJECT] = {"json_object", "JSON_OBJECT", 0, HAS(ON_NULL) | HAS(UNIQUE) | RETURNS},
    [SQL_JSON_ARRAY] = {"json_array", "JSON_ARRAY", 0, HAS(ON_NULL) | RETURNS},
    [SQL_JSON_OBJECTAGG] = {"json_objectagg", "JSON_OBJECTAGG", 1,
                            HAS(ON_NULL) | HAS(UNIQUE) | RETURNS},
    [SQL_JSON_ARRAYAGG] = {"json_arrayagg", "JSON_ARRAYAGG", 1, HAS(ON_NULL) | RETURNS},
    [SQL_JSON_EXISTS] = {"json_exists", "JSON_EXISTS", 2, HAS(PASSING) | HAS(ON_ERROR)},
    [SQL_JSON_VALUE] = {"json_value", "JSON_VALUE", 2, HAS(PASSING) | RETURNS | BEHAVIORS},
    [SQL_JSON_QUERY] = {"json_query", "JSON_QUERY", 2, HAS(PASSING) | RETURNS | WRAPS | BEHAVIORS},
    [SQL_JSON_TABLE] = {"json_table", "JSON_TABLE", 2,
                        HAS(AS) | HAS(PASSING) | HAS(COLUMNS) | HAS(ON_ERROR)},
};

enum sql_json_function sql_json_named(const char *name)
{
    for (size_t i = 1; name[0] == 'j' && i < sizeof functions / sizeof *functions; i++)
        if (strcmp(functions[i].name, name) == 0)
            return (enum sql_json_function)i;
    return SQL_JSON_NONE;
}

enum sql_json_function sql_json_called(const struct ast_func_call *call)
{
    uint32_t count = call->name->count;
    if (count > 2 || (count == 2 && strcmp(ast_string_at(call->name, 0), "pg_catalog") != 0))
        return SQL_JSON_NONE;
    return sql_json_named(ast_string_at(call->name, count - 1));
}

const char *sql_json_title(enum sql_json_function function)
{
    return functions[function].title;
}

const struct ast_json_clause *sql_json_clause(const struct ast_list *clauses,
                                              enum ast_json_clause_kind kind)
{
    for (uint32_t i = 0; i < ast_count(clauses); i++)
        if (ast_to(json_clause, clauses->items[i])->kind == kind)
            return ast_to(json_clause, clauses->items[i]);
    return NULL;
}

enum ast_json_choice sql_json_choice(const struct ast_list *clauses, enum ast_json_clause_kind kind)
{
    const struct ast_json_clause *clause = sql_json_clause(clauses, kind);
    return clause ? clause->choice : AST_JSON_UNSPECIFIED;
}

static const struct ast_node *find_misplaced(const struct ast_list *clauses, uint32_t allowed)
{
    for (uint32_t i = 0; i < ast_count(clauses); i++) {
        const struct ast_json_clause *c = ast_to(json_clause, clauses->items[i]);
        if (!(allowed >> c->kind & 1) ||
            (c->kind == AST_JSON_ON_NULL && c->choice != AST_JSON_NULL &&
             c->choice != AST_JSON_ABSENT))
            return &c->node;
        allowed &= UINT32_MAX << (c->kind + 1);
    }
    return NULL;
}

static bool takes_argument(enum sql_json_function function, const struct ast_node *arg, uint32_t at)
{
    uint32_t count = functions[function].argument_count;
    bool has_key = ast_is(json_argument, arg) && ast_to(json_argument, arg)->key;
    if (ast_is(select_stmt, arg))
        return function == SQL_JSON_ARRAY;
    if (!function)
        return !ast_is(json_argument, arg);
    if (ast_is(named_arg, arg) || (count && at >= count))
        return false;
    if (function == SQL_JSON_SCALAR || (count && at))
        return !ast_is(json_argument, arg);
    return has_key == (function == SQL_JSON_OBJECT || function == SQL_JSON_OBJECTAGG);
}

const struct ast_node *sql_json_find_misfit(const struct ast_func_call *call)
{
    enum sql_json_function function = sql_json_called(call);
    for (uint32_t i = 0; i < ast_count(call->args); i++)
        if (!takes_argument(function, call->args->items[i], i))
            return call->args->items[i];
    const struct ast_node *clause = find_misplaced(call->clauses, functions[function].clauses);
    bool is_aggregate = function == SQL_JSON_OBJECTAGG || function == SQL_JSON_ARRAYAGG;
    bool is_wrong =
        call->star || call->distinct || call->variadic || call->within_group ||
        (call->order_by && function != SQL_JSON_ARRAYAGG) ||
        ((call->filter || call->over) && !is_aggregate) ||
        ast_count(call->args) < functions[function].argument_count ||
        (function == SQL_JSON_TABLE && !sql_json_clause(call->clauses, AST_JSON_COLUMNS));
    return clause ? clause : is_wrong ? &call->node : NULL;
}

const struct ast_node *sql_json_find_column_misfit(const struct ast_list *clauses)
{
    return find_misplaced(clauses, sql_json_clause(clauses, AST_JSON_EXISTS)
                                       ? HAS(EXISTS) | HAS(PATH) | HAS(ON_ERROR)
                                       : HAS(FORMAT) | HAS(PATH) | WRAPS | BEHAVIORS);
}
