/* ledger.h: keeps cumulative statistics from falling when a node is silent, restarts or is removed.
 *
 * A report holds one node's records of one kind, with a stamp from that node. A node's ledger has
 * the newest report that it has seen of each node, and is saved in the file STATISTICS.
 *
 * 1. A reader gets a new report from every member. For any other node, it takes the newest report
 *    that a member has. The result is the sum of the reports.
 * 2. The reader also hands its own report to two members, so whatever a client has seen is on at
 *    least two nodes. A node that stops hands over its last reports.
 * 3. A node that starts counts on from the newest report under its number, wherever that is. A new
 *    node that reuses a number thereby takes over the counts of its predecessor.
 * 4. A node writes its reports to recent_reports.h before it answers a reader or a client, so what
 *    a client has seen also survives a crash of all processes.
 *
 * Nodes exchange reports only in these cases.
 */
#ifndef CAIRN_SERVER_MONITOR_LEDGER_H
#define CAIRN_SERVER_MONITOR_LEDGER_H

#include "server/monitor/gather.h"

/* Sets node->ledger and registers the RPC handler. It must be called before rpc_listen. */
void ledger_create(struct sql_node *node);
void ledger_destroy(struct sql_node *node);

/* ---- on core 0 ---- */

/* Restores the node's counters. It must be called before the node accepts clients. */
void ledger_open(struct task *task, struct sql_node *node);
/* Saves the file for the last time. */
void ledger_close(struct task *task, struct sql_node *node);
/* Sends the last reports of a stopping node to other members. */
void ledger_hand_over(struct task *task, struct sql_node *node);
/* Saves the file if it is due. `has_counted` says that counters changed since the last call. */
void ledger_tick(struct task *task, struct sql_node *node, bool has_counted);
MUST_CHECK int ledger_save(struct task *task, struct sql_node *node, struct err *err);

/* ---- on any core ---- */

/* Returns whether ledger_gather can serve these GATHER bits. */
bool ledger_covers(const struct sql_node *node, uint32_t parts);
/* Acts as gather_cluster, but a sum includes the last known counts of the absent nodes. */
MUST_CHECK int ledger_gather(struct task *task, struct sql_node *node, uint32_t parts,
                             struct record_set *set, struct node_set *missing, struct err *err);
/* Lets `edit` change the reports of the kinds in the GATHER bits `kinds`, as a reset must. */
void ledger_edit(struct task *task, struct sql_node *node, uint32_t kinds,
                 void (*edit)(struct record_set *report, void *arg), void *arg);

#endif
