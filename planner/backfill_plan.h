/* backfill_plan.h: builds the plan that copies a table's existing rows into new physical tables,
 * for example to build an index or to rewrite the table (struct plan_fill). */
#ifndef CAIRN_PLANNER_BACKFILL_PLAN_H
#define CAIRN_PLANNER_BACKFILL_PLAN_H

#include "planner/planner.h"

struct fill_request {
    /* The table as it will be afterwards. The catalog view may still have the old definition. */
    const struct cat_object *table;
    /* The index to fill, or NULL to fill the table and all its indexes. */
    const struct cat_index *index;
    bool has_row_ids; /* Whether the input rows include row IDs. */
    bool shared;
    /* Only check the index's constraint. The input then consists of keys instead of rows. */
    bool only_checks;
    /* If not NULL, the plan only describes the check of this foreign key of the table. */
    const struct cat_constraint *foreign_key;
};

/* Builds the backfill plan in `out`. The child of its root is a PLAN_OP_SOURCE that supplies all
 * columns of each row. Returns 0 or an error code. */
int plan_fill(const struct fill_request *wish, const struct planner_options *options,
              struct arena *arena, struct plan *out, struct err *err) MUST_CHECK;

#endif
