/* owned_ranges.h: the keys that a replica may serve, and the moves in progress (ranges.md).
 *
 * Every replica derives this from its state store. Only a leader has a fence or arriving tables.
 */
#ifndef CAIRN_STORAGE_TXN_GROUP_OWNED_RANGES_H
#define CAIRN_STORAGE_TXN_GROUP_OWNED_RANGES_H

#include "base/arena.h"
#include "base/runtime/sync.h"
#include "storage/txn/entry/txn_range.h"
#include "storage/txn/group/range_directory.h"

struct txn_group;

/* What the leader holds back for the move that it is about to release. */
enum range_fence {
    RANGE_FENCE_OPEN,   /* Only read leases and table locks wait. */
    RANGE_FENCE_CLOSED, /* New row locks wait too. */
    RANGE_FENCE_SEALED, /* RELEASE is proposed, so no request may pass. */
};

struct owned_ranges {
    struct range_directory served; /* Released keys are already with their target here. */
    struct arena arena;            /* It holds `outgoing`. */
    struct txn_move outgoing;
    enum txn_move_phase phase;
    _Atomic bool has_released; /* The phase is TXN_MOVE_RELEASED. */

    const struct txn_move *leaving;  /* The move that is about to be released, or NULL. */
    const struct txn_move *arriving; /* The move that is about to be adopted, or NULL. */
    enum range_fence fence;
    bool has_mover; /* A fiber completes the outgoing move. */
    struct wait_queue changed;
    _Atomic hlc_time adopted_ts; /* It is above all adopted rows before `served` has their keys. */
    _Atomic mono_ns moved_at;    /* When the replica last applied a step of a move, or 0. */
};

void owned_ranges_init(struct owned_ranges *ranges);
void owned_ranges_done(struct owned_ranges *ranges);
/* Starts over from the state store. */
void owned_ranges_load(struct txn_group *g);
/* Enters a new leader's ranges into the node's directory (N3). */
void owned_ranges_publish(struct txn_group *g);
/* These are called before and after a TXN_RANGE entry is applied. */
void owned_ranges_expect(struct txn_group *g, const struct txn_command *command);
void owned_ranges_follow(struct txn_group *g, const struct txn_command *command,
                         const struct txn_answer *answer);
/* Forgets the tables that the group has dropped. */
void owned_ranges_prune(struct txn_group *g);

/* Any core may call the next two functions. */

/* Returns false if the group owns all keys of its trees of the table. This is cheap. */
bool owned_ranges_are_partial(struct txn_group *g, storage_id storage);
/* Returns whether the group owns the whole span, provided that it has a tree for the shard. A
 * reader asks after it has merged its snapshot into the clock and pinned the tree. */
bool owned_ranges_cover(struct txn_group *g, storage_id storage, uint16_t shard,
                        const struct kv_span *span);

/* Returns whether new locks on some key of the span must wait (N5). */
bool owned_ranges_are_fenced(const struct txn_group *g, storage_id storage, uint16_t shard,
                             const struct kv_span *span);
/* Returns whether keys of the base table or its indexes are between RELEASE and CONFIRM (N10). */
bool owned_ranges_are_in_transit(const struct txn_group *g, storage_id table);
/* Returns whether such keys are in transit, leaving or arriving (N11, N12). */
bool owned_ranges_are_moving(const struct txn_group *g, storage_id table);
/* Waits briefly until the group has no fenced, released or arriving keys. The caller then checks
 * again, and answers TXN_BUSY if it still cannot go on. */
void owned_ranges_await(struct task *task, struct txn_group *g);

#endif
