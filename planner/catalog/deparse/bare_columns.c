/* bare_columns.c: removes the qualifiers of columns from the syntax tree of a view. */
#include "planner/catalog/deparse/bare_columns.h"

#include <string.h>

#include "parser/output_name.h"

struct walk {
    struct arena *arena;
    const struct ast_select_stmt *select;
};

/* Returns the name of a column, or NULL if `node` is anything else. */
static const char *get_column(const struct ast_node *node)
{
    const struct ast_list *path =
        ast_is(column_ref, node) ? ast_to(column_ref, node)->fields : NULL;
    bool is_plain = path && path->count <= 2 && ast_is(string, path->items[path->count - 1]);
    return is_plain ? ast_string_at(path, path->count - 1) : NULL;
}

static bool is_sort_key(const struct ast_select_stmt *select, const struct ast_node *node)
{
    for (uint32_t i = 0; i < ast_count(select->order_by); i++)
        if (ast_to(sort_by, select->order_by->items[i])->expr == node)
            return true;
    for (uint32_t i = 0; i < ast_count(select->distinct_on); i++)
        if (select->distinct_on->items[i] == node)
            return true;
    return false;
}

static bool names_other_output(const struct ast_select_stmt *select, const char *name)
{
    for (uint32_t i = 0; i < ast_count(select->targets); i++) {
        const struct ast_res_target *target = ast_to(res_target, select->targets->items[i]);
        const char *column = get_column(target->val);
        if (strcmp(ast_output_name(target), name) == 0 && (!column || strcmp(column, name) != 0))
            return true;
    }
    return false;
}

static int remove_qualifier(struct ast_node *node, void *arg)
{
    const struct walk *w = arg;
    if (ast_is(select_stmt, node))
        return node != &w->select->node;
    const char *name = get_column(node);
    if (name && !(is_sort_key(w->select, node) && names_other_output(w->select, name)))
        ast_to(column_ref, node)->fields = ast_name_list(w->arena, NULL, name);
    return 0;
}

void bare_columns_apply(struct arena *arena, struct ast_node *query)
{
    const struct ast_select_stmt *select = ast_to(select_stmt, query);
    if (ast_is(select_stmt, query) && ast_count(select->from) == 1 &&
        !ast_is(join_expr, select->from->items[0]))
        ast_walk(query, arena, remove_qualifier, &(struct walk){arena, select});
}
