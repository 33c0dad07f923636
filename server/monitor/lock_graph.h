/* lock_graph.h: tells which sessions block a session.
 *
 * Group leaders know which transaction waits for which, and the nodes of the sessions know whose
 * transactions those are. The records of GATHER_LOCKS have both. They are not from one instant, so
 * a wait that just begins or ends may be missing. */
#ifndef CAIRN_SERVER_MONITOR_LOCK_GRAPH_H
#define CAIRN_SERVER_MONITOR_LOCK_GRAPH_H

#include "server/monitor/record.h"
#include "server/session/session.h"

/* Returns the values of a transaction's RECORD_TXN. They are zeros if its session is unknown. */
const double *lock_graph_owner(const struct record_set *locks, uint64_t txn);
/* Stores at most `max` distinct process IDs that block `pid`, and returns their number. As in
 * PostgreSQL, a prepared transaction has the process ID 0. */
uint32_t lock_graph_blockers(const struct record_set *locks, uint32_t pid, uint32_t *pids,
                             uint32_t max);

/* A session that waits, and one of those that it waits for. */
struct lock_edge {
    uint32_t pid, db_oid;
    uint32_t blocking_pid; /* 0 if the blocker is prepared, or if its session is unknown */
    uint32_t blocking_node;
    bool is_prepared, is_row;
    uint32_t relation_oid; /* 0 if there is none */
    const char *type;      /* "tuple", "relation", "advisory" or "virtualxid" */
    const char *mode;
    uint64_t since_us;
};

/* Finds tables by storage ID. The caller sets `catalog` and zeroes the rest, and frees `tables`
 * with intmap_done. */
struct storage_owners {
    struct catalog *catalog;
    struct intmap tables;
};
/* Returns the OID of the committed table that has the storage, itself or in an index, or 0. */
uint32_t lock_graph_find_table(struct storage_owners *owners, uint32_t db_oid, storage_id storage);
const char *lock_graph_row_mode(enum kv_lock_mode mode);
/* Describes one record of `locks`. Returns false if it is not the wait of a known session. */
bool lock_graph_edge(const struct record_set *locks, const struct stat_record *wait,
                     struct storage_owners *owners, struct lock_edge *out);

#endif
