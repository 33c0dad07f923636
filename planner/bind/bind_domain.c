/* bind_domain.c: builds expressions for the constraints and defaults of domains (see
 * coerce_user.h). */
#include <string.h>

#include "parser/parser.h"
#include "planner/bind/bind_access.h"
#include "planner/bind/coerce_user.h"
#include "planner/bind/collate_int.h"
#include "planner/bind/stored_context.h"
#include "types/func/func_oid.h"
#include "types/stored/stored_name.h"

/* Limits the nesting of domains within domain checks, counting any enclosing views. */
enum { DOMAIN_DEPTH_MAX = 64 };

int bind_domain_check(struct binder *b, const struct ast_node *check, struct expr *value,
                      struct expr **out, struct err *err)
{
    struct scope_column names[] = {{.name = "value", .expr = value},
                                   {.name = stored_name_value, .expr = value}};
    struct query q = {0};
    struct scope s = {.query = &q, .columns = names, .n_columns = 2};
    return bind_bool(b, &s, check, CLAUSE_CHECK, "CHECK", out, err);
}

static struct expr *make_text(struct binder *b, const char *text)
{
    struct datum value = datum_bytes(arena_strdup(b->arena, text), (uint32_t)strlen(text));
    return expr_const(b->arena, TYPE_TEXT, -1, &value);
}

/* Builds a call that returns true if `passes` holds and otherwise raises the constraint violation.
 * `shown` is the domain named in the message. It is the target of the conversion, and may be
 * derived from the domain that defines the constraint. */
static struct expr *make_test(struct binder *b, struct expr *passes, const struct cat_object *shown,
                              const char *constraint)
{
    struct buf name = {0};
    const char *schema = catalog_view_namespace_name(b->view, shown->namespace_oid);
    (void)catalog_type_format(b->view, shown->oid, -1, &name);
    struct expr *args[] = {passes, make_text(b, buf_text(&name)),
                           make_text(b, schema ? schema : ""), make_text(b, shown->name),
                           make_text(b, constraint)};
    buf_done(&name);
    return expr_call(b->arena, FN_CAIRN_DOMAIN_CHECK, TYPE_BOOL, args, 5);
}

struct tests {
    struct expr *value;
    const struct cat_object *shown;
    struct expr **items;
    uint32_t n, capacity;
};

static void add_test(struct binder *b, struct tests *t, struct expr *test)
{
    t->items = bind_grow(b, t->items, t->n, &t->capacity, sizeof(struct expr *));
    t->items[t->n++] = test;
}

uint32_t bind_domain_value_collation(const struct catalog_view *view,
                                     const struct cat_object *domain)
{
    uint32_t parent_oid = domain->type->base.domain_oid;
    const struct cat_object *parent = parent_oid ? catalog_domain(view, parent_oid) : NULL;
    return parent ? parent->type->base.collation : 0;
}

static int add_check(struct binder *b, struct tests *t, const struct cat_object *owner,
                     const struct cat_constraint *c, struct err *err)
{
    struct ast_node *tree;
    struct expr *passes;
    if (b->view_depth >= DOMAIN_DEPTH_MAX)
        return err_set(err, ERR_STATEMENT_TOO_COMPLEX,
                       "domain constraints are nested more than %d levels deep", DOMAIN_DEPTH_MAX);
    int rc = parse_expression(c->check_expr, strlen(c->check_expr), b->arena, &tree, err);
    if (rc)
        return rc;
    const char *casts = bind_enter_stored(b, NULL);
    uint32_t collation = bind_domain_value_collation(b->view, owner);
    rc = bind_domain_check(b, tree, collate_declared(b, t->value, collation), &passes, err);
    bind_leave_stored(b, casts);
    if (rc)
        return rc;

    add_test(b, t, make_test(b, passes, t->shown, c->name));
    return 0;
}

static bool has_constraints(struct binder *b, uint32_t declared)
{
    bool any = false;
    for (const struct cat_object *domain; (domain = catalog_domain(b->view, declared));) {
        bind_use(b, domain->oid, 0);
        any |= domain->type->base.not_null || domain->type->n_constraints;
        declared = domain->type->base.domain_oid;
    }
    return any;
}

static void add_items_test(struct binder *b, struct tests *t, uint32_t domain)
{
    struct expr *args[] = {t->value, expr_const_int(b->arena, TYPE_OID, domain)};
    add_test(b, t, expr_call(b->arena, FN_CAIRN_DOMAIN_CHECK_ITEMS, TYPE_BOOL, args, 2));
}

/* Adds a test for each constraint of the domain `declared`, starting with those of its base domain.
 * CREATE DOMAIN limits the length of that chain, which bounds the recursion. */
static int add_tests(struct binder *b, struct tests *t, uint32_t declared, struct err *err)
{
    const struct cat_object *domain = catalog_domain(b->view, declared);
    if (!has_constraints(b, declared))
        return 0;
    if (declared & USER_TYPE_ARRAY) {
        add_items_test(b, t, domain->oid);
        return 0;
    }
    int rc = add_tests(b, t, domain->type->base.domain_oid, err);
    if (domain->type->base.not_null)
        add_test(b, t, make_test(b, bind_is_null(b, t->value, true), t->shown, ""));
    for (uint32_t i = 0; i < domain->type->n_constraints && !rc; i++)
        rc = add_check(b, t, domain, &domain->type->constraints[i], err);
    return rc;
}

/* Replaces *e with CASE WHEN tests THEN value END, evaluating the value only once. */
int bind_domain_constraints(struct binder *b, struct expr **e, uint32_t declared, struct err *err)
{
    struct expr *value = *e;
    struct tests t = {.value = value, .shown = catalog_domain(b->view, declared)};
    if (value->n_args || value->op == EXPR_SUBQUERY || expr_traits(value) & EXPR_HAS_VOLATILE) {
        t.value = expr_new(b->arena, EXPR_BOUND, value->type, value->typmod, 0);
        t.value->index = EXPR_LET_DOMAIN;
    }
    int rc = add_tests(b, &t, declared, err);
    if (rc || !t.n)
        return rc;
    *e = expr_new(b->arena, EXPR_CASE, value->type, value->typmod, 2);
    (*e)->args[0] = expr_and(b->arena, t.items, t.n);
    (*e)->args[1] = t.value;
    if (t.value != value) {
        struct expr *let = expr_new(b->arena, EXPR_LET, value->type, value->typmod, 2);
        let->index = EXPR_LET_DOMAIN;
        let->args[0] = value;
        let->args[1] = *e;
        *e = let;
    }
    return 0;
}

int bind_conversion(const struct planner_options *options, uint32_t from, uint32_t declared,
                    struct arena *arena, struct expr **out, struct err *err)
{
    struct binder b;
    bind_init(&b, options, arena);
    struct expr *value = expr_new(arena, EXPR_PARAM, from, -1, 0);
    int rc = coerce_to(&b, value, declared, -1, COERCE_ASSIGNMENT, out, err);
    return rc ? rc : bind_access_raise_denial(&b, err);
}

int coerce_column(struct binder *b, struct expr *e, const struct cat_column *column,
                  struct expr **out, struct err *err)
{
    return coerce_assign(b, e, cat_column_declared(column), column->typmod, column->name, out, err);
}

int bind_type_default(struct binder *b, const struct cat_column *column, struct expr **out,
                      struct err *err)
{
    const struct cat_object *domain = catalog_domain(b->view, column->domain_oid);
    *out = expr_const_null(b->arena, column->type_oid, column->typmod);
    if (!domain)
        return 0;
    const char *bound = domain->oid == column->domain_oid ? domain->type->base.default_expr : NULL;
    return bound ? bind_stored_value(b, NULL, UINT32_MAX, bound, column, out, err)
                 : coerce_column(b, *out, column, out, err);
}
