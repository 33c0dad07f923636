/* vector_write.c: maintains a vector index for INSERT, UPDATE and DELETE. */
#include "extensions/vector/index/vector_write.h"

#include <assert.h>

#include "base/config/optimization.h"
#include "base/hashmap.h"
#include "base/runtime/compute.h"
#include "extensions/vector/index/vector_directory.h"
#include "storage/kv_key_lock.h"
#include "storage/kv_lock_order.h"

/* ---- inserting ---- */

struct inserting {
    const struct vector_write *write;
    struct arena *arena;
    struct vector_directory *directory;
    bool is_shared;
    uint32_t *pending, pending_count; /* The rows that have no partition yet. */
    struct vector_rows rows;
};

static int read_directory(struct inserting *in, struct err *err)
{
    const struct vector_index *index = &in->write->index;
    struct kv_read read;
    vector_directory_unref(in->directory);
    in->directory = NULL;
    if (vector_layout_read_latest(index, NULL, &read, err))
        return err->code;
    return vector_directory_get(index, &read, &in->directory, err);
}

/* Locks the partitions with these keys. The result for a partition that may take entries is
 * KV_ROW_OK, which means that its row is no newer than the directory (Q1) or the snapshot (Q2). */
static int pin_partitions(struct inserting *in, const struct item_list *keys, uint8_t *results,
                          struct err *err)
{
    const struct vector_index *index = &in->write->index;
    const struct kv_read *statement = in->write->statement;
    struct kv_read read = {.read_ts = vector_directory_seen_at(in->directory)};
    if (statement->isolation != KV_READ_COMMITTED && statement->read_ts < read.read_ts)
        read.read_ts = statement->read_ts;
    struct kv_lock_request request = {.read = &read, .mode = KV_LOCK_KEY_SHARE};
    if (in->directory->active_count)
        return vector_layout_lock(index, request, keys, results, NULL, err);
    /* The initial partition is open while it has no row. */
    request.without_row = true;
    if (vector_layout_lock(index, request, keys, results, NULL, err))
        return err->code;
    request.without_row = false;
    if (vector_layout_lock(index, request, keys, results, NULL, err))
        return err->code;
    results[0] = results[0] == KV_ROW_GONE ? KV_ROW_OK : KV_ROW_CHANGED;
    return 0;
}

static const float *point_of(const struct inserting *in, uint32_t row)
{
    return in->write->points + (size_t)row * in->write->index.space.stride;
}

static void place_row(struct inserting *in, uint32_t row, uint32_t position)
{
    const struct vector_directory *d = in->directory;
    const struct bytes_view *row_key = &in->write->row_keys.items[row];
    uint32_t number = d->partitions[position].number;
    vector_rows_add_locator(&in->rows, number, row_key);
    vector_rows_add_entry(&in->rows, &d->space, number, vector_directory_centroid(d, position),
                          row_key, point_of(in, row));
    compute_tick(d->space.width / 32);
}

/* Places the pending rows whose nearest partitions can be pinned. */
static int place_pending(struct inserting *in, struct err *err)
{
    uint32_t count = in->pending_count, *positions = arena_array(in->arena, uint32_t, count);
    uint8_t *results = arena_array(in->arena, uint8_t, count);
    void *scratch = arena_alloc(in->arena, in->directory->space.width);
    struct item_list keys = {.arena = in->arena};
    struct intmap result_of;
    intmap_init(&result_of);
    for (uint32_t i = 0; i < count; i++) {
        positions[i] = vector_directory_route(in->directory, point_of(in, in->pending[i]), scratch);
        uint32_t number = in->directory->partitions[positions[i]].number;
        if (intmap_get(&result_of, number))
            continue;
        intmap_put(&result_of, number, &results[keys.n]);
        item_list_push(&keys, vector_layout_key(VECTOR_PARTITION, number, NULL, in->arena));
    }
    int rc = in->is_shared ? pin_partitions(in, &keys, results, err) : 0;
    in->pending_count = 0;
    for (uint32_t i = 0; !rc && i < count; i++) {
        const uint8_t *result =
            intmap_get(&result_of, in->directory->partitions[positions[i]].number);
        if (*result == KV_ROW_OK)
            place_row(in, in->pending[i], positions[i]);
        else
            in->pending[in->pending_count++] = in->pending[i];
    }
    intmap_done(&result_of);
    return rc;
}

static int insert_rows(struct inserting *in, struct err *err)
{
    const struct vector_write *write = in->write;
    int64_t attempt = 0;
    do {
        int rc = attempt || !in->directory ? read_directory(in, err) : 0;
        assert(rc || in->directory);
        if (rc || place_pending(in, err))
            return err->code;
    } while (in->pending_count && ++attempt < OPTIMIZATION(vector_insert_attempts));
    for (uint32_t i = 0; i < in->pending_count; i++)
        place_row(in, in->pending[i], in->directory->count - 1);
    return vector_rows_write(&in->rows, &write->index, KV_WAIT, write->is_bulk, err);
}

int vector_write_insert(const struct vector_write *write, struct err *err)
{
    const struct vector_index *index = &write->index;
    struct arena *arena = write->row_keys.arena;
    struct inserting in = {.write = write,
                           .arena = arena,
                           .is_shared = kv_may_have_other_writers(index->txn, index->schema),
                           .pending = arena_array(arena, uint32_t, write->row_keys.n + 1),
                           .rows = vector_rows_make(arena)};
    for (; in.pending_count < write->row_keys.n; in.pending_count++)
        in.pending[in.pending_count] = in.pending_count;
    in.directory = in.is_shared ? vector_directory_peek(index) : NULL;
    uint64_t timeout_ns = kv_exchange_lock_timeout(index->txn, 0);
    int rc = in.pending_count ? insert_rows(&in, err) : 0;
    kv_exchange_lock_timeout(index->txn, timeout_ns);
    vector_directory_unref(in.directory);
    return rc;
}

/* ---- removing ---- */

/* Locks the locators and reads their newest versions (Q3). Every committed version is newer than
 * the request's timestamp, so the response has it. The transaction's own versions need a scan. */
static int lock_locators(const struct vector_write *write, const struct item_list *locators,
                         uint32_t *partitions, struct err *err)
{
    const struct vector_index *index = &write->index;
    uint8_t *results = arena_alloc(locators->arena, locators->n);
    struct kv_read read = {.read_ts = 1};
    struct kv_lock_request request = {.read = &read, .mode = KV_LOCK_UPDATE, .without_row = true};
    struct batch *changed = NULL;
    bool needs_scan = false;
    if (write->is_invalid && vector_layout_lock(index, request, locators, results, NULL, err))
        return err->code;
    request.without_row = false;
    if (vector_layout_lock(index, request, locators, results, &changed, err))
        return err->code;
    for (uint32_t i = 0; i < locators->n; i++) {
        struct datum payload = changed ? vec_datum(&changed->cols[0], i) : datum_null(PHYS_BYTES);
        partitions[i] = VECTOR_NO_PARTITION;
        bool is_known =
            !payload.null && vector_layout_decode_locator(&payload.u.bytes, &partitions[i]);
        needs_scan |= !is_known && results[i] != KV_ROW_GONE;
    }
    batch_destroy(changed);
    if (!needs_scan)
        return 0;
    if (vector_layout_read_latest(index, NULL, &read, err))
        return err->code;
    return vector_layout_locate(index, &read, locators, partitions, err);
}

static int remove_rows(const struct vector_write *write, struct err *err)
{
    const struct item_list *row_keys = &write->row_keys;
    struct arena *arena = row_keys->arena;
    struct item_list locators = {.arena = arena};
    struct vector_rows gone = vector_rows_make(arena);
    uint32_t *partitions = arena_array(arena, uint32_t, row_keys->n);
    for (uint32_t i = 0; i < row_keys->n; i++)
        item_list_push(&locators, vector_layout_key(VECTOR_LOCATOR, 0, &row_keys->items[i], arena));
    if (lock_locators(write, &locators, partitions, err))
        return err->code;
    for (uint32_t i = 0; i < locators.n; i++) {
        bool has_entry = partitions[i] != VECTOR_NO_PARTITION;
        if (has_entry || write->is_invalid)
            item_list_push(&gone.keys, locators.items[i]);
        if (has_entry)
            item_list_push(&gone.keys, vector_layout_key(VECTOR_ENTRY, partitions[i],
                                                         &row_keys->items[i], arena));
    }
    return vector_rows_write(&gone, &write->index, KV_WAIT, false, err);
}

int vector_write_remove(const struct vector_write *write, struct err *err)
{
    uint64_t timeout_ns = kv_exchange_lock_timeout(write->index.txn, 0);
    int rc = write->row_keys.n ? remove_rows(write, err) : 0;
    kv_exchange_lock_timeout(write->index.txn, timeout_ns);
    return rc;
}
