/* object_name.h: generates the names of objects that the user has not named. */
#ifndef CAIRN_PLANNER_CATALOG_OBJECT_NAME_H
#define CAIRN_PLANNER_CATALOG_OBJECT_NAME_H

#include "base/arena.h"

/* Returns "a_b_label". As in PostgreSQL, the longer of `a` and `b` is shortened until the name
 * fits. `b` and `label` may be NULL. */
const char *object_name_make(struct arena *arena, const char *a, const char *b, const char *label);

#endif
