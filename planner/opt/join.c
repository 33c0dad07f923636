/* join.c: FROM to a tree of joins.
 *
 * A FROM tree is cut into groups of inner, semi and anti joins, whose units (relations, outer joins
 * planned on their own, the right sides of the semi- and anti-joins) join_order.c orders. Terms go
 * as deep as the relations they read. */
#include "planner/opt/join_int.h"

#include <math.h>
#include <string.h>

#include "base/config/optimization.h"
#include "planner/opt/join_partitions.h"
#include "planner/opt/key_hints.h"
#include "planner/opt/limit_pushdown.h"
#include "planner/opt/node/learned_rows.h"
#include "planner/opt/node/row_hints.h"
#include "planner/opt/parameterized_path.h"
#include "planner/opt/partitioned.h"

static int plan_tree(struct planner *p, struct join_node *from, struct expr **terms,
                     uint32_t n_terms, const struct expr_order *order, uint32_t n_order,
                     struct unit *out, struct err *err);

/* Drops rows of a unit that was planned: whoever looks its relation up instead asks the same. */
static void filter_unit(struct planner *p, struct unit *u, struct expr **terms, uint32_t n)
{
    if (n == 0)
        return;
    u->node = node_filter(p, u->node, terms, n);
    if (!u->rel && !u->again && !u->tree)
        return;
    struct expr **all = arena_array(p->arena, struct expr *, u->n_terms + n);
    if (u->n_terms)
        memcpy(all, u->terms, u->n_terms * sizeof *all);
    memcpy(all + u->n_terms, terms, n * sizeof *all);
    u->terms = all;
    u->n_terms += n;
}

/* Moves the one-time filter of the unit for `j` to g->terms, so that it can stop a larger join. */
static void lift_one_time_filter(struct planner *p, const struct join_node *j, struct unit *u,
                                 struct group *g)
{
    if (j->is_leaf || u->node->own || !is_one_time_filter(u->node))
        return;
    for (uint32_t i = 0; i < u->node->n_terms; i++)
        split_terms(p->arena, u->node->terms[i], &g->terms, &g->n_terms, &g->cap_terms);
    u->node = u->node->child[0];
}

/* ---- one relation ---- */

static int plan_table(struct planner *p, struct rel *rel, struct expr **terms, uint32_t n_terms,
                      const struct expr_order *order, uint32_t n_order, struct unit *out,
                      struct err *err)
{
    if (rel->partitioned) {
        int rc = plan_partitioned_scan(p, rel, terms, n_terms, order, n_order, &out->node, err);
        out->leads = !rc && p->limit && out->node->n_order;
        out->risk = rc ? 0 : join_partitions_penalty(rel);
        return rc;
    }
    int rc = plan_rel(p, rel, terms, n_terms, order, n_order, &out->node, err);
    bool is_stored = !rel->object->relation->system && !rel->object->relation->is_foreign;
    out->rel = is_stored ? rel : NULL;
    out->again = is_stored ? NULL : rel;
    out->risk = rc ? 0 : price_marks(p, rows_covered(out->node));
    out->leads = !rc && p->limit && out->node->n_order;
    p->known[rel->number].terms = terms;
    p->known[rel->number].n_terms = n_terms;
    p->known[rel->number].rows_kept = rc ? 0 : out->node->rows;
    out->terms = terms;
    out->n_terms = n_terms;
    return rc;
}

/* Of the unit's terms those stay that do not move into it. */
static int plan_subquery(struct planner *p, const struct rel *rel, struct unit *u,
                         struct pnode **out, struct err *err)
{
    int rc = push_terms(p, rel, &u->terms, &u->n_terms, err);
    if (rc == 0)
        rc = settle_params(p, rel->query, err);
    const struct search *outer_hints = p->key_hints;
    p->key_hints = key_hints_find(p, rel, u->terms, u->n_terms);
    if (rc == 0)
        rc = plan_query(p, rel->query, false, out, err);
    p->key_hints = outer_hints;
    if (rc == 0)
        limit_ranks(p, rel, u->terms, u->n_terms, *out);
    u->params = rel->query->params;
    u->n_params = rel->query->n_params;
    return rc;
}

/* A volatile function in FROM that reads no outer value is called once. Returns its scan behind a
 * spool if the statement has a correlated subquery or a WITH query, which may start it again. */
static struct pnode *keep_function_rows(struct planner *p, const struct rel *rel,
                                        struct pnode *scan)
{
    uint32_t traits = func_info(rel->func)->volatility == 'v' ? EXPR_HAS_VOLATILE : 0;
    for (uint32_t i = 0; i < rel->n_args; i++)
        traits |= expr_traits(rel->args[i]);
    if (!(traits & EXPR_HAS_VOLATILE) || (traits & (EXPR_HAS_OUTER | EXPR_HAS_SUBQUERY)) ||
        !(p->b->n_outer || p->b->n_ctes))
        return scan;
    struct pnode *reader = node_new(p, PLAN_OP_CTE_SCAN, NULL, NULL);
    reader->slot = p->b->n_ctes++;
    reader->rows = scan->rows;
    node_outs(p, reader, scan->outs, scan->n_outs);
    node_price(p, reader);
    return plan_spool(p, reader->slot, scan, NULL, reader);
}

static int plan_leaf(struct planner *p, struct rel *rel, struct expr **terms, uint32_t n_terms,
                     const struct expr_order *order, uint32_t n_order, struct unit *out,
                     struct err *err)
{
    struct pnode *n = NULL;
    int rc = 0;
    relset_add(&out->rels, rel->number);
    out->again = rel->partitioned || rel->kind == REL_SUBQUERY ? rel : NULL;
    out->terms = terms;
    out->n_terms = n_terms;
    switch (rel->kind) {
    case REL_TABLE:
        return plan_table(p, rel, terms, n_terms, order, n_order, out, err);
    case REL_SUBQUERY:
        rc = plan_subquery(p, rel, out, &n, err);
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
        n->rows = rel->func ? function_rows(rel->func, rel->args, 1000) : 1;
        n->n_outs = rel->n_columns;
        if (!rel->func) {
            n->kind = PLAN_OP_VALUES;
            n->rows_exprs = rel->args;
            n->n_rows = 1;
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
    if (rel->kind == REL_FUNCTION && rel->func)
        n = keep_function_rows(p, rel, n);
    out->node = node_filter(p, n, out->terms, out->n_terms);
    return 0;
}

/* Planning changes a subquery, and gives the same both times. */
static int plan_once(struct planner *p, struct rel *rel, struct expr **terms, uint32_t n_terms,
                     struct unit *out, struct err *err)
{
    struct unit **made = &p->subqueries[rel->number];
    int rc = *made ? 0 : plan_leaf(p, rel, terms, n_terms, NULL, 0, out, err);
    if (!*made)
        *made = arena_memdup(p->arena, out, sizeof *out);
    *out = **made;
    return rc;
}

static int take_given_rows(struct planner *p, const struct rel *rel, struct unit *u,
                           struct err *err)
{
    int rc = row_hints_set_of(p, rel->number, &u->set, err);
    if (rc || !u->set)
        return rc;
    u->node->set = u->set;
    u->node->rows = row_hints_rows_or(p, u->set, u->node->rows);
    return 0;
}

/* ---- a group of inner joins ---- */

static void add_term(struct planner *p, struct group *g, struct expr *e)
{
    add_conjuncts(p, e, &g->terms, &g->n_terms, &g->cap_terms);
}

/* A join that only drops rows of its left side may come as soon as what it reads is there. */
static bool is_movable(const struct planner *p, const struct join_node *j)
{
    return !j->is_leaf && (j->type == PLAN_JOIN_SEMI || j->type == PLAN_JOIN_ANTI) && j->on &&
           !(expr_traits(j->on) & (EXPR_HAS_VOLATILE | EXPR_HAS_SUBQUERY)) &&
           p->b->n_rels <= SEARCH_MAX && j != p->planned.join;
}

static void collect(struct planner *p, struct group *g, struct join_node *j,
                    struct join_node ***units, uint32_t *n, uint32_t *cap)
{
    if (!j)
        return;
    if (!j->is_leaf && j->type == PLAN_JOIN_INNER && j != p->planned.join) {
        collect(p, g, j->left, units, n, cap);
        collect(p, g, j->right, units, n, cap);
        if (j->on)
            add_term(p, g, j->on);
        return;
    }
    if (is_movable(p, j))
        collect(p, g, j->left, units, n, cap);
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

/* Lets a later join plan `u`, which was made from `j` and `terms`, again with parameters. */
static void remember_tree(struct planner *p, const struct join_node *j, struct expr **terms,
                          uint32_t n_terms, struct unit *u)
{
    if (u->rel || u->again || !count_parameterized_join(p, j))
        return;
    u->tree = arena_memdup(p->arena, j, sizeof *j);
    u->terms = terms;
    u->n_terms = n_terms;
}

/* One input of a join. Under a LIMIT the one that the order is about may lead. */
static int plan_side(struct planner *p, struct join_node *j, struct expr **terms, uint32_t n_terms,
                     const struct expr_order *order, uint32_t n_order, struct unit *out,
                     struct err *err)
{
    struct expr *limit = p->limit;
    struct relset rels = {0};
    relset_add_join(&rels, j);
    if (!limit || !n_order || !reads_only(order->expr, &rels)) {
        p->limit = NULL;
        n_order = 0;
    }
    int rc = plan_tree(p, j, terms, n_terms, order, n_order, out, err);
    p->limit = limit;
    if (!rc)
        remember_tree(p, j, terms, n_terms, out);
    return rc;
}

int plan_join_input(struct planner *p, struct join_node *j, struct expr **terms, uint32_t n_terms,
                    struct unit *out, struct err *err)
{
    return plan_side(p, j, terms, n_terms, NULL, 0, out, err);
}

/* The right side of a join that is no inner one, with the terms that are about it alone. */
static int plan_right(struct planner *p, struct join_node *j, struct join_request *ask,
                      struct unit *out, struct err *err)
{
    struct group on = {0};
    struct relset rels = {0};
    struct expr **own = NULL;
    if (j->on)
        add_term(p, &on, j->on);
    relset_add_join(&rels, j->right);
    uint32_t n_own =
        j->type == PLAN_JOIN_FULL || j->null_aware ? 0 : take_terms(p, &on, &rels, &own);
    *ask = (struct join_request){
        .terms = on.terms, .n_terms = on.n_terms, .type = j->type, .null_aware = j->null_aware};
    struct expr *limit = p->limit;
    p->limit = NULL;
    int rc = plan_tree(p, j->right, own, n_own, NULL, 0, out, err);
    p->limit = limit;
    if (!rc)
        remember_tree(p, j->right, own, n_own, out);
    return rc;
}

static bool is_correlated_subquery(const struct expr *e)
{
    return e->op == EXPR_SUBQUERY && (expr_traits(e) & EXPR_HAS_COLUMN);
}

/* Returns whether `term` should wait for the joins that only drop rows. It should if it has a
 * subquery, unless it only compares a column with the value of one that runs once. */
static bool is_asked_late(const struct expr *term)
{
    uint32_t traits = expr_traits(term);
    if (!(traits & EXPR_HAS_SUBQUERY))
        return false;
    if (term->op != EXPR_FUNC || !term->oper || term->n_args != 2 ||
        oper_strategy(term->oper) == STRATEGY_NONE || (traits & EXPR_HAS_VOLATILE))
        return true;
    int side = term->args[1]->op == EXPR_COLUMN;
    return term->args[side]->op != EXPR_COLUMN ||
           (expr_traits(term->args[!side]) & EXPR_HAS_COLUMN);
}

/* Takes the terms that run a subquery for each row out of the WHERE of a subquery that was pulled
 * up. Not above an inner join: below it they might be asked of fewer rows. */
static uint32_t take_subqueries(struct planner *p, struct join_node *j, struct expr ***out)
{
    struct expr **terms = NULL;
    uint32_t n = 0, cap = 0, kept = 0, taken = 0;
    if (j->is_leaf || j->type != PLAN_JOIN_INNER || j->right || !j->left || !j->on ||
        !is_movable(p, j->left) || (expr_traits(j->on) & EXPR_HAS_VOLATILE))
        return 0;
    split_terms(p->arena, j->on, &terms, &n, &cap);
    *out = arena_array(p->arena, struct expr *, n + 1);
    for (uint32_t i = 0; i < n; i++) {
        bool correlated = expr_contains(terms[i], is_correlated_subquery);
        if (correlated)
            (*out)[taken++] = terms[i];
        else
            terms[kept++] = terms[i];
    }
    j->on = kept ? expr_and(p->arena, terms, kept) : NULL;
    return taken;
}

static int plan_tested(struct planner *p, struct join_node *j, struct unit *out, struct err *err)
{
    struct join_request *ask = arena_new(p->arena, struct join_request);
    struct relset left = {0}, read = relset_of(j->on);
    struct join_node join = *j, right = *j->right; /* the tree may be planned again */
    struct expr **last = NULL;
    uint32_t n_last = j->null_aware ? 0 : take_subqueries(p, &right, &last);
    join.right = &right;
    int rc = plan_right(p, &join, ask, out, err);
    if (rc)
        return rc;
    filter_unit(p, out, last, n_last);
    out->can_defer_subqueries = n_last > 0;
    relset_add_join(&left, j->left);
    out->tests = ask;
    out->needs = relset_intersect(&read, &left);
    if (relset_empty(&out->needs))
        out->needs = left;
    return 0;
}

/* Moves the terms with a correlated subquery to `late` if `j` is a system table. Returns the number
 * of the other terms. Such a term would keep a join from looking up the table's rows. */
static uint32_t hold_catalog_terms(struct planner *p, const struct join_node *j,
                                   struct expr **terms, uint32_t n_terms, struct group *late)
{
    const struct rel *rel = j->is_leaf ? p->b->rels[j->rel] : NULL;
    if (!rel || rel->kind != REL_TABLE || !rel->object->relation->system ||
        !OPTIMIZATION(catalog_lookup))
        return n_terms;
    uint32_t kept = 0;
    for (uint32_t i = 0; i < n_terms; i++) {
        bool correlated = expr_contains(terms[i], is_correlated_subquery);
        if (correlated && !(expr_traits(terms[i]) & EXPR_HAS_VOLATILE))
            add_term(p, late, terms[i]);
        else
            terms[kept++] = terms[i];
    }
    return kept;
}

static int plan_group(struct planner *p, struct group *g, struct join_node **nodes, uint32_t n,
                      const struct expr_order *order, uint32_t n_order, struct unit *out,
                      struct err *err)
{
    g->units = arena_array(p->arena, struct unit, n + 1);
    g->n_units = n;
    struct group late = {0};
    /* What reads no relation (LIMIT-like constants, $1 = 5) is asked once, above everything. */
    for (uint32_t i = 0; i < n; i++) {
        struct relset rels = {0};
        struct expr **terms;
        bool tested = is_movable(p, nodes[i]);
        if (!tested)
            relset_add_join(&rels, nodes[i]);
        uint32_t n_terms = take_terms(p, g, &rels, &terms);
        if (n > 1)
            n_terms = hold_catalog_terms(p, nodes[i], terms, n_terms, &late);
        int rc = tested ? plan_tested(p, nodes[i], &g->units[i], err)
                 : n == 1
                     ? plan_tree(p, nodes[i], terms, n_terms, order, n_order, g->units, err)
                     : plan_side(p, nodes[i], terms, n_terms, order, n_order, &g->units[i], err);
        if (rc)
            return rc;
        if (!tested)
            lift_one_time_filter(p, nodes[i], &g->units[i], g);
    }
    struct expr **all = g->terms;
    uint32_t n_all = g->n_terms;
    g->reads = arena_array(p->arena, struct relset, n_all + 1);
    for (uint32_t i = 0; i < n_all; i++)
        g->reads[i] = relset_of(all[i]);
    int rc = order_group(p, g, out, err);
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
    filter_unit(p, out, late.terms, late.n_terms);
    return 0;
}

/* ---- outer, semi and anti joins ---- */

/* Statistics of a column know nothing of the nulls that a LEFT JOIN makes: `filter` passes the left
 * rows without a partner where it asks for those. */
static void count_padded(struct planner *p, const struct unit *l, struct unit r,
                         struct join_request ask, struct pnode *filter)
{
    double share = 1;
    bool asks_null = false;
    for (uint32_t i = 0; i < filter->n_terms; i++) {
        struct expr *term = filter->terms[i];
        bool is_one = term->op == EXPR_IS_NULL && !term->sub && term->args[0]->op == EXPR_COLUMN &&
                      reads_only(term, &r.rels);
        asks_null |= is_one;
        share *= is_one ? 1 : term_selectivity(p, term);
    }
    ask.type = PLAN_JOIN_ANTI;
    r.tests = &ask;
    if (asks_null)
        filter->rows = fmax(filter->rows, l->node->rows * share * semi_join_selectivity(p, l, &r));
}

/* Returns whether `e` is a column, or the merged column of a FULL JOIN with USING. */
static bool is_join_column(const struct expr *e)
{
    e = expr_bare(e);
    if (e->op == EXPR_COALESCE && e->n_args == 2)
        return is_join_column(e->args[0]) && is_join_column(e->args[1]);
    return e->op == EXPR_COLUMN;
}

/* Returns the COALESCE that `term` compares with values in its first argument, or NULL. */
static const struct expr *find_merged_key(const struct expr *term)
{
    bool compares = (term->op == EXPR_FUNC || term->op == EXPR_ANY_ARRAY) && term->oper &&
                    oper_strategy(term->oper) != STRATEGY_NONE;
    if (!(compares || term->op == EXPR_IN) || term->sub || (expr_traits(term) & EXPR_FALLIBLE))
        return NULL;
    for (uint32_t i = 1; i < term->n_args; i++)
        if (!is_for_all(term->args[i]))
            return NULL;
    const struct expr *key = expr_bare(term->args[0]);
    return key->op == EXPR_COALESCE && is_join_column(key) ? key : NULL;
}

/* Returns the input `side` of a FULL JOIN with the filter that follows from `term` above the join.
 * If the join has a = b, a row can pass COALESCE(a, b) < 5 only if its a and its b each pass or are
 * padding. A row that the filter drops could only have matched rows that `term` rejects anyway. */
static struct join_node *filter_full_input(struct planner *p, struct join_node *side,
                                           const struct expr *equality, const struct expr *term)
{
    const struct expr *key = find_merged_key(term);
    struct relset rels = {0};
    if (!key || equality->op != EXPR_FUNC || !equality->oper ||
        oper_strategy(equality->oper) != STRATEGY_EQ || equality->collation != term->collation)
        return side;
    for (int i = 0; i < 2; i++)
        if (equality->args[i]->type != term->args[0]->type ||
            !expr_equal(expr_bare(equality->args[i]), expr_bare(key->args[i])))
            return side;
    relset_add_join(&rels, side);
    int own = reads_only(key->args[1], &rels);
    struct relset other = relset_of(key->args[!own]);
    if (!reads_only(key->args[own], &rels) || relset_overlap(&other, &rels))
        return side;
    struct join_node filtered = {
        .type = PLAN_JOIN_INNER, .left = side, .on = expr_clone(p->arena, term)};
    filtered.on->args[0] = equality->args[own];
    return arena_memdup(p->arena, &filtered, sizeof filtered);
}

static void filter_full_inputs(struct planner *p, struct join_node *j, struct expr **terms,
                               uint32_t n_terms)
{
    struct expr **on = NULL;
    uint32_t n_on = 0, capacity = 0;
    split_terms(p->arena, j->on, &on, &n_on, &capacity);
    for (uint32_t i = 0; i < n_on; i++) {
        for (uint32_t t = 0; t < n_terms && t < SEARCH_MAX; t++) {
            j->left = filter_full_input(p, j->left, on[i], terms[t]);
            j->right = filter_full_input(p, j->right, on[i], terms[t]);
        }
    }
}

static int plan_outer(struct planner *p, struct join_node *j, struct expr **terms, uint32_t n_terms,
                      const struct expr_order *order, uint32_t n_order, struct unit *out,
                      struct err *err)
{
    struct relset left_rels = {0};
    relset_add_join(&left_rels, j->left);
    bool keeps_left = j->type != PLAN_JOIN_FULL;
    /* A subquery is asked for each row: after a join that only drops rows. */
    bool drops = j->type == PLAN_JOIN_SEMI || j->type == PLAN_JOIN_ANTI;
    struct expr **down = arena_array(p->arena, struct expr *, n_terms + 1),
                **above = arena_array(p->arena, struct expr *, n_terms + 1);
    uint32_t n_down = 0, n_above = 0;
    for (uint32_t i = 0; i < n_terms; i++) {
        bool late = drops && is_asked_late(terms[i]);
        if (keeps_left && !late && reads_only(terms[i], &left_rels))
            down[n_down++] = terms[i];
        else
            above[n_above++] = terms[i];
    }
    struct unit l = {0}, r = {0};
    struct join_request ask;
    struct join_node filtered = *j; /* The tree may be planned again with other terms. */
    if (!keeps_left && OPTIMIZATION(constant_propagation))
        filter_full_inputs(p, &filtered, terms, n_terms);
    int rc = plan_side(p, filtered.left, down, n_down, order, n_order, &l, err);
    struct group one_time = {0};
    if (rc == 0 && keeps_left)
        lift_one_time_filter(p, j->left, &l, &one_time);
    if (rc == 0)
        rc = plan_right(p, &filtered, &ask, &r, err);
    if (rc == 0)
        rc = join_units(p, &l, &r, &ask, out, err);
    if (rc == 0)
        filter_unit(p, out, above, n_above);
    if (rc == 0 && n_above && j->type == PLAN_JOIN_LEFT)
        count_padded(p, &l, r, ask, out->node);
    if (rc == 0)
        learned_correct_outer_join(p, out->node, j, terms, n_terms);
    if (rc == 0)
        filter_unit(p, out, one_time.terms, one_time.n_terms);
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
    /* A subquery is asked for each row: after the joins that only drop rows. */
    struct expr **late = arena_array(p->arena, struct expr *, n_terms + 1);
    uint32_t n_late = 0;
    bool drops = false;
    for (uint32_t i = 0; i < n; i++)
        drops |= is_movable(p, nodes[i]);
    for (uint32_t i = 0; i < n_terms; i++) {
        if (drops && is_asked_late(terms[i]))
            late[n_late++] = terms[i];
        else
            add_term(p, &g, terms[i]);
    }
    int rc = plan_group(p, &g, nodes, n, order, n_order, out, err);
    if (rc == 0)
        filter_unit(p, out, late, n_late);
    return rc;
}

static int plan_tree(struct planner *p, struct join_node *from, struct expr **terms,
                     uint32_t n_terms, const struct expr_order *order, uint32_t n_order,
                     struct unit *out, struct err *err)
{
    if (from == p->planned.join) {
        out->node = node_filter(p, p->planned.rows, terms, n_terms);
        out->leads = p->limit && out->node->n_order;
        relset_add_join(&out->rels, from);
        return 0;
    }
    if (from->is_leaf) {
        struct rel *rel = p->b->rels[from->rel];
        int rc = p->subqueries && rel->kind == REL_SUBQUERY
                     ? plan_once(p, rel, terms, n_terms, out, err)
                     : plan_leaf(p, rel, terms, n_terms, order, n_order, out, err);
        if (!rc)
            learned_correct_relation(p, out->node, rel, terms, n_terms);
        if (!rc && rel->kind == REL_SUBQUERY && !n_order) {
            struct planned_subquery planned = {*out, terms, n_terms};
            p->known[rel->number].planned = arena_memdup(p->arena, &planned, sizeof planned);
        }
        if (!rc && rel->kind == REL_SUBQUERY)
            rc = try_ordered_subquery(p, rel, order, n_order, out, err);
        return rc ? rc : take_given_rows(p, rel, out, err);
    }
    if (from->type != PLAN_JOIN_INNER && !is_movable(p, from))
        return plan_outer(p, from, terms, n_terms, order, n_order, out, err);
    return plan_top(p, from, terms, n_terms, order, n_order, out, err);
}

/* kinds: a bit for each enum rel_kind. */
static bool has_few_of(const struct planner *p, const struct join_node *j, uint32_t kinds,
                       uint32_t *n)
{
    if (!j || ++*n >= 2 * DP_MAX)
        return false;
    const struct rel *rel = j->is_leaf ? p->b->rels[j->rel] : NULL;
    if (rel)
        return kinds >> rel->kind & 1;
    return has_few_of(p, j->left, kinds, n) && (!j->right || has_few_of(p, j->right, kinds, n));
}

bool has_tables_only(const struct planner *p, const struct join_node *j, uint32_t *n)
{
    return has_few_of(p, j, 1 << REL_TABLE, n);
}

/* Beside the table that leads in an order there may be other things. */
static bool may_plan_twice(const struct planner *p, const struct join_node *from, bool has_order)
{
    uint32_t n = 0, others = has_order ? 1 << REL_SUBQUERY | 1 << REL_VALUES : 0;
    return !from->is_leaf && has_few_of(p, from, 1 << REL_TABLE | others, &n);
}

/* Returns the cost of the first `taken` rows of the ordered plan `n` for `from`. Users mostly ask
 * for rows that they may see, so a policy's semi-join passes more of them than statistics suggest.
 * That is assumed only if reading all of `n` would not be much worse than `other_cost`. */
static double cost_of_page(const struct planner *p, const struct join_node *from,
                           const struct pnode *n, double taken, double other_cost)
{
    enum { VISIBLE_ONE_IN = 4, LOSS_MAX = 8 };
    const struct known *table = from->type == PLAN_JOIN_SEMI && from->left && from->left->is_leaf
                                    ? &p->known[from->left->rel]
                                    : NULL;
    if (table && table->n_terms && p->b->has_guards && table->query && table->query->is_barrier &&
        n->cost <= LOSS_MAX * other_cost)
        taken *= fmin(n->rows * VISIBLE_ONE_IN / fmax(table->rows_kept, 1), 1);
    return cost_of_part(n, taken);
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
    struct unit **subqueries = p->subqueries; /* these are of the FROM around */
    bool was_cut_short = p->is_cut_short;
    double unread = p->unread, unread_in_order = p->unread_in_order;
    double taken = limit_value(limit, offset);
    if (!from->is_leaf)
        p->limit = p->offset = NULL; /* a join may need any share of its inputs */
    bool twice = taken > 0 && may_plan_twice(p, from, n_order > 0);
    p->subqueries = twice ? arena_array(p->arena, struct unit *, p->b->n_rels) : NULL;
    p->unread = 0;
    p->is_cut_short = twice;
    int rc = plan_top(p, from, terms, n_terms, order, n_order, &all, err);
    *out = all.node;
    /* Or few of them. For an order one table is read in it, and the others follow; else the plan
     * wins that is quickest to twice the rows, for they may be rarer than expected. */
    if (!rc && twice && (n_order || 2 * taken < all.node->rows)) {
        p->limit = n_order ? limit : NULL;
        p->offset = n_order ? offset : NULL;
        p->unread = n_order ? 0 : 1 - 2 * taken / all.node->rows;
        p->unread_in_order = fmax(1 - 2 * taken / all.node->rows, 0);
        rc = plan_top(p, from, terms, n_terms, order, n_order, &first, err);
        all.unread = share_unread(p, all.node);
        p->unread = 0;
        const struct pnode *sorted = node_sort(p, all.node, order, n_order, limit, offset);
        if (!rc && !n_order && unit_score(&first) < unit_score(&all))
            *out = first.node;
        if (!rc && first.leads &&
            OPTIMIZATION_CHOOSES(ordered_join,
                                 cost_of_page(p, from, first.node, taken, sorted->cost) <
                                     cost_of_part(sorted, taken)))
            *out = first.node;
    }
    p->is_cut_short = was_cut_short;
    p->subqueries = subqueries;
    p->unread = unread;
    p->unread_in_order = unread_in_order;
    p->limit = limit;
    p->offset = offset;
    return rc;
}
