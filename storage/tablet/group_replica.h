/* group_replica.h: the state of one replica, divided by the files that maintain it.
 *
 * Only the group's core touches it, apart from `shared_lease`. Any file of this folder may read any
 * part. The simulators check the invariants between the parts (tests/sim/store_invariants.c).
 */
#ifndef CAIRN_STORAGE_TABLET_GROUP_REPLICA_H
#define CAIRN_STORAGE_TABLET_GROUP_REPLICA_H

#include "storage/lsm/lsm_set.h"
#include "storage/tablet/group_chunk.h"
#include "storage/tablet/state_map.h"
#include "storage/tablet/store_int.h"

enum { GROUP_RETAIN_MARKS = 32 }; /* log_retain_bytes is measured in this many steps. */

/* group.c and store_net.c: what is due at the end of the core's turn. */
struct group_turn {
    struct raft_effects effects;
    bool is_marked; /* The group is in its core's list of groups with effects. */
    bool is_acting;
    struct group *next_marked;
    struct core_timer timer;
    uint64_t timer_us; /* The timer was set for this time. */
};

/* group_lease.c: the leader's lease as other cores see it. The term is 0 if there is none. */
struct group_shared_lease {
    _Atomic raft_term term;
    _Atomic uint64_t until_us;
    _Atomic hlc_time read_limit;
};

/* group_flow.c: back pressure. */
struct group_flow {
    uint64_t round_trip_us, measure_at_us;
    raft_index acked;       /* The highest entry that this replica has acknowledged. */
    raft_index timed_index; /* An entry that has been pending since timed_since_us. */
    uint64_t timed_since_us;
};

/* group_propose.c: the proposals without an outcome, oldest first. group_apply.c removes them. */
struct group_proposals {
    struct group_proposal *head, **tail;
    uint64_t bytes;
};

/* group_log.c: the writes to the WAL. */
struct group_writes {
    struct group_write *head, **tail; /* The WAL has not accepted these yet. */
    uint32_t pending_count;           /* The WAL has accepted so many, and has not answered. */
    struct core_timer timer;
    bool is_truncating;
    uint64_t early_seq; /* An injected bug acknowledges this write before it is durable. */
};

/* group_apply.c: the committed entries that wait to be applied, as a ring. */
struct group_queue {
    struct raft_entry **entries;
    uint32_t head, count, capacity;
    uint64_t bytes;
};

/* group_apply.c: the progress of the state machine. */
struct group_applied {
    struct group_chunks chunks;
    raft_index index; /* The last entry that was added to the chunks. */
    raft_term term;
    raft_index complete; /* The last entry at which no command was half done. */
    raft_term complete_term;
    uint64_t bytes; /* The size of all entries since the node started. */
    struct buf answer;
    bool has_refused; /* An entry could not be applied, so no later entry is. */
};

/* group_apply.c: a large command, which is applied in its own fiber while the queue waits. */
struct group_large_command {
    bool is_running;
    bool is_role_due; /* group_note_role was postponed until the command ends. */
    struct raft_entry *entry;
    const uint8_t *bytes; /* The entry or the chunks own them. */
    size_t size_bytes;
};

/* group_tablets.c: the replica's tablets. */
struct group_tablets {
    struct group_tablet **items; /* They are sorted by ID. */
    size_t count, capacity;
    struct group_tablet *last_found;
    struct lsm_set lsms;
    struct list held;          /* The tablets that a large command holds (lsm_hold). */
    struct list requested;     /* The tablets with requests. */
    struct group_drops *drops; /* This turn's drops, which the manifest has not been given yet. */
    uint32_t pending_drop_count;
};

/* group_checkpoint.c: the last durable checkpoint, and the next one. */
struct group_checkpoint {
    raft_index index;
    raft_term term;
    uint64_t applied_bytes;
    raft_index log_cut; /* The log begins after this entry. It is 0 if that is not known. */
    bool is_due, is_running;
};

/* group_retention.c: a follower that the leader refills, until it has caught up. */
struct group_refill {
    raft_replica_id replica; /* It is 0 in an unused slot. */
    bool is_sending;         /* The snapshot is in transit. */
    raft_index snapshot;     /* It is 0 unless this leader has sent or adopted one. */
    raft_index match;        /* The follower was seen to reach this entry at advanced_us. */
    uint64_t advanced_us;
};

/* What group_retention.c needs to keep the log for replicas that are behind. */
struct group_retention {
    struct {
        raft_index index;
        uint64_t bytes;
    } marks[GROUP_RETAIN_MARKS]; /* A ring of the entries at which applied.bytes passed a step. */
    uint32_t first_mark, mark_count;
    struct group_refill refills[RAFT_MEMBERS_MAX];
    raft_term refill_term; /* The refills belong to this term. */
    raft_index last_checkpoint, previous_checkpoint;
    uint64_t last_checkpoint_us;
};

/* group_snapshot.c: Raft snapshots. */
struct group_snapshot {
    bool is_installing;
    uint32_t wait_ms;         /* The pause after the last snapshot that could not be sent. */
    struct sending *sendings; /* The list of outgoing transfers. */
};

/* group_reconfigure.c: a transfer of the leadership. */
struct group_transfer {
    uint32_t target; /* The node, or 0 if no transfer is running. */
    uint32_t attempt_count;
};

/* group_repair.c: the repair of corrupt tablets. */
struct group_repair {
    struct task *task;     /* It runs while a tablet is corrupt and other replicas exist. */
    uint32_t tablet_count; /* The files of so many tablets are being replaced. */
    bool is_passing;       /* The leadership is moving to a replica that can read. */
    uint64_t pass_wait_us, pass_after_us;
};

struct group {
    struct store *store;
    struct store_core *sc;
    struct store_route_entry *route;
    uint32_t id;
    struct group_shared_lease shared_lease;
    struct raft *raft;
    void *machine;

    /* group.c: the life cycle, the role as of the last step, and read barriers. */
    struct group_turn turn;
    bool stopped;
    bool closing;  /* The group stays stopped. */
    uint32_t busy; /* The number of fibers that work for the group. */
    uint8_t role;
    raft_term term;
    uint32_t leader_node;
    uint64_t contact_us;    /* When a leader or a follower was last heard, or 0. */
    raft_term started_term; /* The state machine leads in this term, unless it is 0. */
    struct group_waiter *reads;
    uint64_t next_read_id;

    struct wait_queue changed; /* The role, the leader or the applied index has changed. */
    struct wait_queue settled; /* A checkpoint, installation, large command or drop has ended. */
    struct wait_queue idle;    /* The last fiber or write has ended. */

    /* The replicated state as of applied.complete. */
    struct state_map state;
    struct raft_conf conf;
    hlc_time gc_threshold;
    struct group_tablets tablets;

    struct group_flow flow;
    struct group_proposals proposals;
    struct group_writes writes;
    struct group_queue queue;
    struct group_applied applied;
    struct group_large_command large;
    struct group_checkpoint checkpoint;
    struct group_retention retention;
    struct group_snapshot snapshot;
    struct group_transfer transfer;
    struct group_repair repair;
    raft_index adoption_index; /* group_range.c: the entry that is adopting ranges, or 0. */
    bool is_emptied;           /* Its quarantine comes from a removal, and not from corruption. */
};

#endif
