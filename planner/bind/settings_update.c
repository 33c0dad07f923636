/* settings_update.c: builds the syntax tree of the query that updates pg_settings. */
#include "planner/bind/settings_update.h"

#include <string.h>

/* Returns the value that the statement assigns to pg_settings.setting, or NULL. */
static struct ast_node *find_value(const struct binder *b, const struct ast_update_stmt *stmt)
{
    const struct ast_range_var *name = stmt->relation;
    if (strcmp(name->name, "pg_settings") != 0 || stmt->returning || ast_count(stmt->targets) != 1)
        return NULL;

    const struct cat_object *view = catalog_view_relation(b->view, name->schema, name->name);
    if (!view || !view->relation->system || !ast_is(res_target, stmt->targets->items[0]))
        return NULL;

    const struct ast_res_target *set = ast_to(res_target, stmt->targets->items[0]);
    return !set->indirection && strcmp(set->name, "setting") == 0 ? set->val : NULL;
}

static struct ast_node *make_column(struct arena *arena, const char *table, const char *column)
{
    struct ast_column_ref *ref = ast_new(arena, column_ref);
    ref->fields = ast_name_list(arena, table, column);
    return &ref->node;
}

static struct ast_node *make_constant(struct arena *arena, enum ast_const_kind kind)
{
    struct ast_a_const *zero = ast_new(arena, a_const);
    zero->kind = kind;
    return &zero->node;
}

static struct ast_res_target *make_call(struct arena *arena, const struct ast_range_var *view,
                                        struct ast_node *value)
{
    struct ast_type_cast *text = ast_new(arena, type_cast);
    text->arg = ast_is(set_to_default, value) ? make_constant(arena, AST_CONST_NULL) : value;
    text->type = ast_new(arena, type_name);
    text->type->names = ast_name_list(arena, "pg_catalog", "text");

    const char *alias = view->alias ? view->alias->name : view->name;
    struct ast_func_call *call = ast_new(arena, func_call);
    call->name = ast_name_list(arena, "pg_catalog", "set_config");
    call->args = ast_list_add(arena, NULL, make_column(arena, alias, "name"));
    call->args = ast_list_add(arena, call->args, text);
    call->args = ast_list_add(arena, call->args, make_constant(arena, AST_CONST_BOOL));

    struct ast_res_target *target = ast_new(arena, res_target);
    target->val = &call->node;
    return target;
}

const struct ast_node *settings_update_convert(struct binder *b, const struct ast_update_stmt *stmt)
{
    struct arena *arena = b->arena;
    struct ast_node *value = find_value(b, stmt);
    if (!value)
        return NULL;

    struct ast_select_stmt *calls = ast_new(arena, select_stmt);
    calls->with = stmt->with;
    calls->targets = ast_list_add(arena, NULL, make_call(arena, stmt->relation, value));
    calls->from = ast_list_add(arena, NULL, stmt->relation);
    for (uint32_t i = 0; i < ast_count(stmt->from); i++)
        calls->from = ast_list_add(arena, calls->from, stmt->from->items[i]);
    calls->where = stmt->where;

    struct ast_range_subselect *results = ast_new(arena, range_subselect);
    results->query = &calls->node;
    results->alias = ast_new(arena, alias);
    results->alias->name = "pg_settings";

    struct ast_null_test *never = ast_new(arena, null_test);
    never->arg = make_column(arena, "pg_settings", "set_config");

    struct ast_select_stmt *query = ast_new(arena, select_stmt);
    query->from = ast_list_add(arena, NULL, results);
    query->where = &never->node;
    return &query->node;
}
