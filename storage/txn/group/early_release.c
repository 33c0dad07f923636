/* early_release.c: decides which commits can be released early, and stores their rows. */
#include "storage/txn/group/early_release.h"

#include "base/config/optimization.h"
#include "base/encoding/row_inherit.h"
#include "storage/tablet/group_ahead.h"

/* The rows are stored twice and without yielding, which pays only for a small transaction. */
enum { RELEASED_BYTES_MAX = 64 * 1024 };

/* The other kinds change more than rows when they end: predicate locks, sequences, replicated locks
 * or spill tablets. A leader does not know the isolation level of an inherited transaction. */
static bool is_ordinary(const struct txn_group *g, const struct lock_txn *txn)
{
    return txn->isolation != KV_SERIALIZABLE && txn->incarnation >= g->inherited && !txn->kept &&
           !txn->spill && !txn->adopted.gateway && group_id(g->group) != PLACE_SYSTEM_GROUP;
}

static bool is_row_write(const struct txn_item *item)
{
    return item->op == LOCK_OP_PUT || item->op == LOCK_OP_DELETE;
}

static bool can_write_ahead(const struct txn_group *g, const struct txn_command *prepared)
{
    struct buf_reader in = prepared->items;
    struct txn_item item;
    if (buf_reader_left(&in) > RELEASED_BYTES_MAX)
        return false;

    for (uint32_t i = 0; i < prepared->n_items && txn_item_take(&in, &item); i++) {
        if (item.op == LOCK_OP_NONE || item.op == LOCK_OP_CHANGE_SET)
            continue;
        if (!is_row_write(&item) || !group_can_write_ahead(g->group, item.storage, item.shard))
            return false;
        /* A compaction could drop the source of its values before the second copy is stored. */
        if (item.op == LOCK_OP_PUT && row_inherits(item.data, item.data_len))
            return false;
    }
    return true;
}

static void write_ahead(struct txn_group *g, const struct txn_command *prepared, hlc_time ts)
{
    struct buf_reader in = prepared->items;
    struct txn_item item;
    for (uint32_t i = 0; i < prepared->n_items && txn_item_take(&in, &item); i++) {
        struct lsm_write write = {.op = item.op == LOCK_OP_PUT ? LSM_PUT : LSM_DELETE,
                                  .key = item.key,
                                  .key_len = item.key_len,
                                  .ts = ts,
                                  .row = item.data_len ? item.data : NULL,
                                  .row_len = item.data_len};
        if (is_row_write(&item))
            group_write_ahead(g->group, item.storage, item.shard, &write);
    }
}

/* Other cores must see the rows and the clock before the rows leave the lock table (R24). */
static void release(struct txn_group *g, struct lock_txn *txn, const struct txn_command *prepared,
                    hlc_time ts)
{
    hlc_merge_trusted(g->kv->hlc, ts);
    if (ts > g->newest_ts)
        g->newest_ts = ts;

    write_ahead(g, prepared, ts);
    replaced_log_add(&g->replaced, txn->replaced, ts);
    txn->replaced = NULL;

    lock_txn_release_rows(&g->locks, txn, ts);
}

void early_release_commit(struct txn_group *g, const struct txn_finish *resolve)
{
    struct lock_txn *txn = lock_table_txn(&g->locks, &resolve->txn);
    bool awaits_resolve = txn && txn->phase == LOCK_PREPARED && !txn->is_resolve_queued;
    if (!awaits_resolve || resolve_queue_is_full(&g->resolves))
        return;

    /* The notice must be about the attempt that is prepared here. */
    struct txn_command prepared;
    if (!txn_state_prepared(g->group, &txn->id, &prepared) || prepared.epoch != resolve->epoch)
        return;

    txn->is_resolve_queued = true;
    if (OPTIMIZATION(early_release) && is_ordinary(g, txn) && can_write_ahead(g, &prepared))
        release(g, txn, &prepared, resolve->ts);

    /* A lock that is left is a table lock, which some request is probably waiting for. */
    bool may_wait = txn->is_released && !txn->lock_count && !g->lull;
    resolve_queue_add(&g->resolves, g->term, resolve, may_wait);
}

bool early_release_was_possible(const struct txn_group *g, const struct txn_command *prepared)
{
    return prepared->ts <= g->start_clock && group_id(g->group) != PLACE_SYSTEM_GROUP &&
           buf_reader_left(&prepared->items) <= RELEASED_BYTES_MAX;
}

bool early_release_is_ahead(const struct txn_group *g)
{
    for (size_t i = 0; i < g->locks.txns.entry_count; i++) {
        const struct lock_txn *txn = g->locks.txns.entries[i].value;
        if (txn && txn->is_released)
            return true;
    }
    return false;
}
