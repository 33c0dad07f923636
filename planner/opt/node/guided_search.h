/* guided_search.h: records the steps of a plan, and steers a search to recorded steps
 * (planner/cost/plan_guide.h). */
#ifndef CAIRN_PLANNER_OPT_NODE_GUIDED_SEARCH_H
#define CAIRN_PLANNER_OPT_NODE_GUIDED_SEARCH_H

#include "planner/opt/node/opt.h"

/* Adds the steps of a finished plan or subplan to the judge's choice. */
void guided_search_record(const struct planner *p, const struct pnode *root);
/* Returns a prohibitive cost if the search has a guide that lacks the topmost step of `n`. */
double guided_search_penalty(const struct planner *p, const struct pnode *n);
/* Returns the sum of such costs for all steps in the plan of `n`. */
double guided_search_tree_penalty(const struct planner *p, const struct pnode *n);

#endif
