/* stored_tree.c: parses stored SQL text, and edits its syntax tree. */
#include "planner/catalog/stored_tree.h"

#include <string.h>

#include "parser/ast_print.h"
#include "planner/catalog/routine.h"
#include "types/stored/stored_name.h"
#include "types/stored/stored_text.h"

struct naming {
    const struct catalog_view *view;
    struct arena *arena;
};

const char *stored_tree_column_name(const struct catalog_view *view, const char *name)
{
    int32_t attnum = stored_name_attnum(name);
    const struct cat_object *obj = attnum ? catalog_view_object(view, stored_name_oid(name)) : NULL;
    const struct cat_column *column =
        obj && obj->relation ? cat_column_at(obj->relation, attnum) : NULL;
    return column && !column->dropped ? column->name : name;
}

static const char *name_target(void *arg, struct stored_ref *ref)
{
    const struct naming *n = arg;
    const struct cat_constraint *key;
    if (ref->kind == STORED_CONSTRAINT && catalog_view_constraint(n->view, ref->oid, &key))
        return ast_print_name(n->arena, key->name);
    if (ref->kind != STORED_TARGET_COLUMN)
        return NULL;
    const char *marker = stored_name_of_target_column(n->arena, ref->oid, ref->attnum);
    return ast_print_name(n->arena, stored_tree_column_name(n->view, marker));
}

const char *stored_tree_name_targets(const struct catalog_view *view, const char *text,
                                     struct arena *arena)
{
    return stored_text_rewrite(arena, text, name_target, &(struct naming){view, arena});
}

int stored_tree_parse(const struct catalog_view *view, const char *text, struct arena *arena,
                      struct parse_result *out, struct err *err)
{
    text = stored_tree_name_targets(view, text, arena);
    return parse_sql(text, strlen(text), arena, NULL, out, err);
}

struct replacing {
    stored_tree_replacer *replace;
    void *ctx;
};

static int replace_children(struct ast_node *node, void *arg)
{
    const struct replacing *r = arg;
    const struct ast_node_info *info = ast_info(ast_tag_of(node));
    for (const struct ast_field *f = info->fields; f < info->fields + info->field_count; f++) {
        void *field = (char *)node + f->offset;
        struct ast_list *list = f->kind == AST_FIELD_LIST ? *(struct ast_list **)field : NULL;
        struct ast_node **children = list ? list->items : field;
        for (uint32_t i = 0; i < (f->kind == AST_FIELD_NODE ? 1 : ast_count(list)); i++)
            if (children[i])
                children[i] = r->replace(children[i], r->ctx);
    }
    return 0;
}

struct ast_node *stored_tree_replace(struct arena *arena, struct ast_node *root,
                                     stored_tree_replacer *replace, void *ctx)
{
    root = replace(root, ctx);
    ast_walk(root, arena, replace_children, &(struct replacing){replace, ctx});
    return root;
}

struct ast_node *stored_tree_enclose(struct arena *arena, struct ast_node *expr, const char *casts)
{
    struct ast_func_call *call = ast_new(arena, func_call);
    struct ast_a_const *list = ast_new(arena, a_const);
    list->kind = AST_CONST_STRING;
    list->text = stored_casts_join(arena, casts, NULL);
    call->name = ast_name_list(arena, NULL, stored_name_casts);
    call->args = ast_list_add(arena, ast_list_add(arena, NULL, list), expr);
    return &call->node;
}

struct ast_node *stored_tree_enclosed(const struct ast_node *node, const char **casts)
{
    const struct ast_func_call *call = ast_to(func_call, node);
    if (!ast_is(func_call, node) || ast_count(call->args) != 2 ||
        !ast_is(a_const, call->args->items[0]) ||
        ast_to(a_const, call->args->items[0])->kind != AST_CONST_STRING ||
        strcmp(ast_string_at(call->name, 0), stored_name_casts) != 0)
        return (struct ast_node *)node;
    *casts = ast_to(a_const, call->args->items[0])->text;
    return call->args->items[1];
}

struct removal {
    struct arena *arena;
    const char **casts;
};

static struct ast_node *remove_casts(struct ast_node *node, void *arg)
{
    const struct removal *r = arg;
    const char *casts = NULL;
    for (struct ast_node *inner; (inner = stored_tree_enclosed(node, &casts)) != node; node = inner)
        *r->casts = stored_casts_join(r->arena, *r->casts, casts);
    return node;
}

struct ast_node *stored_tree_remove_casts(struct arena *arena, struct ast_node *root,
                                          const char **casts)
{
    return stored_tree_replace(arena, root, remove_casts, &(struct removal){arena, casts});
}

struct ast_list **stored_tree_outputs(struct ast_node *node)
{
    switch (ast_tag_of(node)) {
    case AST_select_stmt:
        return &ast_to(select_stmt, node)->targets;
    case AST_insert_stmt:
        return &ast_to(insert_stmt, node)->returning;
    case AST_update_stmt:
        return &ast_to(update_stmt, node)->returning;
    case AST_merge_stmt:
        return &ast_to(merge_stmt, node)->returning;
    case AST_delete_stmt:
        return &ast_to(delete_stmt, node)->returning;
    default:
        return NULL;
    }
}

const char *stored_tree_body_casts(const struct cat_function *function)
{
    return function && function->sql_body ? stored_casts_of(function->source) : NULL;
}
