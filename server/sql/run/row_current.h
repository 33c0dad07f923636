/* row_current.h: a value in memory may be older than a change of its row type's fields. */
#ifndef CAIRN_SERVER_SQL_ROW_CURRENT_H
#define CAIRN_SERVER_SQL_ROW_CURRENT_H

#include "base/runtime/task.h"
#include "planner/catalog/catalog.h"

/* False if the value is, or holds, a row with other fields than its type has in the view. */
bool row_is_current(struct task *task, const struct catalog_view *view, uint32_t type,
                    const struct datum *value);

#endif
