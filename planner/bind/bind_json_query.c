/* bind_json_query.c: binds JSON_EXISTS, JSON_VALUE, JSON_QUERY and JSON_TABLE. */
#include <stdio.h>
#include <string.h>

#include "base/json/json.h"
#include "base/runtime/compute.h"
#include "planner/bind/bind_sql_json.h"
#include "planner/bind/coerce_user.h"
#include "planner/bind/collate.h"
#include "types/func/func_oid.h"
#include "types/func/json/json_path_zone.h"
#include "types/func/json/json_query.h"
#include "types/type/array.h"
#include "types/type/collator_tag.h"

enum { ARG_DOCUMENT, ARG_PATH, ARG_VARIABLES, ARG_VARIABLE_TYPES, ARG_QUERIES, ARG_COUNT };

struct bound_query {
    struct json_query query;
    struct json_result result;
    struct expr *defaults[JSON_OUTCOME_ERROR + 1]; /* The DEFAULT of each outcome, or NULL. */
    const char *path;                              /* Only the parts of a table have it. */
    /* The variables that are dates or times, as alternating names and values. */
    struct expr **times;
    uint32_t time_count;
};

static struct expr *make_bytes(struct binder *b, uint32_t type, const void *data, size_t len)
{
    struct datum value = datum_bytes(arena_memdup(b->arena, data, len), (uint32_t)len);
    return expr_const(b->arena, type, -1, &value);
}

static struct expr *make_text(struct binder *b, const char *text)
{
    return make_bytes(b, TYPE_TEXT, text, strlen(text));
}

/* ---- arguments ---- */

static int make_object(struct binder *b, struct expr *const *items, uint32_t count,
                       struct expr **out, struct err *err)
{
    return coerce_to(b, bind_sql_json_container(b, JSON_MAKES_OBJECT, items, count), TYPE_JSONB, -1,
                     COERCE_EXPLICIT, out, err);
}

/* Only the first variable of a name counts. */
static bool is_shadowed(const struct ast_list *list, uint32_t at)
{
    const char *name = ast_to(json_argument, list->items[at])->name;
    for (uint32_t i = 0; i < at && !compute_over(1); i++)
        if (strcmp(ast_to(json_argument, list->items[i])->name, name) == 0)
            return true;
    return false;
}

static int bind_variables(struct binder *b, struct scope *s, const struct ast_list *list,
                          struct bound_query *bound, struct expr **args, struct err *err)
{
    struct expr **values = arena_array(b->arena, struct expr *, 2 * (size_t)ast_count(list) + 1);
    struct expr **types = arena_array(b->arena, struct expr *, 2 * (size_t)ast_count(list) + 1);
    uint32_t value_count = 0, type_count = 0;
    bound->times = arena_array(b->arena, struct expr *, 2 * (size_t)ast_count(list) + 1);
    for (uint32_t i = 0; i < ast_count(list); i++) {
        const char *name = ast_to(json_argument, list->items[i])->name;
        struct expr *value;
        if (bind_sql_json_value(b, s, list->items[i], &value, err))
            return err->code;
        if (is_shadowed(list, i))
            continue;
        values[value_count++] = make_text(b, name);
        values[value_count++] = value;
        if (type_info(value->type)->category == 'D') {
            bound->times[bound->time_count++] = make_text(b, name);
            bound->times[bound->time_count++] = value;
            types[type_count++] = make_text(b, name);
            types[type_count++] = make_text(b, type_info(value->type)->name);
        } else if (value->type == TYPE_FLOAT4 || value->type == TYPE_FLOAT8 ||
                   value->type == TYPE_NUMERIC) {
            types[type_count++] = make_text(b, name);
            types[type_count++] = make_text(b, "numeric");
        }
    }
    int rc = make_object(b, values, value_count, &args[ARG_VARIABLES], err);
    return rc ? rc : make_object(b, types, type_count, &args[ARG_VARIABLE_TYPES], err);
}

/* Binds all arguments except ARG_QUERIES. */
static int bind_inputs(struct binder *b, struct scope *s, const struct ast_func_call *call,
                       struct bound_query *bound, struct expr **args, struct err *err)
{
    const struct ast_json_clause *passing = sql_json_clause(call->clauses, AST_JSON_PASSING);
    struct ast_node *written = call->args->items[1];
    struct expr *path;
    if (bind_sql_json_value(b, s, call->args->items[0], &args[ARG_DOCUMENT], err) ||
        coerce_to(b, args[ARG_DOCUMENT], TYPE_JSONB, -1, COERCE_EXPLICIT, &args[ARG_DOCUMENT],
                  err) ||
        bind_sql_json_argument(b, s, written, &path, err))
        return err->code;
    if (!coerce_possible(path->type, TYPE_JSONPATH, COERCE_EXPLICIT))
        return err_set(err, ERR_DATATYPE_MISMATCH,
                       "JSON path expression must be of type jsonpath, not of type %s",
                       type_name(path->type, b->arena));
    if (coerce_to(b, path, TYPE_JSONPATH, -1, COERCE_EXPLICIT, &path, err))
        return err->code;
    if (b->trace && ast_is(a_const, written) && path->op == EXPR_CONST && !path->value.null)
        ast_to(a_const, written)->text = arena_strndup(
            b->arena, (const char *)view_data(&path->value.u.bytes), path->value.u.bytes.len);
    args[ARG_PATH] = path;
    return bind_variables(b, s, passing ? passing->items : NULL, bound, args, err);
}

/* ---- clauses ---- */

static int bind_fallback(struct binder *b, struct scope *s, const struct ast_node *node,
                         const struct json_result *result, struct expr **out, struct err *err)
{
    struct expr *e;
    if (b->bind_expr(b, s, node, &e, err))
        return err->code;
    uint32_t traits = expr_traits(e);
    bool is_string =
        type_info(result->base)->category == 'S' || type_info(result->base)->category == 'V';
    if (e->op == EXPR_COLUMN || (traits & (EXPR_HAS_AGG | EXPR_HAS_WINDOW | EXPR_HAS_SUBQUERY)))
        err_set(err, ERR_DATATYPE_MISMATCH,
                "can only specify a constant, non-aggregate function, or operator expression for "
                "DEFAULT");
    else if (traits & EXPR_HAS_COLUMN)
        err_set(err, ERR_DATATYPE_MISMATCH,
                "DEFAULT expression must not contain column references");
    else if (traits & EXPR_HAS_SRF)
        err_set(err, ERR_DATATYPE_MISMATCH, "DEFAULT expression must not return a set");
    else
        return coerce_to(b, e, result->declared, result->typmod,
                         is_string ? COERCE_ASSIGNMENT : COERCE_EXPLICIT, out, err);
    return bind_error(b, node, err);
}

static int bind_behavior(struct binder *b, struct scope *s, const struct ast_json_clause *clause,
                         struct bound_query *bound, struct err *err)
{
    enum {
        EXISTS = 1 << JSON_QUERY_EXISTS,
        SCALAR = 1 << JSON_QUERY_SCALAR,
        ITEMS = 1 << JSON_QUERY_ITEMS,
        ROWS = 1 << JSON_QUERY_ROWS
    };
    static const struct {
        uint8_t behavior, kinds;
    } choices[] = {
        [AST_JSON_NULL] = {JSON_GIVES_NULL, SCALAR | ITEMS},
        [AST_JSON_ERROR] = {JSON_GIVES_ERROR, EXISTS | SCALAR | ITEMS | ROWS},
        [AST_JSON_TRUE] = {JSON_GIVES_TRUE, EXISTS},
        [AST_JSON_FALSE] = {JSON_GIVES_FALSE, EXISTS},
        [AST_JSON_UNKNOWN] = {JSON_GIVES_NULL, EXISTS},
        [AST_JSON_EMPTY_ARRAY] = {JSON_GIVES_ARRAY, ITEMS | ROWS},
        [AST_JSON_EMPTY_OBJECT] = {JSON_GIVES_OBJECT, ITEMS},
        [AST_JSON_DEFAULT] = {JSON_GIVES_DEFAULT, SCALAR | ITEMS},
    };
    static const char *const allowed[] = {
        [JSON_QUERY_EXISTS] = "ERROR, TRUE, FALSE, or UNKNOWN",
        [JSON_QUERY_SCALAR] = "ERROR, NULL, or DEFAULT expression",
        [JSON_QUERY_ITEMS] = "ERROR, NULL, EMPTY ARRAY, EMPTY OBJECT, or DEFAULT expression",
        [JSON_QUERY_ROWS] = "EMPTY [ ARRAY ] or ERROR",
    };
    struct json_query *q = &bound->query;
    if (!clause)
        return 0;
    bool is_empty = clause->kind == AST_JSON_ON_EMPTY;
    if (!(choices[clause->choice].kinds >> q->kind & 1)) {
        err_set(err, ERR_SYNTAX_ERROR, "invalid ON %s behavior", is_empty ? "EMPTY" : "ERROR");
        err_detail(err, "Only %s is allowed here.", allowed[q->kind]);
        return bind_error(b, &clause->node, err);
    }
    *(is_empty ? &q->on_empty : &q->on_error) = choices[clause->choice].behavior;
    struct expr **value = &bound->defaults[is_empty ? JSON_OUTCOME_EMPTY : JSON_OUTCOME_ERROR];
    return clause->value ? bind_fallback(b, s, clause->value, &bound->result, value, err) : 0;
}

/* Completes `bound`, which has its kind and its result. */
static int bind_clauses(struct binder *b, struct scope *s, const struct ast_list *clauses,
                        struct bound_query *bound, struct err *err)
{
    enum ast_json_choice wrapper = sql_json_choice(clauses, AST_JSON_WRAPPER);
    struct json_query *q = &bound->query;
    q->type = bound->result.base;
    q->typmod = bound->result.typmod;
    q->domain = bound->result.declared == q->type ? 0 : bound->result.declared;
    q->wrapper = wrapper == AST_JSON_WITH          ? JSON_WRAPS_ALWAYS
                 : wrapper == AST_JSON_CONDITIONAL ? JSON_WRAPS_SEVERAL
                                                   : JSON_WRAPS_NEVER;
    q->omits_quotes = sql_json_choice(clauses, AST_JSON_QUOTES) == AST_JSON_OMIT;
    q->on_error = q->kind == JSON_QUERY_EXISTS ? JSON_GIVES_FALSE : JSON_GIVES_NULL;
    if (q->wrapper && q->omits_quotes)
        return err_set(err, ERR_SYNTAX_ERROR,
                       "SQL/JSON QUOTES behavior must not be specified when WITH WRAPPER is used");
    int rc = bind_behavior(b, s, sql_json_clause(clauses, AST_JSON_ON_EMPTY), bound, err);
    return rc ? rc : bind_behavior(b, s, sql_json_clause(clauses, AST_JSON_ON_ERROR), bound, err);
}

/* ---- results ---- */

static struct expr *make_field(struct binder *b, const struct expr *record, uint32_t index,
                               uint32_t type, int32_t typmod)
{
    struct expr *field = expr_new(b->arena, EXPR_FIELD, type, typmod, 1);
    field->args[0] = expr_clone(b->arena, record);
    field->index = index;
    return field;
}

/* Returns the value of the query at `index` of a record of outcomes and values, or its DEFAULT. */
static struct expr *choose_value(struct binder *b, const struct bound_query *bound,
                                 const struct expr *record, uint32_t index)
{
    const struct json_query *q = &bound->query;
    struct expr *value = make_field(b, record, 2 * index + 1, q->type, q->typmod);
    for (int32_t outcome = JSON_OUTCOME_EMPTY; outcome <= JSON_OUTCOME_ERROR; outcome++) {
        if (!bound->defaults[outcome])
            continue;
        struct expr *choice = expr_new(b->arena, EXPR_CASE, q->type, q->typmod, 3);
        choice->args[0] = expr_oper(b->arena, oper_exact("=", TYPE_INT4, TYPE_INT4),
                                    make_field(b, record, 2 * index, TYPE_INT4, -1),
                                    bind_sql_json_int(b, outcome));
        choice->args[1] = bound->defaults[outcome];
        choice->args[2] = value;
        value = choice;
    }
    return value;
}

static uint32_t find_time_type(void *bound_query, const char *name, uint32_t len)
{
    const struct bound_query *bound = bound_query;
    struct datum wanted = datum_bytes(name, len);
    for (uint32_t i = bound->time_count; i > 0; i -= 2)
        if (view_equal(&bound->times[i - 2]->value.u.bytes, &wanted.u.bytes))
            return bound->times[i - 1]->type;
    return 0;
}

/* Dates and times can depend on the session, whether the path or the result type reads them. */
static bool is_immutable(struct binder *b, struct bound_query *bound, const struct expr *path)
{
    const struct json_query *q = &bound->query;
    uint32_t type = array_element_type(q->type) ? array_element_type(q->type) : q->type;
    const struct func_info *input = func_info(type_info(type)->in);
    if (q->domain || !input || input->volatility != 'i' || path->op != EXPR_CONST)
        return false;
    const struct bytes_view *text = &path->value.u.bytes;
    struct jsonpath parsed;
    struct err ignored;
    if (path->value.null)
        return true;
    /* JSON_VALUE prints a date in the session's style. */
    if (q->kind == JSON_QUERY_SCALAR &&
        (bound->time_count ||
         memmem(view_data(text), text->len, ".datetime(", strlen(".datetime("))))
        return false;
    return !jsonpath_parse((const char *)view_data(text), text->len, b->arena, &parsed, &ignored) &&
           !json_path_uses_zone(&parsed, find_time_type, bound);
}

int bind_json_query(struct binder *b, struct scope *s, const struct ast_func_call *call,
                    struct expr **out, struct err *err)
{
    static const uint32_t implied[] = {[JSON_QUERY_EXISTS] = TYPE_BOOL,
                                       [JSON_QUERY_SCALAR] = TYPE_TEXT,
                                       [JSON_QUERY_ITEMS] = TYPE_JSONB};
    const struct ast_json_clause *returning = sql_json_clause(call->clauses, AST_JSON_RETURNING);
    enum sql_json_function function = sql_json_called(call);
    struct bound_query bound = {0};
    struct json_query *q = &bound.query;
    struct expr *args[ARG_COUNT] = {0};
    q->kind = function == SQL_JSON_EXISTS  ? JSON_QUERY_EXISTS
              : function == SQL_JSON_VALUE ? JSON_QUERY_SCALAR
                                           : JSON_QUERY_ITEMS;
    if (function == SQL_JSON_VALUE && sql_json_clause(call->clauses, AST_JSON_FORMAT))
        return err_set(err, ERR_SYNTAX_ERROR,
                       "cannot specify FORMAT JSON in RETURNING clause of JSON_VALUE()");
    if (bind_inputs(b, s, call, &bound, args, err) || bug_if(!args[ARG_PATH], err) ||
        bind_sql_json_result(b, returning ? returning->type : NULL, implied[q->kind], call->clauses,
                             &bound.result, err) ||
        bind_clauses(b, s, call->clauses, &bound, err))
        return err->code;
    args[ARG_QUERIES] = make_bytes(b, TYPE_BYTEA, q, sizeof *q);
    uint32_t func =
        is_immutable(b, &bound, args[ARG_PATH]) ? FN_CAIRN_JSON_QUERY : FN_CAIRN_JSON_QUERY_STABLE;
    if (json_query_has_default(q)) {
        struct expr *record = expr_new(b->arena, EXPR_BOUND, TYPE_RECORD, -1, 0);
        *out = expr_new(b->arena, EXPR_LET, q->type, q->typmod, 2);
        (*out)->index = record->index = EXPR_LET_CASE;
        (*out)->args[0] = expr_call(b->arena, func, TYPE_RECORD, args, ARG_COUNT);
        (*out)->args[1] = choose_value(b, &bound, record, 0);
    } else {
        *out = expr_call(b->arena, func, q->type, args, ARG_COUNT);
        (*out)->typmod = q->typmod;
    }
    /* The kernel does not see a null document, which a domain may forbid. */
    return q->domain ? coerce_domain(b, *out, q->domain, COERCE_ASSIGNMENT, out, err) : 0;
}

/* ---- JSON_TABLE ---- */

/* A row has two fields for each part. */
enum { TABLE_PARTS_MAX = 800, TABLE_DEPTH_MAX = 32 };

struct table {
    struct binder *b;
    struct scope scope;
    struct bound_query *parts;
    uint32_t count, capacity;
    struct ast_list *names;
    uint8_t on_error;
};

static int add_part(struct table *t, const char *name, const struct bound_query *part,
                    struct err *err)
{
    struct binder *b = t->b;
    struct datum checked;
    if (t->count == TABLE_PARTS_MAX)
        return err_set(err, ERR_TOO_MANY_COLUMNS,
                       "JSON_TABLE can have at most %d columns and paths", TABLE_PARTS_MAX);
    for (uint32_t i = 0; name && i < ast_count(t->names); i++)
        if (strcmp(ast_string_at(t->names, i), name) == 0)
            return err_set(err, ERR_DUPLICATE_ALIAS, "duplicate JSON_TABLE column or path name: %s",
                           name);
    if (name)
        t->names = ast_list_add(b->arena, t->names, ast_new_string(b->arena, name));
    t->parts = bind_grow(b, t->parts, t->count, &t->capacity, sizeof *part);
    t->parts[t->count] = *part;
    t->parts[t->count++].query.path_bytes = (uint32_t)strlen(part->path);
    return type_in(b->opt->env, TYPE_JSONPATH, -1, part->path, strlen(part->path), b->arena,
                   &checked, err);
}

static enum json_query_kind find_kind(const struct ast_json_column *column, uint32_t type)
{
    const struct ast_list *clauses = column->clauses;
    if (!column->type)
        return JSON_QUERY_ORDINALITY;
    if (sql_json_clause(clauses, AST_JSON_EXISTS))
        return JSON_QUERY_EXISTS;
    bool is_formatted = sql_json_clause(clauses, AST_JSON_FORMAT) ||
                        sql_json_clause(clauses, AST_JSON_WRAPPER) ||
                        sql_json_clause(clauses, AST_JSON_QUOTES);
    bool is_structured =
        type == TYPE_JSON || type == TYPE_JSONB || array_element_type(type) || type_is_record(type);
    return is_formatted || is_structured ? JSON_QUERY_ITEMS : JSON_QUERY_SCALAR;
}

static int add_column(struct table *t, const struct ast_json_column *column, struct err *err)
{
    const struct ast_json_clause *path = sql_json_clause(column->clauses, AST_JSON_PATH);
    struct bound_query part = {0};
    struct buf key = {0};
    json_put_string(column->name, strlen(column->name), &key);
    part.path = path ? path->text : arena_printf(t->b->arena, "$.%s", buf_text(&key));
    buf_done(&key);
    (void)snprintf(part.query.column, sizeof part.query.column, "%s", column->name);
    if (bind_sql_json_result(t->b, column->type, TYPE_INT4, column->clauses, &part.result, err))
        return err->code;
    part.query.kind = find_kind(column, part.result.base);
    int rc = bind_clauses(t->b, &t->scope, column->clauses, &part, err);
    return rc ? rc : add_part(t, column->name, &part, err);
}

static int add_path(struct table *t, const char *path, const struct ast_list *clauses,
                    uint32_t depth, struct err *err)
{
    const struct ast_json_clause *name = sql_json_clause(clauses, AST_JSON_AS);
    const struct ast_list *columns = sql_json_clause(clauses, AST_JSON_COLUMNS)->items;
    struct bound_query part = {
        .query = {.kind = JSON_QUERY_ROWS, .type = TYPE_INT4, .on_error = t->on_error},
        .path = path};
    uint32_t at = t->count, ordinality_count = 0;
    if (depth > TABLE_DEPTH_MAX)
        return err_set(err, ERR_STATEMENT_TOO_COMPLEX,
                       "the paths of JSON_TABLE are nested more than %d levels deep",
                       TABLE_DEPTH_MAX);
    int rc = add_part(t, name ? name->text : NULL, &part, err);
    for (uint32_t i = 0; !rc && i < columns->count; i++) {
        const struct ast_json_column *column = ast_to(json_column, columns->items[i]);
        if (column->name && !column->type && ordinality_count++)
            return err_set(err, ERR_SYNTAX_ERROR, "only one FOR ORDINALITY column is allowed");
        rc = column->name ? add_column(t, column, err) : 0;
    }
    for (uint32_t i = 0; !rc && i < columns->count; i++) {
        const struct ast_json_column *column = ast_to(json_column, columns->items[i]);
        rc = column->name ? 0 : add_path(t, column->nested_path, column->clauses, depth + 1, err);
    }
    if (!rc)
        t->parts[at].query.end = t->count;
    return rc;
}

static struct rel *make_rows(const struct table *t, struct expr **args)
{
    struct buf queries = {0}, tag = {0};
    const char *rules = collate_regex_rules(t->b, COLLATION_DEFAULT);
    if (rules)
        collator_tag_put(&tag, rules);
    for (uint32_t i = 0; i < t->count; i++) {
        t->parts[i].query.path_bytes += (uint32_t)tag.len;
        buf_put(&queries, &t->parts[i].query, sizeof(struct json_query));
        buf_put(&queries, buf_text(&tag), tag.len);
        buf_put_text(&queries, t->parts[i].path);
    }
    args[ARG_QUERIES] = make_bytes(t->b, TYPE_BYTEA, queries.data, queries.len);
    buf_done(&queries);
    buf_done(&tag);
    struct rel *rows = bind_new_rel(t->b, REL_FUNCTION, "json_table");
    rows->func = FN_CAIRN_JSON_TABLE;
    rows->args = args;
    rows->n_args = ARG_COUNT;
    rows->n_columns = rows->n_visible = 1;
    rows->columns = arena_new(t->b->arena, struct rel_column);
    *rows->columns = (struct rel_column){.name = "row", .type = TYPE_RECORD, .typmod = -1};
    return rows;
}

int bind_json_table(struct binder *b, struct scope *s, const struct ast_func_call *call,
                    struct query **out, struct err *err)
{
    struct query *q = *out = arena_new(b->arena, struct query);
    struct table t = {.b = b, .scope = {.parent = s, .query = q, .clause = CLAUSE_FROM_FUNCTION}};
    struct bound_query whole = {.query.kind = JSON_QUERY_ROWS};
    struct expr **args = arena_array(b->arena, struct expr *, ARG_COUNT);
    const struct ast_a_const *path = ast_to(a_const, call->args->items[1]);
    if (!ast_is(a_const, path) || path->kind != AST_CONST_STRING)
        return err_set(err, ERR_FEATURE_NOT_SUPPORTED,
                       "only string constants are supported in JSON_TABLE path specification");
    if (bind_clauses(b, &t.scope, call->clauses, &whole, err) ||
        bind_inputs(b, &t.scope, call, &whole, args, err))
        return err->code;
    if (t.scope.has_srf)
        return err_set(err, ERR_FEATURE_NOT_SUPPORTED,
                       "set-returning functions must appear at top level of FROM");
    t.on_error = whole.query.on_error;
    if (add_path(&t, path->text, call->clauses, 0, err))
        return err->code;
    struct rel *rows = make_rows(&t, args);
    q->from = bind_leaf(b, rows);
    q->targets = arena_array(b->arena, struct target, t.count);
    for (uint32_t i = 0; i < t.count; i++) {
        const struct bound_query *part = &t.parts[i];
        if (part->query.kind == JSON_QUERY_ROWS)
            continue;
        struct expr *value = bind_as_domain(
            b, choose_value(b, part, rel_column_expr(b, rows, 0), i), part->query.domain);
        q->targets[q->n_targets++] = (struct target){.name = part->query.column, .expr = value};
        if (collate_expr(b, value, err))
            return err->code;
    }
    return 0;
}
