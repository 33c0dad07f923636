/* kv_locked_ahead.c: answers a lock request from the results that a locking scan has kept (L10). */
#include "storage/txn/gateway/kv_first_scan.h"

/* Advances both readers past the entry for `key`, and appends that entry's result to `answer`.
 * Returns false if the remaining entries have no result for the key. */
static bool take_result(const struct kv_txn *txn, struct buf_reader *keys,
                        struct buf_reader *results, const struct bytes_view *key,
                        struct buf *answer)
{
    while (buf_reader_left(keys)) {
        size_t key_len, row_len;
        (void)buf_take_varint(keys); /* The shard follows from the key. */
        const uint8_t *locked_key = buf_take_sized(keys, &key_len);
        const uint8_t *start = results->at;
        uint8_t result = buf_take_u8(results) & ~TXN_ROW_WAITED;
        if (result == KV_ROW_CHANGED || result == KV_ROW_MOVED)
            (void)buf_take_sized(results, &row_len);
        if (keys->bad || results->bad)
            return false;

        if (key_len != key->len || memcmp(locked_key, view_data(key), key_len) != 0)
            continue;
        if (result == KV_ROW_CHANGED && (txn->kv->faults & TXN_FAULT_LOCKED_AHEAD_UNCHANGED))
            buf_put_u8(answer, KV_ROW_OK);
        else
            buf_put(answer, start, (size_t)(results->at - start));
        return result != KV_ROW_SKIPPED || txn->locks.ahead.wait == KV_SKIP_LOCKED;
    }
    return false;
}

bool kv_lock_ahead_answer(struct kv_txn *txn, const struct kv_lock_request *request,
                          const uint32_t *rows, uint32_t n, struct buf *answer)
{
    struct kv_locked_ahead *locked = &txn->locks.ahead;
    /* A new statement, a savepoint and a rollback each advance the sequence number. */
    if (locked->key_at == locked->keys_end || locked->seq != txn->seq)
        return false;

    bool is_same_lock = locked->storage == request->schema->id && locked->mode == request->mode &&
                        locked->wait == request->wait;
    bool wants_scanned_rows = request->same_row && !request->without_row;
    if (!is_same_lock || !wants_scanned_rows)
        return false;
    if (locked->read_ts != request->read->read_ts || locked->isolation != request->read->isolation)
        return false;

    const uint8_t *bytes = locked->bytes.data;
    struct buf_reader keys =
        buf_reader_of(bytes + locked->key_at, locked->keys_end - locked->key_at);
    struct buf_reader results =
        buf_reader_of(bytes + locked->result_at, locked->bytes.len - locked->result_at);
    bool is_complete = true;
    for (uint32_t i = 0; i < n && is_complete; i++)
        is_complete = take_result(txn, &keys, &results, &request->keys[rows[i]], answer);

    /* Each result is used at most once, because the caller may write the row afterwards. */
    locked->key_at = is_complete ? (size_t)(keys.at - bytes) : locked->keys_end;
    locked->result_at = (size_t)(results.at - bytes);
    if (!is_complete)
        buf_reset(answer);
    return is_complete;
}
