/* rewrite_rows.c: reads the rows of a source, and applies them to its target and its key map. */
#include "base/config/optimization.h"
#include "server/schema/rewrite/rewrite.h"
#include "server/schema/rewrite/row_converter.h"
#include "storage/kv_history.h"
#include "storage/kv_scan_fill.h"

/* ---- reading ---- */

bool rewrite_step_is_full(const struct rewrite_step *step)
{
    return step->row_count >= (uint64_t)OPTIMIZATION(rewrite_step_rows) ||
           step->size_bytes >= (uint64_t)OPTIMIZATION(rewrite_step_bytes);
}

static int take_changes(struct rewrite_step *step, struct buf_reader in,
                        struct rewrite_cursor *cursor, struct buf *keys, struct err *err)
{
    struct history_version v;
    uint8_t flags = buf_take_u8(&in);
    if (flags & HISTORY_COLLECTED)
        return err_set(err, ERR_SNAPSHOT_TOO_OLD, "snapshot too old");
    if (flags & HISTORY_DROPPED)
        return err_set(err, ERR_SERIALIZATION_FAILURE,
                       "could not serialize access due to a concurrent change of the table");
    while (history_take(&in, &v)) {
        if (!key_compare(v.key, v.key_len, cursor->after.data, cursor->after.len))
            continue;
        if (rewrite_step_is_full(step))
            return 0;
        buf_reset(&cursor->after);
        buf_put(&cursor->after, v.key, v.key_len);
        buf_put_sized(keys, v.key, v.key_len);
        step->row_count++;
        step->size_bytes += v.key_len + v.row_len;
    }
    cursor->is_at_end = flags & HISTORY_LAST;
    return in.bad ? err_set(err, ERR_PROTOCOL_VIOLATION, "a page of row versions is malformed") : 0;
}

int rewrite_list_changes(struct task *task, struct rewrite_step *step,
                         const struct kv_schema *schema, const struct copy_round *round,
                         struct rewrite_cursor *cursor, struct buf *keys, struct err *err)
{
    struct ddl *d = step->d;
    struct buf page = {0};
    int rc = 0;
    while (!rc && !cursor->is_at_end && !rewrite_step_is_full(step)) {
        /* This `after_ts` skips the remaining versions of the last key. */
        struct history_range range = {.known = round->known,
                                      .floor = round->known,
                                      .ts = round->ts,
                                      .after_ts = round->known,
                                      .after = cursor->after.data,
                                      .after_len = cursor->after.len,
                                      .end = cursor->span.end,
                                      .end_len = cursor->span.end_len};
        if (!cursor->after.len && cursor->span.start_len) {
            /* All versions of the first key follow this position. */
            range.after = cursor->span.start;
            range.after_len = cursor->span.start_len;
            range.after_ts = HLC_MAX;
        }

        rc = kv_history_read(task, d->txn, schema, cursor->shard, &range, &page, err);
        if (!rc)
            rc = take_changes(step, buf_reader_of(page.data, page.len), cursor, keys, err);
    }
    buf_done(&page);
    return rc;
}

static void advance_cursor(struct rewrite_step *step, struct rewrite_cursor *cursor,
                           const struct batch *rows)
{
    uint32_t count = batch_count(rows);
    struct bytes_view last =
        vec_datum(&rows->cols[rows->n_cols - 1], batch_row(rows, count - 1)).u.bytes;
    buf_reset(&cursor->after);
    buf_put(&cursor->after, view_data(&last), last.len);
    step->row_count += count;
    for (const struct vec *v = rows->cols; v < rows->cols + rows->n_cols; v++) {
        step->size_bytes += count * sizeof(uint64_t);
        for (uint32_t i = 0; v->kind == PHYS_BYTES && i < count; i++)
            if (!vec_is_null(v, batch_row(rows, i)))
                step->size_bytes += vec_datum(v, batch_row(rows, i)).u.bytes.len;
    }
}

/* Passes the scan's batches to `fn`. With a cursor, it stops when the step is full. */
static int scan(struct rewrite_step *step, const struct kv_scan_spec *spec, hlc_time ts,
                struct rewrite_cursor *cursor, rewrite_rows_fn *fn, void *arg, struct err *err)
{
    struct ddl *d = step->d;
    struct online_copy *copy = &step->rewrite->copy;
    struct kv_txn *txn = d->txn;
    struct kv_read read = {.txn = kv_txn_id_of(txn),
                           .read_ts = ts,
                           .uncertain_limit = ts,
                           .read_seq = 1,
                           .class_ = (uint8_t)d->task->cls};
    struct kv_scan *rows;
    struct batch *batch;
    /* Only the transaction of the switch can read a locked source, so a worker acts for it. */
    if (ts && copy->is_locked) {
        read.txn = kv_txn_id_of(copy->d->txn);
        txn = NULL;
    }
    if ((!ts && kv_read_latest(d->task, txn, &spec->schema, 1, &read, err)) ||
        kv_scan_open(d->task, d->s->node->kv, txn, &read, spec, &rows, err))
        return err->code;
    if (cursor)
        kv_scan_fill_batches(rows);
    int64_t step_rows = OPTIMIZATION(rewrite_step_rows);
    uint32_t rows_max = step_rows < BATCH_ROWS ? (uint32_t)step_rows : BATCH_ROWS;
    int rc = 0;
    while (!rc && !(cursor && rewrite_step_is_full(step)) &&
           !(rc = kv_scan_next(d->task, rows, rows_max, &batch, err))) {
        if (cursor)
            cursor->is_at_end = !batch;
        if (!batch)
            break;
        for (uint32_t c = 0; c < batch->n_cols; c++)
            vec_flatten(&batch->cols[c], batch->sel, batch->n_sel, batch->arena);
        if (cursor && batch_count(batch))
            advance_cursor(step, cursor, batch);
        rc = fn(arg, batch, err);
        if (!rc)
            rc = online_copy_tick(d->task, copy, err);
    }
    kv_scan_close(d->task, rows);
    return rc;
}

int rewrite_scan_next(struct rewrite_step *step, struct kv_scan_spec spec, hlc_time ts,
                      struct rewrite_cursor *cursor, rewrite_rows_fn *fn, void *arg,
                      struct err *err)
{
    struct kv_span rest = cursor->span;
    struct buf start = {0};
    if (cursor->after.len) { /* A zero byte makes the smallest key after the last one. */
        buf_put(&start, cursor->after.data, cursor->after.len);
        buf_put_u8(&start, 0);
        rest.start = start.data;
        rest.start_len = (uint32_t)start.len;
    }
    spec.spans = &rest;
    spec.shards = &cursor->shard;
    spec.n_spans = spec.n_shards = 1;
    spec.ordered = spec.with_key = true;
    int rc = scan(step, &spec, ts, cursor, fn, arg, err);
    buf_done(&start);
    return rc;
}

static struct bytes_view take_key(struct buf_reader *in)
{
    size_t len;
    const uint8_t *key = buf_take_sized(in, &len);
    return view_of(key, (uint32_t)len);
}

int rewrite_fetch(struct rewrite_step *step, struct kv_scan_spec spec, hlc_time ts,
                  const struct buf *keys, rewrite_rows_fn *fn, void *arg, struct err *err)
{
    struct buf spans = {0};
    int rc = 0;
    for (struct buf_reader in = buf_reader_of(keys->data, keys->len);
         !rc && buf_reader_left(&in);) {
        buf_reset(&spans);
        for (spec.n_spans = 0; spec.n_spans < BATCH_ROWS && buf_reader_left(&in); spec.n_spans++) {
            size_t len;
            struct kv_span span = {.start = buf_take_sized(&in, &len), .point = true};
            span.start_len = (uint32_t)len;
            buf_put(&spans, &span, sizeof span);
        }
        spec.spans = (const void *)spans.data;
        rc = scan(step, &spec, ts, NULL, fn, arg, err);
    }
    buf_done(&spans);
    return rc;
}

static void list_column(const struct batch *rows, uint32_t column, struct buf *keys)
{
    for (uint32_t i = 0; i < batch_count(rows); i++) {
        struct bytes_view key = vec_datum(&rows->cols[column], batch_row(rows, i)).u.bytes;
        buf_put_sized(keys, view_data(&key), key.len);
    }
}

/* ---- converting ---- */

struct converter {
    struct rewrite_step *step;
    const struct rewrite_table *table;
    enum convert_action action;
    struct row_converter rows;
    struct buf old_keys, new_keys;
};

static int open_converter(struct converter *c, struct err *err)
{
    struct ddl *d = c->step->d;
    const struct conversion *conversion = &c->table->conversion;
    const struct kv_schema *target = conversion->target->relation->schema;
    if ((!c->step->rewrite->copy.is_locked &&
         ddl_lock_object(d, conversion->source->oid, KV_ACCESS_SHARE, err)) ||
        rewrite_check_source(d->view, c->table, err) ||
        row_converter_init(&c->rows, d, conversion, c->action != CONVERT_INSERT, err))
        return err->code;
    return kv_stmt_begin(d->task, d->txn, &target, 1, &(uint8_t){KV_ROW_EXCLUSIVE}, &c->rows.read,
                         err);
}

static void close_converter(struct converter *c)
{
    row_converter_done(&c->rows);
    buf_done(&c->old_keys);
    buf_done(&c->new_keys);
}

static int convert(void *arg, struct batch *take_rows, struct err *err)
{
    struct converter *c = arg;
    bool wants_keys =
        c->action == CONVERT_LOCATE || (c->action == CONVERT_INSERT && c->table->key_map);
    return row_converter_apply(&c->rows, c->action, take_rows, wants_keys ? &c->new_keys : NULL,
                               err);
}

/* ---- the key map ---- */

/* Appends the keys under which the map stores the source keys `keys`. */
static void list_map_keys(const struct buf *keys, struct buf *out)
{
    struct buf key = {0};
    for (struct buf_reader in = buf_reader_of(keys->data, keys->len); buf_reader_left(&in);) {
        struct datum value = {.kind = PHYS_BYTES, .dec_scale = -1, .u.bytes = take_key(&in)};
        buf_reset(&key);
        key_append(&key, &(struct key_part){.kind = PHYS_BYTES}, &value);
        buf_put_sized(out, key.data, key.len);
    }
    buf_done(&key);
}

/* Stores or deletes the entries of one batch. KV_PUT takes their values from c->new_keys. */
static int write_map(struct converter *c, enum kv_write_op op, const struct buf *map_keys,
                     uint32_t count, struct err *err)
{
    struct ddl *d = c->step->d;
    struct bytes_view *keys = arena_array(d->arena, struct bytes_view, count + 1);
    struct buf_reader old = buf_reader_of(map_keys->data, map_keys->len);
    struct buf_reader new = buf_reader_of(c->new_keys.data, c->new_keys.len);
    struct vec values;
    vec_alloc(&values, PHYS_BYTES, count, d->arena);
    for (uint32_t i = 0; i < count; i++) {
        keys[i] = take_key(&old);
        if (op == KV_PUT)
            ((struct bytes_view *)values.data)[i] = take_key(&new);
    }
    if (bug_if(old.bad || new.bad, err))
        return err->code;
    struct kv_write write = {.schema = c->table->key_map,
                             .op = (uint8_t)op,
                             .n_rows = count,
                             .keys = keys,
                             .columns = op == KV_PUT ? &values : NULL};
    return kv_write(d->task, d->txn, &write, arena_array(d->arena, uint8_t, count + 1), err);
}

/* Moves entries out of the map and into c->new_keys. */
static int take_from_map(void *arg, struct batch *take_entries, struct err *err)
{
    struct converter *c = arg;
    struct buf map_keys = {0};
    list_column(take_entries, 0, &c->new_keys);
    list_column(take_entries, 1, &map_keys);
    int rc = write_map(c, KV_DELETE, &map_keys, batch_count(take_entries), err);
    buf_done(&map_keys);
    batch_destroy(take_entries);
    return rc;
}

/* ---- inserting and removing ---- */

static int insert(void *arg, struct batch *take_rows, struct err *err)
{
    struct converter *c = arg;
    uint32_t count = batch_count(take_rows);
    row_converter_order(&c->rows, take_rows);
    if (!c->table->key_map || !count)
        return convert(c, take_rows, err);
    struct buf map_keys = {0};
    buf_reset(&c->old_keys);
    buf_reset(&c->new_keys);
    list_column(take_rows, take_rows->n_cols - 1, &c->old_keys);
    list_map_keys(&c->old_keys, &map_keys);
    int rc = convert(c, take_rows, err);
    if (!rc)
        rc = write_map(c, KV_PUT, &map_keys, count, err);
    buf_done(&map_keys);
    return rc;
}

int rewrite_copy_rows(struct rewrite_step *step, const struct rewrite_table *t,
                      struct rewrite_cursor *cursor, struct err *err)
{
    struct converter c = {.step = step, .table = t, .action = CONVERT_INSERT};
    int rc = open_converter(&c, err);
    if (!rc)
        rc = rewrite_scan_next(step, row_converter_scan_spec(step->d, t->conversion.source),
                               step->rewrite->copy.round.ts, cursor, insert, &c, err);
    close_converter(&c);
    return rc;
}

int rewrite_insert_rows(struct rewrite_step *step, const struct rewrite_table *t,
                        const struct buf *keys, struct err *err)
{
    struct converter c = {.step = step, .table = t, .action = CONVERT_INSERT};
    if (!keys->len)
        return 0;
    int rc = open_converter(&c, err);
    if (!rc)
        rc = rewrite_fetch(step, row_converter_scan_spec(step->d, t->conversion.source),
                           step->rewrite->copy.round.ts, keys, insert, &c, err);
    close_converter(&c);
    return rc;
}

/* Sets c->new_keys to the keys of the rows that were made from the source rows `keys` (A4). */
static int locate(struct converter *c, const struct buf *keys, struct err *err)
{
    struct rewrite_step *step = c->step;
    if (!c->table->key_map)
        return rewrite_fetch(step, row_converter_scan_spec(step->d, c->table->conversion.source),
                             step->rewrite->copy.round.known, keys, convert, c, err);
    struct kv_scan_spec spec = {.schema = c->table->key_map,
                                .column_ids = &(uint32_t){KEY_MAP_NEW},
                                .n_columns = 1,
                                .with_key = true};
    list_map_keys(keys, &c->old_keys);
    return rewrite_fetch(step, spec, 0, &c->old_keys, take_from_map, c, err);
}

int rewrite_remove_rows(struct rewrite_step *step, const struct rewrite_table *t,
                        const struct buf *keys, struct err *err)
{
    struct converter c = {.step = step, .table = t, .action = CONVERT_LOCATE};
    if (!keys->len)
        return 0;
    int rc = open_converter(&c, err);
    if (!rc)
        rc = locate(&c, keys, err);
    /* The index entries are computed from the stored rows, whose values may be volatile. */
    c.action = CONVERT_REMOVE;
    if (!rc)
        rc = rewrite_fetch(step, row_converter_scan_spec(step->d, t->conversion.target), 0,
                           &c.new_keys, convert, &c, err);
    close_converter(&c);
    return rc;
}
