/* routine_fields.c: finds the fields of record variables and of the records that routines return.
 */
#include "planner/bind/bind_routine.h"

uint32_t bind_routine_fields(struct binder *b, struct expr *e, struct target **fields)
{
    const struct planner_variables *all = e->op == EXPR_PARAM ? b->opt->variables : NULL;
    const struct routine_column *columns = NULL;
    struct routine_call call;
    uint32_t n = 0;
    for (uint32_t i = 0; all && i < all->n && !n; i++) {
        columns = all->items[i].fields;
        n = all->items[i].param == e->index ? all->items[i].n_fields : 0;
    }
    if (routine_call_of(e, b->arena, &call)) {
        columns = call.columns;
        n = call.n_columns;
    }
    *fields = arena_array(b->arena, struct target, n + 1);
    for (uint32_t i = 0; i < n; i++) {
        struct expr *field = expr_new(b->arena, EXPR_FIELD, columns[i].type, columns[i].typmod, 1);
        field->args[0] = e;
        field->index = i;
        (*fields)[i] = (struct target){.name = columns[i].name, .expr = field};
    }
    return n;
}
