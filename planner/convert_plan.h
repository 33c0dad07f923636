/* convert_plan.h: builds the plan that converts the rows of a table to its next definition, for a
 * rewrite. executor/write/convert.h runs it. */
#ifndef CAIRN_PLANNER_CONVERT_PLAN_H
#define CAIRN_PLANNER_CONVERT_PLAN_H

#include "planner/planner.h"

struct conversion {
    const struct cat_object *source, *target;
    /* For each of the target's columns, the SQL of its value over a source row. An empty text
     * stands for the generation expression or else for a cast. With NULL, an old column keeps its
     * value, and a new one gets the value that old rows would read. */
    const char **values;
    bool is_bound; /* The values are bound text (catalog.h). */
};

/* Returns whether the column of the target always equals that of the source. */
bool conversion_keeps_column(const struct conversion *c, int32_t attnum);
/* Returns whether the target's key consists of values of the source row. */
bool conversion_keeps_key(const struct conversion *c);
/* Returns whether a constraint of the target is a check that the conversion evaluates. */
bool conversion_needs_check(const struct conversion *c, const struct cat_constraint *check);

/* Replaces the values with bound text, so that every later plan uses the same objects and
 * constants. Fails with feature_not_supported (0A000) if a value has no such form. */
MUST_CHECK int conversion_bind(struct conversion *c, const struct planner_options *options,
                               struct arena *arena, struct err *err);

/* Builds a PLAN_FILL_CONVERTED plan whose source supplies full rows of c->source, each followed by
 * its key. With `only_key`, the columns outside the target's key are null. Fails if a value cannot
 * be bound or assigned. */
MUST_CHECK int plan_conversion(const struct conversion *c, bool only_key,
                               const struct planner_options *options, struct arena *arena,
                               struct plan *out, struct err *err);

#endif
