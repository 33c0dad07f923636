/* scoped_option.h: options that are stored with a relation but describe a part of it.
 *
 * They have the form "scope.name=value" and exist since cluster version 13. They are not among the
 * relation's own reloptions. */
#ifndef CAIRN_PLANNER_CATALOG_SCOPED_OPTION_H
#define CAIRN_PLANNER_CATALOG_SCOPED_OPTION_H

#include <string.h>

#define SCOPE_TOAST "toast."
/* The name is the number of an index column, and the value is its statistics target. */
#define SCOPE_STATISTICS "statistics."

/* Returns the rest of `option` if it starts with `scope`, and otherwise NULL. */
static inline const char *scoped_option_in(const char *option, const char *scope)
{
    return strncmp(option, scope, strlen(scope)) == 0 ? option + strlen(scope) : NULL;
}

#endif
