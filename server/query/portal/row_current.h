/* row_current.h: detects composite values in memory that predate a change to the fields of their
 * row type. */
#ifndef CAIRN_SERVER_QUERY_PORTAL_ROW_CURRENT_H
#define CAIRN_SERVER_QUERY_PORTAL_ROW_CURRENT_H

#include "base/runtime/task.h"
#include "planner/catalog/catalog.h"

/* Returns false if the value is or contains a row whose fields differ from those that its type has
 * in `view`. */
bool row_is_current(struct task *task, const struct catalog_view *view, uint32_t type,
                    const struct datum *value);

#endif
