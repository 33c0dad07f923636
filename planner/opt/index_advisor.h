/* index_advisor.h: indexes that a statement might like, and planning as if one of them existed.
 *
 * With planner_options.advice the planner notes candidates: columns that its plan filters, joins or
 * sorts rows by. With `assumed` it plans with that index besides; such a plan must not be run.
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
    const struct assumed_index *assumed; /* NULL: candidates are wanted */
    uint32_t n_candidates;
    struct assumed_index candidates[ADVICE_MAX];
};

struct planner;
struct pnode;
/* The planner's own: before the search, and with what it has found. */
void advice_assume(struct planner *p);
void advice_collect(struct planner *p, const struct pnode *root);

#endif
