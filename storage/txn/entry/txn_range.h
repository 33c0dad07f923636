/* txn_range.h: the log entries and the replicated state of key ranges (ranges.md).
 *
 * The `session` of a TXN_RANGE entry is an enum txn_range_step, and a move takes
 * the place of its items:
 *
 *     move := source, target, release index, epoch, count, tree x count, history (sized)
 *     tree := schema (sized), shard, count, span x count (range_map.h)
 *
 * The numbers are varints. The state store has these keys:
 *
 *     'T' + storage   its map (range_map.h)
 *     'O'             the outgoing move: is_confirmed (u8), the garbage collection threshold at its
 *                     release (u64), its storages (sized; u64 each), move
 *     'E' + source    the last move adopted from there: release index, own index, timestamp
 *                     (u64 each)
 *
 * The body of a TXN_OP_RANGE is an enum txn_range_request (u8) and its arguments. The response is a
 * varint. In a request to adopt, the replaced rows (replaced_rows.h) of each tree follow the move.
 */
#ifndef CAIRN_STORAGE_TXN_ENTRY_TXN_RANGE_H
#define CAIRN_STORAGE_TXN_ENTRY_TXN_RANGE_H

#include "storage/tablet/group_range.h"
#include "storage/txn/entry/range_map.h"
#include "storage/txn/entry/txn_command.h"

/* This epoch names the root group, and is older than every split or move. */
enum { TXN_RANGE_ROOT_EPOCH = 1 };

enum txn_range_step {
    TXN_RANGE_DEFINE = 1, /* The source is also the target. */
    TXN_RANGE_RELEASE,
    TXN_RANGE_ADOPT,
    TXN_RANGE_CONFIRM,
    TXN_RANGE_FORGET,
    /* It follows the recovery of the source (N14). The trees belong to one storage and have no
     * spans, and its map takes the place of the history. */
    TXN_RANGE_RECONCILE,
    TXN_RANGE_ASSIGN, /* Both groups apply this move of the empty end of a private table (N16). */
};

enum txn_range_request {
    /* The target, whether gaps may move (u8), and then storage, shard and span of ascending
     * ranges. Returns how many were assigned to the target. */
    TXN_RANGE_ASK_ASSIGN = 1,
    /* A move, with the index of group_range_prepare_source in place of its release index. Returns
     * whether the target can adopt it at once. */
    TXN_RANGE_ASK_READY,
    /* The timestamp of N7, the conflicts (sized; serial_move.h) and a move. Returns the index of
     * its entry or 0. */
    TXN_RANGE_ASK_ADOPT,
    TXN_RANGE_ASK_SPREAD,  /* That index. Returns an enum group_range_spread. */
    TXN_RANGE_ASK_REFRESH, /* A base table. Returns once none of its keys is in transit. */
};

/* A move has a tree for the base table of each index, if necessary without spans (N12). */
struct txn_move {
    struct group_range_move files;
    uint32_t target;
    uint32_t epoch;         /* The new epoch of each tree's first span. */
    const uint8_t *history; /* See txn_range_history.h. */
    size_t history_len;
};

void txn_move_put(struct buf *out, const struct txn_move *move);
/* Decodes a move that borrows the input. Returns false if it is malformed. */
bool txn_move_take(struct buf_reader *in, struct arena *arena, struct txn_move *out);
/* `move` may be NULL in the next two functions. */
bool txn_move_has_keys(const struct txn_move *move, storage_id storage, uint16_t shard,
                       const struct kv_span *span);
bool txn_move_has_table(const struct txn_move *move, storage_id table);
/* Returns what the move changes in the map of one of its trees. */
struct range_map txn_move_map(const struct txn_move *move, const struct group_range_tree *tree,
                              struct arena *arena);
/* Returns the map by which a new tree outside the root group owns no key. */
struct range_map txn_move_root_map(const struct group_range_tree *tree, struct arena *arena);

void txn_range_encode(struct buf *out, enum txn_range_step step, hlc_time ts,
                      const struct txn_move *move);
/* Returns whether the entry is an ADOPT, which waits for files. */
bool txn_range_adopts(const uint8_t *bytes, size_t size);
/* The verdict is TXN_DONE or TXN_STALE. An ADOPT answers with the index at which it took effect in
 * `first`, and with its timestamp if that was now. */
void txn_range_apply(struct group_apply *apply, const struct txn_command *command,
                     struct txn_answer *answer);
/* Forgets the map of a storage whose trees are dropped. */
void txn_range_drop(struct group_apply *apply, storage_id storage);

enum txn_move_phase { TXN_MOVE_NONE, TXN_MOVE_RELEASED, TXN_MOVE_CONFIRMED };

/* Copies the outgoing move into the arena. Without one, *out has no trees. */
enum txn_move_phase txn_range_find_outgoing(const struct group *group, struct arena *arena,
                                            struct txn_move *out);
/* Returns the index at which the group has adopted this move or a later one of its source, or 0. */
raft_index txn_range_find_adoption(const struct group *group, const struct txn_move *move);
/* Returns the timestamp of the group's last ADOPT, or 0. */
hlc_time txn_range_find_adopted_ts(const struct group *group);
/* Returns whether the group still keeps some keys of the move for an outgoing one (N9). */
bool txn_range_keeps_keys(const struct group *group, const struct txn_move *move);
/* Returns the storage's map, in which released keys are already with their target. */
struct range_map txn_range_served_map(const struct group *group, storage_id storage,
                                      struct arena *arena);
/* Returns the phase of the outgoing move if that has a tree of the storage. */
enum txn_move_phase txn_range_phase_of(const struct group *group, storage_id storage);
/* Returns the threshold at which an outgoing move has frozen the storage (N6), or HLC_MAX. */
hlc_time txn_range_frozen_threshold(const struct group *group, storage_id storage);

/* These are `kept_spans` and `is_releasing` of struct group_machine_ops. */
bool txn_range_kept_spans(const struct group *group, uint64_t storage, uint16_t shard,
                          struct arena *arena, const struct kv_span **spans, uint32_t *count);
bool txn_range_is_releasing(const struct group *group, raft_index release_index);

#endif
