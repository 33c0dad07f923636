#include "storage/txn/entry/txn_spill.h"

#include <assert.h>
#include <stdlib.h>

#include "base/encoding/key.h"
#include "base/encoding/row.h"
#include "base/mem.h"
#include "base/mem_budget.h"
#include "storage/lsm/lsm_scan_pause.h"
#include "storage/txn/entry/kv_read.h"
#include "storage/txn/entry/txn_ingest.h"

enum { SIDE_STORAGE = 1, SIDE_SHARD, SIDE_KEY, SIDE_WHAT, SIDE_DATA, SIDE_SINCE };
enum { SCAN_COLUMNS = SIDE_DATA };
enum { PLACE_BYTES = 1 + 8 + 1 + 4 }; /* of a key: storage and shard */

/* ---- forms ---------------------------------------------------------------------------------- */

const struct kv_schema *txn_spill_schema(struct txn_spill_schema *mem, uint64_t storage)
{
    static const uint8_t kinds[TXN_SPILL_COLUMNS] = {PHYS_INT64, PHYS_INT32, PHYS_BYTES,
                                                     PHYS_INT64, PHYS_BYTES, PHYS_INT64};
    *mem = (struct txn_spill_schema){
        .schema = {.id = storage,
                   .version = 1,
                   .n_columns = TXN_SPILL_COLUMNS,
                   .n_key = 3,
                   .n_shards = 1,
                   .groups = &mem->group,
                   .columns = mem->columns,
                   .key = mem->key},
    };
    for (uint32_t i = 0; i < TXN_SPILL_COLUMNS; i++)
        mem->columns[i] = (struct kv_column){
            .id = i + 1, .kind = kinds[i], .dec_scale = -1, .absent = datum_null(kinds[i])};
    for (uint16_t i = 0; i < 3; i++)
        mem->key[i].column = i;
    return &mem->schema;
}

static void put_place(struct buf *out, uint64_t storage, uint16_t shard)
{
    struct datum s = datum_i64((int64_t)storage);
    struct datum n = {.kind = PHYS_INT32, .dec_scale = -1, .u.i32 = shard};
    key_append(out, &(struct key_part){.kind = PHYS_INT64, .dec_scale = -1}, &s);
    key_append(out, &(struct key_part){.kind = PHYS_INT32, .dec_scale = -1}, &n);
}

void txn_spill_key(struct buf *out, uint64_t storage, uint16_t shard, const void *key,
                   uint32_t key_len)
{
    struct datum bytes = datum_bytes(key, key_len);
    assert(storage); /* 0 stands for all of them */
    put_place(out, storage, shard);
    key_append(out, &(struct key_part){.kind = PHYS_BYTES, .dec_scale = -1}, &bytes);
}

void txn_spill_key_anew(struct buf *side_key, const void *key, uint32_t key_len)
{
    struct datum bytes = datum_bytes(key, key_len);
    assert(side_key->len > PLACE_BYTES);
    side_key->len = PLACE_BYTES;
    key_append(side_key, &(struct key_part){.kind = PHYS_BYTES, .dec_scale = -1}, &bytes);
}

void txn_spill_row(struct buf *out, uint32_t seq, uint32_t since, uint8_t mode, uint8_t op,
                   const void *data, uint32_t len)
{
    assert(since <= seq); /* locked before it was written */
    struct datum start = datum_i64(since);
    struct datum what = datum_i64((int64_t)((uint64_t)seq << 16 | (uint32_t)mode << 8 | op));
    struct datum bytes = datum_bytes(data, len);
    row_begin(out);
    row_append(out, SIDE_WHAT, &what);
    if (len)
        row_append(out, SIDE_DATA, &bytes);
    if (since != seq)
        row_append(out, SIDE_SINCE, &start);
}

uint32_t txn_spill_row_since(const void *row, size_t len)
{
    /* A row that is read from a file has NULL in place of an absent column. */
    struct datum since;
    bool is_stored = row_find(row, len, SIDE_SINCE, &since) == 1 && !since.null;
    return is_stored ? (uint32_t)since.u.i64 : txn_spill_row_seq(row, len);
}

uint32_t txn_spill_row_seq(const void *row, size_t len)
{
    struct datum what;
    return row_find(row, len, SIDE_WHAT, &what) == 1 ? (uint32_t)((uint64_t)what.u.i64 >> 16) : 0;
}

void txn_spill_row_data(const void *row, size_t len, struct buf *out)
{
    struct datum data;
    if (row_find(row, len, SIDE_DATA, &data) == 1 && !data.null)
        buf_put(out, view_data(&data.u.bytes), data.u.bytes.len);
}

void txn_spill_item_put(struct buf *out, uint64_t storage, uint32_t batches,
                        const struct kv_seq_range *voided, uint16_t n_void)
{
    struct buf data = {0};
    assert(storage && batches);
    buf_put_le32(&data, batches);
    buf_put_le16(&data, n_void);
    for (uint32_t i = 0; i < n_void; i++) {
        buf_put_le32(&data, voided[i].from);
        buf_put_le32(&data, voided[i].to);
    }
    txn_item_put(out, &(struct txn_item){.storage = storage,
                                         .op = LOCK_OP_SPILL,
                                         .data = data.data,
                                         .data_len = (uint32_t)data.len});
    buf_done(&data);
}

bool txn_spill_item_decode(const struct txn_item *item, struct txn_held *out)
{
    struct buf_reader in = buf_reader_of(item->data, item->data_len);
    *out = (struct txn_held){.storage = item->storage, .batches = buf_take_le32(&in)};
    out->n_void = buf_take_le16(&in);
    out->voided = buf_take(&in, 8u * out->n_void);
    return !in.bad;
}

/* ---- scans ---------------------------------------------------------------------------------- */

struct txn_spill_scan {
    struct arena arena;     /* of the spans */
    struct arena row_arena; /* of a row found below one that was rolled back */
    struct lsm_snapshot *snapshot;
    struct txn_spill_schema schema;
    struct txn_spill_read read;
    struct lsm_scan_spec spec;
    struct lsm_scan *lsm;
    struct batch *batch;
    uint32_t at;
    bool ended;
    bool known; /* found is the row it stands at */
    struct txn_spill_found found;
};

static const uint32_t all_columns[SCAN_COLUMNS] = {SIDE_STORAGE, SIDE_SHARD, SIDE_KEY, SIDE_WHAT,
                                                   SIDE_DATA};

static void keep_bytes(struct arena *arena, struct buf *take, const uint8_t **out, uint32_t *len)
{
    *out = arena_memdup(arena, take->data, take->len);
    *len = (uint32_t)take->len;
    buf_done(take);
}

static void map_span(struct txn_spill_scan *scan, uint64_t storage, uint16_t shard,
                     const struct kv_span *from, struct kv_span *to)
{
    struct buf start = {0}, end = {0};
    to->point = from->point;
    txn_spill_key(&start, storage, shard, from->start, from->start_len);
    keep_bytes(&scan->arena, &start, &to->start, &to->start_len);
    if (from->point)
        return;
    if (from->end) {
        txn_spill_key(&end, storage, shard, from->end, from->end_len);
    } else {
        put_place(&end, storage, shard);
        key_prefix_end(&end);
    }
    keep_bytes(&scan->arena, &end, &to->end, &to->end_len);
}

static void init_spec(struct txn_spill_scan *scan, hlc_time ts, struct lsm_scan_spec *spec)
{
    *spec = (struct lsm_scan_spec){.schema = &scan->schema.schema,
                                   .column_ids = all_columns,
                                   .n_columns = SCAN_COLUMNS,
                                   .with_span = true,
                                   .with_ts = true,
                                   .ts = ts};
}

static struct txn_spill_scan *create_scan(struct lsm_snapshot *take_snapshot,
                                          const struct txn_spill_read *read, hlc_time *ts)
{
    struct txn_spill_scan *scan = mem_zalloc(1, sizeof *scan);
    arena_init(&scan->arena, mem_budget_for_arena(BUDGET_STATEMENTS));
    arena_init(&scan->row_arena, mem_budget_for_arena(BUDGET_STATEMENTS));
    scan->snapshot = take_snapshot;
    scan->read = *read;
    *ts = read->read_seq == UINT32_MAX ? HLC_MAX : txn_spill_ts(read->read_seq, 0) - 1;
    return scan;
}

static int start_scan(struct task *task, struct txn_spill_scan *take_scan,
                      struct txn_spill_scan **out, struct err *err)
{
    take_scan->spec.may_pause = take_scan->spec.keeps_snapshot = true;
    int code = lsm_scan_open(task, take_scan->snapshot, &take_scan->spec, &take_scan->lsm, err);
    lsm_snapshot_release(take_scan->snapshot);
    take_scan->snapshot = NULL;
    lsm_scan_pause(take_scan->lsm);
    if (code)
        txn_spill_scan_close(take_scan);
    else
        *out = take_scan;
    return code;
}

int txn_spill_scan_open(struct task *task, struct lsm_snapshot *take_snapshot, uint64_t side,
                        uint64_t storage, uint16_t shard, const struct kv_span *spans,
                        uint32_t n_spans, bool reverse, const struct txn_spill_read *read,
                        struct txn_spill_scan **out, struct err *err)
{
    hlc_time ts;
    struct txn_spill_scan *scan = create_scan(take_snapshot, read, &ts);
    assert(storage || !n_spans); /* all rows, or some of one storage */
    txn_spill_schema(&scan->schema, side);
    init_spec(scan, ts, &scan->spec);
    struct kv_span *mapped = arena_array(&scan->arena, struct kv_span, n_spans ? n_spans : 1);
    if (!storage)
        mapped[0].start = (const uint8_t *)"";
    for (uint32_t i = 0; storage && i < n_spans; i++)
        map_span(scan, storage, shard, &spans[i], &mapped[i]);
    scan->spec.spans = mapped;
    scan->spec.n_spans = storage ? n_spans : 1;
    scan->spec.reverse = reverse;
    return start_scan(task, scan, out, err);
}

int txn_spill_annex_open(struct task *task, struct lsm_snapshot *take_snapshot, uint64_t storage,
                         uint16_t shard, const struct lsm_scan_spec *rows,
                         const struct txn_spill_read *read, struct txn_spill_scan **out,
                         struct err *err)
{
    hlc_time ts;
    struct txn_spill_scan *scan = create_scan(take_snapshot, read, &ts);
    scan->found = (struct txn_spill_found){.storage = storage, .shard = shard};
    scan->spec = (struct lsm_scan_spec){.schema = rows->schema,
                                        .spans = rows->spans,
                                        .n_spans = rows->n_spans,
                                        .with_key = true,
                                        .with_span = true,
                                        .with_ts = true,
                                        .with_row = true,
                                        .row_columns = rows->row_columns,
                                        .reverse = rows->reverse,
                                        .ts = ts};
    return start_scan(task, scan, out, err);
}

void txn_spill_scan_close(struct txn_spill_scan *scan)
{
    batch_destroy(scan->batch);
    if (scan->lsm)
        lsm_scan_close(scan->lsm);
    arena_done(&scan->arena);
    arena_done(&scan->row_arena);
    free(scan);
}

static int take_batch(struct task *task, struct lsm_scan *lsm, struct batch **out, struct err *err)
{
    int code = lsm_scan_next(task, lsm, BATCH_ROWS, NULL, out, err);
    struct batch *batch = code ? NULL : *out;
    for (uint32_t c = 0; batch && c < batch->n_cols; c++)
        vec_flatten(&batch->cols[c], batch->sel, batch->n_sel, batch->arena);
    return code;
}

/* Fills `out` from a row of a batch. Long bytes are the batch's; short ones lie in the vector. */
static void read_row(const struct batch *batch, uint32_t row, struct txn_spill_found *out,
                     uint32_t *seq, hlc_time *ts)
{
    const struct vec *cols = batch->cols;
    const struct bytes_view *key = (const struct bytes_view *)cols[2].data + row;
    const struct bytes_view *data = (const struct bytes_view *)cols[4].data + row;
    uint64_t what = (uint64_t)((const int64_t *)cols[3].data)[row];
    bool has_data = !vec_is_null(&cols[4], row);
    *out = (struct txn_spill_found){
        .storage = (uint64_t)((const int64_t *)cols[0].data)[row],
        .shard = (uint16_t)((const int32_t *)cols[1].data)[row],
        .mode = (uint8_t)(what >> 8),
        .op = (uint8_t)what,
        .span = (uint32_t)((const int32_t *)cols[5].data)[row],
        .key = view_data(key),
        .key_len = key->len,
        .data = has_data ? view_data(data) : NULL,
        .data_len = has_data ? data->len : 0,
    };
    assert(out->op <= LOCK_OP_DELETE); /* changes of storages never go there */
    *seq = (uint32_t)(what >> 16);
    *ts = (hlc_time)((const int64_t *)cols[6].data)[row];
}

/* Likewise, of an annex. */
static void read_annexed(const struct batch *batch, uint32_t row, struct txn_spill_found *out,
                         uint32_t *seq)
{
    const struct vec *cols = batch->cols;
    const struct bytes_view *key = (const struct bytes_view *)cols[0].data + row;
    const struct bytes_view *data = (const struct bytes_view *)cols[3].data + row;
    struct txn_ingest_version version =
        txn_ingest_version_of((hlc_time)((const int64_t *)cols[2].data)[row]);
    out->mode = version.mode;
    out->op = ((const bool *)cols[4].data)[row] ? LOCK_OP_DELETE : LOCK_OP_PUT;
    out->span = (uint32_t)((const int32_t *)cols[1].data)[row];
    out->key = view_data(key);
    out->key_len = key->len;
    out->data = data->len ? view_data(data) : NULL;
    out->data_len = data->len;
    *seq = version.seq;
}

static bool is_passed_over(const struct txn_spill_scan *scan, const struct txn_spill_found *found,
                           uint32_t seq)
{
    return found->op == LOCK_OP_NONE ||
           kv_read_is_void(scan->read.voided, scan->read.n_void, seq);
}

/* The newest version below ts of the row that `found` names; *out untouched when there is none. */
static int find_older(struct task *task, struct txn_spill_scan *scan, hlc_time ts, bool *any,
                      struct err *err)
{
    struct txn_spill_found *found = &scan->found, got;
    struct buf key = {0};
    struct kv_span span = {.point = true};
    *any = false;
    arena_reset(&scan->row_arena);
    txn_spill_key(&key, found->storage, found->shard, found->key, found->key_len);
    keep_bytes(&scan->row_arena, &key, &span.start, &span.start_len);
    for (bool more = true; more;) {
        struct lsm_scan_spec spec;
        struct lsm_scan *lsm;
        struct batch *batch = NULL;
        uint32_t seq;
        init_spec(scan, ts - 1, &spec);
        spec.spans = &span;
        spec.n_spans = 1;
        struct lsm_snapshot *snapshot = lsm_scan_snapshot(scan->lsm);
        int code = lsm_scan_open(task, snapshot, &spec, &lsm, err);
        lsm_snapshot_release(snapshot);
        if (code)
            return code;
        code = take_batch(task, lsm, &batch, err);
        if (batch) {
            read_row(batch, batch_row(batch, 0), &got, &seq, &ts);
            if (!is_passed_over(scan, &got, seq)) {
                got.span = found->span;
                got.key = arena_memdup(&scan->row_arena, got.key, got.key_len + !got.key_len);
                got.data = got.data_len ? arena_memdup(&scan->row_arena, got.data, got.data_len)
                                        : NULL;
                *found = got;
                *any = true;
            }
        }
        more = batch && !*any;
        batch_destroy(batch);
        lsm_scan_close(lsm);
        if (code)
            return code;
    }
    return 0;
}

int txn_spill_scan_at(struct task *task, struct txn_spill_scan *scan,
                      const struct txn_spill_found **out, struct err *err)
{
    *out = NULL;
    while (!scan->known && !scan->ended) {
        uint32_t seq;
        hlc_time ts;
        if (!scan->batch || scan->at == batch_count(scan->batch)) {
            batch_destroy(scan->batch);
            scan->batch = NULL;
            scan->at = 0;
            int code = take_batch(task, scan->lsm, &scan->batch, err);
            if (code)
                return code;
            scan->ended = !scan->batch;
            if (scan->ended)
                return 0;
        }
        if (scan->spec.with_row) { /* an annex has no older versions */
            read_annexed(scan->batch, batch_row(scan->batch, scan->at), &scan->found, &seq);
            scan->known = !is_passed_over(scan, &scan->found, seq);
            scan->at += !scan->known;
            continue;
        }
        read_row(scan->batch, batch_row(scan->batch, scan->at), &scan->found, &seq, &ts);
        scan->known = true;
        if (is_passed_over(scan, &scan->found, seq)) {
            int code = find_older(task, scan, ts, &scan->known, err);
            if (code)
                return code;
            scan->at += !scan->known;
        }
    }
    *out = scan->ended ? NULL : &scan->found;
    return 0;
}

void txn_spill_scan_next(struct txn_spill_scan *scan)
{
    assert(scan->known && !scan->ended); /* else a row would be passed over */
    scan->known = false;
    scan->at++;
}

struct kv_seq_range *txn_held_voided(const struct txn_held *held, struct arena *arena)
{
    struct kv_seq_range *voided = arena_array(arena, struct kv_seq_range, held->n_void);
    for (uint32_t i = 0; i < held->n_void; i++)
        voided[i] = (struct kv_seq_range){load_le32(held->voided + 8 * i),
                                          load_le32(held->voided + 8 * i + 4)};
    return voided;
}
