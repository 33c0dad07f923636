/* trigger.h: when the triggers of a written table fire.
 *
 *     BEFORE STATEMENT
 *     for each row:  lock and re-check, new values, BEFORE ROW, generated columns, checks, write
 *     at the statement's end:  foreign keys, AFTER ROW row by row, AFTER STATEMENT
 *
 * Triggers of one kind fire in the order of their names. Rows stay in batches unless a BEFORE ROW
 * trigger may look at tables: then each is written before the next one is shown to it. What waits
 * for AFTER ROW triggers and transition tables is kept in memory and charged to the statement.
 *
 * Those fire by target.at_end.
 *
 * target.triggers is NULL where none applies; all functions here are for the other case, but
 * triggers_open, triggers_close and the check of rows.
 */
#ifndef CAIRN_EXECUTOR_TRIGGER_H
#define CAIRN_EXECUTOR_TRIGGER_H

#include "executor/write_int.h"
#include "planner/catalog/routine.h"

int triggers_open(struct target *t, struct err *err) MUST_CHECK;
void triggers_close(struct target *t);
/* exec_env.before: what has fired and what waits becomes the new execution's. */
void triggers_take_over(struct target *t, struct target *before);

/* BEFORE STATEMENT, once. *by_row: rows are to come one at a time. */
int triggers_begin(struct target *t, bool *by_row, struct err *err) MUST_CHECK;
/* BEFORE ROW for dense batches (NULL: the event has no such row). keys: the table's, of the old
 * rows. Changes new_rows, and clears live[i] of rows that a trigger leaves out. */
int triggers_before(struct target *t, struct batch *old, const struct bytes_view *keys,
                    struct batch *new_rows, bool *live, struct err *err) MUST_CHECK;
/* The live rows of these batches, which pair off, are written. */
int triggers_note(struct target *t, const struct batch *old, const struct batch *new_rows,
                  struct err *err) MUST_CHECK;

/* How much was noted; and forgetting what was since, for rows that will come again. */
uint32_t triggers_mark(const struct target *t);
void triggers_forget(struct target *t, uint32_t mark);

/* Functions and triggers may change the rows that their statement is about to. target_watch before
 * it reads them; then, just before these locked rows (dense; keys: the table's) are replaced, 27000
 * if one is not as it was read. */
void target_watch(struct target *t);
int target_check_untouched(struct target *t, const struct batch *old, const struct bytes_view *keys,
                           const char *verb, struct err *err) MUST_CHECK;

#endif
