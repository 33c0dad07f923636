/* txn_eval_range.c: serves TXN_OP_RANGE, and refuses the keys that a group does not own. */
#include "storage/tablet/group_follower.h"
#include "storage/tablet/group_range_prepare.h"
#include "storage/txn/entry/txn_lock_report.h"
#include "storage/txn/group/read_leases.h"
#include "storage/txn/group/serial_move.h"
#include "storage/txn/leader/txn_range_move.h"
#include "storage/txn/recovery/txn_recovery.h"

int txn_refuse_moved(struct task *task, struct txn_group *g, storage_id storage, uint16_t shard,
                     const struct kv_span *span, struct txn_result *result, struct err *err)
{
    result->status = TXN_BUSY;
    if (!txn_group_is_here(g))
        return 0;

    /* The directory learns the new owner only at CONFIRM. */
    const struct owned_ranges *owned = &g->ranges;
    if (owned->has_released && txn_move_has_keys(&owned->outgoing, storage, shard, span))
        owned_ranges_await(task, g);
    if (!txn_is_serving(g, result) ||
        (owned->has_released && txn_move_has_keys(&owned->outgoing, storage, shard, span)))
        return 0;

    struct kv_range range = {storage, shard, group_id(g->group), *span};
    const struct range_map *map = range_directory_lock(&g->kv->directory, storage);
    bool is_dropped = map->is_dropped;
    bool leads_here = range_map_find_owner(map, &range) == range.group;
    range_directory_unlock(&g->kv->directory);
    if (!leads_here || owned_ranges_cover(g, storage, shard, span)) {
        result->status = TXN_MOVED;
        return 0;
    }

    /* The gateway would send the request here again and again. */
    result->status = TXN_FAILED;
    if (is_dropped)
        return txn_fail_schema(storage, result, err);
    err_set(err, ERR_DATA_CORRUPTED, "group %u has lost a tablet of physical table %llu",
            range.group, (unsigned long long)storage);
    return err_hint(err, "Restore the table from a backup.");
}

bool txn_range_propose(struct task *task, struct txn_group *g, enum txn_range_step step,
                       hlc_time ts, const struct txn_move *move)
{
    struct buf entry = {0};
    struct txn_answer answer;
    struct err ignored;
    uint8_t status;
    raft_term term = g->term;
    txn_range_encode(&entry, step, ts, move);
    int code = txn_group_propose(task, g, &entry, &status, &answer, &ignored);
    buf_done(&entry);

    /* An outcome is unknown only if this replica is about to stop leading. The entry may still be
     * applied until then, so the caller's fence must stay. */
    task_mask(task);
    while (status == TXN_UNSURE && txn_group_is_leading(g, term) && !atomic_load(&g->kv->stopping))
        (void)!task_sleep(task, TXN_MS, &ignored);
    task_unmask(task);

    /* Followers pass on or take files only once they know that the entry is committed. */
    if (txn_group_is_leading(g, term))
        group_announce_commit(g->group);
    return !code && status == TXN_OK && answer.verdict == TXN_DONE;
}

int txn_range_revoke_leases(struct task *task, struct txn_group *g, const struct txn_move *move,
                            struct err *err)
{
    for (uint32_t t = 0; t < move->files.tree_count; t++)
        if (read_leases_revoke(task, g, move->files.trees[t].schema->home, err))
            return err->code;
    return 0;
}

/* ---- the target of a move ---- */

/* Returns whether the source has applied a schema change that is not resolved here yet (N12). */
static bool lacks_schema_change(const struct txn_group *g, const struct txn_move *move)
{
    for (uint32_t t = 0; t < move->files.tree_count; t++) {
        storage_id storage = move->files.trees[t].schema->id;
        const struct lock_row *row = lock_table_find(&g->locks, storage, LOCK_SHARD_CHANGES, "", 0);
        if (row && row->writer && row->writer->phase != LOCK_ACTIVE)
            return true;
    }
    return false;
}

static int get_ready(struct task *task, struct txn_group *g, const struct txn_move *move,
                     uint64_t *is_ready, struct err *err)
{
    if (txn_range_keeps_keys(g->group, move) || store_is_disk_full(g->kv->store))
        return 0;

    bool is_prepared = false;
    raft_index source_index = move->files.release_index;
    int code =
        group_range_prepare_target(task, g->group, &move->files, source_index, &is_prepared, err);
    *is_ready = is_prepared;
    return code;
}

/* The records describe past commits, so they do no harm if the adoption fails. Returns false if
 * they are malformed. */
static bool take_replaced_rows(struct buf_reader *in, struct txn_group *g,
                               const struct txn_move *move)
{
    for (uint32_t t = 0; t < move->files.tree_count; t++)
        replaced_log_take(in, &g->replaced, move->files.trees[t].schema->id);
    return !in->bad;
}

/* N13. This precedes the proposal, so a later leader has either these locks or a higher floor. */
static void inherit_conflicts(struct txn_group *g, const struct txn_move *move,
                              struct buf_reader conflicts)
{
    hlc_time now = hlc_now(g->kv->hlc);
    if (serial_move_import(&g->serial, move, conflicts, now))
        return;

    /* A recovered group may adopt a confirmed move again (N14), which comes without conflicts. */
    serial_table_raise(&g->serial, now);
    g->serial.untracked_ts = now;
}

static int adopt(struct task *task, struct txn_group *g, hlc_time ts, struct buf_reader conflicts,
                 const struct txn_move *move, uint64_t *index, struct err *err)
{
    *index = txn_range_find_adoption(g->group, move);
    if (*index || g->ranges.arriving || lacks_schema_change(g, move))
        return 0;

    raft_term term = g->term;
    g->ranges.arriving = move;
    int code = txn_range_revoke_leases(task, g, move, err);
    if (!code && txn_group_is_leading(g, term)) {
        hlc_merge_trusted(g->kv->hlc, ts);
        if (g->newest_ts < ts)
            g->newest_ts = ts;
        inherit_conflicts(g, move, conflicts);
        txn_range_propose(task, g, TXN_RANGE_ADOPT, ts, move);
    }
    g->ranges.arriving = NULL;
    wait_queue_wake_all(&g->ranges.changed);

    /* Gateways may learn of the move only once a serving leader has applied it. */
    if (txn_group_is_leading(g, term))
        *index = txn_range_find_adoption(g->group, move);
    return code;
}

/* ---- dispatching ---- */

static void await_transit(struct task *task, struct txn_group *g, storage_id table,
                          struct txn_result *result)
{
    if (owned_ranges_are_in_transit(g, table))
        owned_ranges_await(task, g);
    if (txn_is_serving(g, result) && owned_ranges_are_in_transit(g, table))
        result->status = TXN_BUSY;
}

int txn_eval_range(struct task *task, struct txn_group *g, const struct txn_call *call,
                   struct txn_result *result, struct err *err)
{
    struct buf_reader in = buf_reader_of(call->body, call->body_len);
    uint8_t request = buf_take_u8(&in);
    hlc_time ts = request == TXN_RANGE_ASK_ADOPT ? buf_take_varint(&in) : 0;
    struct buf_reader conflicts =
        request == TXN_RANGE_ASK_ADOPT ? txn_take_nested(&in) : (struct buf_reader){0};
    struct arena arena;
    arena_init(&arena, NULL);

    /* The record of a transaction that was rolled back must not spread from move to move. */
    if (request == TXN_RANGE_ASK_ASSIGN)
        txn_upkeep_check_carried(task, g);

    struct txn_move move;
    uint64_t answer = 0;
    int code = 0;
    if (request == TXN_RANGE_ASK_ASSIGN)
        code = txn_range_assign(task, g, in, &arena, &answer, err);
    else if (request == TXN_RANGE_ASK_READY && txn_move_take(&in, &arena, &move))
        code = get_ready(task, g, &move, &answer, err);
    else if (request == TXN_RANGE_ASK_ADOPT && txn_move_take(&in, &arena, &move) &&
             take_replaced_rows(&in, g, &move))
        code = adopt(task, g, ts, conflicts, &move, &answer, err);
    else if (request == TXN_RANGE_ASK_SPREAD)
        answer = group_range_find_spread(task, g->group, buf_take_varint(&in));
    else if (request == TXN_RANGE_ASK_REFRESH)
        await_transit(task, g, buf_take_varint(&in), result);
    else
        code = err_set(err, ERR_PROTOCOL_VIOLATION, "request about key ranges is malformed");
    arena_done(&arena);

    buf_put_varint(&result->body, answer);
    return code;
}
