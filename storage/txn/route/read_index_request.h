/* read_index_request.h: asks a group's leader for closed timestamps and read leases, and stores
 * them in g->closed once the local replica `g` has caught up. Any core may call these functions. */
#ifndef CAIRN_STORAGE_TXN_READ_INDEX_REQUEST_H
#define CAIRN_STORAGE_TXN_READ_INDEX_REQUEST_H

#include "storage/txn/group/txn_group.h"

static inline uint64_t read_index_clock_us(const struct kv *kv)
{
    return env_boot_ns(kv->env) / 1000;
}

/* Returns this node's replica of the group if follower reads can use it, and otherwise NULL. */
struct txn_group *read_index_replica(struct kv *kv, uint32_t group);
/* Sends a snapshot request (TXN_OP_OPEN) as txn_send does, and asks for closed timestamps of the
 * tables in the same message. If `wanted_ts` is not 0, result->clock is the larger of that
 * timestamp and the group's snapshot floor, instead of the leader's clock. */
int read_index_open(struct task *task, struct txn_group *g, const struct table_list *tables,
                    hlc_time wanted_ts, const struct txn_call *open, struct txn_result *result,
                    struct err *err) MUST_CHECK;
/* Asks for closed timestamps, and gives up silently after a short time. */
void read_index_request(struct task *task, struct txn_group *g, const struct table_list *tables);
/* Starts to do the same for the whole group in the background, unless that is in progress. */
void read_index_refresh(struct txn_group *g);
/* Acts as closed_use_leases, and asks for the leases that are due in the background. */
hlc_time read_index_use_leases(struct txn_group *g, const struct table_list *tables);
/* Returns the group's timestamp for stale reads if it is at most `bound_us` old, and otherwise 0.
 * It is refreshed in the background when half of that time has passed. */
hlc_time read_index_find_stale(struct txn_group *g, uint64_t bound_us);
/* Renews the leases of reference tables in the core's groups, and refreshes their closed timestamps
 * while stale reads are expected. Returns the oldest timestamp that such a read may choose, or
 * HLC_MAX. */
hlc_time read_index_maintain(struct kv_core *core);

#endif
