/* txn_probe.c: reads and changes the transaction state of a simulated node. */
#include "tests/sim/cluster/txn_probe.h"

#include "base/rpc/rpc_int.h"
#include "storage/txn/group/txn_group.h"
#include "storage/txn/route/insert_permit.h"

uint32_t txn_probe_count_participants(const struct kv *kv)
{
    uint32_t most = 0;
    for (uint32_t i = 0; i < kv->n_cores; i++) {
        list_each(struct kv_txn, txn, &kv->cores[i]->active, link)
        {
            most = txn->n_parts > most ? txn->n_parts : most;
        }
    }
    return most;
}

void txn_probe_forget_permits(struct kv *kv, uint32_t group)
{
    buf_reset(&txn_local_group(kv, group)->permit_holders);
}

void txn_probe_refuse_recalls(struct kv *kv, bool refuses)
{
    if (refuses)
        kv->rpc->methods[TXN_METHOD_RECALL] = (struct rpc_method){0};
    else
        insert_permit_register(kv);
}

enum txn_probe_step txn_probe_find_step(struct kv *kv, uint32_t group, uint32_t *tree_count)
{
    const struct owned_ranges *ranges = &txn_local_group(kv, group)->ranges;
    if (tree_count)
        *tree_count = ranges->outgoing.files.tree_count;

    if (ranges->phase != TXN_MOVE_NONE)
        return ranges->has_released ? TXN_PROBE_RELEASED : TXN_PROBE_CONFIRMED;
    if (ranges->fence != RANGE_FENCE_OPEN)
        return TXN_PROBE_FENCED;
    return ranges->arriving ? TXN_PROBE_ADOPTING : TXN_PROBE_IDLE;
}
