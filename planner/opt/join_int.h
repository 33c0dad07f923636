/* join_int.h: declarations shared by the files that turn a FROM clause into joins.
 *
 * A unit is a join input: one relation, or several that are already joined. A group is a set of
 * units that may be joined in any order. A term is one conjunct of a condition.
 *
 *     join.c          splits FROM into groups
 *     join_graph.c    the join graph of a group, and row estimates for sets of units
 *     join_order.c    the search for the join order
 *     join_terms.c    the hash keys and other conditions of a join
 *     join_method.c   the methods for joining two units
 *     join_filter.c   the effect of a hash join's key filter on its probe side
 */
#ifndef CAIRN_PLANNER_OPT_JOIN_INT_H
#define CAIRN_PLANNER_OPT_JOIN_INT_H

#include "planner/opt/node/estimate.h"

/* DP_MAX is the largest number of join inputs (units) that are ordered by dynamic programming.
 * SEARCH_MAX is the largest number for which any join order search is done. */
enum { DP_MAX = 10, SEARCH_MAX = 60 };

/* The type and conditions of a join between two join inputs (struct unit). */
struct join_request {
    struct expr **terms; /* The join conditions. They read only the two inputs of the join. */
    uint32_t n_terms;
    uint8_t type; /* enum plan_join_type */
    bool null_aware;
    double rows; /* The number of rows that the join returns, or 0 if it must be estimated. */
    struct join_ranking *ranking; /* Receives each plan that is considered. It may be NULL. */
};

struct unit {
    struct pnode *node;
    struct relset rels;
    /* A bitmap of the original join inputs that have been joined to form this one, by their
     * positions in struct group. */
    uint64_t members;
    /* The set of tables that identifies this join input in row count hints (row_hints.h). */
    uint64_t set;
    /* The base table, if this input can be the inner side of a lookup join. Otherwise NULL. */
    struct rel *rel;
    /* The input's relation, if it allows no lookup join but can be planned again with the values of
     * an outer row as parameters (parameterized_path.h). Otherwise NULL. */
    struct rel *again;
    /* The input's join tree, if it can be planned again with parameters. Otherwise NULL. */
    struct join_node *tree;
    struct expr **terms; /* The conditions that apply only to `rel`, `again` or `tree`. */
    uint32_t n_terms;
    /* The head of the list of its parameterized plans during a join order search, or NULL. */
    struct inner_plan **inner_plans;
    /* The input's lateral references. It must be joined after the relations that they read. */
    struct query_param *params;
    uint32_t n_params;
    bool leads; /* Whether the rows come in the order of the query's ORDER BY ... LIMIT. */
    /* For the right side of a semi-join or anti-join, whether its top plan node is a filter with
     * subqueries. The join may then evaluate that filter itself, on matching rows only. */
    bool can_defer_subqueries;
    double excess; /* The upper bound on the row count is (1 + excess) times the estimate. */
    double risk; /* A penalty in microseconds that is added to the cost when plans are compared. */
    double unread; /* The fraction of the rows that will not be read because of a LIMIT. */
    /* The join's type and conditions if this input is the right side of a semi-join or anti-join,
     * and otherwise NULL. The input can then be joined only in this way, and only to an input that
     * contains the relations in `needs`. */
    const struct join_request *tests;
    struct relset needs;
};

/* Returns the value by which plans are compared: cost plus risk, less the work that a LIMIT saves.
 */
static inline double unit_score(const struct unit *u)
{
    double all = u->node->cost + u->risk;
    return all - (all - u->node->startup) * u->unread;
}

struct group {
    struct unit *units;
    uint32_t n_units;
    struct expr **terms;
    uint32_t n_terms, cap_terms;
    /* The relations that each term reads. Set before the join order search starts. */
    struct relset *reads;
    struct join_graph *graph;     /* NULL if the join order is fixed. */
    struct join_learned *learned; /* The corrections for `graph` (join_learned.h), or NULL. */
    struct join_ranking *ranking; /* The plans for the whole group (join_ranking.h), or NULL. */
};

/* ---- factor.c ---- */

/* Appends the conjuncts of the condition `e`, which may be NULL, to a list, in the forms that joins
 * and indexes can use. */
void add_conjuncts(struct planner *p, struct expr *e, struct expr ***terms, uint32_t *n,
                   uint32_t *cap);

/* ---- join.c ---- */

/* A subquery in FROM as it was planned with the conditions `terms`. */
struct planned_subquery {
    struct unit unit;
    struct expr **terms;
    uint32_t n_terms;
};

/* Plans `j`, filtered by `terms`, as one input of a join. Returns 0 or an error code. */
int plan_join_input(struct planner *p, struct join_node *j, struct expr **terms, uint32_t n_terms,
                    struct unit *out, struct err *err) MUST_CHECK;

/* ---- join_terms.c ---- */

struct join_terms {
    struct expr **hash_left, **hash_right;
    uint32_t n_hash;
    struct expr **rest;
    uint32_t n_rest;
    /* The estimated number of rows that the join returns, which is the same for all methods. */
    double rows;
};

/* Divides `terms` into the hash keys of a join between `left` and `right`, and the rest. */
void classify_terms(struct planner *p, struct expr **terms, uint32_t n, const struct relset *left,
                    const struct relset *right, struct join_terms *out);
/* Returns the estimated row count of a join of the given type between `l` and `r`. */
double unit_rows(struct planner *p, const struct unit *l, const struct unit *r,
                 const struct join_terms *t, uint8_t type);
/* Returns whether `e` reads no relations other than those in `of`. */
bool reads_only(const struct expr *e, const struct relset *of);
/* Returns whether `term` is an equality with one side from `left` and the other from `right`. If
 * so, sets *l and *r to the two sides, coerced to a common type. */
bool as_hash_key(struct planner *p, struct expr *term, const struct relset *left,
                 const struct relset *right, struct expr **l, struct expr **r);
/* Returns the fraction of the rows of `left` that a semi-join or anti-join with `right` keeps. */
double semi_join_selectivity(struct planner *p, const struct unit *left, const struct unit *right);

/* ---- join_method.c ---- */

/* Returns whether the join input `u` reads columns of other inputs. */
bool is_lateral(const struct unit *u);
/* Returns the fraction of the work of plan `n` that a LIMIT saves. It is at most p->unread, the
 * fraction of the query's rows that the LIMIT leaves unread. */
double share_unread(const struct planner *p, const struct pnode *n);
/* Costs the methods for joining `l` and `r` and stores the best one in *out. Returns 0 or an error
 * code. */
int join_units(struct planner *p, const struct unit *l, const struct unit *r,
               const struct join_request *ask, struct unit *out, struct err *err) MUST_CHECK;

/* ---- join_filter.c ---- */

/* Returns `probe` with its row estimates and cost reduced by the most selective key filter of the
 * join. `probe` must be the left side of a hash join that drops rows without a match. */
struct pnode *filter_by_keys(struct planner *p, struct pnode *probe, const struct join_size *size,
                             double rows_joined);

/* ---- join_graph.c: a set of units is a bitmap of their original positions in the group ---- */

struct join_graph *graph_build(struct planner *p, const struct group *g);
double graph_rows(const struct join_graph *graph, uint64_t set);
/* Returns the logarithm of the rows, which is negative if less than one row is expected. */
double graph_log_rows(const struct join_graph *graph, uint64_t set);
uint64_t graph_neighbors(const struct join_graph *graph, uint64_t set);
/* Sets *out to the conditions that join the inputs `l` and `r`, and returns their number. Most
 * pairs of inputs have none, and nothing is allocated for them. */
uint32_t terms_between(struct planner *p, const struct group *g, const struct unit *l,
                       const struct unit *r, struct expr ***out);

/* ---- join_order.c ---- */

/* Chooses the order in which to join the inputs of `g`, and stores the joined result in *out.
 * Returns 0 or an error code. */
int order_group(struct planner *p, struct group *g, struct unit *out, struct err *err) MUST_CHECK;

#endif
