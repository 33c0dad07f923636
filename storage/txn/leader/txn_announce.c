/* txn_announce.c: marks the row locks whose writes may still be at the gateway. */
#include "storage/txn/leader/txn_announce.h"

/* The mark is never 0, which stands for a row that is only locked. */
static uint8_t current_mark(const struct lock_txn *txn)
{
    return (uint8_t)(1 + txn->rollback_count % UINT8_MAX);
}

void txn_announce_write(const struct lock_txn *txn, struct lock_row *row)
{
    list_each(struct lock_holder, holder, &row->holders, row_link)
    {
        if (holder->txn == txn)
            holder->write_mark = current_mark(txn);
    }
}

void txn_end_announced_writes(struct lock_txn *txn)
{
    if (++txn->rollback_count % UINT8_MAX)
        return;
    /* The marks are used again from the first, so the old ones must be removed. */
    list_each(struct lock_holder, holder, &txn->holders, txn_link)
    {
        holder->write_mark = 0;
    }
}

bool txn_announces_write(const struct txn_call *call, uint8_t answer)
{
    bool has_changed = answer == KV_ROW_CHANGED || answer == KV_ROW_MOVED;
    return call->flags & TXN_CALL_FOR_WRITE && answer != KV_ROW_GONE &&
           !(has_changed && call->flags & TXN_CALL_UNLESS_CHANGED);
}

bool txn_has_announced_write(const struct lock_holder *holder)
{
    return holder->write_mark == current_mark(holder->txn);
}

bool txn_has_other_writer(const struct lock_row *row, const struct lock_txn *txn)
{
    list_each(struct lock_holder, h, &row->holders, row_link)
    {
        if (h->txn != txn && h->mode >= KV_LOCK_NO_KEY_UPDATE &&
            (h->txn == row->writer || h->spilled || txn_has_announced_write(h)))
            return true;
    }
    return false;
}

uint32_t txn_buffered_write_version(const struct txn_group *g, const struct lock_txn *txn,
                                    const struct txn_use *use)
{
    const struct kv_schema *schema = group_tablet_schema(g->group, use->storage, use->shard);
    if (!schema || schema->version <= use->version ||
        kv_version_form(schema->version) != kv_version_form(use->version))
        return use->version;
    for (uint32_t i = 0; i < txn->n_uses; i++) {
        const struct lock_use *noted = &txn->uses[i];
        if (noted->storage == schema->home && noted->mode >= KV_ROW_EXCLUSIVE && noted->version &&
            (schema->home != use->storage || noted->version <= use->version))
            return schema->version;
    }
    return use->version;
}
