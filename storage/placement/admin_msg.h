/* admin_msg.h: an order on its way to the steward (STORE_METHOD_ORDER), and the answer.
 *
 *     order    u8 version = 1 | u8 verb | u8 dry run | u32 node | u64 nonce
 *              sized rpc, sql, http address | sized address dialled | [u64 sequence number]
 *     answer   u32 node | u8 changed | u8 done | sized text | [u64 expected sequence number]
 *              payload, to JOIN: the roster that has the node (store_dir.h); to EXPLAIN: JSON
 *
 * Older programs neither send nor read the fields in brackets.
 *
 * Fails: PROTOCOL_VIOLATION for anything else.
 */
#ifndef CAIRN_STORAGE_PLACEMENT_ADMIN_MSG_H
#define CAIRN_STORAGE_PLACEMENT_ADMIN_MSG_H

#include "storage/placement/membership_plan.h"

void roster_order_put(struct buf *out, const struct roster_order *order);
int roster_order_take(const void *msg, size_t len, struct roster_order *order,
                      struct err *err) MUST_CHECK;
void roster_outcome_put(struct buf *out, const struct roster_outcome *outcome);
int roster_outcome_take(const void *msg, size_t len, struct roster_outcome *outcome,
                        struct err *err) MUST_CHECK;

#endif
