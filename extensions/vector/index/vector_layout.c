/* vector_layout.c: encodes, reads and writes the rows of a vector index. */
#include "extensions/vector/index/vector_layout.h"

#include "base/encoding/key_bucket.h"
#include "base/runtime/env.h"
#include "base/runtime/task.h"

static void put_prefix(struct buf *key, enum vector_kind kind, uint32_t number)
{
    key_append(key, &(struct key_part){.kind = PHYS_INT16},
               &(struct datum){.kind = PHYS_INT16, .u.i16 = (int16_t)kind});
    key_append(key, &(struct key_part){.kind = PHYS_INT32},
               &(struct datum){.kind = PHYS_INT32, .u.i32 = (int32_t)number});
}

struct bytes_view vector_layout_key(enum vector_kind kind, uint32_t number,
                                    const struct bytes_view *row_key, struct arena *arena)
{
    struct datum last =
        row_key ? datum_bytes(view_data(row_key), row_key->len) : datum_bytes("", 0);
    struct buf key = {0};
    if (kind == VECTOR_LOCATOR)
        number = hash_bytes(view_data(&last.u.bytes), last.u.bytes.len, 0) % KEY_BUCKETS;
    put_prefix(&key, kind, number);
    key_append(&key, &(struct key_part){.kind = PHYS_BYTES}, &last);
    struct bytes_view copy = view_copy(arena, key.data, (uint32_t)key.len);
    buf_done(&key);
    return copy;
}

struct kv_span vector_layout_span(enum vector_kind kind, uint32_t first, uint32_t end,
                                  struct arena *arena)
{
    struct buf keys = {0};
    put_prefix(&keys, kind, first);
    put_prefix(&keys, kind, end);
    uint32_t len = (uint32_t)keys.len / 2;
    const uint8_t *copy = arena_memdup(arena, keys.data, keys.len);
    buf_done(&keys);
    return (struct kv_span){.start = copy, .start_len = len, .end = copy + len, .end_len = len};
}

uint16_t vector_layout_shard(const struct kv_schema *schema, uint32_t partition)
{
    struct buf key = {0};
    struct key_part part = {.kind = PHYS_INT32};
    key_append(&key, &part, &(struct datum){.kind = PHYS_INT32, .u.i32 = (int32_t)partition});
    uint32_t bucket = key_bucket_of_value(&part, key.data, (uint32_t)key.len);
    buf_done(&key);
    return (uint16_t)key_bucket_shard(bucket, schema->n_shards);
}

int vector_layout_fail(const struct vector_index *index, const char *what, struct err *err)
{
    err_set(err, ERR_DATA_CORRUPTED, "vector index in physical table %llu has an invalid %s",
            (unsigned long long)index->schema->id, what);
    return err_hint(err, "Rebuild the index with REINDEX.");
}

/* ---- decoding ---- */

bool vector_layout_decode_header(const struct bytes_view *payload, struct vector_header *out)
{
    const uint8_t *bytes = view_data(payload);
    if (payload->len != VECTOR_HEADER_BYTES || bytes[0] != VECTOR_FORMAT)
        return false;
    *out = (struct vector_header){load_le64(bytes + 1), load_le32(bytes + 9)};
    return out->version && out->next_number >= VECTOR_FIRST_TRAINED &&
           out->next_number < VECTOR_NO_PARTITION;
}

bool vector_layout_decode_partition(const struct vector_row *row, uint32_t next_number,
                                    struct vector_partition *out)
{
    const uint8_t *bytes = view_data(&row->payload);
    if (row->payload.len != VECTOR_PARTITION_BYTES || row->row_key.len ||
        row->number == VECTOR_OVERFLOW || row->number >= next_number)
        return false;
    *out = (struct vector_partition){row->number, load_le32(bytes + 1), bytes[0]};
    return row->number == VECTOR_INITIAL
               ? out->state == VECTOR_UNRANKED || out->state == VECTOR_CLOSED
               : out->state <= VECTOR_UNRANKED;
}

bool vector_layout_decode_centroid(const struct bytes_view *payload, const struct ann_space *space,
                                   float *out)
{
    if (payload->len != space->width * sizeof *out)
        return false;
    memcpy(out, view_data(payload), payload->len);
    return ann_space_contains(space, out);
}

bool vector_layout_decode_locator(const struct bytes_view *payload, uint32_t *out)
{
    *out = payload->len == sizeof *out ? load_le32(view_data(payload)) : VECTOR_NO_PARTITION;
    return *out < VECTOR_NO_PARTITION;
}

/* ---- reading ---- */

int vector_layout_read_latest(const struct vector_index *index, const struct kv_schema *table,
                              struct kv_read *read, struct err *err)
{
    const struct kv_schema *schemas[] = {index->schema, table};
    if (kv_read_latest(index->task, index->txn, schemas, table ? 2 : 1, read, err))
        return err->code;
    read->isolation = KV_READ_COMMITTED;
    read->uncertain_limit = read->read_ts;
    read->n_pending = 0;
    return 0;
}

static struct bytes_view bytes_at(const struct vec *column, uint32_t at)
{
    return vec_is_null(column, at) ? view_of("", 0) : ((const struct bytes_view *)column->data)[at];
}

static int scan_rows(const struct vector_index *index, const struct kv_read *read,
                     struct kv_scan_spec spec, vector_row_fn *fn, void *arg, struct err *err)
{
    static const uint32_t ids[] = {VECTOR_COLUMN_NUMBER, VECTOR_COLUMN_ROW_KEY,
                                   VECTOR_COLUMN_PAYLOAD};
    struct vector_row row = {0};
    struct kv_scan *scan;
    struct batch *b;
    spec.schema = index->schema;
    spec.column_ids = ids;
    spec.n_columns = sizeof ids / sizeof *ids;
    int rc = kv_scan_open(index->task, index->kv, index->txn, read, &spec, &scan, err);
    if (rc)
        return rc;
    while (!rc && !row.is_last && !(rc = kv_scan_next(index->task, scan, BATCH_ROWS, &b, err)) &&
           b) {
        for (uint32_t c = 0; c < b->n_cols; c++)
            vec_flatten(&b->cols[c], b->sel, b->n_sel, b->arena);
        for (uint32_t i = 0; !rc && !row.is_last && i < batch_count(b); i++) {
            uint32_t at = batch_row(b, i);
            row.number = ((const uint32_t *)b->cols[0].data)[at];
            row.row_key = bytes_at(&b->cols[1], at);
            row.payload = bytes_at(&b->cols[2], at);
            row.position = spec.with_span ? ((const uint32_t *)b->cols[3].data)[at] : 0;
            rc = fn(arg, &row, err);
            task_tick(index->task, TASK_BYTES(row.payload.len));
        }
        batch_destroy(b);
        rc = rc ? rc : task_check(index->task, err);
    }
    kv_scan_close(index->task, scan);
    return rc;
}

int vector_layout_scan(const struct vector_index *index, const struct kv_read *read,
                       struct kv_span span, const uint16_t *shard, vector_row_fn *fn, void *arg,
                       struct err *err)
{
    struct kv_scan_spec spec = {.spans = &span, .n_spans = 1, .shards = shard};
    spec.n_shards = spec.ordered = shard != NULL;
    return scan_rows(index, read, spec, fn, arg, err);
}

int vector_layout_look_up(const struct vector_index *index, const struct kv_read *read,
                          const struct item_list *keys, vector_row_fn *fn, void *arg,
                          struct err *err)
{
    if (!keys->n)
        return 0;
    struct kv_span *points = arena_array(keys->arena, struct kv_span, keys->n);
    for (uint32_t i = 0; i < keys->n; i++)
        points[i] = (struct kv_span){
            .start = view_data(&keys->items[i]), .start_len = keys->items[i].len, .point = true};
    struct kv_scan_spec spec = {.spans = points, .n_spans = keys->n, .with_span = true};
    return scan_rows(index, read, spec, fn, arg, err);
}

struct locating {
    const struct vector_index *index;
    uint32_t *partitions;
};

static int take_locator(void *arg, struct vector_row *row, struct err *err)
{
    const struct locating *l = arg;
    if (!vector_layout_decode_locator(&row->payload, &l->partitions[row->position]))
        return vector_layout_fail(l->index, "locator", err);
    return 0;
}

int vector_layout_locate(const struct vector_index *index, const struct kv_read *read,
                         const struct item_list *locators, uint32_t *partitions, struct err *err)
{
    for (uint32_t i = 0; i < locators->n; i++)
        partitions[i] = VECTOR_NO_PARTITION;
    return vector_layout_look_up(index, read, locators, take_locator,
                                 &(struct locating){index, partitions}, err);
}

int vector_layout_count(const struct vector_index *index, const struct kv_read *read,
                        uint32_t partition, uint64_t *count, struct err *err)
{
    struct arena arena;
    arena_init(&arena, NULL);
    struct kv_span span = vector_layout_span(VECTOR_ENTRY, partition, partition + 1, &arena);
    uint16_t shard = vector_layout_shard(index->schema, partition);
    struct kv_scan_spec spec = {
        .schema = index->schema, .spans = &span, .n_spans = 1, .shards = &shard, .n_shards = 1};
    struct kv_scan *scan = NULL;
    struct batch *b;
    int rc = kv_scan_open(index->task, index->kv, index->txn, read, &spec, &scan, err);
    *count = 0;
    while (!rc && !(rc = kv_scan_next(index->task, scan, BATCH_ROWS, &b, err)) && b) {
        *count += batch_count(b);
        batch_destroy(b);
        task_tick(index->task, 100);
        rc = task_check(index->task, err);
    }
    if (scan)
        kv_scan_close(index->task, scan);
    arena_done(&arena);
    return rc;
}

/* ---- writing ---- */

int vector_layout_lock(const struct vector_index *index, struct kv_lock_request request,
                       const struct item_list *keys, uint8_t *results, struct batch **changed,
                       struct err *err)
{
    static const uint32_t payload = VECTOR_COLUMN_PAYLOAD;
    struct batch *unwanted = NULL;
    request.schema = index->schema;
    request.keys = keys->items;
    request.n_rows = keys->n;
    request.column_ids = &payload;
    request.n_columns = changed != NULL;
    int rc =
        kv_lock(index->task, index->txn, &request, results, changed ? changed : &unwanted, err);
    batch_destroy(unwanted);
    return rc;
}

struct vector_rows vector_rows_make(struct arena *arena)
{
    return (struct vector_rows){{.arena = arena}, {.arena = arena}};
}

static void add_row(struct vector_rows *rows, enum vector_kind kind, uint32_t number,
                    const struct bytes_view *row_key, const void *payload, size_t len)
{
    item_list_push(&rows->keys, vector_layout_key(kind, number, row_key, rows->keys.arena));
    item_list_push(&rows->payloads, view_copy(rows->keys.arena, payload, (uint32_t)len));
}

void vector_rows_add_header(struct vector_rows *rows, struct task *task, uint32_t next_number)
{
    uint8_t payload[VECTOR_HEADER_BYTES] = {VECTOR_FORMAT};
    env_random(task->env, payload + 1, sizeof(uint64_t));
    payload[1] |= 1; /* Version 0 stands for a missing header. */
    store_le32(payload + 9, next_number);
    add_row(rows, VECTOR_HEADER, 0, NULL, payload, sizeof payload);
}

void vector_rows_add_partition(struct vector_rows *rows, uint32_t number, enum vector_state state,
                               uint64_t planned_size)
{
    uint8_t payload[VECTOR_PARTITION_BYTES] = {(uint8_t)state};
    store_le32(payload + 1, planned_size < UINT32_MAX ? (uint32_t)planned_size : UINT32_MAX);
    add_row(rows, VECTOR_PARTITION, number, NULL, payload, sizeof payload);
}

void vector_rows_add_centroid(struct vector_rows *rows, const struct ann_space *space,
                              uint32_t number, const float *centroid)
{
    add_row(rows, VECTOR_CENTROID, number, NULL, centroid, space->width * sizeof *centroid);
}

void vector_rows_add_entry(struct vector_rows *rows, const struct ann_space *space,
                           uint32_t partition, const float *centroid,
                           const struct bytes_view *row_key, const float *point)
{
    struct arena *arena = rows->keys.arena;
    uint32_t size = (uint32_t)ann_code_bytes(space, point);
    uint8_t *code = arena_alloc(arena, size);
    ann_code_encode(space, point, centroid, code);
    item_list_push(&rows->keys, vector_layout_key(VECTOR_ENTRY, partition, row_key, arena));
    item_list_push(&rows->payloads, view_of(code, size));
}

void vector_rows_add_locator(struct vector_rows *rows, uint32_t partition,
                             const struct bytes_view *row_key)
{
    uint8_t payload[sizeof partition];
    store_le32(payload, partition);
    add_row(rows, VECTOR_LOCATOR, 0, row_key, payload, sizeof payload);
}

struct kv_write vector_rows_slice(const struct vector_rows *rows, const struct kv_schema *schema,
                                  uint32_t first)
{
    uint32_t count = rows->keys.n - first < BATCH_ROWS ? rows->keys.n - first : BATCH_ROWS;
    struct vec *column = NULL;
    if (rows->payloads.n) {
        column = arena_new(rows->keys.arena, struct vec);
        vec_alloc(column, PHYS_BYTES, count, rows->keys.arena);
        memcpy(column->data, rows->payloads.items + first, count * sizeof(struct bytes_view));
    }
    return (struct kv_write){.schema = schema,
                             .op = column ? KV_PUT : KV_DELETE,
                             .n_rows = count,
                             .keys = rows->keys.items + first,
                             .columns = column,
                             .read_ts = HLC_MAX};
}

int vector_rows_write(const struct vector_rows *rows, const struct vector_index *index,
                      enum kv_wait wait, bool is_bulk, struct err *err)
{
    uint8_t results[BATCH_ROWS];
    for (uint32_t first = 0; first < rows->keys.n; first += BATCH_ROWS) {
        struct kv_write write = vector_rows_slice(rows, index->schema, first);
        write.wait = (uint8_t)wait;
        if (is_bulk ? kv_bulk_write(index->task, index->txn, &write, results, err)
                    : kv_write(index->task, index->txn, &write, results, err))
            return err->code;
    }
    return 0;
}
