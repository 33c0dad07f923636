/* txn_group.h: the transactions of one group, as its leader sees them: lock table, read cache,
 * proposals in flight.
 *
 * The machine behind group.h's callbacks. On every replica `apply` runs txn_apply; on the leader it
 * also moves the lock table along (a commit applied ends its transaction there, a prepare applied
 * keeps its locks, a resolve ends them). Everything in struct txn_group but the faults is the
 * leader's and goes when it stops leading; a new leader builds the prepared transactions again from
 * the state store and starts its read cache at the limit its voters returned.
 *
 * Invariants
 *  1. One leadership, one lock epoch: the Raft term. Restored locks also keep their first name.
 *  2. A timestamp is published on the lock table's transaction before the entry is proposed,
 * without a yield between choosing and proposing, and stays until the entry is applied or surely
 * lost.
 *  3. Nobody reads, locks or prepares before leader_started: an entry of the term was applied.
 *  4. After every wait a fiber looks again whether it is still the same leadership
 * (txn_group_is_leading).
 *
 * Belongs to the group's core, but other cores read its atomic members and the lock summary.
 * Timestamps come from the node's HLC, which is at least every
 * timestamp read, prepared or applied here.
 */
#ifndef CAIRN_STORAGE_TXN_TXN_GROUP_H
#define CAIRN_STORAGE_TXN_TXN_GROUP_H

#include <stdatomic.h>

#include "base/runtime/task.h"
#include "storage/tablet/group.h"
#include "storage/txn/entry/txn_apply.h"
#include "storage/txn/entry/txn_call.h"
#include "storage/txn/group/closed_timestamps.h"
#include "storage/txn/group/counter_table.h"
#include "storage/txn/group/key_load.h"
#include "storage/txn/group/kv_core.h"
#include "storage/txn/group/lock_table.h"
#include "storage/txn/group/owned_ranges.h"
#include "storage/txn/group/resolve_queue.h"
#include "storage/txn/group/serial_table.h"

enum { TXN_OUTCOMES = 4096 };

/* Outcome of a prepared transaction, as resolved under this leadership. */
struct txn_outcome {
    struct kv_txn_id txn;
    hlc_time ts; /* 0 = aborted */
};

/* A new leader grants no lock until its grace period is over (failover.md, G2). */
enum grace { GRACE_OVER, GRACE_DUE, GRACE_RUNNING };

/* The state of leader_handover.h. */
struct handover {
    struct buf bytes; /* What this replica saved when it stopped leading in `term`. */
    raft_term term;
    uint64_t saved_ns, charged_bytes;
    bool is_awaited;       /* No successor has asked yet. */
    struct buf early_ends; /* The ends of transactions that arrived in the grace period. */
};

struct txn_group {
    struct kv *kv;
    struct group *group;
    const struct core *core;
    _Atomic bool leading; /* written by the group's core; others take it for a hint */
    raft_term term;       /* of the leadership: the lock epoch */
    bool lull;            /* the lead is about to move: nobody begins to lock here */
    enum grace grace;
    struct handover handover;
    uint32_t settling_count; /* The transactions that txn_settle.c is working on. */
    struct lock_table locks;
    struct resolve_queue resolves;
    hlc_time newest_read; /* The read cache: the latest read of this leadership, or 0 (R2). */
    struct replaced_log replaced;
    struct counter_table counters;
    struct counter_writer counter_writer;
    struct wait_queue counter_news;   /* woken when values are about to be reserved */
    struct delegate_table *delegates; /* It is NULL until the group borrows a sequence's values. */
    hlc_time reinserted_ts; /* no row was inserted over a committed deletion later than this one */
    struct serial_table serial;
    struct wait_queue serial_news; /* woken when one of `serial` ends or takes another stamp */
    struct wait_queue claim_news;  /* woken when a claim that trailed its request has ended */
    uint64_t inherited;            /* incarnations below it came from the log; 0: all have ended */
    hlc_time read_floor;
    /* The newest commit at the start of the leadership if it was more than max_clock_offset ahead
     * of the wall clock, and otherwise 0 (R12). */
    _Atomic hlc_time future_ts;
    _Atomic hlc_time start_clock; /* At or above every commit from before this leadership. */
    struct clock_service clock_service;
    _Atomic hlc_time young;       /* no storage appeared later, as far as a snapshot could tell */
    _Atomic hlc_time newest_ts;   /* of what was committed here since the node started */
    struct txn_outcome *outcomes; /* by hash, the later one stays; NULL until there is one */
    raft_index applied;           /* index of the last entry, since the node started */
    raft_index gc_applied;        /* applied index when the GC threshold was last moved */
    /* Hashes of the tablet sizes that were last sent to other nodes (kv_size.c). */
    uint64_t sizes_exact, sizes_rough, sizes_audience, sizes_rounds;
    /* Traces stamped before traces_old may go; those before traces_mark once it is old enough. */
    hlc_time traces_old, traces_mark;
    uint64_t traces_mark_ns;     /* local monotonic; 0 = no mark yet */
    struct intmap leased_tables; /* The read leases that the leader has granted (read_leases.c). */
    struct closed_timestamps closed; /* Every replica has these, and any core may use them. */
    struct txn_backfill *backfills;  /* The latched key ranges (leader/txn_backfill.h). */
    struct node_set journal_readers; /* The nodes to tell of the next commit (journal_news.h). */
    _Atomic hlc_time gap_end;        /* A leader has no gaps from this time on (txn_gaps.h). */
    struct owned_ranges ranges;
    struct key_load load;
    struct buf unweighed; /* The changed trees that may have foreign keys (kv_size.c). */
    bool is_weighing;
    struct list admitted;         /* The running requests with keys (leader/txn_key_check.h). */
    mono_ns unpinned_until_ns;    /* Until then, gateways must not buffer index entries (W3). */
    uint64_t sizes_changed_round; /* `sizes_rounds` when the sizes or their audience changed. */
    bool has_loaded_state;     /* The replica has not itself applied all entries since the first. */
    struct buf permit_holders; /* The nodes that may buffer inserts (leader/txn_permit.c). */
    uint32_t permit_bar_count; /* The running requests that prevent new insert permits. */
    _Atomic hlc_time key_deadline; /* The latest that this replica has given under a lease (U8). */
    uint64_t loaded_ns;            /* When this leader last proposed spilled or bulk rows, or 0. */
};

/* What a waiting fiber owns; lock_waiter.owner and lock_watch.owner. */
struct txn_sleeper {
    struct task *task;
};

enum { TXN_WAIT_LOST = -1 }; /* a wait ended because the leadership did */

struct txn_group *txn_group_create(struct kv *kv, struct group *group);
void txn_group_destroy(struct txn_group *g);
void txn_group_apply(struct txn_group *g, struct group_apply *apply,
                     const struct group_command *command, struct buf *answer);
void txn_group_started(struct txn_group *g, raft_term term);
void txn_group_stopped(struct txn_group *g);

/* Returns whether the caller runs on the core that owns the group. */
bool txn_group_is_here(const struct txn_group *g);
bool txn_group_is_leading(const struct txn_group *g, raft_term term);
/* The read is above every write to come at or below ts. */
void txn_group_note_read(struct txn_group *g, hlc_time ts);
/* Above every read, applied or prepared timestamp here. */
hlc_time txn_group_choose_ts(struct txn_group *g);
/* Returns a readable timestamp at or above every commit that the group has applied (F10). */
hlc_time txn_group_find_floor(const struct txn_group *g);

/* Applies the body of a TXN_OP_END, and returns false if it is malformed. */
bool txn_group_end_serial(struct txn_group *g, const struct kv_txn_id *id, struct buf_reader body);

/* What became of a transaction that was prepared here. False: not known any more. *ts 0 = aborted.
 */
bool txn_group_outcome(const struct txn_group *g, const struct kv_txn_id *txn, hlc_time *ts);
void txn_group_keep_outcome(struct txn_group *g, const struct kv_txn_id *txn, hlc_time ts);

/* Proposes and waits for the end (not cancelable: the entry is on its way). `command` is kept until
 * it returns. status: OK (answer decoded), ELSEWHERE, BUSY, UNSURE; FAILED with err when the disk
 * is full. */
int txn_group_propose(struct task *task, struct txn_group *g, const struct buf *command,
                      uint8_t *status, struct txn_answer *answer, struct err *err) MUST_CHECK;
/* The same for commands that may be long and that nothing was published for. Lets others run before
 * it proposes, and waits for room in the log and for memtables: what keeps a load at the pace of
 * the disks. Waits out a transfer of the lead too: ELSEWHERE means that the locks are gone. */
int txn_propose_patiently(struct task *task, struct txn_group *g, const struct buf *command,
                          uint8_t *status, struct txn_answer *answer, struct err *err) MUST_CHECK;
/* The same, but it returns as soon as the log has taken the command: status OK. Then, and only
 * then, behind->done is called once, later. `behind` is the caller's and lives until that. */
struct txn_behind {
    struct group_proposal base;
    void (*done)(struct txn_behind *behind, bool is_done); /* applied, with the verdict TXN_DONE */
};
int txn_propose_behind(struct task *task, struct txn_group *g, const struct buf *command,
                       struct txn_behind *behind, uint8_t *status, struct err *err) MUST_CHECK;

/* Calls txn_group_propose for background work that tries again later, and returns the status. */
uint8_t txn_group_try_propose(struct task *task, struct txn_group *g, struct buf *take_command);

/* Returns whether the physical table has tablets here, and its creation has committed. */
bool txn_group_has_table(const struct txn_group *g, uint64_t storage);

/* txn_settle.c. A big transaction has committed: brings its rows home in the background. */
void txn_settle_start(struct txn_group *g, const struct kv_txn_id *txn);

#endif
