/* eager_aggregation.c: searches for a join order with aggregations between the joins.
 *
 * Each set of inputs has two plans: its best join, and the aggregation of that join. Two sets are
 * joined in all combinations of their plans. A greedy search comes first. Dynamic programming
 * follows if it takes little time compared with the best plan so far, and otherwise a second greedy
 * search does.
 */
#include "planner/opt/eager_aggregation.h"

#include <math.h>

#include "base/config/optimization.h"
#include "planner/opt/eager_int.h"
#include "planner/opt/join_learned.h"
#include "planner/opt/node/foreign_tree.h"
#include "planner/opt/node/guided_search.h"
#include "planner/opt/node/learned_rows.h"
#include "planner/opt/node/speculation.h"

/* Group counts are uncertain. An aggregation must be expected to keep at most this fraction of
 * its rows, unless it avoids a many-to-many join. */
#define GROUPS_SHARE_MAX 0.4
/* The plan may cost at most this fraction of the ordinary one. */
#define COST_SHARE_MAX 0.85
/* If the query's own groups have few rows each, most groups are built twice. The ordinary plan is
 * also overpriced if a group's rows are neighbors, so the gain must be larger. */
#define SMALL_GROUP_ROWS 5.0
#define SMALL_GROUP_COST_SHARE_MAX 0.7
#define FAN_OUT_COST_SHARE_MAX 1.2
/* Keys that are frequent in one table tend to be frequent in others, and to pass their conditions.
 * A many-to-many join may exceed its estimate by the skew of its keys, within these bounds. */
#define DOUBT_MIN 4.0
#define DOUBT_MAX 64.0
/* The cost in microseconds of the later work for each row of a join. */
#define ROW_COST 0.02
/* Dynamic programming may examine one pair of sets for this many microseconds of the plan. */
#define COST_PER_PAIR 300.0
enum { PAIRS_MAX = 1000 };

/* The plans for a set of inputs. */
struct entry {
    uint64_t set;
    const struct eager_plan *joined;  /* NULL if none was found. */
    const struct eager_plan *grouped; /* NULL if an aggregation is impossible or useless. */
};

struct search {
    struct eager_query *q;
    struct planner *p;
    struct group group; /* The inputs as inner joins, for the estimates. */
    struct entry inputs[EAGER_INPUTS_MAX];
    uint64_t neighbors[EAGER_INPUTS_MAX];
    bool is_forced;
    /* Whether the greedy search compares joins by what they add to the cost of their sides. It then
     * starts with the largest table that a join filters, and otherwise with the smallest tables. */
    bool counts_added_cost;
};

/* What all joins of two sets have in common. */
struct pair {
    const struct eager_input *side; /* The right set, unless the join is an inner join. */
    struct eager_list terms;
    double share;                   /* The selectivity of an inner join. */
    uint64_t left_keys, right_keys; /* The columns that the join equates. */
};

static bool is_single(uint64_t set)
{
    return !(set & (set - 1));
}

static double score(const struct eager_plan *plan)
{
    return unit_score(&plan->unit) + plan->unit.node->rows * plan->doubt * ROW_COST;
}

/* Returns whether `columns` are expected to identify a row of `plan`. */
static bool is_unique(const struct search *s, const struct eager_plan *plan, uint64_t columns)
{
    struct eager_identity known =
        eager_likely_closure(s->q, plan->unit.members, (struct eager_identity){0, columns});
    return !(plan->identity.inputs & ~known.inputs) && !(plan->identity.columns & ~known.columns);
}

/* ---- aggregations ---- */

static double count_groups(const struct search *s, const struct eager_plan *plan, uint64_t keys)
{
    const struct eager_query *q = s->q;
    struct expr *exprs[EAGER_COLUMNS_MAX];
    uint64_t set = plan->unit.members, own = eager_columns_of(q, set);
    uint32_t count = 0;
    double groups = 1;
    for (uint64_t rest = keys; rest; rest &= rest - 1) {
        struct eager_identity others = {0, keys & ~(rest & -rest)};
        if (others.columns && (eager_likely_closure(q, set, others).columns & rest & -rest)) {
            keys = others.columns;
            continue;
        }
        const struct eager_column *key = &q->columns[eager_first(rest)];
        double values = key->distinct;
        for (uint64_t equal = key->members & own; equal; equal &= equal - 1)
            values = fmin(values, q->columns[eager_first(equal)].distinct);
        groups *= values;
        exprs[count++] = key->expr;
    }
    return fmax(fmin(groups, estimate_groups(s->p, exprs, count, plan->unit.node->rows)), 1);
}

static void add_aggregation(const struct search *s, struct entry *e)
{
    const struct eager_plan *plan = e->joined;
    if (!plan || e->set == s->q->all)
        return;
    uint8_t type = is_single(e->set) ? s->q->inputs[eager_first(e->set)].type : PLAN_JOIN_INNER;
    if (type != PLAN_JOIN_INNER && type != PLAN_JOIN_LEFT)
        return;
    uint64_t keys = eager_grouping_keys(s->q, plan);
    if (!keys || is_unique(s, plan, keys))
        return;
    struct eager_plan *grouped = eager_group(s->q, plan, keys, count_groups(s, plan, keys));
    grouped->unit.risk += plan->unit.node->rows * (plan->doubt - 1) * ROW_COST;
    e->grouped = grouped;
}

/* ---- joins ---- */

static double find_skew(const struct eager_query *q, uint64_t columns)
{
    double skew = 1;
    for (; columns; columns &= columns - 1)
        skew = fmax(skew, q->columns[eager_first(columns)].skew);
    return skew;
}

/* Returns the factor by which a many-to-many join of `pair` may exceed its estimate. */
static double find_doubt(const struct eager_query *q, const struct pair *pair)
{
    double skew = sqrt(find_skew(q, pair->left_keys) * find_skew(q, pair->right_keys));
    return fmin(fmax(skew, DOUBT_MIN), DOUBT_MAX);
}

/* Returns the input if `set` is the right side of a join other than an inner join, or else NULL. */
static const struct eager_input *find_side(const struct search *s, uint64_t set)
{
    const struct eager_input *input = &s->q->inputs[eager_first(set)];
    return is_single(set) && input->type != PLAN_JOIN_INNER ? input : NULL;
}

/* Returns whether two sets can be joined, and unless `may_cross`, whether that has a condition. */
static bool may_join(const struct search *s, uint64_t a, uint64_t b, bool may_cross)
{
    const struct eager_input *side_a = find_side(s, a), *side_b = find_side(s, b);
    if (side_a || side_b)
        return !(side_a && side_b) && !(side_a ? side_a->needs & ~b : side_b->needs & ~a);
    for (; a && !may_cross; a &= a - 1)
        if (s->neighbors[eager_first(a)] & b)
            return true;
    return may_cross;
}

/* The selectivity of a join allows for the nulls of its keys, but grouping by a key leaves only
 * one of them. Returns the factor by which that raises the selectivity. */
static double discount_nulls(const struct search *s, const struct eager_plan *plan, uint64_t keys)
{
    if (!plan->grouping || plan->identity.columns != keys || !keys || !is_single(keys))
        return 1;
    const struct eager_column *key = &s->q->columns[eager_first(keys)];
    bool is_joined = key->linked & ~keys & eager_columns_of(s->q, plan->unit.members);
    return is_joined ? 1 : 1 / present_share(s->p, key->expr);
}

static double count_joined(const struct search *s, const struct pair *pair,
                           const struct eager_plan *left, const struct eager_plan *right)
{
    const struct unit *l = &left->unit, *r = &right->unit;
    struct join_terms terms;
    if (!pair->side) {
        double share = pair->share * discount_nulls(s, left, pair->left_keys) *
                       discount_nulls(s, right, pair->right_keys);
        return l->node->rows * r->node->rows * fmin(share, fmax(pair->share, 1));
    }
    classify_terms(s->p, pair->side->on.items, pair->side->on.count, &l->rels, &r->rels, &terms);
    return unit_rows(s->p, l, r, &terms, pair->side->type);
}

/* Returns the least selectivity of a join whose sides both have each key once, or 0. That of the
 * ungrouped rows can be far lower, because it depends on nulls and on the frequencies of keys. */
static double find_unique_share(const struct search *s, const struct pair *pair)
{
    uint64_t keys = pair->left_keys | pair->right_keys;
    if (pair->side || !keys || pair->terms.count > 1)
        return 0;
    const struct expr *term = pair->terms.count ? pair->terms.items[0] : NULL;
    if (term && (term->op != EXPR_FUNC || !term->oper || oper_strategy(term->oper) != STRATEGY_EQ))
        return 0;
    uint64_t linked = s->q->columns[eager_first(keys)].linked;
    if (keys & ~linked)
        return 0;
    double values = 1;
    for (; linked; linked &= linked - 1) {
        struct column_facts facts;
        if (!column_facts_of(s->p, s->q->columns[eager_first(linked)].expr, &facts))
            return 0;
        values = fmax(values, facts.distinct);
    }
    return 1 / values;
}

static void keep_better(const struct search *s, const struct eager_plan *plan, struct entry *out)
{
    if (!out->joined || score(plan) < score(out->joined))
        out->joined = arena_memdup(s->p->arena, plan, sizeof *plan);
}

/* Considers the join of `l` and `r`, which are plans for the two sets of `pair`. */
static int offer_join(const struct search *s, const struct pair *pair, const struct eager_plan *l,
                      const struct eager_plan *r, struct entry *out, struct err *err)
{
    const struct eager_list *terms = pair->side ? &pair->side->on : &pair->terms;
    struct join_request ask = {.terms = terms->items,
                               .n_terms = terms->count,
                               .type = pair->side ? pair->side->type : PLAN_JOIN_INNER,
                               .rows = count_joined(s, pair, l, r)};
    struct eager_plan plan = {.sides = {l}, .identity = l->identity, .doubt = l->doubt};
    plan.is_reduced = l->is_reduced || r->is_reduced;
    if (ask.type == PLAN_JOIN_INNER || ask.type == PLAN_JOIN_LEFT) {
        bool is_left_unique = is_unique(s, l, pair->left_keys);
        bool is_right_unique = is_unique(s, r, pair->right_keys);
        double left_rows = l->unit.node->rows, unmatched = pair->side ? left_rows : 0;
        if (is_left_unique && is_right_unique && plan.is_reduced)
            ask.rows = fmax(ask.rows, left_rows * r->unit.node->rows * find_unique_share(s, pair));
        if (is_left_unique && plan.is_reduced)
            ask.rows = fmin(ask.rows, r->unit.node->rows + unmatched);
        if (is_right_unique && plan.is_reduced)
            ask.rows = fmin(ask.rows, left_rows);
        plan.sides[1] = r;
        plan.identity.inputs |= r->identity.inputs;
        plan.identity.columns |= r->identity.columns;
        plan.doubt *= r->doubt * (is_left_unique || is_right_unique ? 1 : find_doubt(s->q, pair));
    }
    ask.rows = fmax(ask.rows, 1);
    if (join_units(s->p, &l->unit, &r->unit, &ask, &plan.unit, err))
        return err->code;
    if (pair->side)
        plan.unit.node = node_filter(s->p, plan.unit.node, pair->terms.items, pair->terms.count);
    bool is_inner = true;
    for (uint64_t rest = out->set; rest; rest &= rest - 1)
        is_inner &= s->q->inputs[eager_first(rest)].type == PLAN_JOIN_INNER;
    if (is_inner && !plan.is_reduced)
        join_learned_mark(&s->group, &plan.unit);
    keep_better(s, &plan, out);
    return 0;
}

/* Considers a semi-join in place of an inner join, if `tested` only supplies duplicates. */
static int offer_semi_join(const struct search *s, const struct pair *pair,
                           const struct entry *kept, const struct entry *tested, struct entry *out,
                           struct err *err)
{
    struct join_request ask = {
        .terms = pair->terms.items, .n_terms = pair->terms.count, .type = PLAN_JOIN_SEMI};
    const struct eager_plan *plans[2] = {kept->joined, kept->grouped};
    if (pair->side || !eager_is_only_tested(s->q, tested->set, out->set))
        return 0;
    for (uint32_t i = 0; i < ask.n_terms; i++) /* A semi-join would skip some errors. */
        if (!may_speculate(ask.terms[i]))
            return 0;
    for (int i = 0; i < 2 && plans[i]; i++) {
        const struct eager_plan *l = plans[i];
        struct eager_plan plan = {
            .sides = {l}, .identity = l->identity, .is_reduced = true, .doubt = l->doubt};
        if (join_units(s->p, &l->unit, &tested->joined->unit, &ask, &plan.unit, err))
            return err->code;
        keep_better(s, &plan, out);
    }
    return 0;
}

static struct pair describe_pair(const struct search *s, const struct entry *l,
                                 const struct entry *r)
{
    const struct eager_query *q = s->q;
    struct pair pair = {find_side(s, r->set), eager_terms_between(q, l->set, r->set)};
    uint64_t right_columns = eager_columns_of(q, r->set);
    for (uint64_t rest = eager_columns_of(q, l->set); rest; rest &= rest - 1) {
        uint64_t partners = q->columns[eager_first(rest)].linked & right_columns;
        pair.left_keys |= partners ? rest & -rest : 0;
        pair.right_keys |= partners;
    }
    if (!pair.side)
        pair.share = join_learned_rows(&s->group, l->set | r->set) /
                     join_learned_rows(&s->group, l->set) / join_learned_rows(&s->group, r->set);
    return pair;
}

/* Stores the plans of `e` that are worth joining in `plans`, and returns their number. */
static uint32_t list_plans(const struct search *s, const struct entry *e, bool is_many_to_many,
                           const struct eager_plan *plans[2])
{
    plans[0] = s->is_forced && e->grouped ? e->grouped : e->joined;
    plans[1] = e->grouped;
    if (s->is_forced || !e->grouped)
        return 1;
    double rows_max = GROUPS_SHARE_MAX * e->joined->unit.node->rows * e->joined->doubt;
    return is_many_to_many || e->grouped->unit.node->rows <= rows_max ? 2 : 1;
}

/* Considers all joins of two sets, and keeps the best in `out`. */
static int join_entries(const struct search *s, const struct entry *l, const struct entry *r,
                        struct entry *out, struct err *err)
{
    if (find_side(s, l->set))
        return join_entries(s, r, l, out, err);
    struct pair pair = describe_pair(s, l, r);
    const struct eager_plan *left[2], *right[2];
    bool is_many_to_many =
        !is_unique(s, l->joined, pair.left_keys) && !is_unique(s, r->joined, pair.right_keys);
    uint32_t left_count = list_plans(s, l, is_many_to_many, left);
    uint32_t right_count = list_plans(s, r, is_many_to_many, right);
    out->set = l->set | r->set;
    for (uint32_t i = 0; i < left_count; i++)
        for (uint32_t k = 0; k < right_count; k++)
            if (offer_join(s, &pair, left[i], right[k], out, err))
                return err->code;
    if (!is_many_to_many && !s->is_forced)
        return 0;
    int rc = offer_semi_join(s, &pair, l, r, out, err);
    return rc ? rc : offer_semi_join(s, &pair, r, l, out, err);
}

/* ---- the greedy search ---- */

/* Sets *best to the position in `trials` of the cheapest join of two entries. */
static int choose_pair(const struct search *s, const struct entry *entries, struct entry *trials,
                       bool may_cross, uint32_t *best, struct err *err)
{
    uint32_t n = s->q->input_count;
    double least = HUGE_VAL;
    for (uint32_t at = 0; at < n * n; at++) {
        const struct entry *l = &entries[at / n], *r = &entries[at % n];
        if (l >= r || !l->set || !r->set || !may_join(s, l->set, r->set, may_cross))
            continue;
        if (!trials[at].joined && join_entries(s, l, r, &trials[at], err))
            return err->code;
        double cost = score(trials[at].joined);
        cost -= s->counts_added_cost ? score(l->joined) + score(r->joined) : 0;
        if (!*best || cost < least) {
            least = cost;
            *best = at;
        }
    }
    return 0;
}

static int search_greedily(const struct search *s, const struct eager_plan **out, struct err *err)
{
    uint32_t n = s->q->input_count;
    struct entry *entries = arena_memdup(s->p->arena, s->inputs, n * sizeof *entries);
    struct entry *trials = arena_array(s->p->arena, struct entry, (size_t)n * n);
    for (uint32_t left = n; left > 1; left--) {
        uint32_t at = 0;
        int rc = choose_pair(s, entries, trials, false, &at, err);
        if (!rc && !at)
            rc = choose_pair(s, entries, trials, true, &at, err);
        if (rc || bug_if(!at, err))
            return err->code;
        uint32_t l = at / n;
        entries[l] = trials[at];
        entries[at % n].set = 0;
        add_aggregation(s, &entries[l]);
        for (uint32_t i = 0; i < n; i++)
            trials[i * n + l].joined = trials[l * n + i].joined = NULL;
    }
    *out = entries[0].joined;
    return 0;
}

/* ---- dynamic programming ---- */

static bool is_affordable(const struct search *s, double cost)
{
    bool is_made[1 << DP_MAX] = {0};
    double pairs_max = s->is_forced ? PAIRS_MAX : fmin(cost / COST_PER_PAIR, PAIRS_MAX);
    uint32_t pairs = 0;
    if (s->q->input_count == 2 || s->q->input_count > DP_MAX || !OPTIMIZATION(join_order_search))
        return false;
    for (uint64_t set = 1; set <= s->q->all && pairs <= pairs_max; set++) {
        is_made[set] = is_single(set);
        for (uint64_t l = (set - 1) & set; l > (set & ~l); l = (l - 1) & set) {
            if (is_made[l] && is_made[set & ~l] && may_join(s, l, set & ~l, false)) {
                is_made[set] = true;
                pairs++;
            }
        }
    }
    return pairs <= pairs_max;
}

/* *out is NULL if there is no plan without a cross product. */
static int search_subsets(const struct search *s, const struct eager_plan **out, struct err *err)
{
    struct entry *entries = arena_array(s->p->arena, struct entry, s->q->all + 1);
    for (uint64_t set = 1; set <= s->q->all; set++) {
        if (is_single(set)) {
            entries[set] = s->inputs[eager_first(set)];
            continue;
        }
        for (uint64_t l = (set - 1) & set; l > (set & ~l); l = (l - 1) & set) {
            const struct entry *a = &entries[l], *b = &entries[set & ~l];
            if (a->joined && b->joined && may_join(s, a->set, b->set, false) &&
                join_entries(s, a, b, &entries[set], err))
                return err->code;
        }
        add_aggregation(s, &entries[set]);
    }
    *out = entries[s->q->all].joined;
    return 0;
}

/* ---- the choice ---- */

static void connect_inputs(struct search *s, uint64_t inputs)
{
    for (uint64_t rest = inputs; rest; rest &= rest - 1)
        s->neighbors[eager_first(rest)] |= inputs;
}

/* out->node stays NULL if the input cannot be planned again. */
static int plan_input(struct planner *p, const struct eager_input *input, struct unit *out,
                      struct err *err)
{
    struct join_node *j = input->tree;
    uint32_t node_count = 0;
    if (j->is_leaf && p->b->rels[j->rel]->kind == REL_SUBQUERY)
        eager_reuse_subquery(p, input, out);
    else if (j->is_leaf || has_tables_only(p, j, &node_count))
        return plan_join_input(p, j, input->terms.items, input->terms.count, out, err);
    return 0;
}

/* Plans the inputs. Sets q->is_refused if one has no plan that can be joined in any order. */
static int begin_search(struct search *s, struct err *err)
{
    struct eager_query *q = s->q;
    struct group *g = &s->group;
    *g = (struct group){.units = arena_array(s->p->arena, struct unit, q->input_count),
                        .n_units = q->input_count,
                        .terms = q->conditions.items,
                        .n_terms = q->conditions.count,
                        .reads = arena_array(s->p->arena, struct relset, q->conditions.count + 1)};
    for (uint32_t i = 0; i < q->input_count; i++) {
        if (plan_input(s->p, &q->inputs[i], &g->units[i], err))
            return err->code;
        q->is_refused |= !g->units[i].node || g->units[i].n_params;
        if (q->is_refused)
            return 0;
        eager_estimate_columns(q, &q->inputs[i], g->units[i].node->rows);
        g->units[i].members = eager_bit(i);
        g->units[i].inner_plans = arena_new(s->p->arena, struct inner_plan *);
    }
    for (uint32_t i = 0; i < g->n_terms; i++)
        g->reads[i] = relset_of(g->terms[i]);
    g->graph = graph_build(s->p, g);
    g->learned = join_learned_create(s->p, g);
    for (uint32_t i = 0; i < q->input_count; i++) {
        struct eager_plan plan = {.unit = g->units[i], .identity.inputs = eager_bit(i), .doubt = 1};
        s->inputs[i] = (struct entry){eager_bit(i), arena_memdup(s->p->arena, &plan, sizeof plan)};
        s->neighbors[i] = graph_neighbors(g->graph, eager_bit(i));
        add_aggregation(s, &s->inputs[i]);
    }
    for (uint32_t i = 0; i < q->column_count; i++)
        connect_inputs(s, eager_inputs_of(q, q->columns[i].members));
    return 0;
}

/* Returns whether the join can have more rows than any input. It cannot if keys lead from the rows
 * of one input to those of all others. */
static bool may_fan_out(const struct eager_query *q)
{
    uint64_t all = 0, roots = 0;
    for (uint32_t i = 0; i < q->input_count; i++)
        if (q->inputs[i].type == PLAN_JOIN_INNER || q->inputs[i].type == PLAN_JOIN_LEFT)
            roots = all |= eager_bit(i);
    for (uint64_t rest = all; rest; rest &= rest - 1) {
        struct eager_identity others = {roots & ~(rest & -rest)};
        if (eager_likely_closure(q, all, others).inputs == all)
            roots = others.inputs;
    }
    return !is_single(roots);
}

struct choice {
    struct pnode *node;
    double cost_max; /* The most that a plan may cost, with its penalty under a guide. */
    double score;
};

static void offer_plan(const struct search *s, const struct eager_plan *plan, struct choice *best)
{
    if (!plan || !plan->is_reduced)
        return;
    struct pnode *node = eager_finish(s->q, plan);
    double cost = node->cost + guided_search_tree_penalty(s->p, node);
    double with_risk = cost - plan->unit.node->cost + score(plan);
    if (cost < best->cost_max && with_risk < best->score && !s->q->is_refused) {
        best->node = node;
        best->score = with_risk;
    }
}

static int choose_plan(struct eager_query *q, bool fans_out, struct pnode **node, struct err *err)
{
    struct search s = {.q = q, .p = q->p, .is_forced = OPTIMIZATION_IS_FORCED(eager_aggregation)};
    const struct pnode *whole = q->whole;
    const struct eager_plan *plan = NULL;
    struct choice best = {*node, COST_SHARE_MAX * whole->cost, HUGE_VAL};
    if (whole->child[0]->rows < SMALL_GROUP_ROWS * whole->rows)
        best.cost_max = SMALL_GROUP_COST_SHARE_MAX * whole->cost;
    if (fans_out)
        best.cost_max =
            FAN_OUT_COST_SHARE_MAX * whole->cost + whole->child[0]->rows * DOUBT_MIN * ROW_COST;
    best.cost_max += s.is_forced ? HUGE_VAL : guided_search_tree_penalty(q->p, whole);
    int rc = begin_search(&s, err);
    if (rc || q->is_refused)
        return rc;
    if (search_greedily(&s, &plan, err))
        return err->code;
    offer_plan(&s, plan, &best);
    s.counts_added_cost = true;
    plan = NULL;
    if (is_affordable(&s, best.node->cost))
        rc = search_subsets(&s, &plan, err);
    else if (q->input_count > 2)
        rc = search_greedily(&s, &plan, err);
    if (rc)
        return rc;
    offer_plan(&s, plan, &best);
    *node = best.node;
    return 0;
}

/* Returns whether a join is large enough for the search, or if it fans out, whether it costs
 * as much as a join of that size. */
static bool may_be_large(const struct planner *p, const struct pnode *rows, bool fans_out)
{
    double rows_min = (double)OPTIMIZATION(eager_aggregation_rows);
    return learned_rows_for_search(p, rows) >= rows_min ||
           (fans_out && rows->cost >= rows_min * ROW_COST);
}

static bool may_rewrite(const struct planner *p, const struct query *q)
{
    return OPTIMIZATION(eager_aggregation) && q->from && !q->from->is_leaf && !q->n_params &&
           !q->has_srf && !(query_traits(p->b, q) & EXPR_HAS_VOLATILE);
}

int plan_eager_aggregation(struct planner *p, const struct query *q, struct pnode **node,
                           struct err *err)
{
    const struct pnode *whole = *node;
    if (whole->n_sort || !may_be_large(p, whole->child[0], true) || !may_rewrite(p, q))
        return 0;
    if (foreign_tree_table_rows(p, whole) > 0)
        return 0; /* The foreign server does all the work. */

    struct eager_query *query = arena_new(p->arena, struct eager_query);
    query->p = p;
    query->whole = whole;
    if (!eager_read_inputs(query, q) || !eager_read_calls(query))
        return 0;
    bool fans_out = may_fan_out(query);
    if (!may_be_large(p, whole->child[0], fans_out))
        return 0;
    struct expr *limit = p->limit, *offset = p->offset;
    double unread = p->unread;
    p->limit = p->offset = NULL;
    p->unread = 0;
    int rc = choose_plan(query, fans_out, node, err);
    p->limit = limit;
    p->offset = offset;
    p->unread = unread;
    return rc;
}

int plan_eager_distinct(struct planner *p, const struct query *q, struct pnode **node,
                        struct err *err)
{
    struct pnode *rows = *node;
    if (!may_be_large(p, rows, true) || !rows->n_outs || q->has_agg || q->has_window ||
        rows->kind == PLAN_OP_WITH)
        return 0;

    struct pnode *whole = node_new(p, PLAN_OP_AGGREGATE, rows, NULL), *best = whole;
    whole->group = rows->outs;
    whole->n_group = rows->n_outs;
    whole->n_order = 0;
    whole->order = NULL;
    whole->rows = estimate_groups(p, rows->outs, rows->n_outs, rows->rows);
    node_price(p, whole);
    int rc = plan_eager_aggregation(p, q, &best, err);
    if (rc || best == whole)
        return rc;

    /* The targets of DISTINCT ON need not have an equality, so the last aggregation is left out. */
    const struct pnode *last = best->child[0];
    *node = q->n_distinct_on ? node_project(p, last->child[0], rows->outs, rows->n_outs) : best;
    return 0;
}

bool eager_may_fan_out(struct planner *p, const struct query *q)
{
    if (!may_rewrite(p, q))
        return false;

    struct eager_query *query = arena_new(p->arena, struct eager_query);
    query->p = p;
    if (!eager_read_inputs(query, q))
        return false;
    eager_find_keys(query);
    return may_fan_out(query);
}
