/* vector_step.c: moves entries and removes partitions without waiting for writers. */
#include "extensions/vector/index/vector_step.h"

#include "base/runtime/compute.h"

static int lock_header(struct vector_step *step, struct err *err)
{
    struct bytes_view key = vector_layout_key(VECTOR_HEADER, 0, NULL, step->arena);
    struct kv_lock_request request = {
        .read = &step->read, .mode = KV_LOCK_UPDATE, .without_row = true};
    uint8_t result;
    return vector_layout_lock(&step->index, request, &(struct item_list){.items = &key, .n = 1},
                              &result, NULL, err);
}

int vector_step_run(struct vector_step *step, bool writes, vector_step_fn *fn, void *arg,
                    struct err *err)
{
    const struct vector_index *index = &step->index;
    uint8_t mode = writes ? KV_ROW_EXCLUSIVE : KV_ACCESS_SHARE;
    if (kv_stmt_begin(index->task, index->txn, &index->schema, 1, &mode, &step->read, err) ||
        (writes && lock_header(step, err)) ||
        vector_layout_read_latest(index, step->owner->table, &step->read, err) ||
        vector_directory_get(index, &step->read, &step->directory, err))
        return err->code;
    step->scratch = arena_alloc(step->arena, index->space.width);
    step->locators = step->entries = vector_rows_make(step->arena);
    step->old_keys = (struct item_list){.arena = step->arena};
    bool computes = compute_open(index->task);
    int rc = fn(step, arg, err);
    compute_close(index->task, computes);
    vector_directory_unref(step->directory);
    return rc;
}

/* ---- moving entries ---- */

void vector_step_plan_move(struct vector_step *step, const struct bytes_view *row_key,
                           const float *point, uint32_t from, uint32_t position)
{
    const struct vector_directory *d = step->directory;
    uint32_t to = d->partitions[position].number;
    vector_rows_add_locator(&step->locators, to, row_key);
    vector_rows_add_entry(&step->entries, &d->space, to, vector_directory_centroid(d, position),
                          row_key, point);
    item_list_push(&step->old_keys,
                   from == VECTOR_NO_PARTITION
                       ? view_of("", 0)
                       : vector_layout_key(VECTOR_ENTRY, from, row_key, step->arena));
}

static void keep_moves(struct vector_step *step, const uint8_t *results)
{
    struct item_list *lists[] = {&step->locators.keys, &step->locators.payloads,
                                 &step->entries.keys,  &step->entries.payloads,
                                 &step->old_keys,      NULL};
    for (struct item_list **list = lists; *list; list++) {
        uint32_t kept = 0;
        for (uint32_t i = 0; i < (*list)->n; i++)
            if (results[i] == KV_ROW_OK)
                (*list)->items[kept++] = (*list)->items[i];
        (*list)->n = kept;
    }
}

int vector_step_move(struct vector_step *step, struct err *err)
{
    const struct vector_index *index = &step->index;
    struct vector_rows gone = vector_rows_make(step->arena);
    uint8_t results[BATCH_ROWS] = {0};
    if (!step->old_keys.n)
        return 0;
    struct kv_write write = vector_rows_slice(&step->locators, index->schema, 0);
    write.wait = KV_SKIP_LOCKED;
    write.read_ts = step->read.read_ts;
    if (bug_if(step->old_keys.n > BATCH_ROWS, err) ||
        kv_write_unchanged(index->task, index->txn, &write, results, err))
        return err->code;
    for (uint32_t i = 0; i < write.n_rows; i++)
        step->skipped_count += results[i] == KV_ROW_SKIPPED;
    keep_moves(step, results);
    step->moved_count = step->old_keys.n;
    for (uint32_t i = 0; i < step->old_keys.n; i++)
        if (step->old_keys.items[i].len)
            item_list_push(&gone.keys, step->old_keys.items[i]);
    if (vector_rows_write(&gone, index, KV_NOWAIT, false, err))
        return err->code;
    return vector_rows_write(&step->entries, index, KV_NOWAIT, false, err);
}

int vector_step_fill(struct vector_step *step, struct err *err)
{
    uint32_t count = step->old_keys.n, *partitions = arena_array(step->arena, uint32_t, count + 1);
    uint8_t *results = arena_array(step->arena, uint8_t, count + 1);
    if (vector_layout_locate(&step->index, &step->read, &step->locators.keys, partitions, err))
        return err->code;
    for (uint32_t i = 0; i < count; i++)
        results[i] = partitions[i] == VECTOR_NO_PARTITION ? KV_ROW_OK : KV_ROW_EXISTS;
    keep_moves(step, results);
    return vector_step_move(step, err);
}

int vector_step_find_end(struct vector_step *step, uint16_t shard, struct buf *end, struct err *err)
{
    const struct vector_index *index = &step->index;
    struct kv_scan_spec spec = {.schema = step->owner->table,
                                .with_key = true,
                                .ordered = true,
                                .reverse = true,
                                .limit_hint = 1,
                                .shards = &shard,
                                .n_shards = 1};
    struct kv_scan *scan;
    struct batch *last = NULL;
    if (kv_scan_open(index->task, index->kv, index->txn, &step->read, &spec, &scan, err))
        return err->code;
    int rc = kv_scan_next(index->task, scan, 1, &last, err);
    if (!rc && last) {
        vec_flatten(&last->cols[0], last->sel, last->n_sel, last->arena);
        const struct bytes_view *key =
            (const struct bytes_view *)last->cols[0].data + batch_row(last, 0);
        buf_put(end, view_data(key), key->len);
        buf_put_u8(end, 0);
        batch_destroy(last);
    }
    kv_scan_close(index->task, scan);
    return rc;
}

/* ---- removing partitions ---- */

int vector_step_remove_retired(struct vector_step *step, struct err *err)
{
    const struct vector_index *index = &step->index;
    const struct vector_directory *d = step->directory;
    const struct vector_partition *retired = d->partitions + d->active_count;
    struct vector_rows gone = vector_rows_make(step->arena), changed = gone;
    struct item_list keys = {.arena = step->arena};
    struct kv_lock_request request = {
        .read = &step->read, .mode = KV_LOCK_UPDATE, .wait = KV_SKIP_LOCKED};
    uint8_t results[BATCH_ROWS];
    struct kv_read latest;
    uint32_t retired_count = d->active_count ? d->count - 1 - d->active_count : 0;
    for (uint32_t i = 0; i < retired_count && i < BATCH_ROWS; i++)
        item_list_push(&keys,
                       vector_layout_key(VECTOR_PARTITION, retired[i].number, NULL, step->arena));
    if (vector_layout_lock(index, request, &keys, results, NULL, err) ||
        vector_layout_read_latest(index, NULL, &latest, err))
        return err->code;
    for (uint32_t i = 0; i < keys.n; i++) {
        uint64_t count = 1;
        if (results[i] == KV_ROW_OK &&
            vector_layout_count(index, &latest, retired[i].number, &count, err))
            return err->code;
        if (count)
            continue;
        if (retired[i].number == VECTOR_INITIAL) {
            vector_rows_add_partition(&changed, VECTOR_INITIAL, VECTOR_CLOSED, 0);
        } else {
            item_list_push(&gone.keys, keys.items[i]);
            item_list_push(&gone.keys, vector_layout_key(VECTOR_CENTROID, retired[i].number, NULL,
                                                         step->arena));
        }
    }
    if (gone.keys.n || changed.keys.n)
        vector_rows_add_header(&changed, index->task, d->next_number);
    if (vector_rows_write(&gone, index, KV_NOWAIT, false, err))
        return err->code;
    return vector_rows_write(&changed, index, KV_NOWAIT, false, err);
}
