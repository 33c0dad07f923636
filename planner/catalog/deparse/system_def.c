#include "planner/catalog/deparse/system_def.h"

#include <string.h>

#include "parser/ast_print.h"
#include "planner/catalog/catalog_extension.h"
#include "planner/catalog/catalog_type.h"
#include "planner/catalog/collation.h"
#include "planner/catalog/deparse/bound_sql.h"
#include "planner/catalog/index_kind.h"
#include "planner/catalog/scoped_option.h"
#include "types/func/func.h"

void system_def_name(struct buf *out, const char *name)
{
    struct arena arena;
    arena_init(&arena, NULL);
    buf_put_text(out, ast_print_name(&arena, name));
    arena_done(&arena);
}

void system_def_relation(const struct catalog_view *view, const struct cat_object *obj,
                         bool qualify, struct buf *out)
{
    /* A catalog can have a second object of its name, such as the table of large objects. */
    const struct cat_object *visible =
        qualify ? NULL : catalog_view_relation(view, NULL, obj->name);
    if (!visible || visible->namespace_oid != obj->namespace_oid) {
        const char *schema = catalog_view_namespace_name(view, obj->namespace_oid);
        system_def_name(out, schema ? schema : "?");
        buf_put_text(out, ".");
    }
    system_def_name(out, obj->name);
}

/* Returns true if the expression may be the key of an index without parentheses. */
static bool looks_like_call(struct shown_tree tree)
{
    const struct ast_node *e = tree.root;
    if (ast_is(func_call, e)) { /* Only the canonical form encloses the infix calls. */
        const struct ast_func_call *call = ast_to(func_call, e);
        return tree.is_canonical || !ast_is_infix_call(call);
    }
    return ast_is(coalesce_expr, e) || ast_is(min_max_expr, e) ||
           (ast_is(a_expr, e) && ast_to(a_expr, e)->kind == AST_EXPR_NULLIF);
}

static int print_expr(const struct catalog_view *view, const char *bound, uint32_t table_oid,
                      bool pretty, struct buf *out, bool *plain_call, struct err *err)
{
    struct arena arena;
    struct shown_tree tree;
    arena_init(&arena, NULL);
    int rc = bound_to_tree(view, bound, table_oid, false, &arena, &tree, err);
    if (!rc) {
        *plain_call = looks_like_call(tree);
        buf_put_text(out, bound_print(&arena, tree, pretty));
    }
    arena_done(&arena);
    return rc;
}

int system_def_styled_expr(const struct catalog_view *view, const char *bound, uint32_t table_oid,
                           bool pretty, struct buf *out, struct err *err)
{
    bool plain_call;
    return print_expr(view, bound, table_oid, pretty, out, &plain_call, err);
}

int system_def_expr(const struct catalog_view *view, const char *bound, uint32_t table_oid,
                    struct buf *out, struct err *err)
{
    return system_def_styled_expr(view, bound, table_oid, false, out, err);
}

int system_def_default(const struct catalog_view *view, const char *bound, uint32_t type,
                       struct buf *out, struct err *err)
{
    struct arena arena;
    arena_init(&arena, NULL);
    bound = bound_typed_default(&arena, bound, catalog_type_base(view, type, NULL));
    int rc = system_def_expr(view, bound, 0, out, err);
    arena_done(&arena);
    return rc;
}

static void put_column(const struct cat_object *table, int32_t attnum, struct buf *out)
{
    const struct cat_column *c = cat_column_at(table->relation, attnum);
    system_def_name(out, c ? c->name : "?");
}

static void put_columns(const struct cat_object *table, const int32_t *attnums, uint32_t n,
                        struct buf *out)
{
    for (uint32_t i = 0; i < n; i++) {
        buf_put_text(out, i ? ", " : "");
        put_column(table, attnums[i], out);
    }
}

static int put_key_expr(const struct catalog_view *view, const struct cat_object *table,
                        const struct cat_key_part *key, bool pretty, struct buf *out,
                        struct err *err)
{
    struct buf text = {0};
    bool plain_call = false;
    int rc = print_expr(view, key->expr, table->oid, pretty, &text, &plain_call, err);
    buf_put_text(out, plain_call ? "" : "(");
    buf_put(out, text.data, text.len);
    buf_put_text(out, plain_call ? "" : ")");
    buf_done(&text);
    return rc;
}

int system_def_list_item(const struct catalog_view *view, const struct cat_object *table,
                         const char *bound, struct buf *out, struct err *err)
{
    return put_key_expr(view, table, &(struct cat_key_part){.expr = bound}, true, out, err);
}

int system_def_key(const struct catalog_view *view, const struct cat_object *table,
                   const struct cat_key_part *key, struct buf *out, struct err *err)
{
    struct catalog_view reader = *view; /* The text is only shown. */
    reader.env = view->env ? view->env : &type_env_default;
    if (!key->attnum)
        return put_key_expr(&reader, table, key, true, out, err);
    put_column(table, key->attnum, out);
    return 0;
}

/* "name=value" as name='value'. Values are numbers and plain words. */
static void put_option(const char *option, struct buf *out)
{
    const char *value = strchr(option, '=');
    int len = value ? (int)(value - option) : 0;
    bool word = value && (strchr("ayn", value[1]) || strcmp(value, "=off") == 0); /* not reserved */
    buf_printf(out, word ? "%.*s=%s" : "%.*s='%s'", len, option, value ? value + 1 : "");
}

static void put_key_options(const struct catalog_view *view, const struct cat_object *table,
                            const struct cat_index *index, uint32_t k, struct buf *out)
{
    const struct cat_key_part *key = &index->keys[k];
    const struct cat_column *column = cat_column_at(table->relation, key->attnum);
    const struct type_info *type = type_info(key->type_oid);
    uint32_t own = column ? column->collation : type ? type->collation : 0;
    if (key->collation && own && collation_of_key(key) != own) {
        buf_put_text(out, " COLLATE ");
        (void)collation_put_name(view, collation_of_key(key), out);
    }
    if (key->opclass || key->options) {
        const char *schema = catalog_builtin_qualifier(view, index_class_oid(index, k));
        buf_put_text(out, " ");
        if (schema)
            system_def_name(out, schema);
        buf_printf(out, "%s%s", schema ? "." : "", index_class_name(index, k));
    }
    if (key->options) {
        buf_put_text(out, " (");
        put_option(key->options, out);
        buf_put_text(out, ")");
    }
    if (key->desc)
        buf_put_text(out, key->nulls_first ? " DESC" : " DESC NULLS LAST");
    else if (key->nulls_first)
        buf_put_text(out, " NULLS FIRST");
}

static void put_key_operator(const struct catalog_view *view, uint32_t oper, struct buf *out)
{
    const char *schema = catalog_builtin_qualifier(view, oper);
    buf_put_text(out, schema ? " WITH OPERATOR(" : " WITH ");
    if (schema)
        system_def_name(out, schema);
    buf_printf(out, schema ? ".%s)" : "%s", oper_info(oper)->name);
}

/* From USING on; as a constraint, with the operators. */
static int put_index_body(const struct catalog_view *view, const struct cat_object *table,
                          const struct cat_index *index, bool constraint, bool pretty,
                          struct buf *out, struct err *err)
{
    const struct index_method_info *method = index_method_info(index_method(index));
    int rc = 0;
    buf_printf(out, "USING %s (", method ? method->name : "?");
    for (uint32_t i = 0; i < index->n_keys && !rc; i++) {
        const struct cat_key_part *key = &index->keys[i];
        buf_put_text(out, i ? ", " : "");
        if (key->attnum)
            put_column(table, key->attnum, out);
        else
            rc = put_key_expr(view, table, key, pretty, out, err);
        put_key_options(view, table, index, i, out);
        if (constraint && oper_info(key->oper))
            put_key_operator(view, key->oper, out);
    }
    buf_put_text(out, ")");
    if (index->n_include) {
        buf_put_text(out, " INCLUDE (");
        put_columns(table, index->include, index->n_include, out);
        buf_put_text(out, ")");
    }
    if (index->nulls_not_distinct)
        buf_put_text(out, " NULLS NOT DISTINCT");
    uint32_t shown = 0;
    for (uint32_t i = 0; i < index->n_options; i++) {
        if (scoped_option_in(index->options[i], SCOPE_STATISTICS))
            continue;
        buf_put_text(out, shown++ ? ", " : " WITH (");
        put_option(index->options[i], out);
    }
    buf_put_text(out, shown ? ")" : "");
    if (rc || !index->predicate)
        return rc;
    buf_put_text(out, constraint ? " WHERE (" : " WHERE ");
    rc = system_def_styled_expr(view, index->predicate, table->oid, pretty, out, err);
    buf_put_text(out, constraint ? ")" : "");
    return rc;
}

static int put_index_column(const struct catalog_view *view, const struct cat_object *table,
                            const struct cat_index *index, uint32_t at, bool pretty,
                            struct buf *out, struct err *err)
{
    if (at < index->n_keys && !index->keys[at].attnum)
        return put_key_expr(view, table, &index->keys[at], pretty, out, err);
    if (at < index->n_keys)
        return system_def_key(view, table, &index->keys[at], out, err);
    if (at < index->n_keys + index->n_include)
        put_column(table, index->include[at - index->n_keys], out);
    return 0;
}

int system_def_index(const struct catalog_view *view, const struct cat_object *table,
                     const struct cat_index *index, int32_t column, bool qualify, struct buf *out,
                     struct err *err)
{
    if (column > 0)
        return put_index_column(view, table, index, (uint32_t)column - 1, !qualify, out, err);
    buf_printf(out, "CREATE %sINDEX ", index_is_unique(table->relation, index) ? "UNIQUE " : "");
    system_def_name(out, index->name);
    buf_put_text(out, table->relation->partition_key.n ? " ON ONLY " : " ON ");
    system_def_relation(view, table, qualify, out);
    buf_put_text(out, " ");
    return put_index_body(view, table, index, false, !qualify, out, err);
}

static const char *action_of(char code)
{
    switch (code) {
    case 'r':
        return "RESTRICT";
    case 'c':
        return "CASCADE";
    case 'n':
        return "SET NULL";
    case 'd':
        return "SET DEFAULT";
    default:
        return NULL;
    }
}

static void put_key_columns(const struct cat_object *table, const int32_t *attnums,
                            const struct cat_constraint *c, struct buf *out)
{
    put_columns(table, attnums, c->n_columns - c->has_period, out);
    if (!c->has_period)
        return;
    buf_put_text(out, ", PERIOD ");
    put_column(table, attnums[c->n_columns - 1], out);
}

static void put_foreign_key(const struct catalog_view *view, const struct cat_object *table,
                            const struct cat_constraint *c, struct buf *out)
{
    const struct cat_object *parent = catalog_view_object(view, c->ref_table);
    buf_put_text(out, "FOREIGN KEY (");
    put_key_columns(table, c->columns, c, out);
    buf_put_text(out, ") REFERENCES ");
    if (parent) {
        system_def_relation(view, parent, false, out);
        buf_put_text(out, "(");
        put_key_columns(parent, c->ref_columns, c, out);
        buf_put_text(out, ")");
    }
    if (c->match == 'f')
        buf_put_text(out, " MATCH FULL");
    if (action_of(c->on_update))
        buf_printf(out, " ON UPDATE %s", action_of(c->on_update));
    if (action_of(c->on_delete))
        buf_printf(out, " ON DELETE %s", action_of(c->on_delete));
    if (c->n_set_columns) {
        buf_put_text(out, " (");
        put_columns(table, c->set_columns, c->n_set_columns, out);
        buf_put_text(out, ")");
    }
}

static const struct cat_index *index_of(const struct cat_object *table, uint32_t oid)
{
    for (uint32_t i = 0; i < table->relation->n_indexes; i++)
        if (table->relation->indexes[i].oid == oid)
            return &table->relation->indexes[i];
    return NULL;
}

int system_def_constraint(const struct catalog_view *view, const struct cat_object *table,
                          const struct cat_constraint *c, bool pretty, struct buf *out,
                          struct err *err)
{
    const struct cat_index *index = c->index_oid ? index_of(table, c->index_oid) : NULL;
    if (c->kind == 'p' || c->kind == 'u') {
        buf_put_text(out, c->kind == 'p' ? "PRIMARY KEY (" : "UNIQUE ");
        if (c->kind == 'u')
            buf_put_text(out, index && index->nulls_not_distinct ? "NULLS NOT DISTINCT (" : "(");
        put_columns(table, c->columns, c->n_columns, out);
        buf_put_text(out, c->has_period ? " WITHOUT OVERLAPS)" : ")");
        if (index && index->n_include) {
            buf_put_text(out, " INCLUDE (");
            put_columns(table, index->include, index->n_include, out);
            buf_put_text(out, ")");
        }
    } else if (c->kind == 'x' && index) {
        buf_put_text(out, "EXCLUDE ");
        int rc = put_index_body(view, table, index, true, pretty, out, err);
        if (rc)
            return rc;
    } else if (c->kind == 'f') {
        put_foreign_key(view, table, c, out);
    } else if (c->kind == 'n') {
        buf_put_text(out, c->n_columns ? "NOT NULL " : "NOT NULL");
        put_columns(table, c->columns, c->n_columns, out);
        buf_put_text(out, c->no_inherit ? " NO INHERIT" : "");
    } else if (c->kind == 'c') {
        buf_put_text(out, "CHECK (");
        int rc = system_def_styled_expr(view, c->check_expr, table->oid, pretty, out, err);
        if (rc)
            return rc;
        buf_put_text(out, c->no_inherit ? ") NO INHERIT" : ")");
    }
    if (c->deferrable)
        buf_put_text(out, c->initially_deferred ? " DEFERRABLE INITIALLY DEFERRED" : " DEFERRABLE");
    if (c->not_enforced)
        buf_put_text(out, " NOT ENFORCED");
    else if (!c->validated && strchr("fcn", c->kind))
        buf_put_text(out, " NOT VALID");
    return 0;
}

int system_def_view(const struct catalog_view *view, const struct cat_object *obj, bool pretty,
                    struct buf *out, struct err *err)
{
    struct arena arena;
    arena_init(&arena, NULL);
    const char *sql;
    int rc = bound_view_to_sql(view, obj, pretty, &arena, &sql, err);
    if (!rc)
        buf_printf(out, "%s;", sql);
    arena_done(&arena);
    return rc;
}
