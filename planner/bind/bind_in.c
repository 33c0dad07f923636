/* bind_in.c: binds IN lists and BETWEEN, which compare one value with several others. */
#include <assert.h>
#include <string.h>

#include "planner/bind/bind_routine.h"
#include "planner/bind/binder.h"
#include "planner/bind/stored_context.h"

/* ---- expanding comparisons of a string literal in stored expressions ---- */

/* Returns true if the node is a string literal.
 *
 * Such a literal takes its type from each value that it is compared with, but stored text can
 * record only one type for it. In a stored expression, 'x' BETWEEN a AND b is therefore expanded to
 * 'x' >= a AND 'x' <= b, which is how PostgreSQL stores every BETWEEN.
 */

static bool is_string(const struct ast_node *node)
{
    return ast_is(a_const, node) && ast_to(a_const, node)->kind == AST_CONST_STRING;
}

/* Returns true if the comparison must be expanded: the expression will be stored, and `value` is a
 * string literal or a row that contains one. */
static bool needs_expansion(const struct binder *b, const struct ast_node *value)
{
    bool found = is_string(value);
    const struct ast_list *row = ast_is(row_expr, value) ? ast_to(row_expr, value)->args : NULL;
    for (uint32_t i = 0; i < ast_count(row); i++)
        found |= needs_expansion(b, row->items[i]);
    return found && bind_stores(b);
}

/* Builds a comparison of e's first argument with its argument number `with`. The first argument is
 * copied so that each comparison can add its own cast to the literal (see bound.c). */
static struct ast_node *compare(struct arena *arena, const struct ast_a_expr *e, const char *name,
                                uint32_t with)
{
    struct ast_a_expr *test = ast_new(arena, a_expr);
    test->node = e->node;
    test->name = ast_name_list(arena, NULL, name);
    test->args = ast_list_add(arena, NULL, ast_copy(arena, e->args->items[0]));
    ast_list_add(arena, test->args, ast_copy(arena, e->args->items[with]));
    return &test->node;
}

static struct ast_node *join(struct arena *arena, const struct ast_a_expr *e, bool all,
                             struct ast_list *tests)
{
    struct ast_bool_expr *both = ast_new(arena, bool_expr);
    both->node.start = e->node.start;
    both->node.end = e->node.end;
    both->kind = all ? AST_BOOL_AND : AST_BOOL_OR;
    both->args = tests;
    return &both->node;
}

/* Overwrites the node `e` in place with the Boolean expression `with`, and returns it. */
static const struct ast_node *replace(struct ast_a_expr *e, const struct ast_node *with)
{
    static_assert(sizeof(struct ast_bool_expr) <= sizeof(struct ast_a_expr), "takes its place");
    *(struct ast_bool_expr *)e = *ast_to(bool_expr, with);
    return &e->node;
}

static const struct ast_node *expand_between(struct binder *b, const struct ast_a_expr *e)
{
    bool negated = e->kind == AST_EXPR_NOT_BETWEEN || e->kind == AST_EXPR_NOT_BETWEEN_SYM;
    bool symmetric = e->kind == AST_EXPR_BETWEEN_SYM || e->kind == AST_EXPR_NOT_BETWEEN_SYM;
    struct ast_list *ranges = NULL;
    for (uint32_t low = 1; low <= 1u + symmetric; low++) {
        struct ast_list *tests =
            ast_list_add(b->arena, NULL, compare(b->arena, e, negated ? "<" : ">=", low));
        ast_list_add(b->arena, tests, compare(b->arena, e, negated ? ">" : "<=", 3 - low));
        ranges = ast_list_add(b->arena, ranges, join(b->arena, e, !negated, tests));
    }
    return replace((struct ast_a_expr *)e,
                   symmetric ? join(b->arena, e, negated, ranges) : ranges->items[0]);
}

/* Expands an IN list in place into separate comparisons. `apart` marks the items to compare
 * individually, and the others remain in an IN list. If `apart` is NULL, all items are compared
 * individually. */
static const struct ast_node *expand_in(struct binder *b, const struct ast_a_expr *e,
                                        const bool *apart)
{
    const char *name = ast_string_at(e->name, 0);
    struct ast_a_expr *rest = arena_memdup(b->arena, e, sizeof *e);
    struct ast_list *tests = NULL;
    rest->args = ast_list_add(b->arena, NULL, ast_copy(b->arena, e->args->items[0]));
    for (uint32_t i = 1; i < ast_count(e->args); i++)
        if (!apart || apart[i])
            tests = ast_list_add(b->arena, tests, compare(b->arena, e, name, i));
        else
            ast_list_add(b->arena, rest->args, e->args->items[i]);
    if (ast_count(rest->args) > 1)
        tests = ast_list_add(b->arena, tests, &rest->node);
    return replace((struct ast_a_expr *)e, join(b->arena, e, name[0] != '=', tests));
}

/* ---- IN ---- */

/* Binds value IN (list) as a single EXPR_IN, where items[0] is the value. Sets *out to NULL if the
 * items have no suitable common type. */
static int in_as_list(struct binder *b, struct expr **items, uint32_t n, const struct ast_node *at,
                      struct expr **out, struct err *err)
{
    uint32_t type;
    *out = NULL;
    if (n < 2 || coerce_common(b, items, n, "IN", &type, NULL) != 0)
        return 0;
    for (uint32_t i = 0; i < n; i++)
        if (!coerce_possible(items[i]->type, type, COERCE_IMPLICIT))
            return 0;
    /* A list with one item is a plain equality, whose operator may take argument types other than
     * the common type. */
    if (n == 2 && items[1]->type != TYPE_UNKNOWN &&
        !type_is_equal_alike(items[0]->type, items[1]->type))
        return 0;
    /* No comparison operator rounds another numeric type to real, so compare both sides as double
     * precision. */
    bool widens = type == TYPE_FLOAT4 && items[0]->type != type && items[0]->type != TYPE_UNKNOWN;
    uint32_t compared = widens ? TYPE_FLOAT8 : type;
    struct expr *e = expr_new(b->arena, EXPR_IN, TYPE_BOOL, -1, n);
    for (uint32_t i = 0; i < n; i++) {
        int rc = coerce_to(b, items[i], i ? type : compared, -1, COERCE_IMPLICIT, &e->args[i], err);
        if (rc == 0 && widens)
            rc = coerce_to(b, e->args[i], compared, -1, COERCE_IMPLICIT, &e->args[i], err);
        if (rc)
            return rc;
    }
    *out = e;
    return resolve_equal(b, compared, &e->func, &e->oper, at, err);
}

static int bind_in_rows(struct binder *b, struct scope *s, const struct ast_a_expr *e, bool negated,
                        struct expr **out, struct err *err)
{
    uint32_t n = ast_count(e->args);
    if (n > 2 && needs_expansion(b, e->args->items[0]))
        return bind_expr(b, s, expand_in(b, e, NULL), out, err);
    struct expr **terms = arena_array(b->arena, struct expr *, n);
    struct ast_list *equal = ast_name_list(b->arena, NULL, "=");
    for (uint32_t i = 1; i < n; i++) {
        int rc = bind_pair(b, s, equal, e->args->items[0], e->args->items[i], &e->node,
                           &terms[i - 1], err);
        if (rc)
            return rc;
    }
    struct expr *any = expr_or(b->arena, terms, n - 1);
    *out = negated ? expr_not(b->arena, any) : any;
    return 0;
}

static bool has_user_defined_operator(struct binder *b, const char *name, struct expr **items,
                                      uint32_t n)
{
    for (uint32_t i = 1; i < n; i++)
        if ((i == 1 || items[i]->type != items[i - 1]->type) &&
            resolve_has_user_defined_oper(b, name, items[0], items[i]))
            return true;
    return false;
}

/* Converts the items without columns to their common type with items[0], if there are several.
 * PostgreSQL chooses their operator for that type. */
static int unify_items(struct binder *b, struct expr **items, uint32_t n, struct err *err)
{
    struct expr **listed = arena_array(b->arena, struct expr *, n);
    uint32_t count = 0, type;
    for (uint32_t i = 0; i < n; i++)
        if (i == 0 || !(expr_traits(items[i]) & EXPR_HAS_COLUMN))
            listed[count++] = items[i];

    if (count < 3 || coerce_common(b, listed, count, "IN", &type, NULL) != 0)
        return 0;
    for (uint32_t i = 0; i < count; i++)
        if (!coerce_possible(listed[i]->type, type, COERCE_IMPLICIT))
            return 0;

    for (uint32_t i = 1; i < n; i++) {
        bool needs_cast = items[i]->type != type && !(expr_traits(items[i]) & EXPR_HAS_COLUMN);
        if (needs_cast && coerce_to(b, items[i], type, -1, COERCE_IMPLICIT, &items[i], err))
            return err->code;
    }
    return 0;
}

/* Binds IN with a user-defined operator. Nothing can be assumed about such an operator, so it is
 * called for each item, and NOT IN calls <> instead of negating =. */
static int in_one_by_one(struct binder *b, const struct ast_a_expr *e, struct expr **items,
                         uint32_t n, struct expr **out, struct err *err)
{
    const char *name = ast_string_at(e->name, 0);
    for (uint32_t i = 1; i < n; i++) {
        int rc = resolve_implied_oper(b, name, USER_OPER_ALLOWED, items[0], items[i], &e->node,
                                      &items[i], err);
        if (rc)
            return rc;
    }
    *out = (name[0] == '=' ? expr_or : expr_and)(b->arena, items + 1, n - 1);
    return 0;
}

/* Binds IN and NOT IN with a list of values. As in PostgreSQL, the operator is resolved separately
 * for each item that refers to columns. The other items are converted to their common type if they
 * have one. */
int bind_in(struct binder *b, struct scope *s, const struct ast_a_expr *e, struct expr **out,
            struct err *err)
{
    bool negated = strcmp(ast_string_at(e->name, 0), "<>") == 0;
    if (ast_is(row_expr, e->args->items[0]))
        return bind_in_rows(b, s, e, negated, out, err);
    struct expr **items;
    uint32_t n, n_listed = 1, n_terms = 0;
    int rc = bind_list(b, s, e->args, &items, &n, err);
    if (rc)
        return rc;
    const char *name = negated ? "<>" : "=";
    bool may_be_users = has_user_defined_operator(b, name, items, n);
    if (may_be_users && unify_items(b, items, n, err))
        return err->code;
    if (may_be_users && has_user_defined_operator(b, name, items, n))
        return in_one_by_one(b, e, items, n, out, err);
    struct expr **listed = arena_array(b->arena, struct expr *, n), *list;
    struct expr **terms = arena_array(b->arena, struct expr *, n);
    bool *apart = arena_array(b->arena, bool, n);
    bool same = true;
    for (uint32_t i = 1; i < n; i++)
        same &= items[i]->type == items[0]->type || items[i]->type == TYPE_UNKNOWN;
    listed[0] = items[0];
    for (uint32_t i = 1; i < n; i++) {
        apart[i] = !same && (expr_traits(items[i]) & EXPR_HAS_COLUMN);
        if (!apart[i])
            listed[n_listed++] = items[i];
    }
    rc = in_as_list(b, listed, n_listed, &e->node, &list, err);
    if (list)
        terms[n_terms++] = list;
    for (uint32_t i = 1; rc == 0 && i < n; i++)
        if (!list || apart[i])
            rc = resolve_oper_name(b, "=", items[0], items[i], &e->node, &terms[n_terms++], err);
    if (rc)
        return rc;
    if (n_terms > 1 && needs_expansion(b, e->args->items[0]))
        return bind_expr(b, s, expand_in(b, e, list ? apart : NULL), out, err);
    *out = expr_or(b->arena, terms, n_terms);
    if (list && n_terms == 1)
        list->sub = negated;
    else if (negated)
        *out = expr_not(b->arena, *out);
    return 0;
}

/* ---- BETWEEN ---- */

static int bind_range(struct binder *b, struct expr *v, struct expr *low, struct expr *high,
                      bool negated, const struct ast_node *at, struct expr **out, struct err *err)
{
    struct expr *terms[2];
    int rc = resolve_implied_oper(b, negated ? "<" : ">=", USER_OPER_ALLOWED, v, low, at, &terms[0],
                                  err);
    if (rc == 0)
        rc = resolve_implied_oper(b, negated ? ">" : "<=", USER_OPER_ALLOWED, v, high, at,
                                  &terms[1], err);
    if (rc == 0)
        *out = negated ? expr_or(b->arena, terms, 2) : expr_and(b->arena, terms, 2);
    return rc;
}

int bind_between(struct binder *b, struct scope *s, const struct ast_a_expr *e, struct expr **out,
                 struct err *err)
{
    if (needs_expansion(b, e->args->items[0]))
        return bind_expr(b, s, expand_between(b, e), out, err);
    bool negated = e->kind == AST_EXPR_NOT_BETWEEN || e->kind == AST_EXPR_NOT_BETWEEN_SYM;
    struct expr *args[3], *terms[2];
    if (bind_expr(b, s, e->args->items[0], &args[0], err) ||
        bind_expr(b, s, e->args->items[1], &args[1], err))
        return err->code;
    /* In x BETWEEN $1 AND $1 + 9, the first comparison decides the type of the parameter. */
    if (args[1]->op == EXPR_PARAM && args[1]->type == TYPE_UNKNOWN &&
        resolve_implied_oper(b, negated ? "<" : ">=", USER_OPER_ALLOWED, args[0], args[1], &e->node,
                             terms, err))
        return err->code;
    if (bind_expr(b, s, e->args->items[2], &args[2], err))
        return err->code;
    int rc = bind_range(b, args[0], args[1], args[2], negated, &e->node, &terms[0], err);
    if (rc || e->kind == AST_EXPR_BETWEEN || e->kind == AST_EXPR_NOT_BETWEEN) {
        *out = terms[0];
        return rc;
    }
    rc = bind_range(b, args[0], args[2], args[1], negated, &e->node, &terms[1], err);
    if (rc == 0)
        *out = negated ? expr_and(b->arena, terms, 2) : expr_or(b->arena, terms, 2);
    return rc;
}
