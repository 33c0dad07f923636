/* store.h: one node's storage: its directory, its log, its manifest, the groups it carries and who
 * else does.
 *
 * store_open takes a locked directory with an identity (store_dir.h), raises the boot epoch
 * durably, recovers manifest and log, opens a replica of every group (empty and silent until its
 * leader calls on it, where the group has none here), and starts driving them on their cores.
 * From then on everything happens inside: log writes, messages to peers, elections, checkpoints,
 * snapshots. The floor above meets it through group.h.
 *
 * Invariants
 * 1. One server a directory (an advisory lock held as long as the store is open), one cluster a
 *    directory for ever.
 * 2. The boot epoch is durable before the first message leaves; it never repeats.
 * 3. A log write that failed is never retried: the store stops acknowledging and calls
 *    store_config.on_fatal, after which the process must end and recover.
 * 4. Messages of all groups to one node leave in one frame per loop turn, on the consensus
 *    connection; heartbeats on the liveness connection; snapshots on the bulk connection.
 * 5. The log is never truncated above a group's own checkpoint; a follower that needs what is gone
 *    gets a snapshot.
 *
 * Cores: store functions may be called on any core unless said otherwise. After TigerBeetle
 * (superblock, protocol-aware recovery), CockroachDB (store liveness), Scylla (a shard per core).
 */
#ifndef CAIRN_STORAGE_TABLET_STORE_H
#define CAIRN_STORAGE_TABLET_STORE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/cluster_version.h"
#include "base/err.h"
#include "base/runtime/hlc.h"
#include "storage/tablet/group.h"
#include "storage/tablet/node_set.h"

struct buf;
struct core;
struct env;
struct log;
struct rpc;
struct store_dir;
struct store_identity;
struct task;

enum { STORE_REPLICAS_MAX = 16 };

/* RPC methods of storage (1..127; base/rpc/rpc.h). */
enum {
    STORE_METHOD_RAFT = 1,           /* one-way, consensus class */
    STORE_METHOD_LIVENESS = 2,       /* one-way, liveness class */
    STORE_METHOD_SNAPSHOT = 3,       /* stream, bulk class */
    STORE_METHOD_PLACEMENT = 4,      /* placement/ */
    STORE_METHOD_COPY = 5,           /* stream, bulk class */
    STORE_METHOD_ORDER = 6,          /* placement/ */
    STORE_METHOD_SURVEY = 7,         /* placement/ */
    STORE_METHOD_TABLETS = 8,        /* group_space.c */
    STORE_METHOD_DIGEST = 9,         /* group_digest.h */
    STORE_METHOD_REPLICAS = 11,      /* placement/replica_survey.h */
    STORE_METHOD_FLOOR = 12,         /* group_retention.h */
    STORE_METHOD_RANGE_FILES = 13,   /* range_files.h */
    STORE_METHOD_CHECKPOINT = 14,    /* group_range_spread.c */
    STORE_METHOD_RANGE_PREPARE = 15, /* group_range_prepare.h; MOVE_RESERVE_LEVEL */
    STORE_METHOD_ABOVE = 16,         /* the first of storage/txn */
};

/* Where a group's replicas were when it began. A replica's raft id is its node's id. */
struct store_group_config {
    uint32_t group_id;
    uint8_t n_replicas;
    uint32_t nodes[STORE_REPLICAS_MAX];
};

/* Where messages for a store arrive: registered before the node listens, given to store_open when
 * there is a store; what comes before that is dropped. One a node. */
struct store_port;
struct store_port *store_port_create(struct rpc *rpc);
void store_port_destroy(struct store_port *port); /* after rpc_stop */

/* Planted faults, for the tests of the tests. */
enum store_bug {
    STORE_BUG_ACK_BEFORE_SYNC = 1,        /* raft is told of durability when the log was asked */
    STORE_BUG_CHECKPOINT_UNFLUSHED = 2,   /* a checkpoint does not wait for the tablets */
    STORE_BUG_SNAPSHOT_WITHOUT_STATE = 4, /* a snapshot does not replace the state store */
    STORE_BUG_LOG_CUT_AHEAD = 8,          /* the log is shortened ahead of the checkpoint */
    STORE_BUG_RESET_LOST = 16,            /* the log is not told of a snapshot put in place */
    STORE_BUG_OLD_LOG_KEPT = 32,          /* a start believes the log that a snapshot made void */
    STORE_BUG_SHED_EARLY = 64,        /* a replica forgets all once the roster wants it elsewhere */
    STORE_BUG_MEND_SHORT = 128,       /* a tablet is mended with all files of the copy but one */
    STORE_BUG_FINALIZE_UNASKED = 256, /* a node that is down is taken for upgraded */
    STORE_BUG_ADOPTS_UNFLUSHED = 512, /* a tablet adopts only what happens to be in files */
    STORE_BUG_KEPT_FILE_OMITTED = 1024,   /* a resumed snapshot is installed without a kept file */
    STORE_BUG_REUSE_UNPINNED = 2048,      /* A snapshot does not pin the files that it reuses. */
    STORE_BUG_SOURCE_AHEAD = 1 << 20,     /* A source supplies files that are ahead of its state. */
    STORE_BUG_SOURCE_FORGOTTEN = 1 << 21, /* A source supplies keys that it has forgotten. */
    STORE_BUG_TRIMS_AHEAD = 1 << 22,      /* A tree is trimmed by a state that is behind it. */
    STORE_BUG_RECOVERY_DROPS_TAIL = 1 << 15, /* A survivor keeps only what it has applied. */
};
uint32_t store_bugs(const struct store *store);

struct store_config {
    const struct group_machine_ops *machine;
    void *machine_factory;
    struct rpc *rpc; /* serves this node; peers are told by rpc_peer_set */
    struct store_port *port;
    struct log *log;                         /* may be NULL */
    const struct store_group_config *groups; /* every group of the cluster, here or not; copied */
    size_t n_groups;
    uint64_t max_clock_offset_us; /* 0 = 250 ms */
    uint64_t memtable_bytes_max;  /* of the node; 0 = 64 MiB */
    uint64_t log_bytes_max;       /* above it groups are checkpointed; 0 = by the memtables */
    uint64_t log_segment_bytes;   /* 0 = wal.h's */
    uint64_t log_pending_bytes_max; /* asked of the log, not yet written; 0 = wal.h's */
    uint64_t log_retain_bytes;    /* kept for slow followers, a group; 0 = 32 MiB */
    uint64_t block_cache_bytes;   /* 0 = 64 MiB */
    bool accept_loss;             /* of a node alone: what a damaged log lost is given up */
    uint32_t bugs;                /* enum store_bug; tests only */
    /* The log failed: nothing is acknowledged any more. Called once; the server logs and exits. */
    void (*on_fatal)(void *arg, const struct err *err);
    void *fatal_arg;
    /* On core 0: the identity has a newer roster, and rpc must be told. May be NULL. */
    void (*on_roster)(void *arg);
    void *roster_arg;
    uint32_t open_files_max; /* The table files that stay open; 0 = 256. */
};

/* take_dir: closed by store_close, also when opening fails. */
int store_open(struct task *task, struct env *env, struct store_dir *take_dir,
               const struct store_config *config, struct store **out, struct err *err) MUST_CHECK;
/* The first half of closing, while the other nodes still hear this one: leaderships are handed over
 * where that works, and checkpoints save the next start work. From now on commands are refused, and
 * nobody waits for one any more. */
void store_leave(struct task *task, struct store *store);
/* The second, after rpc_stop: what was served to other nodes held tablets and their files. Flushes
 * nothing (the log has it), frees. */
void store_close(struct task *task, struct store *store);
/* Whoever waits for an entry of his hears that its outcome is unknown. For shutting down: without a
 * quorum nothing else would end such a wait. */
void store_end_waits(struct task *task, struct store *store);

uint32_t store_node_id(const struct store *store);
uint64_t store_block_cache_bytes(const struct store *store);
uint32_t store_boot_epoch(const struct store *store);
const uint8_t *store_cluster_id(const struct store *store); /* 16 bytes */
struct env *store_env(const struct store *store);
struct hlc *store_hlc(struct store *store); /* the node's; atomic, any core */
uint64_t store_max_clock_offset_us(const struct store *store);
/* Commands are refused: there is no room for them on this node's disk. */
bool store_is_disk_full(const struct store *store);
/* For how long the log has waited for its disk, once that has made the node fall silent; else 0. */
uint64_t store_log_stalled_ms(const struct store *store);
/* Data groups of the cluster that take tablets (place.h). Only rises. */
uint32_t store_data_group_count(const struct store *store);

/* ---- groups and routes ---- */

struct store_route {
    uint8_t n_replicas;
    uint32_t nodes[STORE_REPLICAS_MAX];
    uint32_t leader_node; /* a hint: 0 = unknown */
};
/* False: no such group in the cluster. */
bool store_route(const struct store *store, uint32_t group_id, struct store_route *route);
/* Teaches the route cache what a "leader elsewhere" answer said; a local replica knows better and
 * ignores it. */
void store_leader_hint(struct store *store, uint32_t group_id, uint32_t node);
/* Their ids are 1 to this. Only rises. */
uint32_t store_group_count(const struct store *store);
/* Where the roster wants its replicas. */
struct node_set store_group_holders(const struct store *store, uint32_t group_id);
/* The core a local group lives on. */
struct core *store_group_core(const struct store *store, uint32_t group_id);
/* The local replica; NULL when none. Use it on its core only. */
struct group *store_group(const struct store *store, uint32_t group_id);

/* Appends u32 group | u64 bytes of its files to `sizes` for each group that the node leads. Unless
 * `requests` is NULL, it gets u64 table | u64 count for each of their tablets that had requests
 * (group_tablet_count_request), and these counts begin anew. */
void store_weigh_led(struct task *task, struct store *store, struct buf *sizes,
                     struct buf *requests);
/* Whole tablets leave this node no faster, all streams together; 0: no limit. */
void store_set_copy_rate(struct store *store, uint64_t bytes_per_second);
/* One try to give the group's lead to the node, if it is led here and in place: in a lull that
 * comes within lull_ms, or then `anyway`. */
void store_give_lead(struct task *task, struct store *store, uint32_t group_id, uint32_t target,
                     uint32_t lull_ms, bool anyway);

/* ---- the roster (membership.md) ---- */

uint32_t store_roster_version(const struct store *store);
/* The cluster's (kv_cluster_version.h): no program below it is in, or ever will be again. */
uint32_t store_level(const struct store *store);
/* Raises it to this program's, durably, if this node is the only one. */
int store_level_raise_alone(struct task *task, struct store *store, struct err *err) MUST_CHECK;
/* All that are not gone; those of them that may serve; those of these that make majorities. */
struct node_set store_nodes(const struct store *store);
struct node_set store_nodes_serving(const struct store *store);
struct node_set store_nodes_counted(const struct store *store);
struct node_set store_nodes_leaving(const struct store *store);
/* It is drained or leaves: it shall lead nothing. */
bool store_node_drains(const struct store *store, uint32_t node);
/* How many groups that belong here have not finished moving; of how many that belong here. */
uint32_t store_groups_moving(const struct store *store, uint32_t *held);
bool store_leads_roster(const struct store *store);

/* What the layers above the store tell the other nodes about this one. */
enum node_condition {
    NODE_RUNS_WORKERS, /* Stopping it would cancel scheduled work, so a drain waits. */
    NODE_SERVES_ALL,   /* Nothing speaks against sending clients to it. */
    NODE_CONDITION_COUNT
};
void store_set_condition(struct store *store, enum node_condition condition, bool holds);

/* What a node said in its last heartbeat. */
struct store_report {
    uint32_t roster_version;
    bool in_place; /* by that roster none of its groups is moving */
    bool leads;    /* some group */
    bool has_outdated_pins; /* A commit there relies on an earlier roster (placement_pin.h). */
    bool disk_full;
    bool runs_workers, serves_all; /* See enum node_condition. */
};
/* These on core 0. */
struct store_report store_report_of(const struct store *store, uint32_t node);
/* *leading_term is the term in which this node leads group 1, or 0. A leader has the newest roster
 * afterwards. */
int store_roster_refresh(struct task *task, struct store *store, uint64_t *leading_term,
                         struct err *err) MUST_CHECK;
/* It counts if none of its version came first. *taken false: not so far; it may still. */
int store_roster_propose(struct task *task, struct store *store, const struct store_identity *next,
                         bool *taken, struct err *err) MUST_CHECK;

/* ---- liveness ---- */

/* Does this node believe `node` is up (an answer within the support interval and the patience for
 * it)? Itself: true. */
bool store_node_alive(const struct store *store, uint32_t node);
/* Returns whether `node` has just sent a ping, but has answered none since this node started. */
bool store_node_is_appearing(const struct store *store, uint32_t node);
/* How much longer than usual `node` may be silent, because it or this node is starved of CPU or
 * this node has just paused. It is 0 for a node that is lost or refuses connections. No lease
 * depends on it. */
uint64_t store_patience_us(const struct store *store, uint32_t node);
/* The largest patience for any node, this one included. */
uint64_t store_patience_any_us(const struct store *store);
/* The total time for which this node has paused. Timeouts subtract it. */
uint64_t store_paused_us(const struct store *store);
/* Boot epoch last heard of; 0 = never heard. */
uint32_t store_node_epoch(const struct store *store, uint32_t node);
/* May this node serve, and has it the support of a majority of those that count (may it go on
 * planning statements, holding catalog leases)? */
bool store_has_quorum(const struct store *store);
/* The same, without a moment of having none since then (store_clock_us): what was read then is
 * still what a quorum would let this node go by. */
bool store_has_quorum_since(const struct store *store, uint64_t since_us);
/* Whether this node has a quorum and no majority has revoked its support since then. There may
 * have been lapses, but no schema change has ignored this node's locks during them. */
bool store_is_unrevoked_since(const struct store *store, uint64_t since_us);
/* For how long it has had none. */
uint64_t store_cut_off_ms(const struct store *store);
/* Gives the error a hint that names those of these nodes that are not alive; returns its code. */
int store_name_silent(const struct store *store, struct node_set among, struct err *err);
uint64_t store_clock_us(const struct store *store);
/* Revokes this node's support for `node` if its last promise and the patience for it ended at
 * least `grace_us` ago, and returns whether it has. `node` learns of it with its next answer. */
bool store_revoke_support(const struct store *store, uint32_t node, uint64_t grace_us);
/* Another value whenever this node has renewed its support for `node`. */
uint64_t store_support_until(const struct store *store, uint32_t node);
/* Rises whenever another node's support begins or ends, and when one has restarted. */
uint32_t store_support_changes(const struct store *store);

/* ---- status (cairnctl, metrics) ---- */

struct store_tablet_status {
    uint64_t storage;
    uint16_t shard;
    uint32_t version;     /* of its schema */
    uint64_t rows, bytes; /* estimates: files and memtable */
    const char *damage;   /* what of it cannot be read here: file and offset; NULL = nothing */
};
struct store_group_status {
    uint32_t group_id;
    uint32_t core;
    uint8_t role; /* enum raft_role */
    uint8_t quarantine;
    uint64_t term;
    uint32_t leader_node;
    uint64_t first_index, last_index, commit_index, applied_index, checkpoint_index;
    bool current; /* has applied all that was committed when its leader was last heard */
    uint64_t behind; /* so many entries of those are not applied */
    uint64_t lease_left_us;
    uint64_t state_bytes;
    uint8_t n_replicas; /* that vote */
    uint32_t nodes[STORE_REPLICAS_MAX];
    struct node_set coming; /* where it belongs too, and does not vote or count yet */
    uint32_t n_tablets;
    struct store_tablet_status *tablets; /* in the arena; by storage and shard */
};
struct wal_stats;
struct lsm_node_stats;
/* What the node's log and its tablets have done so far. */
void store_stats_get(const struct store *store, struct wal_stats *log,
                     struct lsm_node_stats *tablets);
/* Table files read to see whether they can be, each once a week. Since the start. */
struct store_scrub {
    uint64_t files, bytes, damaged;
};
void store_scrub_get(const struct store *store, struct store_scrub *out);
struct arena;
/* Local groups in id order; visits each group's core. */
int store_status(struct task *task, struct store *store, struct arena *arena,
                 struct store_group_status **groups, size_t *n_groups, struct err *err) MUST_CHECK;
/* Without their tablets, of which there may be thousands. */
int store_status_brief(struct task *task, struct store *store, struct arena *arena,
                       struct store_group_status **groups, size_t *n_groups,
                       struct err *err) MUST_CHECK;

#endif
