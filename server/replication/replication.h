/* replication.h: the entry points of logical replication, for connections and for the node. */
#ifndef CAIRN_SERVER_REPLICATION_REPLICATION_H
#define CAIRN_SERVER_REPLICATION_REPLICATION_H

#include "server/session/replication_hooks.h"

/* The state of a connection with replication=database. */
struct replication_client {
    bool is_enabled;
    struct kv_txn *exporter; /* It holds a new slot's snapshot until the next command. */
};

extern const struct replication_hooks replication_hooks;

/* Fails with insufficient_privilege (42501) unless the session's role may replicate. */
int replication_admit(struct session *s, struct err *err) MUST_CHECK;
/* Acts as session_query, but also understands replication commands. */
void replication_query(struct task *task, struct replication_client *client, struct session *s,
                       const char *text);
/* Ends an exported snapshot. Call it before the session is destroyed. */
void replication_end_export(struct task *task, struct replication_client *client);

/* ---- the watch over slots (slot_watch.h) ---- */

/* With `has_lost_log`, the slots that are older than this process are invalidated. */
void slot_watch_open(struct sql_node *node, bool has_lost_log);
/* Starts a check if one is due. Call it once a second. */
void slot_watch_tick(struct task *task, struct sql_node *node);
void slot_watch_cancel(struct sql_node *node);
void slot_watch_close(struct task *task, struct sql_node *node);
void slot_watch_put_metrics(const struct sql_node *node, struct buf *out);

/* ---- the workers of subscriptions ---- */

/* apply_worker.c: the worker of each subscription, for server/catalog/leader_worker.h. */
extern const struct leader_worker_kind apply_worker_kind;

#endif
