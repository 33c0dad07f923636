/* distribute.h: decides on which nodes the operators of a finished plan run, and adds the EXCHANGE
 * nodes between them (docs/internals/distributed-queries.md).
 *
 * Invariant: a distributed plan is also correct if one node runs all of it and every exchange
 * passes its rows through. The executor relies on this when a node is lost.
 */
#ifndef CAIRN_PLANNER_OPT_EMIT_DISTRIBUTE_H
#define CAIRN_PLANNER_OPT_EMIT_DISTRIBUTE_H

#include "planner/opt/node/opt.h"
#include "storage/kv_readers.h"

/* The details of an EXCHANGE node, whose child is the root of a fragment. */
struct pexchange {
    enum plan_exchange_kind kind;
    /* The scan at whose leaders the fragment runs, or NULL if it runs at the gateway. */
    const struct pnode *table;
    uint32_t key_column; /* The key of a shuffle. */
    /* The scan whose shards a shuffle follows, or NULL if it uses a hash of its own. */
    const struct pnode *target;
    bool is_on_demand; /* The broadcast has one value, which is computed when a reader asks. */
    enum kv_division division; /* How the instances share `table`. */
};

/* Returns the position of the key part by which the instances of a fragment share a table. */
static inline uint32_t distribute_key_part(const struct kv_schema *schema)
{
    return schema->n_shards > 1 ? schema->n_hash_parts - 1U : 0;
}

/* Returns the cheapest distribution of an expensive plan, and any other plan unchanged.
 * `is_drained` says whether the caller will probably read all rows. */
struct pnode *distribute_plan(struct planner *p, struct pnode *root, bool is_drained);
/* Applies the rule for scans that distribute_plan has not placed. Such a scan runs at the leaders,
 * with its filters and projections and with a partial aggregation or a LIMIT. Returns `n` if it is
 * not the top of such a chain. */
struct pnode *distribute_scan(struct planner *p, struct pnode *n);
/* Returns an EXCHANGE node that passes on the rows of `child`. */
struct pnode *distribute_exchange(struct planner *p, struct pnode *child, struct pexchange details);

#endif
