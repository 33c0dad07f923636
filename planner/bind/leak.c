#include "planner/bind/leak.h"

bool term_is_leakproof(const struct expr *e)
{
    enum {
        TELLS = EXPR_FALLIBLE | EXPR_HAS_VOLATILE | EXPR_WAITS | EXPR_HAS_SUBQUERY |
                EXPR_HAS_SUBPLAN | EXPR_HAS_SRF
    };
    return !(expr_traits(e) & TELLS);
}
