/* learned_sync.h: saves a node's learned store in the file LEARNED, and sends it to other nodes.
 *
 * A node sends its own changes to each peer until the peer confirms them. It sends the whole store
 * at the first contact, and when a message shows that the peer has restarted. Nothing is sent or
 * written while nothing changes. Only core 0 may use a learned_sync.
 */
#ifndef CAIRN_SERVER_QUERY_LEARN_LEARNED_SYNC_H
#define CAIRN_SERVER_QUERY_LEARN_LEARNED_SYNC_H

#include "planner/learn/learned_store.h"
#include "server/session/session.h"

/* Registers the handler that receives changes. */
void learned_sync_serve(struct sql_node *node);
/* Reads the file into `store`. A file that cannot be read is logged and renamed. */
struct learned_sync *learned_sync_open(struct task *task, struct sql_node *node,
                                       struct learned_store *store);
/* Writes the file now. It is encrypted if the store is. */
int learned_sync_save(struct task *task, struct learned_sync *sync, struct err *err) MUST_CHECK;
bool learned_sync_is_due(const struct learned_sync *sync);
void learned_sync_run(struct task *task, struct learned_sync *sync);
/* Saves any unsaved changes and frees `sync`. */
void learned_sync_close(struct task *task, struct learned_sync *sync);

#endif
