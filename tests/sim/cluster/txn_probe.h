/* txn_probe.h: reaches into a node's transaction layer, whose headers clash with the server's. */
#ifndef CAIRN_TESTS_SIM_CLUSTER_TXN_PROBE_H
#define CAIRN_TESTS_SIM_CLUSTER_TXN_PROBE_H

#include "storage/kv.h"

/* Returns the largest number of groups that one of the node's open transactions has used. */
uint32_t txn_probe_count_participants(const struct kv *kv);
/* Makes the node's replica of the group forget the insert permits that it has granted. */
void txn_probe_forget_permits(struct kv *kv, uint32_t group);
/* Removes or restores the handler with which the node answers a recall of its insert permits. */
void txn_probe_refuse_recalls(struct kv *kv, bool refuses);

enum txn_probe_step {
    TXN_PROBE_IDLE,
    TXN_PROBE_FENCED,
    TXN_PROBE_RELEASED,
    TXN_PROBE_ADOPTING, /* Only the target of a move is in this step. */
    TXN_PROBE_CONFIRMED,
};

/* Returns how far the group's leader on this node is with a move. Unless `tree_count` is NULL, it
 * receives the size of the outgoing move. */
enum txn_probe_step txn_probe_find_step(struct kv *kv, uint32_t group, uint32_t *tree_count);

#endif
