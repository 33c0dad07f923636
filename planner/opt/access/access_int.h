/* access_int.h: declarations shared by the files that choose the access path for one relation.
 *
 * A term is one conjunct of a condition, and a span is a range of index keys.
 *
 *     ../node/access_term.c    interprets terms as bounds on columns and expressions
 *     ../node/access_value.c   converts the values of bounds to the key's type
 *     access.c                 spans of the table and of ordered indexes; the final choice
 *     access_keys.c            inverted indexes, and OR over several indexes
 *     access_intersection.c    AND over several indexes
 *     access_ordered.c         alternatives to an ordered scan under a LIMIT
 *     access_switch.c          a second plan for conditions with a switch
 *     access_tests.c           tests that the storage layer evaluates
 *     access_system.c          scans of system tables
 *     access_index.c           expression indexes and partial indexes
 */
#ifndef CAIRN_PLANNER_OPT_ACCESS_ACCESS_INT_H
#define CAIRN_PLANNER_OPT_ACCESS_ACCESS_INT_H

#include "planner/bind/bind_index.h"
#include "planner/opt/access/index_paths.h"
#include "planner/opt/node/access_term.h"
#include "planner/opt/node/opt.h"
#include "types/expr/imply.h"

/* ---- access_index.c ---- */

/* Returns the key expressions and predicate of index `x`, bound to `rel`. Returns NULL if they
 * cannot be bound or depend on session settings. The index must then not be used. */
const struct bound_index *index_trees(struct planner *p, const struct rel *rel,
                                      const struct cat_index *x);
/* Returns whether this statement may read index `x`, and the index has an entry for every row that
 * satisfies `terms`. */
bool index_serves(struct planner *p, const struct rel *rel, const struct cat_index *x,
                  struct expr *const *terms, uint32_t n_terms);
/* Returns whether `term` is true for every row of `x`, which is a readable index or NULL. */
bool index_guarantees(const struct planner *p, const struct rel *rel, const struct cat_index *x,
                      const struct expr *term);
/* Returns the constant that the column has in every row of the readable index `x`, or NULL. */
struct expr *index_fixed_value(struct planner *p, struct rel *rel, const struct cat_index *x,
                               const struct rel_column *column);
/* Returns the fraction of the table's rows that have an entry in index `x`. Parts of the index
 * predicate that the conditions `said` already imply are not counted. */
double index_share(struct planner *p, const struct rel *rel, const struct cat_index *x,
                   struct expr *const *said, uint32_t n_said);
/* Returns the condition on the statement's parameters under which the partial index `x` is usable,
 * or NULL if there is no such condition. */
struct expr *index_guard(struct planner *p, const struct search *s, const struct cat_index *x);
/* Returns a node that outputs the rows of `when` if `guard` is true at run time, and those of
 * `otherwise` if it is not. */
struct pnode *node_either(struct planner *p, const struct search *s, struct expr *guard,
                          struct pnode *when, struct pnode *otherwise);

/* ---- access_choice.c ---- */

/* The best of the paths that have been offered for one relation. */
struct path_choice {
    struct pnode *best;
    double cost;
    uint32_t n_offered;
    double row_cost;      /* The cost per row of the terms that inverted indexes could answer. */
    struct pnode *unsure; /* The best index path whose bounds are known only at run time. */
    /* The best path that reads a part of an index to its end, which bounds its cost. */
    struct pnode *bounded;
    double bounded_cost;
};

/* Returns the best plan for the terms of `s`, in their given order. It fills in s->bounds. */
struct pnode *choose_path(struct planner *p, struct search *s);
/* Returns the cost of as many rows of `n` as the query takes, in the wanted order. */
double cost_in_order(struct planner *p, struct pnode *n, const struct expr_order *order,
                     uint32_t n_order);
/* Offers the path `n`, which tests `rows_asked` rows at choice->row_cost each. Returns true if it
 * is the best so far. */
bool offer_path(struct planner *p, const struct search *s, struct pnode *n, double rows_asked,
                struct path_choice *choice);
/* Returns whether the first rows for an outer row can be fetched for many outer rows at once
 * (emit/subquery_batch.h). That does not work through a projection. */
bool may_be_batched(const struct planner *p, const struct search *s);

/* ---- access.c ---- */

/* Offers the indexes that a key hint bounds (../key_hints.h). */
void offer_hinted_paths(struct planner *p, const struct search *plain, struct path_choice *choice);
/* Sets n->outs and n->ids to the columns of `rel` that the statement uses. The arrays have spare
 * room for the key columns of an index. */
void choose_table_columns(struct planner *p, struct pnode *n, struct rel *rel);
/* Returns the cheapest range scan that outputs the table's key for at least all rows that satisfy
 * `terms`. Returns NULL if the first `n_own` terms do not bound any index. */
struct pnode *plan_row_keys(struct planner *p, struct rel *rel, struct expr **terms,
                            uint32_t n_terms, uint32_t n_own);
/* Works like plan_row_keys for one index. Marks the terms that narrow the scan in `applied`. */
struct pnode *plan_index_keys(struct planner *p, const struct search *s, const struct cat_index *x,
                              uint32_t n_own, bool *applied);

/* ---- access_stable.c ---- */

/* Returns whether other statements may run between two rows of the plan. */
bool is_fetched_in_parts(const struct planner *p);
/* Returns the form in which a filter repeats `term`, which has already been used in an index. */
struct expr *freeze_index_condition(struct planner *p, struct expr *term);

/* ---- access_tests.c ---- */

/* Returns whether a bound's value may change with the session's settings, and fails only if its
 * term does. */
bool bound_reads_session(struct planner *p, const struct search *s, const struct bound *b);
/* Sets the tests of `scan`, and marks the terms that they replace in `consumed`. `has_all_columns`
 * says that the scan's own filter will get the other terms. */
void push_tests(struct planner *p, struct pnode *scan, const struct search *s, bool has_all_columns,
                bool *consumed);

/* ---- access_ordered.c ---- */

/* Returns whether `path` reads only a part of an index, without using its order. */
bool is_bounded_path(const struct pnode *path);
/* Returns whether the ordered scan `path` keeps so few rows that a plain scan may be cheaper. */
bool may_sort_instead(const struct planner *p, const struct pnode *path);
/* Returns `path`, which fetches rows by an index, or a copy that sorts the entries first. */
struct pnode *sort_index_entries(struct planner *p, const struct search *s, struct pnode *path);
/* Returns `best`, unless it is an ordered scan that may read far more than expected. It then
 * returns `bounded`, whose sorted rows cost `bounded_cost`, or a node that chooses at run time. */
struct pnode *limit_ordered_risk(struct planner *p, const struct search *s, struct pnode *best,
                                 struct pnode *bounded, double bounded_cost);

/* ---- access_switch.c ---- */

/* Returns `general`, which is the plan for `s`, or a node that chooses a cheaper plan at run time
 * if a switch in one of the terms is off. */
struct pnode *add_switch_plans(struct planner *p, const struct search *s, struct pnode *general);

/* ---- access_system.c ---- */

/* Returns a scan of the system table `rel` with `terms` as its filter. */
struct pnode *plan_system_scan(struct planner *p, struct rel *rel, struct expr **terms,
                               uint32_t n_terms);

/* ---- access_keys.c ---- */

/* The planner's form of struct plan_search, before the plan is emitted. */
struct psearch {
    enum plan_search_kind kind;
    uint32_t n_parts;
    struct psearch **parts;
    const struct cat_index *index;
    uint32_t key;
    const char *oper;
    struct expr *subject, *operand;
    struct expr *distance; /* It is NULL unless the boxes of two shapes may be apart. */
    bool each;
    bool narrows_child; /* plan_key_scan.intersects */
    double share;       /* The estimated fraction of the table's rows that the search finds. */
};

struct key_scans {
    uint32_t n;
    struct pnode **nodes; /* The candidate plans. Each returns the rows that satisfy all terms. */
    /* The cost of evaluating the index-searchable conditions directly on one row. */
    double row_cost;
    struct psearch *search; /* The search of inverted indexes for all terms, or NULL. */
    /* For each term, NULL or a node that outputs the table keys for an OR. May itself be NULL. */
    struct pnode **unions;
};
/* Builds the candidate plans that use inverted indexes, or a union of several indexes for an OR. */
void plan_key_scans(struct planner *p, const struct search *s, struct key_scans *out);
/* Builds a Key Set Scan with a filter above it. `search` or `child` may be NULL. `rechecked` is
 * NULL or marks the conditions that `search` covers. The scan evaluates them again on the rows
 * that the index finds, before all other conditions. `applied` marks those that narrow the keys. */
struct pnode *make_key_scan(struct planner *p, const struct search *s, struct psearch *search,
                            struct pnode *child, const bool *applied, const bool *rechecked);

/* ---- access_intersection.c ---- */

/* Returns a plan that intersects the keys from several indexes, or NULL if one index is better. */
struct pnode *plan_index_intersection(struct planner *p, const struct search *s,
                                      const struct key_scans *by_keys);

#endif
