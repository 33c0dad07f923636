/* trigger.h: fires the triggers of a table that a statement writes. The order is:
 *
 *     BEFORE STATEMENT
 *     for each row:  lock and re-check, new values, BEFORE ROW, generated columns, checks, write
 *     at the statement's end:  the events of after_queue.h
 *
 * Triggers of one kind fire in the order of their names. Rows are processed in batches unless a
 * BEFORE ROW trigger may access tables. In that case, each row is written before the trigger runs
 * for the next row.
 *
 * target.triggers is NULL if no trigger applies. triggers_begin, triggers_before and
 * trigger_applies must not be called in that case.
 */
#ifndef CAIRN_EXECUTOR_WRITE_TRIGGER_H
#define CAIRN_EXECUTOR_WRITE_TRIGGER_H

#include "executor/trigger_host.h"
#include "executor/write/write_int.h"
#include "planner/catalog/routine.h"

int triggers_open(struct target *t, struct err *err) MUST_CHECK;

/* Fires the BEFORE STATEMENT triggers on the first call. Sets *by_row if the caller must process
 * rows one at a time. */
int triggers_begin(struct target *t, bool *by_row, struct err *err) MUST_CHECK;
/* Sets *are_pure if the BEFORE ROW triggers and the WHEN conditions of all row triggers can be
 * evaluated again, and in any order of the rows. */
int triggers_check_purity(struct target *t, bool *are_pure, struct err *err) MUST_CHECK;
/* Fires the BEFORE ROW triggers for each row. `old` and `new_rows` are dense batches, or NULL if
 * the event has no such rows. `keys` holds the table keys of the old rows, or is NULL if the
 * caller itself deals with a changed unique key, which needs a stronger lock. Applies the triggers'
 * changes to `new_rows`, and clears live[i] for each row that a trigger skips. */
int triggers_before(struct target *t, struct batch *old, const struct bytes_view *keys,
                    struct batch *new_rows, bool *live, struct err *err) MUST_CHECK;

/* Returns whether a trigger needs the transition tables of this event. */
bool triggers_capture(const struct target *t, uint32_t event);
/* Returns whether the target has BEFORE ROW triggers for UPDATE or DELETE. */
bool triggers_precede_changes(const struct target *t);
/* Returns whether the target has AFTER ROW triggers. */
bool triggers_follow_rows(const struct target *t);
/* Returns whether the target has AFTER STATEMENT triggers for this event. */
bool triggers_follow_statement(const struct target *t, uint32_t event);
/* Decides whether the AFTER trigger at `index` of plan_target.triggers fires, by its kind and its
 * WHEN condition. `type` is the event, combined with TRIGGER_ROW for a row. */
int trigger_applies(struct target *t, uint32_t index, uint32_t type, const struct batch *old,
                    const struct batch *new_rows, uint32_t row, bool *applies,
                    struct err *err) MUST_CHECK;
/* Runs a trigger's function. The caller fills in the event, its rows and its transition tables. */
int trigger_fire(struct target *t, const struct plan_trigger *trigger, struct trigger_call *call,
                 struct err *err) MUST_CHECK;

/* These two functions detect that a function or trigger has modified a row that the calling
 * statement is about to modify. Call target_watch before the statement reads its rows. Call
 * target_check_untouched just before it replaces the locked rows in the dense batch `old`, whose
 * table keys are `keys`. The check fails with triggered_data_change_violation (27000) if a row
 * differs from the version that was read. */
void target_watch(struct target *t);
int target_check_untouched(struct target *t, const struct batch *old, const struct bytes_view *keys,
                           const char *verb, struct err *err) MUST_CHECK;

#endif
