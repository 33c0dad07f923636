/* scoped_option.h: options that are stored with a relation but describe a part of it.
 *
 * They have the form "scope.name=value". They are not among the
 * relation's own reloptions. */
#ifndef CAIRN_PLANNER_CATALOG_SCOPED_OPTION_H
#define CAIRN_PLANNER_CATALOG_SCOPED_OPTION_H

#include <string.h>

#include "planner/catalog/catalog.h"

#define SCOPE_TOAST "toast."
/* The name is the number of an index column, and the value is its statistics target. */
#define SCOPE_STATISTICS "statistics."

/* Returns the rest of `option` if it starts with `scope`, and otherwise NULL. */
static inline const char *scoped_option_in(const char *option, const char *scope)
{
    return strncmp(option, scope, strlen(scope)) == 0 ? option + strlen(scope) : NULL;
}

/* The OID of a TOAST relation differs from that of its table in this bit. */
#define TOAST_OID_BIT (UINT32_C(1) << 31)

/* Returns pg_class.reltoastrelid, which is 0 unless the table has TOAST options. */
uint32_t scoped_option_toast_oid(const struct cat_object *table);
/* Returns the statistics target of an index column, or -1. */
int32_t scoped_option_index_target(const struct cat_index *x, int32_t attnum);

#endif
