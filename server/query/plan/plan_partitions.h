/* plan_partitions.h: finds out how a plan uses each of its partitions (transactions.md, R35). */
#ifndef CAIRN_SERVER_QUERY_PLAN_PLAN_PARTITIONS_H
#define CAIRN_SERVER_QUERY_PLAN_PLAN_PARTITIONS_H

#include "executor/exec.h"

/* Returns an enum kv_partition_use for each schema of the plan. A table and its indexes get the
 * same value. Returns NULL if the plan has no partitions, has rule actions, or is very deep. */
const uint8_t *plan_partitions_classify(const struct catalog_view *view, struct exec_plan *exec,
                                        struct arena *arena);

#endif
