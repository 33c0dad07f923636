/* range_request.h: sends the requests of txn_range.h to the leader of a group. */
#ifndef CAIRN_STORAGE_TXN_ROUTE_RANGE_REQUEST_H
#define CAIRN_STORAGE_TXN_ROUTE_RANGE_REQUEST_H

#include "storage/txn/group/kv_core.h"

int range_request_send(struct task *task, struct kv *kv, uint32_t group, struct buf *take_body,
                       uint64_t *answer, struct err *err) MUST_CHECK;

#endif
