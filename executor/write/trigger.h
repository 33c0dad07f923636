/* trigger.h: when the triggers of a written table fire.
 *
 *     BEFORE STATEMENT
 *     for each row:  lock and re-check, new values, BEFORE ROW, generated columns, checks, write
 *     at the statement's end:  the events of after_queue.h
 *
 * Triggers of one kind fire in the order of their names. Rows stay in batches unless a BEFORE ROW
 * trigger may look at tables: then each is written before the next one is shown to it.
 *
 * target.triggers is NULL where no trigger applies. triggers_begin, triggers_before and
 * trigger_applies must not be called then.
 */
#ifndef CAIRN_EXECUTOR_WRITE_TRIGGER_H
#define CAIRN_EXECUTOR_WRITE_TRIGGER_H

#include "executor/trigger_host.h"
#include "executor/write/write_int.h"
#include "planner/catalog/routine.h"

int triggers_open(struct target *t, struct err *err) MUST_CHECK;

/* BEFORE STATEMENT, once. *by_row: rows are to come one at a time. */
int triggers_begin(struct target *t, bool *by_row, struct err *err) MUST_CHECK;
/* BEFORE ROW for dense batches (NULL: the event has no such row). keys: the table's, of the old
 * rows. Changes new_rows, and clears live[i] of rows that a trigger leaves out. */
int triggers_before(struct target *t, struct batch *old, const struct bytes_view *keys,
                    struct batch *new_rows, bool *live, struct err *err) MUST_CHECK;

/* Returns whether a trigger needs the transition tables of this event. */
bool triggers_capture(const struct target *t, uint32_t event);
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

/* Functions and triggers may change the rows that their statement is about to. target_watch before
 * it reads them; then, just before these locked rows (dense; keys: the table's) are replaced, 27000
 * if one is not as it was read. */
void target_watch(struct target *t);
int target_check_untouched(struct target *t, const struct batch *old, const struct bytes_view *keys,
                           const char *verb, struct err *err) MUST_CHECK;

#endif
