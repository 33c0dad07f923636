/* shorthand.c: replaces SQL's shorthands with the operators that they stand for. Afterwards, every
 * operation has at most two operands, and is an operator, ANY, ALL, IS DISTINCT FROM or NULLIF. */
#include <string.h>

#include "base/mem.h"
#include "planner/canonical/canonical_int.h"
#include "planner/catalog/deparse/bound_sql.h"
#include "types/stored/stored_name.h"
#include "types/type/array.h"
#include "types/type/extension.h"
#include "types/type/user_type.h"

/* `right` is NULL for NOT. If `left` is NULL, the result is `right` alone. */
static struct ast_node *combine(struct canonical *c, enum ast_bool_kind kind, struct ast_node *left,
                                struct ast_node *right)
{
    if (!left)
        return right;
    struct ast_bool_expr *e = ast_new(c->arena, bool_expr);
    e->kind = kind;
    e->args = ast_list_add(c->arena, NULL, left);
    if (right)
        ast_list_add(c->arena, e->args, right);
    return &e->node;
}

static struct ast_node *make_operation(struct canonical *c, enum ast_a_expr_kind kind,
                                       struct ast_list *name, struct ast_node *left,
                                       struct ast_node *right)
{
    struct ast_a_expr *e = ast_new(c->arena, a_expr);
    e->kind = kind;
    e->name = name;
    e->args = ast_list_add(c->arena, ast_list_add(c->arena, NULL, left), right);
    return &e->node;
}

/* Returns the fields of a row constructor, or NULL unless each stands for one scalar operand. */
static const struct ast_list *plain_fields(const struct ast_node *node)
{
    const struct ast_list *fields = ast_is(row_expr, node) ? ast_to(row_expr, node)->args : NULL;
    for (uint32_t i = 0; i < ast_count(fields); i++) {
        const struct ast_node *field = fields->items[i];
        const struct ast_list *path = ast_is(column_ref, field) ? ast_to(column_ref, field)->fields
                                      : ast_is(a_indirection, field)
                                          ? ast_to(a_indirection, field)->indirection
                                          : NULL;
        if (ast_is(row_expr, field) || (path && ast_is(star, path->items[path->count - 1])))
            return NULL;
    }
    return fields;
}

/* Builds an operation. Two rows are tested for equality field by field. */
static struct ast_node *compare(struct canonical *c, enum ast_a_expr_kind kind,
                                struct ast_list *name, struct ast_node *left,
                                struct ast_node *right)
{
    const struct ast_list *l = plain_fields(left), *r = plain_fields(right);
    const char *symbol = ast_string_at(name, name->count - 1);
    bool is_equality = strcmp(symbol, "=") == 0;
    if (!l || !r || l->count != r->count || !(is_equality || strcmp(symbol, "<>") == 0))
        return make_operation(c, kind, name, left, right);
    struct ast_node *all = NULL;
    for (uint32_t i = 0; i < l->count; i++) {
        struct ast_node *test = make_operation(c, kind, name, l->items[i], r->items[i]);
        if (i > 1 && kind == AST_EXPR_OP)
            ast_list_add(c->arena, ast_to(bool_expr, all)->args, test);
        else
            all = combine(c, is_equality && kind == AST_EXPR_OP ? AST_BOOL_AND : AST_BOOL_OR, all,
                          test);
    }
    return all;
}

/* Compares copies of the first operand of `e` and of its operand number `with`. */
static struct ast_node *compare_copies(struct canonical *c, const struct ast_a_expr *e,
                                       const char *symbol, uint32_t with)
{
    return compare(c, AST_EXPR_OP, ast_name_list(c->arena, NULL, symbol),
                   ast_copy(c->arena, e->args->items[0]), ast_copy(c->arena, e->args->items[with]));
}

static struct ast_node *expand_between(struct canonical *c, const struct ast_a_expr *e)
{
    bool is_negated = e->kind == AST_EXPR_NOT_BETWEEN || e->kind == AST_EXPR_NOT_BETWEEN_SYM;
    bool is_symmetric = e->kind == AST_EXPR_BETWEEN_SYM || e->kind == AST_EXPR_NOT_BETWEEN_SYM;
    struct ast_node *all = NULL;
    for (uint32_t low = 1; low <= 1u + is_symmetric; low++) {
        struct ast_node *range = combine(c, is_negated ? AST_BOOL_OR : AST_BOOL_AND,
                                         compare_copies(c, e, is_negated ? "<" : ">=", low),
                                         compare_copies(c, e, is_negated ? ">" : "<=", 3 - low));
        all = combine(c, is_negated ? AST_BOOL_AND : AST_BOOL_OR, all, range);
    }
    return all;
}

static struct ast_node *expand_match(struct canonical *c, const struct ast_a_expr *e)
{
    struct ast_node *pattern = e->args->items[1];
    if (e->kind == AST_EXPR_SIMILAR || e->args->count > 2) {
        struct ast_func_call *call = ast_new(c->arena, func_call);
        call->name = ast_name_list(
            c->arena, NULL, e->kind == AST_EXPR_SIMILAR ? "similar_to_escape" : "like_escape");
        for (uint32_t i = 1; i < e->args->count; i++)
            call->args = ast_list_add(c->arena, call->args, e->args->items[i]);
        pattern = &call->node;
    }
    return make_operation(c, AST_EXPR_OP, e->name, e->args->items[0], pattern);
}

static bool compares_with_null(const struct ast_a_expr *e)
{
    return (e->kind == AST_EXPR_DISTINCT || e->kind == AST_EXPR_NOT_DISTINCT) &&
           ast_is(a_const, e->args->items[1]) &&
           ast_to(a_const, e->args->items[1])->kind == AST_CONST_NULL;
}

static struct ast_node *expand_distinct(struct canonical *c, const struct ast_a_expr *e)
{
    struct ast_node *test =
        compare(c, AST_EXPR_DISTINCT, e->name, e->args->items[0], e->args->items[1]);
    return e->kind == AST_EXPR_DISTINCT ? test : combine(c, AST_BOOL_NOT, test, NULL);
}

static struct ast_node *expand_operation(struct canonical *c, struct ast_a_expr *e)
{
    struct ast_node *left = e->args->items[0];
    switch (e->kind) {
    case AST_EXPR_OP:
        for (uint32_t i = 1; i < e->args->count; i++)
            left = compare(c, AST_EXPR_OP, e->name, left, e->args->items[i]);
        return e->args->count > 1 ? left : &e->node;
    case AST_EXPR_DISTINCT:
    case AST_EXPR_NOT_DISTINCT:
        return compares_with_null(e) ? &e->node : expand_distinct(c, e);
    case AST_EXPR_LIKE:
    case AST_EXPR_ILIKE:
    case AST_EXPR_SIMILAR:
        return expand_match(c, e);
    case AST_EXPR_BETWEEN:
    case AST_EXPR_NOT_BETWEEN:
    case AST_EXPR_BETWEEN_SYM:
    case AST_EXPR_NOT_BETWEEN_SYM:
        return expand_between(c, e);
    default:
        return &e->node;
    }
}

int shorthand_expand(struct canonical *c, const struct tree_place *place)
{
    struct ast_node *node = *place->slot, *parent = tree_parent(place);
    if (ast_is(a_expr, node))
        *place->slot = expand_operation(c, ast_to(a_expr, node));
    if (ast_is(case_expr, node) && !ast_to(case_expr, node)->otherwise)
        ast_to(case_expr, node)->otherwise = &ast_new(c->arena, a_const)->node;
    /* In GROUP BY, (a, b) is a list of keys and ROW(a, b) is one key. */
    if (ast_is(row_expr, node) && !ast_is(select_stmt, parent) && !ast_is(grouping_set, parent) &&
        !ast_is(sub_link, parent))
        ast_to(row_expr, node)->is_explicit = true;
    return 0;
}

/* ---- shorthands whose meaning depends on types ---- */

/* x IS DISTINCT FROM NULL is x IS NOT NULL, unless x is a row. */
static struct ast_node *expand_null_test(struct canonical *c, const struct ast_a_expr *e)
{
    const struct bind_note *left = bind_trace_find(&c->binder, e->args->items[0]);
    struct ast_null_test *test = ast_new(c->arena, null_test);
    test->arg = e->args->items[0];
    test->is_not = e->kind == AST_EXPR_DISTINCT;
    return left && !type_is_record(left->expr->type) ? &test->node : expand_distinct(c, e);
}

static bool is_free_of_columns(const struct canonical *c, const struct ast_node *item)
{
    const struct bind_note *note = bind_trace_find(&c->binder, item);
    return note && !(expr_traits(note->expr) & EXPR_HAS_COLUMN);
}

/* Returns the element type of the array that holds the items without columns, or 0 if they are
 * compared one by one. */
static uint32_t find_element_type(struct canonical *c, const struct ast_list *args)
{
    const struct bind_note *left = bind_trace_find(&c->binder, args->items[0]);
    struct expr **items = arena_array(c->arena, struct expr *, args->count);
    uint32_t n = 0, type;
    for (uint32_t i = 0; left && i < args->count; i++)
        if (!i || is_free_of_columns(c, args->items[i]))
            items[n++] = bind_trace_find(&c->binder, args->items[i])->expr;
    if (n < 3 || coerce_common(&c->binder, items, n, "IN", &type, NULL))
        return 0;
    for (uint32_t i = 0; i < n; i++)
        if (!coerce_possible(items[i]->type, type, COERCE_IMPLICIT))
            return 0;
    return type != TYPE_RECORD && !array_element_type(type) && array_type_of(type) ? type : 0;
}

static struct ast_node *compare_with_array(struct canonical *c, const struct ast_a_expr *e,
                                           uint32_t type, bool is_negated)
{
    struct ast_array_expr *array = ast_new(c->arena, array_expr);
    struct ast_type_cast *cast = ast_new(c->arena, type_cast);
    for (uint32_t i = 1; i < e->args->count; i++)
        if (is_free_of_columns(c, e->args->items[i]))
            array->elements = ast_list_add(c->arena, array->elements, e->args->items[i]);
    cast->arg = &array->node;
    cast->type = bound_type_name(c->arena, array_type_of(type));
    if (extension_has(type))
        cast->type->names = ast_name_list(c->arena, NULL, stored_name_of_object(c->arena, type));
    return make_operation(c, is_negated ? AST_EXPR_OP_ALL : AST_EXPR_OP_ANY, e->name,
                          e->args->items[0], &cast->node);
}

int shorthand_expand_typed(struct canonical *c, const struct tree_place *place)
{
    const struct ast_a_expr *e = ast_to(a_expr, *place->slot);
    if (ast_is(a_expr, e) && compares_with_null(e)) {
        *place->slot = expand_null_test(c, e);
        c->needs_binding = true;
    }
    if (!ast_is(a_expr, e) || e->kind != AST_EXPR_IN)
        return 0;
    const char *symbol = ast_string_at(e->name, 0);
    bool is_negated = strcmp(symbol, "<>") == 0;
    uint32_t type = find_element_type(c, e->args);
    struct ast_node *all = type ? compare_with_array(c, e, type, is_negated) : NULL;
    for (uint32_t i = 1; i < e->args->count; i++) {
        if (mem_check(c->arena->account, c->err))
            return c->err->code;
        if (!type || !is_free_of_columns(c, e->args->items[i]))
            all = combine(c, is_negated ? AST_BOOL_AND : AST_BOOL_OR, all,
                          compare_copies(c, e, symbol, i));
    }
    *place->slot = all;
    c->needs_binding = true;
    return 0;
}
