/* kv_txn_state.h: the state of a transaction at its gateway, divided by the files that own it.
 * kv_txn_check.c lists the invariants. */
#ifndef CAIRN_STORAGE_TXN_GROUP_KV_TXN_STATE_H
#define CAIRN_STORAGE_TXN_GROUP_KV_TXN_STATE_H

#include "base/hashmap.h"
#include "base/list.h"
#include "storage/tablet/placement_pin.h"
#include "storage/txn/group/kv_part.h"

enum { TXN_RECENT_PROBES = 8 };

/* A strong table lock that was granted to the transaction. */
struct kv_held_table_lock {
    struct kv_held_table_lock *next;  /* The previously granted lock on any table. */
    struct kv_held_table_lock *other; /* The previously granted lock on the same table. */
    storage_id storage;
    uint32_t seq;
    uint8_t mode;
};

/* A physical table that the transaction has created, and that other transactions cannot see yet. */
struct kv_private {
    struct kv_private *next;
    storage_id id;
    uint32_t created_seq;
    /* The sequence number of the table's bulk-loaded rows, or 0 if it has none. */
    uint32_t bulk_seq;
    /* The sequence number of the last bulk load, even if it was rolled back, or 0 if there was
     * none. */
    uint32_t filling;
    /* Whether the table also has ordinary writes, which go through the lock table. */
    bool plain_rows;
    bool has_versions; /* Whether resharding fills it with row versions (kv_reshard.h). */
    /* Whether it has rows that were committed after the transaction's snapshot, without their
     * versions (resharding.md, T11). */
    bool is_newer_than_snapshot;
    const struct kv_schema *schema;

    /* The rest is for a load that may continue in other groups (kv_private_range.h). */
    struct kv_load *load;
    bool is_rewritten;
    const struct kv_private_change *last_change;
    uint32_t joined_seq; /* The sequence number of its last creation outside the root group. */
    uint32_t assignment_count;
};

/* The rows that a transaction has inserted into a table, less those it has deleted. */
struct kv_growth {
    storage_id table;
    uint64_t rows;
    uint32_t row_bytes;
};

/* The results of the row locks that the last scan request took (storage/kv_lock_ahead.h). They
 * answer only a lock request with the same table, snapshot and options. */
struct kv_locked_ahead {
    /* The keys in the format of a TXN_OP_LOCK, followed from `keys_end` by the response to it. */
    struct buf bytes;
    size_t keys_end;
    size_t key_at, result_at; /* The offsets of the first key and result that are still unused. */
    storage_id storage;
    hlc_time read_ts;
    uint32_t seq; /* The transaction's sequence number when the rows were locked. */
    uint8_t isolation, mode, wait;
};

/* The state of a transaction's follower reads (kv_follower_int.h). */
struct kv_follower_state {
    hlc_time stale_ts;  /* The last snapshot that was chosen as a stale one. */
    hlc_time closed_ts; /* The last snapshot that was a replica's closed timestamp. */
    /* The statement's tables in the groups in which it only reads reference tables, as an array of
     * struct reference. */
    struct buf references;
    /* The number of scans at the snapshot `counted_ts` that went to a leader, hashed by group. */
    hlc_time counted_ts;
    uint8_t remote_scans[16];
    bool may_lease_shard; /* See kv_follower_take_shard_lease. */
    /* Whether the last statement's snapshot is below the clocks at which its groups checked the
     * transaction's locks (F10). */
    bool is_below_lock_checks;
};

/* The newest snapshot, which each statement copies into its struct kv_read (kv_snapshot.c). */
struct kv_snapshot {
    hlc_time read_ts; /* It is 0 if there is no snapshot yet. */
    uint16_t n_opened, n_pending;
    const uint32_t *opened;
    const struct kv_pending *pending;
};

/* What the reads of all statements so far depend on (kv_snapshot.c, kv_export.c). */
struct kv_txn_reads {
    /* The oldest snapshot at which a statement, a portal or an importer may still read, or 0. */
    hlc_time oldest_ts;
    /* The provisional snapshot that the statement's first scan will replace, or NULL. */
    struct kv_read *deferred;
    const struct kv_kept_list *group_lists; /* The earlier values of `opened`, newest first. */
    const struct kv_kept_list *table_lists; /* The same for kv_read.asked_tables. */
    const struct kv_hold *holds;            /* The locks that the last read relies on. */
    uint16_t n_holds;
    struct kv_exported *exported; /* The most recently exported snapshot. */
    hlc_time newest_ts;           /* The newest snapshot, with its uncertainty interval. */
    uint32_t acquiring_count;     /* The statements that are acquiring a snapshot. */
    bool needs_history;           /* Whether the row versions after `newest_ts` matter too (R27). */
};

/* The statement that began last (kv_statement.c). */
struct kv_txn_statement {
    uint32_t number;   /* The number of statements begun so far. */
    uint32_t seq;      /* The sequence number just before the statement began. */
    struct buf tables; /* Its tables and lock modes, encoded as a TXN_OP_OPEN body. */
    uint32_t *groups;  /* Their distinct root groups, until kv_statement_add_members. */
    uint32_t n_groups, cap_groups;
    bool forgoes_announcements; /* See kv_forgo_announcements. */
    bool expects_further_waits; /* See kv_expect_further_waits. */
    /* The clock when it asked for a snapshot below the commits in progress (R22), or 0. */
    hlc_time preceding_clock;
};

/* The sequence numbers of savepoints and rollbacks (kv_savepoint.c). */
struct kv_txn_undo {
    uint32_t last_savepoint;
    /* The last savepoint that followed a rollback with no write or lock in between. */
    uint32_t idle_savepoint;
    /* The rolled-back sequence number ranges that leaders must skip, in ascending order. */
    struct kv_seq_range *voided;
    uint16_t n_void, cap_void;
    /* All rolled-back ranges, as an ascending array of struct kv_seq_range. */
    struct buf rolled_back;
};

/* Serializable snapshot isolation (kv_certify.c, kv_enroll.c). */
struct kv_txn_ssi {
    /* Whether the client requested SERIALIZABLE. The level in the options may differ. */
    bool is_requested;
    bool only_reads, defers; /* READ ONLY and DEFERRABLE, as set by kv_txn_declare. */
    /* The state while the Raft leaders track the transaction's conflicts, or NULL. */
    struct kv_serial *serial;
    /* The last value of `serial` if a DEFERRABLE transaction has a safe snapshot, or NULL. */
    const struct kv_serial *safe_snapshot;
};

/* What the transaction has written (kv_write.c and the files that buffer or journal writes). */
struct kv_txn_writes {
    uint64_t table_bits;            /* The kv_txn_table_bit of each table that has received rows. */
    struct kv_growth growth[8];     /* The tables that have received the most rows. */
    bool expects_commit;            /* Whether kv_txn_expect_commit was called. */
    uint8_t buffering;              /* An enum kv_buffering. */
    struct kv_postponed *postponed; /* The writes that will be sent with COMMIT, or NULL. */
    int64_t announced_rows;         /* See kv_announced_rows. */
    struct temp_storage *temps;     /* The list of changed temporary tables. */
    struct kv_change_set *change_set; /* The records for the change journal, or NULL. */
    struct intmap watches;            /* The tables of kv_journal_watch. */
};

/* The physical tables that the transaction has created, and their loads (kv_write.c, kv_bulk.c). */
struct kv_txn_created {
    struct kv_private *tables; /* The newest is first. */
    struct intmap by_id;
    uint64_t tablet_bytes;    /* Reserved for the tablets that the commit will create. */
    uint16_t busy_bulk_lanes; /* A bit for each bulk request in flight (txn_command.h). */
    uint32_t joined_seq;      /* The highest that a table has had. */
    uint64_t bulk_request_count;
};

/* What the gateway remembers of the locks at the leaders (kv_table_lock.c, kv_held_rows.c). */
struct kv_txn_locks {
    struct kv_held_table_lock *tables; /* The newest is first. */
    struct intmap by_table;            /* The newest of these for each table ID. */
    struct kv_held_rows *held_rows;    /* Rows known to exist and to be locked, or NULL. */
    struct kv_locked_ahead ahead;
    /* Whether the locks may be in a Raft log, because kv_session_lock_persist or
     * kv_prepare_transaction was called. */
    bool kept;
    uint64_t family;      /* See kv_advisory_join_family. */
    uint64_t range_count; /* See kv_count_ranges. */
};

/* The state for deadlock detection, apart from the waits in struct kv_part (txn_deadlock.c). */
struct kv_txn_waits {
    /* The wait outside the storage layer that kv_txn_waits_for has reported. */
    struct txn_wait outside;
    bool killed; /* Whether the transaction was chosen as a victim during that wait. */
    bool passes; /* Whether the transaction may jump the lock queue to resolve a deadlock. */
    /* Whether row requests go to several groups at once, so that each of them may wait (L5). */
    bool asks_in_parallel;
    const char *report; /* Describes the deadlock in which the transaction is the victim. */
    uint64_t looks[TXN_RECENT_PROBES]; /* The latest searches that have visited the transaction. */
    uint32_t look_next;
    struct kv_yield *yield; /* That of the running statement, or NULL (kv_yield.h). */
};

/* The conditions and the progress of the commit (kv_commit.c, kv_prepared.c). */
struct kv_txn_commit {
    bool has_begun; /* Whether a request may have been sent, so that only the logs can decide. */
    bool is_preparing, passes_fence;
    bool drops; /* Whether the transaction drops physical tables. */
    /* Set if a bulk load request with an unknown outcome may still reach a leader. The transaction
     * can then only abort. */
    bool doomed;
    struct placement_pin pin;
    uint64_t lease_since_us;       /* From kv_txn_require_lease, or 0. */
    struct kv_commit_guard *guard; /* It must confirm the commit (kv_commit_ticket.h), or NULL. */
};

/* What decides whether the statement's first scan gives a final snapshot (kv_first_scan.h). */
struct kv_txn_first_scan {
    uint64_t move_count; /* The kv_range_move_count when the statement began. */
    bool is_only_read;   /* The statement reads nothing but the spans of that scan. */
};

enum { KV_LEASED_GROUPS_MAX = 8 };

/* The read leases that must outlast a query (kv_leased_scan.c). */
struct kv_txn_leases {
    uint32_t read_seq; /* That of the last query that may use leases in this way, or 0. */
    uint32_t count;
    uint64_t until_us; /* The first of the leases ends then. */
    struct kv_leased_group {
        struct txn_group *replica;
        uint64_t revocations;
    } groups[KV_LEASED_GROUPS_MAX];
};

/* The groups that the snapshot of the last statement does not ask (kv_late_groups.h). */
struct kv_txn_late {
    uint32_t first, count; /* Their positions in kv_txn_statement.groups. */
    bool may_be_scanned;
};

struct kv_txn {
    struct kv *kv;
    struct kv_core *core;
    struct arena arena;
    struct kv_txn_options options;
    struct kv_txn_id id;
    uint64_t started;
    struct list_node link; /* The link in the core's `active` list of transactions. */
    struct kv_txn *next_of_client, **link_of_client;
    struct kv_txn_sample *sample; /* What it has used, or NULL if it is not sampled. */

    enum kv_retry retry;
    uint32_t seq;
    uint32_t used_seq; /* The last sequence number under which a row was written or locked. */
    /* The first Raft group in which the transaction took a lock, or 0 if it has no locks yet. That
     * group's log records the transaction's outcome. */
    uint32_t anchor_group;
    uint32_t n_parts, cap_parts;
    struct kv_part *parts;

    struct kv_txn_statement statement;
    struct kv_snapshot snapshot;
    struct kv_txn_reads reads;
    struct kv_follower_state follower;
    struct kv_txn_ssi ssi;
    struct kv_txn_locks locks;
    struct kv_txn_waits waits;
    struct kv_txn_writes writes;
    struct kv_txn_created created;
    struct kv_txn_undo undo;
    struct kv_txn_commit commit;
    struct kv_txn_first_scan first_scan;
    struct kv_load *load; /* The running load that is being spread, or NULL. */
    struct kv_txn_leases leases;
    uint32_t read_database; /* See kv_txn_set_database. */

    struct kv_leased_keys *leased_keys; /* The newest check without a lock, or NULL (U8). */
    struct kv_txn_late late;
};

/* Returns the transaction's state in the group, or NULL if it has none or `txn` is NULL. */
static inline struct kv_part *kv_txn_find_part(const struct kv_txn *txn, uint32_t group)
{
    for (uint32_t i = 0; txn && i < txn->n_parts; i++)
        if (txn->parts[i].group == group)
            return &txn->parts[i];
    return NULL;
}

#endif
