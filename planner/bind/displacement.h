/* displacement.h: decides whether a user's function may take the place of a newer built-in one.
 *
 * The functions of PostgreSQL 16 and later rank below users' functions, so that they change the
 * meaning of no existing statement (builtin_version.h). That must not let a role run its code with
 * more rights. A user's function therefore keeps its rank only in these cases:
 *
 * - The current user has no more rights than the function's owner.
 * - The call is in a routine whose owner has no more rights. That code is running already, and an
 *   index may rely on its giving every caller the same result.
 * - The search path lists the function's schema before pg_catalog.
 *
 * Plans are cached for one role and catalog version, and stored text records what was chosen.
 */
#ifndef CAIRN_PLANNER_BIND_DISPLACEMENT_H
#define CAIRN_PLANNER_BIND_DISPLACEMENT_H

#include "planner/bind/binder.h"

/* Returns true if a routine, or a range type with its constructors, keeps its rank. */
bool displacement_is_allowed(const struct binder *b, const struct cat_object *obj);
/* Returns true if the search path has a routine or range type of this name that loses its rank. */
bool displacement_is_refused(struct binder *b, const char *name);

#endif
