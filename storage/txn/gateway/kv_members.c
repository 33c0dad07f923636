/* kv_members.c: looks up the tables of a statement in the node's directory. */
#include "storage/txn/gateway/kv_members.h"

#include "storage/kv_range.h"

bool kv_tables_have_moved(struct kv *kv, struct buf_reader tables)
{
    for (; buf_reader_left(&tables) && !tables.bad; (void)buf_take_u8(&tables))
        if (kv_range_member_count(kv, buf_take_varint(&tables)))
            return true;
    return false;
}

bool kv_statement_has_moved(const struct kv_txn *txn)
{
    const struct buf *tables = &txn->statement.tables;
    return kv_range_move_count(txn->kv) &&
           kv_tables_have_moved(txn->kv, buf_reader_of(tables->data, tables->len));
}

void kv_statement_reserve_groups(struct kv_txn *txn, uint32_t count)
{
    struct kv_txn_statement *current = &txn->statement;
    if (count <= current->cap_groups)
        return;
    current->cap_groups = count > 2 * current->cap_groups ? count : 2 * current->cap_groups;
    current->groups = arena_alloc(&txn->arena, current->cap_groups * sizeof *current->groups);
}

void kv_statement_add_members(struct kv_txn *txn)
{
    struct kv_txn_statement *current = &txn->statement;
    if (!kv_statement_has_moved(txn))
        return;

    uint32_t groups[TXN_GROUP_ID_MAX], n = current->n_groups;
    memcpy(groups, current->groups, n * sizeof *groups);
    struct buf_reader in = buf_reader_of(current->tables.data, current->tables.len);
    for (; buf_reader_left(&in); (void)buf_take_u8(&in)) {
        storage_id id = buf_take_varint(&in);
        n = kv_range_add_members(txn->kv, &(struct kv_schema){.id = id, .home = id}, groups, n);
    }

    kv_statement_reserve_groups(txn, n);
    memcpy(current->groups, groups, n * sizeof *groups);
    current->n_groups = n;
}
