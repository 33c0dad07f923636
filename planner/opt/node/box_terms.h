/* box_terms.h: recognizes the calls that say something about the bounding boxes of two shapes, and
 * estimates their selectivity. An extension lists these functions in its struct grid_space. */
#ifndef CAIRN_PLANNER_OPT_NODE_BOX_TERMS_H
#define CAIRN_PLANNER_OPT_NODE_BOX_TERMS_H

#include "planner/opt/node/opt.h"
#include "types/index/grid.h"

struct column_facts;

/* A condition that is not true if the boxes of its shapes are more than `distance` apart. */
struct box_term {
    const struct grid_space *space;
    struct expr *shapes[2];
    struct expr *distance; /* It is NULL if the boxes must meet. */
};

/* Returns false if `term` is no such condition. */
bool box_term_read(const struct expr *term, struct box_term *out);
/* Returns the space of the shapes if `e` is their distance, and otherwise NULL. */
const struct grid_space *box_term_space_of_distance(const struct expr *e);
/* Returns the fraction of rows, or of pairs of rows, that pass. `facts` describes each shape, and
 * has no `rel` unless that is a column. `given` is the distance if it is known, or else NULL. */
double box_term_share(struct planner *p, const struct box_term *term,
                      const struct column_facts *facts, const struct datum *given);

#endif
