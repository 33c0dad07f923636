/* sum_offsets.h: rewrites sum(x + c) as sum(x) + c * count(x), so that sums which differ only in
 * their constant share their work. It applies only if x + c cannot overflow. */
#ifndef CAIRN_PLANNER_OPT_SUM_OFFSETS_H
#define CAIRN_PLANNER_OPT_SUM_OFFSETS_H

#include "planner/opt/node/opt.h"

/* Rewrites the sums in the query's target list. */
MUST_CHECK int factor_sum_offsets(struct planner *p, struct query *q, struct err *err);

#endif
