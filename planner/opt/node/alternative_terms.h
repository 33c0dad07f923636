/* alternative_terms.h: finds the keys by which a nested loop can search for a condition that has
 * alternatives (executor/op/join/join_alternatives.h).
 *
 * The condition is an IN, an `= ANY`, or an OR of those and of equalities. An arm of the OR may
 * have further conditions. An arm without an equality needs a condition on one side.
 */
#ifndef CAIRN_PLANNER_OPT_NODE_ALTERNATIVE_TERMS_H
#define CAIRN_PLANNER_OPT_NODE_ALTERNATIVE_TERMS_H

#include "planner/opt/node/opt.h"

struct alternative_keys {
    uint32_t count;
    struct expr *exprs[PLAN_JOIN_KEYS_MAX];
    struct plan_join_key keys[PLAN_JOIN_KEYS_MAX]; /* Their programs are not set. */
};

/* Returns the keys that `term` implies for the sides of `join`, or NULL if it has none. No error or
 * effect is lost if the join skips the pairs that share no key. */
struct alternative_keys *alternative_terms_read(struct planner *p, const struct pnode *join,
                                                struct expr *term);

#endif
