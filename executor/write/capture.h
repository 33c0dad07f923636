/* capture.h: the one place that sees each changed row, and puts it into the change journal.
 *
 * A writing operator calls capture_rows once storage has accepted the rows for good, and before any
 * other statement can run. Storage refuses to commit a captured table's rows without that call
 * (kv_journal_watch).
 */
#ifndef CAIRN_EXECUTOR_WRITE_CAPTURE_H
#define CAIRN_EXECUTOR_WRITE_CAPTURE_H

#include "executor/write/write_int.h"

/* Fails if the table lacks a replica identity that the operator needs. */
int capture_open(struct target *t, struct err *err) MUST_CHECK;
/* Makes that check for the UPDATE or DELETE of a partition, which only a row would open. */
int capture_check_writer(const struct plan *bytes, plan_off writer, struct err *err) MUST_CHECK;
/* Takes the operator's list of assignments, whose results are sent even if they are unchanged. */
void capture_note_assignments(struct target *t, struct plan_list set);
/* Returns whether a DELETE must keep the columns that are in no index. */
bool capture_needs_old_rows(const struct target *t);
/* Returns whether an exclusion constraint makes the order of the changes matter. An UPDATE must
 * then announce all its rows before it captures any. */
bool capture_orders_exclusions(const struct target *t);
/* Checks the exclusion constraints of a captured table now, as PostgreSQL does after each row. A
 * writer calls this if a later write could remove a conflict that a subscriber would meet. */
int capture_check_exclusions(struct target *t, struct err *err) MUST_CHECK;
/* Captures the selected rows. `old` is NULL for an insert, and `new_rows` for a delete. */
int capture_rows(struct target *t, const struct batch *old, const struct batch *new_rows,
                 struct err *err) MUST_CHECK;
/* Announces dense rows that an UPDATE changes together, and that capture_rows will get later, in
 * the same order and with no other write between them. They are captured in an order that a
 * subscriber can replay (update_order.h). */
int capture_announce_updates(struct target *t, struct batch *old, struct batch *new_rows,
                             struct err *err) MUST_CHECK;
/* Notes that other writers may run before the single row just announced is captured. If the row
 * gives up a key, and one of them writes a row of this table, the row is split. */
int capture_allow_interleaving(struct target *t, const struct batch *old,
                               struct err *err) MUST_CHECK;
void capture_close(struct target *t);

#endif
