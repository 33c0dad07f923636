/* bind_row_filter.h: binds the WHERE clause of a table in a publication. */
#ifndef CAIRN_PLANNER_BIND_STORED_BIND_ROW_FILTER_H
#define CAIRN_PLANNER_BIND_STORED_BIND_ROW_FILTER_H

#include "planner/bind/planner_options.h"

/* Returns the stored text in *bound. As in PostgreSQL, it fails with feature_not_supported (0A000)
 * unless the filter is immutable and built in. Writers can thus evaluate it under any role. */
int bind_row_filter(const struct planner_options *options, const struct cat_object *table,
                    const struct ast_node *filter, struct arena *arena, const char **bound,
                    struct err *err) MUST_CHECK;

#endif
