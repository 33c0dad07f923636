/* txn_shared_read.c: decides whether a read can do without the group's core.
 *
 * The order of the checks matters, and tests/model/shared_explorer.c verifies it.
 */
#include "storage/txn/leader/txn_shared_read.h"

#include "storage/tablet/group_share.h"

/* The last check of a read. A leader withdraws its lease before it clears the lock table, and ends
 * a transaction before it removes that transaction's rows. So if both are still there, what the
 * read has seen of the summary was true. `hold` may be NULL. */
static bool confirm(const struct txn_group *g, raft_term term, const struct kv_hold *hold)
{
    if (hold &&
        (hold->lock_epoch != term || !lock_summary_has_txn(g->locks.summary, hold->incarnation)))
        return false;
    return group_shared_lease(g->group, 0) == term;
}

void txn_shared_open(struct txn_group *g, const struct txn_call *call, struct txn_result *result)
{
    const struct lock_summary *summary = g->locks.summary;
    raft_term term = group_shared_lease(g->group, 0);
    /* A transaction that is resolved has raised the clock before it leaves this count. */
    if (!term || g->ranges.has_released || atomic_load(&summary->undecided_count) ||
        hlc_merge(g->kv->hlc, call->clock) != HLC_OK)
        return;

    struct buf_reader in = buf_reader_of(call->body, call->body_len);
    while (buf_reader_left(&in)) {
        storage_id table = buf_take_varint(&in);
        uint8_t mode = buf_take_u8(&in);
        if (in.bad || !mode || mode > KV_ACCESS_EXCLUSIVE ||
            !lock_summary_is_table_free(summary, table))
            return;
    }

    hlc_time clock = hlc_now(g->kv->hlc);
    struct kv_hold hold = {.lock_epoch = call->lock_epoch, .incarnation = call->incarnation};
    if (!confirm(g, term, call->incarnation ? &hold : NULL))
        return;

    result->status = TXN_OK;
    result->retry = KV_RETRY_NONE;
    result->hint = 0;
    result->clock = clock;
}

static bool has_pending_commits(const struct kv_read *read, uint32_t group)
{
    for (uint32_t i = 0; i < read->n_pending; i++)
        if (read->pending[i].group == group)
            return true;
    return false;
}

/* Returns whether no commit at or below the snapshot can still change the spans. A writer is in the
 * summary before it takes its timestamp from the clock, and until its rows are in the tablet. */
static bool is_settled(const struct txn_group *g, const struct kv_read *read,
                       const struct txn_scan_spec *spec)
{
    const struct lock_summary *summary = g->locks.summary;
    const struct kv_schema *schema = spec->schema;
    return lock_summary_is_table_free(summary, schema->home) &&
           lock_summary_is_table_free(summary, schema->id) &&
           lock_summary_are_spans_free(summary, schema->id, spec->shard, spec->spans,
                                       spec->n_spans) &&
           read->read_ts >= g->young && read->read_ts >= g->future_ts;
}

struct lsm_snapshot *txn_shared_pin(struct task *task, struct txn_group *g,
                                    const struct kv_read *read, const struct txn_scan_spec *spec)
{
    uint32_t group = group_id(g->group);
    bool needs_lock_table = read->isolation == KV_SERIALIZABLE || read->omits_committed ||
                            has_pending_commits(read, group);
    if (!g->locks.summary || needs_lock_table)
        return NULL;

    /* Merging the snapshot into the clock takes the place of the timestamp cache (R2). */
    if (hlc_merge(g->kv->hlc, read->read_ts) != HLC_OK)
        return NULL;

    raft_term term = group_shared_lease(g->group, read->read_ts);
    if (!term || read->read_ts < g->gap_end || !is_settled(g, read, spec))
        return NULL;

    struct lsm_snapshot *snapshot = group_take_shared(g->group, spec->schema, spec->shard, read);
    if (!snapshot) {
        group_request_share(task, g->group, spec->schema->id, spec->shard);
        snapshot = group_take_shared(g->group, spec->schema, spec->shard, read);
    }

    /* A table that was created or rewritten during the request is too young (S18), and only the
     * group's core can compare the snapshot with a new gap (R30). */
    bool is_recent = read->read_ts >= g->young && read->read_ts >= g->gap_end;
    if (is_recent && confirm(g, term, kv_read_hold(read, group)))
        return snapshot;
    lsm_snapshot_release(snapshot);
    return NULL;
}
