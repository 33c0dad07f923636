/* writers.h: the state shared by the writing operators of one statement. A statement has several of
 * them if it contains a data-modifying WITH query or is a MERGE.
 *
 * All of these operators read at the statement's snapshot, so none sees the writes of another.
 *
 * Invariants:
 * 1. A row is changed by at most one writer, namely the first one that reaches it.
 * 2. Exclusion constraints are checked, and the events of after_queue.h fire, after the last writer
 *    has finished.
 */
#ifndef CAIRN_EXECUTOR_WRITE_WRITERS_H
#define CAIRN_EXECUTOR_WRITE_WRITERS_H

#include "executor/exec_int.h"

struct capture;
struct target;

/* Sets up the execution's shared writer state. Every writing operator calls this function when it
 * is created. */
void writers_open(struct exec *x);
/* Returns whether each row reaches at most one writer, once. That holds for an INSERT and for a
 * MERGE, which rejects repeated rows itself, unless a WITH query writes too. It must not be called
 * before all operators of the plan have been created. */
bool writers_are_disjoint(struct exec *x);
/* Clears live[i] for each of the `n` rows, identified by `keys`, that the statement has already
 * written in this table. If `note` is true, records the remaining live rows as written. Fails
 * if the keys have no room in memory or in a temporary file. */
int writers_claim(struct exec *x, uint32_t table_oid, const struct vec *keys, uint32_t n,
                  bool *live, bool note, struct err *err) MUST_CHECK;
/* A scope holds the keys of one operator, apart from those of its table. A claim clears live[i] for
 * each key that the scope has, and adds the others. */
uint32_t writers_add_scope(struct exec *x);
int writers_claim_in_scope(struct exec *x, uint32_t scope, const struct vec *keys, uint32_t n,
                           bool *live, struct err *err) MUST_CHECK;

struct with_writer {
    const struct with_writer *next;
    const struct spool *spool;
};

/* Returns the WITH queries that have claimed rows of the table while they were read, or NULL. */
const struct with_writer *writers_list_with_queries(const struct exec *x, uint32_t table_oid);
/* Fails with cardinality_violation (21000), because a MERGE has reached a written row. */
int writers_fail_merge(struct err *err) MUST_CHECK;
/* Records, and tests, that a lock has followed a row to another key. From then on, a key that the
 * statement has written may have belonged to another row at the snapshot. */
void writers_note_move(struct exec *x);
bool writers_have_moves(struct exec *x);
/* Starts to watch for nested statements, on behalf of writers that are created only after their
 * first rows have been read. */
void writers_watch(struct exec *x);
/* Acts as target_watch, but also covers the time since writers_watch, if that was called. */
void writers_watch_target(struct target *t);
/* Called when an operator has written its last row. Queues the operator's AFTER STATEMENT triggers.
 * If the statement has other writers, constraint checks are postponed to the end of the execution.
 * Otherwise they run now. */
int writers_finish_target(struct target *t, struct plan_role role, struct err *err) MUST_CHECK;
/* Returns whether a data-modifying WITH query must return each row before it writes the next one.
 * Its row triggers and those of the statement that reads its result are then queued alternately. */
bool writers_interleave(const struct target *t, struct plan_role role);
/* Returns the location of a pointer to the target of the table that the statement names. The
 * pointer is set while an operator writes that table's partitions or child tables. */
struct target **writers_whole(struct exec *x);
/* Returns the head of the list of UPDATEs that have freed a key but not yet captured its row. */
struct capture **writers_waiting_captures(struct exec *x);

#endif
