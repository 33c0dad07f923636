/* kv_core.h: the in-memory transaction state of a node (struct kv), of each core (struct kv_core)
 * and of each transaction (struct kv_txn).
 *
 * struct kv is initialized at startup, and afterwards only its atomic fields change. Each struct
 * kv_core is owned by one core. It holds the transactions that began there, the queues of outcomes
 * that still have to be sent to Raft groups (`finishers`), and a reserve of physical table IDs. The
 * top byte of a transaction number is the index of its core, so that a request about the
 * transaction can be routed to that core.
 */
#ifndef CAIRN_STORAGE_TXN_KV_CORE_H
#define CAIRN_STORAGE_TXN_KV_CORE_H

#include <stdatomic.h>

#include "base/hashmap.h"
#include "base/lock.h"
#include "base/rpc/rpc.h"
#include "base/runtime/core.h"
#include "base/runtime/env.h"
#include "base/runtime/log.h"
#include "base/runtime/sync.h"
#include "storage/kv_schema.h"
#include "storage/lsm/lsm.h"
#include "storage/tablet/place.h"
#include "storage/tablet/store.h"
#include "storage/txn/entry/kv_read.h"
#include "storage/txn/entry/txn_call.h"
#include "storage/txn/entry/txn_fault.h"
#include "storage/txn/group/clock_state.h"
#include "storage/txn/group/exported_snapshots.h"
#include "storage/txn/group/kv_part.h"
#include "storage/txn/group/reference_set.h"
#include "storage/txn/group/temp_storage.h"

enum txn_method {
    TXN_METHOD_CALL = 32, /* A request to a group's leader (txn_call.h). */
    /* Asks the node that runs a transaction (its gateway) for that transaction's state. */
    TXN_METHOD_GATEWAY,
    /* One-way. Tells the node that runs a waiting transaction which transactions block it. */
    TXN_METHOD_EDGES,
    /* One-way. Asks the node that runs a transaction to extend a deadlock search along that
     * transaction's edges in the wait-for graph. */
    TXN_METHOD_PROBE,
    /* One-way. Tells the node that runs a transaction that the transaction is a deadlock victim. */
    TXN_METHOD_KILL,
    TXN_METHOD_ACTIVE, /* One-way. Reports the oldest read timestamp in use at the sender. */
    TXN_METHOD_SIZES,  /* One-way. Reports table sizes (kv_size.h). */
    /* Requests an exported snapshot from the node that runs the exporting transaction. */
    TXN_METHOD_EXPORT,
    TXN_METHOD_CLOCK = 210,   /* Requests a node's clock (kv_clock.h). */
    TXN_METHOD_JOURNAL_NEWS,  /* One-way. Wakes readers of the change journal (journal_news.h). */
    TXN_METHOD_COMMIT_NOTICE, /* One-way. Tells a leader of a commit (commit_notice.h). */
    TXN_METHOD_RECLAIM,       /* Requests the locks of a group (txn_lock_report.h). */
};

enum {
    /* The highest possible group ID. IDs are checked against this constant because a node with an
     * outdated membership record may see the ID of a group that it has not opened yet. */
    TXN_GROUP_ID_MAX = 1 + PLACE_DATA_GROUPS_MAX,
    TXN_CORE_SHIFT = 56, /* The bit position of the core index in a transaction number. */
    /* The bit position of the core index in the number of a commit slot, where a Raft group keeps a
     * commit's outcome in case the response is lost. */
    TXN_SLOT_CORE_SHIFT = 16,
    TXN_NODES_MAX = NODE_SET_MAX,
    TXN_ID_BATCH = 32,
    TXN_EDGES_MAX = 64, /* The maximum number of blocking transactions reported for one wait. */
    TXN_RECENT_PROBES = 8,
};

#define TXN_MS UINT64_C(1000000)
#define TXN_CALL_NS                                                                                \
    (UINT64_C(10000) *                                                                             \
     TXN_MS) /* How long a request without a deadline keeps looking for a leader. */
/* How long the session's node keeps trying to learn the outcome of a commit. */
#define TXN_COMMIT_NS (UINT64_C(30000) * TXN_MS)
#define TXN_DEADLOCK_NS (UINT64_C(1000) * TXN_MS)
/* After this time, a leader reports a lock wait to the node that runs the waiting transaction, for
 * deadlock detection. */
#define TXN_EDGE_NS (UINT64_C(100) * TXN_MS)
/* How long the session's node keeps trying to notify a leader that a transaction has ended. */
#define TXN_RELEASE_NS (UINT64_C(1000) * TXN_MS)

struct kv_core;
struct finisher;
struct txn_group;

struct kv {
    struct runtime *runtime;
    struct env *env;
    struct rpc *rpc;
    struct store *store;
    struct hlc *hlc;
    uint32_t self;
    uint32_t boot_epoch;
    uint64_t faults;
    /* When a transaction's writes in one Raft group exceed this size, they are moved from the
     * leader's memory to a private tablet (txn_spill). */
    uint64_t spill_bytes;
    uint64_t retention_us;
    /* Recovery starts for a transaction whose outcome has been undecided for this long. */
    uint64_t recover_ns;
    bool recover_unasked;
    uint64_t offset_us;
    uint64_t started_ns; /* The monotonic time at which this struct was created. */
    uint32_t n_cores;
    struct kv_core **cores;
    /* Executes a request for a group that this node leads. It points to txn_serve_covered in the
     * leader module and is set before any request is sent. */
    int (*serve)(struct task *task, struct txn_group *g, const struct txn_call *call,
                 struct txn_result *result, struct err *err);
    /* The local replicas, indexed by group ID. Each element is set by the group's core while the
     * store opens. */
    _Atomic(struct txn_group *) groups[PLACE_DATA_GROUPS_MAX + 2];
    /* For each Raft group, the last known value of the counter that increases when keys move to
     * another group. */
    _Atomic uint32_t generations[PLACE_DATA_GROUPS_MAX + 2];
    _Atomic bool ready; /* Whether the store is open and requests are served. */
    _Atomic bool stopping;
    _Atomic bool is_fenced;      /* See storage/kv_fence.h. */
    _Atomic uint32_t background; /* The number of running fibers that txn_background started. */
    /* The rounds of spilled rows that are in memory, and those that are still being read. */
    _Atomic uint32_t settle_round_count, settle_read_count;
    /* The oldest read timestamp that each node has reported, indexed by node ID. */
    _Atomic uint64_t oldest_read[TXN_NODES_MAX + 1];
    /* When each node's report arrived, in nanoseconds of the local monotonic clock. */
    _Atomic uint64_t oldest_read_at[TXN_NODES_MAX + 1];
    struct lock sizes_lock;
    /* The table sizes of each group (kv_size.h), protected by sizes_lock. */
    struct kv_sizes *sizes[PLACE_DATA_GROUPS_MAX + 2];
    struct temp_map temps;
    struct reference_set references;
    /* The task for which a single node has finalized its upgrade, until that is reported. */
    const struct task *_Atomic finalizer;
};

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

/* The state of a transaction's follower reads (kv_follower.c, kv_follower_scan.c). */
struct kv_follower_state {
    const struct kv_follower_start *start; /* Set while a statement begins on a follower. */
    hlc_time stale_ts;                     /* The last snapshot that was chosen as a stale one. */
    hlc_time closed_ts; /* The last snapshot that was a replica's closed timestamp. */
    /* The statement's tables in the groups in which it only reads reference tables, as an array of
     * struct reference. */
    struct buf references;
    /* The number of scans at the snapshot `counted_ts` that went to a leader, hashed by group. */
    hlc_time counted_ts;
    uint8_t remote_scans[16];
    bool may_lease_shard; /* See kv_follower_allow_shard_lease. */
    /* Whether the last statement's snapshot is below the clocks at which its groups checked the
     * transaction's locks (F10). */
    bool is_below_lock_checks;
};

struct kv_txn {
    struct kv *kv;
    struct kv_core *core;
    struct arena arena;
    struct kv_txn_options options;
    /* Whether the client requested SERIALIZABLE. The level in `options` may differ (kv_certify.h).
     */
    bool serializable;
    bool only_reads, defers; /* READ ONLY and DEFERRABLE, as set by kv_txn_declare. */
    /* The SERIALIZABLE state while the Raft leaders track the transaction's conflicts, or NULL. */
    struct kv_serial *serial;
    /* The last value of `serial` if a DEFERRABLE transaction has a safe snapshot, or NULL. */
    const struct kv_serial *safe_snapshot;
    struct kv_txn *next_of_client, **link_of_client;
    struct kv_txn_id id;
    enum kv_retry retry;
    uint64_t started;
    uint32_t seq;
    uint32_t last_savepoint;
    uint32_t used_seq; /* The last sequence number under which a row was written or locked. */
    /* The last savepoint that followed a rollback with no write or lock in between. */
    uint32_t idle_savepoint;
    hlc_time read_ts;     /* The snapshot timestamp, or 0 if there is no snapshot yet. */
    hlc_time read_ts_min; /* The minimum snapshot timestamp for a restarted statement. */
    /* The oldest snapshot at which a statement, a portal or an importer may still read, or 0. */
    hlc_time oldest_ts;
    /* The provisional snapshot that the statement's first scan will replace, or NULL. */
    struct kv_read *deferred_read;
    struct kv_locked_ahead locked_ahead;
    bool committing, is_preparing, passes_fence;
    uint64_t lease_since_us;       /* From kv_txn_require_lease, or 0. */
    struct kv_commit_guard *guard; /* It must confirm the commit (kv_commit_ticket.h), or NULL. */
    /* Whether the transaction's locks may be in a Raft log, because kv_session_lock_persist or
     * kv_prepare_transaction was called. */
    bool kept;
    bool drops; /* Whether the transaction drops physical tables. */
    /* Set if a bulk load request with an unknown outcome may still reach a leader. The transaction
     * can then only abort. */
    bool doomed;
    uint16_t busy_bulk_lanes; /* A bit for each bulk request in flight (txn_command.h). */
    uint64_t bulk_request_count;
    uint32_t statements; /* The number of statements begun so far. */
    /* The wait outside the storage layer that kv_txn_waits_for has reported. */
    struct txn_wait outside;
    /* Whether the transaction was chosen as a deadlock victim during the `outside` wait. */
    bool killed;
    bool passes; /* Whether the transaction may jump the lock queue to resolve a deadlock. */
    /* The text that describes the deadlock in which the transaction is the victim. */
    const char *report;
    /* The most recent deadlock searches that have visited this transaction. */
    uint64_t looks[TXN_RECENT_PROBES];
    uint32_t look_next;
    /* The first Raft group in which the transaction took a lock, or 0 if it has no locks yet. That
     * group's log records the transaction's outcome. */
    uint32_t anchor_group;
    bool expects_commit;            /* Whether kv_txn_expect_commit was called. */
    struct kv_postponed *postponed; /* The writes that will be sent with COMMIT, or NULL. */
    uint8_t buffering;              /* An enum kv_buffering. */
    int64_t announced_rows;         /* See kv_announced_rows. */
    /* The value of `statements` at the last call of kv_forgo_announcements. */
    uint32_t unannounced_statement;
    /* The value of `statements` at the last call of kv_expect_further_waits. */
    uint32_t waiting_statement;
    /* The value of `statements` during the statement of the last kv_snapshot_precede_commits, and
     * the clock at that call. */
    uint32_t preceding_statement;
    hlc_time preceding_clock;
    /* Whether row requests go to several groups at once, so that each of them may wait (L5). */
    bool asks_in_parallel;
    uint32_t n_parts, cap_parts;
    struct kv_part *parts;
    uint16_t n_void, cap_void;
    /* The rolled-back sequence number ranges that leaders must skip, in ascending order. */
    struct kv_seq_range *voided;
    /* All rolled-back ranges, as an ascending array of struct kv_seq_range. */
    struct buf rolled_back;
    uint16_t n_opened;
    const uint32_t *opened;
    const struct kv_group_list *group_lists; /* The earlier values of `opened`, newest first. */
    uint16_t n_pending;
    const struct kv_pending *pending;
    /* The number of `holds`, which list the locks that the last read relies on. */
    uint16_t n_holds;
    const struct kv_hold *holds;
    struct kv_follower_state follower;
    struct kv_exported *exported;     /* The most recently exported snapshot (kv_export.c). */
    struct kv_change_set *change_set; /* The records for the change journal, or NULL. */
    struct kv_private *privates;
    struct temp_storage *temps; /* The list of temporary tables that the transaction has changed. */
    /* A bit mask with the kv_txn_table_bit of each table that the transaction has written rows to.
     */
    uint64_t written;
    struct kv_growth growth[8]; /* The tables to which the transaction has added the most rows. */
    struct kv_held_rows *held_rows; /* Rows known to exist and to be locked, or NULL. */
    struct kv_held_table_lock *gates;
    /* Maps a table ID to the most recent struct kv_held_table_lock on that table. */
    struct intmap table_locks_by_table;
    struct intmap privates_by_id;
    struct intmap watches; /* The tables of kv_journal_watch. */
    /* The tables and lock modes of the last kv_stmt_begin, encoded as a TXN_OP_OPEN body. */
    struct buf named;
    uint32_t named_seq;           /* The sequence number just before that statement began. */
    struct buf named_groups;      /* The Raft groups of the tables in `named`, as a u32 each. */
    struct kv_txn_sample *sample; /* What it has used, or NULL if it is not sampled. */
    struct list_node link;        /* The link in the core's `active` list of transactions. */
    uint64_t new_tablet_bytes;    /* Reserved for the tablets that its commit will create. */
    uint64_t family;              /* See kv_advisory_join_family. */
    uint64_t range_count;         /* See kv_count_ranges. */
    struct kv_yield *yield;       /* That of the running statement, or NULL (kv_yield.h). */
};

/* The sample of a core's transactions since its last report (storage/kv_workload.h). */
struct kv_sampler {
    uint64_t counted_until; /* The core's txn_next at that report. */
    uint64_t interval;      /* One in so many transactions is sampled. */
    uint32_t begun_count, begun_max;
    struct buf ended; /* The encoded samples. */
};

struct kv_core {
    struct kv *kv;
    struct core *core;
    uint32_t index;
    uint64_t txn_next;
    struct intmap txns; /* Maps a transaction number to its struct kv_txn. */
    struct list active; /* The list of the core's running transactions (struct kv_txn). */
    struct finisher *finishers;
    /* Maps the number of an own transaction to its outcome, until all groups have resolved it. */
    struct intmap resolving;
    bool is_searching; /* Whether the fiber runs that starts the core's deadlock searches. */
    struct kv_sampler sampler;
    /* A stack of unused commit slot numbers. A slot is where a Raft group keeps a commit's outcome
     * in case the response is lost (transactions.md, O9). */
    uint32_t *free_slots;
    uint32_t n_free_slots, cap_free_slots, slot_next;
    uint64_t order_next;
    /* The last second in which a COMMIT failed together with its writes, and how many did (W6). */
    uint64_t postponed_failure_second;
    uint32_t postponed_failure_count;
    struct mutex id_mutex;
    uint64_t id_next, id_end;
    struct exported_snapshots lent;
    struct clock_rounds clock;
    /* The oldest read timestamp of the core's transactions, or UINT64_MAX if there is none. */
    _Atomic uint64_t oldest_read;
    _Atomic uint32_t journal_reader_count;
    struct wait_queue journal_news; /* The core's readers of the change journal wait here. */
    hlc_time journal_ts;            /* The newest commit that they were told of. */
    struct list lock_logs;          /* The logs of the core's transactions (lock_log.h). */
    uint64_t lock_log_count;        /* The number of logs that were ever created. */
    /* For each Raft group, the highest term whose leader has asked for these logs. */
    uint64_t reported_terms[TXN_GROUP_ID_MAX + 1];
};

static inline uint64_t kv_txn_table_bit(const struct kv_schema *schema)
{
    return schema->home < PLACE_SYSTEM_STORAGES ? 0 : UINT64_C(1) << schema->home % 64;
}

struct kv_core *kv_core_of(struct kv *kv, struct task *task);
/* Returns this node's replica of the group, or NULL if it has none or is not ready yet. */
struct txn_group *txn_local_group(struct kv *kv, uint32_t id);
/* Returns the ID of the Raft group that stores the shard. */
uint32_t kv_group_of(struct kv *kv, const struct kv_schema *schema, uint32_t shard);

/* Starts a background fiber that kv_node_stop will wait for. The fiber must call
 * txn_background_done when it ends. */
void txn_background(struct kv *kv, struct core *core, const char *name, task_fn *fn, void *arg);
void txn_background_done(struct kv *kv);

#endif
