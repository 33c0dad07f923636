/* bind_statistics.c: binds the expressions that have statistics. */
#include "planner/bind/stored/bind_statistics.h"

#include "planner/bind/bind_access.h"

struct placing {
    const struct statistics_binding *binding;
    const struct rel *rel;
};

static struct expr *place_column(struct expr *e, void *arg, struct err *err)
{
    const struct placing *placing = arg;
    const struct statistics_binding *binding = placing->binding;
    if (e->op != EXPR_COLUMN)
        return e;
    struct expr *copy = expr_copy(binding->arena, e);
    bool is_placed =
        binding->place_column(binding->ctx, placing->rel->columns[e->index].attnum, copy);
    return bug_if(!is_placed, err) ? NULL : copy;
}

int bind_statistics_expression(struct statistics_binding *binding, const char *bound,
                               struct expr **out, struct err *err)
{
    struct binder b;
    struct expr *e;
    bind_init(&b, binding->options, binding->arena);
    struct placing placing = {binding, bind_object_rel(&b, binding->table)};
    if (bind_stored(&b, binding->table, placing.rel->number, bound, &e, err) ||
        coerce_unknown_text(&b, e, &e, err) ||
        (binding->checks_privileges && bind_access_raise_denial(&b, err)) ||
        expr_fold(b.arena, e, &type_env_default, false, &e, err))
        return err->code;
    return expr_rewrite(b.arena, e, place_column, &placing, out, err);
}
