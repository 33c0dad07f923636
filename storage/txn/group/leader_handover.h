/* leader_handover.h: what a former leader passes to its direct successor, because no gateway has it
 * (failover.md, G6).
 *
 * The leader encodes the handover in the step in which it stops serving, so it contains the effects
 * of every response. It is valid only for the next term.
 *
 *     handover := clock (varint) predicate locks (sized) transactions (sized) end x n
 *     transaction := ID, epoch, incarnation (varints) image (sized; lock_image.h)
 *     end := ID, the body of a TXN_OP_END (sized) that arrived after the leader had stopped
 *
 * The predicate locks (serial_image.h) are empty if they cannot be passed on.
 */
#ifndef CAIRN_STORAGE_TXN_GROUP_LEADER_HANDOVER_H
#define CAIRN_STORAGE_TXN_GROUP_LEADER_HANDOVER_H

#include "storage/txn/entry/txn_fence.h"
#include "storage/txn/group/txn_group.h"

/* ---- at the former leader ---- */

/* Returns whether the transaction would keep its locks if the leadership moved now. */
bool handover_preserves(const struct txn_group *g, const struct lock_txn *txn);
/* Returns whether the SERIALIZABLE transactions would keep their predicate locks. */
bool handover_preserves_predicates(const struct txn_group *g);
/* Encodes the handover. It must be called before the lock table is cleared. */
void handover_save(struct txn_group *g);
/* Appends the handover to `out` if it is valid for the leader of `term`. */
void handover_collect(struct txn_group *g, raft_term term, struct buf *out);
/* Frees a handover that is so old that no successor will ask for it. */
void handover_expire(struct txn_group *g);
void handover_discard(struct txn_group *g);

/* Keeps a TXN_OP_END that arrives while the predicate locks are between two leaders. */
void handover_note_end(struct txn_group *g, const struct txn_call *call);

/* ---- at its successor ---- */

/* Installs the predicate locks, and returns false if the handover has none. */
bool handover_restore_predicates(struct txn_group *g, const struct buf *handover);
/* Gives `txn` its locks with this name and its rows, and returns false if that is not possible. */
bool handover_restore_locks(struct txn_group *g, const struct buf *handover, struct lock_txn *txn,
                            struct lock_name name);

#endif
