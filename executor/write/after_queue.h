/* after_queue.h: the queue of events that fire when a statement has written its last row.
 *
 * A statement has one queue for AFTER ROW triggers, AFTER STATEMENT triggers, foreign key checks
 * and referential actions. The design follows PostgreSQL's commands/trigger.c.
 *
 * Invariants:
 * 1. Events fire in the order in which they were queued. The work for one row is done in the order
 *    of the trigger names, where foreign keys count as "RI_ConstraintTrigger_a_..." (referenced
 *    side) and "RI_ConstraintTrigger_c_..." (referencing side).
 * 2. A referential action is a statement without a queue of its own. Its events are appended to
 *    the queue of the statement that caused it. Statements in a trigger function have their own.
 * 3. The statement triggers of one table and operation fire once, and their transition tables hold
 *    the rows of all writers. Rows that are written after a trigger has seen the transition tables
 *    start a new set of transition tables, with new statement events.
 * 4. An event holds only the columns that its work needs, and the queue spills to a file.
 *
 * The execution that creates a queue owns it. after_queue.c adds the events, and after_fire.c
 * fires them.
 */
#ifndef CAIRN_EXECUTOR_WRITE_AFTER_QUEUE_H
#define CAIRN_EXECUTOR_WRITE_AFTER_QUEUE_H

#include "executor/write/write_int.h"

/* Gives a new execution an existing queue of AFTER events, in two cases. A referential action
 * shares the queue of the statement that caused it. An execution that replaces a failed one
 * (exec_env.before) takes over that one's queue. Other executions create a queue with their first
 * event. */
void after_queue_attach(struct exec *x);
/* Destroys the execution's queue of AFTER events. If the execution is a referential action, the
 * queue is not its own and remains, but the events that the action added are removed if it failed.
 */
void after_queue_detach(struct exec *x);
/* Returns the offset in the queue's log at which the next AFTER event will be stored. */
uint64_t after_queue_position(const struct exec *x);

/* Queues the AFTER trigger and foreign key events for rows that have been written. `old` is NULL
 * for an INSERT and `new_rows` is NULL for a DELETE. For an UPDATE, both batches have the same live
 * rows. */
MUST_CHECK int after_queue_add_rows(struct target *t, const struct batch *old,
                                    const struct batch *new_rows, struct err *err);
/* Queues the DELETE events for rows that leave their partition. Foreign keys to the partitioned
 * table see an UPDATE instead, which is held back until after_queue_finish_moves. */
MUST_CHECK int after_queue_add_moved(struct target *t, const struct batch *old,
                                     const struct batch *new_rows, struct err *err);
/* Queues the events that were held back. The caller has inserted the rows into their new
 * partitions, so these events follow those of the INSERT, as in PostgreSQL. */
MUST_CHECK int after_queue_finish_moves(struct exec *x, struct err *err);
/* Queues the AFTER STATEMENT triggers of the target table. If they were queued earlier for the same
 * table and operation, that earlier event is canceled, so that they fire only once. */
MUST_CHECK int after_queue_add_statement(struct target *t, struct err *err);
/* Returns whether the BEFORE STATEMENT triggers for an event (TRIGGER_INSERT, TRIGGER_UPDATE or
 * TRIGGER_DELETE) still have to fire, and records that they have. */
bool after_queue_claim_before(struct target *t, uint32_t event);

/* Fires all queued AFTER events, including those that are queued meanwhile. If the execution is a
 * referential action, it only records that the action has succeeded, because the statement that
 * caused the action fires the events. */
MUST_CHECK int after_queue_fire(struct exec *x, struct err *err);

#endif
