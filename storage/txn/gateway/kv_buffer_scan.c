/* kv_buffer_scan.c: makes the result of a scan from a buffered row. */
#include "storage/txn/gateway/kv_buffer_scan.h"

#include "base/config/optimization.h"
#include "base/encoding/row_inherit.h"
#include "storage/txn/entry/txn_rows.h"
#include "storage/txn/gateway/kv_first_scan.h"
#include "storage/txn/gateway/kv_snapshot.h"
#include "storage/txn/route/txn_buffer.h"

/* The last visible write of the scanned key. It points into the buffer. */
struct buffered_row {
    bool is_found, is_deleted;
    uint32_t version;
    const uint8_t *data;
    size_t len;
};

/* A statement that has deferred its snapshot can do without one only if it reads nothing else. The
 * request would also check the locks of its other tables (S11). */
static bool needs_snapshot(const struct kv_scan *scan)
{
    if (!scan->deferred_read)
        return false;

    const struct buf *tables = &scan->txn->statement.tables;
    struct buf_reader in = buf_reader_of(tables->data, tables->len);
    for (; buf_reader_left(&in); (void)buf_take_u8(&in))
        if (buf_take_varint(&in) != scan->spec->schema->home)
            return true;
    return !scan->txn->first_scan.is_only_read;
}

static void search_write(struct txn_rows rows, const struct kv_span *point,
                         struct buffered_row *row)
{
    for (uint64_t i = 0; i < rows.count; i++) {
        size_t key_len = 0;
        const uint8_t *key = txn_rows_take(&rows, &key_len);
        if (key_compare(key, (uint32_t)key_len, point->start, point->start_len) == 0)
            *row = (struct buffered_row){true, rows.action == KV_DELETE, rows.version, rows.data,
                                         rows.data_len};
    }
}

static struct buffered_row find_row(const struct kv_scan *scan, const struct buf *buffer)
{
    struct buffered_row row = {0};
    struct buf_reader in = buf_reader_of(buffer->data, buffer->len);
    struct txn_operation write;
    while (txn_operation_take(&in, &write) && write.seq < scan->read.read_seq) {
        /* Only the leader knows the effect of a buffered schema change (S34). */
        if (!(write.flags & TXN_CALL_FOR_WRITE))
            return (struct buffered_row){0};

        struct txn_rows rows = txn_rows_open(&write);
        if (rows.storage == scan->spec->schema->id)
            search_write(rows, scan->spec->spans, &row);
    }
    return row;
}

/* Gives the row to the scan's stream if it passes the tests. Returns false if the row lacks long
 * values that only the leader has, or cannot be decoded. */
static bool deliver_row(struct kv_scan *scan, const struct buffered_row *row)
{
    const struct kv_scan_spec *spec = scan->spec;
    const struct kv_schema *schema = spec->schema;
    struct datum *values = arena_array(&scan->arena, struct datum, schema->n_columns);
    if (row_inherits(row->data, row->len) ||
        !kv_schema_row_decode(schema, spec->spans->start, spec->spans->start_len, row->data,
                              (uint32_t)row->len, values, &scan->arena))
        return false;

    scan->stats.rows_tested++;
    if (!kv_schema_tests_pass(schema, spec->tests, spec->n_tests, values))
        return true;

    struct batch *batch = scan->streams->batch = kv_scan_create_batch(scan, false, 1);
    batch->n_rows = 1;
    for (uint32_t c = 0; c < spec->n_columns; c++)
        vec_put(&batch->cols[c], 0, &values[kv_schema_column(schema, spec->column_ids[c])],
                batch->arena);
    return true;
}

bool kv_buffer_scan_answer(struct kv_scan *scan)
{
    const struct kv_scan_spec *spec = scan->spec;
    struct kv_txn *txn = scan->txn;
    bool is_one_key = scan->n_streams == 1 && spec->n_spans == 1 && spec->spans->point;
    /* A consumer that wants the key is probably going to lock the row, which needs the leader. */
    bool wants_only_values = !scan->with_key && !spec->with_span;
    if (!txn || !scan->read.has_writes || !is_one_key || !wants_only_values)
        return false;
    if (!OPTIMIZATION(buffered_row_reads) || txn_find_on_core(scan->kv, &scan->read.txn) != txn)
        return false;

    const struct kv_part *part = kv_txn_find_part(txn, scan->streams->group);
    if (!part || !part->buffered.len || needs_snapshot(scan))
        return false;

    struct buffered_row row = find_row(scan, &part->buffered);
    bool is_known = row.is_found && row.version == spec->schema->version;
    if (!is_known || (!row.is_deleted && !deliver_row(scan, &row)))
        return false;
    scan->streams->opened = scan->streams->done = true;

    /* The statement keeps its provisional snapshot, for which no group counts as asked. */
    if (scan->deferred_read) {
        kv_txn_mark_partial(txn);
        kv_snapshot_publish(txn, NULL);
        scan->deferred_read = NULL;
    }
    return true;
}
