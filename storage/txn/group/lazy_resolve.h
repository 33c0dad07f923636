/* lazy_resolve.h: lets resolve entries share the messages and WAL syncs of later commits
 * (transactions.md, C9).
 *
 * A leader holds back a TXN_FINISH command that no request waits for. All held commands of a core
 * are proposed together, as soon as one of its groups proposes another entry, a request begins to
 * wait for one of their transactions, or a few milliseconds have passed. To the commit protocol, a
 * held command is a request that is still in the network.
 *
 * All functions run on the group's core.
 */
#ifndef CAIRN_STORAGE_TXN_GROUP_LAZY_RESOLVE_H
#define CAIRN_STORAGE_TXN_GROUP_LAZY_RESOLVE_H

#include "storage/txn/group/txn_group.h"

/* A held command. It belongs to the fiber that waits for its result. */
struct lazy_resolve {
    struct txn_group *g;
    const struct buf *command;
    void (*propose)(struct lazy_resolve *held); /* It is called once, and must not wait. */
    struct lazy_resolve *next;
    bool is_released;
};

/* Returns whether the command is a TXN_FINISH that is worth holding back. */
bool lazy_resolve_is_worthwhile(struct txn_group *g, const struct buf *command);
/* Holds the command back, and returns after held->propose has been called. The task is not woken by
 * that call, but by the end of the proposal. */
void lazy_resolve_hold(struct task *task, struct lazy_resolve *held);
/* Proposes all commands that the group's core holds. Every proposal calls this. */
void lazy_resolve_release(const struct txn_group *g);
/* Proposes them if a request waits for one of them. A request calls this when it begins to wait. */
void lazy_resolve_note_waiter(const struct txn_group *g);

#endif
