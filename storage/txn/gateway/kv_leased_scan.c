/* kv_leased_scan.c: lets a query read some of its groups under read leases, and checks afterwards
 * that these have lasted (follower-reads.md, F14). */
#include "base/config/optimization.h"
#include "storage/txn/gateway/kv_follower_int.h"
#include "storage/txn/gateway/kv_pieces.h"

/* Returns false if the query cannot depend on another group. */
static bool depend_on(struct kv_txn_leases *leases, struct txn_group *g,
                      const struct held_lease *lease)
{
    uint32_t at = 0;
    while (at < leases->count && leases->groups[at].replica != g)
        at++;
    if (at == KV_LEASED_GROUPS_MAX)
        return false;

    if (!leases->count || lease->until_us < leases->until_us)
        leases->until_us = lease->until_us;
    if (at == leases->count)
        leases->groups[leases->count++] = (struct kv_leased_group){g, lease->revocations};
    return true;
}

bool kv_stream_is_in_member(const struct kv_stream *leaf)
{
    const struct kv_txn *txn = leaf->scan->txn;
    const struct kv_schema *schema = leaf->spec.schema;
    return schema->id == schema->home || txn->statement.n_groups == 1 ||
           leaf->group != kv_group_of(txn->kv, schema, leaf->spec.shard);
}

static hlc_time take_lease(const struct kv_stream *leaf)
{
    struct kv_txn *txn = leaf->scan->txn;
    const struct kv_schema *schema = leaf->spec.schema;
    struct txn_group *g = read_index_replica(txn->kv, leaf->group);
    if (!g || g->leading)
        return 0;

    if (!kv_stream_is_in_member(leaf) ||
        !read_index_use_leases(g, &(struct table_list){1, {schema->home}}))
        return 0;

    struct held_lease lease = closed_find_lease(&g->closed, schema->home);
    bool is_usable = lease.until_us && lease.ts <= leaf->scan->read.read_ts;
    return is_usable && depend_on(&txn->leases, g, &lease) ? lease.ts : 0;
}

bool kv_scan_take_leases(struct kv_scan *scan)
{
    const struct kv_txn *txn = scan->txn;
    const struct kv_schema *schema = scan->spec->schema;
    if (!txn || !txn->leases.read_seq || txn->leases.read_seq != scan->read.read_seq)
        return false;

    /* Only a query without a final snapshot withholds its rows, and so can still restart. */
    bool may_restart = scan->deferred_read || !kv_read_is_final(&scan->read);
    if (!may_restart || kv_is_temp(schema->id) || !kv_follower_may_read(txn, schema) ||
        !OPTIMIZATION(read_leases))
        return false;

    bool has_all = scan->n_streams > 0;
    for (struct kv_stream *s = kv_scan_first_leaf(scan); s; s = kv_scan_next_leaf(s)) {
        if (!s->opened && !s->lease_ts)
            s->lease_ts = take_lease(s);
        has_all &= !s->opened && s->lease_ts;
    }
    return has_all;
}

int kv_snapshot_confirm(struct kv_txn *txn, const struct kv_read *read, struct err *err)
{
    if (!txn || !txn->leases.count || txn->leases.read_seq != read->read_seq)
        return 0;

    const struct kv_txn_leases *leases = &txn->leases;
    bool have_lasted = read_index_clock_us(txn->kv) < leases->until_us;
    for (const struct kv_leased_group *g = leases->groups; g < leases->groups + leases->count; g++)
        have_lasted &= closed_count_revocations(&g->replica->closed) == g->revocations;
    if (have_lasted)
        return 0;

    kv_txn_fail(txn, KV_RETRY_STATEMENT);
    return err_set(err, ERR_SERIALIZATION_FAILURE,
                   "could not serialize access: a read lease ended while the statement ran");
}
