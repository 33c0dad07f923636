/* join_graph.c: what connects the units of a group, and how many rows a set of them gives.
 *
 * Columns that equalities chain together are a class: a = b and b = c also join a with c, and
 * whatever two sets of units have of a class is joined by one equality. The rows of a set are the
 * product of its units' rows and its edges' shares, so they do not depend on the order of joins. */
#include <math.h>

#include "base/runtime/compute.h"
#include "planner/opt/join_int.h"
#include "types/expr/imply.h"

enum { KEYS_TOGETHER_MAX = 16 };

struct member {
    struct expr *column;
    double distinct;
};

struct key_class {
    uint64_t units;
    const struct edge *first;
    struct member members[SEARCH_MAX]; /* by unit: each has one column at most */
};

/* A term that reads several units. */
struct edge {
    uint64_t units;
    struct expr *term;
    struct expr *keys[2];      /* of an equality of two units, the earlier one's first; else NULL */
    struct key_class *keys_in; /* NULL: the term is asked as it stands */
    double share;
};

struct join_graph {
    uint32_t n_units, n_edges, n_classes;
    double rows[SEARCH_MAX]; /* of a semi- or anti-join's right side: the share it keeps */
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

/* ---- classes ---- */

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
    c->members[unit] = (struct member){column, distinct > 0 ? distinct : graph->rows[unit]};
    return c;
}

/* An equality under a nondeterministic collation has calls as its arguments (collate.h), so the
 * equality of two columns depends on their type alone. */
static bool is_chained(const struct edge *e)
{
    struct expr *const *args = e->term->args;
    return e->keys[0] && expr_bare(args[0])->op == EXPR_COLUMN &&
           expr_bare(args[1])->op == EXPR_COLUMN && args[0]->type == args[1]->type &&
           !(expr_traits(e->term) & EXPR_FALLIBLE);
}

/* Two columns of one unit are not equal before a join says so: their classes stay apart. */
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

/* The one with the fewest values: all that are equal to it have no more. */
static uint32_t narrowest(const struct key_class *c, uint64_t set)
{
    uint32_t best = first_of(set);
    for (; set; set &= set - 1)
        if (c->members[first_of(set)].distinct < c->members[best].distinct)
            best = first_of(set);
    return best;
}

/* ---- shares ---- */

/* Where one side's conditions pick keys of which the other has many rows, or none of those. */
static double share_by_picks(struct planner *p, const struct group *g, const struct edge *e)
{
    double share = 0;
    for (int side = 0; side < 2 && share <= 0; side++) {
        const struct unit *u = &g->units[side ? last_of(e->units) : first_of(e->units)];
        struct picked picked = {u->rel, e->keys[side], u->terms, u->n_terms, u->node->rows};
        share = u->rel ? picked_share(p, &picked, e->keys[!side]) : 0;
    }
    return share;
}

/* Equalities between the same two units are one key: the later ones share what it adds. */
static void weigh_edge(struct planner *p, const struct group *g, struct join_graph *graph,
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
    double picked = size.n_keys == 1 ? share_by_picks(p, g, e) : 0;
    e->share = before > 0 ? fmin((picked > 0 ? picked : keys_share(p, &size)) / before, 1) : 1;
}

/* What all arms of an OR say of one unit alone was asked of that unit already (factor.c). */
static double share_said(struct planner *p, const struct group *g, const struct edge *e)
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
        weigh_edge(p, g, graph, e);
    else
        e->share = fmin(term_selectivity(p, e->term) / share_said(p, g, e), 1);
    if (__builtin_popcountll(units) == 2)
        connect_all(graph, units);
    if (is_chained(e))
        chain(p, graph, e);
}

/* A condition over three or more units filters no pair of them, so joining such a pair is a cross
 * product, however few rows it is expected to have. The units of the condition become neighbors
 * only if other conditions do not connect them. */
static void connect_remaining(struct join_graph *graph, const struct edge *e)
{
    uint64_t reached = e->units & -e->units, more;
    while ((more = graph_neighbours(graph, reached)))
        reached |= more;
    if (e->units & ~reached)
        connect_all(graph, e->units);
}

static void add_tested(struct planner *p, const struct group *g, struct join_graph *graph,
                       uint32_t at)
{
    const struct unit *right = &g->units[at];
    uint64_t needed = units_of(g, &right->needs);
    struct unit left = {.node = g->units[first_of(needed)].node, .rels = right->needs};
    graph->rows[at] = share_tested(p, &left, right);
    graph->neighbours[at] |= needed;
    for (; needed; needed &= needed - 1)
        graph->neighbours[first_of(needed)] |= right->members;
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
            add_tested(p, g, graph, i);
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
    for (uint32_t i = 0; i < graph->n_edges; i++)
        connect_remaining(graph, &graph->edges[i]);
    for (uint32_t i = graph->n_edges; i-- > 0;)
        if (graph->edges[i].keys_in)
            graph->edges[i].keys_in->first = &graph->edges[i];
    return graph;
}

uint64_t graph_neighbours(const struct join_graph *graph, uint64_t set)
{
    uint64_t all = 0;
    for (uint64_t rest = set; rest; rest &= rest - 1)
        all |= graph->neighbours[first_of(rest)];
    return all & ~set;
}

/* Grows from one member, by equalities that were written while there are any. */
static double class_share(const struct join_graph *graph, const struct key_class *c, uint64_t set)
{
    const struct edge *end = graph->edges + graph->n_edges;
    uint64_t reached = set & -set;
    double share = 1;
    while (reached != set) {
        uint64_t before = reached;
        for (const struct edge *e = graph->edges; e < end; e++) {
            if (e->keys_in != c || (e->units & ~set) || !(e->units & reached) ||
                !(e->units & ~reached))
                continue;
            share *= e->share;
            reached |= e->units;
        }
        if (reached != before)
            continue;
        uint32_t next = narrowest(c, set & ~reached);
        share /= fmax(c->members[narrowest(c, reached)].distinct, c->members[next].distinct);
        reached |= (uint64_t)1 << next;
    }
    return share;
}

double graph_rows(const struct join_graph *graph, uint64_t set)
{
    double ln = 0; /* sixty tables' rows multiplied are no number */
    compute_tick(graph->n_edges / 8 + 1);
    for (uint64_t rest = set; rest; rest &= rest - 1)
        ln += log(graph->rows[first_of(rest)]);
    for (const struct edge *e = graph->edges; e < graph->edges + graph->n_edges; e++)
        if (!e->keys_in && !(e->units & ~set))
            ln += log(e->share);
    for (uint32_t i = 0; i < graph->n_classes; i++)
        ln += log(class_share(graph, graph->classes[i], graph->classes[i]->units & set));
    return ln > 0 ? exp(fmin(ln, 60)) : 1;
}

/* ---- terms ---- */

static bool has_both(uint64_t units, uint64_t l, uint64_t r)
{
    return (units & l) && (units & r);
}

/* The first written equality of the class between the two, else one that follows from others. */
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
