/* txn_prepared_set.c: passes locks between a prepared transaction and the one that finishes it. */
#include "storage/txn/group/txn_prepared_set.h"

#include <assert.h>

bool txn_parked_item(const struct txn_command *command, struct txn_item *item)
{
    struct buf_reader in = command->items;
    return command->n_items && txn_item_take(&in, item) && item->op == LOCK_OP_PARKED;
}

bool txn_is_kept(const struct txn_group *g, const struct kv_txn_id *id)
{
    uint8_t key[TXN_KEY_MAX];
    const uint8_t *value;
    size_t len;
    return group_state_get(g->group, key, txn_key_make(key, 'K', id), &value, &len);
}

void txn_parked_adopt(struct txn_group *g, struct lock_txn *txn,
                      const struct kv_txn_id *finisher_id)
{
    /* Copy the row values, because they may point into the prepared transaction's replicated
     * record. That record can be deleted before the transaction that takes over its locks ends. */
    lock_txn_copy_values(txn);
    assert(txn->parked && !txn->dropping && txn->phase == LOCK_ACTIVE);
    txn->adopted = txn->id;
    txn->parked = txn->kept = false;
    txn->seq = 0; /* The finishing transaction has its own sequence numbers. */
    lock_txn_rename(&g->locks, txn, finisher_id);
}

/* Takes back what a finishing transaction has written (K7). A prepared transaction has no values
 * of its own in the system group. */
static void undo_finisher_writes(struct txn_group *g, struct lock_txn *txn)
{
    list_each_safe(struct lock_holder, h, &txn->holders, txn_link)
    {
        struct lock_row *row = h->row;
        if (row->writer != txn)
            continue;
        while (row->value->older)
            row->value = row->value->older;
        h->seq = row->value->seq; /* The lock then goes with the value. */
        lock_value_undo(&g->locks, txn, row, h->seq);
    }
}

void txn_group_end(struct txn_group *g, struct lock_txn *txn, int code)
{
    struct kv_txn_id parked = txn->adopted;
    if (!parked.gateway || !txn_is_kept(g, &parked) || g->kv->faults & TXN_FAULT_HEIR_RELEASES) {
        lock_txn_end(&g->locks, txn, code);
        return;
    }
    txn->adopted = (struct kv_txn_id){0};
    txn->parked = txn->kept = true;
    lock_waits_fail(&g->locks, txn, code);
    lock_txn_rename(&g->locks, txn, &parked);
    if (group_id(g->group) == PLACE_SYSTEM_GROUP)
        undo_finisher_writes(g, txn);
}
