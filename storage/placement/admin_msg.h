/* admin_msg.h: the wire format of an administrative command to the placement controller
 * (STORE_METHOD_ORDER) and of its response.
 *
 *     command   u8 version = 1 | u8 verb | u8 dry run | u32 node | u64 nonce |
 *               sized rpc, sql, http address | sized dialed address | [u64 sequence number] |
 *               for SET_ZONE: sized zone; for SET_REGION: sized zone, sized region;
 *               for SET_TABLESPACE: policy (place_policy.h)
 *     response  u32 node | u8 changed | u8 done | sized text | [u64 expected sequence number]
 *               payload for JOIN: the membership record that includes the node (store_dir.h)
 *               payload for EXPLAIN: JSON
 *               payload for RECOVER and RECOVER_EMPTY: recovery_plan.h
 *
 * The fields in brackets are optional. The decoders fail with
 * protocol_violation (08P01) on malformed input.
 */
#ifndef CAIRN_STORAGE_PLACEMENT_ADMIN_MSG_H
#define CAIRN_STORAGE_PLACEMENT_ADMIN_MSG_H

#include "storage/placement/membership_plan.h"

void admin_command_put(struct buf *out, const struct admin_command *order);
int admin_command_take(const void *msg, size_t len, struct admin_command *order,
                       struct err *err) MUST_CHECK;
void admin_result_put(struct buf *out, const struct admin_result *outcome);
int admin_result_take(const void *msg, size_t len, struct admin_result *outcome,
                      struct err *err) MUST_CHECK;

#endif
