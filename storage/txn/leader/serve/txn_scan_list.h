/* txn_scan_list.h: one request for the scans of several shards of a group (transactions.md, R23).
 *
 * It is a TXN_OP_SCAN with TXN_CALL_SCAN_LIST. The leader serves the
 * scans in parallel, exactly as if each had its own request. The request fails if one of them does.
 *
 *     request := the body of a TXN_OP_SCAN (sized) x n
 *     answer  := its answer (sized) x n
 *
 * An answer other than the first is empty if it did not fit. Its scan is then requested alone.
 */
#ifndef CAIRN_STORAGE_TXN_LEADER_SERVE_TXN_SCAN_LIST_H
#define CAIRN_STORAGE_TXN_LEADER_SERVE_TXN_SCAN_LIST_H

#include "storage/txn/entry/txn_call.h"

enum { TXN_SCAN_LIST_MAX = 64 };

struct txn_group;

/* Fails with protocol_violation (08P01) if the list is malformed, and otherwise as a scan does. */
int txn_scan_list_serve(struct task *task, struct txn_group *g, const struct txn_call *call,
                        struct txn_result *result, struct err *err) MUST_CHECK;

#endif
