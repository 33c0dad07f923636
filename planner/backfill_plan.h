/* backfill_plan.h: the plan that gives new storages the rows a table has (struct plan_fill). */
#ifndef CAIRN_PLANNER_BACKFILL_PLAN_H
#define CAIRN_PLANNER_BACKFILL_PLAN_H

#include "planner/planner.h"

struct fill_wish {
    const struct cat_object *table; /* as it is going to be; the view need not have it so */
    const struct cat_index *index;  /* NULL: the table and all its indexes */
    bool has_row_ids;               /* the rows that come */
    bool shared;
    bool only_checks; /* the index's constraint; not rows come, but their keys */
};

/* The root's child is PLAN_OP_SOURCE, with the columns of the full row. */
int plan_fill(const struct fill_wish *wish, const struct planner_options *options,
              struct arena *arena, struct plan *out, struct err *err) MUST_CHECK;

#endif
