/* admin_msg.h: the wire format of an administrative command to the placement controller
 * (STORE_METHOD_ORDER) and of its response.
 *
 *     command   u8 version = 1 | u8 verb | u8 dry run | u32 node | u64 nonce |
 *               sized rpc, sql, http address | sized dialed address | [u64 sequence number]
 *     response  u32 node | u8 changed | u8 done | sized text | [u64 expected sequence number]
 *               payload for JOIN: the membership record that includes the node (store_dir.h)
 *               payload for EXPLAIN: JSON
 *
 * Older releases neither send nor read the fields in brackets. The decoders fail with
 * protocol_violation (08P01) on malformed input.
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
