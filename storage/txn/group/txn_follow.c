/* txn_follow.c: keeps the leader's lock table consistent with the Raft log. It updates the lock
 * table after each applied entry, and rebuilds it from the state store when this replica becomes
 * the leader. */
#include <assert.h>
#include <stdlib.h>

#include "storage/tablet/group_recovery.h"
#include "storage/txn/entry/txn_gaps.h"
#include "storage/txn/entry/txn_spill.h"
#include "storage/txn/group/journal_news.h"
#include "storage/txn/group/kv_size.h"
#include "storage/txn/group/read_leases.h"
#include "storage/txn/group/txn_prepared_set.h"

static void end_txn(struct txn_group *g, const struct kv_txn_id *id, hlc_time outcome_ts,
                    bool unprepared_only)
{
    struct lock_txn *txn = lock_table_txn(&g->locks, id);
    if (!txn || txn->settling || (unprepared_only && txn->phase != LOCK_ACTIVE))
        return;

    if (outcome_ts && txn->isolation == KV_SERIALIZABLE)
        serial_note_applied(&g->serial, id, outcome_ts);
    if (txn->incarnation < g->inherited && outcome_ts > g->serial.untracked_ts)
        g->serial.untracked_ts = outcome_ts;

    if (outcome_ts) {
        replaced_log_add(&g->replaced, txn->replaced, outcome_ts);
        txn->replaced = NULL;
        counter_table_commit(&g->counters, id, outcome_ts);
        if (txn->has_change_set)
            journal_news_send(g);
    }

    if (outcome_ts && txn->spill_batches) {
        lock_txn_settle(&g->locks, txn, outcome_ts);
        txn_settle_start(g, id);
        return;
    }
    txn->outcome_ts = outcome_ts;
    txn_group_end(g, txn, ERR_SERIALIZATION_FAILURE);
}

struct applied_command {
    struct txn_group *g;
    struct txn_answer answer;
};

/* Other cores must see the new values before a transaction leaves the lock table (R24). */
static void note_commit(struct txn_group *g, hlc_time commit_ts, hlc_time young)
{
    if (commit_ts > g->newest_ts)
        g->newest_ts = commit_ts;
    if (young > g->young)
        g->young = young;
}

static void follow_finish(void *arg, const struct txn_finish *finish, bool taken)
{
    const struct applied_command *applied = arg;
    struct txn_group *g = applied->g;
    hlc_time ts = finish->outcome == TXN_COMMITTED ? finish->ts : 0;
    if (ts)
        hlc_merge_trusted(g->kv->hlc, ts);
    note_commit(g, ts, applied->answer.young);
    if (!g->leading)
        return;

    if (finish->what == TXN_RESOLVE && taken)
        txn_group_keep_outcome(g, &finish->txn, ts);
    if (finish->what == TXN_RESOLVE && (taken || finish->outcome == TXN_ABORTED))
        end_txn(g, &finish->txn, ts, !taken);
    if (finish->what == TXN_DROP_KEPT)
        end_txn(g, &finish->txn, 0, true);
}

/* Predicate locks on dropped tables and indexes can no longer conflict with writers. Conflicts are
 * therefore assumed on whatever may take their place, which the dropping transaction has created or
 * locked (transactions.md, V8). */
static void raise_floors(struct txn_group *g, const struct txn_command *c)
{
    const struct lock_txn *txn = lock_table_txn(&g->locks, &c->txn);
    if (!txn) {
        serial_table_raise(&g->serial, c->ts);
        return;
    }

    list_each(struct lock_holder, holder, &txn->holders, txn_link)
    {
        if (holder->row->space->shard == LOCK_SHARD_CHANGES)
            serial_table_raise_for(&g->serial, holder->row->space->storage, c->ts);
    }
}

static void sample_writes(struct txn_group *g, const struct txn_command *c)
{
    struct buf_reader in = c->items;
    struct txn_item item;
    for (uint32_t i = 0; i < c->n_items && txn_item_take(&in, &item); i++)
        if (item.op == LOCK_OP_PUT || item.op == LOCK_OP_DELETE)
            key_load_note(&g->load,
                          (struct key_use){item.storage, item.shard, true, item.key_len, item.key});
}

/* Updates the leader's lock table after the command `c` was applied with the result `answer`. */
static void follow_apply(struct txn_group *g, const struct txn_command *c,
                         const struct txn_answer *answer)
{
    struct lock_txn *txn;
    struct txn_command older;
    bool stands;
    hlc_time ts = answer->verdict == TXN_COMMITTED ? answer->ts : 0;
    bool aborted = answer->verdict == TXN_ABORTED || answer->verdict == TXN_FORBIDDEN ||
                   answer->verdict == TXN_GONE;
    if ((c->kind == TXN_COMMIT || c->kind == TXN_PREPARE) && c->flags & TXN_FREES)
        raise_floors(g, c);
    if (key_load_is_wanted(&g->load) && (c->kind == TXN_COMMIT || c->kind == TXN_PREPARE))
        sample_writes(g, c);
    switch ((enum txn_kind)c->kind) {
    case TXN_COMMIT:
        if (ts || aborted)
            end_txn(g, &c->txn, ts, false);
        break;
    case TXN_PREPARE:
        /* Even if this Prepare entry was refused, rows that an earlier commit attempt prepared stay
         * locked until the transaction's outcome is applied. */
        stands = answer->verdict == TXN_PREPARED || txn_state_prepared(g->group, &c->txn, &older);
        if (stands && (txn = lock_table_txn(&g->locks, &c->txn)))
            lock_txn_prepared(&g->locks, txn);
        else if (ts || aborted)
            end_txn(g, &c->txn, ts, false);
        break;
    case TXN_FORBID:
    case TXN_ASK:
    case TXN_CAS:
        if (aborted)
            end_txn(g, &c->txn, 0, true);
        break;
    case TXN_SETTLE:
        if (c->flags & TXN_LAST && answer->verdict == TXN_DONE &&
            (txn = lock_table_txn(&g->locks, &c->txn))) {
            /* The transaction must be `settling` (moving its spilled rows to their tables), because
             * readers look for committed rows in a spill tablet only in that state. */
            assert(txn->settling);
            lock_txn_end(&g->locks, txn, ERR_SERIALIZATION_FAILURE);
        }
        break;
    case TXN_FINISH:
    case TXN_KEEP:
    case TXN_LEASE:
    case TXN_FENCE:
    case TXN_RANGE:
    case TXN_STAGE:
    case TXN_HOLD:
    case TXN_CHUNK:
    case TXN_TRIM:
    case TXN_ENLIST:
    case TXN_SPILL:
    case TXN_SPILL_DROP:
    case TXN_BULK:
    case TXN_BULK_DROP:
    case TXN_ALLOC:
    case TXN_GC:
        break;
    }
}

/* The end never falls, because other cores may hold the snapshot of a tablet whose horizon has not
 * passed the forgotten gaps yet. */
static void note_gaps(struct txn_group *g)
{
    hlc_time end = txn_gaps_end(g->group);
    if (end > g->gap_end)
        g->gap_end = end;
}

/* `bytes` is the encoding of `c`. `answer_out` may be NULL. */
static void apply_command(struct txn_group *g, struct group_apply *apply, struct txn_command c,
                          struct buf_reader bytes, struct buf *answer_out)
{
    struct applied_command applied; /* txn_apply sets the answer, most of which stays unused. */
    struct txn_answer *answer = &applied.answer;
    applied.g = g;
    c.index = g->applied;
    /* The leader asserts that entries agree with what all groups have logged. That need not hold
     * once a recovered group has lost the end of its log. */
    c.led = g->leading && !store_has_recovered_group(group_store(g->group));
    if (c.kind == TXN_COMMIT || c.kind == TXN_PREPARE)
        hlc_merge_trusted(g->kv->hlc, c.ts);
    if (c.kind == TXN_RANGE)
        owned_ranges_expect(g, &c);
    uint64_t item_count = txn_apply(apply, g->kv->faults, &c, bytes.at, buf_reader_left(&bytes),
                                    answer, follow_finish, &applied);
    kv_sizes_note_write(g, c.kind == TXN_SETTLE && c.flags & TXN_LAST ? UINT64_MAX : item_count);
    if (answer->ts)
        hlc_merge_trusted(g->kv->hlc, answer->ts);
    bool has_committed = answer->verdict == TXN_COMMITTED || c.kind == TXN_RANGE; /* N7 */
    note_commit(g, has_committed ? answer->ts : 0, answer->young);
    if (c.kind == TXN_GC || c.kind == TXN_RANGE)
        note_gaps(g);
    if (c.kind == TXN_RANGE)
        owned_ranges_follow(g, &c, answer);
    if (answer_out)
        txn_answer_put(answer_out, answer);
    if (g->leading)
        follow_apply(g, &c, answer);
}

void txn_group_apply(struct txn_group *g, struct group_apply *apply,
                     const struct group_command *command, struct buf *answer_out)
{
    struct buf_reader entry = buf_reader_of(command->bytes, command->size_bytes);
    struct txn_command resolves, c;
    bool has_resolves = txn_resolves_take(&entry, &resolves);
    bool has_command = !has_resolves || buf_reader_left(&entry);
    if (has_command && !txn_command_decode(entry.at, buf_reader_left(&entry), &c)) {
        group_apply_refuse(apply, "a command");
        return;
    }
    assert(command->index > g->applied);
    g->applied = command->index;
    if (has_resolves)
        apply_command(g, apply, resolves, resolves.items, NULL);
    if (has_command)
        apply_command(g, apply, c, entry, answer_out);
}

static void load_spilled(struct txn_group *g, struct lock_txn *txn, const struct txn_held *held)
{
    /* The private tablet that holds the transaction's spilled rows must exist, or the rows are
     * lost. */
    assert(group_tablet(g->group, held->storage, 0));
    lock_txn_spill(&g->locks, txn, held->storage);
    txn->spill_batches = held->batches;
    txn->spill_mask = UINT64_MAX;
}

/* Restores a committed transaction whose spilled rows have not all been moved to their tablets, and
 * resumes moving them. */
static void load_settling(struct txn_group *g, const struct kv_txn_id *id,
                          const struct txn_held *held)
{
    struct lock_txn *txn = lock_table_txn_add(&g->locks, id);
    struct txn_command prepared;
    /* The transaction has committed, so it cannot still be prepared. */
    assert(!txn_state_prepared(g->group, id, &prepared));
    load_spilled(g, txn, held);
    lock_txn_publish(&g->locks, txn, held->ts, 0);
    lock_txn_settle(&g->locks, txn, held->ts);
    txn_settle_start(g, id);
}

/* Restores one lock from the Raft group's replicated state into the in-memory lock table. The lock
 * is always granted, because no other transaction can hold one that conflicts with a replicated
 * lock. */
static struct lock_row *load_lock(struct txn_group *g, struct lock_txn *txn, uint64_t storage,
                                  const struct txn_item *item, uint8_t mode)
{
    struct lock_row *row;
    bool granted =
        lock_acquire(&g->locks, txn, storage, item->shard, item->key, item->key_len, mode, &row);
    assert(granted || g->kv->faults);
    return granted ? row : NULL;
}

/* Restores the lock for a prepared transaction's change to a physical table. It also takes an
 * ACCESS EXCLUSIVE lock on the base table, unless the transaction's replicated table locks already
 * include that table. */
static struct lock_row *load_change(struct txn_group *g, struct lock_txn *txn,
                                    const struct txn_item *item)
{
    uint64_t table = item->op == LOCK_OP_CREATE
                         ? item->storage
                         : kv_schema_encoded_home(item->data, item->data_len);
    struct lock_row *row = lock_table_find(&g->locks, table, LOCK_SHARD_CHANGES, "", 0);
    if (!row || !lock_held(row, txn))
        load_lock(g, txn, table, item, KV_ACCESS_EXCLUSIVE);
    return load_lock(g, txn, item->storage, item, LOCK_CHANGE);
}

static struct lock_row *load_row(struct txn_group *g, struct lock_txn *txn,
                                 const struct txn_item *item)
{
    const struct kv_schema *schema = group_tablet_schema(g->group, item->storage, item->shard);
    uint64_t table = schema ? schema->home : item->storage;
    struct lock_row *row = lock_table_find(&g->locks, table, LOCK_SHARD_CHANGES, "", 0);
    bool passed = lock_use(&g->locks, txn, row, table, 0,
                           item->op == LOCK_OP_NONE ? KV_ROW_SHARE : KV_ROW_EXCLUSIVE);
    assert(passed || g->kv->faults);
    return load_lock(g, txn, item->storage, item, item->mode);
}

/* Restores the locks and uncommitted values of a prepared transaction from its Prepare entry. */
static void load_prepared(struct txn_group *g, const struct txn_command *c, hlc_time from)
{
    /* The transaction already exists if it holds replicated table locks. */
    struct lock_txn *txn = lock_table_txn(&g->locks, &c->txn);
    struct buf_reader in = c->items;
    struct txn_item item;
    struct kv_txn_id parked;
    bool finishes_prepared = txn_parked_item(c, &item) &&
                             txn_key_read(item.data, item.data_len, &parked) &&
                             (txn = lock_table_txn(&g->locks, &parked));
    if (finishes_prepared) {
        txn_parked_adopt(g, txn, &c->txn);
        txn->discards = c->n_items == 1;
    }

    if (!txn)
        txn = lock_table_txn_add(&g->locks, &c->txn);
    txn->session = c->session;
    txn->has_change_set = c->flags & TXN_CHANGE_SET;
    txn->anchor_group = c->anchor_group;

    /* The adopted locks cover a finishing transaction's items, except for its own writes (K7). */
    bool has_new_items = !finishes_prepared || group_id(g->group) == PLACE_SYSTEM_GROUP;
    for (uint32_t i = 0; has_new_items && i < c->n_items && txn_item_take(&in, &item); i++) {
        struct txn_held held;
        if (item.op == LOCK_OP_GATES || item.op == LOCK_OP_PARKED || item.op == LOCK_OP_CHANGE_SET)
            continue;
        if (item.op == LOCK_OP_SPILL) {
            txn->uses_unknown = true;
            if (txn_spill_item_decode(&item, &held))
                load_spilled(g, txn, &held);
            continue;
        }

        struct lock_row *row =
            item.shard == LOCK_SHARD_CHANGES ? load_change(g, txn, &item) : load_row(g, txn, &item);
        if (!row || item.op == LOCK_OP_NONE)
            continue;
        lock_value_put(&g->locks, txn, row, 0, item.op, item.data, item.data_len);
        if (item.op == LOCK_OP_CREATE && item.mode >= TXN_MADE)
            row->value->creation = (uint8_t)(item.mode - TXN_MADE);
    }

    /* Readers at or above the timestamp of the transaction's first Prepare entry must wait for its
     * outcome (transactions.md, C7). */
    assert(from && from <= c->ts);
    lock_txn_publish(&g->locks, txn, from, c->epoch);
    lock_txn_prepared(&g->locks, txn);
}

static void load_kept(struct txn_group *g, const struct txn_command *c)
{
    struct lock_txn *txn = lock_table_txn_add(&g->locks, &c->txn);
    struct buf_reader in = c->items;
    struct txn_item item;
    txn->kept = true;
    txn->gated = c->flags & TXN_GATES;
    /* A replicated record of a transaction's locks always lists at least one lock. */
    assert(c->n_items && (!txn->gated || c->ts));
    txn->started = txn->gated ? c->session : 0;
    txn->parked = txn_parked_item(c, &item);
    txn->parked_anchor = c->anchor_group;
    txn->family = txn->gated || txn->parked ? 0 : c->session;

    for (uint32_t i = 0; txn->parked && i < c->n_items && txn_item_take(&in, &item); i++) {
        struct lock_row *row = i ? load_row(g, txn, &item) : NULL;
        /* Point to the row values in the group's replicated state instead of copying them. Copying
         * hundreds of megabytes here would stall the new leader until it loses its leadership
         * again. */
        if (row && item.op != LOCK_OP_NONE)
            lock_value_borrow(&g->locks, txn, row, item.op, item.data, item.data_len);
    }

    for (uint32_t i = 0; !txn->parked && i < c->n_items && txn_item_take(&in, &item); i++) {
        txn->seq = item.data_len == 4 ? load_le32(item.data) : 0;
        load_lock(g, txn, item.storage, &item, item.mode);
    }
    if (txn->parked)
        lock_txn_count_parked(&g->locks, txn, lock_txn_measure(txn));
}

/* Enters the transactions of the replicated state into the lock table: those with logged locks, the
 * prepared ones, and the committed ones whose spilled rows are not in their tables yet. */
static void load_transactions(struct txn_group *g)
{
    struct group_state_iter it;
    struct group_state_item item;
    struct txn_command c;
    group_state_seek(g->group, &it, "K", 1, NULL, 0);
    while (group_state_next(&it, &item))
        if (txn_command_decode(item.value, item.value_len, &c) &&
            !(g->kv->faults & TXN_FAULT_KEPT_DROPPED))
            load_kept(g, &c);

    group_state_seek(g->group, &it, "P", 1, NULL, 0);
    while (group_state_next(&it, &item))
        if (txn_command_decode(item.value, item.value_len, &c))
            load_prepared(g, &c, txn_prepared_from(item.value, item.value_len));
    g->inherited = g->locks.incarnation_next;

    struct txn_held held;
    struct kv_txn_id id;
    group_state_seek(g->group, &it, "H", 1, NULL, 0);
    while (group_state_next(&it, &item))
        if (txn_held_decode(item.value, item.value_len, &held) && held.ts &&
            txn_key_read(item.key, item.key_len, &id))
            load_settling(g, &id, &held);
}

void txn_group_started(struct txn_group *g, raft_term term)
{
    assert(!g->leading && term > g->term);
    assert(!g->locks.txns.count && !g->newest_read);
    g->leading = true;
    g->term = term;
    g->grace = GRACE_DUE;

    /* This leader does not know what its predecessors have read and written. It assumes that they
     * did so at the latest possible timestamps (R6). */
    g->read_floor = group_read_floor(g->group);
    serial_table_raise(&g->serial, g->read_floor > g->newest_ts ? g->read_floor : g->newest_ts);
    /* A new group has had no writers, and must not fail old snapshots on the keys it adopts. */
    bool may_have_commits = g->has_loaded_state || g->newest_ts;
    g->serial.untracked_ts = may_have_commits ? hlc_last(g->kv->hlc) : 0;
    bool is_ahead = hlc_micros(g->newest_ts) > hlc_wall_us(g->kv->hlc) + g->kv->offset_us;
    g->start_clock = hlc_last(g->kv->hlc);
    g->future_ts = is_ahead ? g->newest_ts : 0;
    g->traces_old = g->traces_mark_ns = 0;
    g->reinserted_ts = hlc_last(g->kv->hlc);
    note_gaps(g);
    read_leases_start(g);
    owned_ranges_publish(g);

    struct group_state_iter it;
    struct group_state_item item;
    group_state_seek(g->group, &it, "Y", 1, NULL, 0);
    while (group_state_next(&it, &item))
        if (item.value_len == 9 && load_le64(item.value) > g->young)
            g->young = load_le64(item.value);

    if (!(g->kv->faults & TXN_FAULT_PREPARED_DROPPED))
        load_transactions(g);
}
