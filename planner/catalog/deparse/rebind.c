/* rebind.c: adds and removes the pg_catalog qualifier in stored expressions. */
#include "planner/catalog/deparse/rebind.h"

#include <string.h>

#include "parser/parser.h"
#include "planner/catalog/catalog_cast.h"
#include "planner/catalog/deparse/bound_sql.h"
#include "planner/catalog/search_path.h"
#include "planner/catalog/stored_tree.h"
#include "types/stored/stored_text.h"
#include "types/type/extension.h"
#include "types/type/scalar/digits.h"

/* Marks an operator that was written as LIKE or ILIKE. It takes the position of the database name
 * in the qualified operator name. */
static const char was_like[] = "like";

struct renaming {
    const struct catalog_view *view;
    struct arena *arena;
};

/* Returns the address of the name of a function call or operator that can be schema-qualified, or
 * NULL for any other node. */
static struct ast_list **find_name(struct ast_node *node)
{
    if (ast_is(func_call, node))
        return ast_to(func_call, node)->form ? NULL : &ast_to(func_call, node)->name;
    struct ast_a_expr *e = ast_is(a_expr, node) ? ast_to(a_expr, node) : NULL;
    bool is_like = e && (e->kind == AST_EXPR_LIKE || e->kind == AST_EXPR_ILIKE);
    return e && (e->kind == AST_EXPR_OP || (is_like && ast_count(e->args) == 2)) ? &e->name : NULL;
}

static int qualify_node(struct ast_node *node, void *arg)
{
    const struct renaming *r = arg;
    struct ast_list **name = find_name(node);
    const char *bare = name && ast_count(*name) == 1 ? ast_string_at(*name, 0) : NULL;
    if (!bare || !search_path_has_routine(r->view, bare))
        return 0;
    *name = ast_name_list(r->arena, "pg_catalog", bare);
    if (ast_is(a_expr, node) && ast_to(a_expr, node)->kind != AST_EXPR_OP) {
        ast_to(a_expr, node)->kind = AST_EXPR_OP;
        *name = ast_list_add(r->arena, ast_name_list(r->arena, was_like, "pg_catalog"),
                             ast_new_string(r->arena, bare));
    }
    return 0;
}

static int unqualify_node(struct ast_node *node, void *arg)
{
    const struct renaming *r = arg;
    struct ast_list **name = find_name(node);
    uint32_t n = name ? ast_count(*name) : 0;
    const char *bare = n > 1 ? ast_string_at(*name, n - 1) : NULL;
    if (!bare || strcmp(ast_string_at(*name, n - 2), "pg_catalog") != 0 ||
        !search_path_has_routine(r->view, bare))
        return 0;
    if (ast_is(a_expr, node) && strcmp(ast_string_at(*name, 0), was_like) == 0 &&
        ast_count(ast_to(a_expr, node)->args) == 2 && strstr(bare, "~~"))
        ast_to(a_expr, node)->kind = strchr(bare, '*') ? AST_EXPR_ILIKE : AST_EXPR_LIKE;
    *name = ast_name_list(r->arena, NULL, bare);
    return 0;
}

void bound_qualify(const struct catalog_view *view, struct arena *arena, struct ast_node *tree)
{
    ast_walk(tree, arena, qualify_node, &(struct renaming){view, arena});
}

void bound_unqualify(const struct catalog_view *view, struct arena *arena, struct ast_node *tree)
{
    ast_walk(tree, arena, unqualify_node, &(struct renaming){view, arena});
}

/* Finds the constants that cluster version 12 may have stored in another form: ranges, and those of
 * OID alias types. */
static int find_older_constant(struct ast_node *node, void *arg)
{
    if (ast_is(a_const, node) && ast_to(a_const, node)->kind == AST_CONST_STRING)
        return strpbrk(ast_to(a_const, node)->text, "[(") ? -1 : 0;
    const struct ast_list *names = ast_is(type_name, node) ? ast_to(type_name, node)->names : NULL;
    const char *name = names ? ast_string_at(names, names->count - 1) : NULL;
    const struct type_info *type = name ? type_by_name(name, strlen(name)) : NULL;
    return type && bound_is_alias_type(type->oid) ? -1 : 0;
}

/* Finds the constants that version 15 may read only as part of a stored text (input_rules.h). */
static int find_newer_constant(struct ast_node *node, void *arg)
{
    const struct ast_type_cast *cast = ast_is(type_cast, node) ? ast_to(type_cast, node) : NULL;
    const struct ast_node *value = cast ? cast->arg : node;
    if (!ast_is(a_const, value) || ast_to(a_const, value)->kind != AST_CONST_STRING)
        return 0;
    const char *text = ast_to(a_const, value)->text;
    if (cast) {
        const char *type = ast_string_at(cast->type->names, cast->type->names->count - 1);
        return strstr(type, "interval") && strstr(text, "infinity") ? -1 : 0;
    }
    bool is_number = digits_value(text[strspn(text, "{ +-.")]) < 10;
    return (is_number && digits_have_new_form(text, strlen(text))) || strstr(text, "{{}") ? -1 : 0;
}

/* Finds a literal with COLLATE, which is a text only in stored text, and a call of an extension's
 * type, which needs no search path there. */
static int find_stored_form(struct ast_node *node, void *arg)
{
    if (ast_is(collate_clause, node))
        return ast_is(a_const, ast_to(collate_clause, node)->arg) ? -1 : 0;
    const struct ast_list *names = ast_is(func_call, node) ? ast_to(func_call, node)->name : NULL;
    const char *name = ast_count(names) == 1 ? ast_string_at(names, 0) : NULL;
    const struct type_info *type = name ? type_by_name(name, strlen(name)) : NULL;
    return type && extension_has(type->oid) ? -1 : 0;
}

/* IN, BETWEEN, CASE and LIKE imply these operators. */
static bool may_imply_user_operator(const struct catalog_view *view)
{
    static const char *const names[] = {"=",  "<>", "<",   "<=",  ">",
                                        ">=", "~~", "!~~", "~~*", "!~~*"};
    for (size_t i = 0; i < sizeof names / sizeof *names; i++)
        if (search_path_has_routine(view, names[i]))
            return true;
    return false;
}

struct ast_node *bound_keep_casts(const struct catalog_view *view, struct arena *arena,
                                  struct ast_node *expr, const char *casts)
{
    if (stored_tree_enclosed(expr, &casts) != expr || ast_is(a_const, expr) ||
        ast_is(column_ref, expr))
        return expr;
    bool may_change = catalog_view_next(view, CLASS_CAST, &(uint64_t){0}) ||
                      may_imply_user_operator(view) ||
                      ast_walk(expr, arena, find_older_constant, NULL) ||
                      ast_walk(expr, arena, find_stored_form, NULL) ||
                      ast_walk(expr, arena, find_newer_constant, NULL);
    return may_change ? stored_tree_enclose(arena, expr, casts) : expr;
}

int bound_read_again(const struct catalog_view *view, const char *bound, bool is_of_domain,
                     struct arena *arena, struct ast_node **out, struct err *err)
{
    if (parse_expression(bound, strlen(bound), arena, out, err))
        return err->code;
    bound_qualify(view, arena, *out);
    *out = bound_keep_casts(view, arena, *out, is_of_domain ? stored_casts_older : "");
    return 0;
}
