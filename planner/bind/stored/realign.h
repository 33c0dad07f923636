/* realign.h: keeps the meaning of stored texts when the fields of a row type change.
 *
 * Parts of stored text depend on the positions of fields. In f() x (p, q) and (a JOIN b) j (p,
 * q), the names apply by position, so the list gains or loses a name. A star after a rule's OLD or
 * NEW, or after a routine's parameter, is replaced with the fields that it has meant so far. A
 * rule's RETURNING list loses the entry of a dropped column. For renames, see field_rename.h.
 *
 * The catalog in `options` must still have the old row type.
 */
#ifndef CAIRN_PLANNER_BIND_STORED_REALIGN_H
#define CAIRN_PLANNER_BIND_STORED_REALIGN_H

#include "planner/bind/planner_options.h"

/* Sets *out to an adjusted copy of `user`, or to NULL if the new version of a relation, `changed`,
 * does not affect it. Fails with dependent_objects_still_exist (2BP01) if it uses a dropped field
 * through such a list. */
int realign_object(const struct planner_options *options, const struct cat_object *user,
                   const struct cat_object *changed, struct arena *arena, struct cat_object **out,
                   struct err *err) MUST_CHECK;
/* Returns whether `user` uses a column of the relation `oid` through such a list. */
bool realign_uses_column(const struct planner_options *options, const struct cat_object *user,
                         uint32_t oid, int32_t attnum, struct arena *arena);

#endif
