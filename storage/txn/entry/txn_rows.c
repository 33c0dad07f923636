/* txn_rows.c: reads and filters the rows of write and lock requests. */
#include "storage/txn/entry/txn_rows.h"

struct txn_rows txn_rows_open(const struct txn_operation *operation)
{
    struct txn_rows rows = {.has_data = operation->op == TXN_OP_WRITE,
                            .header = operation->body,
                            .in = buf_reader_of(operation->body, operation->body_len)};
    rows.storage = buf_take_varint(&rows.in);
    rows.version = (uint32_t)buf_take_varint(&rows.in);
    rows.action = buf_take_u8(&rows.in);
    (void)buf_take_u8(&rows.in);
    rows.header_len = (size_t)(rows.in.at - rows.header);
    rows.count = buf_take_varint(&rows.in);
    return rows;
}

bool txn_rows_are_new(const struct txn_operation *buffered)
{
    return buffered->op == TXN_OP_WRITE && buffered->flags & TXN_CALL_FOR_WRITE &&
           txn_rows_open(buffered).action == KV_INSERT;
}

const uint8_t *txn_rows_take(struct txn_rows *rows, size_t *key_len)
{
    rows->shard = (uint16_t)buf_take_varint(&rows->in);
    const uint8_t *key = buf_take_sized(&rows->in, key_len);
    if (rows->has_data)
        rows->data = buf_take_sized(&rows->in, &rows->data_len);
    return key;
}

/* Takes the result of one row, and returns whether the transaction may rely on its lock. */
static bool take_result(const struct txn_rows *rows, struct buf_reader *results)
{
    uint8_t result = buf_take_u8(results) & ~TXN_ROW_WAITED;
    size_t len;
    if (rows->has_data)
        return result == KV_ROW_OK;
    if (result == KV_ROW_CHANGED || result == KV_ROW_MOVED)
        (void)buf_take_sized(results, &len);
    return result != KV_ROW_GONE && result != KV_ROW_MOVED && result != KV_ROW_SKIPPED;
}

uint64_t txn_rows_count_granted(struct txn_rows rows, struct buf_reader *results)
{
    uint64_t granted_count = 0;
    for (uint64_t i = 0; i < rows.count; i++)
        granted_count += take_result(&rows, results);
    return granted_count;
}

/* Selects by `results`, or by `keys` if that is NULL. */
static uint64_t select_rows(struct txn_rows rows, struct buf_reader *results, struct hashmap *keys,
                            bool is_wanted, struct buf *body)
{
    struct buf kept = {0};
    buf_grow(&kept, buf_reader_left(&rows.in) + 1);

    uint64_t kept_count = 0;
    for (uint64_t i = 0; i < rows.count; i++) {
        size_t key_len;
        const uint8_t *start = rows.in.at;
        const uint8_t *key = txn_rows_take(&rows, &key_len);
        if (results ? take_result(&rows, results)
                    : (hashmap_remove(keys, key, key_len) != NULL) == is_wanted) {
            buf_put(&kept, start, (size_t)(rows.in.at - start));
            kept_count++;
        }
    }
    buf_put(body, rows.header, rows.header_len);
    buf_put_varint(body, kept_count);
    buf_put(body, kept.data, kept.len);
    buf_done(&kept);
    return kept_count;
}

void txn_rows_keep_granted(struct txn_rows rows, struct buf_reader results, struct buf *body)
{
    (void)select_rows(rows, &results, NULL, true, body);
}

void txn_rows_collect_keys(struct txn_rows rows, struct hashmap *keys)
{
    for (uint64_t i = 0; i < rows.count; i++) {
        size_t key_len;
        const uint8_t *key = txn_rows_take(&rows, &key_len);
        hashmap_put(keys, key, key_len, keys);
    }
}

uint64_t txn_rows_select_keys(struct txn_rows rows, struct hashmap *keys, bool is_wanted,
                              struct buf *body)
{
    return select_rows(rows, NULL, keys, is_wanted, body);
}
