/* join_order.c: chooses the order in which the units (join inputs) of a group are joined.
 *
 * Up to DP_MAX units are ordered by dynamic programming over subsets, as in Selinger's algorithm.
 * The pairs to examine are counted first. If there are few, bushy plans are considered, and
 * otherwise one unit is added at a time. Up to SEARCH_MAX units are ordered greedily, and larger
 * groups are joined as written.
 *
 * Lateral units are joined either after a search among the other units, or ahead of the units that
 * no condition connects yet. No search takes more than a few milliseconds.
 */
#include <string.h>

#include "base/config/optimization.h"
#include "planner/opt/join_learned.h"
#include "planner/opt/join_partitions.h"
#include "planner/opt/join_ranking.h"

/* PAIRS_MAX is the number of pairs of subplans that one join order search may examine. A join with
 * more than TERMS_CHEAP conditions counts as several pairs. A chain of ten tables needs 165 pairs,
 * a star of ten needs 2,304, and a clique of seven needs 966. */
enum { PAIRS_MAX = 2400, TERMS_CHEAP = 16 };

/* The cost in microseconds that the greedy search charges for each row that later joins will have
 * to process. */
#define ROW_CARRIED 0.05

static bool may_join(const struct unit *l, const struct unit *r)
{
    if (l->tests)
        return !r->tests && relset_subset(&l->needs, &r->rels);
    return !r->tests || relset_subset(&r->needs, &l->rels);
}

/* Joins the units `l` and `r` on the conditions that apply to them. ask.rows is the row count of
 * the join, or 0 if it is not known yet. */
static int join_pair(struct planner *p, const struct group *g, const struct unit *l,
                     const struct unit *r, struct join_request ask, struct unit *out,
                     struct err *err)
{
    if (l->tests)
        return join_pair(p, g, r, l, ask, out, err);
    struct join_request how = r->tests ? *r->tests : (struct join_request){.type = PLAN_JOIN_INNER};
    if (!r->tests)
        how.n_terms = terms_between(p, g, l, r, &how.terms);
    how.rows = ask.rows > 0 || !g->graph ? ask.rows : join_learned_rows(g, l->members | r->members);
    if (g->ranking && (uint32_t)__builtin_popcountll(l->members | r->members) == g->n_units)
        how.ranking = g->ranking;
    int rc = join_units(p, l, r, &how, out, err);
    if (!rc)
        join_learned_mark(g, out);
    return rc;
}

/* ---- dynamic programming ---- */

struct subsets {
    const struct group *g;
    struct unit *best; /* The best plan for each set of join inputs, indexed by the set's bitmap. */
    /* The neighbors of each set of join inputs in the join graph, indexed by the set's bitmap. */
    uint16_t *near;
    bool bushy, crosses;
};

static bool is_one(uint32_t set)
{
    return !(set & (set - 1));
}

static bool is_tried(const struct subsets *s, uint32_t left, uint32_t right)
{
    return left > right && (s->bushy || is_one(left) || is_one(right)) &&
           (s->crosses || (s->near[left] & right));
}

static bool is_affordable(const struct subsets *s, uint32_t all)
{
    bool made[1 << DP_MAX] = {0};
    uint32_t pairs = 0, most = PAIRS_MAX / (1 + s->g->n_terms / (s->g->n_units * TERMS_CHEAP));
    for (uint32_t set = 1; set <= all && pairs <= most; set++) {
        made[set] = is_one(set);
        for (uint32_t left = (set - 1) & set; left; left = (left - 1) & set) {
            if (made[left] && made[set & ~left] && is_tried(s, left, set & ~left)) {
                made[set] = true;
                pairs++;
            }
        }
    }
    return pairs <= most;
}

/* Returns the cost by which the join input `u` is compared, leaving out a filter with subqueries
 * that the join can apply later. That filter would not run for all rows of `u`. */
static double score_without_subqueries(const struct unit *u)
{
    return u->can_defer_subqueries ? u->node->child[0]->cost : unit_score(u);
}

static bool may_be_looked_up(const struct unit *u)
{
    if (u->again && u->again->partitioned)
        return join_partitions_penalty(u->again) > 0;
    return u->rel || u->tree || (u->again && u->again->kind == REL_TABLE);
}

/* Returns a lower bound on the score of any join of `l` and `r`. A table that may be read by
 * lookups counts as free, and any other input must be read in full. */
static double least_score(const struct unit *l, const struct unit *r)
{
    double a = score_without_subqueries(l), b = score_without_subqueries(r);
    return (may_be_looked_up(l) ? 0 : a) + (may_be_looked_up(r) ? 0 : b);
}

static int join_set(struct planner *p, struct subsets *s, uint32_t set, struct err *err)
{
    struct unit *best = &s->best[set];
    struct join_request ask = {0};
    for (uint32_t left = (set - 1) & set; left; left = (left - 1) & set) {
        const struct unit *l = &s->best[left], *r = &s->best[set & ~left];
        if (!l->node || !r->node || !is_tried(s, left, set & ~left) || !may_join(l, r))
            continue;
        if (best->node && !p->limit && p->unread <= 0 && least_score(l, r) >= unit_score(best))
            continue;
        struct unit joined = {0};
        ask.rows = ask.rows > 0 ? ask.rows : join_learned_rows(s->g, set);
        int rc = join_pair(p, s->g, l, r, ask, &joined, err);
        if (rc)
            return rc;
        if (!best->node || joined.leads > best->leads ||
            (joined.leads == best->leads && unit_score(&joined) < unit_score(best)))
            *best = joined;
    }
    return 0;
}

/* Finds the best join order by dynamic programming. It tries connected pairs first, and allows
 * cross products only if that gives no plan. out->node stays NULL if the group is too densely
 * connected to search. */
static int order_by_dp(struct planner *p, const struct group *g, struct unit *out, struct err *err)
{
    uint32_t all = (1u << g->n_units) - 1;
    struct subsets s = {.g = g, .near = arena_array(p->arena, uint16_t, all + 1)};
    for (uint32_t set = 1; set <= all; set++)
        s.near[set] = (uint16_t)graph_neighbors(g->graph, set);
    for (int crosses = 0; crosses < 2 && !out->node; crosses++) {
        s.crosses = crosses;
        s.bushy = true;
        s.bushy = is_affordable(&s, all);
        if (!s.bushy && !is_affordable(&s, all))
            return 0;
        s.best = s.best ? s.best : arena_array(p->arena, struct unit, all + 1);
        for (uint32_t set = 1; set <= all; set++) {
            int rc = is_one(set) ? 0 : join_set(p, &s, set, err);
            if (rc)
                return rc;
            if (is_one(set))
                s.best[set] = g->units[__builtin_ctz(set)];
        }
        *out = s.best[all];
    }
    return 0;
}

/* ---- greedy search ---- */

static double greedy_score(const struct unit *u)
{
    return unit_score(u) + u->node->rows * ROW_CARRIED;
}

/* Finds the cheapest pair of inputs to join next, and stores in *out the pair's index in the array
 * `trials`. If `connected` is set, only pairs that a condition connects are considered. */
static int find_next(struct planner *p, const struct group *g, struct unit *trials, bool connected,
                     uint32_t *out, struct err *err)
{
    uint32_t n = g->n_units;
    for (uint32_t at = 0; at < n * n; at++) {
        const struct unit *l = &g->units[at / n], *r = &g->units[at % n];
        if (l >= r || !l->node || !r->node || !may_join(l, r) ||
            (connected && !(graph_neighbors(g->graph, l->members) & r->members)))
            continue;
        int rc =
            trials[at].node ? 0 : join_pair(p, g, l, r, (struct join_request){0}, trials + at, err);
        if (rc)
            return rc;
        if (!*out || greedy_score(&trials[at]) < greedy_score(&trials[*out]))
            *out = at;
    }
    return 0;
}

/* Builds the join order by repeatedly taking the cheapest join, whose result replaces its left
 * input in g->units. Costed pairs are cached in `trials`, and a join invalidates only the pairs
 * that involve its result. */
static int order_greedily(struct planner *p, struct group *g, struct unit *out, struct err *err)
{
    uint32_t n = g->n_units;
    struct unit *trials = arena_array(p->arena, struct unit, (size_t)n * n);
    for (uint32_t left = n; left > 1; left--) {
        uint32_t at = 0;
        int rc = find_next(p, g, trials, true, &at, err);
        if (!rc && !at)
            rc = find_next(p, g, trials, false, &at, err);
        if (rc || bug_if(!at, err))
            return err->code;
        uint32_t l = at / n;
        g->units[l] = trials[at];
        g->units[at % n].node = NULL;
        for (uint32_t i = 0; i < n; i++)
            trials[i * n + l].node = trials[l * n + i].node = NULL;
    }
    *out = g->units[0];
    return 0;
}

/* ---- without a search ---- */

/* Joins the inputs one at a time in the order of the query text. If `may_skip` is set, an input
 * that a condition connects is taken before one that would need a cross product. */
static int order_as_written(struct planner *p, struct group *g, bool may_skip, struct unit *out,
                            struct err *err)
{
    *out = g->units[0];
    for (uint32_t n = g->n_units - 1; n; n--) {
        struct unit *rest = &g->units[1], joined = {0};
        struct expr **terms;
        uint32_t r = 0;
        while (may_skip && r < n && !terms_between(p, g, out, &rest[r], &terms))
            r++;
        r = r < n ? r : 0;
        int rc = join_pair(p, g, out, &rest[r], (struct join_request){0}, &joined, err);
        if (rc)
            return rc;
        *out = joined;
        memmove(&rest[r], &rest[r + 1], (n - r - 1) * sizeof *rest);
    }
    return 0;
}

/* ---- groups with lateral units ---- */

static bool may_come_early(struct planner *p, const struct group *g, const struct unit *early,
                           const struct unit *u)
{
    struct expr **terms;
    if (is_lateral(u))
        return false;
    return u->tests ? may_join(early, u) : terms_between(p, g, early, u, &terms) > 0;
}

/* Joins the first `n_early` inputs of `g` in the best order, and then the others in the order of
 * the query text. If `widely` is set, later inputs also take part in the search if they are not
 * lateral and a condition connects them to the first ones. */
static int order_early(struct planner *p, const struct group *g, uint32_t n_early, bool widely,
                       struct unit *out, struct err *err)
{
    struct group early = {.units = arena_array(p->arena, struct unit, g->n_units),
                          .terms = arena_array(p->arena, struct expr *, g->n_terms + 1),
                          .reads = arena_array(p->arena, struct relset, g->n_terms + 1)};
    struct group late = *g;
    struct unit all = {0};
    late.units = arena_array(p->arena, struct unit, g->n_units + 1);
    late.n_units = 1;
    for (const struct unit *u = g->units; u < g->units + g->n_units; u++) {
        if (u >= g->units + n_early && !(widely && may_come_early(p, g, &all, u))) {
            late.units[late.n_units++] = *u;
            continue;
        }
        early.units[early.n_units++] = *u;
        if (!u->tests)
            relset_join(&all.rels, &u->rels);
    }
    for (uint32_t i = 0; i < g->n_terms; i++) {
        if (!relset_subset(&g->reads[i], &all.rels))
            continue;
        early.reads[early.n_terms] = g->reads[i];
        early.terms[early.n_terms++] = g->terms[i];
    }
    int rc = order_group(p, &early, late.units, err);
    return rc ? rc : order_as_written(p, &late, false, out, err);
}

/* Returns whether the join input `u` can be joined now. That requires `joined` to contain all
 * relations of `g` that `u` refers to laterally. */
static bool is_ready(const struct group *g, const struct unit *joined, const struct unit *u)
{
    for (uint32_t i = 0; i < u->n_params; i++) {
        struct relset read = relset_of(u->params[i].from);
        for (const struct unit *other = g->units; other < g->units + g->n_units; other++)
            if (relset_overlap(&read, &other->rels) && !relset_subset(&other->rels, &joined->rels))
                return false;
    }
    return may_join(joined, u);
}

/* Returns the position of the input to join next, or g->n_units if none is ready. It prefers an
 * input that a condition connects to `joined`, then a lateral input, then the first remaining one.
 */
static uint32_t pick_next(struct planner *p, const struct group *g, const struct unit *joined,
                          const bool *taken)
{
    uint32_t best = g->n_units, best_rank = 0;
    for (uint32_t i = 0; i < g->n_units; i++) {
        const struct unit *u = &g->units[i];
        if (taken[i] || !is_ready(g, joined, u))
            continue;
        uint32_t rank = is_lateral(u) ? 2 : may_come_early(p, g, joined, u) ? 3 : 1;
        if (rank > best_rank) {
            best = i;
            best_rank = rank;
        }
    }
    return best;
}

/* Builds a join order that starts at input number `first` and postpones cross products. This avoids
 * evaluating a lateral input for each row of a table that is connected only through the lateral
 * input's output. out->node is NULL if no order is found. */
static int order_by_need(struct planner *p, const struct group *g, uint32_t first, struct unit *out,
                         struct err *err)
{
    bool taken[SEARCH_MAX] = {0};
    taken[first] = true;
    *out = g->units[first];
    for (uint32_t n = 1; n < g->n_units && out->node; n++) {
        uint32_t next = pick_next(p, g, out, taken);
        struct unit joined = {0};
        if (next < g->n_units) {
            taken[next] = true;
            if (join_pair(p, g, out, &g->units[next], (struct join_request){0}, &joined, err))
                return err->code;
        }
        *out = joined;
    }
    return 0;
}

/* Returns the position of the first join input that the input at position `lateral` refers to, or 0
 * if it refers to none of the earlier inputs. */
static uint32_t find_source(const struct group *g, uint32_t lateral)
{
    const struct unit *u = &g->units[lateral];
    for (uint32_t i = 0; i < lateral; i++) {
        for (uint32_t k = 0; k < u->n_params && !g->units[i].tests; k++) {
            struct relset read = relset_of(u->params[k].from);
            if (relset_overlap(&read, &g->units[i].rels))
                return i;
        }
    }
    return 0;
}

static uint32_t count_cross_products(const struct pnode *n)
{
    uint32_t count = 0;
    for (; n; n = n->child[0])
        count +=
            (n->kind == PLAN_OP_NESTED_JOIN && !n->n_terms) + count_cross_products(n->child[1]);
    return count;
}

/* Compares two join orders. As in the other searches, an avoidable cross product loses at any cost:
 * it is cheap only if an input is tiny, and a table that was just filled may still look empty. */
static bool is_better_order(const struct unit *a, const struct unit *b)
{
    uint32_t in_a = count_cross_products(a->node), in_b = count_cross_products(b->node);
    return in_a != in_b ? in_a < in_b : unit_score(a) < unit_score(b);
}

static int order_around(struct planner *p, const struct group *g, uint32_t first_lateral,
                        struct unit *out, struct err *err)
{
    struct unit other;
    int rc = order_early(p, g, first_lateral, false, out, err);
    if (!rc && g->n_units > 2 && OPTIMIZATION(lateral_before_cross_product)) {
        rc = order_by_need(p, g, find_source(g, first_lateral), &other, err);
        if (!rc && other.node &&
            (OPTIMIZATION_IS_FORCED(lateral_before_cross_product) || is_better_order(&other, out)))
            *out = other;
    }
    if (rc || first_lateral + 1 == g->n_units)
        return rc;
    rc = order_early(p, g, first_lateral, true, &other, err);
    if (!rc && is_better_order(&other, out))
        *out = other;
    return rc;
}

static int search_orders(struct planner *p, struct group *g, struct unit *out, struct err *err)
{
    out->node = NULL;
    g->ranking = join_ranking_create(p);
    for (uint32_t i = 0; g->n_units > 2 && i < g->n_units; i++)
        g->units[i].inner_plans = arena_new(p->arena, struct inner_plan *);
    int rc =
        g->n_units <= DP_MAX && OPTIMIZATION(join_order_search) ? order_by_dp(p, g, out, err) : 0;
    if (rc || out->node)
        return rc;

    /* The greedy search consumes its inputs, and limit_price_of_marks may search them again. */
    struct group copy = *g;
    copy.units = arena_memdup(p->arena, g->units, g->n_units * sizeof *g->units);
    return order_greedily(p, &copy, out, err);
}

/* Under SERIALIZABLE, the search accepts a slower plan that reads fewer rows (price_marks). That
 * suits only short statements. If *best is a long one, this searches again by time alone. */
static int limit_price_of_marks(struct planner *p, struct group *g, struct unit *best,
                                struct err *err)
{
    struct unit fastest = {0}, unmarked = *best;
    unmarked.risk = 0;
    if (p->ignores_marks || unit_score(&unmarked) < (double)OPTIMIZATION(serializable_join_cost))
        return 0;
    for (uint32_t i = 0; i < g->n_units; i++)
        if (g->units[i].rel)
            g->units[i].risk = 0;
    p->ignores_marks = true;
    int rc = search_orders(p, g, &fastest, err);
    p->ignores_marks = false;
    if (!rc)
        *best = fastest;
    return rc;
}

int order_group(struct planner *p, struct group *g, struct unit *out, struct err *err)
{
    uint32_t plain = 0;
    while (plain < g->n_units && !is_lateral(&g->units[plain]))
        plain++;
    if (!plain || g->n_units == 1 || g->n_units > SEARCH_MAX)
        return order_as_written(p, g, plain == g->n_units, out, err);
    if (plain < g->n_units)
        return order_around(p, g, plain, out, err);
    for (uint32_t i = 0; i < g->n_units; i++)
        g->units[i].members = (uint64_t)1 << i;
    g->graph = graph_build(p, g);
    g->learned = join_learned_create(p, g);
    int rc = search_orders(p, g, out, err);
    if (!rc && p->opt->serializable)
        rc = limit_price_of_marks(p, g, out, err);
    if (!rc && g->ranking)
        join_ranking_report(p, g->ranking, out);
    return rc;
}
