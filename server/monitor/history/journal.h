/* journal.h: a node's record of sampled waits, deadlocks and events.
 *
 * Each stream is a journal_log.h with its own space and its own file, so a flood of one kind does
 * not displace the others. Any thread can add an entry without waiting. Core 0 moves the new
 * entries into the logs before it reads or saves them. No entry holds a constant of a statement.
 */
#ifndef CAIRN_SERVER_MONITOR_HISTORY_JOURNAL_H
#define CAIRN_SERVER_MONITOR_HISTORY_JOURNAL_H

#include "server/monitor/history/journal_log.h"
#include "server/session/session.h"

/* These numbers are sent between nodes. */
enum journal_stream {
    JOURNAL_ACTIVITY,
    JOURNAL_LOCK_WAITS,
    JOURNAL_DEADLOCKS,
    JOURNAL_CLUSTER,
    JOURNAL_LEADERS,
    JOURNAL_SCHEMA,
    JOURNAL_JOBS,
    JOURNAL_STREAM_COUNT
};

/* Sets node->journal, which accepts entries from then on. */
void journal_create(struct sql_node *node);
/* Stops recording log events. A core can log outside any fiber, so each must have run a call after
 * this and before journal_destroy. */
void journal_detach(struct sql_node *node);
void journal_destroy(struct sql_node *node);
/* Returns the time between two samples of the sessions. */
uint64_t journal_sample_us(const struct sql_node *node);
/* Adds an entry and frees `take_fields`. `sampled_us` is 0 for an event. */
void journal_add(struct sql_node *node, enum journal_stream stream, uint64_t time_us,
                 uint64_t sampled_us, struct buf *take_fields);
/* Appends the entries of the streams whose bits are set. It may be called on any core. */
void journal_put(struct task *task, struct sql_node *node, uint32_t stream_bits, struct buf *out);

/* ---- on core 0 ---- */

/* Loads the files, and records that the node has started. */
void journal_open(struct task *task, struct sql_node *node);
/* Saves the streams that have changed and are due. */
void journal_tick(struct task *task, struct sql_node *node);
/* Writes all files again, with the store's newest key. */
MUST_CHECK int journal_rewrite(struct task *task, struct sql_node *node, struct err *err);
/* Records that the node has stopped, and saves what has changed. */
void journal_close(struct task *task, struct sql_node *node);

#endif
