/* gateway_inquiry.h: asks the gateways of many transactions which of them have ended.
 *
 * Each gateway gets one request, and all requests run in parallel, so an inquiry takes one round
 * trip for any number of transactions. Before TEND_LIST_LEVEL, each transaction needs a request of
 * its own. An ID is never used again, so the answer that a transaction has ended stays true.
 *
 *     request   n x (gateway (u32), boot epoch (u32), number (u64))
 *     response  n x (u8, which is 1 if the gateway runs that transaction)
 */
#ifndef CAIRN_STORAGE_TXN_RECOVERY_GATEWAY_INQUIRY_H
#define CAIRN_STORAGE_TXN_RECOVERY_GATEWAY_INQUIRY_H

#include "storage/txn/group/kv_core.h"

/* A zeroed struct is an empty inquiry. */
struct gateway_inquiry {
    struct buf questions;
};

void gateway_inquiry_register(struct kv *kv);
/* Adds a transaction, which may be in the inquiry already. */
void gateway_inquiry_add(struct gateway_inquiry *inquiry, const struct kv_txn_id *id);
/* Asks the gateways. The transactions of a gateway that does not answer count as running. */
void gateway_inquiry_run(struct task *task, struct kv *kv, struct gateway_inquiry *inquiry);
/* Returns the answer for a transaction that was added before gateway_inquiry_run. */
bool gateway_inquiry_has_ended(const struct gateway_inquiry *inquiry, const struct kv_txn_id *id);
void gateway_inquiry_done(struct gateway_inquiry *inquiry);

#endif
