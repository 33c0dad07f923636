/* kv_clock.h: finds a timestamp above every acknowledged commit without asking every Raft group,
 * and delays the acknowledgment and the readers of a commit until such timestamps cover it
 * (transactions.md, R12 to R15).
 *
 *     TXN_METHOD_CLOCK  request   the sender's clock (u64), its membership version (u32)
 *                       response  the receiver's clock (u64), or empty if it must not be relied on
 */
#ifndef CAIRN_STORAGE_TXN_KV_CLOCK_H
#define CAIRN_STORAGE_TXN_KV_CLOCK_H

#include "storage/txn/group/txn_group.h"

struct kv_clock_request {
    uint64_t first_round; /* The first round that can answer the request. */
    /* The timestamp to use if there is no answer by the monotonic time `deadline_ns`. */
    hlc_time fallback_ts;
    uint64_t deadline_ns;
};

/* Starts to look for a timestamp in the background. The request may be abandoned. */
struct kv_clock_request kv_clock_request_start(struct kv_core *core);
/* Returns whether kv_clock_request_wait would return at once. */
bool kv_clock_request_is_over(const struct kv_core *core, const struct kv_clock_request *request);
/* Returns a timestamp at or above every commit that was acknowledged before the request started.
 * It takes at most about max_clock_offset, and fails only if the transaction is canceled or times
 * out. */
int kv_clock_request_wait(struct task *task, struct kv_txn *txn,
                          const struct kv_clock_request *request, hlc_time *ts,
                          struct err *err) MUST_CHECK;

/* Returns whether the clock service is in use, and runs in another region. */
bool kv_clock_is_far(const struct kv *kv);
/* Keeps the promise of such a service renewed. Each core calls it twice a second. */
void kv_clock_maintain(struct kv_core *core);
/* Called when a commit begins, so that kv_clock_cover_commit will rarely have to wait. */
void kv_clock_expect_commit(struct kv_core *core);
/* Waits until every later request will return `commit_ts` or more. It must be called before a
 * commit is reported, takes at most about max_clock_offset, and cannot be canceled. */
void kv_clock_cover_commit(struct task *task, struct kv_core *core, hlc_time commit_ts);
/* Waits in the same way for the commits that the leader of `g` may have read at `read_ts`. It must
 * be called after the read, and before its result leaves the leader. */
void kv_clock_cover_read(struct task *task, const struct txn_group *g, hlc_time read_ts);

void kv_clock_register(struct kv *kv);

#endif
