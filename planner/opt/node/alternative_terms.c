/* alternative_terms.c: turns each alternative of a join condition into keys of both sides. */
#include "planner/opt/node/alternative_terms.h"

#include "planner/opt/node/join_side.h"
#include "types/type/array.h"

struct reader {
    struct planner *p;
    const struct pnode *join;
    struct alternative_keys found;
    uint8_t alternative; /* The number of the alternative that is being read. */
    bool has_equality;
};

/* Returns whether values of the two types are equal only if their hashes are. */
static bool hashes_alike(uint32_t a, uint32_t b)
{
    if (type_is_integer(a) && type_is_integer(b))
        return true;
    const struct type_info *type = a == b ? type_info(a) : NULL;
    return type && ((type->flags & TYPE_PHYS_ORDER) || a == TYPE_NUMERIC || a == TYPE_BPCHAR ||
                    a == TYPE_FLOAT4 || a == TYPE_FLOAT8);
}

static void add_key(struct reader *r, struct expr *e, int side, enum plan_join_key_form form)
{
    uint32_t type = form == PLAN_JOIN_KEY_ARRAY ? array_element_type(e->type) : e->type;
    r->found.exprs[r->found.count] = e;
    r->found.keys[r->found.count++] = (struct plan_join_key){
        .type_oid = type, .side = (uint8_t)side, .alternative = r->alternative, .form = form};
}

/* Returns whether `e` is true only if its first argument equals another, or an element of it. */
static bool is_equality(const struct expr *e)
{
    bool is_list = (e->op == EXPR_IN || e->op == EXPR_ANY_ARRAY) && !e->sub;
    bool is_operator = e->op == EXPR_FUNC && e->n_args == 2;
    const struct oper_info *oper = (is_list || is_operator) && e->oper ? oper_info(e->oper) : NULL;
    return oper && oper->func == e->func && oper_strategy(e->oper) == STRATEGY_EQ;
}

/* Takes `e` if it compares a value of one side with values of the other. */
static bool take_equality(struct reader *r, struct expr *e)
{
    if (!is_equality(e) || r->found.count + e->n_args > PLAN_JOIN_KEYS_MAX)
        return false;

    int side = !join_side_computes(r->join, 0, e->args[0]);
    bool has_array = e->op == EXPR_ANY_ARRAY, reads_other_side = false;
    for (uint32_t i = 1; i < e->n_args; i++) {
        uint32_t type = has_array ? array_element_type(e->args[i]->type) : e->args[i]->type;
        if (!hashes_alike(e->args[0]->type, type) ||
            !join_side_suffices(r->join, !side, e->args[i]))
            return false;
        reads_other_side |= join_side_computes(r->join, !side, e->args[i]);
    }
    if (!reads_other_side || !join_side_computes(r->join, side, e->args[0]))
        return false;

    add_key(r, e->args[0], side, PLAN_JOIN_KEY_VALUE);
    for (uint32_t i = 1; i < e->n_args; i++)
        add_key(r, e->args[i], !side, has_array ? PLAN_JOIN_KEY_ARRAY : PLAN_JOIN_KEY_VALUE);
    r->has_equality = true;
    return true;
}

/* Takes the conditions of an arm that read only one side. A row that passes those of its side is a
 * candidate for all rows that pass those of the other. */
static bool take_conditions(struct reader *r, struct expr **terms, uint32_t count)
{
    struct expr **own[2], *all[2];
    uint32_t own_counts[2] = {0};
    for (int side = 0; side < 2; side++) {
        own[side] = arena_array(r->p->arena, struct expr *, count + 1);
        for (uint32_t i = 0; i < count; i++)
            if (join_side_suffices(r->join, side, terms[i]))
                own[side][own_counts[side]++] = terms[i];
        all[side] = own_counts[side] ? expr_and(r->p->arena, own[side], own_counts[side])
                                     : expr_const_bool(r->p->arena, true);
    }
    if (!(own_counts[0] + own_counts[1]) || r->found.count + 2 > PLAN_JOIN_KEYS_MAX)
        return false;

    for (int side = 0; side < 2; side++)
        add_key(r, all[side], side, PLAN_JOIN_KEY_CONDITION);
    return true;
}

/* The join gives up its search if a key cannot be computed. Any other condition of the arm will not
 * see the skipped pairs, so it must not be able to fail. */
static bool take_arm(struct reader *r, struct expr *arm)
{
    struct expr **terms = arm->op == EXPR_AND ? arm->args : &arm;
    uint32_t count = arm->op == EXPR_AND ? arm->n_args : 1;

    bool is_taken = false;
    for (uint32_t i = 0; i < count; i++) {
        if (!is_taken && take_equality(r, terms[i]))
            is_taken = true;
        else if (count > 1 && (expr_traits(terms[i]) & EXPR_FALLIBLE))
            return false;
    }
    return is_taken || take_conditions(r, terms, count);
}

static bool take_arms(struct reader *r, struct expr *e, uint32_t depth)
{
    if (e->op != EXPR_OR) {
        r->alternative++;
        return take_arm(r, e);
    }
    for (uint32_t i = 0; i < e->n_args; i++)
        if (depth == PLAN_JOIN_KEYS_MAX || !take_arms(r, e->args[i], depth + 1))
            return false;
    return true;
}

struct alternative_keys *alternative_terms_read(struct planner *p, const struct pnode *join,
                                                struct expr *term)
{
    bool has_alternatives =
        term->op == EXPR_OR || term->op == EXPR_IN || term->op == EXPR_ANY_ARRAY;
    if (!has_alternatives || (expr_traits(term) & JOIN_SIDE_OBSERVABLE))
        return NULL;

    struct reader r = {.p = p, .join = join};
    if (!take_arms(&r, term, 0) || !r.has_equality)
        return NULL;
    return arena_memdup(p->arena, &r.found, sizeof r.found);
}
