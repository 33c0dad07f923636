/* join_graph.c: the join graph of a group of join inputs (units), and row estimates for sets of
 * units.
 *
 * Columns that are linked by equalities form an equivalence class. For example, a = b and b = c
 * also allow joining a with c. Two sets of units are joined by one equality for each class that
 * they share. The row count of a set is the product of the row counts of its units and the
 * selectivities of its edges, so it does not depend on the join order. A class with several skewed
 * columns has one selectivity for all of its edges instead (estimate_class.h).
 */
#include <math.h>

#include "base/runtime/compute.h"
#include "planner/opt/estimate_class.h"
#include "planner/opt/join_int.h"
#include "planner/opt/node/learned_rows.h"
#include "types/expr/imply.h"

enum { KEYS_TOGETHER_MAX = 16 };

struct member {
    struct expr *column;
    double distinct;
    double present; /* The fraction of the rows in which the column is not NULL. */
};

struct key_class {
    uint64_t units;
    const struct edge *first;
    struct key_model *model; /* NULL unless several of the columns are skewed. */
    /* The columns of the equivalence class, indexed by join input (unit). Each input has at most
     * one column in a class. */
    struct member members[SEARCH_MAX];
};

/* An edge of the join graph, which is a condition that reads several join inputs (`units`). */
struct edge {
    uint64_t units;
    struct expr *term;
    /* The two sides of an equality between two join inputs, with that of the lower-numbered input
     * first. NULL for other conditions. */
    struct expr *keys[2];
    /* The equivalence class of the keys, or NULL if the condition is evaluated as written. */
    struct key_class *keys_in;
    double share;
    /* If a set includes the semi-joins in this bitmap too, its rows are multiplied by `correction`.
     */
    uint64_t semi_joins;
    double correction;
};

struct join_graph {
    uint32_t n_units, n_edges, n_classes;
    /* The row count of each join input. For the right side of a semi-join or anti-join, it is
     * instead the fraction of left rows that the join keeps. */
    double rows[SEARCH_MAX];
    uint64_t neighbours[SEARCH_MAX];
    struct edge *edges;
    struct key_class **classes;
};

static uint32_t first_of(uint64_t set)
{
    return (uint32_t)__builtin_ctzll(set);
}

static uint32_t last_of(uint64_t set)
{
    return 63 - (uint32_t)__builtin_clzll(set);
}

static uint64_t units_of(const struct group *g, const struct relset *rels)
{
    uint64_t units = 0;
    for (uint32_t i = 0; i < g->n_units; i++)
        if (relset_overlap(rels, &g->units[i].rels))
            units |= g->units[i].members;
    return units;
}

/* ---- equivalence classes ---- */

static struct key_class *class_of(const struct join_graph *graph, uint32_t unit,
                                  const struct expr *e)
{
    for (uint32_t i = 0; i < graph->n_classes; i++) {
        struct key_class *c = graph->classes[i];
        if ((c->units >> unit & 1) && expr_equal(c->members[unit].column, e))
            return c;
    }
    return NULL;
}

static struct key_class *enter(struct planner *p, struct join_graph *graph, uint32_t unit,
                               struct expr *column)
{
    struct key_class *c = class_of(graph, unit, column);
    struct column_facts facts;
    if (c)
        return c;
    c = graph->classes[graph->n_classes++] = arena_new(p->arena, struct key_class);
    c->units = (uint64_t)1 << unit;
    double distinct =
        column_facts_of(p, column, &facts) ? facts.distinct : system_key_distinct(p, column);
    c->members[unit] = (struct member){column, distinct > 0 ? distinct : graph->rows[unit],
                                       present_share(p, column)};
    return c;
}

/* Returns whether the edge is an equality of two columns of one type, which can join an equivalence
 * class. Collations need no check, because an equality under a nondeterministic collation has
 * function calls as its arguments (collate.h). */
static bool is_chained(const struct edge *e)
{
    struct expr *const *args = e->term->args;
    return e->keys[0] && expr_bare(args[0])->op == EXPR_COLUMN &&
           expr_bare(args[1])->op == EXPR_COLUMN && args[0]->type == args[1]->type &&
           !(expr_traits(e->term) & EXPR_FALLIBLE);
}

/* Merges the equivalence classes of the two keys of `e`. If both classes have a column of the same
 * join input, they stay separate, because those two columns are not known to be equal until the
 * join is done. */
static void chain(struct planner *p, struct join_graph *graph, struct edge *e)
{
    struct key_class *a = enter(p, graph, first_of(e->units), e->keys[0]);
    struct key_class *b = enter(p, graph, last_of(e->units), e->keys[1]);
    if (a != b && (a->units & b->units))
        return;
    e->keys_in = a;
    if (a == b)
        return;
    for (uint64_t rest = b->units; rest; rest &= rest - 1)
        a->members[first_of(rest)] = b->members[first_of(rest)];
    a->units |= b->units;
    b->units = 0;
    for (struct edge *other = graph->edges; other < e; other++)
        other->keys_in = other->keys_in == b ? a : other->keys_in;
}

/* Returns the join input in the bitmap `set` whose column in equivalence class `c` has the fewest
 * distinct values. Columns that are equal to that column cannot have more. */
static uint32_t narrowest(const struct key_class *c, uint64_t set)
{
    uint32_t best = first_of(set);
    for (; set; set &= set - 1)
        if (c->members[first_of(set)].distinct < c->members[best].distinct)
            best = first_of(set);
    return best;
}

/* ---- selectivities ---- */

/* Estimates the selectivity of an equality from the specific keys that the conditions of one side
 * select. These keys may be unusually frequent or rare on the other side. Returns 0 if there is no
 * such estimate. */
static double selectivity_from_selected_keys(struct planner *p, const struct group *g,
                                             const struct edge *e)
{
    double share = 0;
    for (int side = 0; side < 2 && share <= 0; side++) {
        const struct unit *u = &g->units[side ? last_of(e->units) : first_of(e->units)];
        /* The row model assumes that a join grows with the correction of each input. */
        double rows = fmax(u->node->rows / learned_correction(p, u->node), fmin(u->node->rows, 1));
        struct picked picked = {u->rel, e->keys[side], u->terms, u->n_terms, rows};
        share = u->rel ? picked_share(p, &picked, e->keys[!side]) : 0;
    }
    return share;
}

/* The edge `e` reaches only `reached` rows of the input `unit`. Like its other conditions, the
 * semi-joins of that input are assumed to select among these rows. */
static void correct_semi_joins(const struct group *g, const struct join_graph *graph,
                               struct edge *e, uint32_t unit, double reached)
{
    double kept = 1;
    for (uint32_t i = 0; i < g->n_units; i++) {
        const struct unit *u = &g->units[i];
        if (u->tests && u->tests->type == PLAN_JOIN_SEMI &&
            relset_subset(&u->needs, &g->units[unit].rels)) {
            e->semi_joins |= u->members;
            kept *= graph->rows[i];
        }
    }
    e->correction = fmax(fmin(1 / kept, graph->rows[unit] / reached), 1);
}

/* Records it if the equality `e` reaches only a part of the key range of one of its tables. */
static void note_referenced_range(struct planner *p, const struct group *g,
                                  const struct join_graph *graph, struct edge *e)
{
    struct column_facts f[2];
    if (!column_facts_of(p, e->keys[0], &f[0]) || !column_facts_of(p, e->keys[1], &f[1]))
        return;
    for (int side = 0; side < 2; side++) {
        double share = referenced_share(&f[side], &f[!side]);
        if (share >= 1)
            continue;
        p->known[f[side].rel->number].referenced = share;
        correct_semi_joins(g, graph, e, side ? last_of(e->units) : first_of(e->units),
                           share * f[side].rows);
    }
}

/* Sets the selectivity of the equality edge `e`. All equalities between the same two join inputs
 * are estimated as one multi-column key, so a later edge gets only the factor that it adds to the
 * earlier ones. */
static void set_edge_selectivity(struct planner *p, const struct group *g, struct join_graph *graph,
                                 struct edge *e)
{
    struct expr *left[KEYS_TOGETHER_MAX], *right[KEYS_TOGETHER_MAX];
    struct join_size size = {.left = graph->rows[first_of(e->units)],
                             .right = graph->rows[last_of(e->units)],
                             .left_keys = left,
                             .right_keys = right};
    double before = 1;
    e->share = 1;
    for (const struct edge *other = graph->edges; other <= e; other++) {
        if (other->units != e->units || !other->keys[0])
            continue;
        if (size.n_keys == KEYS_TOGETHER_MAX)
            return;
        left[size.n_keys] = other->keys[0];
        right[size.n_keys++] = other->keys[1];
        before *= other->share;
    }
    note_referenced_range(p, g, graph, e);
    double picked = size.n_keys == 1 ? selectivity_from_selected_keys(p, g, e) : 0;
    e->share = before > 0 ? fmin((picked > 0 ? picked : keys_share(p, &size)) / before, 1) : 1;
}

/* Returns the part of an OR condition's selectivity that has already been applied. If all arms of
 * the OR restrict the same join input, factor.c has pushed that restriction down to the input, and
 * it must not be counted twice. */
static double selectivity_already_applied(struct planner *p, const struct group *g,
                                          const struct edge *e)
{
    double share = 1;
    for (uint64_t rest = e->term->op == EXPR_OR ? e->units : 0; rest; rest &= rest - 1) {
        double none = 1;
        for (uint32_t i = 0; i < e->term->n_args && none > 0; i++) {
            struct expr **terms = NULL;
            uint32_t n = 0, cap = 0, own = 0;
            split_terms(p->arena, e->term->args[i], &terms, &n, &cap);
            for (uint32_t k = 0; k < n; k++)
                if (reads_only(terms[k], &g->units[first_of(rest)].rels))
                    terms[own++] = terms[k];
            none *= 1 - terms_selectivity(p, terms, own);
        }
        share *= none < 1 ? 1 - none : 1;
    }
    return share;
}

static void connect_all(struct join_graph *graph, uint64_t units)
{
    for (uint64_t rest = units; rest; rest &= rest - 1)
        graph->neighbours[first_of(rest)] |= units;
}

static void add_edge(struct planner *p, const struct group *g, struct join_graph *graph, uint32_t t)
{
    uint64_t units = units_of(g, &g->reads[t]);
    if (!(units & (units - 1)))
        return;
    struct edge *e = &graph->edges[graph->n_edges++];
    *e = (struct edge){.units = units, .term = g->terms[t]};
    compute_tick(graph->n_edges / 8 + 1);
    if (__builtin_popcountll(units) == 2 &&
        as_hash_key(p, e->term, &g->units[first_of(units)].rels, &g->units[last_of(units)].rels,
                    &e->keys[0], &e->keys[1]))
        set_edge_selectivity(p, g, graph, e);
    else
        e->share = fmin(term_selectivity(p, e->term) / selectivity_already_applied(p, g, e), 1);
    if (__builtin_popcountll(units) == 2)
        connect_all(graph, units);
    if (is_chained(e))
        chain(p, graph, e);
}

/* Makes the join inputs of `e`, a condition over three or more of them, neighbors in the join
 * graph, but only if other conditions do not connect them. Such a condition filters no pair of its
 * inputs, so joining a pair is a cross product, however few rows it is expected to have. */
static void connect_remaining(struct join_graph *graph, const struct edge *e)
{
    uint64_t reached = e->units & -e->units, more;
    while ((more = graph_neighbors(graph, reached)))
        reached |= more;
    if (e->units & ~reached)
        connect_all(graph, e->units);
}

static void add_semi_join_unit(struct planner *p, const struct group *g, struct join_graph *graph,
                               uint32_t at)
{
    const struct unit *right = &g->units[at];
    uint64_t needed = units_of(g, &right->needs);
    struct unit left = {.node = g->units[first_of(needed)].node, .rels = right->needs};
    /* At least one row of the tested input passes. A fraction of a row would shrink the estimates
     * of all later joins. */
    double least = needed & (needed - 1) ? 0 : 1 / fmax(left.node->rows, 1);
    graph->rows[at] = fmax(semi_join_selectivity(p, &left, right), least);
    graph->neighbours[at] |= needed;
    for (; needed; needed &= needed - 1)
        graph->neighbours[first_of(needed)] |= right->members;
}

/* Returns whether an edge of the class `c` is a part of a key with several columns. */
static bool is_in_composite_key(const struct join_graph *graph, const struct key_class *c)
{
    const struct edge *end = graph->edges + graph->n_edges;
    for (const struct edge *e = graph->edges; e < end; e++)
        for (const struct edge *other = graph->edges; e->keys_in == c && other < end; other++)
            if (other->units == e->units && other->keys[0] && other->keys_in != c)
                return true;
    return false;
}

static void add_key_model(struct planner *p, const struct group *g, const struct join_graph *graph,
                          struct key_class *c)
{
    struct key_input inputs[KEY_MODEL_INPUTS_MAX];
    uint32_t n = 0;
    for (uint64_t rest = c->units; rest && n < KEY_MODEL_INPUTS_MAX; rest &= rest - 1)
        inputs[n++] = (struct key_input){g->units[first_of(rest)].node,
                                         c->members[first_of(rest)].column, rest & -rest};
    if (!is_in_composite_key(graph, c))
        c->model = key_model_create(p, inputs, n, false);
}

struct join_graph *graph_build(struct planner *p, const struct group *g)
{
    struct join_graph *graph = arena_new(p->arena, struct join_graph);
    graph->n_units = g->n_units;
    graph->edges = arena_array(p->arena, struct edge, g->n_terms + 1);
    graph->classes = arena_array(p->arena, struct key_class *, 2 * g->n_terms + 1);
    for (uint32_t i = 0; i < g->n_units; i++) {
        graph->rows[i] = g->units[i].node->rows;
        if (g->units[i].tests)
            add_semi_join_unit(p, g, graph, i);
    }
    for (uint32_t t = 0; t < g->n_terms; t++)
        add_edge(p, g, graph, t);
    uint32_t kept = 0;
    for (uint32_t i = 0; i < graph->n_classes; i++) {
        struct key_class *c = graph->classes[i];
        connect_all(graph, c->units);
        if (c->units & (c->units - 1))
            graph->classes[kept++] = c;
    }
    graph->n_classes = kept;
    for (uint32_t i = 0; i < kept; i++)
        add_key_model(p, g, graph, graph->classes[i]);
    for (uint32_t i = 0; i < graph->n_edges; i++)
        connect_remaining(graph, &graph->edges[i]);
    for (uint32_t i = graph->n_edges; i-- > 0;)
        if (graph->edges[i].keys_in)
            graph->edges[i].keys_in->first = &graph->edges[i];
    return graph;
}

uint64_t graph_neighbors(const struct join_graph *graph, uint64_t set)
{
    uint64_t all = 0;
    for (uint64_t rest = set; rest; rest &= rest - 1)
        all |= graph->neighbours[first_of(rest)];
    return all & ~set;
}

/* Returns the combined selectivity of joining the inputs in the bitmap `set` on equivalence class
 * `c`. It starts at one input and adds the others, using the equalities written in the query where
 * possible and implied ones otherwise. The NULLs of each input are removed only once. */
static double class_share(const struct join_graph *graph, const struct key_class *c, uint64_t set)
{
    const struct edge *end = graph->edges + graph->n_edges;
    uint64_t reached = set & -set;
    double share = key_model_share(c->model, set);
    if (share > 0)
        return share;
    share = set & (set - 1) ? c->members[first_of(set)].present : 1;
    while (reached != set) {
        uint64_t before = reached;
        for (const struct edge *e = graph->edges; e < end; e++) {
            if (e->keys_in != c || (e->units & ~set) || !(e->units & reached) ||
                !(e->units & ~reached))
                continue;
            share *= e->share / c->members[first_of(e->units & reached)].present;
            reached |= e->units;
        }
        if (reached != before)
            continue;
        uint32_t next = narrowest(c, set & ~reached);
        share *= c->members[next].present /
                 fmax(c->members[narrowest(c, reached)].distinct, c->members[next].distinct);
        reached |= (uint64_t)1 << next;
    }
    return share;
}

double graph_log_rows(const struct join_graph *graph, uint64_t set)
{
    /* Sum logarithms, because the product of the row counts of 60 tables could overflow. */
    double ln = 0;
    compute_tick(graph->n_edges / 8 + 1);
    for (uint64_t rest = set; rest; rest &= rest - 1)
        ln += log(graph->rows[first_of(rest)]);
    for (const struct edge *e = graph->edges; e < graph->edges + graph->n_edges; e++) {
        if (!e->keys_in && !(e->units & ~set))
            ln += log(e->share);
        if (e->semi_joins && !((e->units | e->semi_joins) & ~set))
            ln += log(e->correction);
    }
    for (uint32_t i = 0; i < graph->n_classes; i++)
        ln += log(class_share(graph, graph->classes[i], graph->classes[i]->units & set));
    return ln;
}

double graph_rows(const struct join_graph *graph, uint64_t set)
{
    double ln = graph_log_rows(graph, set);
    return ln > 0 ? exp(fmin(ln, 60)) : 1;
}

/* ---- join conditions ---- */

static bool has_both(uint64_t units, uint64_t l, uint64_t r)
{
    return (units & l) && (units & r);
}

/* Returns the equality that joins `l` and `r`, two bitmaps of join inputs, on the equivalence class
 * of the edge `first`. This is the first such equality in the query, or else a newly built implied
 * one. */
static struct expr *class_term(struct planner *p, const struct join_graph *graph,
                               const struct edge *first, uint64_t l, uint64_t r)
{
    const struct key_class *c = first->keys_in;
    for (const struct edge *e = first; e < graph->edges + graph->n_edges; e++)
        if (e->keys_in == c && has_both(e->units, l, r))
            return e->term;
    struct expr *term = expr_clone(p->arena, first->term);
    term->args[0] = c->members[narrowest(c, c->units & l)].column;
    term->args[1] = c->members[narrowest(c, c->units & r)].column;
    return term;
}

static uint32_t edges_between(struct planner *p, const struct join_graph *graph, uint64_t l,
                              uint64_t r, struct expr ***out)
{
    uint32_t n = 0;
    for (uint32_t i = 0; i < graph->n_edges; i++) {
        const struct edge *e = &graph->edges[i];
        if (e->keys_in ? !has_both(e->keys_in->units, l, r) || e != e->keys_in->first
                       : !has_both(e->units, l, r) || (e->units & ~(l | r)))
            continue;
        if (!*out)
            *out = arena_array(p->arena, struct expr *, graph->n_edges - i);
        (*out)[n++] = e->keys_in ? class_term(p, graph, e, l, r) : e->term;
    }
    return n;
}

uint32_t terms_between(struct planner *p, const struct group *g, const struct unit *l,
                       const struct unit *r, struct expr ***out)
{
    uint32_t n = 0;
    *out = NULL;
    compute_tick(g->n_terms / 8 + 1);
    if (g->graph)
        return edges_between(p, g->graph, l->members, r->members, out);
    struct relset both = l->rels;
    relset_join(&both, &r->rels);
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
