/* bind_user_aggregate.c: binds calls of user-defined aggregates. */
#include <string.h>

#include "planner/bind/bind_routine.h"
#include "planner/bind/collate_int.h"
#include "planner/bind/resolve_int.h"
#include "planner/bind/stored_context.h"
#include "planner/catalog/catalog_type.h"
#include "types/func/func_oid.h"

const struct func_info *bind_collecting_aggregate(struct binder *b, struct expr *const *args,
                                                  uint32_t n, struct expr **row)
{
    *row = expr_new(b->arena, EXPR_ROW, TYPE_RECORD, -1, n);
    memcpy((void *)(*row)->args, args, n * sizeof(struct expr *));
    return func_info(FN_ARRAY_AGG_ANYNONARRAY);
}

/* Returns the collation of an aggregate's arguments. Its OID is 0 if they have none or conflict. */
static struct collate_state find_collation(struct binder *b, struct expr *const *args, uint32_t n)
{
    struct collate_state common = {0};
    struct err conflict;
    for (uint32_t i = 0; i < n; i++)
        if (collate_expr(b, args[i], &conflict) || collate_merge(b, &common, args[i], &conflict))
            return (struct collate_state){0};
    return common.derivation > COLLATE_NONE ? common : (struct collate_state){0};
}

/* DISTINCT compares all arguments of array_agg, but a state's type need not have an equality. */
static struct expr *make_comparable(struct binder *b, struct expr *state)
{
    if (state->type == TYPE_NUMERIC || type_storage(state->type, -1).kind != PHYS_BYTES)
        return state;

    struct expr *bytes = expr_new(b->arena, EXPR_RELABEL, TYPE_BYTEA, -1, 1);
    bytes->args[0] = state;
    return bytes;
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
    struct collate_state common = find_collation(b, args, n);
    call.collation = common.oid;
    if (bind_stores(b))
        bind_pin_routine(b, aggregate, written);
    struct datum bytes = routine_call_encode(&call, b->arena);
    struct datum initial =
        f->initial ? datum_bytes(f->initial, (uint32_t)strlen(f->initial)) : datum_null(PHYS_BYTES);
    initial = datum_copy(&initial, b->arena);
    struct expr *fold = expr_new(b->arena, EXPR_FUNC, call.result, -1, 3);
    fold->func = routine_caller(f);
    const struct cat_object *step = catalog_view_object(b->view, f->calls);
    b->calls_stable |= step && step->function && step->function->volatility == 's';
    fold->args[0] = expr_const(b->arena, TYPE_BYTEA, -1, &bytes);
    fold->args[1] = *out;
    if (coerce_to(b, expr_const(b->arena, TYPE_UNKNOWN, -1, &initial), call.result, -1,
                  COERCE_EXPLICIT, &fold->args[2], err))
        return err->code;

    /* These arguments let the executor fold early (executor/aggregate/agg_fold.h). */
    struct expr *rows = fold->args[1], *state = expr_clone(b->arena, fold->args[2]);
    struct expr *all[] = {rows->args[0], expr_clone(b->arena, fold->args[0]),
                          rows->agg->distinct ? make_comparable(b, state) : state};
    rows->args = (struct expr **)arena_memdup(b->arena, (const void *)all, sizeof all);
    rows->n_args = sizeof all / sizeof(struct expr *);

    if (call.collation && collate_expr(b, fold, err))
        return err->code;
    *out = call.collation ? collate_declared(b, fold, call.collation) : fold;
    collate_keep_strength(*out, common);
    return 0;
}
