/* store_int.h: what the files of a store share: the node's part (store.c, store_live.c,
 * store_net.c, store_membership.c) and each core's part of it.
 *
 * struct store is divided by the files that maintain it. Any core may read the atomic fields of its
 * parts, and only core 0 uses their tasks, timers and buffers. The simulators check the invariants
 * between the parts (tests/sim/store_invariants.c). struct store_core belongs to its core: its
 * groups, its outgoing messages of this turn, and the list of groups whose effects wait for the end
 * of the turn.
 */
#ifndef CAIRN_STORAGE_TABLET_STORE_INT_H
#define CAIRN_STORAGE_TABLET_STORE_INT_H

#include <stdatomic.h>

#include "base/rpc/rpc.h"
#include "base/runtime/core.h"
#include "base/runtime/env.h"
#include "base/runtime/hlc.h"
#include "base/runtime/log.h"
#include "base/runtime/sync.h"
#include "raft/raft.h"
#include "storage/lsm/lsm.h"
#include "storage/tablet/route_summary.h"
#include "storage/tablet/starvation.h"
#include "storage/tablet/store.h"
#include "storage/tablet/store_dir.h"
#include "storage/wal/wal.h"

enum {
    STORE_HEARTBEAT_MS = 50,
    /* The design says 450; encoding and queueing a commit of 100 MB holds a leader's core for some
     * 300 ms. */
    STORE_SUPPORT_MS = 600,
    STORE_SILENT_MS = 2000, /* not even a ping: what runs for the node is ended */
    STORE_GRAY_MS = 2000, /* a log that did not sync what it has for so long: no heartbeats */
    STORE_UPKEEP_MS = 1000,
    STORE_HANDOVER_MS = 1000, /* when all nodes stop at once nobody takes over */
    STORE_SAVE_MS = 4000,     /* less than a service manager waits before it kills */
    STORE_CLOCK_OFFSET_US = 250000,
    STORE_LOG_BYTES = 128 << 20,
    STORE_LOG_RETAIN_BYTES = 32 << 20,
};

struct store_port {
    struct rpc *rpc;
    _Atomic(struct store *) store;
};

/* Liveness of a peer. Times are boot-clock microseconds of this node; written by core 0, read by
 * any. */
struct store_peer {
    uint32_t node;
    _Atomic uint64_t alive_until_us; /* it supports us until then, counted from our sending */
    _Atomic uint64_t promised_us;    /* it may believe in our support until then */
    _Atomic uint32_t boot_epoch;     /* newest heard of */
    _Atomic bool disk_full;          /* it said so */
    uint64_t heard_us;               /* core 0: its last message; 0 once it counts as silent */
    _Atomic uint32_t drained_epoch;  /* the roster's */
    uint64_t counts_until_us;        /* core 0: alive_until, by answers that count for the lease */
    struct store_report report;      /* core 0 */
    _Atomic bool was_alive;          /* It has answered and has not been declared lost since. */
    bool clock_ahead;                /* core 0 */
    _Atomic bool is_unreachable;     /* A connection to it has failed, so it gets no patience. */
    _Atomic uint32_t patience_ms;    /* What it asks for because it is starved of CPU. */
    _Atomic uint64_t lost_at_us;     /* When the patience for it last ran out. */
    _Atomic uint32_t revocations;    /* How often this node has reported its support for it over. */
    /* Core 0: its own count of revocations for this node, and since when that has not changed. */
    uint32_t seen_revocations, seen_boot_epoch;
    uint64_t unrevoked_since_us;
    _Atomic uint32_t generation, first_group; /* As in struct store_node. */
    /* Core 0, for store_sparse.c. The node's own entry has its own suspects. */
    struct node_set suspects; /* The nodes that its last heartbeat named. */
    uint64_t probed_at_us;    /* When this node last had a reason to check on it. */
    uint64_t ping_turn;       /* The first heartbeat turn in which it may be pinged again. */
    _Atomic uint8_t pressure; /* Its write pressure (store_stall.h). */
    _Atomic uint64_t round_trip_us; /* See store_link.h. */
    _Atomic bool is_distant;
    uint32_t slow_count;    /* The number of slow answers to heartbeats in a row. */
    uint64_t slow_since_us; /* When the first of them arrived. */
    uint64_t near_until_us; /* Until then, a fast answer casts doubt on slow ones. */
    uint64_t unanswered_us;         /* Core 0: the time of the first ping since its last pong. */
    struct shared_node_set region;  /* See store_region_nodes. */
    _Atomic bool is_switching;      /* The path to it is being replaced (links.md, N6). */
};

struct store_out {
    struct buf bytes; /* encoded raft messages for one node, back to back */
    uint32_t count;
    bool has_entries; /* The node will sync its WAL for `bytes`. */
    struct buf spare; /* This turn's appends for spare followers on that node (store_net.c). */
    struct buf held;  /* Such appends from that node, which have not been delivered yet. */
    struct buf urgent;   /* This turn's renewals and votes, which must not wait behind entries. */
    uint64_t receipt_us; /* When that node last confirmed entries of a group of this core. */
};

struct store_core {
    struct store *store;
    struct core *core;
    struct core_defer defer;
    struct group *dirty_head, **dirty_tail;
    struct store_out *out;  /* by node id */
    struct core_msg resume; /* goes on with groups that used up their turn */
    bool resume_posted;
    struct core_msg tend; /* a node was lost, or this one is fenced: look at who leads */
    _Atomic bool tend_posted;
    struct starvation starvation; /* Only core 0 touches it. */
    struct core_timer held_timer; /* It is armed while held_bytes is not 0. */
    size_t held_bytes;            /* The size of all out[].held. */
    mono_ns compete_at;           /* The next appends from then on are urgent for all followers. */
};

struct store_route_entry {
    struct store_group_config config;
    struct group *group;
    struct shared_node_set holders; /* where it belongs */
    struct shared_node_set
        settled; /* where it is, as applied here; none while it is being changed */
    /* Where its read-only replicas belong, and its learners as applied here. */
    struct shared_node_set readers, learners;
    _Atomic uint32_t tablespace;
    _Atomic uint32_t home_node; /* See store_group_home_region. */
    _Atomic bool leads;
    _Atomic bool has_tablets;
    bool is_new;              /* has come in this boot: no log was ever written for it here */
    _Atomic bool is_in_place; /* See store_group_is_in_place. */
    uint32_t core;
    _Atomic uint32_t leader_hint;
    _Atomic raft_term term_min; /* The first term of the group's recovery epoch. */
    /* The requests that this node has sent to the group since they were last reported. */
    _Atomic uint64_t requests_sent;
    /* Core 0: the membership version under which the replica last needed no change, or 0. */
    uint32_t idle_at_version;
    bool was_leader;      /* Core 0: whether the replica led at the last of these checks. */
    uint32_t check_count; /* Their number, for tests. */
};

/* store_membership.c: the published membership record. Core 0 writes it, and the version last. */
struct store_membership {
    _Atomic uint32_t version;
    _Atomic uint32_t open_group_count; /* So many data groups accept new tablets. */
    struct shared_node_set known, serving, counted, leaving;
    struct shared_node_set nonvoting; /* They hold replicas but should not vote (zone_map.h). */
    struct shared_node_set unaware;   /* See struct recovery_record. */
    _Atomic bool has_recovered_group, has_regions;
    _Atomic uint64_t pins;  /* See placement_pin.c. Any core changes it. */
    struct buf record;      /* It is sent to nodes that have an older one. */
    struct buf received;    /* A newer record, which the task has not installed yet. */
    struct wait_queue news; /* The task waits here. */
    struct task *task;
    struct mutex mutex; /* One record is installed at a time. */
};

/* store_live.c: the heartbeat turns. */
struct store_live {
    struct core_timer timer;
    uint64_t turn_count;
    _Atomic uint64_t fired_us;     /* The time of the last turn, or 0 while heartbeats are off. */
    struct store_report report;    /* This node's report in the last turn. */
    _Atomic uint64_t log_alive_us; /* When the WAL's writer was last seen to make progress. */
    uint64_t log_syncs_seen;
    _Atomic uint32_t change_count;
};

/* store_live.c: the support of a majority for this node. */
struct store_lease {
    _Atomic uint64_t since_us, until_us; /* The support has no lapse between these times. */
    _Atomic uint64_t locks_since_us;     /* No majority has revoked its support since then. */
    uint64_t last_end_us;                /* The end of the last lease that was in force. */
    uint32_t last_version;               /* That lease was held under this membership. */
    _Atomic uint64_t cut_off_ms;         /* The time without support. Pauses do not count. */
};

/* store_sparse.c: heartbeats in a large cluster. */
struct store_sparse {
    _Atomic bool is_on;
    struct shared_node_set monitors;
    struct {
        uint32_t patience_ms;
        bool is_full, had_quorum;
        uint8_t pressure_step;
    } told;
};

/* store_patience.c: the grace period of failure detection. */
struct store_patience {
    _Atomic uint32_t own_ms; /* What this node asks for because it is starved of CPU. */
    _Atomic uint32_t any_ms; /* The largest among this node and its live peers. */
    _Atomic uint64_t pause_us, pause_counts_until_us; /* The last pause of this node. */
    _Atomic uint64_t paused_us;                       /* The sum of all pauses. */
};

/* tablet_stream.c and group_snapshot.c: the tablets that are copied between nodes. */
struct store_copies {
    _Atomic uint64_t rate; /* The limit in bytes per second. */
    /* At that rate, the bytes that have been sent and received so far take until these times. */
    _Atomic mono_ns sent_at, received_at;
    _Atomic uint64_t incoming_bytes; /* The sizes of the snapshots that are being received. */
    struct snapshot_inbox *inbox;
};

/* store_stall.c: the slowing down of writers. */
struct store_stall {
    _Atomic bool has_pressure; /* Some live node has write pressure. */
    _Atomic uint32_t writer_count;
    _Atomic uint64_t unpaid_bytes; /* Writes that were too small to be delayed one by one. */
    _Atomic uint64_t waited_ns;
    uint32_t turns; /* Recent heartbeat turns with pressure, less those without. */
    bool is_lasting;
    _Atomic bool has_slow_command; /* Since the last heartbeat turn (group_flow.c). */
    _Atomic uint32_t slow_turns;   /* For so many more turns, that counts as pressure. */
};

/* store_scrub.c: the periodic check of all files. */
struct store_scrubber {
    struct task *task;
    _Atomic uint64_t files, bytes, damaged;
};

/* store.c: the maintenance of the WAL and the tablets. */
struct store_upkeep {
    struct task *task;
    uint64_t corruptions_seen;
    _Atomic bool wants_room; /* A replica waits for disk space, so the WAL must shrink. */
};

/* The first error of store_fail, on its way to core 0. */
struct store_fatal {
    struct err err;
    struct core_msg msg;
    _Atomic bool is_posted;
};

struct store {
    /* These fields do not change while the store is open. */
    struct env *env;
    struct runtime *runtime;
    struct store_dir *dir;
    struct store_config config;
    struct log *log;
    struct rpc *rpc;
    struct wal *wal;
    struct lsm_node *lsm;
    uint32_t node, boot_epoch; /* They are copies, as core 0 overwrites the identity as a whole. */
    uint8_t cluster_id[16];
    uint64_t boot_us; /* The boot clock when the store opened. */
    bool first_boot;
    struct store_core *cores;         /* One for each core of the runtime. */
    struct store_route_entry *routes; /* They are sorted by group, with room for all groups. */
    struct store_peer *peers;         /* The index is the node's number. */

    struct hlc hlc;
    _Atomic uint32_t n_nodes, level; /* They are published with the membership. */
    _Atomic uint32_t n_routes;       /* Core 0 raises it once the next group is open. */
    _Atomic bool stopping, failed, disk_full;
    _Atomic bool conditions[NODE_CONDITION_COUNT];
    mono_ns handover_until;     /* A closing store transfers its leaderships until then. */
    _Atomic mono_ns save_until; /* A closing store writes checkpoints until then, if it is not 0. */

    struct store_membership membership;
    struct store_live live;
    struct store_lease lease;
    struct store_sparse sparse;
    struct store_patience patience;
    struct store_copies copies;
    struct store_fatal fatal;
    struct store_upkeep upkeep;
    struct store_scrubber scrub;
    struct store_stall stall;
    struct route_summary_cache route_summary;
    _Atomic uint32_t published_group_count; /* It is stored after `level`. */
};

static inline uint64_t store_now_us(const struct store *store)
{
    return env_boot_ns(store->env) / 1000;
}

/* Commands are refused; what is left is for raft's own entries. */
static inline bool store_disk_is_full(const struct store *store)
{
    return atomic_load_explicit(&store->disk_full, memory_order_relaxed) ||
           lsm_node_is_full(store->lsm) || wal_is_short(store->wal);
}

/* No other node could have a copy of anything. */
static inline bool store_is_alone(const struct store *store)
{
    return node_set_equal(node_set_load(&store->membership.known), node_set_of(store->node));
}

static inline bool store_has_bug(const struct store *store, enum store_bug bug)
{
    return __builtin_expect((store->config.bugs & bug) != 0, 0);
}

/* Returns whether the node is assigned a voting or a read-only replica of the group. */
static inline bool store_route_has(const struct store_route_entry *route, uint32_t node)
{
    return node_set_has(node_set_load(&route->holders), node) ||
           node_set_has(node_set_load(&route->readers), node);
}

/* Returns whether the group's members, as applied here, are those that it is assigned. */
static inline bool store_route_is_settled(const struct store_route_entry *route)
{
    return node_set_equal(node_set_load(&route->settled), node_set_load(&route->holders)) &&
           node_set_equal(node_set_load(&route->learners), node_set_load(&route->readers));
}

/* What this node's leaders may ask to be allowed to read at: hlc.h's time. */
hlc_time store_read_limit_now(struct store *store);
struct store_route_entry *store_find(const struct store *store, uint32_t group_id);
/* The set as a list that begins where the group began: groups differ in whom they name first. */
uint8_t store_route_list(const struct store_route_entry *entry, struct node_set set,
                         uint32_t *nodes);
/* From any thread: nothing is acknowledged any more. */
void store_fail(struct store *store, const struct err *err);

/* store_net.c: raft messages out and in. */
void store_send(struct store_core *sc, const struct raft_message *message, bool may_delay);
void store_flush(struct store_core *sc);
/* Delivers the appends that the core holds. A store that is stopping holds no further ones. */
void store_deliver_held(struct store_core *sc);
int store_on_raft(struct task *task, void *ctx, const struct rpc_in *in, struct rpc_out *out,
                  struct err *err);
/* The group has effects to act on: at the end of this turn. */
void store_mark(struct store_core *sc, struct group *group);
void store_unmark(struct store_core *sc, struct group *group);
/* Until nothing of the core's part is on its way any more; on that core. */
void store_core_settle(struct task *task, struct store_core *sc);
void store_core_init(struct store_core *sc, struct store *store, struct core *core);
void store_core_done(struct store_core *sc);

/* store_scrub.c: the scrubber's fiber. */
void store_scrub_run(struct task *task, void *arg);
/* Each tablet of this node that has files, as a snapshot that is good during the call. */
void store_visit_tablets(struct task *task, struct store *store,
                         void (*visit)(struct task *task, struct lsm_snapshot *tablet, void *arg),
                         void *arg);
/* Does the file's minute of the week lie in (after, upto]? Minutes since 1970. */
bool store_scrub_is_due(uint64_t uid, uint64_t after, uint64_t upto);

/* store_live.c: heartbeats between nodes. */
int store_on_heartbeat(struct task *task, void *ctx, const struct rpc_in *in, struct rpc_out *out,
                       struct err *err);
void store_live_start(struct store *store);
void store_live_stop(struct store *store);
/* store_patience.c: measures pauses and CPU starvation once in each heartbeat turn, on core 0.
 * Returns whether this turn ends a pause. */
bool store_patience_update(struct store *store, uint64_t now_us);
/* Support came, or other nodes count: how long is there a majority? */
void store_live_recount(struct store *store);

/* store_groups.c: opens the replicas of the routes from `first` to before `end`, whose configs are
 * filled; starts them. On core 0. */
int store_groups_open(struct task *task, struct store *store, uint32_t first, uint32_t end,
                      struct err *err) MUST_CHECK;
void store_groups_start(struct task *task, struct store *store, uint32_t first);
/* The same for those that the identity has and the store has not. */
int store_groups_add(struct task *task, struct store *store, struct err *err) MUST_CHECK;

/* store_membership.c: from now on everything goes by the identity's roster; the keeper's fiber. */
void store_roster_publish(struct store *store);
void store_roster_keep(struct task *task, void *arg);
/* store_regions.c: publishes the identity's regions, tablespaces and read-only replicas. */
void store_regions_publish(struct store *store);
/* Publishes the assigned replicas of a group. Runs on core 0. */
void store_regions_assign(struct store_route_entry *route, struct node_set holders);
/* Notes the groups that have reached their assigned replicas. Runs on core 0. */
void store_regions_confirm_moves(struct store *store);

#endif
