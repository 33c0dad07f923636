/* commit_notice.h: tells the leaders of a transaction's groups that it has committed
 * (transactions.md, C9).
 *
 * A notice is a one-way message, and may be lost. txn_finish.c confirms every resolve later.
 *
 *     notice := varint group, a compact resolve (txn_command.h)
 */
#ifndef CAIRN_STORAGE_TXN_RECOVERY_COMMIT_NOTICE_H
#define CAIRN_STORAGE_TXN_RECOVERY_COMMIT_NOTICE_H

#include "storage/txn/entry/txn_command.h"
#include "storage/txn/group/kv_core.h"

/* Sends a notice without waiting. Returns false if it certainly does not reach the leader. */
bool commit_notice_send(struct kv_core *core, uint32_t group, const struct txn_finish *resolve);
void commit_notice_register(struct kv *kv);

#endif
