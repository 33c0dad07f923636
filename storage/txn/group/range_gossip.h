/* range_gossip.h: carries a node's directory to the nodes that send it requests (ranges.md, N3).
 *
 * A *position* names a process and a version of its directory. A request or response of txn_call.h
 * can begin with this prefix, which only exists once a table has ranges:
 *
 *     request    2 (u8), the receiver's position that the sender knows (u64)
 *     response   2 (u8), its current position (u64), the changes (sized; range_directory.h)
 */
#ifndef CAIRN_STORAGE_TXN_GROUP_RANGE_GOSSIP_H
#define CAIRN_STORAGE_TXN_GROUP_RANGE_GOSSIP_H

#include "storage/txn/group/kv_core.h"

void range_gossip_put_request(struct kv *kv, node_id to, struct buf *out);
uint64_t range_gossip_take_request(struct buf_reader *in);
void range_gossip_put_response(struct kv *kv, uint64_t known, struct buf *out);
/* A malformed prefix is left in place, so that the response cannot be decoded. */
void range_gossip_take_response(struct kv *kv, node_id from, struct buf_reader *in);

/* Sends all nodes the changes after a version. The messages only save detours, and may be lost. */
void range_gossip_announce(struct kv *kv, uint32_t since);
void range_gossip_register(struct kv *kv);

#endif
