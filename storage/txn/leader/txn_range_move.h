/* txn_range_move.h: the leaders' steps in a move of key ranges (ranges.md, N5 to N13).
 *
 * txn_range_release.c begins a move in the source, and txn_range_finish.c completes it there.
 * txn_eval_range.c dispatches the requests, and serves those for the target. txn_range_use.c and
 * txn_range_gaps.c find the keys that can move.
 */
#ifndef CAIRN_STORAGE_TXN_LEADER_TXN_RANGE_MOVE_H
#define CAIRN_STORAGE_TXN_LEADER_TXN_RANGE_MOVE_H

#include "storage/txn/leader/txn_leader.h"

/* Returns whether a lock or a running request keeps the span in this group (N5). It never waits. */
bool txn_range_is_in_use(struct txn_group *g, const struct kv_schema *schema, uint16_t shard,
                         const struct kv_span *span);
/* Returns ascending parts of the ranges between the keys of row locks and running requests.
 * They may still be in use otherwise. It never waits. */
struct kv_ranges txn_range_find_gaps(struct txn_group *g, struct kv_ranges ranges,
                                     struct arena *arena);

/* Serves TXN_RANGE_ASK_ASSIGN. */
int txn_range_assign(struct task *task, struct txn_group *g, struct buf_reader in,
                     struct arena *arena, uint64_t *done_count, struct err *err) MUST_CHECK;
/* Starts the fiber that completes the outgoing move, if this replica leads and has one. */
void txn_range_finish_start(struct txn_group *g);

/* Proposes a step without waiting first, and returns whether it was applied with TXN_DONE. If it
 * returns false, the entry takes no effect during this leadership. */
bool txn_range_propose(struct task *task, struct txn_group *g, enum txn_range_step step,
                       hlc_time ts, const struct txn_move *move);
/* N11. The move must be leaving or arriving, which prevents new leases. */
int txn_range_revoke_leases(struct task *task, struct txn_group *g, const struct txn_move *move,
                            struct err *err) MUST_CHECK;

#endif
