/* copy_ctid.c: recognizes a COPY of rows with their ctid, and sorts its query. */
#include "server/command/copy/copy_ctid.h"

#include <string.h>

static bool ends_with(const struct ast_list *names, const char *name)
{
    const struct ast_node *last = names->items[ast_count(names) - 1];
    return ast_is(string, last) && strcmp(ast_string_at(names, ast_count(names) - 1), name) == 0;
}

static bool is_ctid_text(const struct ast_node *value)
{
    if (!ast_is(type_cast, value))
        return false;
    const struct ast_type_cast *cast = ast_to(type_cast, value);
    return ast_is(column_ref, cast->arg) &&
           ends_with(ast_to(column_ref, cast->arg)->fields, "ctid") &&
           ends_with(cast->type->names, "text");
}

static bool selects_ctid_text(const struct ast_select_stmt *select)
{
    for (uint32_t i = 0; i < ast_count(select->targets); i++) {
        const struct ast_res_target *target = ast_to(res_target, select->targets->items[i]);
        if (!target->name && is_ctid_text(target->val))
            return true;
    }
    return false;
}

/* A view or a WITH query can have an ordinary column with that name. */
static bool reads_rows_of_one_table(const struct catalog_view *view,
                                    const struct ast_select_stmt *select)
{
    if (ast_count(select->from) != 1 || !ast_is(range_var, select->from->items[0]) || select->with)
        return false;

    const struct ast_range_var *name = ast_to(range_var, select->from->items[0]);
    const struct cat_object *table = catalog_view_relation(view, name->schema, name->name);
    return table && table->relation && table->relation->kind == 'r' && !select->distinct &&
           !select->distinct_on && !select->group_by && !select->order_by;
}

/* The name is qualified, because ORDER BY would otherwise find the text in the select list. */
static struct ast_list *order_by_ctid(struct arena *arena, const struct ast_range_var *table)
{
    const char *qualifier = table->alias ? table->alias->name : table->name;
    struct ast_column_ref *column = ast_new(arena, column_ref);
    column->fields = ast_list_add(arena, NULL, ast_new_string(arena, qualifier));
    column->fields = ast_list_add(arena, column->fields, ast_new_string(arena, "ctid"));

    struct ast_sort_by *key = ast_new(arena, sort_by);
    key->expr = &column->node;
    return ast_list_add(arena, NULL, key);
}

const struct ast_node *copy_ctid_sort(const struct catalog_view *view, const struct ast_node *query,
                                      struct arena *arena)
{
    const struct ast_select_stmt *select = ast_to(select_stmt, query);
    if (!ast_is(select_stmt, query) || !selects_ctid_text(select) ||
        !reads_rows_of_one_table(view, select))
        return NULL;

    struct ast_select_stmt *sorted = arena_memdup(arena, select, sizeof *select);
    sorted->order_by = order_by_ctid(arena, ast_to(range_var, select->from->items[0]));
    return &sorted->node;
}
