/* access_intersection.c: intersects the keys from several indexes, like PostgreSQL's BitmapAnd.
 *
 * Reading an index entry costs far less than fetching its row. The search starts with the smallest
 * set of keys, and adds each further set that saves more than it costs. Hash semi-joins intersect
 * the sets. All conditions are evaluated again on the fetched rows.
 */
#include <math.h>

#include "base/config/optimization.h"
#include "planner/opt/access/access_int.h"

enum { SETS_MAX = 8 };

/* A further index must lower the cost to this share, because conditions are often correlated. */
#define COST_SHARE_MAX 0.6
/* The cost in microseconds of starting a search of an inverted index, and of reading an entry. */
#define COST_SEARCH 50
#define COST_SEARCH_ENTRY 0.05

struct key_set {
    struct pnode *keys;
    bool *applied; /* For each term, whether it narrows the set. */
};

struct key_sets {
    uint32_t count;
    struct key_set items[SETS_MAX + 1]; /* The smallest sets, in ascending order. */
};

static void add_set(struct key_sets *sets, struct key_set set)
{
    uint32_t at = sets->count;
    for (; at && sets->items[at - 1].keys->rows > set.keys->rows; at--)
        sets->items[at] = sets->items[at - 1];
    sets->items[at] = set;
    sets->count += sets->count < SETS_MAX;
}

static void find_sets(struct planner *p, const struct search *s, const struct key_scans *by_keys,
                      struct key_sets *out)
{
    const struct cat_relation *r = s->rel->object->relation;
    for (uint32_t i = 0; i < r->n_indexes; i++) {
        struct key_set set = {.applied = arena_array(p->arena, bool, s->n_terms)};
        if (!r->indexes[i].primary &&
            (set.keys = plan_index_keys(p, s, &r->indexes[i], s->n_terms, set.applied)))
            add_set(out, set);
    }
    for (uint32_t t = 0; by_keys->unions && t < s->n_terms; t++) {
        if (!by_keys->unions[t])
            continue;
        struct key_set set = {by_keys->unions[t], arena_array(p->arena, bool, s->n_terms)};
        set.applied[t] = true;
        add_set(out, set);
    }
}

static double applied_share(struct planner *p, const struct search *s, const bool *applied)
{
    struct expr **terms = arena_array(p->arena, struct expr *, s->n_terms);
    uint32_t count = 0;
    for (uint32_t t = 0; t < s->n_terms; t++)
        if (applied[t])
            terms[count++] = s->terms[t];
    return fmax(terms_selectivity(p, terms, count), 1 / rel_known(p, s->rel)->rows);
}

/* Returns a set without `keys` if `large` applies no further term. */
static struct key_set intersect(struct planner *p, const struct search *s, struct key_set small,
                                struct key_set large)
{
    struct key_set both = {.applied = arena_array(p->arena, bool, s->n_terms)};
    bool is_narrower = false;
    for (uint32_t t = 0; t < s->n_terms; t++) {
        both.applied[t] = small.applied[t] || large.applied[t];
        is_narrower |= both.applied[t] != small.applied[t];
    }
    if (!is_narrower)
        return both;
    struct pnode *n = both.keys = node_new(p, PLAN_OP_HASH_JOIN, large.keys, small.keys);
    n->join_type = PLAN_JOIN_SEMI;
    n->left_keys = large.keys->outs;
    n->right_keys = small.keys->outs;
    n->n_keys = n->n_outs;
    n->rows = fmax(small.keys->rows * applied_share(p, s, both.applied) /
                       applied_share(p, s, small.applied),
                   1);
    node_price(p, n);
    return both;
}

static struct pnode *add_search(struct planner *p, const struct search *s,
                                const struct psearch *search, struct key_set set)
{
    struct psearch *narrowing = arena_memdup(p->arena, search, sizeof *search);
    narrowing->narrows_child = true;
    struct pnode *n = make_key_scan(p, s, narrowing, set.keys, set.applied, NULL);
    double entries = rel_known(p, s->rel)->rows * search->share + set.keys->rows;
    n->cost += COST_SEARCH + entries * COST_SEARCH_ENTRY;
    return n;
}

static bool is_better(const struct pnode *n, const struct pnode *best)
{
    return OPTIMIZATION_CHOOSES(index_intersection, n->cost < best->cost * COST_SHARE_MAX);
}

struct pnode *plan_index_intersection(struct planner *p, const struct search *s,
                                      const struct key_scans *by_keys)
{
    struct key_sets sets = {0};
    find_sets(p, s, by_keys, &sets);
    if (sets.count < (by_keys->search ? 1 : 2))
        return NULL;
    struct key_set chosen = sets.items[0];
    struct pnode *single = make_key_scan(p, s, NULL, chosen.keys, chosen.applied, NULL);
    struct pnode *best = single;
    for (uint32_t i = 1; i < sets.count; i++) {
        struct key_set both = intersect(p, s, chosen, sets.items[i]);
        struct pnode *n =
            both.keys ? make_key_scan(p, s, NULL, both.keys, both.applied, NULL) : NULL;
        if (n && is_better(n, best)) {
            chosen = both;
            best = n;
        }
    }
    struct pnode *searched = by_keys->search ? add_search(p, s, by_keys->search, chosen) : NULL;
    if (searched && is_better(searched, best))
        return searched;
    return best == single ? NULL : best;
}
