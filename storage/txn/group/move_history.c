/* move_history.c: derives the occupants of keys from a transaction's writes, and follows them. */
#include "storage/txn/group/move_history.h"

#include "storage/txn/entry/kv_read.h"

/* Lists the occupants of a written key. The result points into `scratch` and the row's values. */
static struct move_history list_occupants(const struct lock_row *row,
                                          const struct kv_seq_range *voided, uint32_t n_void,
                                          struct buf *scratch)
{
    struct move_history history = {0};
    buf_reset(scratch);
    for (const struct lock_value *value = row->value; value; value = value->older) {
        if (kv_read_is_void(voided, n_void, value->seq))
            continue;

        /* Copying a long key to a response would yield, and the log could change meanwhile. */
        bool is_departure = value->op == LOCK_OP_DELETE;
        if (is_departure && value->len >= BUF_LONG)
            return (struct move_history){0};

        if (is_departure || !history.count) {
            buf_put(scratch, &(struct key_occupant){0}, sizeof(struct key_occupant));
            history =
                (struct move_history){(struct key_occupant *)scratch->data, history.count + 1};
        }

        struct key_occupant *occupant = &history.occupants[history.count - 1];
        if (is_departure)
            occupant->departure_seq = value->seq;
        else
            occupant->arrival_seq = value->seq;
        if (is_departure && value->len)
            occupant->moved_to = datum_bytes(value->data, value->len).u.bytes;
    }
    return history;
}

/* Returns whether the sequence numbers identify the occupants. Nested statements can share one. */
static bool is_ordered(struct move_history history)
{
    for (size_t i = 0; i < history.count; i++) {
        const struct key_occupant *occupant = &history.occupants[i];
        bool has_left = i > 0 || occupant->departure_seq;
        if (has_left && occupant->departure_seq <= occupant->arrival_seq)
            return false;
        if (i > 0 && occupant->departure_seq > history.occupants[i - 1].arrival_seq)
            return false;
    }
    return history.count > 0;
}

void move_history_record(struct lock_txn *txn, bool has_other_groups,
                         const struct kv_seq_range *voided, uint32_t n_void)
{
    enum { ORDINARY_KEYS_MAX = 1000 };
    bool has_departures = txn->moved_rows;
    bool may_have_arrivals = has_other_groups && txn->replaced;
    if (txn->spill || !(has_departures || may_have_arrivals))
        return;
    /* A later call, such as that of COMMIT PREPARED, may not know what was rolled back. */
    txn->moved_rows = false;

    bool has_reused_keys = txn->replaced != NULL;
    uint32_t ordinary_left = has_other_groups ? ORDINARY_KEYS_MAX : 0;
    struct buf scratch = {0};
    list_each(struct lock_holder, holder, &txn->holders, txn_link)
    {
        const struct lock_row *row = holder->row;
        if (row->writer != txn || !row->value)
            continue;

        /* An ordinary change of a key writes each key once. It is worth the memory only if another
         * group may have to tell several arrivals apart. */
        bool is_ordinary = !has_reused_keys && !row->value->older;
        if (is_ordinary && !ordinary_left)
            continue;

        struct move_history history = list_occupants(row, voided, n_void, &scratch);
        if (!is_ordered(history))
            continue;

        struct replaced_key key = {row->space->storage, row->key, row->key_len};
        bool is_reused = history.count > 1 && replaced_rows_has(txn->replaced, key);
        bool has_several_arrivals = is_reused && history.occupants[1].arrival_seq;
        bool is_on_path = has_departures && (is_reused || history.occupants[0].moved_to.len);
        if (is_on_path || has_several_arrivals) {
            replaced_rows_add_history(&txn->replaced, key, history);
            ordinary_left -= is_ordinary;
        }
    }
    buf_done(&scratch);
}

const struct key_occupant *move_history_first(const struct move_history *history)
{
    return history ? &history->occupants[history->count - 1] : NULL;
}

const struct key_occupant *move_history_find(const struct move_history *history, uint32_t seq)
{
    if (!history || !seq)
        return NULL;

    /* The occupants are listed from the last to the first. */
    size_t low = 0, high = history->count;
    while (low < high) {
        size_t middle = low + (high - low) / 2;
        if (history->occupants[middle].arrival_seq >= seq)
            low = middle + 1;
        else
            high = middle;
    }
    return low ? &history->occupants[low - 1] : NULL;
}

enum key_path_end move_history_follow(const struct replaced_log *log, struct replaced_key key,
                                      hlc_time ts, struct buf *moved_to)
{
    const struct key_occupant *row = move_history_first(replaced_log_find_history(log, key, ts));
    if (!row || !row->departure_seq)
        return KEY_PATH_UNKNOWN;

    struct bytes_view origin = datum_bytes(key.key, key.key_len).u.bytes, last = origin;
    bool has_left_partition = false;
    while (row && row->departure_seq && last.len && !has_left_partition) {
        has_left_partition = view_equal(&row->moved_to, &last);
        last = has_left_partition ? origin : row->moved_to;
        struct replaced_key next = {key.storage, view_data(&last), last.len};
        row = move_history_find(replaced_log_find_history(log, next, ts), row->departure_seq);
    }
    if (!has_left_partition && view_equal(&last, &origin))
        return KEY_PATH_RETURNED;

    buf_reset(moved_to);
    buf_put(moved_to, view_data(&last), last.len);
    return KEY_PATH_LEFT;
}
