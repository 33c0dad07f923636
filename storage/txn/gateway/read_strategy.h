/* read_strategy.h: chooses where a statement's snapshot comes from. The functions are pure. */
#ifndef CAIRN_STORAGE_TXN_GATEWAY_READ_STRATEGY_H
#define CAIRN_STORAGE_TXN_GATEWAY_READ_STRATEGY_H

#include "storage/kv_statement_snapshot.h"

/* What the gateway knows about the transaction and about the statement's tables. */
struct read_facts {
    bool keeps_snapshot; /* The isolation level is above READ COMMITTED. */
    uint32_t group_count;
    bool is_remote; /* Another node leads one of the groups. If not, the following are false. */
    bool can_defer; /* The cluster's version allows provisional snapshots. */
    bool has_reference_leases; /* Such leases probably save the request to a group. */
    /* These two are examined only if read_strategy_considers_follower returns true. */
    hlc_time lease_ts;    /* The snapshot that read leases on all tables give, or 0. */
    bool read_index_pays; /* This node has a replica, and several scans would use it. */
    /* The tables have ranges outside their root groups, which alone are counted above. They then
     * count as remote. */
    bool has_moved;
};

enum read_strategy read_strategy_choose(const struct kv_statement *statement,
                                        const struct read_facts *facts);
/* Returns whether the choice depends on the last two facts, which may cost a request to find. */
bool read_strategy_considers_follower(const struct kv_statement *statement,
                                      const struct read_facts *facts);

/* Returns whether the statement reads rows at its snapshot. */
static inline bool kv_statement_scans(const struct kv_statement *statement)
{
    return statement->n_schemas && statement->use != KV_SNAPSHOT_UNUSED && !statement->loads_rows;
}

#endif
