/* bound_sql.c: prints stored expressions and queries as SQL. In the stored text, markers with OIDs
 * and attribute numbers take the place of names, and this file replaces them with the current
 * names. */
#include "planner/catalog/deparse/bound_sql.h"

#include <stdlib.h>
#include <string.h>

#include "base/runtime/compute.h"
#include "parser/ast_print.h"
#include "parser/output_name.h"
#include "parser/parser.h"
#include "planner/catalog/catalog_extension.h"
#include "planner/catalog/catalog_type.h"
#include "planner/catalog/collation.h"
#include "planner/catalog/deparse/bare_columns.h"
#include "planner/catalog/deparse/join_alias.h"
#include "planner/catalog/deparse/rebind.h"
#include "planner/catalog/deparse/view_names.h"
#include "planner/catalog/routine.h"
#include "planner/catalog/search_path.h"
#include "planner/catalog/stored_tree.h"
#include "planner/catalog/system_layout.h"
#include "planner/catalog/text_search.h"
#include "types/stored/stored_name.h"
#include "types/stored/stored_text.h"
#include "types/type/array.h"
#include "types/type/type.h"

static bool is_built_in(const struct ast_list *names, const char *name)
{
    uint32_t count = ast_count(names);
    return strcmp(ast_string_at(names, count - 1), name) == 0 &&
           (count == 1 || strcmp(ast_string_at(names, count - 2), "pg_catalog") == 0);
}

bool bound_is_sequence_call(const struct ast_list *name)
{
    return is_built_in(name, "nextval") || is_built_in(name, "currval") ||
           is_built_in(name, "setval");
}

bool bound_is_regclass(const struct ast_type_name *t)
{
    return is_built_in(t->names, "regclass") && !ast_count(t->array_bounds);
}

bool bound_is_setting_type(uint32_t type)
{
    switch (array_element_type(type) ? array_element_type(type) : type) {
    case TYPE_DATE:
    case TYPE_TIME:
    case TYPE_TIMETZ:
    case TYPE_TIMESTAMP:
    case TYPE_TIMESTAMPTZ:
    case TYPE_INTERVAL:
        return true;
    default:
        return type == TYPE_REGCLASS || type_is_user(type);
    }
}

bool bound_is_alias_type(uint32_t type)
{
    type = array_element_type(type) ? array_element_type(type) : type;
    return type == TYPE_REGCLASS || type == TYPE_REGTYPE || type == TYPE_REGPROC ||
           type == TYPE_REGPROCEDURE || type == TYPE_REGOPER || type == TYPE_REGOPERATOR ||
           type == TYPE_REGNAMESPACE || type == TYPE_REGCOLLATION || type == TYPE_REGROLE ||
           search_class_of(type);
}

struct ast_type_name *bound_type_name(struct arena *arena, uint32_t type)
{
    uint32_t elem = array_element_type(type);
    uint32_t base = elem ? elem : type;
    /* True for the types that ast_print.c prints with SQL keywords. They are qualified with
     * pg_catalog. */
    bool own_word = base != TYPE_DATE && !bound_is_alias_type(base);
    struct ast_type_name *name = ast_new(arena, type_name);
    name->names = type_is_user(base)
                      ? ast_name_list(arena, NULL, stored_name_of_object(arena, base))
                      : ast_name_list(arena, own_word ? "pg_catalog" : NULL, type_info(base)->name);
    if (elem) {
        struct ast_integer *open = ast_new(arena, integer);
        open->value = -1;
        name->array_bounds = ast_list_add(arena, NULL, open);
    }
    return name;
}

struct unmark_args {
    const struct catalog_view *view;
    struct arena *arena;
    const struct cat_object *table;
    /* The unqualified column names in the query, and the names that new_name has generated. */
    struct ast_list *plain;
    struct ast_list *withs; /* The names of WITH queries, which hide tables of the same name. */
    struct ast_list *joins; /* The aliases of joins. */
    bool has_relations;
    bool natural; /* True if the query has a NATURAL join, which may refer to any column name. */
};

/* Collects the query's unqualified column names, WITH query names and join aliases. Unqualified
 * names occur because columns merged by JOIN USING belong to no table, and because older versions
 * stored no qualifiers. */
static int find_plain(struct ast_node *node, void *arg)
{
    struct unmark_args *a = arg;
    const struct ast_list *fields =
        ast_is(column_ref, node) ? ast_to(column_ref, node)->fields : NULL;
    const struct ast_join_expr *join = ast_is(join_expr, node) ? ast_to(join_expr, node) : NULL;
    if (ast_count(fields) == 1 && ast_is(string, fields->items[0]) &&
        !ast_has_string(a->plain, ast_string_at(fields, 0)))
        a->plain = ast_list_add(a->arena, a->plain, fields->items[0]);
    for (uint32_t i = 0; join && i < ast_count(join->using_columns); i++)
        a->plain = ast_list_add(a->arena, a->plain, join->using_columns->items[i]);
    if (ast_is(common_table_expr, node))
        a->withs = ast_list_add(a->arena, a->withs,
                                ast_new_string(a->arena, ast_to(common_table_expr, node)->name));
    if (join && join->alias)
        a->joins = ast_list_add(a->arena, a->joins, ast_new_string(a->arena, join->alias->name));
    a->natural |= join && join->natural;
    a->has_relations |=
        ast_is(range_var, node) || (ast_is(select_stmt, node) && ast_to(select_stmt, node)->from);
    return 0;
}

/* Returns the name that the stored query uses for a column, or NULL if its alias lacks it. */
static const char *pinned_name(const struct ast_list *columns, int32_t attnum)
{
    for (uint32_t i = 0; i < ast_count(columns); i++) {
        struct stored_alias entry = stored_name_alias(ast_string_at(columns, i));
        if (entry.attnum == attnum)
            return entry.name;
    }
    return NULL;
}

static bool is_taken(const struct unmark_args *a, const struct ast_list *pinned, const char *name)
{
    for (uint32_t i = 0; i < ast_count(pinned); i++)
        if (strcmp(stored_name_alias(ast_string_at(pinned, i)).name, name) == 0)
            return true;
    return ast_has_string(a->plain, name);
}

/* Generates an alias for a column that was added after the view was created. The alias differs from
 * every name in the query, so that no reference can resolve to the new column. */
static const char *new_name(struct unmark_args *a, const struct ast_list *pinned,
                            const struct cat_column *c)
{
    /* A NATURAL join also matches names that the query does not mention. */
    if (!a->natural && !is_taken(a, pinned, c->name))
        return c->name;
    int32_t number = a->natural ? c->attnum : 1;
    const char *name;
    do
        name = arena_printf(a->arena, "%s_%d", c->name, number++);
    while (is_taken(a, pinned, name));
    a->plain = ast_list_add(a->arena, a->plain, ast_new_string(a->arena, name));
    return name;
}

static void name_table(struct unmark_args *a, struct ast_range_var *var)
{
    const struct cat_object *obj = catalog_view_object(a->view, stored_name_oid(var->name));
    if (!obj)
        return;
    bool visible = system_layout_is_same(catalog_view_relation(a->view, NULL, obj->name), obj) &&
                   !ast_has_string(a->withs, obj->name);
    var->name = obj->name;
    var->schema = visible ? NULL : catalog_view_namespace_name(a->view, obj->namespace_oid);
    if (var->alias && !var->alias->columns && strcmp(var->alias->name, obj->name) == 0)
        var->alias = NULL;
    if (!var->alias || !var->alias->columns) /* The target of a rule's action has no column list. */
        return;
    /* Keep the column list only if a column has been renamed, or if a new column has a name that
     * the query uses. */
    bool same = true;
    struct ast_list *plain = NULL;
    for (uint32_t i = 0; i < obj->relation->n_columns; i++) {
        const struct cat_column *c = &obj->relation->columns[i];
        const char *name = c->dropped ? NULL : pinned_name(var->alias->columns, c->attnum);
        if (c->dropped)
            continue;
        same &=
            name ? strcmp(c->name, name) == 0 : !a->natural && !ast_has_string(a->plain, c->name);
        plain = ast_list_add(
            a->arena, plain,
            ast_new_string(a->arena, name ? name : new_name(a, var->alias->columns, c)));
    }
    var->alias->columns = same ? NULL : plain;
    if (same && strcmp(var->alias->name, obj->name) == 0)
        var->alias = NULL;
}

/* Qualifies a table of pg_catalog if the reader's search path finds another relation first. */
static void name_system_table(const struct unmark_args *a, struct ast_range_var *var)
{
    const struct cat_object *meant = catalog_view_relation(a->view, "pg_catalog", var->name);
    if (meant && !var->schema && !ast_has_string(a->withs, var->name) &&
        meant != catalog_view_relation(a->view, NULL, var->name))
        var->schema = "pg_catalog";
}

/* The tables of a FROM clause whose columns a star expands to, in order. */
struct star_tables {
    struct ast_range_var *vars[64];
    uint32_t n;
    /* True if FROM also contains other items or merges columns, so that an unqualified star cannot
     * be expanded. */
    bool unclear;
};

static void add_star_tables(struct ast_node *from, struct star_tables *t, int depth)
{
    if (ast_is(join_expr, from) && depth < 64) {
        struct ast_join_expr *join = ast_to(join_expr, from);
        t->unclear |= join->natural || join->using_columns || join->alias;
        add_star_tables(join->left, t, depth + 1);
        add_star_tables(join->right, t, depth + 1);
    } else if (ast_is(range_var, from) && stored_name_is_marker(ast_to(range_var, from)->name) &&
               t->n < 64) {
        t->vars[t->n++] = ast_to(range_var, from);
    } else {
        t->unclear = true;
    }
}

static struct ast_list *add_pinned_columns(struct arena *arena, struct ast_list *targets,
                                           const struct ast_alias *pinned)
{
    for (uint32_t i = 0; i < ast_count(pinned->columns); i++) {
        const char *name = stored_name_alias(ast_string_at(pinned->columns, i)).name;
        struct ast_column_ref *ref = ast_new(arena, column_ref);
        struct ast_res_target *target = ast_new(arena, res_target);
        ref->fields = ast_name_list(arena, pinned->name, name);
        target->val = &ref->node;
        targets = ast_list_add(arena, targets, &target->node);
    }
    return targets;
}

/* Expands stars to the columns that existed when the view was created, leaving out columns that
 * were added since. */
static void expand_stars(struct unmark_args *a, struct ast_select_stmt *select)
{
    struct star_tables tables = {0};
    for (uint32_t i = 0; i < ast_count(select->from); i++)
        add_star_tables(select->from->items[i], &tables, 0);
    struct ast_list *targets = NULL;
    for (uint32_t i = 0; i < ast_count(select->targets); i++) {
        struct ast_node *target = select->targets->items[i];
        struct ast_node *val = ast_to(res_target, target)->val;
        const struct ast_list *fields =
            val && ast_is(column_ref, val) ? ast_to(column_ref, val)->fields : NULL;
        uint32_t n = ast_count(fields), found = 0;
        bool is_of_outer_table = n == 3 && stored_name_oid(ast_string_at(fields, 0));
        bool star = n && ast_is(star, fields->items[n - 1]) && !is_of_outer_table;
        for (uint32_t k = 0; star && k < tables.n && (n > 1 || !tables.unclear); k++) {
            const struct ast_alias *pinned = tables.vars[k]->alias;
            if (!pinned || (n > 1 && strcmp(ast_string_at(fields, n - 2), pinned->name) != 0))
                continue;
            targets = add_pinned_columns(a->arena, targets, pinned);
            found++;
        }
        if (!found)
            targets = ast_list_add(a->arena, targets, target);
    }
    select->targets = targets;
}

static bool has_new_columns(const struct unmark_args *a, const struct ast_range_var *var)
{
    const struct cat_object *obj = stored_name_is_marker(var->name) && var->alias
                                       ? catalog_view_object(a->view, stored_name_oid(var->name))
                                       : NULL;
    for (uint32_t i = 0; obj && i < obj->relation->n_columns; i++) {
        const struct cat_column *c = &obj->relation->columns[i];
        if (!c->dropped && !pinned_name(var->alias->columns, c->attnum))
            return true;
    }
    return false;
}

/* Wraps a table that has gained columns in a subquery that returns only its original columns. This
 * is needed below a join whose alias has a column list, because that list applies by position. */
static void hide_new_columns(struct unmark_args *a, struct ast_node **item)
{
    struct ast_node *table =
        ast_is(range_table_sample, *item) ? ast_to(range_table_sample, *item)->relation : *item;
    if (!ast_is(range_var, table) || !has_new_columns(a, ast_to(range_var, table)))
        return;
    const struct ast_alias *pinned =
        join_alias_of_table(a->view, a->arena, ast_to(range_var, table));
    struct ast_select_stmt *select = ast_new(a->arena, select_stmt);
    struct ast_range_subselect *sub = ast_new(a->arena, range_subselect);
    select->targets = add_pinned_columns(a->arena, NULL, pinned);
    select->from = ast_list_add(a->arena, NULL, *item);
    sub->query = &select->node;
    sub->alias = ast_new(a->arena, alias);
    sub->alias->name = pinned->name;
    *item = &sub->node;
}

static int hide_below_join(struct ast_node *node, void *arg)
{
    if (!ast_is(join_expr, node))
        return 1;
    struct ast_join_expr *join = ast_to(join_expr, node);
    if (join->alias && ast_count(join->alias->columns))
        return 1; /* keep_join_positions handles this join when the walk reaches it. */
    hide_new_columns(arg, &join->left);
    hide_new_columns(arg, &join->right);
    return 0;
}

static void keep_join_positions(struct unmark_args *a, struct ast_join_expr *join)
{
    if (!join->alias || !ast_count(join->alias->columns))
        return;
    struct ast_alias *alias = join_alias_current(a->view, a->arena, join);
    join->alias = NULL;
    ast_walk(&join->node, a->arena, hide_below_join, a);
    join->alias = alias;
}

/* Adds the column names that are qualified with a join's alias to the unqualified names, because
 * such a column may belong to any table of the join. */
static int find_named_by_join(struct ast_node *node, void *arg)
{
    struct unmark_args *a = arg;
    const struct ast_list *fields =
        ast_is(column_ref, node) ? ast_to(column_ref, node)->fields : NULL;
    if (ast_count(fields) == 2 && ast_is(string, fields->items[1]) &&
        ast_has_string(a->joins, ast_string_at(fields, 0)))
        a->plain = ast_list_add(a->arena, a->plain, fields->items[1]);
    return 0;
}

/* Returns the relation's name as regclass prints it, qualified only if the search path would not
 * find it. */
static const char *regclass_text(struct unmark_args *a, const struct cat_object *obj)
{
    const char *name = ast_print_name(a->arena, obj->name);
    if (catalog_view_relation(a->view, NULL, obj->name) == obj)
        return name;
    const char *schema = catalog_view_namespace_name(a->view, obj->namespace_oid);
    return arena_printf(a->arena, "%s.%s", ast_print_name(a->arena, schema ? schema : "?"), name);
}

/* Returns the type of the values that a stored type name denotes (the base type of a domain), or 0
 * if there is no such type. */
static uint32_t find_type(struct unmark_args *a, const struct ast_type_name *name)
{
    const char *last = ast_string_at(name->names, ast_count(name->names) - 1);
    const struct type_info *built_in = type_by_name(last, strlen(last));
    uint32_t type = stored_name_is_marker(last)
                        ? catalog_type_base(a->view, catalog_type_named(a->view, NULL, last), NULL)
                    : built_in ? built_in->oid
                               : 0;
    return ast_count(name->array_bounds) ? array_type_of(type) : type;
}

static void name_type(struct unmark_args *a, struct ast_type_name *name)
{
    const char *mark = ast_string_at(name->names, 0);
    uint32_t type = stored_name_is_marker(mark) ? catalog_type_named(a->view, NULL, mark) : 0;
    const struct cat_object *obj = catalog_type_object(a->view, type);
    char array[64];
    if (ast_count(name->names) == 1 && catalog_type_ahead(a->view, mark) &&
        type_by_name(mark, strlen(mark)))
        name->names = ast_name_list(a->arena, "pg_catalog", mark);
    if (extension_has(type)) {
        uint32_t item = array_element_type(type) ? array_element_type(type) : type;
        const char *schema =
            catalog_type_ahead(a->view, type_info(item)->name)
                ? catalog_view_namespace_name(a->view, catalog_builtin_schema(a->view, type))
                : catalog_builtin_qualifier(a->view, type);
        name->names = ast_name_list(a->arena, schema, type_info(item)->name);
        if (item != type)
            name->array_bounds = bound_type_name(a->arena, type)->array_bounds;
    }
    if (obj)
        name->names =
            ast_name_list(a->arena,
                          catalog_type_is_visible(a->view, type)
                              ? NULL
                              : catalog_view_namespace_name(a->view, obj->namespace_oid),
                          arena_strdup(a->arena, catalog_type_name(a->view, obj, type, array)));
}

static void show_search_name(struct unmark_args *a, uint32_t class_oid, struct ast_a_const *c)
{
    struct buf name = {0};
    if (c->kind == AST_CONST_STRING &&
        search_put_name(a->view, class_oid, (uint32_t)strtoul(c->text, NULL, 10), &name))
        c->text = arena_strdup(a->arena, buf_text(&name));
    buf_done(&name);
}

/* Reformats a stored literal for display. Dates and times follow the reading session's settings,
 * and enum labels get their current names. A 'now' stored by an older version is left unchanged. */
static void show_literal(struct unmark_args *a, const struct ast_type_cast *cast)
{
    uint32_t oid = find_type(a, cast->type);
    if (search_class_of(oid) && ast_is(a_const, cast->arg))
        show_search_name(a, search_class_of(oid), ast_to(a_const, cast->arg));
    /* The literal takes its unit from the type, as in INTERVAL '1' year. */
    bool own_units = oid == TYPE_INTERVAL && ast_count(cast->type->typmods);
    /* SQL for the server keeps the OIDs, because its reader may have another search path. */
    bool shows_names = bound_is_alias_type(oid) && a->view->env;
    if (!(bound_is_setting_type(oid) || shows_names) || oid == TYPE_REGCLASS || own_units ||
        !ast_is(a_const, cast->arg) || ast_to(a_const, cast->arg)->kind != AST_CONST_STRING)
        return;
    struct ast_a_const *c = ast_to(a_const, cast->arg);
    struct type_env env = a->view->env ? *a->view->env : type_env_default;
    struct datum value;
    struct buf text = {0};
    struct err ignored;
    bool read_now = false;
    env.read_now = &read_now;
    if (type_is_user(oid)) {
        env.names = &catalog_type_names;
        env.names_ctx = (void *)a->view;
    }
    if (!type_in_stored(&env, oid, -1, c->text, strlen(c->text), a->arena, &value, &ignored) &&
        !read_now && !type_out(&env, oid, &value, &text, &ignored))
        c->text = arena_strdup(a->arena, buf_text(&text));
    buf_done(&text);
    c->text = search_qualify_constant(a->view, oid, c->text, a->arena);
}

/* Qualifies a function or operator name with pg_catalog if the reader's search path would hide it.
 * An unqualified name in stored text always refers to a built-in object. */
static struct ast_list *name_built_in(struct unmark_args *a, struct ast_list *name)
{
    return ast_count(name) == 1 && search_path_hides_routine(a->view, ast_string_at(name, 0))
               ? ast_name_list(a->arena, "pg_catalog", ast_string_at(name, 0))
               : name;
}

/* Returns true if a printed call must keep the routine's OID instead of only its name. That applies
 * to SQL that the server itself will parse again, if the name could resolve to a better-matching
 * routine of another owner. With a trusted view, no other overload may take its place either. */
static bool stays_pinned(const struct unmark_args *a, const struct cat_object *routine)
{
    return !a->view->env && (a->view->is_trusted || search_path_has_rival(a->view, routine));
}

/* Returns true if the unqualified name could mean a built-in function to the role that binds the
 * printed call (planner/bind/displacement.h). */
static bool may_yield(const struct unmark_args *a, const struct cat_object *obj)
{
    return search_path_ranks_last(obj->name) &&
           (!a->view->analyzer ||
            a->view->analyzer->has_more_rights(a->view, a->view->role_oid, obj->owner));
}

static void name_routine(struct unmark_args *a, struct ast_func_call *call)
{
    const char *mark = ast_string_at(call->name, 0);
    uint32_t oid = stored_name_oid(mark);
    const struct cat_object *obj = oid ? catalog_view_object(a->view, oid) : NULL;
    call->name = name_built_in(a, call->name);
    if (extension_has(oid))
        call->name = ast_name_list(a->arena, catalog_builtin_qualifier(a->view, oid),
                                   ast_string_at(call->name, ast_count(call->name) - 1));
    if (obj && obj->type) /* A call that names a type is the constructor of a range type. */
        call->name = ast_name_list(a->arena,
                                   catalog_type_is_visible(a->view, oid) && !may_yield(a, obj)
                                       ? NULL
                                       : catalog_view_namespace_name(a->view, obj->namespace_oid),
                                   arena_strdup(a->arena, obj->name));
    if (obj && obj->function && !stays_pinned(a, obj))
        call->name = ast_name_list(a->arena,
                                   routine_is_visible(a->view, obj) && !may_yield(a, obj)
                                       ? NULL
                                       : catalog_view_namespace_name(a->view, obj->namespace_oid),
                                   arena_strdup(a->arena, obj->name));
}

static void name_operator(struct unmark_args *a, struct ast_a_expr *e)
{
    const char *mark = ast_count(e->name) == 2 ? ast_string_at(e->name, 0) : "";
    if (e->kind == AST_EXPR_OP)
        e->name = name_built_in(a, e->name);
    uint32_t oid = stored_name_oid(mark);
    const struct cat_object *obj = oid ? catalog_view_object(a->view, oid) : NULL;
    if (obj && a->view->env && routine_is_visible(a->view, obj))
        e->name = ast_name_list(a->arena, NULL, obj->name);
    else if (oid && !(obj && stays_pinned(a, obj)))
        e->name = ast_name_list(a->arena,
                                obj ? catalog_view_namespace_name(a->view, obj->namespace_oid)
                                    : catalog_builtin_qualifier(a->view, oid),
                                ast_string_at(e->name, 1));
}

/* Qualifies the method of the extension tsm_system_rows unless the search path finds it. */
static void name_sample_method(struct unmark_args *a, struct ast_range_table_sample *sample)
{
    const char *method = ast_string_at(sample->method, sample->method->count - 1);
    const struct cat_object *extension = catalog_extension_named(a->view, "tsm_system_rows");
    if (!extension || strcmp(method, "system_rows") != 0)
        return;
    const char *schema = catalog_view_namespace_name(a->view, extension->namespace_oid);
    for (uint32_t i = 0; i < a->view->n_search_path; i++)
        schema = a->view->search_path[i] == extension->namespace_oid ? NULL : schema;
    sample->method = ast_name_list(a->arena, schema, method);
}

static void name_collation(struct unmark_args *a, struct ast_collate_clause *clause)
{
    const char *mark = ast_string_at(clause->name, 0);
    struct collation c;
    if ((stored_name_is_marker(mark) || (a->view->env && clause->name->count == 1)) &&
        collation_get(a->view, collation_named(a->view, NULL, mark), &c))
        clause->name = ast_name_list(a->arena, collation_qualifier(a->view, &c),
                                     arena_strdup(a->arena, c.name));
}

static bool is_parameter(const struct ast_node *node)
{
    const struct ast_list *fields =
        ast_is(column_ref, node) ? ast_to(column_ref, node)->fields : NULL;
    return ast_count(fields) >= 2 && strcmp(ast_string_at(fields, 0), stored_name_routine) == 0;
}

static int find_relation_named(struct ast_node *node, void *name)
{
    const char *own = ast_is(alias, node)         ? ast_to(alias, node)->name
                      : ast_is(on_conflict, node) ? "excluded"
                                                  : "";
    if (ast_is(range_var, node) && !ast_to(range_var, node)->alias)
        own = ast_to(range_var, node)->name;
    if (ast_is(range_function_item, node))
        own = ast_output_name(
            &(struct ast_res_target){.val = ast_to(range_function_item, node)->func});
    return strcmp(own, name) == 0 ? -1 : 0;
}

/* Writes a parameter as $n, for a statement in which a relation has the name of the routine. */
static struct ast_node *number_parameter(struct ast_node *node, void *arg)
{
    const struct unmark_args *a = arg;
    const struct cat_function *f = a->table->function;
    struct ast_res_target *target = ast_is(res_target, node) ? ast_to(res_target, node) : NULL;
    if (target && target->val && is_parameter(target->val))
        target->name = ast_output_name(target);
    if (!is_parameter(node))
        return node;
    const struct ast_list *fields = ast_to(column_ref, node)->fields;
    struct ast_param_ref *number = ast_new(a->arena, param_ref);
    struct ast_a_indirection *field = ast_new(a->arena, a_indirection);
    for (const struct cat_param *p = f->params; p < f->params + f->n_params; p++) {
        number->number += cat_param_is_input(p);
        if (cat_param_is_input(p) && p->name && strcmp(p->name, ast_string_at(fields, 1)) == 0)
            break;
    }
    field->arg = &number->node;
    for (uint32_t i = 2; i < fields->count; i++)
        field->indirection = ast_list_add(a->arena, field->indirection, fields->items[i]);
    return field->indirection ? &field->node : field->arg;
}

/* Gives a parameter its routine's current name as a qualifier, if a column could hide it. */
static int name_parameter(struct ast_node *node, void *arg)
{
    const struct unmark_args *a = arg;
    if (!is_parameter(node))
        return 0;
    struct ast_list *fields = ast_to(column_ref, node)->fields;
    fields->items[0] = ast_new_string(a->arena, a->table->name);
    if (!a->has_relations)
        *fields = (struct ast_list){fields->count - 1, fields->count - 1, fields->items + 1};
    return 0;
}

/* Removes the output names that only repeat the names of their columns. */
static int shorten_outputs(struct ast_node *node, void *arg)
{
    struct ast_list **outputs = stored_tree_outputs(node);
    for (uint32_t i = 0; outputs && i < ast_count(*outputs); i++) {
        struct ast_res_target *target = ast_to(res_target, (*outputs)->items[i]);
        if (target->name && ast_is(column_ref, target->val) &&
            strcmp(target->name, ast_output_name(&(struct ast_res_target){.val = target->val})) ==
                0)
            target->name = NULL;
    }
    return 0;
}

static void name_column_schema(const struct unmark_args *a, struct ast_list *fields)
{
    uint32_t oid = fields->count == 3 ? stored_name_oid(ast_string_at(fields, 0)) : 0;
    const struct cat_object *table = oid ? catalog_view_object(a->view, oid) : NULL;
    if (table)
        fields->items[0] =
            ast_new_string(a->arena, catalog_view_namespace_name(a->view, table->namespace_oid));
}

/* Replaces the OID in a constant with the relation's name. Returns false if it is no such OID. */
static bool name_regclass(struct unmark_args *a, struct ast_node *node)
{
    struct ast_a_const *c = ast_to(a_const, node);
    const struct cat_object *obj =
        ast_is(a_const, node) && c->kind == AST_CONST_STRING
            ? catalog_view_object(a->view, (uint32_t)strtoul(c->text, NULL, 10))
            : NULL;
    if (obj)
        c->text = regclass_text(a, obj);
    return obj != NULL;
}

static int unmark_node(struct ast_node *node, void *arg)
{
    struct unmark_args *a = arg;
    /* After it has got its name, a user's function can look like a built-in one. */
    bool is_sequence_call =
        ast_is(func_call, node) && bound_is_sequence_call(ast_to(func_call, node)->name);
    if (ast_is(type_cast, node))
        show_literal(a, ast_to(type_cast, node));
    if (ast_is(type_name, node))
        name_type(a, ast_to(type_name, node));
    if (ast_is(collate_clause, node))
        name_collation(a, ast_to(collate_clause, node));
    if (ast_is(range_table_sample, node))
        name_sample_method(a, ast_to(range_table_sample, node));
    if (ast_is(a_expr, node))
        name_operator(a, ast_to(a_expr, node));
    if (ast_is(func_call, node))
        name_routine(a, ast_to(func_call, node));
    if (ast_is(select_stmt, node))
        expand_stars(a, ast_to(select_stmt, node));
    if (ast_is(join_expr, node))
        keep_join_positions(a, ast_to(join_expr, node));
    if (ast_is(range_var, node) && stored_name_is_marker(ast_to(range_var, node)->name))
        name_table(a, ast_to(range_var, node));
    else if (ast_is(range_var, node))
        name_system_table(a, ast_to(range_var, node));
    if (ast_is(column_ref, node))
        name_column_schema(a, ast_to(column_ref, node)->fields);
    if (ast_is(column_ref, node) && a->table && a->table->relation) {
        struct ast_column_ref *ref = ast_to(column_ref, node);
        /* In a trigger's condition, the column is qualified with OLD or NEW. */
        uint32_t last = ref->fields->count - 1;
        const char *name =
            ast_is(string, ref->fields->items[last]) ? ast_string_at(ref->fields, last) : "";
        if (stored_name_attnum(name)) {
            const struct cat_column *c =
                cat_column_at(a->table->relation, stored_name_attnum(name));
            ref->fields = ast_name_list(a->arena, last ? ast_string_at(ref->fields, 0) : NULL,
                                        c ? c->name : "?");
        }
    }
    if (ast_is(type_cast, node) && bound_is_regclass(ast_to(type_cast, node)->type))
        (void)name_regclass(a, ast_to(type_cast, node)->arg);
    if (is_sequence_call && ast_count(ast_to(func_call, node)->args)) {
        struct ast_node *c = ast_to(func_call, node)->args->items[0];
        if (name_regclass(a, c)) {
            struct ast_type_cast *cast = ast_new(a->arena, type_cast);
            cast->arg = c;
            cast->type = ast_new(a->arena, type_name);
            cast->type->names = ast_name_list(a->arena, NULL, "regclass");
            ast_to(func_call, node)->args->items[0] = &cast->node;
            return 1;
        }
    }
    return 0;
}

static bool is_own_row(const struct ast_node *node)
{
    const struct ast_list *path =
        ast_is(column_ref, node) ? ast_to(column_ref, node)->fields : NULL;
    return path && ast_is(string, path->items[0]) &&
           strcmp(ast_string_at(path, 0), stored_name_row) == 0;
}

/* Writes the whole row in a check constraint as t.*, with a cast where ROW would expand that. */
static int name_own_row(struct ast_node *node, void *arg)
{
    const struct unmark_args *a = arg;
    struct ast_list *items = ast_is(row_expr, node) ? ast_to(row_expr, node)->args : NULL;
    for (uint32_t i = 0; i < ast_count(items); i++) {
        if (!is_own_row(items->items[i]) || ast_to(column_ref, items->items[i])->fields->count > 1)
            continue;
        struct ast_type_cast *cast = ast_new(a->arena, type_cast);
        cast->arg = items->items[i];
        cast->type = bound_type_name(a->arena, cat_object_type(a->table));
        items->items[i] = &cast->node;
    }
    if (is_own_row(node))
        ast_to(column_ref, node)->fields = ast_list_add(
            a->arena, ast_name_list(a->arena, NULL, a->table->name), ast_new(a->arena, star));
    return 0;
}

static const char *spell_value(void *ctx, struct stored_ref *ref)
{
    return ref->kind == STORED_VALUE ? "VALUE" : NULL;
}

/* Replaces the marker of a domain's value with the keyword VALUE in printed SQL. This is done on
 * the text because the printer would quote or lowercase the word as an identifier. */
static const char *name_value(struct arena *arena, const char *sql)
{
    return stored_text_rewrite(arena, sql, spell_value, NULL);
}

static int parse_bound(const char *bound, bool is_query, struct arena *arena, struct ast_node **out,
                       struct err *err)
{
    struct parse_result parsed;
    if (!is_query)
        return parse_expression(bound, strlen(bound), arena, out, err);
    if (parse_sql(bound, strlen(bound), arena, NULL, &parsed, err) ||
        bug_if(parsed.count != 1, err))
        return err->code;
    *out = parsed.statements[0].node;
    return 0;
}

/* Copies the strings of a node into the arena, which ast_copy does not do. */
static int copy_strings(struct ast_node *node, void *arena)
{
    const struct ast_node_info *info = ast_info(ast_tag_of(node));
    for (uint16_t f = 0; f < info->field_count; f++) {
        void *field = (char *)node + info->fields[f].offset;
        if (info->fields[f].kind == AST_FIELD_STR && *(char **)field)
            *(char **)field = arena_strdup(arena, *(char **)field);
    }
    return 0;
}

static int refuse_implied_operator(const struct unmark_args *a, struct err *err)
{
    err_set(err, ERR_FEATURE_NOT_SUPPORTED,
            "a dump would lose an extension's operator in a definition of \"%s\"",
            a->table ? a->table->name : "?");
    err_detail(err,
               "The definition only implies the operator, for example with JOIN USING, IN or a "
               "comparison of rows, and cannot name its schema.");
    return err_hint(err, "Write the comparison with an operator, as in JOIN ... ON a.x = b.x.");
}

/* Nested shorthands can make the canonical form exponentially large, so its memory is limited. */
static int canonicalize(const struct unmark_args *a, const char *casts, struct shown_tree *tree,
                        struct err *err)
{
    struct mem_account budget = {.limit_bytes = BOUND_ANALYSIS_BYTES_MAX};
    struct arena scratch;
    struct err not_bindable;
    arena_init(&scratch, &budget);
    struct ast_node *root = ast_copy(&scratch, tree->root);
    bool is_bound =
        !a->view->analyzer->canonicalize(a->view, a->table, casts, &root, &scratch, &not_bindable);
    if (is_bound && root) {
        *tree = (struct shown_tree){ast_copy(a->arena, root), true};
        ast_walk(tree->root, &scratch, copy_strings, a->arena);
    }
    arena_done(&scratch);
    return is_bound && !root ? refuse_implied_operator(a, err) : compute_check(0, err);
}

static int double_backslashes(struct ast_node *node, void *arena)
{
    struct ast_a_const *constant = ast_to(a_const, node);
    if (!ast_is(a_const, node) || constant->kind != AST_CONST_STRING)
        return 0;
    char *doubled = arena_alloc(arena, 2 * strlen(constant->text) + 1), *to = doubled;
    for (const char *from = constant->text; (*to++ = *from); from++)
        if (*from == '\\')
            *to++ = *from;
    constant->text = doubled;
    return 0;
}

/* Shows the parameters in a routine's body by name. They are shown by number if a relation in the
 * body has the routine's name, because a qualified name would then mean its column. */
static struct ast_node *restore_parameters(struct unmark_args *args, struct ast_node *body)
{
    if (ast_walk(body, args->arena, find_relation_named, (void *)args->table->name))
        return stored_tree_replace(args->arena, body, number_parameter, args);

    ast_walk(body, args->arena, name_parameter, args);
    return body;
}

int bound_to_tree(const struct catalog_view *view, const char *bound, uint32_t owner_oid,
                  bool is_query, struct arena *arena, struct shown_tree *out, struct err *err)
{
    struct unmark_args args = {.view = view,
                               .arena = arena,
                               .table = owner_oid ? catalog_view_object(view, owner_oid) : NULL};
    struct shown_tree tree = {0};
    const char *casts = is_query ? stored_casts_of(bound) : NULL;
    const char *text = stored_tree_name_targets(view, bound, arena);
    if (parse_bound(text, is_query, arena, &tree.root, err))
        return err->code;

    if (view->env)
        tree.root = stored_tree_remove_casts(arena, tree.root, &casts);
    else if (!is_query)
        tree.root = bound_keep_casts(view, arena, tree.root, "");
    if (!is_query && args.table)
        ast_walk(tree.root, arena, name_own_row, &args);
    if (text != bound)
        ast_walk(tree.root, arena, shorten_outputs, NULL);
    if (view->analyzer && canonicalize(&args, casts, &tree, err))
        return err->code;

    if (is_query)
        ast_walk(tree.root, arena, find_plain, &args);
    if (args.joins)
        ast_walk(tree.root, arena, find_named_by_join, &args);
    if (!view->env) /* The server itself will parse this SQL again. */
        bound_qualify(view, arena, tree.root);
    ast_walk(tree.root, arena, unmark_node, &args);
    if (tree.is_canonical && view->doubles_backslashes)
        ast_walk(tree.root, arena, double_backslashes, arena);

    if (args.table && args.table->function)
        tree.root = restore_parameters(&args, tree.root);
    bool defines_view =
        is_query && args.table && args.table->relation && args.table->relation->view_query;
    if (defines_view) {
        tree.root = view_name_columns(arena, tree.root, args.table);
        if (tree.is_canonical && view->pg_version >= PG_18)
            bare_columns_apply(arena, tree.root);
    }

    *out = tree;
    return 0;
}

const char *bound_print(struct arena *arena, struct shown_tree tree, bool is_pretty)
{
    const struct ast_node *root = tree.root;
    if (tree.is_canonical)
        return name_value(arena, ast_print_canonical(arena, root, is_pretty));
    if (ast_is(select_stmt, root))
        return ast_print_styled(arena, root, is_pretty ? PRINT_PRETTY : PRINT_BRACKETED);
    bool is_operation = ast_is(a_expr, root) || ast_is(bool_expr, root) ||
                        ast_is(null_test, root) || ast_is(boolean_test, root);
    const char *sql = name_value(arena, ast_print(arena, root));
    return is_operation && !is_pretty ? arena_printf(arena, "(%s)", sql) : sql;
}

/* Returns true if the text is NULL or one quoted string. */
static bool is_bare_literal(const char *text)
{
    if (strcmp(text, "NULL") == 0)
        return true;
    text += *text == 'E';
    if (*text != '\'')
        return false;
    for (text++; *text; text++)
        if (*text == '\'' && *++text != '\'')
            return *text == 0;
    return false;
}

const char *bound_typed_default(struct arena *arena, const char *bound, uint32_t type)
{
    if (!bound || !is_bare_literal(bound))
        return bound;
    if (type >= USER_TYPE_FIRST || extension_has(type))
        return arena_printf(arena, "%s::%s", bound, stored_name_quoted(arena, type));
    if (type_info(type)->flags & TYPE_PSEUDO)
        return bound;
    const char *name = ast_print(arena, &bound_type_name(arena, type)->node);
    return arena_printf(arena, "%s::%s", bound, name);
}

int bound_to_sql(const struct catalog_view *view, const char *bound, uint32_t table_oid,
                 bool is_query, struct arena *arena, const char **sql, struct err *err)
{
    struct catalog_view as_stored = *view;
    struct shown_tree tree = {0};
    as_stored.analyzer = NULL;
    int rc = bound_to_tree(&as_stored, bound, table_oid, is_query, arena, &tree, err);
    if (!rc)
        *sql = name_value(arena, ast_print(arena, tree.root));
    return rc;
}

int bound_view_to_sql(const struct catalog_view *view, const struct cat_object *obj, bool pretty,
                      struct arena *arena, const char **sql, struct err *err)
{
    struct shown_tree tree = {0};
    int rc = bound_to_tree(view, obj->relation->view_query, obj->oid, true, arena, &tree, err);
    if (!rc)
        *sql = bound_print(arena, tree, pretty);
    return rc;
}
