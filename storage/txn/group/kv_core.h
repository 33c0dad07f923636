/* kv_core.h: what a node has in memory of transactions: its struct kv, the part of it a core owns,
 * the transactions of its sessions.
 *
 * struct kv is written while the node starts; afterwards only its atomics change. struct kv_core
 * belongs to its core: transactions begun there, the queues of what is still to be told to groups
 * (finishers), storage ids in reserve. A transaction's number carries its core in the upper byte,
 * so that whoever asks about it reaches the right core.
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
#include "storage/txn/group/exported_snapshots.h"
#include "storage/txn/group/temp_storage.h"

enum txn_method {
    TXN_METHOD_CALL = 32, /* txn_call.h */
    TXN_METHOD_GATEWAY,   /* what is a transaction of yours doing? */
    TXN_METHOD_EDGES,     /* one-way: a transaction of yours waits for these */
    TXN_METHOD_PROBE,     /* one-way: a path of waits to be followed */
    TXN_METHOD_KILL,      /* one-way: a transaction of yours is a deadlock's victim */
    TXN_METHOD_ACTIVE,    /* one-way: oldest read in use at the sender */
    TXN_METHOD_SIZES,     /* one-way: kv_size.h */
    TXN_METHOD_EXPORT,    /* the snapshot that a transaction of yours has exported */
};

enum {
    /* A node that is behind with the roster may hear of a group before it has it. */
    TXN_GROUP_ID_MAX = 1 + PLACE_DATA_GROUPS_MAX,
    TXN_CORE_SHIFT = 56,      /* of the transaction number */
    TXN_SLOT_CORE_SHIFT = 16, /* of the slot number */
    TXN_NODES_MAX = NODE_SET_MAX,
    TXN_ID_BATCH = 32,
    TXN_EDGES_MAX = 64, /* blockers of one wait that are told at a time */
    TXN_LOOKS_KEPT = 8,
};

#define TXN_MS UINT64_C(1000000)
#define TXN_CALL_NS                                                                                \
    (UINT64_C(10000) * TXN_MS) /* how long a request looks for a leader without a deadline */
#define TXN_COMMIT_NS (UINT64_C(30000) * TXN_MS) /* how long the fate of a commit is asked for */
#define TXN_DEADLOCK_NS (UINT64_C(1000) * TXN_MS)
#define TXN_EDGE_NS (UINT64_C(100) * TXN_MS)     /* a wait this long tells its gateway */
#define TXN_RELEASE_NS (UINT64_C(1000) * TXN_MS) /* how long the end of a transaction is told */
/* Kept locks of a node that is silent: so long, and a session that asks every KV_KEPT_MS is the
 * first to know that they go. */
#define TXN_KEPT_NS (2 * KV_KEPT_MS * TXN_MS)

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
    uint32_t faults;
    uint64_t lock_bytes_max;
    uint64_t spill_bytes; /* of one transaction in one group: beyond it, txn_spill */
    uint64_t retention_us;
    uint64_t recover_ns; /* an open outcome this old is looked into */
    bool recover_unasked;
    uint64_t offset_us;
    uint32_t n_cores;
    struct kv_core **cores;
    /* Answers a request to a group led here, on the group's core: the leader's txn_serve, set
     * before anything is sent. */
    int (*serve)(struct task *task, struct txn_group *g, const struct txn_call *call,
                 struct txn_result *result, struct err *err);
    /* By id; each is written by the group's core while the store opens. */
    _Atomic(struct txn_group *) groups[PLACE_DATA_GROUPS_MAX + 2];
    _Atomic uint32_t generations[PLACE_DATA_GROUPS_MAX + 2]; /* of the groups' spans, as heard */
    _Atomic bool ready; /* the store stands: requests are served */
    _Atomic bool stopping;
    _Atomic uint32_t background;                        /* fibers of ours that still run */
    _Atomic uint64_t oldest_read[TXN_NODES_MAX + 1];    /* by node: its report */
    _Atomic uint64_t oldest_read_at[TXN_NODES_MAX + 1]; /* local monotonic ns of it */
    struct lock sizes_lock;
    struct kv_sizes *sizes[PLACE_DATA_GROUPS_MAX + 2]; /* kv_size.h; by group, under the lock */
    struct temp_map temps;
};

/* A transaction another waits for. */
struct txn_edge {
    struct kv_txn_id txn;
    uint64_t started;
};

/* A wait, as the waiter's gateway knows it. */
struct txn_wait {
    hlc_time since;   /* when it began: tells it from the next */
    uint64_t look_us; /* when to look for a deadlock again, and how long to pause then */
    uint64_t pause_us;
    uint32_t found; /* circles where another should have given way */
    uint32_t n, cap;
    struct txn_edge *edges;
    const char *what; /* NULL: the end of a transaction */
    uint8_t hope;     /* enum kv_hope */
};

/* A group the transaction has something in. */
struct kv_part {
    uint32_t group;
    bool rows;     /* wrote there (not only locks) */
    bool gated;    /* table locks were asked for there */
    uint64_t gate; /* number of those it has; 0 = none known */
    uint64_t lock_epoch;
    uint64_t incarnation;
    uint64_t request; /* last request number used */
    bool asking;      /* a request that may wait is on its way */
    struct txn_wait wait;
};

/* A table lock that was given. */
struct kv_gate {
    struct kv_gate *next;  /* the one that was given before */
    struct kv_gate *other; /* the one that was given before on the same table */
    storage_id storage;
    uint32_t seq;
    uint8_t mode;
};

struct kv_private {
    struct kv_private *next;
    storage_id id;
    uint32_t created_seq;
    uint32_t bulk_seq; /* of the bulk rows it holds; 0 = none */
    uint32_t filling;  /* the last number of a filling, taken back or not; 0 = never filled */
    bool plain_rows;   /* has rows in the lock table too */
    const struct kv_schema *schema;
};

/* The rows that a transaction has inserted into a table, less those it has deleted. */
struct kv_growth {
    storage_id table;
    uint64_t rows;
    uint32_t row_bytes;
};

struct kv_txn {
    struct kv *kv;
    struct kv_core *core;
    struct arena arena;
    struct kv_txn_options options;
    bool serializable;        /* as asked for; kv_certify.h says what `options` has */
    bool only_reads, defers;  /* kv_txn_declare */
    struct kv_serial *serial; /* while it is enrolled */
    struct kv_txn *next_of_client, **link_of_client;
    struct kv_txn_id id;
    enum kv_retry retry;
    uint64_t started;
    uint32_t seq;
    uint32_t last_savepoint;
    uint32_t used_seq;       /* the last number something was written or locked with */
    uint32_t idle_savepoint; /* nothing was between it and the rollback before it */
    hlc_time read_ts;        /* of the snapshot; 0 = none yet */
    hlc_time read_ts_min;    /* a restart asks for at least that */
    hlc_time oldest_ts;      /* of its first statement: open portals may still read there */
    bool committing;
    bool kept;                      /* kv_keep was tried */
    bool drops;                     /* storages of it go */
    bool doomed;                    /* bulk rows of it may still arrive: it can only be aborted */
    uint32_t statements;            /* begun so far */
    struct txn_wait outside;        /* of storage: kv_txn_waits_for */
    bool killed;                    /* as a deadlock's victim, during that */
    bool passes;                    /* or let go first to end one */
    const char *report;             /* of its deadlock */
    uint64_t looks[TXN_LOOKS_KEPT]; /* for deadlocks, that came by last */
    uint32_t look_next;
    uint32_t anchor_group; /* 0 = nothing locked yet */
    uint32_t n_parts, cap_parts;
    struct kv_part *parts;
    uint16_t n_void, cap_void;
    struct kv_seq_range *voided; /* ascending; the rolled-back ranges that leaders must skip */
    struct buf rolled_back;      /* struct kv_seq_range, ascending: all rolled-back ranges */
    uint16_t n_opened;
    const uint32_t *opened;
    uint16_t n_pending;
    const struct kv_pending *pending;
    uint16_t n_holds; /* of the last reading */
    const struct kv_hold *holds;
    struct kv_exported *exported; /* kv_export.c; the last one */
    struct kv_private *privates;
    struct temp_storage *temps; /* that it has changed */
    uint64_t written;           /* kv_txn_table_bit of each table that it has written rows to */
    struct kv_growth growth[8]; /* of the tables that have grown most */
    struct kv_gate *gates;
    struct intmap gates_by_table; /* the last struct kv_gate of each */
    struct intmap privates_by_id;
    struct buf named;        /* by the last kv_stmt_begin: as the body of TXN_OP_OPEN */
    struct buf named_groups; /* u32 each */
    struct list_node link;   /* of the core's */
};

struct kv_core {
    struct kv *kv;
    struct core *core;
    uint32_t index;
    uint64_t txn_next;
    struct intmap txns; /* number -> kv_txn */
    struct list active; /* of kv_txn */
    struct finisher *finishers;
    uint32_t *free_slots; /* stack */
    uint32_t n_free_slots, cap_free_slots, slot_next;
    uint64_t order_next;
    struct mutex id_mutex;
    uint64_t id_next, id_end;
    struct lent_snapshots lent;
    _Atomic uint64_t oldest_read; /* of the core's transactions; UINT64_MAX = none */
};

static inline uint64_t kv_txn_table_bit(const struct kv_schema *schema)
{
    return schema->home < PLACE_SYSTEM_STORAGES ? 0 : UINT64_C(1) << schema->home % 64;
}

struct kv_core *kv_core_of(struct kv *kv, struct task *task);
/* NULL: this node has no replica of it, or is not ready. */
struct txn_group *txn_local_group(struct kv *kv, uint32_t id);
/* The group a shard lies in. */
uint32_t kv_group_of(struct kv *kv, const struct kv_schema *schema, uint32_t shard);

/* A fiber of our own, counted so that kv_node_stop waits for it. */
void txn_background(struct kv *kv, struct core *core, const char *name, task_fn *fn, void *arg);
void txn_background_done(struct kv *kv);

#endif
