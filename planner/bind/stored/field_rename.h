/* field_rename.h: makes a stored expression follow the renamed fields of a row type.
 *
 * Stored queries select fields by number. The expressions of tables, domains, triggers, statistics
 * objects, publications and parameter defaults select them by name.
 */
#ifndef CAIRN_PLANNER_BIND_STORED_FIELD_RENAME_H
#define CAIRN_PLANNER_BIND_STORED_FIELD_RENAME_H

#include "planner/bind/binder.h"

struct field_rename {
    struct binder *binder;         /* It reads stored text, and its catalog still has `old`. */
    const struct cat_object *user; /* The object that has the expression. */
    const struct cat_object *old;
    const struct cat_relation *new;
};

/* Returns whether `text` may select a renamed field. This does not use the binder. */
bool field_rename_may_affect(const struct field_rename *r, const char *text, struct arena *arena);
/* Replaces *text if it selects a renamed field. The result is in the binder's arena. */
int field_rename_apply(const struct field_rename *r, const char **text, struct err *err) MUST_CHECK;

#endif
