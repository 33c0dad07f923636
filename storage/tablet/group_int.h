/* group_int.h: the functions of the files that drive a replica (group_replica.h).
 *
 *     group.c             life, stepping raft, acting on its effects at a turn's end, roles, reads
 *     group_log.c         what goes to the log and comes back: writes in order, loads
 *     group_apply.c       chunks, the machine, state store, completions of proposals
 *     group_propose.c     proposing
 *     group_repair.c        tablets whose files cannot be read
 *     group_checkpoint.c  checkpoints, log truncation, recovery
 *     group_snapshot.c    snapshots out and in
 *     group_reconfigure.c       replicas and the lead move to other nodes
 *     group_remove.c        what is left of a replica that has moved
 *     group_space.c       room on the disk for a snapshot or for ingested files
 *
 * How a turn goes. Whatever happens (a message, a completed write, a timer, a proposal) is stepped
 * into raft at once and marks the group; at the end of the core's turn group_act acts on everything
 * that came together: messages into the frames of their nodes, one log write, entries into the
 * apply queue, which is then worked off. What acting leads to (an applied entry's callback
 * proposes) is acted on in the same call.
 *
 * Fibers that work for the group (checkpoint, snapshot, load) count in `busy`; closing waits for
 * them.
 */
#ifndef CAIRN_STORAGE_TABLET_GROUP_INT_H
#define CAIRN_STORAGE_TABLET_GROUP_INT_H

#include "storage/tablet/group_replica.h"
#include "storage/tablet/store_generation.h"
#include "storage/tablet/store_int.h"

enum {
    GROUP_APPLY_BYTES_TURN = 1 << 20,    /* applied at most in one turn of the core */
    GROUP_SLOW_BYTES = 256 << 10,        /* from here on applied in a fiber that yields */
    GROUP_PROPOSED_BYTES_MAX = 32 << 20, /* waiting; one command may exceed it alone */
    GROUP_THROTTLED_BYTES = 64 << 10,    /* commands from this size wait for memtables */
    GROUP_FLUSHES_AT_ONCE = 16,
    GROUP_INFLIGHT_BYTES = 2 << 20, /* to one follower, and sent in one turn */
    GROUP_RAFT_CACHE_BYTES = 2 << 20,
    GROUP_QUIESCE_MS = 5000,
    GROUP_OUTRUN_MS = 800,   /* a leader whose log stands still while those of the others get on */
    GROUP_LULL_MS = 250,     /* new transactions wait so long at most for the lead to move */
    GROUP_TRANSFER_MS = 600, /* a little more than raft's own bound */
};

/* A write on its way to the log. */
struct group_write {
    struct wal_write wal;
    struct group *group;
    struct group_write *next; /* waiting to be accepted by the log */
    uint64_t seq;             /* of raft; 0 = none waits */
    struct raft_entry **entries;
    uint32_t n_entries;
    bool has_hard_state;
    struct raft_hard_state hard_state;
    struct task *waiter; /* of a truncation */
    bool finished;
};

struct group_tablet {
    struct tablet_id id;
    struct lsm *lsm;
    uint32_t durable_version; /* of the schema, as the manifest knows it; 0 = not there */
    uint32_t users;           /* fibers that will look at this struct again */
    uint64_t requests;        /* from other nodes, since the steward has asked */
    bool dropped;             /* out of the map; freed when users == 0 */
    struct list_node held_link, requested_link; /* See struct group_tablets. */
    bool damage_told;
};

struct group_waiter { /* of a read confirmation */
    struct task *task;
    uint64_t read_id;
    raft_index index;
    bool answered, ok;
    struct group_waiter *next;
};

struct group_drops { /* one edit, one fiber */
    struct group *group;
    struct manifest_edit *edit;
};

struct group_apply {
    struct group *group;
    raft_index index;
    struct task *task; /* of a large command: yields now and then */
};

/* ---- group.c ---- */

/* On the group's core. Recovers it from manifest and log; nothing moves before group_start. */
int group_open(struct task *task, struct store_core *sc, struct store_route_entry *route,
               struct group **out, struct err *err) MUST_CHECK;
void group_start(struct group *group);
/* Gives up leadership at once; what is proposed from now on is refused. */
void group_resign(struct group *group);
void group_resign_full(struct group *group);
/* Waits for its fibers and log writes, completes proposals with UNKNOWN, frees. */
void group_close(struct task *task, struct group *group);
void group_step(struct group *group, struct raft_event *event);
void group_receive(struct group *group, struct raft_message *message);
/* Acts on what has been stepped; true when more is left for the next turn. */
bool group_act(struct group *group);
/* Role, term or leader changed: tells the machine, the routes, whoever waits. */
void group_note_role(struct group *group);
void group_wake_up(struct group *group);
struct task *group_spawn(struct group *group, const char *name, task_fn *fn, void *arg);
void group_spawned_end(struct group *group);
/* Sleeps, but not beyond the group's end. */
void group_pause(struct task *task, struct group *group, uint64_t ms);

/* A configuration of these voters; the nodes that have one of these roles. */
void group_conf_make(const struct store *store, struct node_set voters, struct raft_conf *conf);
struct node_set group_conf_nodes(const struct raft_conf *conf, uint8_t roles);
/* The state has come to this configuration. */
void group_conf_set(struct group *group, const struct raft_conf *conf);
/* The other nodes with a replica that votes. */
struct node_set group_others(const struct group *group);

/* ---- group_propose.c ---- */

/* False: refused. Nobody is told what becomes of it. */
bool group_propose_roster(struct group *group, const void *bytes, size_t size_bytes);

/* ---- group_reconfigure.c ---- */

/* One step, if this replica leads and one is due. Returns whether further steps may be due. */
bool group_steer(struct group *group);
/* Gives the lead to the node (0 = the best one) in a lull, or `anyway` after waiting for one. */
bool group_hand_over(struct task *task, struct group *group, uint32_t to_node, uint32_t lull_ms,
                     bool anyway);
/* The same once, unless it has other steps to take or the target could not lead. */
void group_follow_advice(struct task *task, struct group *group, uint32_t target, uint32_t lull_ms,
                         bool anyway);

/* ---- group_remove.c ---- */

/* Gives up log, state and tablets, if there are any and nothing is at work on them. Not while the
 * store closes. */
void group_shed(struct task *task, struct group *group, struct node_set holders);
/* The same for a stale member that needs the room for a snapshot. It stays a voter, and until the
 * node restarts it votes as if it still had its log. Returns whether it was discarded. */
bool group_discard(struct task *task, struct group *group);

/* ---- group_lease.c ---- */

/* Updates the lease that other cores see. The first lease of a term must not be published before
 * the state machine is ready for readers. */
void group_publish_lease(struct group *group, bool is_leader);
/* Ends that lease. It must be called before the effects of the last step are acted on. */
void group_withdraw_lease(struct group *group);

/* ---- group_space.c ---- */

/* Makes room for the snapshot of that size that `offer` announces. Fails with disk_full (53100) if
 * it cannot. The snapshot also reuses `pinned_bytes` of the replica. Any core may call it. */
int group_make_room(struct task *task, struct store *store, const struct store_route_entry *route,
                    const struct raft_message *offer, uint64_t bytes, uint64_t pinned_bytes,
                    struct err *err) MUST_CHECK;
/* Drops the tablets that the leader has dropped in later entries. It waits, inside an apply. */
void group_drop_ahead(struct group_apply *apply);
int group_on_list_tablets(struct task *task, void *ctx, const struct rpc_in *in,
                          struct rpc_out *out, struct err *err);

/* ---- group_log.c ---- */

/* Reset, entries and hard state of the effects become one write, in order. */
void group_persist(struct group *group);
/* What is up to `index` may go; waits until durable, unless the store is stopping. False: not known
 * to be durable. */
bool group_log_truncate(struct task *task, struct group *group, raft_index index, raft_term term);
/* Closing: what the log has not taken yet never gets there. */
void group_writes_abandon(struct group *group);
void group_load(struct group *group, const struct raft_load_request *request);

/* ---- group_apply.c ---- */

void group_queue(struct group *group, struct raft_entry **entries, size_t count);
/* Works off the queue; true when the turn's share is used up before its end. */
bool group_apply_queue(struct group *group);
void group_queue_clear(struct group *group);
/* The version of the roster in the state store, and its bytes; 0: there is none. */
uint32_t group_roster(const struct group *group, const uint8_t **bytes, size_t *size_bytes);
/* The state store stands at group->applied.complete and nothing else is done to it meanwhile. */
static inline bool group_is_settled(const struct group *group)
{
    return !group->checkpoint.is_running && !group->snapshot.is_installing &&
           !group->large.is_running;
}
/* Returns whether the replica's data is of an earlier recovery epoch than the group. */
static inline bool group_is_obsolete(const struct group *group)
{
    return group->applied.complete_term < atomic_load(&group->route->term_min);
}
/* Every proposal that can have no other end than this one. */
void group_proposals_fail(struct group *group, enum group_outcome outcome);
/* A snapshot at index, term takes the place of the log. */
void group_proposals_overtaken(struct group *group, raft_index index, raft_term term);
struct group_tablet *group_tablet_find(const struct group *group, struct tablet_id id);
hlc_time group_storage_gc_threshold(const struct group *group, uint64_t storage);
void group_storage_gaps(const struct group *group, uint64_t storage, struct time_ranges *out);
/* Returns the name of the group's tree among all trees of the node. Any core may call it. */
struct tablet_id group_tablet_id(const struct group *group, const struct kv_schema *schema,
                                 uint16_t shard);
/* Has all trees checked for foreign keys, after the state store was loaded. */
void group_tablets_request_trims(struct group *group);
/* Pauses a command that has found the disk full. It may drop tablets (group_drop_ahead). */
void group_wait_for_room(struct group_apply *apply);
void group_tablets_init(struct group *group);
struct group_tablet *group_tablet_add(struct group *group, struct lsm *lsm, struct tablet_id id,
                                      uint32_t durable_version);
/* A large command's fiber lets others go first after some writes; its tablets are not frozen
 * meanwhile. */
void group_tablet_pace(struct group_apply *apply, struct group_tablet *tablet);
void group_tablets_release(struct group *group);
/* Out of the map, the lsm dropped: nothing of it gets to the manifest any more. */
void group_tablet_remove(struct group *group, struct tablet_id id);
static inline bool group_is_dropping(const struct group *group)
{
    return group->tablets.drops || group->tablets.pending_drop_count;
}
/* Returns whether nothing waits for the group's instance of Raft, so that it can be replaced. */
static inline bool group_may_restart_raft(const struct group *group)
{
    bool is_writing = group->writes.pending_count || group->writes.head;
    bool is_serving = group->started_term || group->turn.is_marked || group->reads;
    bool is_state_stable = group_is_settled(group) && !group_is_dropping(group);
    return !is_writing && !is_serving && is_state_stable && !group->applied.has_refused;
}
void group_tablet_use(struct group_tablet *tablet);
void group_tablet_unuse(struct group_tablet *tablet);

/* ---- group_checkpoint.c ---- */

/* Replaces the group's Raft log with an empty one that starts at its checkpoint. */
int group_reset_log(struct task *task, struct group *group,
                    const struct raft_hard_state *hard_state, struct err *err) MUST_CHECK;
void group_checkpoint_encode(const struct group *group, struct buf *out);
struct group_checkpoint_head {
    raft_index index;
    raft_term term;
    struct raft_conf conf;
    hlc_time gc_threshold;
    hlc_time clock;
};
/* Replaces what is in `state`, unless that is NULL. */
int group_checkpoint_decode(const void *data, size_t len, struct group_checkpoint_head *head,
                            struct state_map *state, struct err *err) MUST_CHECK;
/* Writes one at the present boundary. *state (may be NULL) receives its bytes. Serialized per
 * group. */
int group_checkpoint(struct task *task, struct group *group, struct buf *state,
                     struct err *err) MUST_CHECK;
/* In a fiber of its own, unless one is under way or nothing would be gained. upto: what the log's
 * oldest segment still holds of the group. */
void group_checkpoint_start(struct group *group, raft_index upto);
/* State store, tablets, log: everything a start needs. */
int group_recover(struct task *task, struct group *group, struct err *err) MUST_CHECK;

/* Another raft, of the checkpoint and an empty log. `end_index` and `end_term` say where the log
 * ended before, or are 0. */
int group_restart_raft(struct group *group, const struct raft_hard_state *hard_state,
                       raft_index end_index, raft_term end_term,
                       struct err *err) MUST_CHECK;

/* ---- group_repair.c ---- */

/* Looks for tablets with files that cannot be read; sees to it that they are made whole. */
void group_mend_start(struct group *group);
/* Replaces a tablet that may be readable by a copy from node `source`, as if it were damaged. Fails
 * with 55006 while another tablet of this replica is being fetched. */
int group_tablet_refetch(struct task *task, struct group *group, struct tablet_id id,
                         uint32_t source, struct err *err) MUST_CHECK;
int group_on_copy(struct task *task, void *ctx, const struct rpc_in *in, struct rpc_stream *stream,
                  struct err *err);

/* ---- range_files.c and group_range_spread.c ---- */

int group_on_range_files(struct task *task, void *ctx, const struct rpc_in *in,
                         struct rpc_stream *stream, struct err *err);
int group_on_checkpoint(struct task *task, void *ctx, const struct rpc_in *in, struct rpc_out *out,
                        struct err *err);

/* ---- group_snapshot.c ---- */

/* Takes `state`, and stands where `head` says. */
void group_state_replace(struct group *group, const struct group_checkpoint_head *head,
                         struct state_map *state);
void group_snapshot_send(struct group *group, const struct raft_snapshot_request *request);
int group_on_snapshot(struct task *task, void *ctx, const struct rpc_in *in,
                      struct rpc_stream *stream, struct err *err);

#endif
