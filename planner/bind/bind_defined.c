/* bind_defined.c: the aggregates and operators that users define. Both stand on functions. */
#include <string.h>

#include "planner/bind/bind_routine.h"
#include "planner/bind/resolve_int.h"
#include "planner/catalog/catalog_type.h"
#include "planner/catalog/routine_def.h"

enum { AGG_ARRAY_AGG = 2335 };

/* A call of a function that an object names by its OID, with arguments that fit it. */
static int call_function(struct binder *b, uint32_t oid, struct call_args *args,
                         const struct ast_node *at, struct expr **out, struct err *err)
{
    const struct func_info *func = func_info(oid);
    struct ast_func_call written = {.node = at ? *at : (struct ast_node){0}};
    uint32_t result;
    written.name = func ? ast_name_list(b->arena, "pg_catalog", func->name)
                        : ast_name_list(b->arena, arena_printf(b->arena, "\x01%u", oid), "");
    if (resolve_func(b, written.name, args, at, &func, &result, err) || bug_if(!func, err))
        return err->code;
    if (bind_stored_func(func))
        return bind_routine_call(b, bind_stored_func(func), &written, args->items, out, err);
    *out = expr_call(b->arena, func->oid, result, args->items, args->n);
    return 0;
}

/* The types of the anycompatible family are coerced to a common one, which must be a real type. */
static uint32_t example_of(const struct catalog_view *view, uint32_t type)
{
    enum { ANYCOMPATIBLE = 5077, ANYCOMPATIBLE_ARRAY = 5078, ANYCOMPATIBLE_NONARRAY = 5079 };
    if (type == ANYCOMPATIBLE || type == ANYCOMPATIBLE_NONARRAY)
        return TYPE_TEXT;
    return type == ANYCOMPATIBLE_ARRAY ? TYPE_TEXT_ARRAY : catalog_type_base(view, type, NULL);
}

int bind_function_of_types(const struct planner_options *options, const struct ast_list *name,
                           const uint32_t *types, uint32_t n, struct arena *arena,
                           struct function_found *out, struct err *err)
{
    struct binder b;
    struct call_args args = {.items = arena_array(arena, struct expr *, n + 1), .n = n};
    const struct func_info *func;
    bind_init(&b, options, arena);
    bool open = false;
    for (uint32_t i = 0; i < n; i++) {
        open |= routine_type_is_polymorphic(types[i]);
        args.items[i] = expr_const_null(arena, example_of(b.view, types[i]), -1);
    }
    if (resolve_func(&b, name, &args, NULL, &func, &out->result, err))
        return err->code;
    const struct stored_func *stored = func ? bind_stored_func(func) : NULL;
    if (!func || func->kind != 'f' || (func->flags & FUNC_RETSET) || (!stored && !func->kernel))
        return err_set(err, ERR_FEATURE_NOT_SUPPORTED, "function %s is not supported here",
                       ast_string_at(name, ast_count(name) - 1));
    out->oid = func->oid;
    out->result = open && routine_type_is_polymorphic(func->result) ? func->result : out->result;
    out->strict = stored ? stored->object->function->strict : func->flags & FUNC_STRICT;
    return 0;
}

/* ---- aggregates ---- */

const struct func_info *bind_gathering(struct binder *b, struct expr *const *args, uint32_t n,
                                       struct expr **row)
{
    *row = expr_new(b->arena, EXPR_ROW, TYPE_RECORD, -1, n);
    memcpy((void *)(*row)->args, args, n * sizeof(struct expr *));
    return func_info(AGG_ARRAY_AGG);
}

int bind_fold(struct binder *b, const struct stored_func *aggregate,
              const struct ast_func_call *written, struct expr *const *args, struct expr **out,
              struct err *err)
{
    const struct cat_function *f = aggregate->object->function;
    uint32_t n = aggregate->info.n_args;
    struct routine_call call = {.oid = aggregate->info.oid,
                                .name = aggregate->info.name,
                                .n_params = n + 1,
                                .types = arena_array(b->arena, uint32_t, n + 1)};
    call.result = call.types[0] = catalog_type_base(
        b->view, resolve_polymorphic(aggregate->info.args, args, n, f->state_type), NULL);
    for (uint32_t i = 0; i < n; i++)
        call.types[i + 1] = args[i]->type;
    if (bind_stores(b))
        bind_pin_routine(b, aggregate, written);
    struct datum bytes = routine_call_encode(&call, b->arena);
    struct datum initial =
        f->initial ? datum_bytes(f->initial, (uint32_t)strlen(f->initial)) : datum_null(PHYS_BYTES);
    initial = datum_copy(&initial, b->arena);
    struct expr *fold = expr_new(b->arena, EXPR_FUNC, call.result, -1, 3);
    fold->func = routine_caller(f);
    fold->args[0] = expr_const(b->arena, TYPE_BYTEA, -1, &bytes);
    fold->args[1] = *out;
    if (coerce_to(b, expr_const(b->arena, TYPE_UNKNOWN, -1, &initial), call.result, -1,
                  COERCE_EXPLICIT, &fold->args[2], err))
        return err->code;
    *out = fold;
    struct call_args state = {.items = arena_memdup(b->arena, out, sizeof(struct expr *)), .n = 1};
    return f->final ? call_function(b, f->final, &state, &written->node, out, err) : 0;
}

/* ---- operators ---- */

static bool has_exact(const struct stored_func *all, const struct call_args *args)
{
    uint32_t left = args->items[0]->type, right = args->items[args->n - 1]->type;
    left = left == TYPE_UNKNOWN ? right : left;
    right = right == TYPE_UNKNOWN ? left : right;
    if (oper_exact(all->info.name, args->n == 2 ? left : 0, right))
        return false;
    for (; all; all = all->next)
        if (all->info.n_args == args->n && all->info.args[0] == left &&
            all->info.args[args->n - 1] == right)
            return true;
    return false;
}

static int call_operator(struct binder *b, const struct cat_object *oper, struct call_args *args,
                         const struct ast_node *at, struct expr **out, struct err *err)
{
    struct ast_a_expr *e = ast_is(a_expr, at) ? (struct ast_a_expr *)at : NULL;
    if (!e || (e->kind != AST_EXPR_OP && e->kind != AST_EXPR_LIKE && e->kind != AST_EXPR_ILIKE)) {
        err_set(err, ERR_FEATURE_NOT_SUPPORTED,
                "a user-defined operator is not supported in this kind of expression");
        return bind_error(b, at, err);
    }
    if (bind_stores(b) && e->kind == AST_EXPR_OP && ast_count(e->args) <= 2)
        e->name = ast_name_list(b->arena, catalog_view_namespace_name(b->view, oper->namespace_oid),
                                oper->name);
    return call_function(b, oper->function->calls, args, at, out, err);
}

/* A user's is chosen if it takes exactly these types, or if none that is compiled in fits. */
int resolve_oper(struct binder *b, const struct ast_list *name, struct expr *left,
                 struct expr *right, const struct ast_node *at, struct expr **out, struct err *err)
{
    uint32_t n = ast_count(name), result;
    const struct stored_func *all = bind_find_routines(b, n > 1 ? ast_string_at(name, n - 2) : NULL,
                                                       ast_string_at(name, n - 1));
    if (!all)
        return resolve_compiled_oper(b, name, left, right, at, out, err);
    struct expr **both = arena_array(b->arena, struct expr *, 2);
    both[0] = left;
    both[1] = right;
    struct call_args args = {.items = both + !left, .n = left ? 2 : 1};
    int rc = has_exact(all, &args) ? 0 : resolve_compiled_oper(b, name, left, right, at, out, err);
    if (rc ? rc != ERR_UNDEFINED_FUNCTION : !has_exact(all, &args))
        return rc;
    const struct func_info *func;
    struct err own;
    if (resolve_func(b, name, &args, at, &func, &result, rc ? &own : err))
        return err->code;
    if (!func || func->kind != 'o')
        return resolve_compiled_oper(b, name, left, right, at, out, err);
    return call_operator(b, bind_stored_func(func)->object, &args, at, out, err);
}
