/* kv_change_buffer.h: sends or buffers the change of a physical table. */
#ifndef CAIRN_STORAGE_TXN_GATEWAY_KV_CHANGE_BUFFER_H
#define CAIRN_STORAGE_TXN_GATEWAY_KV_CHANGE_BUFFER_H

#include "storage/txn/gateway/kv_txn.h"

/* Sends the body of a TXN_OP_CHANGE to the groups, or buffers it where kv_buffer_changes allows
 * that. It overwrites `groups`. */
MUST_CHECK int kv_change_buffer_submit(struct task *task, struct kv_txn *txn, uint32_t *groups,
                                       uint32_t count, bool is_creation, const struct buf *body,
                                       struct err *err);

#endif
