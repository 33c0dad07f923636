/* build_json.c: builds the syntax trees of SQL/JSON. */
#include "parser/build_json_int.h"

#include <strings.h>

#include "parser/sql_json.h"

static void reject(struct parse_state *ps, const struct ast_node *misfit)
{
    struct scan scan;
    struct parse_token token = {0};
    if (!misfit || ps->failed)
        return;
    scan_init(&scan, ps->text, ps->len, ps->arena, ps->err);
    scan.at = ast_is(json_argument, misfit) ? misfit->at : misfit->start;
    if (scan_next(&scan, &token) == SCAN_ERROR)
        token = ps->look;
    build_syntax_error(ps, &token);
}

struct ast_json_clause *build_json_clause(struct parse_state *ps, struct parse_token first,
                                          enum ast_json_clause_kind kind, int32_t choice)
{
    struct ast_json_clause *clause = NEW(json_clause, first);
    clause->kind = kind;
    clause->choice = (enum ast_json_choice)choice;
    return clause;
}

struct ast_json_clause *build_json_encoding(struct parse_state *ps, struct parse_token first,
                                            struct parse_token encoding)
{
    if (strcasecmp(encoding.text, "utf16") == 0 || strcasecmp(encoding.text, "utf32") == 0)
        build_error(ps, ERR_FEATURE_NOT_SUPPORTED, first.start, "unsupported JSON encoding");
    else if (strcasecmp(encoding.text, "utf8") != 0)
        build_error(ps, ERR_INVALID_PARAMETER_VALUE, encoding.start,
                    "unrecognized JSON encoding: %s", encoding.text);
    return build_json_clause(ps, first, AST_JSON_FORMAT, AST_JSON_UTF8);
}

struct ast_func_call *build_json_call(struct parse_state *ps, struct ast_list *name,
                                      struct ast_list *args, struct ast_list *order_by,
                                      struct ast_list *clauses)
{
    struct ast_func_call *call = build_call(ps, name, args);
    call->form = AST_FORM_JSON;
    call->order_by = order_by;
    call->clauses = clauses;
    if (!ps->failed)
        reject(ps, sql_json_find_misfit(call));
    /* No other function can be meant, so the schema is not needed. */
    call->name = LIST1(name->items[name->count - 1]);
    return call;
}

struct ast_json_column *build_json_column(struct parse_state *ps, struct parse_token name,
                                          struct ast_type_name *type, struct ast_list *clauses)
{
    struct ast_json_column *column = NEW(json_column, name);
    column->name = name.text;
    column->type = type;
    column->clauses = clauses;
    reject(ps, sql_json_find_column_misfit(clauses));
    return column;
}
