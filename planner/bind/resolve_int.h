/* resolve_int.h: what operators (resolve.c) and functions (resolve_func.c) share in choosing among
 * candidates of one name. */
#ifndef CAIRN_PLANNER_BIND_RESOLVE_INT_H
#define CAIRN_PLANNER_BIND_RESOLVE_INT_H

#include "planner/bind/binder.h"
#include "planner/catalog/catalog_extension.h"

enum { ARGS_MAX = 100, CANDIDATES_MAX = 256 };

/* One thing the name may be. types[] has an entry for each argument given, in the call's order. */
struct candidate {
    const struct func_info *func;
    const struct oper_info *oper;
    const uint32_t *types;
    const uint32_t *declared; /* `types` with domains kept, or NULL if there is no domain. */
    const uint8_t *places;    /* the parameter each argument is for; NULL: in order */
    bool expanded;            /* a VARIADIC function called with loose arguments */
    uint32_t n_defaults;
};

static inline const uint32_t *candidate_declared(const struct candidate *c)
{
    return c->declared ? c->declared : c->types;
}

struct choice {
    struct candidate items[CANDIDATES_MAX];
    uint32_t n;
};

/* Narrows `choice` to one, or leaves 0 (none fits) or several (ambiguous). */
void resolve_select(const struct binder *b, struct choice *choice, const uint32_t *types,
                    uint32_t n);
/* Returns the built-in operator that fits the types best, or NULL. */
const struct oper_info *resolve_find_compiled_oper(struct binder *b, const char *name,
                                                   uint32_t left, uint32_t right);
/* The plan is void when the extension goes that this OID is of, if it is of one. */
static inline void bind_use_extension(struct binder *b, uint32_t oid)
{
    const struct cat_object *extension = catalog_extension(b->view, oid);
    if (extension)
        bind_use(b, extension->oid, 0);
}
/* Is it anyelement or one of its kin? */
bool resolve_is_exact_family(uint32_t declared);
/* What anyelement and its kin stand for, given the actual types. */
uint32_t resolve_polymorphic(const uint32_t *declared, struct expr *const *args, uint32_t n,
                             uint32_t result);

/* resolve_oper (resolve_func.c) among the operators that are compiled in. */
int resolve_compiled_oper(struct binder *b, const struct ast_list *name, struct expr *left,
                          struct expr *right, const struct ast_node *at, struct expr **out,
                          struct err *err) MUST_CHECK;

#endif
