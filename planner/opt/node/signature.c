/* signature.c: computes the signatures of expressions, relations and queries. */
#include "planner/opt/node/signature.h"

#include "base/hash.h"

/* Anything beyond these limits is left out, and counts as a variable. */
enum { DEPTH_MAX = 24, NODES_MAX = 1000 };

struct walk {
    const struct planner *p;
    uint32_t node_count;
};

static struct signature sign_query(struct walk *w, const struct query *q, uint32_t depth);

void signature_add(struct signature *sum, struct signature part)
{
    sum->shape += hash_u64(part.shape, 1);
    sum->magnitude += part.magnitude ? hash_combine(part.shape, part.magnitude) : 0;
    sum->constants += part.constants ? hash_combine(part.shape, part.constants) : 0;
    sum->has_variables |= part.has_variables;
}

static void add_at(struct signature *sum, struct signature part, uint32_t position)
{
    part.shape += position;
    signature_add(sum, part);
}

static bool is_too_large(struct walk *w, uint32_t depth)
{
    return depth > DEPTH_MAX || ++w->node_count > NODES_MAX;
}

static uint64_t identify_relation(const struct rel *rel)
{
    if (rel->kind == REL_FUNCTION)
        return hash_combine(rel->kind, rel->func);
    if (rel->kind != REL_TABLE)
        return rel->kind;
    const struct kv_schema *schema = rel->object->relation->schema;
    return hash_combine(rel->object->oid, schema ? schema->id : 0);
}

static bool is_commutative(const struct expr *e)
{
    return e->op == EXPR_AND || e->op == EXPR_OR || e->op == EXPR_IN ||
           (e->op == EXPR_FUNC && e->oper && oper_strategy(e->oper) == STRATEGY_EQ);
}

static struct signature sign_expr(struct walk *w, const struct expr *e, uint32_t depth)
{
    if (!e || is_too_large(w, depth))
        return (struct signature){.has_variables = e != NULL};
    if (e->op == EXPR_CONST)
        return (struct signature){.shape = EXPR_CONST, .constants = expr_hash(e)};
    /* A parameter has a shape of its own, because it is estimated differently from a constant. */
    struct signature s = {.shape = hash_combine((uint64_t)e->op << 8 | e->sub, e->func),
                          .has_variables = e->op == EXPR_PARAM || e->op == EXPR_OUTER};
    const struct binder *b = w->p->b;
    if (e->op == EXPR_COLUMN && e->rel < b->n_rels)
        s.shape = hash_combine(identify_relation(b->rels[e->rel]), e->index);
    if (e->op == EXPR_SUBQUERY && e->extra)
        signature_add(&s, sign_query(w, ((const struct sub_link *)e->extra)->query, depth + 1));
    bool ignores_order = is_commutative(e);
    for (uint32_t i = 0; i < e->n_args && i < NODES_MAX; i++)
        add_at(&s, sign_expr(w, e->args[i], depth + 1), ignores_order ? 0 : i);
    return s;
}

static struct signature sign_relation(struct walk *w, const struct rel *rel, uint32_t depth)
{
    struct signature s = {.shape = identify_relation(rel) + rel->n_rows};
    if (rel->kind == REL_SUBQUERY)
        signature_add(&s, sign_query(w, rel->query, depth + 1));
    if (rel->kind == REL_CTE)
        signature_add(&s, sign_query(w, rel->cte->query, depth + 1));
    for (uint32_t i = 0; i < rel->n_args; i++)
        add_at(&s, sign_expr(w, rel->args[i], depth + 1), i);
    s.has_variables |= rel->kind == REL_VALUES;
    return s;
}

static struct signature sign_join(struct walk *w, const struct join_node *j, uint32_t depth)
{
    if (!j || is_too_large(w, depth))
        return (struct signature){.has_variables = j != NULL};
    if (j->is_leaf)
        return sign_relation(w, w->p->b->rels[j->rel], depth);
    struct signature s = {.shape = j->type};
    signature_add(&s, sign_expr(w, j->on, depth + 1));
    signature_add(&s, sign_join(w, j->left, depth + 1));
    add_at(&s, sign_join(w, j->right, depth + 1), j->type != PLAN_JOIN_INNER);
    return s;
}

static struct signature sign_query(struct walk *w, const struct query *q, uint32_t depth)
{
    if (!q || is_too_large(w, depth))
        return (struct signature){.has_variables = q != NULL};
    struct signature s = {.shape =
                              hash_combine(q->n_sets, q->set * 4u + q->distinct * 2u + q->has_agg)};
    signature_add(&s, sign_join(w, q->from, depth + 1));
    add_at(&s, sign_expr(w, q->where, depth + 1), 1);
    add_at(&s, sign_expr(w, q->having, depth + 1), 2);
    add_at(&s, sign_expr(w, q->limit, depth + 1), 3);
    for (uint32_t i = 0; i < q->n_group; i++)
        signature_add(&s, sign_expr(w, q->group[i], depth + 1));
    for (uint32_t i = 0; q->distinct && i < q->n_targets; i++)
        signature_add(&s, sign_expr(w, q->targets[i].expr, depth + 1));
    for (uint32_t i = 0; i < q->n_arms && i < NODES_MAX; i++)
        add_at(&s, sign_query(w, q->arms[i], depth + 1), i);
    return s;
}

struct signature signature_of_terms(const struct planner *p, struct expr *const *terms,
                                    uint32_t count)
{
    struct walk w = {.p = p};
    struct signature s = {0};
    for (uint32_t i = 0; i < count && i < NODES_MAX; i++) {
        signature_add(&s, sign_expr(&w, terms[i], 0));
        s.has_variables |= (expr_traits(terms[i]) & (EXPR_HAS_VOLATILE | EXPR_HAS_HOST)) != 0;
    }
    return s;
}

struct signature signature_of_relation(const struct planner *p, const struct rel *rel)
{
    return sign_relation(&(struct walk){.p = p}, rel, 0);
}

struct signature signature_of_join(const struct planner *p, const struct join_node *join)
{
    return sign_join(&(struct walk){.p = p}, join, 0);
}
