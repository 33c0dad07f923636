/* join_ranking.h: records the two best plans of a join order search for EXPLAIN (COST MODEL). It
 * does not influence the search. */
#ifndef CAIRN_PLANNER_OPT_JOIN_RANKING_H
#define CAIRN_PLANNER_OPT_JOIN_RANKING_H

#include "planner/opt/join_int.h"

/* Returns an empty ranking, or NULL if the planner's caller has not asked for one. */
struct join_ranking *join_ranking_create(struct planner *p);
void join_ranking_add(struct join_ranking *ranking, const struct unit *plan);
/* Describes `chosen` and its best alternative in cost_judge.joins, unless a more expensive group of
 * joins is described there. */
void join_ranking_report(struct planner *p, const struct join_ranking *ranking,
                         const struct unit *chosen);

#endif
