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

static bool may_be_several_columns(const struct ast_node *value)
{
    if (!ast_is(column_ref, value))
        return ast_is(a_indirection, value);
    const struct ast_list *fields = ast_to(column_ref, value)->fields;
    return ast_is(star, fields->items[ast_count(fields) - 1]);
}

static bool reads_rows_of_one_table(const struct ast_select_stmt *select)
{
    return ast_count(select->from) == 1 && ast_is(range_var, select->from->items[0]) &&
           !select->distinct && !select->distinct_on && !select->group_by && !select->order_by;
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

const struct ast_node *copy_ctid_sort(struct arena *arena, const struct ast_node *query,
                                      uint32_t *from_end)
{
    if (!ast_is(select_stmt, query) || !reads_rows_of_one_table(ast_to(select_stmt, query)))
        return query;

    const struct ast_select_stmt *select = ast_to(select_stmt, query);
    uint32_t count = ast_count(select->targets);
    for (uint32_t i = count; i--;) {
        const struct ast_node *value = ast_to(res_target, select->targets->items[i])->val;
        if (may_be_several_columns(value))
            break;
        if (!is_ctid_text(value))
            continue;

        struct ast_select_stmt *sorted = arena_memdup(arena, select, sizeof *select);
        sorted->order_by = order_by_ctid(arena, ast_to(range_var, select->from->items[0]));
        *from_end = count - i;
        return &sorted->node;
    }
    return query;
}
