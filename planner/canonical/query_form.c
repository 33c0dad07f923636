/* query_form.c: gives a query the output names, aliases and keys that PostgreSQL shows. */
#include <string.h>

#include "parser/output_name.h"
#include "planner/bind/bind_routine.h"
#include "planner/bind/coerce_user.h"
#include "planner/canonical/canonical_int.h"
#include "planner/catalog/catalog_type.h"
#include "types/stored/stored_name.h"

/* ---- output names ---- */

static bool is_star(const struct ast_node *value)
{
    const struct ast_list *path = ast_is(column_ref, value) ? ast_to(column_ref, value)->fields
                                  : ast_is(a_indirection, value)
                                      ? ast_to(a_indirection, value)->indirection
                                      : NULL;
    return path && ast_is(star, path->items[path->count - 1]);
}

static struct ast_res_target *target_at(const struct ast_select_stmt *select, uint32_t i)
{
    return ast_to(res_target, select->targets->items[i]);
}

static bool has_star(const struct ast_select_stmt *select)
{
    for (uint32_t i = 0; i < ast_count(select->targets); i++)
        if (is_star(target_at(select, i)->val))
            return true;
    return false;
}

static const struct ast_select_stmt *first_arm(const struct ast_select_stmt *select)
{
    while (select->setop)
        select = ast_to(select_stmt, select->arms->items[0]);
    return select;
}

/* Names every output column, because the later passes change what an implied name comes from. */
int query_form_name_outputs(struct canonical *c, const struct tree_place *place)
{
    const struct ast_select_stmt *select = ast_to(select_stmt, *place->slot);
    for (uint32_t i = 0; ast_is(select_stmt, select) && i < ast_count(select->targets); i++) {
        struct ast_res_target *target = target_at(select, i);
        if (!is_star(target->val))
            target->name = ast_output_name(target);
    }
    return 0;
}

/* Removes the names that say nothing. The arms of the outermost set operation share their names. */
static void tidy_names(struct canonical *c, const struct tree_place *place)
{
    const struct ast_select_stmt *select = ast_to(select_stmt, *place->slot);
    while (ast_is(select_stmt, tree_parent(place)))
        place = place->parent;
    const struct ast_select_stmt *first = first_arm(ast_to(select_stmt, *place->slot));
    bool are_visible =
        select == first && !ast_is(sub_link, tree_parent(place)) &&
        (place->parent || !c->options.variables); /* A routine has no column names. */
    bool are_shared = !place->parent && first->targets && !has_star(first) && !has_star(select);
    for (uint32_t i = 0; i < ast_count(select->targets); i++) {
        struct ast_res_target *target = target_at(select, i);
        if (!target->name)
            continue;
        const char *name = are_shared ? ast_output_name(target_at(first, i)) : target->name;
        /* The name of a cast to a user-defined type is that type's marker. */
        const struct cat_object *type =
            stored_name_is_marker(name)
                ? catalog_type_object(c->reader, catalog_type_named(c->reader, NULL, name))
                : NULL;
        target->name = NULL;
        if (ast_is(column_ref, target->val) ? strcmp(ast_output_name(target), name) != 0
                                            : are_visible || strcmp(name, "?column?") != 0)
            target->name = type ? type->name : name;
    }
}

/* ---- aliases ---- */

struct alias_search {
    struct arena *arena;
    const char *name, *new_name;
};

static const char *alias_of(const struct ast_node *node)
{
    if (ast_is(range_var, node) && !ast_to(range_var, node)->alias)
        return ast_to(range_var, node)->name;
    return ast_is(alias, node) ? ast_to(alias, node)->name : "";
}

static int find_alias(struct ast_node *node, void *name)
{
    return strcmp(alias_of(node), name) == 0 ? -1 : 0;
}

static int find_alias_of_level(struct ast_node *node, void *name)
{
    return ast_is(select_stmt, node) ? 1 : find_alias(node, name);
}

/* Returns true if a query around `place` has a FROM item with this name. */
static bool is_taken_outside(struct canonical *c, const struct tree_place *place, const char *name)
{
    while ((place = place->parent)) {
        const struct ast_list *from =
            ast_is(select_stmt, *place->slot) ? ast_to(select_stmt, *place->slot)->from : NULL;
        for (uint32_t i = 0; i < ast_count(from); i++)
            if (ast_walk(from->items[i], c->arena, find_alias_of_level, (void *)name))
                return true;
    }
    return false;
}

/* Finds a use of the name that rename_alias could not follow, such as a whole-row reference. */
static int find_obstacle(struct ast_node *node, void *name)
{
    const struct ast_list *fields =
        ast_is(column_ref, node) ? ast_to(column_ref, node)->fields : NULL;
    bool is_bare = ast_count(fields) == 1 && ast_is(string, fields->items[0]) &&
                   strcmp(ast_string_at(fields, 0), name) == 0;
    return is_bare || ast_count(fields) > 2 || ast_is(locking_clause, node) ? -1 : 0;
}

static int rename_alias(struct ast_node *node, void *arg)
{
    const struct alias_search *search = arg;
    struct ast_list *fields = ast_is(column_ref, node) ? ast_to(column_ref, node)->fields : NULL;
    if (ast_count(fields) == 2 && strcmp(ast_string_at(fields, 0), search->name) == 0)
        fields->items[0] = ast_new_string(search->arena, search->new_name);
    if (strcmp(alias_of(node), search->name) != 0)
        return 0;
    struct ast_alias *alias = ast_to(alias, node);
    if (ast_is(range_var, node))
        alias = ast_to(range_var, node)->alias = ast_new(search->arena, alias);
    alias->name = search->new_name;
    return 0;
}

/* Renames a FROM item that has the name of one in an outer query, as in FROM t t_1. */
int query_form_separate_aliases(struct canonical *c, const struct tree_place *place)
{
    enum { STEM_BYTES_MAX = 59 }; /* The suffix must fit into an identifier. */
    struct alias_search search = {c->arena, alias_of(*place->slot)};
    const char *stem = search.name;
    if (!stem[0] || strlen(stem) > STEM_BYTES_MAX)
        return 0;
    while (place->parent && !ast_is(select_stmt, *place->slot))
        place = place->parent;
    if (!is_taken_outside(c, place, stem) ||
        ast_walk(*place->slot, c->arena, find_obstacle, (void *)stem))
        return 0;
    for (uint32_t i = 0; i < ast_count(c->aliases); i += 2)
        if (ast_string_at(c->aliases, i) == search.name)
            stem = ast_string_at(c->aliases, i + 1);
    uint32_t number = 0;
    do
        search.new_name = arena_printf(c->arena, "%s_%u", stem, ++number);
    while (is_taken_outside(c, place, search.new_name) ||
           ast_walk(*place->slot, c->arena, find_alias, (void *)search.new_name));
    c->aliases = ast_list_add(c->arena, c->aliases, ast_new_string(c->arena, search.new_name));
    ast_list_add(c->arena, c->aliases, ast_new_string(c->arena, stem));
    ast_walk(*place->slot, c->arena, rename_alias, &search);
    return 0;
}

/* ---- policies ---- */

static const struct expr *skip_outer(const struct expr *e)
{
    while (e->op == EXPR_OUTER && e->extra)
        e = e->extra;
    return e;
}

static bool find_first_column(const struct expr *e, void *column, bool *stop)
{
    *stop = e->op == EXPR_COLUMN;
    if (*stop)
        *(const struct expr **)column = e;
    return true;
}

/* CREATE POLICY cannot give its table an alias, so policy.c must rename the other relations. The
 * references to the table get the qualifier stored_name_row and the current names of their columns.
 * Every whole row is written as `name.*`, within COALESCE where the star would be expanded. */
int query_form_mark_own_row(struct canonical *c, const struct tree_place *place)
{
    struct ast_column_ref *ref = ast_to(column_ref, *place->slot);
    const struct bind_note *note =
        ast_is(column_ref, ref) ? bind_trace_find(&c->binder, ref) : NULL;
    const struct expr *e = note ? skip_outer(note->expr) : NULL, *column = NULL;
    if (!e || !c->query->from || !c->query->from->is_leaf)
        return 0;
    const struct rel *own = bind_rel(&c->binder, c->query->from->rel);
    expr_walk(e, find_first_column, (void *)&column);
    bool is_own = column && column->rel == own->number && own->object;
    const struct cat_column *named =
        is_own && e == column ? cat_column_at(own->object->relation, own->columns[e->index].attnum)
                              : NULL;
    if (named)
        ref->fields = ast_name_list(c->arena, stored_name_row, named->name);
    bool is_bare = ref->fields->count == 1;
    if (!bind_is_row_made(e->op == EXPR_CASE ? e->args[e->n_args - 1] : e) || !(is_own || is_bare))
        return 0;
    const char *name = is_own ? stored_name_row : ast_string_at(ref->fields, 0);
    ref->fields =
        ast_list_add(c->arena, ast_name_list(c->arena, NULL, name), ast_new(c->arena, star));
    if (is_bare &&
        (ast_is(res_target, tree_parent(place)) || ast_is(row_expr, tree_parent(place)))) {
        struct ast_coalesce_expr *call = ast_new(c->arena, coalesce_expr);
        call->args = ast_list_add(c->arena, NULL, ref);
        *place->slot = &call->node;
    }
    return 0;
}

/* ---- keys ---- */

/* Returns the 1-based position of the output column that a key refers to, or 0. */
static uint32_t find_output(const struct ast_select_stmt *select, const struct ast_node *key)
{
    const struct ast_list *name = ast_is(column_ref, key) ? ast_to(column_ref, key)->fields : NULL;
    if (!select->targets || has_star(select))
        return 0;
    if (ast_is(a_const, key) && ast_to(a_const, key)->kind == AST_CONST_INT)
        return (uint32_t)ast_to(a_const, key)->ival;
    for (uint32_t i = 0; ast_count(name) == 1 && i < select->targets->count; i++)
        if (strcmp(ast_output_name(target_at(select, i)), ast_string_at(name, 0)) == 0)
            return i + 1;
    return 0;
}

/* Returns true if the expression of an output column means that column when it stands as a key. */
static bool may_repeat(const struct canonical *c, const struct ast_node *value)
{
    const struct bind_note *note = bind_trace_find(&c->binder, value);
    return note && !(expr_traits(note->expr) & (EXPR_HAS_VOLATILE | EXPR_HAS_SRF)) &&
           !(ast_is(column_ref, value) && ast_to(column_ref, value)->fields->count == 1);
}

/* A key is shown as an expression, and in a set operation as a position. */
static void write_key(struct canonical *c, const struct ast_select_stmt *select,
                      struct ast_node **key)
{
    uint32_t position =
        bind_trace_find(&c->binder, *key) ? 0 : find_output(first_arm(select), *key);
    if (position && !select->setop && may_repeat(c, target_at(select, position - 1)->val)) {
        *key = ast_copy(c->arena, target_at(select, position - 1)->val);
    } else if (position) {
        struct ast_a_const *number = ast_new(c->arena, a_const);
        number->kind = AST_CONST_INT;
        number->ival = position;
        *key = &number->node;
    }
    /* A constant needs its type here, or it would be read as a position. */
    const struct ast_a_const *constant = ast_to(a_const, *key);
    if (ast_is(a_const, *key) &&
        (constant->kind == AST_CONST_FLOAT || constant->kind == AST_CONST_BOOL)) {
        struct ast_resolved_cast *label = ast_new(c->arena, resolved_cast);
        label->arg = *key;
        label->is_label = true;
        label->type = constant->kind == AST_CONST_BOOL ? "boolean"
                      : strchr(constant->text, '.')    ? "numeric"
                                                       : "integer";
        *key = &label->node;
    }
}

static void drop_default_order(struct ast_sort_by *sort)
{
    if (sort->dir == AST_SORT_USING)
        return;
    if (sort->nulls == (sort->dir == AST_SORT_DESC ? AST_NULLS_FIRST : AST_NULLS_LAST))
        sort->nulls = AST_NULLS_DEFAULT;
    if (sort->dir == AST_SORT_ASC)
        sort->dir = AST_SORT_DEFAULT;
}

/* Each single key of GROUPING SETS stands in parentheses. */
static void enclose_sets(struct canonical *c, struct ast_grouping_set *sets)
{
    for (uint32_t i = 0; sets->kind == AST_GROUPING_SETS && i < ast_count(sets->content); i++) {
        if (!ast_is(column_ref, sets->content->items[i]))
            continue;
        struct ast_row_expr *set = ast_new(c->arena, row_expr);
        set->args = ast_list_add(c->arena, NULL, sets->content->items[i]);
        sets->content->items[i] = &set->node;
    }
}

static int write_grouping_key(struct canonical *c, const struct tree_place *place)
{
    const struct tree_place *above = place->parent;
    while (above &&
           (ast_is(grouping_set, *above->slot) ||
            (ast_is(row_expr, *above->slot) && !bind_trace_find(&c->binder, *above->slot))))
        above = above->parent;
    if (above && above != place->parent && ast_is(select_stmt, *above->slot) && !above->parent)
        write_key(c, ast_to(select_stmt, *above->slot), place->slot);
    if (ast_is(grouping_set, *place->slot))
        enclose_sets(c, ast_to(grouping_set, *place->slot));
    return 0;
}

/* A system table gets its marker, so that it is printed with its schema only if that is needed. */
static void mark_system_table(struct canonical *c, const struct tree_place *place)
{
    struct ast_range_var *table = ast_to(range_var, *place->slot);
    for (; place->parent && !ast_is(select_stmt, *place->slot); place = place->parent)
        if (ast_is(join_expr, *place->slot) && ast_to(join_expr, *place->slot)->alias)
            return;
    /* A star over marked tables is expanded by their stored column lists, which this one lacks. */
    if (has_star(ast_to(select_stmt, *place->slot)))
        return;
    const struct cat_object *obj =
        table->schema ? catalog_view_relation(c->reader, table->schema, table->name) : NULL;
    if (obj && !table->catalog && !(table->alias && table->alias->columns))
        table->name = stored_name_of_object(c->arena, obj->oid);
}

/* A function in FROM shows the names of all its columns, and LATERAL if it reads other items. */
static void write_function_item(struct canonical *c, const struct tree_place *place)
{
    struct ast_range_function *f = ast_to(range_function, *place->slot);
    const struct ast_range_function_item *item =
        ast_to(range_function_item, f->functions->items[0]);
    const struct bind_note *note = bind_trace_find(&c->binder, item->func);
    const struct ast_node *parent = tree_parent(place);
    const struct ast_node *first = NULL;
    if (ast_is(join_expr, parent))
        first = ast_to(join_expr, parent)->left;
    else if (ast_is(select_stmt, parent))
        first = ast_to(select_stmt, parent)->from->items[0];
    if (!note || f->is_rows_from)
        return;
    f->lateral |= first != &f->node && (expr_traits(note->expr) & EXPR_HAS_OUTER);
    if (f->column_defs)
        return;
    if (!f->alias) {
        f->alias = ast_new(c->arena, alias);
        f->alias->name = ast_output_name(&(struct ast_res_target){.val = item->func});
    }
    struct target *fields;
    uint32_t n = bind_record_fields(&c->binder, note->expr, &fields), width = n ? n : 1;
    for (uint32_t i = ast_count(f->alias->columns); i < width + f->ordinality; i++) {
        const char *name = i == width ? "ordinality"
                           : n        ? fields[i].name
                                      : bind_value_name(&c->binder, note->expr, f->alias->name);
        f->alias->columns =
            ast_list_add(c->arena, f->alias->columns, ast_new_string(c->arena, name));
    }
}

int query_form_write_clauses(struct canonical *c, const struct tree_place *place)
{
    struct ast_select_stmt *select = ast_to(select_stmt, *place->slot);
    bool has_sets = false;
    if (ast_is(range_var, *place->slot))
        mark_system_table(c, place);
    if (ast_is(range_function, *place->slot))
        write_function_item(c, place);
    if (ast_is(sort_by, *place->slot))
        drop_default_order(ast_to(sort_by, *place->slot));
    if (!ast_is(select_stmt, select))
        return 0;
    for (uint32_t i = 0; i < ast_count(select->order_by); i++)
        write_key(c, select, &ast_to(sort_by, select->order_by->items[i])->expr);
    for (uint32_t i = 0; i < ast_count(select->distinct_on); i++)
        write_key(c, select, &select->distinct_on->items[i]);
    for (uint32_t i = 0; i < ast_count(select->group_by); i++) {
        struct ast_node **key = &select->group_by->items[i];
        has_sets |= ast_is(grouping_set, *key) || ast_is(row_expr, *key);
        write_key(c, select, key);
    }
    if (has_sets && tree_walk(c, place->slot, CHILDREN_FIRST, write_grouping_key))
        return c->err->code;
    tidy_names(c, place);
    return 0;
}
