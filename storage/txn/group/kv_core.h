/* kv_core.h: the in-memory transaction state of a node (struct kv) and of each core (struct
 * kv_core).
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
#include "storage/txn/group/kv_txn_state.h"
#include "storage/txn/group/needed_reads.h"
#include "storage/txn/group/range_directory.h"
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
    TXN_METHOD_ACTIVE, /* One-way. Reports the read timestamps in use (read_report.h). */
    TXN_METHOD_SIZES,  /* One-way. Reports table sizes (kv_size.h). */
    /* Requests an exported snapshot from the node that runs the exporting transaction. */
    TXN_METHOD_EXPORT,
    TXN_METHOD_RECALL = 206,  /* Recalls the insert permits of a group (insert_permit.h). */
    TXN_METHOD_CLOCK = 210,   /* Requests a node's clock (kv_clock.h). */
    TXN_METHOD_JOURNAL_NEWS,  /* One-way. Wakes readers of the change journal (journal_news.h). */
    TXN_METHOD_COMMIT_NOTICE, /* One-way. Tells a leader of a commit (commit_notice.h). */
    TXN_METHOD_RECLAIM,       /* Requests the locks of a group (txn_lock_report.h). */
    TXN_METHOD_RANGES,        /* One-way. Announces key ranges (range_gossip.h). */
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
};

#define TXN_MS UINT64_C(1000000)
#define TXN_CALL_NS (UINT64_C(10000) * TXN_MS) /* How long a request keeps looking for a leader. */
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
    struct lock reads_lock; /* It protects `needed_reads`, also those of the cores. */
    /* The timestamps that each node has reported (read_report.h), indexed by node ID. */
    struct needed_reads needed_reads[TXN_NODES_MAX + 1];

    struct range_directory directory;
    uint32_t directory_process; /* It tells this directory from the node's earlier ones. */
    _Atomic uint64_t directory_positions[TXN_NODES_MAX + 1]; /* See range_gossip.h. */
    struct kv_database_lookup database_lookup;

    /* The write lease of storage/kv_fence.h. */
    _Atomic uint64_t write_lease_ns, suspended_until_ns;
    _Atomic bool is_replaced, has_ended_lease_waits;
    /* What this node knows about each group's change journal (kv_journal_groups.h). */
    _Atomic uint8_t journal_groups[TXN_GROUP_ID_MAX + 1];
    _Atomic uint64_t chunk_bytes; /* The chunks of change sets that are being stored. */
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
    struct needed_reads needed_reads; /* The timestamps at which the core may still read. */
    struct intmap row_surplus;        /* The counts of kv_row_placement.c for each table. */
    struct insert_permit *permits;    /* The cache of insert_permit.c, or NULL. */
    uint64_t recall_count;            /* The recalls of permits that the core has served. */
};

static inline uint64_t kv_txn_table_bit(const struct kv_schema *schema)
{
    return schema->home < PLACE_SYSTEM_STORAGES ? 0 : UINT64_C(1) << schema->home % 64;
}

struct kv_core *kv_core_of(struct kv *kv, struct task *task);
void kv_core_clear_row_surplus(struct kv_core *core);
/* Returns this node's replica of the group, or NULL if it has none or is not ready yet. */
struct txn_group *txn_local_group(struct kv *kv, uint32_t id);
/* Returns the root group of the shard. Its keys may be elsewhere (storage/kv_range.h). */
uint32_t kv_group_of(struct kv *kv, const struct kv_schema *schema, uint32_t shard);

/* Starts a background fiber that kv_node_stop will wait for. The fiber must call
 * txn_background_done when it ends. */
void txn_background(struct kv *kv, struct core *core, const char *name, task_fn *fn, void *arg);
void txn_background_done(struct kv *kv);

#endif
