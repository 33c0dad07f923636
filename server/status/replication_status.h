/* replication_status.h: what a node last saw of the cluster's subscriptions and replication slots.
 *
 * Their state is stored in the system group. The status pages must answer without that group, so
 * they show this copy. All functions run on core 0. Unless the module is open, there
 * is nothing to report.
 */
#ifndef CAIRN_SERVER_STATUS_REPLICATION_STATUS_H
#define CAIRN_SERVER_STATUS_REPLICATION_STATUS_H

#include "server/session/session.h"

struct replication_status_slot {
    char name[64];
    bool is_lost;
    uint64_t released_us; /* When its last consumer left, or 0 if it has one. */
    uint64_t restart_lsn, lag_bytes, limit_bytes;
    /* When this node first saw it behind at that LSN, or 0. The caller does not set it. */
    uint64_t stuck_since_us;
};

void replication_status_open(struct sql_node *node);
/* Starts reading the subscriptions, if there are any. Call it every second. */
void replication_status_tick(struct task *task, struct sql_node *node);
void replication_status_close(struct task *task, struct sql_node *node);
/* Replaces the slots with an array of struct replication_status_slot. */
void replication_status_set_slots(struct sql_node *node, const struct buf *slots);

/* Describes the next subscription or slot that needs attention, or returns false. *at starts at
 * 0. */
bool replication_status_next_problem(const struct sql_node *node, size_t *at, char *text,
                                     size_t size);
/* Appends the member "subscriptions" to an open JSON object. */
void replication_status_put_json(const struct sql_node *node, struct buf *out);
void replication_status_put_metrics(const struct sql_node *node, struct buf *out);

#endif
