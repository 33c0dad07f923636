/* join.c: FROM to a tree of joins.
 *
 * A FROM tree is cut into groups of inner joins; each group's units (relations, outer, semi and
 * anti joins planned on their own) are ordered by dynamic programming over subsets (Selinger,
 * bushy) up to DP_MAX units, greedily up to SEARCH_MAX, as written above; within a group with
 * lateral units the written order is kept. Terms go as deep as the relations they read. No search
 * takes more than a fraction of a second.
 */
#include <string.h>

#include "base/compute.h"
#include "base/mem.h"
#include "planner/opt/opt.h"
#include "planner/opt/partitioned.h"

/* JOINS_MAX: ways to join two sets of relations that the full search may look at; one by more than
 * TERMS_CHEAP terms counts as several. Ten relations that hang together in a star need 2,600, ten
 * that all hang together 29,000. */
enum { DP_MAX = 10, JOINS_MAX = 5000, TERMS_CHEAP = 8, SEARCH_MAX = 60, KEYS_MAX = 16 };

struct unit {
    struct pnode *node;
    struct relset rels;
    struct rel *rel;     /* a base table that look-ups may reach; NULL otherwise */
    struct expr **terms; /* that rel's own terms */
    uint32_t n_terms;
    struct query_param *params; /* lateral: must come after what they read */
    uint32_t n_params;
    bool leads; /* its rows come in the order that a LIMIT takes the first of */
};

struct group {
    struct unit *units;
    uint32_t n_units, cap_units;
    struct expr **terms;
    uint32_t n_terms, cap_terms;
    struct relset *reads; /* of each term, from the search on */
};

static int plan_tree(struct planner *p, struct join_node *from, struct expr **terms,
                     uint32_t n_terms, const struct expr_order *order, uint32_t n_order,
                     struct unit *out, struct err *err);

/* Drops rows of a unit that was planned: whoever looks its relation up instead asks the same. */
static void filter_unit(struct planner *p, struct unit *u, struct expr **terms, uint32_t n)
{
    if (n == 0)
        return;
    u->node = node_filter(p, u->node, terms, n);
    if (!u->rel)
        return;
    struct expr **all = arena_array(p->arena, struct expr *, u->n_terms + n);
    if (u->n_terms)
        memcpy(all, u->terms, u->n_terms * sizeof *all);
    memcpy(all + u->n_terms, terms, n * sizeof *all);
    u->terms = all;
    u->n_terms += n;
}

/* ---- one relation ---- */

static int plan_table(struct planner *p, struct rel *rel, struct expr **terms, uint32_t n_terms,
                      const struct expr_order *order, uint32_t n_order, struct unit *out,
                      struct err *err)
{
    int rc = plan_rel(p, rel, terms, n_terms, order, n_order, &out->node, err);
    out->rel = rel->object->relation->system ? NULL : rel;
    out->leads = !rc && p->limit && out->node->n_order;
    out->terms = terms;
    out->n_terms = n_terms;
    return rc;
}

static int plan_leaf(struct planner *p, struct rel *rel, struct expr **terms, uint32_t n_terms,
                     const struct expr_order *order, uint32_t n_order, struct unit *out,
                     struct err *err)
{
    struct pnode *n = NULL;
    int rc = 0;
    relset_add(&out->rels, rel->number);
    switch (rel->kind) {
    case REL_TABLE:
        if (rel->partitioned)
            return plan_partitioned_scan(p, rel, terms, n_terms, order, n_order, &out->node, err);
        return plan_table(p, rel, terms, n_terms, order, n_order, out, err);
    case REL_SUBQUERY:
        rc = push_terms(p, rel, &terms, &n_terms, err);
        if (rc == 0)
            rc = settle_params(p, rel->query, err);
        if (rc == 0)
            rc = plan_query(p, rel->query, false, &n, err);
        out->params = rel->query->params;
        out->n_params = rel->query->n_params;
        break;
    case REL_VALUES:
        n = node_new(p, rel->is_source ? PLAN_OP_SOURCE : PLAN_OP_VALUES, NULL, NULL);
        n->rows_exprs = rel->rows;
        n->n_rows = rel->n_rows;
        n->rows = rel->n_rows ? rel->n_rows : 1000;
        n->n_outs = rel->n_columns;
        break;
    case REL_FUNCTION:
        n = node_new(p, PLAN_OP_FUNCTION_SCAN, NULL, NULL);
        n->rel = rel;
        n->rows = rel->func ? 1000 : 1;
        n->n_outs = rel->n_columns;
        if (!rel->func) {
            n->kind = PLAN_OP_VALUES;
            n->rows_exprs = rel->args;
            n->n_rows = 1;
            if (rel->ordinality)
                return err_set(err, ERR_FEATURE_NOT_SUPPORTED,
                               "WITH ORDINALITY for a plain function is not supported");
        }
        break;
    case REL_CTE:
        n = node_new(p, PLAN_OP_CTE_SCAN, NULL, NULL);
        n->slot = rel->cte->slot;
        n->rows = rel->cte->rows > 0 ? rel->cte->rows : 1000;
        n->n_outs = rel->n_columns;
        break;
    default:
        return err_set(err, ERR_INTERNAL_ERROR, "unexpected relation kind %d", rel->kind);
    }
    if (rc)
        return rc;
    /* The subquery's columns become this relation's: the same batches under other names. */
    if (rel->kind == REL_SUBQUERY) {
        struct pnode *renamed = arena_new(p->arena, struct pnode);
        *renamed = *n;
        renamed->own = n->own ? n->own : n;
        n = renamed;
    }
    /* A view's system columns have no column of its query behind them. */
    uint32_t n_outs =
        rel->kind == REL_SUBQUERY && n->n_outs < rel->n_columns ? n->n_outs : rel->n_columns;
    struct expr **outs = arena_array(p->arena, struct expr *, n_outs + 1);
    for (uint32_t i = 0; i < n_outs; i++)
        outs[i] =
            expr_column(p->arena, rel->number, i, rel->columns[i].type, rel->columns[i].typmod);
    node_rename(p, n, outs, n_outs);
    if (rel->kind != REL_SUBQUERY)
        node_price(p, n);
    out->node = node_filter(p, n, terms, n_terms);
    return 0;
}

/* ---- joining two units ---- */

static bool reads(const struct expr *e, const struct relset *of)
{
    struct relset s = relset_of(e);
    return relset_subset(&s, of);
}

/* l = r with one side from each input: a hash key. Types are made equal. */
static bool as_hash_key(struct planner *p, struct expr *term, const struct relset *left,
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
    /* A key that can fail is computed for every row its own side's terms leave, as in PostgreSQL.
     */
    if ((expr_traits(a) | expr_traits(b)) & (EXPR_HAS_VOLATILE | EXPR_HAS_SUBQUERY))
        return false;
    if (a->type != b->type) {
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

struct join_terms {
    struct expr **hash_left, **hash_right;
    uint32_t n_hash;
    struct expr **rest;
    uint32_t n_rest;
    double rows; /* the join gives, whatever its method */
};

static void sort_terms(struct planner *p, struct expr **terms, uint32_t n,
                       const struct relset *left, const struct relset *right,
                       struct join_terms *out)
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
}

static double unit_rows(struct planner *p, const struct unit *l, const struct unit *r,
                        const struct join_terms *t, uint8_t type)
{
    struct join_size size = {.left = l->node->rows,
                             .right = r->node->rows,
                             .left_keys = t->hash_left,
                             .right_keys = t->hash_right,
                             .n_keys = t->n_hash,
                             .terms = t->rest,
                             .n_terms = t->n_rest};
    return join_rows(p, &size, type);
}

static void set_join_outs(struct planner *p, struct pnode *n, struct pnode *l, struct pnode *r)
{
    bool semi = n->join_type == PLAN_JOIN_SEMI || n->join_type == PLAN_JOIN_ANTI;
    uint32_t count = l->n_outs + (semi ? 0 : r->n_outs);
    n->outs = arena_array(p->arena, struct expr *, count + 1);
    memcpy(n->outs, l->outs, l->n_outs * sizeof *n->outs);
    if (!semi)
        memcpy(n->outs + l->n_outs, r->outs, r->n_outs * sizeof *n->outs);
    n->n_outs = count;
}

static struct pnode *hash_join(struct planner *p, const struct unit *l, const struct unit *r,
                               const struct join_terms *t, uint8_t type)
{
    struct pnode *left = node_with(p, l->node, t->hash_left, t->n_hash);
    struct pnode *right = node_with(p, r->node, t->hash_right, t->n_hash);
    struct pnode *n = node_new(p, PLAN_OP_HASH_JOIN, left, right);
    n->join_type = type;
    n->left_keys = t->hash_left;
    n->right_keys = t->hash_right;
    n->n_keys = t->n_hash;
    n->terms = t->rest;
    n->n_terms = t->n_rest;
    n->n_order = 0; /* what goes to disk comes back in another order */
    set_join_outs(p, n, left, right);
    n->rows = t->rows;
    node_price(p, n);
    return n;
}

static struct pnode *nested_join(struct planner *p, const struct unit *l, const struct unit *r,
                                 struct expr **terms, uint32_t n_terms, const struct join_terms *t,
                                 uint8_t type)
{
    struct pnode *n = node_new(p, PLAN_OP_NESTED_JOIN, l->node, r->node);
    n->join_type = type;
    n->terms = terms;
    n->n_terms = n_terms;
    set_join_outs(p, n, l->node, r->node);
    n->rows = t->rows;
    node_price(p, n);
    return n;
}

/* Rows the look-ups find: by the key columns' values, before the rest of the condition. */
static double rows_found(struct planner *p, const struct rel *rel, const struct cat_index *index,
                         uint32_t n_keys, bool unique, double left)
{
    double rows = rel_known(p, rel)->rows;
    struct expr **keys = arena_array(p->arena, struct expr *, n_keys + 1);
    uint32_t n = 0;
    for (uint32_t k = 0; k < n_keys && k < index->n_keys; k++) {
        rows *= index->keys[k].attnum ? 1 : STAT_DEFAULT_EQUAL;
        for (uint32_t i = 0; i < rel->n_columns; i++)
            if (rel->columns[i].attnum == index->keys[k].attnum)
                keys[n++] = expr_column(p->arena, rel->number, i, rel->columns[i].type,
                                        rel->columns[i].typmod);
    }
    return unique ? left : left * rows / exprs_distinct(p, keys, n, rows);
}

static struct pnode *lookup_join(struct planner *p, const struct unit *l, const struct unit *r,
                                 struct expr **terms, uint32_t n_terms, double rows, uint8_t type)
{
    if (!r->rel || (type != PLAN_JOIN_INNER && type != PLAN_JOIN_LEFT && type != PLAN_JOIN_SEMI &&
                    type != PLAN_JOIN_ANTI))
        return NULL;
    uint32_t n = n_terms + r->n_terms;
    struct expr **all = arena_array(p->arena, struct expr *, n + 1);
    struct lookup_way ways[LOOKUP_WAYS];
    struct pnode *best = NULL;
    memcpy(all, r->terms, r->n_terms * sizeof *all);
    memcpy(all + r->n_terms, terms, n_terms * sizeof *all);
    find_lookups(p, r->rel, all, n, &l->rels, ways);
    for (const struct lookup_way *w = ways; w < ways + LOOKUP_WAYS; w++) {
        if (!w->index)
            continue;
        struct pnode *node =
            make_lookup(p, l->node, r->rel, w->index, w->keys, w->n_keys, w->unique, type);
        node->terms = arena_array(p->arena, struct expr *, n + 1);
        for (uint32_t i = 0; i < n; i++)
            if (!w->consumed[i])
                node->terms[node->n_terms++] = all[i];
        node->scanned = rows_found(p, r->rel, w->index, w->n_keys, w->unique, l->node->rows);
        node->rows = rows;
        node_price(p, node);
        best = !best || node->cost < best->cost ? node : best;
    }
    return best;
}

/* a IN (SELECT b ...) the other way round: each b once, and the rows that have it are looked up. */
static struct pnode *lookup_members(struct planner *p, const struct unit *l, const struct unit *r,
                                    struct expr **terms, const struct join_terms *t)
{
    struct expr **values = arena_array(p->arena, struct expr *, t->n_hash);
    for (uint32_t i = 0; i < t->n_hash; i++) {
        if (!type_is_equal_alike(terms[i]->args[0]->type, terms[i]->args[1]->type))
            return NULL;
        values[i] = terms[i]->args[reads(terms[i]->args[0], &r->rels) ? 0 : 1];
    }
    struct unit members = {.rels = r->rels};
    members.node = node_new(p, PLAN_OP_DISTINCT, node_project(p, r->node, values, t->n_hash), NULL);
    members.node->n_order = 0;
    members.node->rows = exprs_distinct(p, values, t->n_hash, r->node->rows);
    node_price(p, members.node);
    struct pnode *n = lookup_join(p, &members, l, terms, t->n_hash, t->rows, PLAN_JOIN_INNER);
    uint32_t n_left = n ? n->child[0]->n_outs : 0;
    return n ? node_project(p, n, n->outs + n_left, n->n_outs - n_left) : NULL;
}

static struct pnode *apply_join(struct planner *p, const struct unit *l, const struct unit *r,
                                struct expr **terms, uint32_t n_terms, uint8_t type)
{
    struct expr **from = arena_array(p->arena, struct expr *, r->n_params + 1);
    for (uint32_t i = 0; i < r->n_params; i++)
        from[i] = r->params[i].from;
    struct pnode *left = node_with(p, l->node, from, r->n_params);
    struct pnode *n = node_new(p, PLAN_OP_APPLY, left, r->node);
    n->join_type = type;
    n->params = r->params;
    n->n_params = r->n_params;
    n->terms = terms;
    n->n_terms = n_terms;
    set_join_outs(p, n, left, r->node);
    n->rows =
        type == PLAN_JOIN_INNER || type == PLAN_JOIN_LEFT ? left->rows * r->node->rows : left->rows;
    n->rows *= terms_selectivity(p, terms, n_terms);
    n->rows = n->rows < 1 ? 1 : n->rows;
    node_price(p, n);
    return n;
}

/* Does a unit read others' columns? */
static bool is_lateral(const struct unit *r)
{
    for (uint32_t i = 0; i < r->n_params; i++) {
        struct relset s = relset_of(r->params[i].from);
        if (!relset_empty(&s))
            return true;
    }
    return false;
}

/* What `l` gives of what `r` reads is fed by their join; the rest of both is for who joins them. */
static struct unit split_params(struct planner *p, const struct unit *l, const struct unit *r,
                                struct unit *out)
{
    struct unit fed = *r;
    fed.params = arena_array(p->arena, struct query_param, r->n_params + 1);
    fed.n_params = 0;
    out->params = arena_array(p->arena, struct query_param, l->n_params + r->n_params + 1);
    out->n_params = 0;
    for (uint32_t i = 0; i < l->n_params; i++)
        out->params[out->n_params++] = l->params[i];
    for (uint32_t i = 0; i < r->n_params; i++) {
        struct relset s = relset_of(r->params[i].from);
        if (relset_subset(&s, &l->rels))
            fed.params[fed.n_params++] = r->params[i];
        else
            out->params[out->n_params++] = r->params[i];
    }
    return fed;
}

static bool reads_relation(struct expr *const *terms, uint32_t n)
{
    bool any = false;
    for (uint32_t i = 0; i < n; i++) {
        struct relset s = relset_of(terms[i]);
        any |= !relset_empty(&s);
    }
    return any;
}

/* Is it null in a row that found no partner, as its columns are? A constant is not. */
static bool turns_null(const struct expr *e)
{
    struct relset s = relset_of(e);
    bool null = e->op == EXPR_COLUMN;
    for (uint32_t i = 0; i < REL_MAX && !null && e->type != TYPE_BOOL; i++)
        null = relset_has(&s, i) && expr_strict_in(e, i);
    return null;
}

/* What was computed below an outer join, for a key, is not what the same words mean above it:
 * coalesce(x, 0) is 0 there and not null. It ends here. */
static struct pnode *forget_computed(struct planner *p, struct pnode *join)
{
    uint32_t first = join->join_type == PLAN_JOIN_FULL ? 0 : join->child[0]->n_outs, n = 0;
    if (join->join_type != PLAN_JOIN_LEFT && join->join_type != PLAN_JOIN_FULL)
        return join;
    struct expr **outs = arena_array(p->arena, struct expr *, join->n_outs + 1);
    for (uint32_t i = 0; i < join->n_outs; i++)
        if (i < first || turns_null(join->outs[i]))
            outs[n++] = join->outs[i];
    return n < join->n_outs ? node_project(p, join, outs, n) : join;
}

static struct pnode *cheaper(struct pnode *a, struct pnode *b)
{
    return !a || (b && b->cost < a->cost) ? b : a;
}

static struct pnode *best_lookup(struct planner *p, const struct unit *l, const struct unit *r,
                                 struct expr **terms, uint32_t n_terms, const struct join_terms *t,
                                 uint8_t type)
{
    struct pnode *best = lookup_join(p, l, r, terms, n_terms, t->rows, type);
    if (type == PLAN_JOIN_INNER)
        return cheaper(best, lookup_join(p, r, l, terms, n_terms, t->rows, type));
    if (type == PLAN_JOIN_SEMI && l->rel && t->n_hash && !t->n_rest)
        return cheaper(best, lookup_members(p, l, r, terms, t));
    return best;
}

/* The cheapest way to join l and r by `terms` (all of which read only the two). */
static int join_units(struct planner *p, const struct unit *l, const struct unit *r,
                      struct expr **terms, uint32_t n_terms, uint8_t type, bool null_aware,
                      struct unit *out, struct err *err)
{
    struct join_terms t;
    int rc = compute_check(100, err);
    if (!rc)
        rc = mem_check(p->arena->account, err);
    if (rc)
        return rc;
    out->rels = l->rels;
    if (type != PLAN_JOIN_SEMI && type != PLAN_JOIN_ANTI)
        relset_join(&out->rels, &r->rels);
    out->rel = NULL;
    struct unit fed = split_params(p, l, r, out);
    if (is_lateral(&fed)) {
        out->node = forget_computed(p, apply_join(p, l, &fed, terms, n_terms, type));
        return 0;
    }
    sort_terms(p, terms, n_terms, &l->rels, &r->rels, &t);
    t.rows = unit_rows(p, l, r, &t, type);
    struct pnode *best = null_aware ? NULL
                         : l->leads ? lookup_join(p, l, r, terms, n_terms, t.rows, type)
                         : r->leads && type == PLAN_JOIN_INNER
                             ? lookup_join(p, r, l, terms, n_terms, t.rows, type)
                             : NULL;
    out->leads = best != NULL;
    if (best) {
        out->node = forget_computed(p, best);
        return 0;
    }
    if (t.n_hash)
        best = hash_join(p, l, r, &t, type);
    if (best && type == PLAN_JOIN_INNER) {
        struct join_terms swapped = t;
        swapped.hash_left = t.hash_right;
        swapped.hash_right = t.hash_left;
        struct pnode *other = hash_join(p, r, l, &swapped, type);
        if (other->cost < best->cost)
            best = other;
    }
    if (!null_aware)
        best = cheaper(best, best_lookup(p, l, r, terms, n_terms, &t, type));
    if (!best) {
        /* As PostgreSQL has it; the operator could. */
        if (type == PLAN_JOIN_FULL && reads_relation(terms, n_terms))
            return err_set(err, ERR_FEATURE_NOT_SUPPORTED,
                           "FULL JOIN is only supported with merge-joinable or hash-joinable join "
                           "conditions");
        best = nested_join(p, l, r, terms, n_terms, &t, type);
    }
    best->null_aware = null_aware;
    out->node = forget_computed(p, best);
    return 0;
}

/* ---- a group of inner joins ---- */

static void add_term(struct planner *p, struct group *g, struct expr *e)
{
    struct expr **terms = NULL;
    uint32_t n = 0, cap = 0;
    split_terms(p->arena, e, &terms, &n, &cap);
    for (uint32_t i = 0; i < n; i++) {
        if (terms[i]->op == EXPR_OR)
            factor_or(p, terms[i], &g->terms, &g->n_terms, &g->cap_terms);
        else
            split_terms(p->arena, terms[i], &g->terms, &g->n_terms, &g->cap_terms);
    }
}

static void collect(struct planner *p, struct group *g, struct join_node *j,
                    struct join_node ***units, uint32_t *n, uint32_t *cap)
{
    if (!j)
        return;
    if (!j->is_leaf && j->type == PLAN_JOIN_INNER) {
        collect(p, g, j->left, units, n, cap);
        collect(p, g, j->right, units, n, cap);
        if (j->on)
            add_term(p, g, j->on);
        return;
    }
    *units = bind_grow(p->b, *units, *n, cap, sizeof **units);
    (*units)[(*n)++] = j;
}

/* Terms that read only `rels` (and at least something): taken out of the group. */
static uint32_t take_terms(struct planner *p, struct group *g, const struct relset *rels,
                           struct expr ***out)
{
    *out = arena_array(p->arena, struct expr *, g->n_terms + 1);
    uint32_t n = 0, kept = 0;
    for (uint32_t i = 0; i < g->n_terms; i++) {
        struct relset s = relset_of(g->terms[i]);
        if (relset_subset(&s, rels) && !relset_empty(&s))
            (*out)[n++] = g->terms[i];
        else
            g->terms[kept++] = g->terms[i];
    }
    g->n_terms = kept;
    return n;
}

/* The terms that join two units, without taking them: for trying. Most pairs have none, and cost no
 * memory. */
static uint32_t terms_between(struct planner *p, const struct group *g, const struct unit *l,
                              const struct unit *r, struct expr ***out)
{
    uint32_t n = 0;
    struct relset both = l->rels;
    relset_join(&both, &r->rels);
    *out = NULL;
    compute_tick(g->n_terms / 8 + 1);
    for (uint32_t i = 0; i < g->n_terms; i++) {
        const struct relset *s = &g->reads[i];
        if (!relset_subset(s, &both) || relset_subset(s, &l->rels) || relset_subset(s, &r->rels))
            continue;
        if (!*out)
            *out = arena_array(p->arena, struct expr *, g->n_terms - i);
        (*out)[n++] = g->terms[i];
    }
    return n;
}

static int order_greedily(struct planner *p, struct group *g, struct unit *out, struct err *err);

/* Selinger over subsets of units; connected pairs first, cross products only where nothing
 * connects. A group too densely connected for that is joined greedily. */
static int order_by_dp(struct planner *p, struct group *g, struct unit *out, struct err *err)
{
    uint32_t n = g->n_units, all = (1u << n) - 1, joins = 0;
    struct unit *best = arena_array(p->arena, struct unit, all + 1);
    for (uint32_t i = 0; i < n; i++)
        best[1u << i] = g->units[i];
    for (int crosses = 0; crosses < 2 && !best[all].node; crosses++) {
        for (uint32_t set = 1; set <= all; set++) {
            if (!(set & (set - 1)))
                continue;
            for (uint32_t left = (set - 1) & set; left; left = (left - 1) & set) {
                uint32_t right = set & ~left;
                if (left < right || !best[left].node || !best[right].node)
                    continue;
                struct expr **terms;
                uint32_t n_terms = terms_between(p, g, &best[left], &best[right], &terms);
                if (n_terms == 0 && !crosses)
                    continue;
                joins += 1 + n_terms / TERMS_CHEAP;
                if (joins > JOINS_MAX)
                    return order_greedily(p, g, out, err);
                struct unit joined = {0};
                int rc = join_units(p, &best[left], &best[right], terms, n_terms, PLAN_JOIN_INNER,
                                    false, &joined, err);
                if (rc)
                    return rc;
                if (!best[set].node || joined.leads > best[set].leads ||
                    (joined.leads == best[set].leads && joined.node->cost < best[set].node->cost))
                    best[set] = joined;
            }
        }
    }
    *out = best[all];
    return 0;
}

/* A join that was tried. */
struct trial {
    struct unit joined;
    bool connected;
};

static int try_join(struct planner *p, const struct group *g, uint32_t l, uint32_t r,
                    struct trial *t, struct err *err)
{
    struct expr **terms;
    uint32_t n_terms = terms_between(p, g, &g->units[l], &g->units[r], &terms);
    *t = (struct trial){.connected = n_terms > 0};
    return join_units(p, &g->units[l], &g->units[r], terms, n_terms, PLAN_JOIN_INNER, false,
                      &t->joined, err);
}

/* Cheapest next join first. Trials are remembered: a join changes only those of its own unit, which
 * takes the place of the left one. */
static int order_greedily(struct planner *p, struct group *g, struct unit *out, struct err *err)
{
    uint32_t n = g->n_units;
    struct trial *trials = arena_array(p->arena, struct trial, (size_t)n * n);
    bool *gone = arena_array(p->arena, bool, n);
    for (uint32_t left = n; left > 1; left--) {
        uint32_t best_l = 0, best_r = 0;
        const struct trial *best = NULL;
        for (uint32_t l = 0; l < n; l++) {
            for (uint32_t r = l + 1; r < n; r++) {
                struct trial *t = &trials[l * n + r];
                if (gone[l] || gone[r])
                    continue;
                int rc = t->joined.node ? 0 : try_join(p, g, l, r, t, err);
                if (rc)
                    return rc;
                if (!best || (t->connected && !best->connected) ||
                    (t->connected == best->connected &&
                     t->joined.node->cost < best->joined.node->cost)) {
                    best = t;
                    best_l = l;
                    best_r = r;
                }
            }
        }
        g->units[best_l] = best->joined;
        gone[best_r] = true;
        for (uint32_t i = 0; i < n; i++)
            trials[i * n + best_l].joined.node = trials[best_l * n + i].joined.node = NULL;
    }
    *out = g->units[0];
    return 0;
}

/* Strictly left to right. */
static int order_in_turn(struct planner *p, struct group *g, struct unit *out, struct err *err)
{
    struct trial t;
    int rc = 0;
    for (uint32_t r = 1; r < g->n_units && !rc; r++) {
        rc = try_join(p, g, 0, r, &t, err);
        g->units[0] = t.joined;
    }
    *out = g->units[0];
    return rc;
}

/* Too many to search: one after another as written, but whoever connects before who does not. */
static int order_as_written(struct planner *p, struct group *g, struct unit *out, struct err *err)
{
    *out = g->units[0];
    for (uint32_t n = g->n_units - 1; n; n--) {
        struct unit *rest = &g->units[1], joined = {0};
        struct expr **terms;
        uint32_t r = 0, n_terms = 0;
        while (r < n && !(n_terms = terms_between(p, g, out, &rest[r], &terms)))
            r++;
        r = r < n ? r : 0;
        int rc = join_units(p, out, &rest[r], terms, n_terms, PLAN_JOIN_INNER, false, &joined, err);
        if (rc)
            return rc;
        *out = joined;
        memmove(&rest[r], &rest[r + 1], (n - r - 1) * sizeof *rest);
    }
    return 0;
}

/* One input of a join. Under a LIMIT the one that the order is about may lead. */
static int plan_side(struct planner *p, struct join_node *j, struct expr **terms, uint32_t n_terms,
                     const struct expr_order *order, uint32_t n_order, struct unit *out,
                     struct err *err)
{
    struct expr *limit = p->limit;
    struct relset rels = {0};
    relset_add_join(&rels, j);
    if (!limit || !n_order || !reads(order->expr, &rels)) {
        p->limit = NULL;
        n_order = 0;
    }
    int rc = plan_tree(p, j, terms, n_terms, order, n_order, out, err);
    p->limit = limit;
    return rc;
}

static int plan_group(struct planner *p, struct group *g, struct join_node **nodes, uint32_t n,
                      const struct expr_order *order, uint32_t n_order, struct unit *out,
                      struct err *err)
{
    bool lateral = false;
    g->units = arena_array(p->arena, struct unit, n + 1);
    g->n_units = n;
    /* What reads no relation (LIMIT-like constants, $1 = 5) is asked once, above everything. */
    for (uint32_t i = 0; i < n; i++) {
        struct relset rels = {0};
        struct expr **terms;
        relset_add_join(&rels, nodes[i]);
        uint32_t n_terms = take_terms(p, g, &rels, &terms);
        int rc = n == 1 ? plan_tree(p, nodes[i], terms, n_terms, order, n_order, g->units, err)
                        : plan_side(p, nodes[i], terms, n_terms, order, n_order, &g->units[i], err);
        if (rc)
            return rc;
        lateral |= is_lateral(&g->units[i]);
    }
    struct expr **all = g->terms;
    uint32_t n_all = g->n_terms;
    g->reads = arena_array(p->arena, struct relset, n_all + 1);
    for (uint32_t i = 0; i < n_all; i++)
        g->reads[i] = relset_of(all[i]);
    int rc = lateral           ? order_in_turn(p, g, out, err)
             : n <= DP_MAX     ? order_by_dp(p, g, out, err)
             : n <= SEARCH_MAX ? order_greedily(p, g, out, err)
                               : order_as_written(p, g, out, err);
    if (rc)
        return rc;
    /* Terms without columns. The others were taken by the join that first had all they read. */
    struct expr **rest = arena_array(p->arena, struct expr *, n_all + 1);
    uint32_t n_rest = 0;
    for (uint32_t i = 0; i < n_all; i++) {
        if (bug_if(!relset_subset(&g->reads[i], &out->rels), err))
            return err->code;
        if (relset_empty(&g->reads[i]))
            rest[n_rest++] = all[i];
    }
    filter_unit(p, out, rest, n_rest);
    return 0;
}

/* ---- outer, semi and anti joins ---- */

static int plan_outer(struct planner *p, struct join_node *j, struct expr **terms, uint32_t n_terms,
                      const struct expr_order *order, uint32_t n_order, struct unit *out,
                      struct err *err)
{
    struct group on = {0};
    if (j->on)
        add_term(p, &on, j->on);
    struct relset left_rels = {0}, right_rels = {0};
    relset_add_join(&left_rels, j->left);
    relset_add_join(&right_rels, j->right);
    bool keeps_left = j->type != PLAN_JOIN_FULL;
    /* A subquery is asked for each row: after a join that only drops rows. */
    bool drops = j->type == PLAN_JOIN_SEMI || j->type == PLAN_JOIN_ANTI;
    struct expr **down = arena_array(p->arena, struct expr *, n_terms + 1),
                **above = arena_array(p->arena, struct expr *, n_terms + 1);
    uint32_t n_down = 0, n_above = 0;
    for (uint32_t i = 0; i < n_terms; i++) {
        bool late = drops && (expr_traits(terms[i]) & EXPR_HAS_SUBQUERY);
        if (keeps_left && !late && reads(terms[i], &left_rels))
            down[n_down++] = terms[i];
        else
            above[n_above++] = terms[i];
    }
    struct expr **right_terms = NULL;
    uint32_t n_right = j->type == PLAN_JOIN_FULL || j->null_aware
                           ? 0
                           : take_terms(p, &on, &right_rels, &right_terms);
    struct unit l = {0}, r = {0};
    int rc = plan_side(p, j->left, down, n_down, order, n_order, &l, err);
    if (rc == 0)
        rc = plan_side(p, j->right, right_terms, n_right, NULL, 0, &r, err);
    if (rc == 0)
        rc = join_units(p, &l, &r, on.terms, on.n_terms, j->type, j->null_aware, out, err);
    if (rc == 0)
        filter_unit(p, out, above, n_above);
    return rc;
}

static int plan_top(struct planner *p, struct join_node *from, struct expr **terms,
                    uint32_t n_terms, const struct expr_order *order, uint32_t n_order,
                    struct unit *out, struct err *err)
{
    struct group g = {0};
    struct join_node **nodes = NULL;
    uint32_t n = 0, cap = 0;
    collect(p, &g, from, &nodes, &n, &cap);
    for (uint32_t i = 0; i < n_terms; i++)
        add_term(p, &g, terms[i]);
    return plan_group(p, &g, nodes, n, order, n_order, out, err);
}


static int plan_tree(struct planner *p, struct join_node *from, struct expr **terms,
                     uint32_t n_terms, const struct expr_order *order, uint32_t n_order,
                     struct unit *out, struct err *err)
{
    if (from->is_leaf)
        return plan_leaf(p, p->b->rels[from->rel], terms, n_terms, order, n_order, out, err);
    if (from->type != PLAN_JOIN_INNER)
        return plan_outer(p, from, terms, n_terms, order, n_order, out, err);
    return plan_top(p, from, terms, n_terms, order, n_order, out, err);
}

/* Those may be planned twice; a subquery is changed by it. */
static bool has_tables_only(const struct planner *p, const struct join_node *j, uint32_t *n)
{
    if (!j || ++*n >= 2 * DP_MAX)
        return false;
    if (j->is_leaf)
        return p->b->rels[j->rel]->kind == REL_TABLE;
    return has_tables_only(p, j->left, n) && has_tables_only(p, j->right, n);
}

int plan_from(struct planner *p, struct join_node *from, struct expr **terms, uint32_t n_terms,
              const struct expr_order *order, uint32_t n_order, struct pnode **out, struct err *err)
{
    if (!from) {
        struct pnode *one = node_new(p, PLAN_OP_VALUES, NULL, NULL);
        one->n_rows = 1;
        one->rows = 1;
        node_price(p, one);
        *out = node_filter(p, one, terms, n_terms);
        return 0;
    }
    struct expr *limit = p->limit, *offset = p->offset;
    struct unit all = {0}, first = {0};
    uint32_t n_tables = 0;
    if (!from->is_leaf)
        p->limit = p->offset = NULL; /* a join may need any share of its inputs */
    int rc = plan_top(p, from, terms, n_terms, order, n_order, &all, err);
    *out = all.node;
    if (rc || from->is_leaf || !n_order || limit_value(limit, offset) <= 0 ||
        !has_tables_only(p, from, &n_tables))
        return rc;
    /* Or few of them: one table is read in the order wanted, and the others are looked up. */
    p->limit = limit;
    p->offset = offset;
    rc = plan_top(p, from, terms, n_terms, order, n_order, &first, err);
    if (!rc && first.leads && cost_of_part(first.node, limit_value(limit, offset)) <
                                  node_sort(p, all.node, order, n_order, limit, offset)->cost)
        *out = first.node;
    return rc;
}
