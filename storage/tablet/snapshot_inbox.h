/* snapshot_inbox.h: what a node remembers about the Raft snapshots that it receives, so that an
 * interrupted transfer can resume (resharding.md, P5 to P9).
 *
 * For each group, at most one transfer holds the claim on the group's kept files (lsm_kept.h). A
 * newer transfer supersedes it. A new leader may instead adopt the transfer of its predecessor, by
 * supplying its own Raft message for the same snapshot. Kept files that no transfer has claimed for
 * ten minutes are deleted.
 *
 * Only a few groups have a turn to be received at a time. Each transfer is then short, and so is
 * the log that its leader must keep.
 *
 * All functions may be called on any core.
 */
#ifndef CAIRN_STORAGE_TABLET_SNAPSHOT_INBOX_H
#define CAIRN_STORAGE_TABLET_SNAPSHOT_INBOX_H

#include "base/buf.h"
#include "base/err.h"
#include "raft/raft.h"

struct snapshot_inbox;
struct snapshot_claim;
struct store;
struct task;

/* The bytes of table files that were transferred to move, rebuild or repair replicas. */
enum snapshot_counter { SNAPSHOT_SENT, SNAPSHOT_RECEIVED, SNAPSHOT_REUSED, SNAPSHOT_COUNTERS };
void snapshot_count(struct store *store, enum snapshot_counter counter, uint64_t bytes);
uint64_t snapshot_counted(const struct store *store, enum snapshot_counter counter);

struct snapshot_inbox *snapshot_inbox_create(struct store *store);
void snapshot_inbox_destroy(struct snapshot_inbox *inbox);

/* Gives the group a turn, which lasts while its transfer advances. Returns false instead if
 * `may_wait` is true and other groups have all turns. */
bool snapshot_inbox_begin_turn(struct snapshot_inbox *inbox, uint32_t group, bool may_wait);
/* Ends the turn, unless another transfer of the group runs. With `may_resume`, the turn stays
 * reserved for a moment. */
void snapshot_inbox_end_turn(struct snapshot_inbox *inbox, uint32_t group, bool may_resume);

/* Claims the group's kept files for the transfer that `offer` announces. Fails with object_in_use
 * (55006) if a leader of a later term has them. *out is NULL if the superseded transfer did not end
 * in time. The caller then receives the snapshot without kept files. */
int snapshot_claim_acquire(struct task *task, struct snapshot_inbox *inbox, uint32_t group,
                           const struct raft_message *offer, struct snapshot_claim **out,
                           struct err *err) MUST_CHECK;
/* Records progress. Fails with object_in_use (55006) if the transfer has been superseded. */
int snapshot_claim_renew(struct snapshot_claim *claim, struct err *err) MUST_CHECK;
/* Appends the encoded Raft message of the leader that has adopted the transfer, if one has. */
void snapshot_claim_get_adoption(struct snapshot_claim *claim, struct buf *out);
/* Ends the transfer. Its kept files are deleted unless `keeps_files` is true. */
void snapshot_claim_release(struct task *task, struct snapshot_claim *claim, bool is_installed,
                            bool keeps_files);

/* Appends the encoded Raft message of a transfer that a leader before `term` is still sending. */
void snapshot_inbox_get_running(struct snapshot_inbox *inbox, uint32_t group, raft_term term,
                                struct buf *out);
/* Lets that transfer be installed with the message `offer`, and waits until it has ended. Fails
 * with object_in_use (55006) if it was not installed, or has stalled. */
int snapshot_inbox_adopt(struct task *task, struct snapshot_inbox *inbox, uint32_t group,
                         const struct raft_message *offer, struct err *err) MUST_CHECK;

/* Deletes the kept files that have expired, or with `is_urgent` all that are not claimed. */
void snapshot_inbox_sweep(struct task *task, struct snapshot_inbox *inbox, bool is_urgent);

#endif
