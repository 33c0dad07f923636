/* bind_init.c: a binder, with the way back up that its conversions need. */
#include "planner/bind/coerce_user.h"

void bind_init(struct binder *b, const struct planner_options *options, struct arena *arena)
{
    *b = (struct binder){.opt = options,
                         .view = options->view,
                         .arena = arena,
                         .bound_rel = UINT32_MAX,
                         .check_domain = bind_domain_constraints};
    b->n_params = b->cap_params = options->n_param_types;
    if (b->n_params)
        b->param_types =
            arena_memdup(arena, options->param_types, b->n_params * sizeof *b->param_types);
    for (uint32_t i = 0; i < b->n_params; i++) /* a client may name a domain */
        b->param_types[i] = catalog_type_base(b->view, b->param_types[i], NULL);
}
