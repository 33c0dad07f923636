/* bind_json.c: binds json_to_record, json_populate_recordset and related functions, which turn JSON
 * objects into rows.
 *
 * Each call is rewritten as a query that extracts the columns from the object, or from each object
 * of an array.
 */
#include <string.h>

#include "base/cluster_version.h"
#include "planner/bind/bind_type.h"
#include "planner/bind/bind_version.h"
#include "planner/bind/binder.h"
#include "planner/catalog/catalog_extension.h"
#include "planner/catalog/catalog_type.h"
#include "types/type/array.h"
#include "types/type/scalar/text.h"
#include "types/type/user_type.h"

struct member {
    const char *name;
    uint32_t type;
    int32_t typmod;
    /* The column's domain (or array of a domain) over `type`, or 0 if it has none. */
    uint32_t domain;
};

struct json_record {
    const char *prefix; /* The prefix of the function's name: "json" or "jsonb". */
    bool set;
    struct ast_node *arg;
    struct member *members;
    uint32_t n;
    uint32_t row_type; /* The composite type of the rows of a set, used instead of `members`. */
};

static void put_type(const struct binder *b, uint32_t type, int32_t typmod, struct buf *sql)
{
    const struct cat_object *extension = catalog_extension(b->view, type);
    const char *schema =
        extension ? catalog_view_namespace_name(b->view, extension->namespace_oid) : NULL;
    if (schema) {
        text_quote_ident(schema, strlen(schema), sql);
        buf_put_u8(sql, '.');
    }
    type_format(type, typmod, sql);
}

/* Appends SQL that converts `text` to the type as the type's input function would. A string that is
 * too long raises an error, whereas an explicit cast would truncate it. */
static void put_value(const struct binder *b, const char *text, uint32_t type, int32_t typmod,
                      struct buf *sql)
{
    const char *name = type == TYPE_VARCHAR ? "varchar" : "bpchar";
    if (type == TYPE_NAME || type == TYPE_NAME_ARRAY) {
        /* The null has the type's collation "C", which wins over that of the text. */
        const char *cast = type == TYPE_NAME ? "pg_catalog.name" : "pg_catalog.name[]";
        buf_printf(sql, "COALESCE((%s)::%s, NULL::%s)", text, cast, cast);
        return;
    }

    if (typmod >= 0 && (type == TYPE_VARCHAR || type == TYPE_BPCHAR))
        buf_printf(sql, "pg_catalog.%s((%s)::pg_catalog.%s, %d, false)", name, text, name, typmod);
    else
        buf_printf(sql, "(%s)", text);
    buf_put_text(sql, "::");
    put_type(b, type, typmod, sql);
}

/* Appends SQL that converts a JSON array to an SQL array. Only one with more than two dimensions
 * passes through jsonb, which normalizes the text of numbers and objects. */
static void put_array(const struct binder *b, const char *prefix, const char *value, uint32_t type,
                      int32_t typmod, struct buf *sql)
{
    uint32_t item = array_element_type(type);
    const char *text = item == TYPE_JSON || item == TYPE_JSONB ? "" : "_text";
    buf_printf(sql,
               "CASE WHEN pg_catalog.%s_typeof(%s -> 0 -> 0) = 'array' "
               "THEN JSON_QUERY(%s::pg_catalog.jsonb, '$' RETURNING ",
               prefix, value, value);
    put_type(b, type, typmod, sql);
    buf_put_text(sql, " ERROR ON ERROR)");

    buf_printf(sql, " WHEN pg_catalog.%s_typeof(%s -> 0) = 'array' THEN ARRAY(SELECT ARRAY(SELECT ",
               prefix, value);
    put_value(b, "j", item, typmod, sql);
    buf_printf(
        sql,
        " FROM pg_catalog.%s_array_elements%s(i) AS j) FROM pg_catalog.%s_array_elements(%s) "
        "AS i) ELSE ARRAY(SELECT ",
        prefix, text, prefix, value);
    put_value(b, "i", item, typmod, sql);
    buf_printf(sql, " FROM pg_catalog.%s_array_elements%s(%s) AS i) END", prefix, text, value);
}

static void put_member(struct binder *b, const struct member *m, const char *object,
                       const char *prefix, struct buf *sql)
{
    struct buf name = {0};
    text_quote_literal(m->name, strlen(m->name), &name);
    const char *key = buf_text(&name);
    const char *value = arena_printf(b->arena, "(%s -> %s)", object, key),
               *text = arena_printf(b->arena, "%s ->> %s", object, key);
    if (type_info(m->type) && array_element_type(m->type)) {
        buf_printf(sql, "CASE WHEN pg_catalog.%s_typeof(%s) = 'array' THEN ", prefix, value);
        put_array(b, prefix, value, m->type, m->typmod, sql);
        buf_put_text(sql, " ELSE ");
        put_value(b, text, m->type, m->typmod, sql);
        buf_put_text(sql, " END");
    } else if (type_is_named_row(m->type)) {
        buf_printf(sql, "CASE WHEN pg_catalog.%s_typeof(%s) = 'object' THEN ", prefix, value);
        buf_printf(sql, "pg_catalog.%s_populate_record(NULL::%s, %s) ELSE ", prefix,
                   type_name(m->type, b->arena), value);
        put_value(b, text, m->type, m->typmod, sql);
        buf_put_text(sql, " END");
    } else if (m->type == TYPE_JSON || m->type == TYPE_JSONB) {
        buf_printf(sql, "CASE WHEN (%s) IS NOT NULL THEN %s::%s END", text, value,
                   type_info(m->type)->name);
    } else {
        put_value(b, text, m->type, m->typmod, sql);
    }
    if (m->domain)
        buf_printf(sql, "::%s", type_name(m->domain, b->arena));
    buf_put_text(sql, " AS ");
    text_quote_ident(m->name, strlen(m->name), sql);
    buf_done(&name);
}

/* Fills r->members from a column definition list such as AS t (a int, b text). */
static int take_definitions(struct binder *b, const struct ast_list *defs, struct json_record *r,
                            struct err *err)
{
    r->members = arena_array(b->arena, struct member, ast_count(defs));
    for (r->n = 0; r->n < ast_count(defs); r->n++) {
        const struct ast_column_def *c = ast_to(column_def, defs->items[r->n]);
        struct member *m = &r->members[r->n];
        m->name = c->name;
        int rc = bind_declared_type(b->opt, bind_type_meant(b, c->type), b->arena, &m->type,
                                    &m->typmod, err);
        if (rc)
            return rc;
        m->domain = catalog_domain(b->view, m->type) ? m->type : 0;
        m->type = catalog_type_base(b->view, m->type, &m->typmod);
    }
    return 0;
}

static bool is_null(const struct ast_node *node)
{
    while (ast_is(type_cast, node))
        node = ast_to(type_cast, node)->arg;
    return ast_is(a_const, node) && ast_to(a_const, node)->kind == AST_CONST_NULL;
}

/* Returns the composite type of an argument of the form NULL::some_table, or 0 if the argument has
 * another form. */
static uint32_t find_row_type(const struct binder *b, const struct ast_node *base)
{
    uint32_t type;
    int32_t typmod;
    struct err none;
    if (!ast_is(type_cast, base) || !is_null(base) ||
        bind_declared_type(b->opt, bind_type_meant(b, ast_to(type_cast, base)->type), b->arena,
                           &type, &typmod, &none))
        return 0;
    return type_is_named_row(type) ? type : 0;
}

/* Recognizes a call of one of the JSON record functions and describes it in *out. For any other
 * function, *out is left without members or a row type. */
static int read_call(struct binder *b, const struct ast_range_function *f, struct json_record *out,
                     struct err *err)
{
    static const struct {
        const char *name;
        bool set, populate;
    } known[] = {{"to_record", false, false},
                 {"to_recordset", true, false},
                 {"populate_record", false, true},
                 {"populate_recordset", true, true}};
    const struct ast_range_function_item *item =
        ast_to(range_function_item, f->functions->items[0]);
    const struct ast_list *definitions = f->column_defs ? f->column_defs : item->column_defs;
    if (ast_count(f->functions) != 1 || !ast_is(func_call, item->func) ||
        (f->ordinality && (f->column_defs || !definitions)))
        return 0;
    const struct ast_func_call *call = ast_to(func_call, item->func);
    const char *name = ast_string_at(call->name, ast_count(call->name) - 1);
    out->prefix = strncmp(name, "jsonb_", 6) == 0 ? "jsonb" : "json";
    size_t skip = strlen(out->prefix) + 1;
    if (strncmp(name, "json", 4) != 0 || strlen(name) <= skip)
        return 0;
    for (size_t i = 0; i < sizeof known / sizeof *known; i++) {
        if (strcmp(name + skip, known[i].name) != 0 ||
            ast_count(call->args) != 1u + known[i].populate)
            continue;
        out->set = known[i].set;
        out->arg = call->args->items[known[i].populate];
        if (ast_count(definitions) && known[i].populate && !is_null(call->args->items[0]))
            return err_set(err, ERR_FEATURE_NOT_SUPPORTED,
                           "%s of a row with a column definition list is not supported", name);
        if (ast_count(definitions))
            return take_definitions(b, definitions, out, err);
        if (known[i].populate && known[i].set)
            out->row_type = find_row_type(b, call->args->items[0]);
    }
    return 0;
}

int json_record_query(struct binder *b, const struct ast_range_function *f, struct buf *sql,
                      struct ast_node **arg, struct err *err)
{
    struct json_record r = {0};
    int rc = read_call(b, f, &r, err);
    if (rc || (!r.n && !r.row_type))
        return rc;
    *arg = r.arg;
    if (r.row_type) {
        buf_printf(sql,
                   "SELECT p.* FROM pg_catalog.%s_array_elements($1) AS o, "
                   "pg_catalog.%s_populate_record(NULL::%s, o) AS p",
                   r.prefix, r.prefix, type_name(r.row_type, b->arena));
        return 0;
    }
    /* Every column refers to the object, which a FROM item evaluates once. A lateral join also runs
     * such an item for many outer rows at a time. */
    buf_put_text(sql, "SELECT ");
    for (uint32_t i = 0; i < r.n; i++) {
        buf_put_text(sql, i ? ", " : "");
        put_member(b, &r.members[i], f->ordinality ? "o.value" : "o", r.prefix, sql);
    }
    if (f->ordinality)
        buf_put_text(sql, ", o.ordinality");
    if (r.set)
        buf_printf(sql, " FROM pg_catalog.%s_array_elements($1)", r.prefix);
    else
        buf_printf(sql, " FROM pg_catalog.unnest(ARRAY[($1)::%s])", r.prefix);
    buf_put_text(sql, f->ordinality ? " WITH ORDINALITY AS o (value)" : " AS o");
    return 0;
}
