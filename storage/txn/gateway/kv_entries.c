/* kv_entries.c: sends sorted, encoded rows to the leaders of their tablets. */
#include <assert.h>
#include <stdlib.h>

#include "base/encoding/row.h"
#include "base/mem.h"
#include "base/mem_budget.h"
#include "storage/kv_entries.h"
#include "storage/kv_load.h"
#include "storage/kv_range.h"
#include "storage/tablet/store_stall.h"
#include "storage/txn/gateway/kv_txn.h"

static uint32_t *list_positions(uint32_t count)
{
    uint32_t *positions = mem_alloc((count + 1) * sizeof *positions);
    for (uint32_t i = 0; i < count; i++)
        positions[i] = i;
    return positions;
}

/* Returns the leading entries that one group owns, without copying them, and sets *group. */
static struct kv_entries route_entries(struct kv *kv, const struct kv_schema *schema,
                                       const struct kv_entries *entries, uint32_t *group)
{
    struct kv_entries head = *entries;
    *group = kv_group_of(kv, schema, entries->shard);
    if (!kv_range_has_moved(kv, schema->id))
        return head;

    struct buf_reader in = buf_reader_of(entries->bytes.data, entries->bytes.len);
    struct kv_entry entry = kv_entry_take(&in);
    struct kv_span rest = {.start = entry.key, .start_len = entry.key_len};
    struct arena arena;
    arena_init(&arena, NULL);
    struct kv_range piece = kv_range_route(kv, schema, entries->shard, &rest, &arena).items[0];
    *group = piece.group;

    for (uint32_t count = 1; piece.span.end && count < entries->count; count++) {
        size_t len = entries->bytes.len - buf_reader_left(&in);
        entry = kv_entry_take(&in);
        if (key_compare(entry.key, entry.key_len, piece.span.end, piece.span.end_len) >= 0) {
            head.count = count;
            head.bytes.len = len;
            break;
        }
    }
    arena_done(&arena);
    return head;
}

/* ---- tables that only one transaction sees ---- */

/* Sets the keys and columns of `write` to the next write->n_rows entries. */
static bool decode_entries(struct buf_reader *in, struct kv_write *write, struct arena *arena)
{
    const struct kv_schema *schema = write->schema;
    struct bytes_view *keys = arena_array(arena, struct bytes_view, write->n_rows);
    struct vec *columns = arena_array(arena, struct vec, schema->n_columns);
    struct row_columns values = {arena_array(arena, struct row_column, schema->n_columns), 0};
    for (uint32_t c = 0; c < schema->n_columns; c++) {
        const struct kv_column *column = &schema->columns[c];
        struct vec *to = &columns[values.n];
        if (kv_schema_is_key(schema, c))
            continue;
        vec_alloc(to, column->kind, write->n_rows, arena);
        to->dec_scale = column->dec_scale;
        values.items[values.n++] = (struct row_column){column->id, NULL, to, &column->absent};
    }
    row_columns_sort(&values);
    write->keys = keys;
    write->columns = columns;
    for (uint32_t i = 0; i < write->n_rows; i++) {
        struct kv_entry entry = kv_entry_take(in);
        if (in->bad || !row_decode(&values, i, entry.row, entry.row_len, arena))
            return false;
        keys[i] = view_of(entry.key, entry.key_len);
    }
    return true;
}

static int load_decoded(struct task *task, struct kv_txn *txn, const struct kv_schema *schema,
                        const struct kv_entries *entries, uint8_t *results, struct err *err)
{
    struct buf_reader in = buf_reader_of(entries->bytes.data, entries->bytes.len);
    int code = 0;
    for (uint32_t at = 0; !code && at < entries->count; at += BATCH_ROWS) {
        uint32_t left = entries->count - at;
        struct kv_write write = {
            .schema = schema, .op = KV_INSERT, .n_rows = left < BATCH_ROWS ? left : BATCH_ROWS};
        struct arena arena;
        arena_init(&arena, mem_budget_for_arena(BUDGET_STATEMENTS));
        bool is_valid = decode_entries(&in, &write, &arena);
        code = bug_if(!is_valid, err) ? (int)err->code
                                      : kv_bulk_write(task, txn, &write, results + at, err);
        arena_done(&arena);
        task_tick(task, write.n_rows);
    }
    return code;
}

int kv_entries_load(struct task *task, struct kv_txn *txn, const struct kv_schema *schema,
                    const struct kv_entries *entries, uint8_t *results, struct err *err)
{
    struct kv_private *p = kv_txn_private(txn, schema->id);
    if (kv_is_temp(schema->id) || !p || !kv_storage_is_private(txn, schema))
        return load_decoded(task, txn, schema, entries, results, err);
    assert(!p->bulk_seq || p->bulk_seq == p->filling);
    if (!p->bulk_seq)
        p->bulk_seq = p->filling = txn->used_seq = ++txn->seq;
    if (!txn->commit.doomed)
        txn->retry = KV_RETRY_NONE;

    int code = kv_load_advance_new(task, txn, p, false, err);
    if (p->load)
        kv_load_note_entries(p->load, entries);

    uint32_t *positions = list_positions(entries->count);
    for (struct kv_entries rest = *entries; !code && rest.count;) {
        uint32_t group;
        struct kv_entries head = route_entries(txn->kv, schema, &rest, &group);
        struct kv_bulk bulk = {group, head.count, positions + (entries->count - rest.count),
                               head.bytes};
        code = kv_bulk_send(task, txn, p, &bulk, results, err);
        rest.count -= head.count;
        rest.bytes.data += head.bytes.len;
        rest.bytes.len -= head.bytes.len;
    }
    free(positions);
    return code;
}

/* ---- indexes that other transactions write ---- */

/* Sends one request as a transaction of its own. A lost request and a locked table are no errors,
 * but leave result->status different from TXN_OK. */
static int send_backfill(struct task *task, const struct kv_backfill *b, uint32_t group,
                         const struct kv_entries *entries, struct txn_result *result,
                         struct err *err)
{
    if (store_stall_wait(task, b->kv->store, group, entries->bytes.len, err))
        return err->code;
    struct kv_txn *txn = kv_txn_begin(b->kv, &(struct kv_txn_options){.class_ = TASK_TXN});
    struct buf body = {.task = task};
    struct txn_call call;
    buf_put_varint(&body, b->index->id);
    buf_put_varint(&body, b->index->version);
    buf_put_u8(&body, b->is_unique);
    buf_put_varint(&body, entries->count);
    buf_put(&body, entries->bytes.data, entries->bytes.len);
    kv_txn_call_init(txn, NULL, TXN_OP_BACKFILL, group, &call);
    call.anchor_group = group;
    call.read_ts = b->read_ts;
    call.body = body.data;
    call.body_len = body.len;
    result->retry = KV_RETRY_NONE;
    int code = txn_send(task, b->kv, &call, false, result, err);
    kv_abort(task, txn);
    buf_done(&body);
    if (code && result->retry == KV_RETRY_GATE)
        return 0;
    if (code == ERR_SNAPSHOT_TOO_OLD || (code && result->retry == KV_RETRY_SCHEMA))
        return err_set(err, ERR_SERIALIZATION_FAILURE,
                       "could not serialize access because the index entries are out of date");
    if (!code && result->status == TXN_OK && result->body.len != entries->count)
        return err_set(err, ERR_PROTOCOL_VIOLATION, "response to an index backfill is malformed");
    return code;
}

/* Stores the answers at their positions in `results`. Returns the entries whose keys were locked,
 * and leaves their positions in `positions`. */
static struct kv_entries take_answers(const struct kv_entries *sent, const uint8_t *answers,
                                      uint32_t *positions, uint8_t *results)
{
    struct buf_reader in = buf_reader_of(sent->bytes.data, sent->bytes.len);
    struct kv_entries locked = {0};
    for (uint32_t i = 0; i < sent->count; i++)
        results[positions[i]] = answers[i];
    if (!memchr(answers, KV_ROW_SKIPPED, sent->count))
        return locked;
    for (uint32_t i = 0; i < sent->count; i++) {
        struct kv_entry entry = kv_entry_take(&in);
        assert(!in.bad);
        if (answers[i] != KV_ROW_SKIPPED)
            continue;
        positions[locked.count] = positions[i];
        kv_entries_add(&locked, &entry);
    }
    return locked;
}

int kv_entries_backfill(struct task *task, const struct kv_backfill *backfill,
                        const struct kv_entries *entries, uint8_t *results, struct err *err)
{
    struct txn_result result = {0};
    struct kv_entries locked = {0};
    uint32_t *positions = list_positions(entries->count);
    uint64_t pause_ns = TXN_MS, waited_ns = 0;
    int code = 0;
    while (!code) {
        uint32_t group;
        struct kv_entries sent = route_entries(backfill->kv, backfill->index, entries, &group);
        uint32_t unsent_count = entries->count - sent.count;
        code = send_backfill(task, backfill, group, &sent, &result, err);
        if (code)
            break;

        if (result.status == TXN_OK && result.body.data) {
            memset(buf_extend(&result.body, unsent_count), KV_ROW_SKIPPED, unsent_count);
            struct kv_entries rest = take_answers(entries, result.body.data, positions, results);
            buf_done(&locked.bytes);
            locked = rest;
            entries = &locked;
        }
        if (!entries->count)
            break;
        if (result.status == TXN_MOVED || entries->count == unsent_count) {
            code = task_check(task, err);
            continue;
        }

        if (backfill->lock_timeout_ns && waited_ns >= backfill->lock_timeout_ns)
            code = err_set(err, ERR_LOCK_NOT_AVAILABLE, "canceling statement due to lock timeout");
        else
            code = task_sleep(task, pause_ns, err);
        waited_ns += pause_ns;
        pause_ns = pause_ns < 100 * TXN_MS ? 2 * pause_ns : pause_ns;
    }
    buf_done(&locked.bytes);
    buf_done(&result.body);
    free(positions);
    return code;
}
