/* rpc_generation.c: the table of the latest holder of each node number. */
#include "base/rpc/rpc_generation.h"

#include <assert.h>

#include "base/rpc/rpc_int.h"

static uint32_t load_holder(const struct rpc *rpc, node_id id)
{
    return id <= RPC_NODES_MAX ? atomic_load(&rpc->holders[id]) : 0;
}

void rpc_set_holder(struct rpc *rpc, node_id id, uint32_t generation, bool is_removed)
{
    assert(id >= 1 && id <= RPC_NODES_MAX);
    atomic_store(&rpc->holders[id], generation << 1 | is_removed);
}

uint32_t rpc_generation_of(const struct rpc *rpc, node_id id)
{
    return load_holder(rpc, id) >> 1;
}

bool rpc_holder_is_removed(const struct rpc *rpc, node_id id, uint32_t generation)
{
    return load_holder(rpc, id) > (uint64_t)generation << 1;
}

int rpc_check_generation(const struct rpc *rpc, node_id id, uint32_t generation, struct err *err)
{
    if (generation >= rpc_generation_of(rpc, id))
        return 0;
    return err_set(err, ERR_OBJECT_NOT_IN_PREREQUISITE_STATE,
                   "node %u has left the cluster, and its number now belongs to another node", id);
}

void rpc_set_superseded(struct rpc *rpc)
{
    atomic_store(&rpc->is_superseded, true);
}

bool rpc_is_superseded(const struct rpc *rpc)
{
    return atomic_load(&rpc->is_superseded);
}
