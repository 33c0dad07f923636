/* resolve_queue.h: the resolves that a leader has learned of and not yet proposed (transactions.md,
 * C9).
 *
 * The group's next log entry carries them, so they need no entry, message or WAL sync of their own.
 * If no entry follows within a few milliseconds, the queue proposes one itself.
 *
 * Invariant: every proposal of the leader goes through resolve_queue_propose, so no entry overtakes
 * a queued resolve. All functions run on the group's core, and none waits.
 */
#ifndef CAIRN_STORAGE_TXN_GROUP_RESOLVE_QUEUE_H
#define CAIRN_STORAGE_TXN_GROUP_RESOLVE_QUEUE_H

#include "base/runtime/core.h"
#include "storage/tablet/group.h"
#include "storage/txn/entry/txn_command.h"

struct resolve_queue {
    struct group *group;
    raft_term term;   /* The leadership in which the resolves were queued. */
    struct buf items; /* They are encoded by txn_finish_put_compact. */
    uint32_t count;
    mono_ns busy_until; /* Until then, the leader expects further commits. */
    struct core_timer timer;
};

void resolve_queue_init(struct resolve_queue *queue, struct group *group);
/* Forgets the queued resolves when the leadership ends. Their gateways send them again. */
void resolve_queue_clear(struct resolve_queue *queue);
/* A queue stays full only while the log refuses entries. */
bool resolve_queue_is_full(const struct resolve_queue *queue);
/* Adds a resolve to a queue that is not full. It is proposed at once unless `may_wait` is set. */
void resolve_queue_add(struct resolve_queue *queue, raft_term term,
                       const struct txn_finish *resolve, bool may_wait);
/* Proposes the queued resolves now. If the log refuses them, they are proposed again later. */
void resolve_queue_flush(struct resolve_queue *queue);
/* Acts as group_propose_start, and puts the queued resolves in front of the command. */
enum group_propose_result resolve_queue_propose(struct resolve_queue *queue,
                                                struct group_proposal *proposal);

#endif
