/* bind_sql_json.c: binds the constructors of SQL/JSON and IS JSON. */
#include "planner/bind/bind_sql_json.h"

#include <string.h>

#include "base/cluster_version.h"
#include "base/json/json.h"
#include "parser/parser.h"
#include "planner/bind/bind_routine.h"
#include "planner/bind/bind_type.h"
#include "planner/bind/bind_version.h"
#include "planner/bind/coerce_user.h"
#include "types/func/func_oid.h"
#include "types/func/json/json_query.h"
#include "types/type/array.h"

static bool is_json(uint32_t type)
{
    return type == TYPE_JSON || type == TYPE_JSONB;
}

static bool is_string(uint32_t type)
{
    return type == TYPE_UNKNOWN || type == TYPE_BYTEA || type_info(type)->category == 'S';
}

struct expr *bind_sql_json_int(struct binder *b, int32_t value)
{
    return expr_const_int(b->arena, TYPE_INT4, value);
}

/* Converts between text and its UTF-8 bytes. */
static struct expr *recode(struct binder *b, uint32_t func, struct expr *e)
{
    struct datum name = datum_bytes("UTF8", strlen("UTF8"));
    struct expr *args[] = {e, expr_const(b->arena, TYPE_NAME, -1, &name)};
    return expr_call(b->arena, func, func_info(func)->result, args, 2);
}

/* Converts a string or a JSON value to `type`. */
static int read_as(struct binder *b, struct expr **e, uint32_t type, struct err *err)
{
    if ((*e)->type == TYPE_BYTEA)
        *e = recode(b, FN_CONVERT_FROM, *e);
    return coerce_to(b, *e, type, -1, COERCE_EXPLICIT, e, err);
}

int bind_sql_json_argument(struct binder *b, struct scope *s, const struct ast_node *node,
                           struct expr **out, struct err *err)
{
    for (uint32_t i = 0; i < ast_count(b->unresolved); i++) {
        if (b->unresolved->items[i] == node) {
            *out = b->unresolved_args[i];
            return 0;
        }
    }
    return b->bind_expr(b, s, node, out, err);
}

int bind_sql_json_value(struct binder *b, struct scope *s, const struct ast_node *node,
                        struct expr **out, struct err *err)
{
    const struct ast_json_argument *arg =
        ast_is(json_argument, node) ? ast_to(json_argument, node) : NULL;
    if (bind_sql_json_argument(b, s, arg ? arg->value : node, out, err) ||
        coerce_unknown_text(b, *out, out, err))
        return err->code;
    uint32_t type = (*out)->type;
    if (!arg || !arg->format)
        return 0;
    if (arg->format->choice && type != TYPE_BYTEA)
        err_set(err, ERR_DATATYPE_MISMATCH,
                "JSON ENCODING clause is only allowed for bytea input type");
    else if (!is_json(type) && !is_string(type))
        err_set(err, ERR_DATATYPE_MISMATCH,
                "cannot use non-string types with explicit FORMAT JSON clause");
    else
        return is_json(type) ? 0 : read_as(b, out, TYPE_JSON, err);
    return bind_error(b, node, err);
}

int bind_sql_json_result(struct binder *b, const struct ast_type_name *type, uint32_t implied,
                         const struct ast_list *clauses, struct json_result *out, struct err *err)
{
    const struct ast_json_clause *format = sql_json_clause(clauses, AST_JSON_FORMAT);
    *out = (struct json_result){implied, implied, -1};
    if (!type)
        return 0;
    if (type->setof)
        return err_set(err, ERR_FEATURE_NOT_SUPPORTED,
                       "returning SETOF types is not supported in SQL/JSON functions");
    if (bind_declared_type(b->opt, bind_type_meant(b, type), b->arena, &out->declared, &out->typmod,
                           err))
        return err->code;
    out->base = catalog_type_base(b->view, out->declared, &out->typmod);
    if (type_info(out->base)->kind == TYPTYPE_PSEUDO)
        return err_set(err, ERR_FEATURE_NOT_SUPPORTED,
                       "returning pseudo-types is not supported in SQL/JSON functions");
    if (format && !is_json(out->base) && !is_string(out->base))
        return err_set(err, ERR_FEATURE_NOT_SUPPORTED,
                       "cannot use JSON format with non-string output types");
    if (format && format->choice && out->base != TYPE_BYTEA)
        return err_set(err, ERR_FEATURE_NOT_SUPPORTED,
                       "cannot set JSON encoding for non-bytea output types");
    /* The statement depends on the type as if it had a cast to it. */
    struct expr *null = expr_const_null(b->arena, TYPE_UNKNOWN, -1);
    return coerce_to(b, null, out->declared, out->typmod, COERCE_EXPLICIT, &null, err);
}

static int find_result(struct binder *b, const struct ast_func_call *call, uint32_t implied,
                       struct json_result *out, struct err *err)
{
    const struct ast_json_clause *returning = sql_json_clause(call->clauses, AST_JSON_RETURNING);
    return bind_sql_json_result(b, returning ? returning->type : NULL, implied, call->clauses, out,
                                err);
}

/* Converts a JSON value to the type after RETURNING. */
static int convert_result(struct binder *b, const struct json_result *result, struct expr **e,
                          struct err *err)
{
    if (result->base == TYPE_BYTEA) {
        if (read_as(b, e, TYPE_TEXT, err))
            return err->code;
        *e = recode(b, FN_CONVERT_TO, *e);
    }
    return coerce_to(b, *e, result->declared, result->typmod, COERCE_ASSIGNMENT, e, err);
}

/* ---- constructors ---- */

static bool has_immutable_text(uint32_t type)
{
    type = array_element_type(type) ? array_element_type(type) : type;
    const struct func_info *output = func_info(type_info(type)->out);
    return output && output->volatility == 'i' && type != TYPE_INTERVAL && type != TYPE_BYTEA;
}

struct expr *bind_sql_json_container(struct binder *b, int32_t flags, struct expr *const *items,
                                     uint32_t count)
{
    struct expr **args = arena_array(b->arena, struct expr *, count + 1);
    bool is_immutable = true;
    args[0] = bind_sql_json_int(b, flags);
    for (uint32_t i = 0; i < count; i++) {
        args[i + 1] = items[i];
        is_immutable &= has_immutable_text(items[i]->type);
    }
    return expr_call(b->arena,
                     is_immutable ? FN_CAIRN_JSON_CONSTRUCT : FN_CAIRN_JSON_CONSTRUCT_STABLE,
                     TYPE_JSON, args, count + 1);
}

static int32_t read_flags(const struct ast_func_call *call)
{
    enum sql_json_function function = sql_json_called(call);
    enum ast_json_choice on_null = sql_json_choice(call->clauses, AST_JSON_ON_NULL);
    bool is_object = function == SQL_JSON_OBJECT || function == SQL_JSON_OBJECTAGG;
    bool omits_nulls = on_null ? on_null == AST_JSON_ABSENT : !is_object;
    bool is_unique = sql_json_choice(call->clauses, AST_JSON_UNIQUE) == AST_JSON_WITH;
    return (is_object ? JSON_MAKES_OBJECT : 0) | (omits_nulls ? JSON_OMITS_NULLS : 0) |
           (is_unique ? JSON_NEEDS_UNIQUE : 0);
}

static uint32_t imply_type(struct expr *const *items, uint32_t count)
{
    for (uint32_t i = 0; i < count; i++)
        if (items[i]->type == TYPE_JSONB)
            return TYPE_JSONB;
    return TYPE_JSON;
}

static int bind_container(struct binder *b, struct scope *s, const struct ast_func_call *call,
                          struct expr **out, struct err *err)
{
    struct expr **items =
        arena_array(b->arena, struct expr *, 2 * (size_t)ast_count(call->args) + 1);
    struct json_result result;
    int32_t flags = read_flags(call);
    uint32_t count = 0;
    for (uint32_t i = 0; i < ast_count(call->args); i++) {
        const struct ast_node *arg = call->args->items[i];
        if (((flags & JSON_MAKES_OBJECT) &&
             bind_sql_json_value(b, s, ast_to(json_argument, arg)->key, &items[count++], err)) ||
            bind_sql_json_value(b, s, arg, &items[count++], err))
            return err->code;
    }
    if (find_result(b, call, imply_type(items, count), &result, err))
        return err->code;
    *out = bind_sql_json_container(b, flags | (result.base == TYPE_JSONB ? JSON_BECOMES_BINARY : 0),
                                   items, count);
    /* PostgreSQL allows no array here in an index, so it could not restore such a dump. */
    for (uint32_t i = 0; i < count; i++)
        if (array_element_type(items[i]->type))
            (*out)->func = FN_CAIRN_JSON_CONSTRUCT_STABLE;
    return convert_result(b, &result, out, err);
}

/* Binds JSON_ARRAYAGG or JSON_OBJECTAGG as one of the forms of json_agg and json_object_agg. */
static int bind_json_aggregate(struct binder *b, struct scope *s, const struct ast_func_call *call,
                               struct expr **out, struct err *err)
{
    struct ast_func_call *plain = arena_memdup(b->arena, call, sizeof *call);
    struct ast_node *arg = call->args->items[0];
    struct json_result result;
    int32_t flags = read_flags(call);
    plain->name = ast_name_list(b->arena, "pg_catalog",
                                arena_printf(b->arena, "json%s_agg%s%s",
                                             flags & JSON_MAKES_OBJECT ? "_object" : "",
                                             flags & JSON_NEEDS_UNIQUE ? "_unique" : "",
                                             flags & JSON_OMITS_NULLS ? "_strict" : ""));
    b->unresolved = NULL; /* An aggregate must see what its arguments refer to. */
    plain->form = AST_FORM_CALL;
    plain->args = flags & JSON_MAKES_OBJECT
                      ? ast_list_add(b->arena, NULL, ast_to(json_argument, arg)->key)
                      : NULL;
    struct ast_json_argument *value =
        ast_new(b->arena, json_argument); /* It makes a literal text. */
    value->value = arg;
    plain->args = ast_list_add(b->arena, plain->args, value);
    if (b->bind_call(b, s, plain, out, err))
        return err->code;
    const struct expr *aggregate = *out;
    while (aggregate->op == EXPR_OUTER)
        aggregate = aggregate->extra;
    if (find_result(b, call, imply_type(aggregate->args, aggregate->n_args), &result, err))
        return err->code;
    return convert_result(b, &result, out, err);
}

static int bind_array_of_query(struct binder *b, struct scope *s, const struct ast_func_call *call,
                               struct expr **out, struct err *err)
{
    static const char sql[] =
        "(SELECT pg_catalog.json_arrayagg(\"\x03q\".a) FROM (SELECT) \"\x03q\"(a))";
    struct ast_node *tree;
    if (parse_expression(sql, sizeof sql - 1, b->arena, &tree, err))
        return err->code;
    struct ast_select_stmt *select = ast_to(select_stmt, ast_to(sub_link, tree)->query);
    ast_to(range_subselect, select->from->items[0])->query = call->args->items[0];
    ast_to(func_call, ast_to(res_target, select->targets->items[0])->val)->clauses = call->clauses;
    if (b->bind_expr(b, s, tree, out, err))
        return err->code;
    /* The subquery in FROM is the last relation that was bound. */
    if (b->rels[b->n_rels - 1]->n_visible != 1)
        return err_set(err, ERR_SYNTAX_ERROR, "subquery must return only one column");
    return 0;
}

/* Binds JSON, JSON_SCALAR or JSON_SERIALIZE. */
static int bind_json_conversion(struct binder *b, struct scope *s, const struct ast_func_call *call,
                                struct expr **out, struct err *err)
{
    enum sql_json_function function = sql_json_called(call);
    bool needs_unique = read_flags(call) & JSON_NEEDS_UNIQUE;
    struct json_result result;
    if (bind_sql_json_value(b, s, call->args->items[0], out, err))
        return err->code;
    if (function == SQL_JSON_SCALAR) {
        *out = bind_sql_json_container(b, JSON_MAKES_SCALAR, out, 1);
        return 0;
    }
    if (!is_string((*out)->type) && !is_json((*out)->type))
        return err_set(err, ERR_DATATYPE_MISMATCH, "cannot use non-string types with %s clause",
                       needs_unique ? "WITH UNIQUE KEYS" : "implicit FORMAT JSON");
    if (read_as(b, out, TYPE_JSON, err) || find_result(b, call, TYPE_TEXT, &result, err))
        return err->code;
    if (needs_unique)
        *out = expr_call(b->arena, FN_CAIRN_JSON_UNIQUE, TYPE_JSON, out, 1);
    if (function == SQL_JSON_PARSE)
        return 0;
    if (is_string(result.base))
        return convert_result(b, &result, out, err);
    err_set(err, ERR_DATATYPE_MISMATCH,
            "cannot use type %s in RETURNING clause of JSON_SERIALIZE()",
            type_name(result.declared, b->arena));
    return err_hint(err, "Try returning a string type or bytea.");
}

int bind_sql_json_test(struct binder *b, struct scope *s, const struct ast_json_test *test,
                       struct expr **out, struct err *err)
{
    int32_t kinds = test->kind == AST_JSON_SCALAR   ? (1 << JSON_ARRAY) - 1
                    : test->kind == AST_JSON_ARRAY  ? 1 << JSON_ARRAY
                    : test->kind == AST_JSON_OBJECT ? 1 << JSON_OBJECT
                                                    : INT32_MAX;
    struct expr *args[] = {NULL, bind_sql_json_int(b, kinds),
                           expr_const_bool(b->arena, test->has_unique_keys)};
    if (b->bind_expr(b, s, test->arg, args, err))
        return err->code;
    if (!is_string(args[0]->type) && !is_json(args[0]->type))
        return err_set(err, ERR_DATATYPE_MISMATCH, "cannot use type %s in IS JSON predicate",
                       type_name(args[0]->type, b->arena));
    if (read_as(b, args, TYPE_TEXT, err))
        return err->code;
    *out = expr_call(b->arena, FN_CAIRN_IS_JSON, TYPE_BOOL, args, 3);
    return 0;
}

/* ---- dispatch ---- */

static int bind_standard_call(struct binder *b, struct scope *s, const struct ast_func_call *call,
                              struct expr **out, struct err *err)
{
    switch (sql_json_called(call)) {
    case SQL_JSON_OBJECT:
    case SQL_JSON_ARRAY:
        return call->args && ast_is(select_stmt, call->args->items[0])
                   ? bind_array_of_query(b, s, call, out, err)
                   : bind_container(b, s, call, out, err);
    case SQL_JSON_OBJECTAGG:
    case SQL_JSON_ARRAYAGG:
        return bind_json_aggregate(b, s, call, out, err);
    case SQL_JSON_EXISTS:
    case SQL_JSON_VALUE:
    case SQL_JSON_QUERY:
        return bind_json_query(b, s, call, out, err);
    case SQL_JSON_TABLE:
        return err_set(err, ERR_SYNTAX_ERROR, "JSON_TABLE must be an item of FROM by itself");
    default:
        return bind_json_conversion(b, s, call, out, err);
    }
}

/* Adds a clause in its place, unless the call has one of that kind. */
static void show_clause(struct binder *b, struct ast_func_call *call, struct ast_json_clause clause)
{
    if (sql_json_clause(call->clauses, clause.kind))
        return;
    clause.node.tag = AST_json_clause;
    struct ast_list *list = call->clauses = ast_list_add(b->arena, call->clauses, NULL);
    uint32_t at = list->count - 1;
    for (; at && ast_to(json_clause, list->items[at - 1])->kind > clause.kind; at--)
        list->items[at] = list->items[at - 1];
    list->items[at] = arena_memdup(b->arena, &clause, sizeof clause);
}

/* The canonical form has the clauses that PostgreSQL prints even if they were not written. */
static void show_defaults(struct binder *b, struct ast_func_call *call, uint32_t result)
{
    enum sql_json_function function = sql_json_called(call);
    struct ast_type_name *type = ast_new(b->arena, type_name);
    type->names = ast_name_list(b->arena, NULL, type_info(result)->name);
    call->form = AST_FORM_JSON;
    if (function != SQL_JSON_PARSE && function != SQL_JSON_SCALAR && function != SQL_JSON_EXISTS)
        show_clause(b, call, (struct ast_json_clause){.kind = AST_JSON_RETURNING, .type = type});
    if (function != SQL_JSON_QUERY)
        return;
    show_clause(b, call,
                (struct ast_json_clause){.kind = AST_JSON_WRAPPER, .choice = AST_JSON_WITHOUT});
    show_clause(b, call,
                (struct ast_json_clause){.kind = AST_JSON_QUOTES, .choice = AST_JSON_KEEP});
}

/* Stored text names the functions and range types of users by their OIDs. */
static bool may_be_users(struct binder *b, const struct ast_func_call *call)
{
    const char *name = ast_string_at(call->name, 0);
    return call->name->count == 1 && !b->view_depth &&
           (bind_find_routines(b, NULL, name) || catalog_type_named(b->view, NULL, name));
}

int bind_sql_json_call(struct binder *b, struct scope *s, const struct ast_func_call *call,
                       struct expr **out, struct err *err)
{
    enum sql_json_function function = sql_json_called(call);
    bool is_plain = call->form != AST_FORM_JSON, has_misfit = sql_json_find_misfit(call);
    if (is_plain && has_misfit)
        return b->bind_call(b, s, call, out, err);
    /* json(x) is a cast if there is one. */
    if (is_plain && (function == SQL_JSON_PARSE || may_be_users(b, call))) {
        int rc = b->bind_call(b, s, call, out, err);
        if (rc != ERR_UNDEFINED_FUNCTION || b->unresolved != call->args ||
            (function == SQL_JSON_PARSE && b->unresolved_args[0]->type != TYPE_BYTEA))
            return rc;
        err_clear(err);
    }
    int rc = has_misfit ? err_set(err, ERR_SYNTAX_ERROR,
                                  "%s does not allow this FILTER, OVER or WITHIN GROUP clause",
                                  sql_json_title(function))
                        : bind_standard_call(b, s, call, out, err);
    b->unresolved = NULL;
    if (rc)
        return err->position ? rc : bind_error(b, &call->node, err);
    if (b->trace)
        show_defaults(b, (struct ast_func_call *)call, (*out)->type);
    return 0;
}
