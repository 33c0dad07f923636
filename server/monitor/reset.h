/* reset.h: resets counters on all nodes. A reset is not part of the caller's transaction. */
#ifndef CAIRN_SERVER_MONITOR_RESET_H
#define CAIRN_SERVER_MONITOR_RESET_H

#include "server/monitor/record.h"
#include "server/session/session.h"

/* These numbers are sent between nodes. Each comment says how the filter is used. */
enum reset_scope {
    RESET_STATEMENTS, /* db_oid, role_oid and id select statements; 0 matches all. */
    RESET_DATABASE,   /* db_oid names the database, whose tables and indexes are included. */
    RESET_RELATION,   /* The filter is the record's key, also in the next two scopes. */
    RESET_SINCE_ANALYZE,
    RESET_SINCE_VACUUM,
    RESET_WAL,
    RESET_BGWRITER,
    RESET_ARCHIVER,
    RESET_IO,
    RESET_CHECKPOINTER,
    RESET_MINMAX, /* Only the minimum and maximum times, with the filter of RESET_STATEMENTS. */
    RESET_SCOPE_COUNT
};

/* Registers the RPC handler. It must be called before rpc_listen. */
void reset_serve(struct sql_node *node);
/* Warns the client of each node that does not answer. It fails only if it is canceled. */
int reset_cluster(struct task *task, struct session *s, enum reset_scope scope,
                  struct record_key filter, struct err *err) MUST_CHECK;
/* Counts an ANALYZE or a VACUUM, given as RESET_SINCE_ANALYZE or RESET_SINCE_VACUUM, and resets the
 * table's changes since the last one. It does not wait for other nodes. */
void reset_after_maintenance(struct task *task, struct session *s, enum reset_scope scope,
                             uint32_t table_oid, uint64_t elapsed_ns);

#endif
