/* join_partitions.h: favors joins that read only the regions of their rows.
 *
 * A hash join reads all partitions of its inputs, and so needs all their regions. A nested loop on
 * the partition key reads only those that its outer rows select. It may need a distant round
 * trip for each row, so it is favored only for a few rows.
 */
#ifndef CAIRN_PLANNER_OPT_JOIN_PARTITIONS_H
#define CAIRN_PLANNER_OPT_JOIN_PARTITIONS_H

#include "planner/opt/join_int.h"

/* Returns the penalty (unit.risk) for the ordinary plan of `rel`, which may be NULL. It is 0 unless
 * that plan always reads partitions in several tablespaces. */
double join_partitions_penalty(const struct rel *rel);
/* Returns whether `inner` has a penalty, which a nested loop over the rows of `outer` avoids. */
bool join_partitions_are_selected(const struct planner *p, const struct unit *outer,
                                  const struct unit *inner, const struct join_request *ask);

#endif
