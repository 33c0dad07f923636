/* bind_init.c: initializes a binder, including the callbacks through which type coercion calls the
 * higher-level binding code. */
#include "planner/bind/bind_routine.h"
#include "planner/bind/coerce_user.h"
#include "planner/bind/stored_context.h"
#include "planner/catalog/database.h"

static int call_cast(struct binder *b, uint32_t func, struct expr **e, struct err *err)
{
    struct call_args args = {.items = arena_memdup(b->arena, e, sizeof(struct expr *)), .n = 1};
    /* The argument needs no listed cast, and must not lead back to this one. */
    const char *casts = b->casts;
    struct bind_trace *trace = b->trace;
    b->casts = casts ? "" : NULL;
    b->trace = NULL; /* The trace has the conversion, and passing the argument is not another. */
    int rc = bind_function_by_oid(b, func, &args, NULL, e, err);
    b->casts = casts;
    b->trace = trace;
    return rc;
}

void bind_init(struct binder *b, const struct planner_options *options, struct arena *arena)
{
    *b = (struct binder){.opt = options,
                         .view = options->view,
                         .arena = arena,
                         .bound_rel = UINT32_MAX,
                         .inline_call = bind_inline_call,
                         .call_cast = call_cast,
                         .bind_expr = bind_expr,
                         .bind_call = bind_call,
                         .check_domain = bind_domain_constraints};
    struct database_locale locale = database_locale_of(b->view);
    b->collates = b->has_locale = locale.rules.order || locale.rules.letters;
    if (options->variables)
        bind_enter_body(b);
    b->n_params = b->cap_params = options->n_param_types;
    if (b->n_params)
        b->param_types =
            arena_memdup(arena, options->param_types, b->n_params * sizeof *b->param_types);
    /* A client may declare a parameter as a domain, so use the base type. */
    for (uint32_t i = 0; i < b->n_params; i++)
        b->param_types[i] = catalog_type_base(b->view, b->param_types[i], NULL);
}
