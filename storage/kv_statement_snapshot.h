/* kv_statement_snapshot.h: gives a statement its snapshot.
 *
 * The caller describes the statement and calls kv_statement_begin. read_strategy.c has all rules
 * that choose the strategy, and kv_statement.c carries it out. The numbers below refer to the rules
 * of transactions.md.
 */
#ifndef CAIRN_STORAGE_KV_STATEMENT_SNAPSHOT_H
#define CAIRN_STORAGE_KV_STATEMENT_SNAPSHOT_H

#include "storage/kv_deferred_snapshot.h"

/* Where a statement's snapshot comes from. */
enum read_strategy {
    /* It is that of the statement that has called this one through a STABLE routine (R18). */
    READ_SHARED,
    /* It is shared in the same way, after the leaders have checked the table locks. */
    READ_SHARED_CHECKED,
    /* It is an older timestamp, at which nearby replicas can serve the tables without a leader. */
    READ_STALE,
    /* It is the transaction's only snapshot. The first statement takes it for all groups. */
    READ_TRANSACTION,
    /* It is a new one, and the transaction keeps its own for later statements. */
    READ_LATEST,

    /* The others give a new snapshot to a READ COMMITTED statement. */

    /* It holds for every table. All leaders are asked, or the cluster's clock is (R12). */
    READ_ALL_GROUPS,
    /* It is this node's clock, because the statement uses no replicated table. */
    READ_NO_TABLES,
    /* The leaders of the statement's groups are asked before it runs. If there are many, the
     * cluster's clock stands in for most of them (R12). */
    READ_LEADERS,
    /* The leaders are asked, except where leases on reference tables answer for them (F11). */
    READ_REFERENCE_LEASES,
    /* It comes from the read leases of this node or of a replica in its region. */
    READ_LEASE,
    /* The only group's leader is asked, and lets this node's replica serve the scans. */
    READ_INDEX,
    /* It is provisional until the first scan acquires it from the groups that this scan reads, or
     * from a lease on its only shard. The caller must call kv_snapshot_defer (R9 to R11). */
    READ_FIRST_SCAN,
    /* It stays provisional, because the statement scans nothing (R11). */
    READ_WRITE_ONLY,
};

/* This may be added to a statement's mode if only the checks of foreign keys use the table. A
 * READ COMMITTED snapshot then does not ask its leaders in other regions, as under R11. */
enum { KV_ONLY_CHECKED = 0x80 };

/* How a statement uses a partition, from the weakest need for a snapshot to the strongest (R35). */
enum kv_partition_use {
    KV_PARTITION_WRITTEN,   /* It is not scanned, but rows may be routed to it. */
    KV_PARTITION_CHOSEN,    /* A condition decides at run time whether it is scanned. */
    KV_PARTITION_LOOKED_UP, /* A query reads a few keys in it, as it does in other partitions. */
    KV_PARTITION_JOINED,    /* It may be chosen or looked up for each row of another table. */
    KV_PARTITION_SCANNED,
    KV_NO_PARTITION,
};

struct kv_stale_snapshot {
    bool is_found;
    hlc_time ts; /* It is 0 if the transaction already has the snapshot, or no group is read. */
};

/* What the caller knows about a statement. kv_stmt_begin sets only the first three fields. */
struct kv_statement {
    const struct kv_schema *const *schemas;
    uint32_t n_schemas;
    const uint8_t *modes;

    const struct kv_read *shared;   /* The snapshot that it must share, or NULL. */
    struct kv_stale_snapshot stale; /* The result of kv_find_stale_snapshot, if it is accepted. */
    enum kv_snapshot_use use;
    bool reads_other_tables; /* STABLE routines may read any table at its snapshot. */
    bool reads_latest;       /* It must see all commits under any isolation level. */
    bool is_read_only;       /* It neither writes nor locks rows. */
    bool allows_follower;    /* It is read-only, and calls nothing that could write. */
    bool is_nested;          /* Another statement is running around it. */
    bool loads_rows;         /* It is a COPY FROM. */
    bool can_retry;          /* It is a first attempt that runs at once and can be repeated. */
    bool needs_final;       /* A read restart would be impossible, observable or expensive (R17). */
    bool avoids_lock_waits; /* It prefers a snapshot below the commits in progress (R22). */
    bool is_short;          /* It is too short to gain from the processors of other nodes. */
    /* It is a query whose rows are never locked or followed to later versions (R27). */
    bool reads_only_snapshot;
    /* An enum kv_partition_use for each schema, or NULL if all count as KV_NO_PARTITION. */
    const uint8_t *partition_uses;
};

/* What follows from the snapshot for the execution. */
struct kv_statement_start {
    enum read_strategy strategy;
    bool reads_locally; /* Nearby replicas serve the scans, so no fragment should go to a leader. */
    bool may_restart;   /* A read restart may still follow the first rows (R16). */
};

/* Begins a statement, and fills `read` and, unless it is NULL, `start`. Fails with KV_RETRY_GATE if
 * a leader that is asked reports a conflicting table lock. */
int kv_statement_begin(struct task *task, struct kv_txn *txn, const struct kv_statement *statement,
                       struct kv_read *read, struct kv_statement_start *start,
                       struct err *err) MUST_CHECK;
/* Returns the name that EXPLAIN shows. */
const char *read_strategy_name(enum read_strategy strategy);

/* Looks for a snapshot that is at most `staleness_us` old and needs no leader. This is a separate
 * step, because the result decides which catalog the plan may use. Whatever the result, the node
 * keeps such snapshots available for some time. */
struct kv_stale_snapshot kv_find_stale_snapshot(struct task *task, struct kv_txn *txn,
                                                const struct kv_statement *statement,
                                                uint64_t staleness_us);
/* Declares that the transaction's earlier statements will read no more. Under READ COMMITTED, it
 * then keeps no row versions, unless it has exported a snapshot. */
void kv_txn_release_snapshots(struct kv_txn *txn);

/* Returns whether the snapshot needs no read restarts in the groups that were asked for it. */
static inline bool kv_read_is_final(const struct kv_read *read)
{
    return !read->n_pending;
}

#endif
