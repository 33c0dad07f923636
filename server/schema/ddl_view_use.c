/* ddl_view_use.c: finds the views, routines and policies that use a column or a constraint.
 *
 * A view's stored query spells out the columns each table had, under the names it knows them by
 * (planner/catalog/catalog.h, "Bound text"); one that nothing else in the query names may go or
 * change. */
#include <stdlib.h>
#include <string.h>

#include "parser/parser.h"
#include "planner/bind/stored/realign.h"
#include "planner/catalog/deparse/join_alias.h"
#include "planner/catalog/dependency.h"
#include "planner/catalog/stored_tree.h"
#include "server/schema/common/ddl_class.h"
#include "types/stored/stored_name.h"
#include "types/stored/stored_text.h"
#include "types/type/user_type.h"

struct column_name {
    struct column_name *next;
    const char *table, *column;
};

struct use {
    const struct catalog_view *view;
    struct arena *arena;
    uint32_t oid;
    int32_t attnum;
    struct column_name *names; /* the column's in each FROM of the query */
    bool found;
};

static void add_name(struct use *u, const char *table, const char *column)
{
    struct column_name *name = arena_new(u->arena, struct column_name);
    *name = (struct column_name){u->names, table, column};
    u->names = name;
}

static int note_name(struct ast_node *node, void *arg)
{
    struct use *u = arg;
    const struct ast_range_var *var = ast_is(range_var, node) ? ast_to(range_var, node) : NULL;
    if (!var || stored_name_oid(var->name) != u->oid || !var->alias)
        return 0;
    for (uint32_t i = 0; i < ast_count(var->alias->columns); i++) {
        struct stored_alias entry = stored_name_alias(ast_string_at(var->alias->columns, i));
        if (entry.attnum == u->attnum)
            add_name(u, var->alias->name, entry.name);
    }
    return 0;
}

/* Outside a join with an alias, its columns are named through that alias. */
static int note_join_names(struct ast_node *node, void *arg)
{
    struct use *u = arg;
    const struct ast_join_expr *join = ast_is(join_expr, node) ? ast_to(join_expr, node) : NULL;
    if (!join || !join->alias)
        return 0;
    struct use inside = *u;
    inside.names = NULL;
    ast_walk(node, u->arena, note_name, &inside);
    if (!inside.names)
        return 0;
    const struct ast_list *names = join_alias_names_of(u->view, u->arena, join, u->oid, u->attnum);
    for (uint32_t i = 0; i < ast_count(names); i++)
        add_name(u, join->alias->name, ast_string_at(names, i));
    for (const struct column_name *name = inside.names; name; name = name->next)
        add_name(u, join->alias->name, name->column);
    return 0;
}

static bool refers(const struct ast_list *fields, const struct column_name *name)
{
    uint32_t n = ast_count(fields);
    bool star = ast_is(star, fields->items[n - 1]);
    const char *last = star ? NULL : ast_string_at(fields, n - 1);
    if (n > 1)
        return strcmp(ast_string_at(fields, n - 2), name->table) == 0 &&
               (star || strcmp(last, name->column) == 0);
    return star || strcmp(last, name->column) == 0 || strcmp(last, name->table) == 0;
}

static int find_use(struct ast_node *node, void *arg)
{
    struct use *u = arg;
    const struct ast_join_expr *join = ast_is(join_expr, node) ? ast_to(join_expr, node) : NULL;
    for (const struct column_name *name = u->names; name && !u->found; name = name->next) {
        if (ast_is(column_ref, node))
            u->found = refers(ast_to(column_ref, node)->fields, name);
        for (uint32_t i = 0; join && i < ast_count(join->using_columns); i++)
            u->found |= strcmp(ast_string_at(join->using_columns, i), name->column) == 0;
        u->found |= join && join->natural;
    }
    return u->found ? -1 : 0;
}

/* Stops at a value that is cast to the table's row type, which must keep its number of fields. */
static int find_made_row(struct ast_node *node, void *arg)
{
    const struct use *u = arg;
    const struct ast_type_cast *cast = ast_is(type_cast, node) ? ast_to(type_cast, node) : NULL;
    if (!cast || ast_is(column_ref, cast->arg))
        return 0;
    return user_type_object(stored_name_oid(ast_string_at(cast->type->names, 0))) == u->oid ? -1
                                                                                            : 0;
}

static bool makes_json(const struct ast_node *node)
{
    static const char *const names[] = {
        "to_json",          "to_jsonb",          "row_to_json",
        "json_agg",         "jsonb_agg",         "json_object_agg",
        "jsonb_object_agg", "json_build_object", "jsonb_build_object",
        "json_build_array", "jsonb_build_array"};
    const struct ast_func_call *call = ast_is(func_call, node) ? ast_to(func_call, node) : NULL;
    for (size_t i = 0; call && !call->distinct && i < sizeof names / sizeof *names; i++)
        if (strcmp(ast_string_at(call->name, call->name->count - 1), names[i]) == 0)
            return true;
    return false;
}

/* Replaces *operand with a constant if it is a whole row, perhaps cast to its own type or text. */
static void hide_row(const struct use *u, struct ast_node **operand)
{
    const struct ast_node *node = *operand;
    for (; ast_is(type_cast, node); node = ast_to(type_cast, node)->arg) {
        uint32_t type = stored_name_oid(ast_string_at(ast_to(type_cast, node)->type->names, 0));
        if (type && user_type_object(type) != u->oid)
            return;
    }
    if (!ast_is(column_ref, node))
        return;
    const struct ast_list *fields = ast_to(column_ref, node)->fields;
    bool is_row = ast_is(star, fields->items[fields->count - 1]);
    if (!is_row && fields->count > 1)
        return;
    for (const struct column_name *name = u->names; name && !is_row; name = name->next)
        if (strcmp(ast_string_at(fields, 0), name->column) == 0)
            return;
    *operand = &ast_new(u->arena, a_const)->node;
}

/* A conversion to JSON and a test for null accept whatever columns a row has at the time. Other
 * functions may return the row, and the query may then refer to its fields by position. */
static int hide_passed_rows(struct ast_node *node, void *use)
{
    struct ast_list *args = makes_json(node) ? ast_to(func_call, node)->args : NULL;
    for (uint32_t i = 0; i < ast_count(args); i++)
        hide_row(use, &args->items[i]);
    if (ast_is(null_test, node))
        hide_row(use, &ast_to(null_test, node)->arg);
    return 0;
}

static bool is_badly_grouped(struct ddl *d, const char *query, uint32_t keyless_table)
{
    struct planner_options options = d->po;
    struct parse_result parsed;
    struct cat_column *columns;
    struct err ignored;
    const char *bound;
    uint32_t *depends, n_columns, n_depends;
    options.text = query;
    options.text_len = strlen(query);
    options.keyless_table = keyless_table;
    return !parse_sql(query, options.text_len, d->arena, NULL, &parsed, &ignored) &&
           bind_view_query(&options, parsed.statements[0].node, d->arena, &bound, &columns,
                           &n_columns, &depends, &n_depends, &ignored) == ERR_GROUPING_ERROR;
}

static void search_text(void *use, const struct cat_text *text)
{
    struct use *u = use;
    struct parse_result parsed = {0};
    struct err ignored;
    if (!text->is_query || u->found)
        return;
    u->found = stored_text_has(text->text, STORED_TARGET_COLUMN, u->oid, u->attnum) ||
               stored_tree_parse(u->view, text->text, u->arena, &parsed, &ignored);
    for (uint32_t i = 0; !u->found && i < parsed.count; i++) {
        u->names = NULL;
        ast_walk(parsed.statements[i].node, u->arena, note_name, u);
        if (!u->names)
            continue;
        ast_walk(parsed.statements[i].node, u->arena, note_join_names, u);
        if (!ast_walk(parsed.statements[i].node, u->arena, find_made_row, u))
            ast_walk(parsed.statements[i].node, u->arena, hide_passed_rows, u);
        ast_walk(parsed.statements[i].node, u->arena, find_use, u);
    }
}

static bool uses_key(struct ddl *d, const struct cat_object *user, uint32_t key_oid)
{
    struct cat_use *uses;
    for (uint32_t i = cat_uses_list(user, d->arena, &uses); i-- > 0;)
        if (uses[i].oid == key_oid)
            return true;
    /* The views of early releases do not record the primary key that they group by. */
    const struct cat_constraint *key;
    const struct cat_object *table = catalog_view_constraint(d->view, key_oid, &key);
    const char *text = user->relation ? user->relation->view_query : NULL;
    return text && table && key->kind == 'p' && !key->deferrable &&
           is_badly_grouped(d, text, table->oid) && !is_badly_grouped(d, text, 0);
}

/* Rules and the table's own policies are checked separately. */
static bool uses_column(struct ddl *d, const struct cat_object *user, uint32_t oid, int32_t attnum)
{
    struct use u = {.view = d->view, .arena = d->arena, .oid = oid, .attnum = attnum};
    if (user->parent_oid != oid && !user->rule)
        cat_texts_visit(user, search_text, &u);
    return u.found || realign_uses_column(&d->po, user, oid, attnum, d->arena);
}

static const struct cat_object *find_view(struct ddl *d, const struct cat_object *table,
                                          int32_t part)
{
    uint64_t at = 0;
    const struct cat_object *view;
    while ((view = catalog_view_next_dependant(d->view, table->oid, &at)))
        if ((uint32_t)part >= CATALOG_OID_FIRST ? uses_key(d, view, (uint32_t)part)
                                                : uses_column(d, view, table->oid, part))
            return view;
    return NULL;
}

int ddl_check_views(struct ddl *d, const struct cat_object *table, const struct cat_column *column,
                    struct err *err)
{
    const struct cat_object *view = find_view(d, table, column->attnum);
    if (!view)
        return 0;
    err_set(err, ERR_FEATURE_NOT_SUPPORTED, "cannot alter type of a column used %s",
            view->function ? "by a function or procedure"
            : view->policy ? "in a policy definition"
                           : "by a view or rule");
    return err_detail(err, "%s%s depends on column \"%s\"",
                      view->relation ? "rule _RETURN on " : "", ddl_describe(d, view),
                      column->name);
}

int ddl_drop_views(struct ddl *d, const struct cat_object *table, int32_t part, const char *what,
                   bool cascade, struct err *err)
{
    const struct cat_object *view;
    uint32_t locked = 0;
    int rc = 0;
    while (!rc && (view = find_view(d, table, part))) {
        if (view->oid != locked) { /* then it is looked for again */
            locked = view->oid;
            rc = ddl_lock_object(d, locked, KV_ACCESS_EXCLUSIVE, err);
            continue;
        }
        if (ddl_cascade_to(d, ddl_describe(d, view), what, cascade, err))
            return err->code;
        rc = ddl_drop_cascading(d, view->oid, err);
    }
    return rc;
}
