/* range_terms.h: finds the inequalities by which a join or a subquery cache can search its rows
 * (executor/op/join/join_range.h), as in `at >= start AND at < stop` or in a test for overlap. A
 * nested loop needs two, a condition on bounding boxes (box_terms.h), or one with alternatives
 * (alternative_terms.h). Beside a key, one inequality suffices. */
#ifndef CAIRN_PLANNER_OPT_NODE_RANGE_TERMS_H
#define CAIRN_PLANNER_OPT_NODE_RANGE_TERMS_H

#include "planner/opt/node/opt.h"

/* The first term limits a value of the right side from above, and the second from below. One of
 * them may be NULL. */
struct range_join {
    struct expr *terms[2];
    struct expr *operands[2][2]; /* For each term, its operand from each side (join_side.h). */
    uint32_t types[2];           /* For each term, the type in which it compares, or 0. */
    bool is_strict[2];
    /* The only term is one on boxes. operands[0] has its shapes, and operands[1] has its distance
     * on the side that can compute it. */
    bool is_by_boxes;
    struct alternative_keys *alternatives; /* If it is set, it belongs to the only term. */
};

/* Returns false if the node is of another kind or has no such terms. */
bool range_join_find(struct planner *p, const struct pnode *join, struct range_join *out);
/* Works like node_price for a hash join or a nested loop, and allows for its bounds. */
void range_join_price(struct planner *p, struct pnode *join);

#endif
