/* bind_expr.c: expressions of the syntax tree to typed expressions. */
#include <assert.h>
#include <string.h>

#include "base/mem.h"
#include "base/runtime/compute.h"
#include "planner/bind/bind_extension.h"
#include "planner/bind/bind_merge_action.h"
#include "planner/bind/bind_routine.h"
#include "planner/bind/bind_sql_json.h"
#include "planner/bind/bind_trace.h"
#include "planner/bind/bind_type.h"
#include "planner/bind/bind_value.h"
#include "planner/bind/bind_variable.h"
#include "planner/bind/binder.h"
#include "planner/bind/bound_write.h"
#include "planner/bind/coerce_user.h"
#include "planner/bind/collate.h"
#include "planner/bind/schema_helper.h"
#include "planner/bind/system_user.h"
#include "planner/catalog/stored_tree.h"
#include "types/func/func_oid.h"
#include "types/func/type_family.h"
#include "types/type/array.h"
#include "types/type/type_module.h"

static int bind_node(struct binder *b, struct scope *s, const struct ast_node *node,
                     struct expr **out, struct err *err);

struct deeper_args {
    struct binder *b;
    struct scope *s;
    const struct ast_node *node;
    struct expr **out;
    struct err *err;
};

static int bind_on_segment(void *arg)
{
    struct deeper_args *a = arg;
    return bind_node(a->b, a->s, a->node, a->out, a->err);
}

int bind_expr(struct binder *b, struct scope *s, const struct ast_node *node, struct expr **out,
              struct err *err)
{
    int rc = compute_check(5, err);
    if (!rc)
        rc = mem_check(b->arena->account, err);
    if (rc)
        return rc;
    if (bind_stack_low()) {
        struct deeper_args args = {b, s, node, out, err};
        rc = bind_deeper(b, bind_on_segment, &args, err);
    } else {
        rc = bind_node(b, s, node, out, err);
    }
    if (rc == 0)
        bind_xmin_rewrite(b, s, out);
    if (rc == 0 && (*out)->position == 0)
        (*out)->position = (int32_t)node->at + 1;
    if (rc == 0 && b->trace)
        bind_trace_node(b, node, out);
    return rc ? rc : collate_expr(b, *out, err);
}

int bind_bool(struct binder *b, struct scope *s, const struct ast_node *node, enum clause clause,
              const char *what, struct expr **out, struct err *err)
{
    enum clause before = s->clause;
    s->clause = clause;
    struct expr *e;
    int rc = bind_expr(b, s, node, &e, err);
    s->clause = before;
    return rc ? rc : coerce_bool(b, e, what, out, err);
}

int bind_locked_where(struct binder *b, struct scope *s, struct query *q,
                      const struct ast_node *where, struct err *err)
{
    if (!where)
        return 0;
    int rc = bind_bool(b, s, where, CLAUSE_WHERE, "WHERE", &q->where, err);
    if (rc == 0 && (expr_traits(q->where) & EXPR_HAS_SUBQUERY))
        rc = bind_bool(b, s, where, CLAUSE_WHERE, "WHERE", &q->recheck, err);
    return rc;
}

int bind_list(struct binder *b, struct scope *s, const struct ast_list *list, struct expr ***out,
              uint32_t *n, struct err *err)
{
    *n = ast_count(list);
    *out = arena_array(b->arena, struct expr *, *n + 1);
    for (uint32_t i = 0; i < *n; i++) {
        int rc = bind_expr(b, s, list->items[i], &(*out)[i], err);
        if (rc)
            return rc;
    }
    return 0;
}

static int refuse(struct binder *b, const char *what, const struct ast_node *at, struct err *err)
{
    err_set(err, ERR_FEATURE_NOT_SUPPORTED, "%s is not supported", what);
    return bind_error(b, at, err);
}

/* ---- operators ---- */

/* One of the names =, <> and so on applied to rows (a, b) op (c, d). */
static int compare_rows(struct binder *b, const char *name, struct expr *const *left,
                        struct expr *const *right, uint32_t n, const struct ast_node *at,
                        struct expr **out, struct err *err)
{
    bool equal = strcmp(name, "=") == 0,
         unequal = strcmp(name, "<>") == 0 || strcmp(name, "!=") == 0;
    struct expr **terms = arena_array(b->arena, struct expr *, n * 2 + 1);
    enum user_oper_mode users = n == 1 ? USER_OPER_ALLOWED : USER_OPER_REJECTED;
    for (uint32_t i = 0; i < n; i++) {
        int rc = resolve_implied_oper(b, name, users, left[i], right[i], at, &terms[i], err);
        if (rc)
            return rc;
    }
    if (equal || n == 1)
        *out = expr_and(b->arena, terms, n);
    else if (unequal)
        *out = expr_or(b->arena, terms, n);
    else {
        enum opclass_strategy strategy = oper_strategy(terms[0]->oper);
        if (strategy == STRATEGY_NONE)
            return refuse(b, "this operator on rows", at, err);
        struct expr *e = expr_new(b->arena, EXPR_ROW_COMPARE, TYPE_BOOL, -1, n * 2);
        for (uint32_t i = 0; i < n; i++) {
            uint32_t type;
            struct expr *pair[2] = {left[i], right[i]};
            if (left[i]->type != right[i]->type &&
                type_family_shares_values(left[i]->type, right[i]->type)) {
                pair[1] = expr_new(b->arena, EXPR_RELABEL, left[i]->type, -1, 1);
                pair[1]->args[0] = right[i];
            }
            int rc = coerce_common(b, pair, 2, "row comparison", &type, err);
            for (uint32_t k = 0; rc == 0 && k < 2; k++)
                rc = coerce_to(b, pair[k], type, -1, COERCE_IMPLICIT, &e->args[i + k * n], err);
            if (rc)
                return rc;
        }
        e->sub = (uint8_t)strategy;
        *out = e;
    }
    return 0;
}

/* What is stored has the columns that a star stood for (bind_targets). */
static void write_items(struct arena *arena, struct ast_row_expr *row, const struct ast_list *items)
{
    struct ast_list *args = NULL;
    for (uint32_t i = 0; i < items->count; i++) {
        const struct ast_res_target *t = ast_to(res_target, items->items[i]);
        for (uint32_t k = 0; k < ast_count(t->indirection); k++)
            args = ast_list_add(arena, args, t->indirection->items[k]);
        if (!t->indirection)
            args = ast_list_add(arena, args, t->val);
    }
    row->args = args;
}

/* ROW(t.*, 1): a star stands for its columns, as in a select list. */
static int bind_row_items(struct binder *b, struct scope *s, const struct ast_node *node,
                          struct expr ***items, uint32_t *n, struct err *err)
{
    const struct ast_list *args = ast_to(row_expr, node)->args;
    struct ast_list list = {.count = ast_count(args)};
    list.items = arena_array(b->arena, struct ast_node *, list.count + 1);
    for (uint32_t i = 0; i < list.count; i++) {
        struct ast_res_target *t = arena_new(b->arena, struct ast_res_target);
        *t = (struct ast_res_target){.node = {.tag = AST_res_target}, .val = args->items[i]};
        list.items[i] = &t->node;
    }
    bool keep = s->keep_unknown;
    struct target *targets;
    s->keep_unknown = true;
    int rc = bind_targets(b, s, &list, &targets, n, err);
    s->keep_unknown = keep;
    *items = arena_array(b->arena, struct expr *, *n + 1);
    for (uint32_t i = 0; i < *n; i++)
        (*items)[i] = targets[i].expr;
    if (rc == 0 && bind_stores(b))
        write_items(b->arena, (struct ast_row_expr *)node, &list);
    return rc;
}

static int check_row_sizes(struct binder *b, uint32_t n, uint32_t m, const struct ast_node *at,
                           struct err *err)
{
    if (n == m && n > 0)
        return 0;
    err_set(err, n == m ? ERR_FEATURE_NOT_SUPPORTED : ERR_SYNTAX_ERROR,
            n == m ? "cannot compare rows of zero length"
                   : "unequal number of entries in row expressions");
    return bind_error(b, at, err);
}

/* The row a subquery gives, to be compared with one of n columns. */
static int bind_query_row(struct binder *b, struct scope *s, const struct ast_node *link,
                          uint32_t n, struct expr ***items, const struct ast_node *at,
                          struct err *err)
{
    uint32_t m;
    int rc = bind_sub_row(b, s, ast_to(sub_link, link)->query, items, &m, err);
    if (rc || m == n)
        return rc;
    err_set(err, ERR_SYNTAX_ERROR, "subquery has too %s columns", m < n ? "few" : "many");
    return bind_error(b, at, err);
}

int bind_pair(struct binder *b, struct scope *s, const struct ast_list *name,
              const struct ast_node *left, const struct ast_node *right, const struct ast_node *at,
              struct expr **out, struct err *err)
{
    bool query = ast_is(sub_link, right) && ast_to(sub_link, right)->kind == AST_SUB_EXPR;
    if (ast_is(row_expr, left) && (query || ast_is(row_expr, right))) {
        struct expr **l, **r;
        uint32_t n, m;
        int rc = bind_row_items(b, s, left, &l, &n, err);
        m = n;
        if (rc == 0)
            rc = query ? bind_query_row(b, s, right, n, &r, at, err)
                       : bind_row_items(b, s, right, &r, &m, err);
        if (rc == 0)
            rc = check_row_sizes(b, n, m, at, err);
        return rc ? rc
                  : compare_rows(b, ast_string_at(name, ast_count(name) - 1), l, r, n, at, out,
                                 err);
    }
    struct expr *l, *r;
    int rc = bind_expr(b, s, left, &l, err);
    if (rc == 0)
        rc = bind_expr(b, s, right, &r, err);
    return rc ? rc : resolve_oper(b, name, l, r, at, out, err);
}

/* a + b + c becomes (a + b) + c: in what is stored, each step names its own operator. */
static void split_chain(struct binder *b, struct ast_a_expr *e)
{
    struct ast_a_expr *head = arena_memdup(b->arena, e, sizeof *e);
    head->args = arena_memdup(b->arena, e->args, sizeof *e->args);
    struct ast_node *last = head->args->items[--head->args->count];
    e->args = ast_list_add(b->arena, ast_list_add(b->arena, NULL, &head->node), last);
    e->ops = NULL;
    head->ops = NULL;
}

/* A chain a op b op c is left-deep; folded in a loop so that depth costs no stack. */
static int bind_op(struct binder *b, struct scope *s, const struct ast_a_expr *e, struct expr **out,
                   struct err *err)
{
    if (bind_stores(b) && ast_count(e->args) > 2 && ast_count(e->name) == 1 &&
        bind_find_routines(b, NULL, ast_string_at(e->name, 0)))
        split_chain(b, (struct ast_a_expr *)e);
    uint32_t n = ast_count(e->args);
    struct expr *left;
    if (n == 1) {
        int rc = bind_expr(b, s, e->args->items[0], &left, err);
        return rc ? rc : resolve_oper(b, e->name, NULL, left, &e->node, out, err);
    }
    int rc = bind_pair(b, s, e->name, e->args->items[0], e->args->items[1], &e->node, &left, err);
    for (uint32_t i = 2; rc == 0 && i < n; i++) {
        struct expr *right;
        rc = bind_expr(b, s, e->args->items[i], &right, err);
        if (rc == 0)
            rc = resolve_oper(b, e->name, left, right, &e->node, &left, err);
    }
    if (rc == 0)
        *out = left;
    return rc;
}

static int bind_op_array(struct binder *b, struct scope *s, const struct ast_a_expr *e,
                         struct expr **out, struct err *err)
{
    struct expr *left, *array;
    int rc = bind_expr(b, s, e->args->items[0], &left, err);
    if (rc == 0)
        rc = bind_expr(b, s, e->args->items[1], &array, err);
    if (rc)
        return rc;
    if (array->type == TYPE_UNKNOWN) {
        uint32_t elem = resolve_right_type(b, e->name, left->type);
        if (elem == TYPE_VARCHAR && array->op == EXPR_PARAM) /* It uses the operators of text. */
            elem = TYPE_TEXT;
        rc = coerce_to(b, array, array_type_of(elem) ? array_type_of(elem) : TYPE_TEXT_ARRAY, -1,
                       COERCE_IMPLICIT, &array, err);
        if (rc)
            return rc;
    }
    uint32_t elem = array->type == TYPE_INT2VECTOR  ? TYPE_INT2
                    : array->type == TYPE_OIDVECTOR ? TYPE_OID
                                                    : array_element_type(array->type);
    if (!elem) {
        err_set(err, ERR_WRONG_OBJECT_TYPE, "op ANY/ALL (array) requires array on right side");
        return bind_error(b, &e->node, err);
    }
    struct expr *item = expr_column(b->arena, UINT32_MAX, 0, elem, -1), *test;
    rc = resolve_oper(b, e->name, left, item, &e->node, &test, err);
    if (rc)
        return rc;
    if (test->type != TYPE_BOOL) {
        err_set(err, ERR_WRONG_OBJECT_TYPE,
                "op ANY/ALL (array) requires operator to yield boolean");
        return bind_error(b, &e->node, err);
    }
    uint32_t wanted = test->args[1]->type;
    if (wanted != elem && array_type_of(wanted)) {
        rc = coerce_to(b, array, array_type_of(wanted), -1, COERCE_EXPLICIT, &array, err);
        if (rc)
            return rc;
    }
    *out = expr_new(b->arena, EXPR_ANY_ARRAY, TYPE_BOOL, -1, 2);
    (*out)->args[0] = test->args[0];
    (*out)->args[1] = array;
    (*out)->func = test->func;
    (*out)->oper = test->oper;
    (*out)->sub = e->kind == AST_EXPR_OP_ALL;
    return 0;
}

static int call_named(struct binder *b, const char *name, struct expr **args, uint32_t n,
                      const struct ast_node *at, struct expr **out, struct err *err)
{
    const struct func_info *func;
    uint32_t result;
    struct call_args call = {.items = args, .n = n};
    int rc = resolve_func(b, ast_name_list(b->arena, NULL, name), &call, at, &func, &result, err);
    if (rc == 0) {
        *out = expr_call(b->arena, func->oid, result, call.items, call.n);
        if (!func->kernel)
            return refuse(b, name, at, err);
    }
    return rc;
}

/* LIKE, ILIKE, SIMILAR TO: the escape turns the pattern into one with the default escape. */
static int bind_like(struct binder *b, struct scope *s, const struct ast_a_expr *e,
                     struct expr **out, struct err *err)
{
    struct expr **args;
    uint32_t n;
    int rc = bind_list(b, s, e->args, &args, &n, err);
    if (rc)
        return rc;
    struct expr *pattern = args[1];
    if (e->kind == AST_EXPR_SIMILAR) {
        struct expr *parts[2] = {args[1], n > 2 ? args[2] : NULL};
        rc = call_named(b, "similar_to_escape", parts, n > 2 ? 2 : 1, &e->node, &pattern, err);
    } else if (n > 2) {
        struct expr *parts[2] = {args[1], args[2]};
        rc = call_named(b, "like_escape", parts, 2, &e->node, &pattern, err);
    }
    return rc ? rc : resolve_oper(b, e->name, args[0], pattern, &e->node, out, err);
}

/* l IS [NOT] DISTINCT FROM r, or NULLIF(l, r). */
static int tell_apart(struct binder *b, const struct ast_a_expr *e, struct expr *l, struct expr *r,
                      struct expr **out, struct err *err)
{
    struct expr *test;
    int rc = resolve_implied_oper(b, "=", USER_OPER_REJECTED, l, r, &e->node, &test, err);
    if (rc)
        return rc;
    bool nullif = e->kind == AST_EXPR_NULLIF;
    struct expr *x =
        expr_new(b->arena, nullif ? EXPR_NULLIF : EXPR_DISTINCT,
                 nullif ? test->args[0]->type : TYPE_BOOL, nullif ? test->args[0]->typmod : -1, 2);
    x->args[0] = test->args[0];
    x->args[1] = test->args[1];
    x->func = test->func;
    x->oper = test->oper;
    x->sub = e->kind == AST_EXPR_NOT_DISTINCT;
    /* The operator takes any record, but the result keeps its composite type. */
    if (x->type == TYPE_RECORD && type_is_named_row(l->type))
        x->type = l->type;
    *out = x;
    return 0;
}

static int bind_distinct(struct binder *b, struct scope *s, const struct ast_a_expr *e,
                         struct expr **out, struct err *err)
{
    const struct ast_node *left = e->args->items[0], *right = e->args->items[1];
    struct expr **l, **r;
    uint32_t n = 0, m = 0;
    bool rows = e->kind != AST_EXPR_NULLIF && ast_is(row_expr, left) && ast_is(row_expr, right);
    if (!rows) {
        int rc = bind_list(b, s, e->args, &l, &n, err);
        return rc ? rc : tell_apart(b, e, l[0], l[1], out, err);
    }
    int rc = bind_row_items(b, s, left, &l, &n, err);
    if (rc == 0)
        rc = bind_row_items(b, s, right, &r, &m, err);
    if (rc == 0)
        rc = check_row_sizes(b, n, m, &e->node, err);
    for (uint32_t i = 0; rc == 0 && i < n; i++)
        rc = tell_apart(b, e, l[i], r[i], &l[i], err);
    if (rc == 0)
        *out = e->kind == AST_EXPR_DISTINCT ? expr_or(b->arena, l, n) : expr_and(b->arena, l, n);
    return rc;
}

static int bind_by_kind(struct binder *b, struct scope *s, const struct ast_a_expr *e,
                        struct expr **out, struct err *err)
{
    switch (e->kind) {
    case AST_EXPR_OP:
        return bind_op(b, s, e, out, err);
    case AST_EXPR_OP_ANY:
    case AST_EXPR_OP_ALL:
        return bind_op_array(b, s, e, out, err);
    case AST_EXPR_DISTINCT:
    case AST_EXPR_NOT_DISTINCT:
    case AST_EXPR_NULLIF:
        return bind_distinct(b, s, e, out, err);
    case AST_EXPR_IN:
        return bind_in(b, s, e, out, err);
    case AST_EXPR_LIKE:
    case AST_EXPR_ILIKE:
    case AST_EXPR_SIMILAR:
        return bind_like(b, s, e, out, err);
    default:
        return bind_between(b, s, e, out, err);
    }
}

static int bind_a_expr(struct binder *b, struct scope *s, const struct ast_a_expr *e,
                       struct expr **out, struct err *err)
{
    int rc = bind_by_kind(b, s, e, out, err);
    if (rc == 0)
        bind_pin_operator(b, e, *out);
    return rc;
}

static int bind_bool_expr(struct binder *b, struct scope *s, const struct ast_bool_expr *e,
                          struct expr **out, struct err *err)
{
    static const char *const names[] = {"AND", "OR", "NOT"};
    struct expr **args;
    uint32_t n;
    int rc = bind_list(b, s, e->args, &args, &n, err);
    for (uint32_t i = 0; rc == 0 && i < n; i++)
        rc = coerce_bool(b, args[i], names[e->kind], &args[i], err);
    if (rc)
        return rc;
    *out = e->kind == AST_BOOL_NOT  ? expr_not(b->arena, args[0])
           : e->kind == AST_BOOL_OR ? expr_or(b->arena, args, n)
                                    : expr_and(b->arena, args, n);
    return 0;
}

/* ---- the rest ---- */

/* ARRAY[...]::t[]: elements take the type, so that ARRAY[]::int[] and unknowns work; those that are
 * arrays themselves make one dimension more. */
static int bind_array_as(struct binder *b, struct scope *s, const struct ast_array_expr *a,
                         uint32_t type, int32_t typmod, struct expr **out, struct err *err)
{
    const struct ast_list *list = a->elements;
    struct expr *e = expr_new(b->arena, EXPR_ARRAY, type, -1, ast_count(list));
    bool is_nested = false;
    for (uint32_t i = 0; i < e->n_args; i++) {
        const struct ast_node *item = list->items[i];
        int rc = ast_is(array_expr, item)
                     ? bind_array_as(b, s, ast_to(array_expr, item), type, typmod, &e->args[i], err)
                     : bind_expr(b, s, item, &e->args[i], err);
        if (rc)
            return rc;
        is_nested |= array_element_type(e->args[i]->type) != 0;
    }
    for (uint32_t i = 0; i < e->n_args; i++)
        if (!ast_is(array_expr, list->items[i]) &&
            coerce_to(b, e->args[i], is_nested ? type : array_element_type(type), typmod,
                      COERCE_EXPLICIT, &e->args[i], err))
            return err->code;
    *out = e;
    return 0;
}

bool bind_is_polymorphic_container(uint32_t type)
{
    return type == TYPE_ANYARRAY || type == TYPE_ANYRANGE || type == TYPE_ANYMULTIRANGE ||
           type == TYPE_ANYCOMPATIBLEARRAY || type == TYPE_ANYCOMPATIBLERANGE ||
           type == TYPE_ANYCOMPATIBLEMULTIRANGE;
}

static int bind_cast(struct binder *b, struct scope *s, const struct ast_type_cast *c,
                     struct expr **out, struct err *err)
{
    uint32_t type;
    int32_t typmod;
    int rc = bind_declared_type(b->opt, bind_type_meant(b, c->type), b->arena, &type, &typmod, err);
    if (rc)
        return rc;
    struct expr *arg;
    uint32_t base = catalog_type_base(b->view, type, &typmod);
    if (ast_is(array_expr, c->arg) && array_element_type(base)) {
        rc = bind_array_as(b, s, ast_to(array_expr, c->arg), base, typmod, out, err);
        if (rc || base != type)
            return rc ? rc : coerce_domain(b, *out, type, COERCE_EXPLICIT, out, err);
        *out = bind_as_base(b, *out);
        return schema_helper_collate(b, c->type, out, err);
    }
    rc = bind_expr(b, s, c->arg, &arg, err);
    if (rc)
        return rc;
    if (arg->type == TYPE_UNKNOWN && arg->op == EXPR_CONST && arg->value.null &&
        bind_is_polymorphic_container(type))
        arg = expr_const_null(b->arena, type, -1);
    if (arg->type != type && arg->type != TYPE_UNKNOWN)
        arg->position = (int32_t)c->node.at + 1;
    /* The cast that XMLSERIALIZE implies must not truncate. */
    bool is_implied =
        arg->op == EXPR_FUNC && c->node.at == c->arg->at && typmod >= 0 &&
        (arg->func == FN_XMLSERIALIZE_XML_BOOL || arg->func == FN_XMLSERIALIZE_XML_BOOL_BOOL);
    rc =
        coerce_to(b, arg, type, typmod, is_implied ? COERCE_ASSIGNMENT : COERCE_EXPLICIT, out, err);
    if (rc == 0 && *out == arg && base == type &&
        ((arg->typmod >= 0 && typmod < 0) || bind_domain_of(b, arg))) {
        *out = expr_new(b->arena, EXPR_RELABEL, type, typmod, 1);
        (*out)->args[0] = arg;
    }
    return rc ? rc : schema_helper_collate(b, c->type, out, err);
}

/* The subject of CASE is compared with each WHEN, but computed once. *value: NULL when it may as
 * well be repeated. */
static struct expr *bind_subject(struct binder *b, struct expr *subject, struct expr **value)
{
    *value = NULL;
    if (!(expr_traits(subject) & (EXPR_HAS_VOLATILE | EXPR_HAS_SUBQUERY)))
        return subject;
    *value = subject;
    struct expr *bound = expr_new(b->arena, EXPR_BOUND, subject->type, subject->typmod, 0);
    bound->index = EXPR_LET_CASE;
    return bound;
}

static struct expr *make_let(struct binder *b, struct expr *value, struct expr *body)
{
    struct expr *let = expr_new(b->arena, EXPR_LET, body->type, body->typmod, 2);
    let->index = EXPR_LET_CASE;
    let->args[0] = value;
    let->args[1] = body;
    return let;
}

/* How many rows a set gives cannot hang on which arm is taken. */
static int refuse_set(struct binder *b, const struct expr *e, const char *where,
                      const struct ast_node *at, struct err *err)
{
    if (!(expr_traits(e) & EXPR_HAS_SRF))
        return 0;
    err_set(err, ERR_FEATURE_NOT_SUPPORTED, "set-returning functions are not allowed in %s", where);
    return bind_error(b, at, err);
}

static int bind_case(struct binder *b, struct scope *s, const struct ast_case_expr *c,
                     struct expr **out, struct err *err)
{
    uint32_t n = ast_count(c->whens);
    struct expr *e = expr_new(b->arena, EXPR_CASE, TYPE_UNKNOWN, -1, n * 2 + 1);
    struct expr **results = arena_array(b->arena, struct expr *, n + 1);
    struct expr *subject = NULL, *value = NULL;
    int rc = c->arg ? bind_expr(b, s, c->arg, &subject, err) : 0;
    if (rc == 0 && subject)
        rc = coerce_unknown_text(b, subject, &subject, err);
    if (rc == 0 && subject)
        subject = bind_subject(b, subject, &value);
    for (uint32_t i = 0; rc == 0 && i < n; i++) {
        const struct ast_case_when *w = ast_to(case_when, c->whens->items[i]);
        struct expr *test;
        rc = bind_expr(b, s, w->expr, &test, err);
        if (rc == 0 && subject)
            rc = resolve_implied_oper(b, "=", USER_OPER_ALLOWED, subject, test, &w->node, &test,
                                      err);
        if (rc == 0)
            rc = coerce_bool(b, test, "CASE/WHEN", &e->args[i * 2], err);
        if (rc == 0)
            rc = bind_expr(b, s, w->result, &results[i], err);
    }
    if (rc)
        return rc;
    if (c->otherwise)
        rc = bind_expr(b, s, c->otherwise, &results[n], err);
    else
        results[n] = expr_const_null(b->arena, TYPE_UNKNOWN, -1);
    if (rc)
        return rc;
    /* PostgreSQL looks at the ELSE first when it chooses the type. */
    struct expr **ordered = arena_array(b->arena, struct expr *, n + 1);
    ordered[0] = results[n];
    memcpy(ordered + 1, results, n * sizeof *results);
    rc = coerce_common(b, ordered, n + 1, "CASE", &e->type, err);
    for (uint32_t i = 0; rc == 0 && i <= n; i++)
        rc = coerce_to(b, results[i], e->type, -1, COERCE_IMPLICIT,
                       &e->args[i < n ? i * 2 + 1 : n * 2], err);
    e->typmod = coerce_common_typmod(ordered, n + 1, e->type);
    *out = value ? make_let(b, value, e) : e;
    return rc ? rc : refuse_set(b, *out, "CASE", &c->node, err);
}

static int bind_common_call(struct binder *b, struct scope *s, const struct ast_list *list,
                            enum expr_op op, const char *what, struct expr **out, struct err *err)
{
    struct expr **args;
    uint32_t n, type;
    int rc = bind_list(b, s, list, &args, &n, err);
    if (rc == 0)
        rc = coerce_common(b, args, n, what, &type, err);
    if (rc)
        return rc;
    struct expr *e = expr_new(b->arena, op, type, coerce_common_typmod(args, n, type), n);
    for (uint32_t i = 0; rc == 0 && i < n; i++)
        rc = coerce_to(b, args[i], type, -1, COERCE_IMPLICIT, &e->args[i], err);
    *out = e;
    return rc || op != EXPR_COALESCE ? rc : refuse_set(b, e, what, list->items[0], err);
}

static int bind_array(struct binder *b, struct scope *s, const struct ast_array_expr *a,
                      struct expr **out, struct err *err)
{
    if (ast_count(a->elements) == 0) {
        err_set(err, ERR_INDETERMINATE_DATATYPE, "cannot determine type of empty array");
        err_hint(err, "Explicitly cast to the desired type, for example ARRAY[]::integer[].");
        return bind_error(b, &a->node, err);
    }
    int rc = bind_common_call(b, s, a->elements, EXPR_ARRAY, "ARRAY", out, err);
    if (rc)
        return rc;
    const struct type_info *t = type_info((*out)->type);
    if (t && t->category == 'A' && !t->array)
        return 0; /* arrays in an array: one dimension more */
    if (!t || !t->array)
        return refuse(b, "an array of this type", &a->node, err);
    (*out)->type = array_type_of((*out)->type);
    return 0;
}

/* .x and .n of a pair. */
static int bind_item_field(struct binder *b, const char *field, struct expr *pair,
                           const struct ast_node *at, struct expr **out, struct err *err)
{
    bool element = strcmp(field, "x") == 0;
    if (!element && strcmp(field, "n") != 0) {
        err_set(err, ERR_UNDEFINED_COLUMN, "column \"%s\" not found in data type record", field);
        return bind_error(b, at, err);
    }
    struct datum unit = {.kind = PHYS_INT64, .dec_scale = -1, .u.i64 = 65536};
    int rc = resolve_oper_name(b, element ? "%" : "/", pair,
                               expr_const(b->arena, TYPE_INT8, -1, &unit), at, out, err);
    return rc ? rc
              : coerce_to(b, *out, element ? TYPE_INT2 : TYPE_INT4, -1, COERCE_EXPLICIT, out, err);
}

/* j['a'] and j[0]: the part at a path of one step. */
static int bind_jsonb_part(struct binder *b, struct scope *s, const struct ast_a_indices *x,
                           struct expr *e, struct expr **out, struct err *err)
{
    struct expr *step;
    if (x->is_slice) {
        err_set(err, ERR_DATATYPE_MISMATCH, "jsonb subscript does not support slices");
        return bind_error(b, x->upper ? x->upper : &x->node, err);
    }
    int rc = bind_expr(b, s, x->upper, &step, err);
    if (rc)
        return rc;
    if (step->type != TYPE_UNKNOWN && !coerce_possible(step->type, TYPE_INT4, COERCE_IMPLICIT) &&
        !coerce_possible(step->type, TYPE_TEXT, COERCE_IMPLICIT)) {
        err_set(err, ERR_DATATYPE_MISMATCH, "subscript type %s is not supported",
                type_name(step->type, b->arena));
        err_hint(err, "jsonb subscript must be coercible to either integer or text.");
        return bind_error(b, x->upper, err);
    }
    struct expr *path = expr_new(b->arena, EXPR_ARRAY, TYPE_TEXT_ARRAY, -1, 1);
    rc = coerce_to(b, step, TYPE_TEXT, -1, COERCE_ASSIGNMENT, &path->args[0], err);
    return rc ? rc : resolve_oper_name(b, "#>", e, path, &x->node, out, err);
}

/* typname[0]: a character of a name, counted from 0. */
static int bind_name_char(struct binder *b, struct scope *s, const struct ast_a_indices *x,
                          struct expr *e, struct expr **out, struct err *err)
{
    struct datum one = {.kind = PHYS_INT32, .dec_scale = -1, .u.i32 = 1};
    struct expr *unit = expr_const(b->arena, TYPE_INT4, -1, &one), *at, *args[3];
    int rc = bind_expr(b, s, x->upper, &at, err);
    if (rc == 0)
        rc = coerce_to(b, at, TYPE_INT4, -1, COERCE_ASSIGNMENT, &at, err);
    if (rc == 0)
        rc = resolve_oper_name(b, "+", at, unit, &x->node, &args[1], err);
    if (rc == 0)
        rc = coerce_to(b, e, TYPE_TEXT, -1, COERCE_EXPLICIT, &args[0], err);
    args[2] = unit;
    if (rc == 0) /* substr(text, int, int) */
        rc = coerce_to(b, expr_call(b->arena, FN_SUBSTR_TEXT_INT4_INT4, TYPE_TEXT, args, 3),
                       TYPE_CHAR, -1, COERCE_EXPLICIT, out, err);
    return rc;
}

/* The function that gives its numbered parts; NULL: it is no such shape. */
static const char *shape_part_of(uint32_t type)
{
    if (type == TYPE_BOX || type == TYPE_LSEG || type == TYPE_LINE)
        return "cairn_shape_part";
    return type == TYPE_POINT ? "cairn_point_coordinate" : NULL;
}

/* h['key'] of a type with keys; p[0] of a point, a box, a segment or a line. */
static int bind_keyed_part(struct binder *b, struct scope *s, const struct ast_a_indices *x,
                           struct expr **e, struct err *err)
{
    struct expr *args[2] = {*e};
    const char *part = shape_part_of((*e)->type);
    int rc = bind_expr(b, s, x->upper, &args[1], err);
    if (rc == 0)
        rc = coerce_to(b, args[1], part ? TYPE_INT4 : TYPE_TEXT, -1, COERCE_ASSIGNMENT, &args[1],
                       err);
    if (rc)
        return rc;
    return part ? call_named(b, part, args, 2, NULL, e, err)
                : resolve_oper_name(b, "->", args[0], args[1], &x->node, e, err);
}

/* (t).a is stored as t.a: a row's fields are called as the table's columns are now. */
static void write_column(struct ast_a_indirection *a, struct ast_node *column)
{
    static_assert(sizeof(struct ast_column_ref) <= sizeof *a, "takes its place");
    a->arg = column;
    a->indirection->count--;
    memmove(a->indirection->items, a->indirection->items + 1,
            a->indirection->count * sizeof *a->indirection->items);
    if (!a->indirection->count)
        *(struct ast_column_ref *)a = *ast_to(column_ref, column);
}

static int bind_indirection(struct binder *b, struct scope *s, const struct ast_a_indirection *a,
                            struct expr **out, struct err *err)
{
    struct ast_node *column = NULL;
    struct expr *e;
    int rc = bind_expr(b, s, a->arg, &e, err);
    for (uint32_t i = 0; rc == 0 && i < ast_count(a->indirection); i++) {
        const struct ast_node *step = a->indirection->items[i];
        if (ast_is(string, step) && e->typmod == TYPMOD_ARRAY_ITEM) {
            rc = bind_item_field(b, ast_to(string, step)->text, e, step, &e, err);
            continue;
        }
        if (ast_is(string, step)) {
            const char *name = stored_tree_column_name(b->view, ast_to(string, step)->text);
            const struct expr *row = e;
            rc = bind_record_field(b, e, name, &a->node, &e, err);
            if (rc == 0 && bind_stores(b) && !(bind_is_row_made(row) && e->op == EXPR_COLUMN))
                bound_write_field(b, row->type, step);
            if (rc == 0 && i == 0 && bind_stores(b))
                column = scope_column_name(b, s, e);
            continue;
        }
        if (ast_is(integer, step)) { /* Only bind_spread_row selects a field by its position. */
            struct target *fields;
            int64_t position = ast_to(integer, step)->value;
            if (bug_if(position >= bind_record_fields(b, e, &fields), err))
                return err->code;
            e = expr_clone(b->arena, fields[position].expr);
            continue;
        }
        if (!ast_is(a_indices, step))
            return refuse(b, "row expansion via \"*\" here", step, err);
        const struct ast_a_indices *x = ast_to(a_indices, step);
        if (e->type == TYPE_JSONB) {
            rc = bind_jsonb_part(b, s, x, e, &e, err);
            continue;
        }
        if ((type_key_assignment(e->type) || shape_part_of(e->type)) && !x->is_slice) {
            rc = bind_keyed_part(b, s, x, &e, err);
            continue;
        }
        if (e->type == TYPE_NAME && !x->is_slice) {
            rc = bind_name_char(b, s, x, e, &e, err);
            continue;
        }
        rc = bind_subscripts(b, s, a, i, &i, &e, err);
        i--; /* the last of them */
    }
    if (column)
        write_column((struct ast_a_indirection *)a, column);
    *out = e;
    return rc;
}

static int bind_null_test(struct binder *b, struct scope *s, const struct ast_null_test *t,
                          struct expr **out, struct err *err)
{
    struct expr **items;
    uint32_t n = 1;
    bool are_fields = ast_is(row_expr, t->arg);
    if (are_fields) {
        int rc = bind_row_items(b, s, t->arg, &items, &n, err);
        if (rc)
            return rc;
    } else {
        items = arena_array(b->arena, struct expr *, 1);
        int rc = bind_expr(b, s, t->arg, &items[0], err);
        if (rc)
            return rc;
        struct target *fields; /* a row is null when all of it is, and not null likewise */
        uint32_t n_fields =
            bind_is_row_made(items[0]) ? bind_record_fields(b, items[0], &fields) : 0;
        are_fields = n_fields > 0;
        if (are_fields) {
            items = arena_array(b->arena, struct expr *, n_fields);
            for (n = 0; n < n_fields; n++)
                items[n] = fields[n].expr;
        }
    }
    for (uint32_t i = 0; i < n; i++) {
        int rc = coerce_unknown_text(b, items[i], &items[i], err);
        if (rc)
            return rc;
        struct expr *item = items[i];
        items[i] = bind_is_null(b, item, t->is_not);
        if (!are_fields)
            items[i]->args[0] = item;
    }
    *out = expr_and(b->arena, items, n);
    return 0;
}

static int bind_boolean_test(struct binder *b, struct scope *s, const struct ast_boolean_test *t,
                             struct expr **out, struct err *err)
{
    static const uint8_t kinds[] = {EXPR_IS_TRUE,      EXPR_IS_NOT_TRUE, EXPR_IS_FALSE,
                                    EXPR_IS_NOT_FALSE, EXPR_IS_UNKNOWN,  EXPR_IS_NOT_UNKNOWN};
    static const char *const names[] = {"IS TRUE",      "IS NOT TRUE", "IS FALSE",
                                        "IS NOT FALSE", "IS UNKNOWN",  "IS NOT UNKNOWN"};
    struct expr *e = expr_new(b->arena, EXPR_BOOL_TEST, TYPE_BOOL, -1, 1);
    e->sub = kinds[t->kind];
    int rc = bind_expr(b, s, t->arg, &e->args[0], err);
    if (rc == 0)
        rc = coerce_bool(b, e->args[0], names[t->kind], &e->args[0], err);
    *out = e;
    return rc;
}

static int bind_collate(struct binder *b, struct scope *s, const struct ast_collate_clause *c,
                        struct expr **out, struct err *err)
{
    if (bind_expr(b, s, c->arg, out, err))
        return err->code;
    return collate_explicitly(b, c, out, err);
}

static int bind_row(struct binder *b, struct scope *s, const struct ast_row_expr *r,
                    struct expr **out, struct err *err)
{
    struct expr **args;
    uint32_t n;
    int rc = bind_row_items(b, s, &r->node, &args, &n, err);
    if (rc)
        return rc;
    *out = expr_new(b->arena, EXPR_ROW, TYPE_RECORD, -1, n);
    (*out)->extra = args; /* for coerce_row */
    for (uint32_t i = 0; rc == 0 && i < n; i++)
        rc = coerce_unknown_text(b, args[i], &(*out)->args[i], err);
    return rc;
}

/* Returns true if t.name can be a call. It is never a cast, and stored text has the ordinary form
 * of the calls of built-in functions. */
static bool may_be_call(struct binder *b, const char *name)
{
    uint32_t first;
    return bind_find_routines(b, NULL, name) ||
           (!b->view_depth && func_find(name, strlen(name), &first) &&
            !type_by_name(name, strlen(name)));
}

/* t.f, where t has no such column, is f(t). */
static int bind_column(struct binder *b, struct scope *s, const struct ast_column_ref *ref,
                       struct expr **out, struct err *err)
{
    int rc =
        bind_is_dumped_system_user(b, ref) ? ERR_UNDEFINED_COLUMN : bind_name(b, s, ref, out, err);
    uint32_t n = ast_count(ref->fields);
    if (rc == ERR_UNDEFINED_COLUMN && bind_is_system_user(ref)) {
        err_clear(err);
        return bind_expr(b, s, bind_system_user_call(b, ref), out, err);
    }
    if (rc != ERR_UNDEFINED_COLUMN || n < 2 || !ast_is(string, ref->fields->items[n - 1]) ||
        !may_be_call(b, ast_string_at(ref->fields, n - 1)))
        return rc;
    struct ast_func_call *call = ast_new(b->arena, func_call);
    struct ast_column_ref *row = arena_memdup(b->arena, ref, sizeof *ref);
    struct err why;
    row->fields = NULL;
    for (uint32_t i = 0; i < n - 1; i++)
        row->fields = ast_list_add(b->arena, row->fields, ref->fields->items[i]);
    if (!bind_is_variable(b, row)) /* A column may have the name of the table. */
        row->fields = ast_list_add(b->arena, row->fields, ast_new(b->arena, star));
    call->name = ast_name_list(b->arena, NULL, ast_string_at(ref->fields, n - 1));
    call->args = ast_list_add(b->arena, NULL, row);
    if (bind_call(b, s, call, out, &why))
        return rc;
    if (bind_stores(b))
        b->replaced =
            ast_list_add(b->arena, ast_list_add(b->arena, b->replaced, (void *)ref), call);
    return 0;
}

/* Binds a call, or an expression that is enclosed in its list of casts. */
static int bind_call_or_casts(struct binder *b, struct scope *s, const struct ast_node *node,
                              struct expr **out, struct err *err)
{
    if (sql_json_called(ast_to(func_call, node)))
        return bind_sql_json_call(b, s, ast_to(func_call, node), out, err);
    const struct ast_list *name = ast_to(func_call, node)->name;
    if (name->count == 1 && strcmp(ast_string_at(name, 0), "merge_action") == 0)
        return bind_merge_action(b, s, ast_to(func_call, node), out, err);
    const char *outer = b->casts;
    const struct ast_node *enclosed = stored_tree_enclosed(node, &b->casts);
    int rc = enclosed == node ? bind_call(b, s, ast_to(func_call, node), out, err)
                              : bind_expr(b, s, enclosed, out, err);
    b->casts = outer;
    return rc;
}

static int bind_node(struct binder *b, struct scope *s, const struct ast_node *node,
                     struct expr **out, struct err *err)
{
    switch ((enum ast_tag)node->tag) {
    case AST_a_const:
        return bind_const(b, ast_to(a_const, node), out, err);
    case AST_column_ref:
        return bind_column(b, s, ast_to(column_ref, node), out, err);
    case AST_param_ref:
        return bind_param(b, ast_to(param_ref, node), out, err);
    case AST_a_expr:
        return bind_a_expr(b, s, ast_to(a_expr, node), out, err);
    case AST_bool_expr:
        return bind_bool_expr(b, s, ast_to(bool_expr, node), out, err);
    case AST_null_test:
        return bind_null_test(b, s, ast_to(null_test, node), out, err);
    case AST_boolean_test:
        return bind_boolean_test(b, s, ast_to(boolean_test, node), out, err);
    case AST_func_call:
        return bind_call_or_casts(b, s, node, out, err);
    case AST_json_argument:
        return bind_sql_json_value(b, s, node, out, err);
    case AST_json_test:
        return bind_sql_json_test(b, s, ast_to(json_test, node), out, err);
    case AST_type_cast:
        return bind_cast(b, s, ast_to(type_cast, node), out, err);
    case AST_collate_clause:
        return bind_collate(b, s, ast_to(collate_clause, node), out, err);
    case AST_a_indirection:
        return bind_indirection(b, s, ast_to(a_indirection, node), out, err);
    case AST_array_expr:
        return bind_array(b, s, ast_to(array_expr, node), out, err);
    case AST_row_expr:
        return bind_row(b, s, ast_to(row_expr, node), out, err);
    case AST_case_expr:
        return bind_case(b, s, ast_to(case_expr, node), out, err);
    case AST_coalesce_expr:
        return bind_common_call(b, s, ast_to(coalesce_expr, node)->args, EXPR_COALESCE, "COALESCE",
                                out, err);
    case AST_min_max_expr: {
        bool least = ast_to(min_max_expr, node)->kind == AST_LEAST;
        return bind_common_call(b, s, ast_to(min_max_expr, node)->args,
                                least ? EXPR_LEAST : EXPR_GREATEST, least ? "LEAST" : "GREATEST",
                                out, err);
    }
    case AST_sql_value_function:
        return bind_value_function(b, ast_to(sql_value_function, node), out, err);
    case AST_sub_link:
        return bind_sub_link(b, s, ast_to(sub_link, node), out, err);
    case AST_grouping_func:
        return bind_grouping(b, s, ast_to(grouping_func, node), out, err);
    case AST_set_to_default:
        err_set(err, ERR_SYNTAX_ERROR, "DEFAULT is not allowed in this context");
        return bind_error(b, node, err);
    case AST_named_arg:
        return refuse(b, "calling a function with named arguments", node, err);
    case AST_unsupported_expr:
        return refuse(b, ast_to(unsupported_expr, node)->name, node, err);
    default:
        return refuse(b, ast_info((enum ast_tag)node->tag)->name, node, err);
    }
}
