/* kern_text.c: the overloads that make untyped literals geometries instead of geographies. */
#include "extensions/postgis/format/type.h"

/* Calls the function of the same name and number of arguments that takes geometries. */
ROW_KERNEL(measure_text)
{
    const struct func_info *self = r->call->info;
    uint32_t first = 0, count = func_find(self->name, strlen(self->name), &first), target = 0;
    for (uint32_t i = first; i < first + count; i++)
        if (func_by_name(i)->n_args == self->n_args && func_by_name(i)->args[0] == TYPE_GEOMETRY)
            target = func_by_name(i)->oid;
    if (bug_if(!target, err))
        return err->code;
    for (uint32_t i = 0; i < self->n_args && self->args[i] == TYPE_TEXT; i++) {
        struct geom g;
        if (format_argument(r, i, &g, err) || geom_store(&g, r->arena, &r->arg[i], err))
            return err->code;
    }
    return kern_row_call(r, target, r->arg, &r->out, err);
}
