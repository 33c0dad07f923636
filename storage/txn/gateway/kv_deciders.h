/* kv_deciders.h: chooses the groups that decide a commit in a cluster with regions
 * (transactions.md, C11 to C13).
 *
 * The choice affects only which failures leave a commit in doubt. The commit is atomic with any
 * choice, so an outdated membership record does no harm.
 */
#ifndef CAIRN_STORAGE_TXN_GATEWAY_KV_DECIDERS_H
#define CAIRN_STORAGE_TXN_GATEWAY_KV_DECIDERS_H

#include "storage/txn/gateway/kv_txn.h"

/* Returns a pin that holds up moves until the caller releases it (C13), or a zeroed one if the
 * commit needs none. It must be called before kv_deciders_sort. */
struct placement_pin kv_deciders_pin(const struct kv_txn *txn, const uint32_t *groups,
                                     uint32_t count);
/* Moves the participants that must prepare first to the front of `groups`, and returns their
 * number. If that is `count`, the caller must add an anchor with kv_deciders_add_anchor. */
uint32_t kv_deciders_sort(const struct kv_txn *txn, uint32_t *groups, uint32_t count);
/* Makes a further group a participant without locks, which can move txn->parts. *group is 0 if no
 * group is suitable. Fails if the group does not answer. */
int kv_deciders_add_anchor(struct task *task, struct kv_txn *txn, uint32_t *group,
                           struct err *err) MUST_CHECK;
/* Fails with serialization_failure (40001) if one of the groups is known to be lost. */
int kv_deciders_check_early(struct kv *kv, const uint32_t *groups, uint32_t count,
                            struct err *err) MUST_CHECK;

#endif
