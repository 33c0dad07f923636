/* monitor_history.h: records a node's history, and keeps it in the file HISTORY of its store.
 *
 * One fiber on core 0 takes a sample at each multiple of history_interval on the wall clock, so the
 * steps of all nodes line up. The history is not replicated. A file that cannot be read or written
 * causes a warning and never stops the node. This module also drives the journal and the ledger.
 */
#ifndef CAIRN_SERVER_MONITOR_HISTORY_MONITOR_HISTORY_H
#define CAIRN_SERVER_MONITOR_HISTORY_MONITOR_HISTORY_H

#include "server/session/session.h"

/* Loads the file and starts to record. It must run on core 0, before the node accepts clients. */
void monitor_history_open(struct task *task, struct sql_node *node);
/* Saves and frees the history, if it is open. All sessions and RPC handlers must have ended. */
void monitor_history_close(struct task *task, struct sql_node *node);
/* Records the role and the address of a client's new session. It may be called on any core. */
void monitor_history_note_login(const struct session *s);
/* Appends the selected tables (history_codec.h). It may be called on any core. */
void monitor_history_put(struct task *task, struct sql_node *node, uint32_t parts, struct buf *out);

#endif
