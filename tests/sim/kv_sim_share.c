/* kv_sim_share.c: the mock nodes have one core, so they share no leases and no snapshots. */
#include <stdlib.h>

#include "storage/tablet/group_share.h"

raft_term group_shared_lease(const struct group *group, hlc_time read_ts)
{
    abort();
}

struct lsm_snapshot *group_take_shared(const struct group *group, const struct kv_schema *schema,
                                       uint16_t shard, const struct kv_read *read)
{
    abort();
}

void group_request_share(struct task *task, struct group *group, uint64_t storage, uint16_t shard)
{
    abort();
}
