/* bind_row_filter.c: binds and restricts the row filter of a publication. */
#include "planner/bind/stored/bind_row_filter.h"

#include "planner/bind/bind_inline.h"
#include "planner/bind/binder.h"
#include "planner/catalog/dependency.h"
#include "planner/catalog/routine.h"
#include "types/type/extension.h"

static const char user_function[] = "User-defined or built-in mutable functions are not allowed.";
static const char user_type[] = "User-defined types are not allowed.";
static const char user_operator[] = "User-defined operators are not allowed.";
static const char user_collation[] = "User-defined collations are not allowed.";
static const char other_construct[] =
    "Only columns, constants, built-in operators, built-in data types, built-in collations, and "
    "immutable built-in functions are allowed.";

struct inspection {
    struct binder *binder;
    const struct cat_object *table;
    const char *problem;
};

static bool is_user_defined(uint32_t oid)
{
    return oid >= CATALOG_OID_FIRST || extension_has(oid);
}

static bool inspect_node(const struct expr *e, void *ctx, bool *stop)
{
    struct inspection *in = ctx;
    if (e->op == EXPR_SUBQUERY || e->op == EXPR_CAST_IO || e->op == EXPR_PARAM)
        in->problem = other_construct;
    else if (is_user_defined(e->type))
        in->problem = user_type;
    else if (is_user_defined(e->oper))
        in->problem = user_operator;
    else if (is_user_defined(e->func))
        in->problem = user_function;
    *stop = in->problem != NULL;
    return true;
}

static int inspect_column(struct ast_node *node, void *ctx)
{
    struct inspection *in = ctx;
    if (!ast_is(column_ref, node))
        return 0;
    const struct ast_list *fields = ast_to(column_ref, node)->fields;
    const struct ast_node *last = fields->items[ast_count(fields) - 1];
    const struct cat_column *column =
        ast_is(string, last) ? cat_column_named(in->table->relation, ast_to(string, last)->text)
                             : NULL;
    if (!column)
        in->problem = "System columns are not allowed.";
    else if (column->domain_oid)
        in->problem = user_type;
    else if (column->collation >= CATALOG_OID_FIRST)
        in->problem = user_collation;
    return 0;
}

/* An inlined function is missing from the tree, but not from the dependencies of the text. */
static void inspect_use(void *ctx, const struct cat_use *use)
{
    struct inspection *in = ctx;
    const struct cat_object *obj = catalog_view_object(in->binder->view, use->oid);
    if (!obj || use->is_constant)
        return;
    if (obj->function)
        in->problem = obj->function->kind == PROKIND_OPERATOR ? user_operator : user_function;
    else
        in->problem = obj->class_oid == CLASS_COLLATION ? user_collation : user_type;
}

int bind_row_filter(const struct planner_options *options, const struct cat_object *table,
                    const struct ast_node *filter, struct arena *arena, const char **bound,
                    struct err *err)
{
    struct binder b;
    struct scope scope = {.query = arena_new(arena, struct query)};
    struct inspection in = {.binder = &b, .table = table};
    struct ast_node *copy = ast_copy(arena, filter);
    struct cat_setting text = {.name = "expression"};
    struct expr *e;
    bind_init(&b, options, arena);
    b.records_refs = true;
    if (scope_add_rel(&b, &scope, bind_object_rel(&b, table), true, err) ||
        bind_bool(&b, &scope, copy, CLAUSE_WHERE, "PUBLICATION WHERE", &e, err))
        return err->code;
    (void)ast_walk(ast_copy(arena, filter), arena, inspect_column, &in);
    if (expr_traits(e) & EXPR_HAS_SUBQUERY)
        in.problem = other_construct;
    if (!in.problem && bind_make_bound(&b, copy, table, &text.value, err))
        return err->code;
    struct cat_object member = {
        .class_oid = CLASS_PUBLICATION_TABLE, .n_settings = 1, .settings = &text};
    if (!in.problem)
        cat_uses_visit(&member, inspect_use, &in);
    if (!in.problem)
        expr_walk(e, inspect_node, &in);
    if (!in.problem && !bind_inline_is_immutable(&b, e))
        in.problem = user_function;
    if (in.problem) {
        err_set(err, ERR_FEATURE_NOT_SUPPORTED, "invalid publication WHERE expression");
        err_detail(err, "%s", in.problem);
        return bind_error(&b, filter, err);
    }
    *bound = text.value;
    return 0;
}
