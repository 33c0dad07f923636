/* replication_hooks.h: callbacks through which lower folders reach server/replication. */
#ifndef CAIRN_SERVER_SESSION_REPLICATION_HOOKS_H
#define CAIRN_SERVER_SESSION_REPLICATION_HOOKS_H

#include "server/session/session.h"

/* Clients see the journal's LSNs plus this. It exceeds every position of a node's own log, which
 * pg_current_wal_lsn() returns until the first slot or archive for a standby. */
#define SLOT_LSN_BASE (UINT64_C(1) << 48)

struct ddl;

struct replication_hooks {
    /* Answers the SQL functions about slots, origins and checkpoints. */
    int (*call)(struct host_answer *a, enum host_func func, struct err *err);
    /* Adds the rows of a system view, if it is one about slots, senders or origins. */
    int (*add_rows)(struct session *s, uint32_t table_oid, struct system_rows *rows,
                    struct err *err);
    /* Returns the end of the change journal, or 0 if the cluster has never used it. */
    int (*current_lsn)(struct task *task, struct sql_node *node, uint32_t db_oid, uint64_t *lsn,
                       struct err *err);
    /* Stores that LSN for standbys. It precedes the timestamp of a round of their archive. */
    void (*archive_lsn)(struct task *task, struct sql_node *node);
    /* Follows the last write of a transaction that commits or is prepared. */
    int (*before_commit)(struct task *task, struct session *s, bool prepares, struct err *err);
    /* Drops the temporary slots of a session that ends or, as in PostgreSQL, has had an error. */
    void (*release_slots)(struct task *task, struct session *s);
    /* These carry slots and subscriptions over a switchover (stream_handover.h). */
    int (*list_streams)(struct task *task, struct sql_node *node, struct buf *out, struct err *err);
    int (*stage_streams)(struct task *task, struct sql_node *node, struct buf_reader streams,
                         struct err *err);
    int (*adopt_streams)(struct session *s, struct ddl *d, uint64_t generation, struct err *err);
};

#endif
