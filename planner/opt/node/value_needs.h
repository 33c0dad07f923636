/* value_needs.h: finds the columns whose long values a writing or locking statement does not need
 * (long-values.md).
 *
 * Columns are identified by name, whatever their table. A need therefore applies to all partitions
 * and to every mention of a table. A column that is needed by mistake is merely read.
 */
#ifndef CAIRN_PLANNER_OPT_NODE_VALUE_NEEDS_H
#define CAIRN_PLANNER_OPT_NODE_VALUE_NEEDS_H

#include "planner/opt/node/opt.h"

/* Notes the columns that mark_used has found in the statement. Without this call, the other
 * functions do nothing and all values are read. */
void value_needs_begin(struct planner *p, const struct query *q);
/* Notes the columns of a constraint or generation expression. */
void value_needs_add_expr(struct planner *p, const struct expr *e);
/* Notes what the keys and indexes of a locked or written table need. `command` is PLAN_SELECT for a
 * lock, and `set` has the assignments or is NULL. */
void value_needs_add_table(struct planner *p, const struct rel *rel, uint8_t command,
                           struct expr *const *set);
/* Notes that the statement needs whole rows. */
void value_needs_add_all(struct planner *p);
/* Returns kv_schema.unread_columns for a schema, once all operators have been emitted. */
uint64_t value_needs_find_unread(const struct planner *p, const struct kv_schema *schema);

#endif
