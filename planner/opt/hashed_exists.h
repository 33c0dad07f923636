/* hashed_exists.h: an EXISTS that many rows ask, as a set of keys. */
#ifndef CAIRN_PLANNER_OPT_HASHED_EXISTS_H
#define CAIRN_PLANNER_OPT_HASHED_EXISTS_H

#include "planner/opt/node/opt.h"

/* Do enough rows ask a subquery that is nothing but tables and conditions? */
bool may_answer_for_all(const struct planner *p, const struct query *q, double asked);
/* Microseconds for one of them, by its plan. */
double cost_of_asking(const struct pnode *each);

/* The set, and what is looked for in it; NULL: `asked` rows had better ask each for itself. */
struct sub_link *exists_as_set(struct planner *p, const struct sub_link *link, double asked,
                               struct expr ***tests);
/* Its value, of the set's. */
struct expr *exists_answer(struct planner *p, struct expr *in);
/* Must the rows whose keys are in its set ask the EXISTS all the same? */
bool exists_says_more(struct planner *p, const struct sub_link *link);

#endif
