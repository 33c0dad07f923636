/* kv_load_keys.c: follows the highest key and the size of a load. */
#include <stdlib.h>

#include "base/mem.h"
#include "storage/kv_entries.h"
#include "storage/txn/gateway/kv_load_int.h"
#include "storage/txn/gateway/kv_txn.h"

struct kv_load *kv_load_create(const struct kv_schema *table, uint64_t tablet_bytes_max)
{
    struct kv_load *load = mem_zalloc(1, sizeof *load);
    load->table = table;
    load->tablet_bytes_max = tablet_bytes_max;
    return load;
}

void kv_load_destroy(struct kv_txn *txn, struct kv_load *load)
{
    if (!load)
        return;
    if (txn)
        txn->load = NULL;
    buf_done(&load->above);
    free(load);
}

/* Returns whether the key is the highest so far. */
static bool note_key(struct kv_load *load, const uint8_t *key, uint32_t key_len)
{
    if (load->above.len && key_compare(key, key_len, load->above.data, load->above.len) < 0)
        return false;
    buf_reset(&load->above);
    buf_put(&load->above, key, key_len);
    buf_put_u8(&load->above, 0);
    return true;
}

void kv_load_note_entries(struct kv_load *load, const struct kv_entries *entries)
{
    struct buf_reader in = buf_reader_of(entries->bytes.data, entries->bytes.len);
    struct kv_entry last = {0};
    for (uint32_t i = 0; i < entries->count; i++)
        last = kv_entry_take(&in);
    if (note_key(load, last.key, last.key_len))
        load->piece_bytes += entries->bytes.len;
}

void kv_load_note_write(struct kv_load *load, const struct kv_write *write, uint64_t size_bytes)
{
    uint32_t appended_count = 0;
    for (const struct bytes_view *key = write->keys; key < write->keys + write->n_rows; key++)
        appended_count += note_key(load, view_data(key), key->len);
    if (appended_count)
        load->piece_bytes += size_bytes / write->n_rows * appended_count;
}
