/* join_int.h: what the files that turn FROM into joins share.
 *
 *     join.c          FROM cut into groups whose units may be joined in any order
 *     join_graph.c    what connects a group's units, and how many rows a set of them gives
 *     join_order.c    the search for the order
 *     join_method.c   the ways to join two units
 *     join_filter.c   what a hash join's key filter spares its probe side
 *     join_rerank.c   the best few orders before the trained model
 */
#ifndef CAIRN_PLANNER_OPT_JOIN_INT_H
#define CAIRN_PLANNER_OPT_JOIN_INT_H

#include "planner/opt/node/estimate.h"

/* Units of a group that are ordered by dynamic programming, and by any search. */
enum { DP_MAX = 10, SEARCH_MAX = 60 };

/* What two units are joined by. */
struct join_ask {
    struct expr **terms; /* all of them read only the two */
    uint32_t n_terms;
    uint8_t type; /* enum plan_join_type */
    bool null_aware;
    double rows;          /* that it gives; 0: to be estimated */
    struct rivals *other; /* gets every way that was priced; may be NULL */
};

struct unit {
    struct pnode *node;
    struct relset rels;
    uint64_t members;    /* the units of its group that it is made of */
    uint64_t set;        /* row_hints.h */
    struct rel *rel;     /* a base table that look-ups may reach; NULL otherwise */
    struct rel *again;   /* or one that may be planned for an outer row (parameterized_path.h) */
    struct expr **terms; /* that rel's own terms */
    uint32_t n_terms;
    struct query_param *params; /* lateral: must come after what they read */
    uint32_t n_params;
    bool leads; /* its rows come in the order that a LIMIT takes the first of */
    /* With `tests`: its top is a filter of subqueries, which the join may ask instead. */
    bool asks_last;
    double excess; /* the bound of its rows is 1 + excess times the estimate */
    double risk;   /* microseconds that count against it beside its cost */
    double unread; /* the share of its rows that a LIMIT will not ask for */
    /* The right side of a semi- or anti-join: joined by this alone, to whoever has `needs`. */
    const struct join_ask *tests;
    struct relset needs;
};

static inline double unit_score(const struct unit *u)
{
    double all = u->node->cost + u->risk;
    return all - (all - u->node->startup) * u->unread;
}

/* The best ways to all of a group's rows, best first. */
enum { RIVALS_MAX = 5 };
struct rivals {
    uint32_t n;
    struct unit units[RIVALS_MAX];
};

struct group {
    struct unit *units;
    uint32_t n_units;
    struct expr **terms;
    uint32_t n_terms, cap_terms;
    struct relset *reads;     /* of each term, from the search on */
    struct join_graph *graph; /* NULL: the order is given */
};

/* ---- join_method.c ---- */

bool reads_only(const struct expr *e, const struct relset *of);
bool is_lateral(const struct unit *u); /* does it read others' columns? */
/* l = r with one side from each input. Types are made equal. */
bool as_hash_key(struct planner *p, struct expr *term, const struct relset *left,
                 const struct relset *right, struct expr **l, struct expr **r);
/* The share of `left`'s rows that a semi- or anti-join with `right` keeps. */
double share_tested(struct planner *p, const struct unit *left, const struct unit *right);
/* What of planner.unread this plan will not compute. */
double share_unread(const struct planner *p, const struct pnode *n);
int join_units(struct planner *p, const struct unit *l, const struct unit *r,
               const struct join_ask *ask, struct unit *out, struct err *err) MUST_CHECK;

/* ---- join_filter.c ---- */

/* `probe`, the left side of a hash join that drops rows without a partner, with the rows and the
 * cost that the best of its keys' filters leaves. */
struct pnode *filter_by_keys(struct planner *p, struct pnode *probe, const struct join_size *size,
                             double rows_joined);

/* ---- join_graph.c; sets of units are bits, by their places in the group as it was ---- */

struct join_graph *graph_build(struct planner *p, const struct group *g);
double graph_rows(const struct join_graph *graph, uint64_t set);
uint64_t graph_neighbours(const struct join_graph *graph, uint64_t set);
/* The terms that join two units. Most pairs have none, and cost no memory. */
uint32_t terms_between(struct planner *p, const struct group *g, const struct unit *l,
                       const struct unit *r, struct expr ***out);

/* ---- join_rerank.c ---- */

bool wants_rivals(const struct planner *p);
/* *out: the best by the analytic model, then the one that is to run. */
void rerank(struct planner *p, const struct rivals *r, struct unit *out);

/* ---- join_order.c ---- */

int order_group(struct planner *p, struct group *g, struct unit *out, struct err *err) MUST_CHECK;

#endif
