/* view_names.c: renames the output columns of a view's query. */
#include "planner/catalog/deparse/view_names.h"

#include <string.h>

#include "parser/output_name.h"

struct names {
    struct arena *arena;
    const struct cat_relation *view;
    const char **before; /* The names that the query itself gives its output columns. */
    bool changed;        /* True if a column of the view now has a different name. */
    /* True if renaming the outputs could change the meaning of a name in the query. */
    bool unclear;
};

static const char *now(const struct names *n, uint32_t i)
{
    return n->view->columns[i].name;
}

static struct ast_select_stmt *first_arm(struct ast_select_stmt *query)
{
    while (query->setop != AST_SETOP_NONE)
        query = ast_to(select_stmt, query->arms->items[0]);
    return query;
}

/* Fills n->before from the query's first SELECT. Returns false if a star makes the names unknown.
 */
static bool read_names(struct names *n, const struct ast_select_stmt *first)
{
    uint32_t count = n->view->n_columns;
    n->before = arena_array(n->arena, const char *, count + 1);
    if (!ast_count(first->values) && ast_count(first->targets) != count)
        return false;
    for (uint32_t i = 0; i < count; i++) {
        const struct ast_res_target *t =
            ast_count(first->values) ? NULL : ast_to(res_target, first->targets->items[i]);
        if (t && ast_ends_in_star(t->val))
            return false;
        n->before[i] = t ? ast_output_name(t) : arena_printf(n->arena, "column%u", i + 1);
        n->changed |= strcmp(n->before[i], now(n, i)) != 0;
    }
    return true;
}

/* Returns the position of the output column that an unqualified name refers to, as in ORDER BY.
 * Returns -1 if `item` is anything else. */
static int32_t find_output(struct names *n, const struct ast_node *item)
{
    if (!ast_is(column_ref, item) || ast_count(ast_to(column_ref, item)->fields) != 1)
        return -1;
    const char *name = ast_string_at(ast_to(column_ref, item)->fields, 0);
    for (uint32_t i = 0; i < n->view->n_columns; i++)
        if (strcmp(n->before[i], name) == 0)
            return (int32_t)i;
    for (uint32_t i = 0; i < n->view->n_columns; i++)
        n->unclear |= strcmp(now(n, i), name) == 0;
    return -1;
}

static void place_output(struct names *n, struct ast_node **item)
{
    int32_t i = find_output(n, *item);
    if (i < 0 || strcmp(n->before[i], now(n, (uint32_t)i)) == 0)
        return;
    struct ast_a_const *place = ast_new(n->arena, a_const);
    place->kind = AST_CONST_INT;
    place->ival = i + 1;
    *item = &place->node;
}

/* Replaces references to renamed output columns with their positions, so that ORDER BY x becomes,
 * for example, ORDER BY 2. */
static void place_outputs(struct names *n, struct ast_select_stmt *query)
{
    for (uint32_t i = 0; i < ast_count(query->order_by); i++)
        place_output(n, &ast_to(sort_by, query->order_by->items[i])->expr);
    for (uint32_t i = 0; i < ast_count(query->distinct_on); i++)
        place_output(n, &query->distinct_on->items[i]);
    /* GROUP BY x prefers an input column over an output column, and only the binder can tell which
     * one it means. */
    for (uint32_t i = 0; i < ast_count(query->group_by); i++) {
        int32_t at = find_output(n, query->group_by->items[i]);
        n->unclear |= at >= 0 && strcmp(n->before[at], now(n, (uint32_t)at)) != 0;
    }
}

/* Wraps the query to rename its columns: SELECT v.a, v.b FROM (query) v(a, b). */
static struct ast_node *wrap(struct names *n, struct ast_node *query, const char *name)
{
    struct ast_select_stmt *outer = ast_new(n->arena, select_stmt);
    struct ast_range_subselect *from = ast_new(n->arena, range_subselect);
    from->query = query;
    from->alias = ast_new(n->arena, alias);
    from->alias->name = name;
    for (uint32_t i = 0; i < n->view->n_columns; i++) {
        struct ast_res_target *target = ast_new(n->arena, res_target);
        struct ast_column_ref *ref = ast_new(n->arena, column_ref);
        ref->fields = ast_name_list(n->arena, name, now(n, i));
        target->val = &ref->node;
        outer->targets = ast_list_add(n->arena, outer->targets, target);
        from->alias->columns =
            ast_list_add(n->arena, from->alias->columns, ast_new_string(n->arena, now(n, i)));
    }
    outer->from = ast_list_add(n->arena, NULL, from);
    return &outer->node;
}

struct ast_node *view_name_columns(struct arena *arena, struct ast_node *query,
                                   const struct cat_object *view)
{
    struct names n = {.arena = arena, .view = view->relation};
    struct ast_select_stmt *top = ast_to(select_stmt, query), *first = first_arm(top);
    if (!read_names(&n, first))
        return wrap(&n, query, view->name);
    if (n.changed && !ast_count(first->values)) {
        struct ast_node *original = ast_copy(arena, query);
        place_outputs(&n, top);
        for (struct ast_select_stmt *arm = top; arm != first;) {
            arm = ast_to(select_stmt, arm->arms->items[0]);
            place_outputs(&n, arm);
        }
        query = n.unclear ? original : query;
    }
    if (n.changed && (n.unclear || ast_count(first->values)))
        return wrap(&n, query, view->name);
    for (uint32_t i = 0; i < ast_count(first->targets); i++) {
        struct ast_res_target *t = ast_to(res_target, first->targets->items[i]);
        bool own = ast_is(column_ref, t->val) && strcmp(n.before[i], now(&n, i)) == 0 && !t->name;
        t->name = own ? NULL : now(&n, i);
    }
    return query;
}
