/* bind_standalone.c: binds what routines evaluate without a plan: simple expressions, casts and the
 * arguments of CALL. */
#include "planner/bind/bind_access.h"
#include "planner/bind/bind_routine.h"
#include "planner/bind/coerce_user.h"
#include "planner/catalog/catalog_type.h"
#include "planner/catalog/deparse/routine_def.h"

/* ---- expressions ---- */

/* Returns true if the expression locks a sequence, as nextval('s') does to keep it from being
 * dropped. Such an expression needs a plan, because plans take the locks. */
static bool locks_relation(const struct binder *b)
{
    for (uint32_t i = 0; i < b->n_depends; i++) {
        const struct cat_object *obj = catalog_view_object(b->view, b->depends[i]);
        if (b->locks[i] && obj && obj->relation && obj->relation->sequence)
            return true;
    }
    return false;
}

static bool is_bare(const struct ast_select_stmt *select)
{
    struct arena scratch;
    struct ast_select_stmt bare = {.node = select->node, .targets = select->targets};
    arena_init(&scratch, NULL);
    bool same = ast_count(select->targets) == 1 && ast_equal(&bare.node, &select->node, &scratch);
    arena_done(&scratch);
    return same;
}

int plan_expression(const struct ast_node *select, const struct planner_options *options,
                    struct arena *arena, struct expr **out, struct routine_column *column,
                    struct err *err)
{
    enum { NEEDS_PLAN = EXPR_HAS_SUBQUERY | EXPR_HAS_AGG | EXPR_HAS_WINDOW | EXPR_HAS_SRF };
    struct binder b;
    struct query *q;
    *out = NULL;
    if (!ast_is(select_stmt, select) || !is_bare(ast_to(select_stmt, select)))
        return 0;
    bind_init(&b, options, arena);
    int rc = bind_query(&b, NULL, ast_copy(arena, select), false, &q, err);
    if (rc || q->n_targets != 1 || (expr_traits(q->targets[0].expr) & NEEDS_PLAN) ||
        locks_relation(&b) || b.refusal || b.shows_snapshot || b.xmin.refused_count)
        return rc;
    const struct expr *e = q->targets[0].expr;
    *column = (struct routine_column){q->targets[0].name, e->type, e->typmod, bind_domain_of(&b, e),
                                      e->collation};
    return expr_fold(arena, q->targets[0].expr, options->env, false, out, err);
}

int plan_cast(uint32_t from, uint32_t to, int32_t typmod, const struct planner_options *options,
              struct arena *arena, struct expr **out, struct err *err)
{
    struct binder b;
    bind_init(&b, options, arena);
    struct expr *e = expr_new(arena, EXPR_PARAM, from == TYPE_UNKNOWN ? TYPE_TEXT : from, -1, 0);
    if (!plan_is_assignable(options, e->type, to)) {
        struct expr *read =
            expr_new(arena, EXPR_CAST_IO, catalog_type_base(b.view, to, NULL), -1, 1);
        read->args[0] = e;
        e = read;
    }
    int rc = coerce_to(&b, e, to, typmod, COERCE_ASSIGNMENT, out, err);
    return rc ? rc : bind_access_raise_denial(&b, err);
}

bool plan_is_assignable(const struct planner_options *options, uint32_t from, uint32_t to)
{
    return coerce_possible(from, catalog_type_base(options->view, to, NULL), COERCE_ASSIGNMENT);
}

/* ---- CALL ---- */

static int bind_argument(struct binder *b, const struct ast_node *arg, struct call_args *args,
                         struct err *err)
{
    struct scope s = {.query = arena_new(b->arena, struct query), .clause = CLAUSE_CALL};
    if (ast_is(named_arg, arg)) {
        args->names[args->n] = ast_to(named_arg, arg)->name;
        arg = ast_to(named_arg, arg)->arg;
    }
    if (bind_expr(b, &s, arg, &args->items[args->n], err))
        return err->code;
    if (!(expr_traits(args->items[args->n++]) & EXPR_HAS_SUBQUERY))
        return 0;
    err_set(err, ERR_FEATURE_NOT_SUPPORTED, "cannot use subquery in CALL argument");
    return bind_error(b, arg, err);
}

int plan_call(const struct ast_func_call *call, struct planner_options *options,
              struct arena *arena, struct expr **out, struct err *err)
{
    struct binder b;
    uint32_t n = ast_count(call->args), result;
    const struct func_info *func;
    struct call_args args = {.items = arena_array(arena, struct expr *, n + 1),
                             .names = arena_array(arena, const char *, n + 1),
                             .variadic = call->variadic,
                             .of_procedure = true};
    bool named = false;
    bind_init(&b, options, arena);
    /* JDBC declares output parameters as void. Infer their types instead. */
    for (uint32_t i = 0; options->params_extend && i < b.n_params; i++)
        b.param_types[i] = b.param_types[i] == TYPE_VOID ? 0 : b.param_types[i];
    for (uint32_t i = 0; i < n; i++) {
        named |= ast_is(named_arg, call->args->items[i]);
        if (bind_argument(&b, call->args->items[i], &args, err))
            return err->code;
    }
    args.names = named ? args.names : NULL;
    if (resolve_func(&b, call->name, &args, &call->node, &func, &result, err))
        return err->code;
    if (bug_if(!func || !bind_stored_func(func), err))
        return err->code;
    options->n_param_types = b.n_params;
    options->param_types = b.param_types;
    int rc = bind_routine_call(&b, bind_stored_func(func), call, args.items, out, err);
    return rc ? rc : bind_access_raise_denial(&b, err);
}

/* ---- support functions of aggregates and operators ---- */

/* Returns a concrete type to use for `type` during function lookup. Polymorphic types need one
 * because arguments of the anycompatible family are coerced to a common type, which must be a real
 * type. */
static uint32_t example_of(const struct catalog_view *view, uint32_t type)
{
    switch (type) {
    case TYPE_ANY:
    case TYPE_ANYELEMENT:
    case TYPE_ANYNONARRAY:
    case TYPE_ANYCOMPATIBLE:
    case TYPE_ANYCOMPATIBLENONARRAY:
        /* No function is declared for this type, so only polymorphic functions match. */
        return TYPE_COLLATED;
    case TYPE_ANYARRAY:
    case TYPE_ANYCOMPATIBLEARRAY:
        return TYPE_COLLATED_ARRAY;
    default:
        return catalog_type_base(view, type, NULL);
    }
}

int bind_function_of_types(const struct planner_options *options, const struct ast_list *name,
                           const uint32_t *types, uint32_t n, struct arena *arena,
                           struct function_found *out, struct err *err)
{
    struct binder b;
    struct call_args args = {.items = arena_array(arena, struct expr *, n + 1), .n = n};
    const struct func_info *func;
    bind_init(&b, options, arena);
    args.variadic = n && routine_variadic_element(types[n - 1]);
    bool open = false;
    for (uint32_t i = 0; i < n; i++) {
        open |= routine_type_is_polymorphic(types[i]);
        args.items[i] = expr_const_null(arena, example_of(b.view, types[i]), -1);
    }
    if (resolve_func(&b, name, &args, NULL, &func, &out->result, err))
        return err->code;
    const struct stored_func *stored = func ? bind_stored_func(func) : NULL;
    if (!func || func->kind != PROKIND_FUNCTION || (func->flags & FUNC_RETSET) ||
        (!stored && !func->kernel))
        return err_set(err, ERR_FEATURE_NOT_SUPPORTED, "function %s is not supported here",
                       ast_string_at(name, ast_count(name) - 1));
    out->oid = func->oid;
    out->result = open && routine_type_is_polymorphic(func->result) ? func->result : out->result;
    out->strict = stored ? stored->object->function->strict : func->flags & FUNC_STRICT;
    return 0;
}
