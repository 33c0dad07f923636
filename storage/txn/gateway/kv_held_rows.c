/* kv_held_rows.c: a ring of the rows that a transaction has most recently written or checked. */
#include "storage/txn/gateway/kv_held_rows.h"

#include "base/config/optimization.h"

enum { HELD_ROWS_MAX = 64, HELD_KEY_BYTES_MAX = 39 };

struct held_row {
    storage_id storage; /* 0 if the row was forgotten. */
    uint8_t key_len;
    uint8_t key[HELD_KEY_BYTES_MAX];
};

struct kv_held_rows {
    uint32_t count; /* The number of initialized elements of `rows`. */
    uint32_t next;  /* The element that the next row overwrites. */
    struct held_row rows[HELD_ROWS_MAX];
};

void kv_held_rows_add(struct kv_txn *txn, storage_id storage, const struct bytes_view *key)
{
    if (key->len > HELD_KEY_BYTES_MAX)
        return;
    if (!txn->locks.held_rows) {
        txn->locks.held_rows = arena_alloc(&txn->arena, sizeof *txn->locks.held_rows);
        txn->locks.held_rows->count = txn->locks.held_rows->next = 0;
    }
    struct kv_held_rows *held = txn->locks.held_rows;
    struct held_row *row = &held->rows[held->next];
    row->storage = storage;
    row->key_len = (uint8_t)key->len;
    memcpy(row->key, view_data(key), key->len);
    held->next = (held->next + 1) % HELD_ROWS_MAX;
    held->count += held->count < HELD_ROWS_MAX;
}

bool kv_held_rows_contain(const struct kv_txn *txn, storage_id storage,
                          const struct bytes_view *key)
{
    const struct kv_held_rows *held = txn->locks.held_rows;
    if (!held || !OPTIMIZATION(foreign_key_held_parents))
        return false;
    for (uint32_t i = 0; i < held->count; i++) {
        const struct held_row *row = &held->rows[i];
        if (row->storage == storage && row->key_len == key->len &&
            memcmp(row->key, view_data(key), key->len) == 0)
            return true;
    }
    return false;
}

static void forget_storage(struct kv_txn *txn, storage_id storage)
{
    struct kv_held_rows *held = txn->locks.held_rows;
    if (!held || (txn->kv->faults & TXN_FAULT_HELD_AFTER_DELETE))
        return;
    for (uint32_t i = 0; i < held->count; i++)
        if (held->rows[i].storage == storage)
            held->rows[i].storage = 0;
}

void kv_held_rows_note_write(struct kv_txn *txn, const struct kv_write *write,
                             const uint8_t *results)
{
    const struct kv_schema *schema = write->schema;
    if (write->op != KV_INSERT && write->op != KV_PUT) {
        forget_storage(txn, schema->id);
        return;
    }
    /* Most index entries are never referenced, and a large batch would displace all other rows. */
    if (!results || schema->id != schema->home || write->n_rows > HELD_ROWS_MAX / 2)
        return;
    for (uint32_t i = 0; i < write->n_rows; i++)
        if (results[i] == KV_ROW_OK)
            kv_held_rows_add(txn, schema->id, &write->keys[i]);
}

void kv_held_rows_clear(struct kv_txn *txn)
{
    if (txn->locks.held_rows && !(txn->kv->faults & TXN_FAULT_HELD_AFTER_ROLLBACK))
        txn->locks.held_rows->count = txn->locks.held_rows->next = 0;
}
