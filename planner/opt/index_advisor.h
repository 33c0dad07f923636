/* index_advisor.h: proposes indexes that might help a statement, and plans with a hypothetical
 * index.
 *
 * If planner_options.advice is set, the planner records candidate indexes on the columns by which
 * its plan filters, joins or sorts rows. If `assumed` is also set, the planner instead plans as if
 * that index existed. Such a plan must not be executed.
 */
#ifndef CAIRN_PLANNER_OPT_INDEX_ADVISOR_H
#define CAIRN_PLANNER_OPT_INDEX_ADVISOR_H

#include "planner/catalog/catalog.h"

enum { ADVICE_KEYS_MAX = 4, ADVICE_MAX = 32 };

struct assumed_index {
    const struct cat_object *table;
    uint32_t n_keys;
    int32_t attnums[ADVICE_KEYS_MAX];
};

struct advice {
    /* The hypothetical index, or NULL to collect candidates. */
    const struct assumed_index *assumed;
    uint32_t n_candidates;
    struct assumed_index candidates[ADVICE_MAX];
};

struct planner;
struct pnode;
/* These two functions are internal to the planner. advice_assume adds the hypothetical index before
 * the plan search, and advice_collect gathers candidates from the finished plan. */
void advice_assume(struct planner *p);
void advice_collect(struct planner *p, const struct pnode *root);
/* Returns a partition or child of `parent`, with the hypothetical index if it would have it. */
const struct cat_object *advice_assume_partition(struct planner *p, const struct cat_object *parent,
                                                 const struct cat_object *partition);

#endif
