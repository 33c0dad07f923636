/* leakproof.c: decides whether a term is leakproof. */
#include "planner/bind/leakproof.h"

#include "planner/bind/binder.h"

bool term_is_leakproof(const struct expr *e)
{
    enum {
        LEAKY = EXPR_FALLIBLE | EXPR_HAS_VOLATILE | EXPR_WAITS | EXPR_HAS_SUBQUERY |
                EXPR_HAS_SUBPLAN | EXPR_HAS_SRF
    };
    return !(expr_traits(e) & LEAKY);
}

bool term_may_run_early(const struct binder *b, const struct expr *term)
{
    return !b->has_guards || term_is_leakproof(term);
}
