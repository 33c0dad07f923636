/* slot_watch.h: invalidates slots that are too far behind, and trims the journal (journal.md, J7).
 *
 * Every node checks the slots once a second (slot_space.h). A node does nothing while there
 * is no slot, no database that captures changes, and no journal data. The watch runs on core 0.
 */
#ifndef CAIRN_SERVER_REPLICATION_SLOT_WATCH_H
#define CAIRN_SERVER_REPLICATION_SLOT_WATCH_H

#include "server/replication/slot_store.h"

/* Acts as slot_is_lost, but also knows of a log that this node has given up at its start. */
bool slot_watch_is_lost(const struct sql_node *node, const struct slot *slot);
/* Tells the watch, from any core, that a slot has been created. */
void slot_watch_wake(struct sql_node *node);
/* Returns, on any core, how many more bytes this node would let a slot fall behind, as of its last
 * check. */
int slot_watch_room(struct task *task, const struct sql_node *node, const struct slot *slot,
                    int64_t *bytes, struct err *err) MUST_CHECK;

#endif
