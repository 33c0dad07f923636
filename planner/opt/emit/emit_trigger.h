/* emit_trigger.h: emits the list of triggers that a writing operator fires. */
#ifndef CAIRN_PLANNER_OPT_EMIT_EMIT_TRIGGER_H
#define CAIRN_PLANNER_OPT_EMIT_EMIT_TRIGGER_H

#include "planner/opt/node/opt.h"

/* Which triggers an operator fires. When a write goes through a parent table, the parent fires the
 * statement-level triggers and its partitions or children fire the row-level ones. */
enum trigger_choice { FIRE_ALL, FIRE_ROWS, FIRE_STATEMENT };

/* Emits the enabled triggers of `table` that `command` can fire. `set` holds what an UPDATE or ON
 * CONFLICT DO UPDATE assigns, indexed by position in the full row, with NULL for unassigned
 * columns. Returns 0 or an error code. */
int emit_triggers(struct planner *p, const struct cat_object *table, uint8_t command,
                  struct expr *const *set, enum trigger_choice choice, struct plan_list *out,
                  struct err *err) MUST_CHECK;
/* Emits the statement triggers for the UPDATE actions of a MERGE. A row that changes its partition
 * goes into the transition tables of the DELETE and INSERT actions, as in PostgreSQL. */
int emit_merge_update_triggers(struct planner *p, const struct cat_object *table,
                               const struct query *merge, struct plan_list *out,
                               struct err *err) MUST_CHECK;
/* Returns `set`, the assignments of an UPDATE. If the table has a BEFORE UPDATE row trigger, which
 * may change any column, returns a copy in which every column is marked as assigned (not NULL). */
struct expr *const *emit_columns_set(struct planner *p, const struct cat_object *table,
                                     struct expr *const *set);

#endif
