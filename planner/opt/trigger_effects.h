/* trigger_effects.h: finds out from the body of a trigger function what it may do to a row. */
#ifndef CAIRN_PLANNER_OPT_TRIGGER_EFFECTS_H
#define CAIRN_PLANNER_OPT_TRIGGER_EFFECTS_H

#include "planner/catalog/routine.h"

/* Returns false if the row that the trigger function returns is certain to have the value of NEW or
 * of OLD in `column`. The body is parsed in `arena`. */
bool trigger_effects_may_set(const struct cat_object *function, const char *column,
                             struct arena *arena);

#endif
