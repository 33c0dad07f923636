/* access_int.h: what the files that find the way to one relation's rows share.
 *
 *     access_term.c   conditions read as bounds of columns and expressions
 *     access_value.c  their values, in the types of those
 *     access.c        spans of the table and of ordered indexes; the choice
 *     access_keys.c   inverted indexes, and OR over several indexes
 *     access_system.c scans of system tables
 *     access_index.c  what an index's definition means for a query; partial indexes
 */
#ifndef CAIRN_PLANNER_OPT_ACCESS_ACCESS_INT_H
#define CAIRN_PLANNER_OPT_ACCESS_ACCESS_INT_H

#include "planner/bind/bind_index.h"
#include "planner/opt/node/access_term.h"
#include "planner/opt/node/opt.h"
#include "types/expr/imply.h"

/* ---- access_index.c ---- */

/* Its keys and predicate over rel; NULL: they cannot be had, and the index is not read. */
const struct bound_index *index_trees(struct planner *p, const struct rel *rel,
                                      const struct cat_index *x);
/* May it be read by this statement, and has it all rows for which the terms are true? */
bool index_serves(struct planner *p, const struct rel *rel, const struct cat_index *x,
                  struct expr *const *terms, uint32_t n_terms);
/* The share of the table's rows that have an entry, beyond what the terms `said` say. */
double index_share(struct planner *p, const struct rel *rel, const struct cat_index *x,
                   struct expr *const *said, uint32_t n_said);
/* For a partial index that would serve if parameters had certain values: the condition on them.
 * NULL = there is none. */
struct expr *index_guard(struct planner *p, const struct search *s, const struct cat_index *x);
/* The rows of `when` if the guard is true, else those of `otherwise`. */
struct pnode *node_either(struct planner *p, const struct search *s, struct expr *guard,
                          struct pnode *when, struct pnode *otherwise);

/* ---- access.c ---- */

/* Outs and ids: the used columns of the table; there is room for the keys of an index. */
void choose_table_columns(struct planner *p, struct pnode *n, struct rel *rel);
/* The cheapest scan of spans that gives the key's columns of at least the rows for which the terms
 * are true; NULL: no index is bounded by the first n_own of them. */
struct pnode *plan_row_keys(struct planner *p, struct rel *rel, struct expr **terms,
                            uint32_t n_terms, uint32_t n_own);

/* ---- access_system.c ---- */

struct pnode *plan_system_scan(struct planner *p, struct rel *rel, struct expr **terms,
                               uint32_t n_terms);

/* ---- access_keys.c ---- */

/* struct plan_search before emission. */
struct psearch {
    uint8_t kind; /* enum plan_search_kind */
    uint32_t n_parts;
    struct psearch **parts;
    const struct cat_index *index;
    uint32_t key;
    const char *oper;
    struct expr *subject, *operand;
    bool each;
    double share; /* of the table's rows */
};

struct key_scans {
    uint32_t n;
    struct pnode **nodes; /* each gives the rows for which all terms are true */
    double row_cost;      /* of asking one row what these ask an index */
};
void plan_key_scans(struct planner *p, const struct search *s, struct key_scans *out);

#endif
