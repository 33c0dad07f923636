/* bound_write.c: puts markers into the statements that write, for rules and routine bodies. */
#include "planner/bind/bound_write.h"

#include <string.h>

#include "types/stored/stored_name.h"
#include "types/type/user_type.h"

struct ast_list *bound_write_columns(struct arena *arena, const struct rel *target, uint32_t count)
{
    struct ast_list *columns = NULL;
    for (uint32_t i = 0; i < count; i++) {
        struct ast_res_target *column = ast_new(arena, res_target);
        column->name = target->columns[i].name;
        columns = ast_list_add(arena, columns, column);
    }
    return columns;
}

const char *bound_write_column(const struct binder *b, const struct cat_object *target,
                               const char *name)
{
    const struct cat_column *column = name ? cat_column_named(target->relation, name) : NULL;
    if (!column)
        return name;
    return stored_name_of_target_column(b->arena, target->oid, column->attnum);
}

static const struct cat_object *find_row_type(const struct binder *b, uint32_t type)
{
    const struct cat_object *row =
        type_is_named_row(type) ? catalog_view_object(b->view, user_type_object(type)) : NULL;
    return row && row->relation && !row->relation->system ? row : NULL;
}

const struct cat_object *bound_write_result_type(const struct binder *b, const struct rel *rel,
                                                 uint32_t at)
{
    const struct query *q = rel->kind == REL_SUBQUERY ? rel->query : NULL;
    /* A column without an alias shares the string of its name with the target. */
    if (!q || at >= q->n_targets || rel->columns[at].name != q->targets[at].name || !q->from ||
        !q->from->is_leaf || bind_rel(b, q->from->rel)->kind != REL_FUNCTION)
        return NULL;
    const struct expr *field = q->targets[at].expr;
    return field->op == EXPR_FIELD ? find_row_type(b, field->args[0]->type) : NULL;
}

void bound_write_field(struct binder *b, uint32_t type, const struct ast_node *name)
{
    const struct cat_object *row = find_row_type(b, type);
    if (!row)
        return;
    const char *marker = bound_write_column(b, row, ast_to(string, name)->text);
    b->replaced = ast_list_add(b->arena, b->replaced, (void *)name);
    b->replaced = ast_list_add(b->arena, b->replaced, ast_new_string(b->arena, marker));
}

/* Marks the columns of an INSERT list, a SET list, a conflict target or the actions of a MERGE.
 * The grammar nests these lists at most three deep. */
static void mark_columns(const struct binder *b, const struct cat_object *target,
                         const struct ast_list *list)
{
    for (uint32_t i = 0; target && i < ast_count(list); i++) {
        struct ast_node *item = list->items[i];
        if (ast_is(multi_assign, item)) {
            mark_columns(b, target, ast_to(multi_assign, item)->targets);
        } else if (ast_is(merge_when, item)) {
            mark_columns(b, target, ast_to(merge_when, item)->targets);
        } else {
            const char **name = ast_is(index_elem, item) ? &ast_to(index_elem, item)->name
                                                         : &ast_to(res_target, item)->name;
            *name = bound_write_column(b, target, *name);
        }
    }
}

static void mark_conflict(const struct binder *b, const struct cat_object *target,
                          struct ast_on_conflict *clause)
{
    mark_columns(b, target, clause->index_elems);
    mark_columns(b, target, clause->targets);
    if (!clause->constraint)
        return;
    for (uint32_t i = 0; i < target->relation->n_constraints; i++) {
        const struct cat_constraint *key = &target->relation->constraints[i];
        if (strcmp(key->name, clause->constraint) == 0)
            clause->constraint = stored_name_of_object(b->arena, key->oid);
    }
}

/* Returns the target, or NULL if its name is a marker already. */
static const struct cat_object *mark_target(const struct binder *b, struct ast_range_var *var)
{
    const struct cat_object *target = catalog_view_relation(b->view, var->schema, var->name);
    if (!target)
        return NULL;
    if (!var->alias) {
        var->alias = ast_new(b->arena, alias);
        var->alias->name = target->name;
    }
    var->catalog = var->schema = NULL;
    var->name = stored_name_of_object(b->arena, target->oid);
    return target;
}

static int mark_statement(struct ast_node *node, void *binder)
{
    const struct binder *b = binder;
    if (ast_is(insert_stmt, node)) {
        const struct ast_insert_stmt *insert = ast_to(insert_stmt, node);
        const struct cat_object *target = mark_target(b, insert->relation);
        mark_columns(b, target, insert->columns);
        if (target && insert->on_conflict)
            mark_conflict(b, target, insert->on_conflict);
    } else if (ast_is(update_stmt, node)) {
        const struct ast_update_stmt *update = ast_to(update_stmt, node);
        mark_columns(b, mark_target(b, update->relation), update->targets);
    } else if (ast_is(merge_stmt, node)) {
        const struct ast_merge_stmt *merge = ast_to(merge_stmt, node);
        mark_columns(b, mark_target(b, merge->relation), merge->whens);
    } else if (ast_is(delete_stmt, node)) {
        mark_target(b, ast_to(delete_stmt, node)->relation);
    }
    return 0;
}

void bound_write_targets(const struct binder *b, struct ast_node *tree)
{
    ast_walk(tree, b->arena, mark_statement, (void *)b);
}
