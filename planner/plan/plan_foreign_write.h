/* plan_foreign_write.h: what a FIRE operator needs to write to a foreign table. */
#ifndef CAIRN_PLANNER_PLAN_PLAN_FOREIGN_WRITE_H
#define CAIRN_PLANNER_PLAN_PLAN_FOREIGN_WRITE_H

#include "planner/plan/plan.h"

/* Without a `statement`, the operator's child and output are those of plan_insert or plan_modify.
 * With one, the child gives a single row of its parameters. */
struct plan_foreign_write {
    uint32_t role; /* The role whose user mapping applies, or 0 for the current user. */
    bool ignores_conflicts;
    plan_off statement; /* A whole UPDATE or DELETE in the wrapper's language, or 0. */
    /* The positions in the full row that are sent, and those that are read back. */
    struct plan_list assigned, returned;
};

#endif
