/* join_alias.c: computes the positions of columns in the joins of stored queries. */
#include "planner/catalog/deparse/join_alias.h"

#include <stdlib.h>
#include <string.h>

#include "parser/output_name.h"
#include "types/stored/stored_name.h"

enum { DEPTH_MAX = 64 };

/* The leading output columns of a FROM item, as they were when the query was stored. */
struct columns {
    struct ast_list *names; /* The column names. A dropped column has an empty name. */
    bool is_complete;
};

struct lister {
    const struct catalog_view *view;
    struct arena *arena;
    /* Together with `attnum`, identifies a column to list as if it had been dropped. */
    uint32_t table_oid;
    int32_t attnum;
};

static void add_name(const struct lister *l, struct columns *c, const char *name)
{
    c->names = ast_list_add(l->arena, c->names, ast_new_string(l->arena, name));
}

static bool is_stored_table(const struct ast_range_var *table)
{
    return stored_name_is_marker(table->name) && table->alias;
}

/* Lists the columns of a table in a stored query, whose alias records their numbers and names. */
static struct columns list_table(const struct lister *l, const struct ast_range_var *table)
{
    const struct cat_object *obj =
        is_stored_table(table) ? catalog_view_object(l->view, stored_name_oid(table->name)) : NULL;
    struct columns all = {.is_complete = obj != NULL};
    for (uint32_t i = 0; obj && i < ast_count(table->alias->columns); i++) {
        struct stored_alias entry = stored_name_alias(ast_string_at(table->alias->columns, i));
        const struct cat_column *column = cat_column_at(obj->relation, entry.attnum);
        bool is_left_out = obj->oid == l->table_oid && entry.attnum == l->attnum;
        add_name(l, &all, column && !column->dropped && !is_left_out ? entry.name : "");
    }
    return all;
}

static struct columns apply_alias(const struct lister *l, struct columns c,
                                  const struct ast_alias *alias)
{
    struct columns renamed = {.is_complete = c.is_complete};
    for (uint32_t i = 0; i < ast_count(c.names); i++) {
        const char *name = ast_string_at(c.names, i);
        bool is_named = *name && alias && i < ast_count(alias->columns);
        add_name(l, &renamed, is_named ? ast_string_at(alias->columns, i) : name);
    }
    return renamed;
}

static struct columns list_subquery(const struct lister *l, const struct ast_range_subselect *sub)
{
    const struct ast_list *targets =
        ast_is(select_stmt, sub->query) ? ast_to(select_stmt, sub->query)->targets : NULL;
    struct columns all = {.is_complete = ast_count(targets) > 0};
    for (uint32_t i = 0; all.is_complete && i < ast_count(targets); i++) {
        const struct ast_res_target *target = ast_to(res_target, targets->items[i]);
        all.is_complete = !ast_ends_in_star(target->val);
        if (all.is_complete)
            add_name(l, &all, ast_output_name(target));
    }
    return apply_alias(l, all, sub->alias);
}

static bool is_merged(const struct ast_join_expr *join, const char *name)
{
    for (uint32_t i = 0; i < ast_count(join->using_columns); i++)
        if (strcmp(ast_string_at(join->using_columns, i), name) == 0)
            return true;
    return false;
}

static struct columns list_item(const struct lister *l, const struct ast_node *item, int depth);

/* Lists the output columns of a join, starting with the USING columns. A NATURAL join was rewritten
 * to USING when it was stored. */
static struct columns list_join(const struct lister *l, const struct ast_join_expr *join, int depth)
{
    struct columns all = {.is_complete = !join->natural};
    for (uint32_t i = 0; i < ast_count(join->using_columns); i++)
        add_name(l, &all, ast_string_at(join->using_columns, i));
    for (int side = 0; side < 2 && all.is_complete; side++) {
        struct columns own = list_item(l, side ? join->right : join->left, depth + 1);
        for (uint32_t i = 0; i < ast_count(own.names); i++)
            if (!is_merged(join, ast_string_at(own.names, i)))
                add_name(l, &all, ast_string_at(own.names, i));
        all.is_complete = own.is_complete;
    }
    return all;
}

static struct columns list_item(const struct lister *l, const struct ast_node *item, int depth)
{
    if (ast_is(range_table_sample, item))
        item = ast_to(range_table_sample, item)->relation;
    if (ast_is(range_var, item))
        return list_table(l, ast_to(range_var, item));
    if (ast_is(range_subselect, item))
        return list_subquery(l, ast_to(range_subselect, item));
    if (!ast_is(join_expr, item) || depth == DEPTH_MAX)
        return (struct columns){0};
    const struct ast_join_expr *join = ast_to(join_expr, item);
    return apply_alias(l, list_join(l, join, depth), join->alias);
}

static struct ast_alias *without_dropped(struct arena *arena, const struct ast_alias *alias,
                                         struct columns then)
{
    struct ast_alias *now = arena_memdup(arena, alias, sizeof *alias);
    now->columns = NULL;
    for (uint32_t i = 0; i < ast_count(alias->columns); i++)
        if (i >= ast_count(then.names) || *ast_string_at(then.names, i))
            now->columns = ast_list_add(arena, now->columns, alias->columns->items[i]);
    return now;
}

struct ast_alias *join_alias_current(const struct catalog_view *view, struct arena *arena,
                                     const struct ast_join_expr *join)
{
    if (!ast_count(join->alias->columns))
        return join->alias;
    return without_dropped(arena, join->alias, list_join(&(struct lister){view, arena}, join, 0));
}

uint32_t join_alias_count_known(const struct catalog_view *view, struct arena *arena,
                                const struct ast_join_expr *join)
{
    struct columns known = list_join(&(struct lister){view, arena}, join, 0);
    return known.is_complete ? UINT32_MAX : ast_count(known.names);
}

struct ast_alias *join_alias_of_table(const struct catalog_view *view, struct arena *arena,
                                      const struct ast_range_var *table)
{
    return without_dropped(arena, table->alias, list_table(&(struct lister){view, arena}, table));
}

struct ast_list *join_alias_names_of(const struct catalog_view *view, struct arena *arena,
                                     const struct ast_join_expr *join, uint32_t table_oid,
                                     int32_t attnum)
{
    struct columns with = list_item(&(struct lister){view, arena}, &join->node, 0);
    struct columns without =
        list_item(&(struct lister){view, arena, table_oid, attnum}, &join->node, 0);
    struct ast_list *names = NULL;
    uint32_t n = ast_count(with.names);
    for (uint32_t i = 0; i < n && i < ast_count(without.names); i++)
        if (*ast_string_at(with.names, i) && !*ast_string_at(without.names, i))
            names = ast_list_add(arena, names, with.names->items[i]);
    return names;
}
