/* join_terms.c: divides the conditions of a join into hash keys and the rest. */
#include <string.h>

#include "planner/opt/estimate_class.h"
#include "planner/opt/join_int.h"
#include "types/func/type_family.h"

enum { KEYS_MAX = 16 };

bool reads_only(const struct expr *e, const struct relset *of)
{
    struct relset s = relset_of(e);
    return relset_subset(&s, of);
}

static bool read_key(struct planner *p, struct expr *term, const struct relset *left,
                     const struct relset *right, struct expr **l, struct expr **r)
{
    if (term->op != EXPR_FUNC || !term->oper || term->n_args != 2 ||
        oper_strategy(term->oper) != STRATEGY_EQ)
        return false;
    struct expr *a = term->args[0], *b = term->args[1];
    struct relset sa = relset_of(a), sb = relset_of(b);
    if (relset_empty(&sa) || relset_empty(&sb))
        return false;
    if (relset_subset(&sb, left) && relset_subset(&sa, right)) {
        struct expr *t = a;
        a = b;
        b = t;
    } else if (!(relset_subset(&sa, left) && relset_subset(&sb, right))) {
        return false;
    }
    /* A volatile expression cannot be a key. A key that can raise an error is allowed. As in
     * PostgreSQL, it is computed for every row that passes the conditions of its own side. */
    if ((expr_traits(a) | expr_traits(b)) & EXPR_HAS_VOLATILE)
        return false;
    if (a->type != b->type && type_family_shares_values(a->type, b->type)) {
        b = fit_value(p, b, a->type);
    } else if (a->type != b->type) {
        struct expr *pair[2] = {a, b};
        uint32_t type;
        struct err ignored;
        if (coerce_common(p->b, pair, 2, "=", &type, &ignored) != 0 ||
            coerce_to(p->b, a, type, -1, COERCE_IMPLICIT, &a, &ignored) != 0 ||
            coerce_to(p->b, b, type, -1, COERCE_IMPLICIT, &b, &ignored) != 0)
            return false;
    }
    *l = a;
    *r = b;
    return true;
}

bool as_hash_key(struct planner *p, struct expr *term, const struct relset *left,
                 const struct relset *right, struct expr **l, struct expr **r)
{
    return !(expr_traits(term) & EXPR_HAS_SUBQUERY) && read_key(p, term, left, right, l, r);
}

void classify_terms(struct planner *p, struct expr **terms, uint32_t n, const struct relset *left,
                    const struct relset *right, struct join_terms *out)
{
    out->hash_left = arena_array(p->arena, struct expr *, n + 1);
    out->hash_right = arena_array(p->arena, struct expr *, n + 1);
    out->rest = arena_array(p->arena, struct expr *, n + 1);
    out->n_hash = out->n_rest = 0;
    for (uint32_t i = 0; i < n; i++) {
        struct expr *l, *r;
        if (out->n_hash < KEYS_MAX && as_hash_key(p, terms[i], left, right, &l, &r)) {
            out->hash_left[out->n_hash] = l;
            out->hash_right[out->n_hash++] = r;
        } else {
            out->rest[out->n_rest++] = terms[i];
        }
    }
    /* If there is no other hash key, accept one with a subquery, as in ON b.id = (SELECT ... a.id).
     * Otherwise the subquery would be evaluated for every pair of rows. */
    for (uint32_t i = 0; i < n && !out->n_hash; i++) {
        if (!(expr_traits(terms[i]) & EXPR_HAS_SUBQUERY) ||
            !read_key(p, terms[i], left, right, out->hash_left, out->hash_right))
            continue;
        out->n_hash = 1;
        out->n_rest--;
        memmove(out->rest + i, out->rest + i + 1, (out->n_rest - i) * sizeof(struct expr *));
    }
}

double unit_rows(struct planner *p, const struct unit *l, const struct unit *r,
                 const struct join_terms *t, uint8_t type)
{
    struct join_size size = {.left = l->node->rows,
                             .right = r->node->rows,
                             .left_keys = t->hash_left,
                             .right_keys = t->hash_right,
                             .n_keys = t->n_hash,
                             .terms = t->rest,
                             .n_terms = t->n_rest};
    if (t->n_hash != 1 || type > PLAN_JOIN_FULL)
        return join_rows(p, &size, type);
    struct key_input inputs[] = {{l->node, t->hash_left[0], 1}, {r->node, t->hash_right[0], 2}};
    double equal = key_model_share(key_model_create(p, inputs, 2, true), 3);
    return equal > 0 ? join_rows_by_share(p, &size, type, equal) : join_rows(p, &size, type);
}

double semi_join_selectivity(struct planner *p, const struct unit *left, const struct unit *right)
{
    /* Estimate the join for a very large left side, so that rounding the result up to one row does
     * not distort the selectivity. */
    enum { MANY = 1000000000 };
    struct join_terms t;
    struct pnode many = {.rows = MANY};
    classify_terms(p, right->tests->terms, right->tests->n_terms, &left->rels, &right->rels, &t);
    return unit_rows(p, &(struct unit){.node = &many}, right, &t, right->tests->type) / MANY;
}
