/* gc_plan.h: derives a group's garbage collection threshold and its gaps from the reports of the
 * nodes and from its holds (transactions.md, R28 and R33). */
#ifndef CAIRN_STORAGE_TXN_RECOVERY_GC_PLAN_H
#define CAIRN_STORAGE_TXN_RECOVERY_GC_PLAN_H

#include "storage/txn/group/txn_group.h"

/* Returns the oldest timestamp that anything may read. Appends the gaps for a TXN_GC entry
 * (txn_gaps.h) only if they can free space, so that an idle group logs nothing. */
hlc_time gc_plan_make(struct txn_group *g, struct buf *gaps);

#endif
