/* range_terms.h: finds the two inequalities by which a nested loop can search its right side
 * (executor/op/join_range.h), as in `at >= start AND at < stop` or in a test for overlap. A
 * condition on bounding boxes (box_terms.h) can take their place. */
#ifndef CAIRN_PLANNER_OPT_NODE_RANGE_TERMS_H
#define CAIRN_PLANNER_OPT_NODE_RANGE_TERMS_H

#include "planner/opt/node/opt.h"

/* The first term limits a value of the right side from above, and the second from below. */
struct range_join {
    struct expr *terms[2];
    struct expr *operands[2][2]; /* For each term, its operand from each child. */
    /* The only term is one on boxes. operands[0] has its shapes, and operands[1] has its distance
     * on the side that can compute it. */
    bool is_by_boxes;
};

/* Returns false if the node is no nested loop or has no such terms. */
bool range_join_find(struct planner *p, const struct pnode *join, struct range_join *out);

#endif
