/* txn_key_check.h: admits a write or lock request only if all its keys stay in the group while it
 * runs (ranges.md, N4 and N5).
 *
 * Invariants:
 * 1. The keys of an admitted request stay in the group, even before they are locked.
 * 2. No copy of a request that was answered with TXN_MOVED writes a row. The keys can return only
 *    with an ADOPT, and the leader turns away every request that was sent before its last one.
 * 3. Of the buffered writes, only inserts need a check (W14). The rows of the others are locked,
 *    and their indexes are pinned (W3).
 */
#ifndef CAIRN_STORAGE_TXN_LEADER_TXN_KEY_CHECK_H
#define CAIRN_STORAGE_TXN_LEADER_TXN_KEY_CHECK_H

#include "storage/kv_range.h"
#include "storage/txn/leader/txn_leader.h"

/* An element of txn_group.admitted. */
struct txn_admission {
    const struct txn_call *call;
    struct list_node link;
};

/* Waits briefly if a fence holds back a key of the request. */
void txn_key_check_await(struct task *task, struct txn_group *g, const struct txn_call *call);
/* Returns whether the request is admitted, in which case txn_key_check_finish must follow it. */
bool txn_key_check_admit(struct txn_group *g, struct txn_admission *admission);
void txn_key_check_finish(struct txn_group *g, struct txn_admission *admission,
                          struct txn_result *result);
/* Answers a request that was not admitted. It may wait for a move in transit. */
int txn_key_check_refuse(struct task *task, struct txn_group *g, const struct txn_call *call,
                         struct txn_result *result, struct err *err) MUST_CHECK;

/* Returns whether an admitted request has a key in the range. */
bool txn_key_check_has_admitted(struct txn_group *g, const struct kv_range *range);
/* Appends a struct kv_span for each key that an admitted request has in the range. The spans borrow
 * the keys from the requests. */
void txn_key_check_list_admitted(struct txn_group *g, const struct kv_range *range,
                                 struct buf *points);

#endif
