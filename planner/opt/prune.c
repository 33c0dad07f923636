#include "planner/opt/prune.h"

#include <string.h>

#include "base/compute.h"
#include "planner/catalog/catalog_temp.h"
#include "planner/catalog/inherit.h"
#include "planner/opt/opt.h"
#include "types/expr/imply.h"
#include "types/type/collator.h"

/* part `op` one of the values */
struct key_test {
    uint32_t part;
    enum opclass_strategy op;
    uint32_t n_values;
    struct expr *const *values;
};

/* One partitioned table on the way down. */
struct level {
    struct planner *p;
    const struct rel *rel;
    const struct cat_object *table;
    struct expr *key[PARTITION_KEYS_MAX];
    struct key_test *tests;
    uint32_t n_tests, n_parts;
};

/* ---- conditions, with constants worked off ---- */

static bool is_truth(const struct expr *e, bool truth)
{
    return e->op == EXPR_CONST && (!e->value.null && e->value.u.b) == truth;
}

static struct expr *always(const struct level *l, bool truth)
{
    return expr_const_bool(l->p->arena, truth);
}

static struct expr *both(const struct level *l, struct expr *a, struct expr *b)
{
    struct expr *terms[2] = {a, b};
    return is_truth(a, true) || is_truth(b, false)   ? b
           : is_truth(b, true) || is_truth(a, false) ? a
                                                     : expr_and(l->p->arena, terms, 2);
}

struct choices {
    struct expr **terms;
    uint32_t n, cap;
    bool certain;
};

static void add_choice(const struct level *l, struct choices *c, struct expr *e)
{
    c->certain |= is_truth(e, true);
    if (e->op == EXPR_CONST)
        return;
    c->terms = bind_grow(l->p->b, c->terms, c->n, &c->cap, sizeof(struct expr *));
    c->terms[c->n++] = e;
}

static struct expr *any_choice(const struct level *l, const struct choices *c)
{
    return c->certain ? always(l, true) : expr_or(l->p->arena, c->terms, c->n);
}

/* ---- what terms say of the key ---- */

static void add_test(struct level *l, const struct expr *side, enum opclass_strategy op,
                     struct expr *const *values, uint32_t n)
{
    for (uint32_t i = 0; i < n; i++)
        if (!is_for_all(values[i]))
            return;
    for (uint32_t part = 0; op != STRATEGY_NONE && part < l->n_parts; part++) {
        /* Bounds are compared here by their bytes. */
        if (expr_equal(expr_bare(side), expr_bare(l->key[part])) &&
            !collation_is_icu(l->key[part]->collation)) {
            l->tests[l->n_tests++] = (struct key_test){part, op, n, values};
            return;
        }
    }
}

static void read_term(struct level *l, const struct expr *e)
{
    if (e->op == EXPR_IN && !e->sub)
        add_test(l, e->args[0], STRATEGY_EQ, e->args + 1, e->n_args - 1);
    if (e->op != EXPR_FUNC || !e->oper || e->n_args != 2)
        return;
    uint32_t before = l->n_tests;
    add_test(l, e->args[0], oper_strategy(e->oper), e->args + 1, 1);
    if (l->n_tests == before)
        add_test(l, e->args[1], flip_strategy(oper_strategy(e->oper)), e->args, 1);
}

struct row_values {
    uint32_t rel;
    struct expr *const *row;
};

static struct expr *put_row(struct expr *e, void *arg, struct err *err)
{
    const struct row_values *r = arg;
    return e->op == EXPR_COLUMN && e->rel == r->rel ? r->row[e->index] : e;
}

/* A null is within some bounds though it equals nothing: only what is known to be none counts. */
static int read_row(struct level *l, struct expr *const *row, struct err *err)
{
    struct arena *arena = l->p->arena;
    struct row_values r = {l->rel->number, row};
    for (uint32_t part = 0; part < l->n_parts; part++) {
        struct expr **value = arena_new(arena, struct expr *);
        if (expr_rewrite(arena, l->key[part], put_row, &r, value, err) ||
            expr_fold(arena, *value, l->p->opt->env, false, value, err))
            return err->code;
        if ((*value)->op == EXPR_CONST && !(*value)->value.null)
            add_test(l, l->key[part], STRATEGY_EQ, value, 1);
    }
    return 0;
}

/* ---- a bound against a value ---- */

static bool fulfils(int order, enum opclass_strategy op)
{
    return op == STRATEGY_LT   ? order < 0
           : op == STRATEGY_LE ? order <= 0
           : op == STRATEGY_EQ ? order == 0
           : op == STRATEGY_GE ? order >= 0
                               : order > 0;
}

/* `stored` op value, for the key's first part. NULL: it cannot be said. */
static struct expr *compare(const struct level *l, const char *stored, enum opclass_strategy op,
                            struct expr *value)
{
    static const char *const names[] = {NULL, "<", "<=", "=", ">=", ">"};
    struct planner *p = l->p;
    uint32_t type = l->key[0]->type;
    struct datum d;
    struct expr *e;
    struct err ignored;
    if (*stored == PARTITION_NULL)
        return always(l, false);
    if (*stored == PARTITION_MIN || *stored == PARTITION_MAX)
        return always(l, fulfils(*stored == PARTITION_MIN ? -1 : 1, op));
    if (type_in(p->opt->env, type, -1, stored + 1, strlen(stored + 1), p->arena, &d, &ignored))
        return NULL;
    if (value->op == EXPR_CONST && value->type == type)
        return always(l, !value->value.null && fulfils(type_compare(type, &d, &value->value), op));
    if (resolve_oper_name(p->b, names[op], expr_const(p->arena, type, -1, &d), value, NULL, &e,
                          &ignored) ||
        expr_fold(p->arena, e, p->opt->env, false, &e, &ignored))
        return NULL;
    return e;
}

/* Is there a value within the bound that is `op` to this one? *exact: no more than that is said. */
static struct expr *may_hold(const struct level *l, const struct cat_texts *bound,
                             enum opclass_strategy op, struct expr *value, bool *exact)
{
    struct choices any = {0};
    for (uint32_t i = 0; partition_kind(bound) == PARTITION_LIST && i < partition_count(bound);
         i++) {
        struct expr *e = compare(l, partition_item(bound, i), op, value);
        *exact &= e != NULL;
        add_choice(l, &any, e ? e : always(l, true));
    }
    if (partition_kind(bound) == PARTITION_LIST)
        return any_choice(l, &any);
    /* With more parts a row's first may equal the upper bound's. */
    enum opclass_strategy above = l->n_parts > 1 && op != STRATEGY_GT ? STRATEGY_GE : STRATEGY_GT;
    struct expr *low = op > STRATEGY_EQ ? always(l, true)
                                        : compare(l, partition_item(bound, 0),
                                                  op == STRATEGY_LT ? op : STRATEGY_LE, value);
    struct expr *high = op < STRATEGY_EQ
                            ? always(l, true)
                            : compare(l, partition_item(bound, l->n_parts), above, value);
    *exact &= low && high && l->n_parts == 1;
    return both(l, low ? low : always(l, true), high ? high : always(l, true));
}

/* The default partition has a value that no other has. */
static struct expr *may_be_left(const struct level *l, struct expr *value)
{
    const struct cat_object *other;
    struct choices taken = {0};
    bool exact = true;
    for (uint64_t at = 0; !taken.certain && (other = partition_next(l->p->b->view, l->table, &at));)
        if (partition_kind(&other->relation->partition_bound) != PARTITION_DEFAULT)
            add_choice(l, &taken,
                       may_hold(l, &other->relation->partition_bound, STRATEGY_EQ, value, &exact));
    if (!exact || taken.certain || !taken.n)
        return always(l, !exact || !taken.certain);
    return expr_not(l->p->arena, any_choice(l, &taken));
}

static struct expr *may_be_ordered_so(const struct level *l, const struct cat_texts *bound)
{
    struct expr *all = always(l, true);
    for (const struct key_test *t = l->tests; t < l->tests + l->n_tests; t++) {
        bool is_default = partition_kind(bound) == PARTITION_DEFAULT, exact = true;
        struct choices any = {0};
        if (t->part || (is_default && t->op != STRATEGY_EQ))
            continue;
        for (uint32_t i = 0; i < t->n_values && !any.certain && !compute_over(10); i++)
            add_choice(l, &any,
                       is_default ? may_be_left(l, t->values[i])
                                  : may_hold(l, bound, t->op, t->values[i], &exact));
        all = both(l, all, any_choice(l, &any));
    }
    return all;
}

static bool is_integer(uint32_t type)
{
    return type == TYPE_INT2 || type == TYPE_INT4 || type == TYPE_INT8;
}

/* The one value that a part has, if it hashes as the part's would; else NULL. */
static struct expr *find_hashed(const struct level *l, uint32_t part)
{
    uint32_t type = l->key[part]->type;
    for (const struct key_test *t = l->tests; t < l->tests + l->n_tests; t++) {
        if (t->part != part || t->op != STRATEGY_EQ || t->n_values != 1)
            continue;
        uint32_t other = t->values[0]->type;
        if (other == type || (is_integer(other) && is_integer(type)) ||
            (other == TYPE_TEXT && type == TYPE_VARCHAR))
            return t->values[0];
    }
    return NULL;
}

static int may_hash_so(const struct level *l, const struct cat_object *partition, struct expr **out,
                       struct err *err)
{
    struct expr *values[PARTITION_KEYS_MAX], *call;
    *out = always(l, true);
    for (uint32_t part = 0; part < l->n_parts; part++)
        if (!(values[part] = find_hashed(l, part)))
            return 0;
    int rc = bind_partition_condition(l->p->b, l->rel, partition, &call, err);
    if (rc || bug_if(call->op != EXPR_FUNC || call->n_args < l->n_parts, err))
        return err->code;
    memcpy(call->args + call->n_args - l->n_parts, values, l->n_parts * sizeof(struct expr *));
    return expr_fold(l->p->arena, call, l->p->opt->env, false, out, err);
}

/* ---- down the tree ---- */

static int add_below(struct planner *p, const struct rel *rel, const struct prune_input *input,
                     const struct partition_node *above, struct partition_node **last,
                     struct err *err)
{
    const struct cat_object *partition;
    struct level l = {.p = p, .rel = rel, .table = above->table};
    l.n_parts = partition_count(&l.table->relation->partition_key);
    l.tests = arena_array(p->arena, struct key_test, input->n_terms + l.n_parts);
    int rc = bind_partition_key(p->b, rel, l.table, l.key, err);
    for (uint32_t i = 0; !rc && i < input->n_terms; i++)
        read_term(&l, input->terms[i]);
    if (!rc && input->row)
        rc = read_row(&l, input->row, err);
    for (uint64_t at = 0; !rc && (partition = partition_next(p->b->view, l.table, &at));) {
        const struct cat_texts *bound = &partition->relation->partition_bound;
        struct expr *when;
        if (partition_kind(bound) == PARTITION_HASH)
            rc = may_hash_so(&l, partition, &when, err);
        else
            when = may_be_ordered_so(&l, bound);
        if (rc || (rc = compute_check(20, err)) || is_truth(when, false))
            continue;
        when = above->when ? both(&l, above->when, when) : when;
        struct partition_node *node = (*last)->next = arena_new(p->arena, struct partition_node);
        *node =
            (struct partition_node){.table = partition, .when = is_truth(when, true) ? NULL : when};
        *last = node;
        bind_depend(p->b, partition->oid);
        if (is_partitioned(partition))
            rc = add_below(p, rel, input, node, last, err);
    }
    return rc;
}

/* Temporary tables of other sessions are theirs alone. */
static void add_heirs(struct planner *p, struct partition_node *last)
{
    const struct cat_object **family;
    uint32_t n = inherit_family(p->b->view, last->table, p->arena, &family);
    for (uint32_t i = 1; i < n; i++) {
        if (temp_is_others(p->b->view, family[i]->namespace_oid))
            continue;
        last = last->next = arena_new(p->arena, struct partition_node);
        last->table = family[i];
        bind_depend(p->b, family[i]->oid);
    }
}

int prune_partitions(struct planner *p, const struct rel *rel, const struct prune_input *input,
                     struct partition_node **out, struct err *err)
{
    struct partition_node *last = *out = arena_new(p->arena, struct partition_node);
    last->table = rel->object;
    if (is_partitioned(rel->object))
        return add_below(p, rel, input, *out, &last, err);
    if (!input->row)
        add_heirs(p, last);
    return 0;
}

int prune_choice(struct planner *p, const struct rel *rel, const struct partition_node **node,
                 struct expr **out, struct err *err)
{
    const struct cat_object *table = (*node)->table;
    struct datum oid = {.kind = PHYS_INT64, .dec_scale = -1, .u.i64 = table->oid};
    struct expr *otherwise = expr_const(p->arena, TYPE_OID, -1, &oid), **args = NULL;
    uint32_t n = 0, capacity = 0;
    for (*node = (*node)->next; *node && (*node)->table->parent_oid == table->oid;) {
        const struct cat_object *partition = (*node)->table;
        struct expr *pair[2];
        if (prune_choice(p, rel, node, &pair[1], err))
            return err->code;
        if (partition_kind(&partition->relation->partition_bound) == PARTITION_DEFAULT) {
            otherwise = pair[1];
            continue;
        }
        if (bind_partition_condition(p->b, rel, partition, &pair[0], err))
            return err->code;
        for (int i = 0; i < 2; i++) {
            args = bind_grow(p->b, args, n, &capacity, sizeof(struct expr *));
            args[n++] = pair[i];
        }
    }
    *out = n ? expr_new(p->arena, EXPR_CASE, TYPE_OID, -1, n + 1) : otherwise;
    for (uint32_t i = 0; n && i <= n; i++)
        (*out)->args[i] = i < n ? args[i] : otherwise;
    return 0;
}
