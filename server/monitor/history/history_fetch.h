/* history_fetch.h: asks all nodes for their history, or for the texts and plans of some statements.
 *
 * Nodes are left out under the rules of gather.h. The functions skip the nodes in *missing, and
 * add those that they left out.
 */
#ifndef CAIRN_SERVER_MONITOR_HISTORY_HISTORY_FETCH_H
#define CAIRN_SERVER_MONITOR_HISTORY_HISTORY_FETCH_H

#include "server/monitor/gather.h"
#include "server/monitor/history/history_codec.h"
#include "server/monitor/history/journal_log.h"

/* Receives the tables of one node. It may wait, and the calls do not overlap. */
typedef int history_fetch_fn(struct task *task, void *arg, uint32_t node,
                             const struct history_tables *tables, struct err *err);
typedef void history_entry_fn(void *arg, uint32_t node, const struct journal_entry *entry);

/* Registers the RPC handlers. It must be called before rpc_listen. */
void history_fetch_serve(struct sql_node *node);
/* Calls `fn` with the selected tables of each node, in the order of the nodes. */
MUST_CHECK int history_fetch_tables(struct task *task, struct sql_node *node, uint32_t parts,
                                    history_fetch_fn *fn, void *arg, struct node_set *missing,
                                    struct err *err);
/* Calls `fn` with each entry of the selected streams (journal.h) of each node. */
MUST_CHECK int history_fetch_journal(struct task *task, struct sql_node *node, uint32_t stream_bits,
                                     history_entry_fn *fn, void *arg, struct node_set *missing,
                                     struct err *err);
/* Fills in the empty statement records in `set`. One that no node knows keeps a NULL text. */
MUST_CHECK int history_fetch_statements(struct task *task, struct sql_node *node,
                                        struct record_set *set, struct node_set *missing,
                                        struct err *err);

#endif
