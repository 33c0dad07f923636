/* factor.c: what every arm of an OR demands.
 *
 * (a AND b) OR (a AND c) is a AND (b OR c): `a` may then be a join's key or an index's bound, where
 * the OR could only be a filter over every pair. And where each arm restricts one relation, the OR
 * of these restrictions is added as a term of its own: it follows from the whole, and drops that
 * relation's rows before they are joined.
 *
 * Only terms that can neither fail nor be told apart by how often they run are moved.
 */
#include <string.h>

#include "base/config/optimization.h"
#include "planner/opt/join_int.h"
#include "planner/opt/year_range.h"

enum { ARMS_MAX = 64 };

static bool is_movable(const struct expr *e)
{
    return !(expr_traits(e) & (EXPR_HAS_VOLATILE | EXPR_HAS_SUBQUERY | EXPR_FALLIBLE));
}

static uint32_t arm_terms(struct expr *const *arm, struct expr *const **terms)
{
    if ((*arm)->op != EXPR_AND) {
        *terms = arm;
        return 1;
    }
    *terms = (*arm)->args;
    return (*arm)->n_args;
}

static bool arm_has(struct expr *const *arm, const struct expr *term)
{
    struct expr *const *terms;
    uint32_t n = arm_terms(arm, &terms);
    for (uint32_t i = 0; i < n; i++)
        if (expr_equal(terms[i], term))
            return true;
    return false;
}

static struct expr *without(struct planner *p, struct expr *const *arm, struct expr *const *common,
                            uint32_t n_common)
{
    struct expr *const *terms;
    uint32_t n = arm_terms(arm, &terms), kept = 0;
    struct expr **rest = arena_array(p->arena, struct expr *, n + 1);
    for (uint32_t i = 0; i < n; i++) {
        bool taken = false;
        for (uint32_t k = 0; k < n_common && !taken; k++)
            taken = expr_equal(terms[i], common[k]);
        if (!taken)
            rest[kept++] = terms[i];
    }
    return kept ? expr_and(p->arena, rest, kept) : NULL;
}

/* The OR of what each arm says about `rel` alone; NULL when an arm says nothing. */
static struct expr *restriction(struct planner *p, const struct expr *e, uint32_t rel)
{
    struct expr *arms[ARMS_MAX];
    struct relset only = {0};
    relset_add(&only, rel);
    for (uint32_t i = 0; i < e->n_args; i++) {
        struct expr *const *terms;
        uint32_t n = arm_terms(&e->args[i], &terms), kept = 0;
        struct expr **own = arena_array(p->arena, struct expr *, n + 1);
        for (uint32_t k = 0; k < n; k++) {
            struct relset s = relset_of(terms[k]);
            if (is_movable(terms[k]) && !relset_empty(&s) && relset_subset(&s, &only))
                own[kept++] = terms[k];
        }
        if (!kept)
            return NULL;
        arms[i] = expr_and(p->arena, own, kept);
    }
    return expr_or(p->arena, arms, e->n_args);
}

static void add_restrictions(struct planner *p, struct expr *e, struct expr ***terms, uint32_t *n,
                             uint32_t *cap)
{
    struct relset rels = relset_of(e);
    uint32_t first = relset_next(&rels, 0);
    if (e->op != EXPR_OR || e->n_args > ARMS_MAX || relset_next(&rels, first + 1) == REL_MAX)
        return;
    for (uint32_t rel = first; rel < REL_MAX; rel = relset_next(&rels, rel + 1)) {
        struct expr *r = restriction(p, e, rel);
        bool known = !r;
        for (uint32_t i = 0; i < *n && !known; i++)
            known = expr_equal((*terms)[i], r);
        if (!known)
            split_terms(p->arena, r, terms, n, cap);
    }
}

void factor_or(struct planner *p, struct expr *e, struct expr ***terms, uint32_t *n, uint32_t *cap)
{
    struct expr *const *first;
    uint32_t n_first = arm_terms(&e->args[0], &first), n_common = 0;
    struct expr **common = arena_array(p->arena, struct expr *, n_first + 1);
    for (uint32_t i = 0; i < n_first; i++) {
        bool everywhere = is_movable(first[i]);
        for (uint32_t a = 1; a < e->n_args && everywhere; a++)
            everywhere = arm_has(&e->args[a], first[i]);
        if (everywhere)
            common[n_common++] = first[i];
    }
    if (n_common) {
        struct expr **arms = arena_array(p->arena, struct expr *, e->n_args);
        bool decided = false; /* an arm demands nothing more: the OR is true where it is */
        for (uint32_t a = 0; a < e->n_args && !decided; a++) {
            arms[a] = without(p, &e->args[a], common, n_common);
            decided = !arms[a];
        }
        split_terms(p->arena, expr_and(p->arena, common, n_common), terms, n, cap);
        if (decided)
            return;
        e = expr_or(p->arena, arms, e->n_args);
    }
    split_terms(p->arena, e, terms, n, cap);
    add_restrictions(p, e, terms, n, cap);
}

void add_conjuncts(struct planner *p, struct expr *e, struct expr ***terms, uint32_t *n,
                   uint32_t *cap)
{
    struct expr **parts = NULL;
    uint32_t n_parts = 0, cap_parts = 0;
    split_terms(p->arena, e, &parts, &n_parts, &cap_parts);
    for (uint32_t i = 0; i < n_parts; i++) {
        if (parts[i]->op == EXPR_OR && OPTIMIZATION(or_factoring))
            factor_or(p, parts[i], terms, n, cap);
        else
            split_terms(p->arena, year_range_rewrite(p, parts[i]), terms, n, cap);
    }
}
