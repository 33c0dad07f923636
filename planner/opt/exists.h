/* exists.h: beside exists_as_set of opt.h. */
#ifndef CAIRN_PLANNER_OPT_EXISTS_H
#define CAIRN_PLANNER_OPT_EXISTS_H

#include "planner/opt/opt.h"

/* Must the rows whose keys are in its set ask the EXISTS all the same? */
bool exists_says_more(struct planner *p, const struct sub_link *link);

#endif
