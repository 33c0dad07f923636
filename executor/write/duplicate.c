/* duplicate.c: waits for the writer of a row that has the same secondary unique key. */
#include "executor/write/duplicate.h"

#include <string.h>

#include "storage/kv_key_lock.h"

bool duplicate_may_be_open(const struct target *t, uint32_t index)
{
    const struct target_index *searched = &t->indexes[index];
    return index && searched->plan->unique && !searched->exclusion &&
           kv_may_have_other_writers(t->x->env.txn, searched->schema);
}

/* Describes a scan that returns the columns of the table's key from the picked rows' entries. */
static int describe_scan(struct target *t, uint32_t index, struct batch *rows, const bool *pick,
                         struct kv_scan_spec *spec, struct err *err)
{
    const struct target_index *table = &t->indexes[0];
    struct bytes_view *keys = arena_array(rows->arena, struct bytes_view, rows->n_rows);
    struct kv_span *spans = arena_array(rows->arena, struct kv_span, rows->n_rows);
    uint32_t *ids = arena_array(rows->arena, uint32_t, table->plan->key.n);
    if (!t->ids)
        t->ids = target_ids(t);
    for (uint32_t k = 0; k < table->plan->key.n; k++)
        ids[k] = t->ids[table->parts[k]->column];
    *spec = (struct kv_scan_spec){.schema = t->indexes[index].schema,
                                  .column_ids = ids,
                                  .n_columns = (uint16_t)table->plan->key.n,
                                  .spans = spans,
                                  .with_span = true};
    int rc = target_keys(t, index, rows, pick, keys, rows->arena, err);
    for (uint32_t i = 0; i < rows->n_rows && !rc; i++)
        if (keys[i].len)
            spans[spec->n_spans++] = (struct kv_span){
                .start = view_data(&keys[i]), .start_len = keys[i].len, .point = true};
    return rc;
}

/* Stores the table key of each entry at the position of the entry's span. */
static int take_row_keys(const struct target_index *table, struct batch *entries,
                         struct bytes_view *row_keys, struct arena *arena, struct err *err)
{
    struct buf key = {0};
    int rc = 0;
    for (uint32_t c = 0; c < entries->n_cols; c++)
        vec_flatten(&entries->cols[c], entries->sel, entries->n_sel, entries->arena);
    for (uint32_t i = 0; i < batch_count(entries) && !rc; i++) {
        uint32_t row = batch_row(entries, i);
        buf_reset(&key);
        for (uint32_t k = 0; k < table->plan->key.n && !rc; k++) {
            struct datum value = vec_datum(&entries->cols[k], row);
            rc = key_put(&key, table->parts[k], &value, err);
        }
        if (!rc)
            row_keys[vec_datum(&entries->cols[table->plan->key.n], row).u.i32] =
                view_copy(arena, key.data, (uint32_t)key.len);
    }
    buf_done(&key);
    return rc;
}

static int read_row_keys(struct target *t, const struct kv_scan_spec *spec,
                         struct bytes_view *row_keys, struct arena *arena, struct err *err)
{
    const struct exec_env *env = &t->x->env;
    struct kv_read read;
    struct kv_scan *scan;
    struct batch *entries;
    if (kv_read_latest(env->task, env->txn, &spec->schema, 1, &read, err) ||
        kv_scan_open(env->task, env->kv, env->txn, &read, spec, &scan, err))
        return err->code;
    int rc = 0;
    while (!rc && !(rc = kv_scan_next(env->task, scan, BATCH_ROWS, &entries, err)) && entries) {
        rc = take_row_keys(&t->indexes[0], entries, row_keys, arena, err);
        batch_destroy(entries);
    }
    kv_scan_close(env->task, scan);
    return rc;
}

int duplicate_find_open(struct target *t, uint32_t index, struct batch *rows, const bool *pick,
                        struct duplicate *out, struct err *err)
{
    struct kv_scan_spec spec;
    *out = (struct duplicate){0};
    if (!memchr(pick, true, rows->n_rows) || !duplicate_may_be_open(t, index))
        return 0;
    struct bytes_view *row_keys = arena_array(rows->arena, struct bytes_view, rows->n_rows);
    if (describe_scan(t, index, rows, pick, &spec, err) ||
        (spec.n_spans && read_row_keys(t, &spec, row_keys, rows->arena, err)))
        return err->code;
    for (uint32_t i = 0; i < spec.n_spans; i++)
        out->is_open |= !row_keys[i].len;
    if (out->is_open)
        return 0;
    struct kv_key_list list = {.schema = t->indexes[0].schema,
                               .n_keys = spec.n_spans,
                               .keys = row_keys,
                               .results = arena_array(rows->arena, uint8_t, rows->n_rows)};
    if (kv_find_writers(t->x->env.task, t->x->env.txn, &list, rows->arena, err))
        return err->code;
    const uint8_t *written = memchr(list.results, KV_ROW_CHANGED, list.n_keys);
    if (written)
        *out = (struct duplicate){true, row_keys[written - list.results]};
    return 0;
}

int duplicate_wait(struct target *t, const struct duplicate *duplicate, struct err *err)
{
    const struct exec_env *env = &t->x->env;
    if (!duplicate->row_key.len)
        return 0;
    struct kv_read read = {.isolation = KV_READ_COMMITTED, .read_ts = HLC_MAX};
    struct kv_lock_request request = {.schema = t->indexes[0].schema,
                                      .read = &read,
                                      .mode = KV_LOCK_SHARE,
                                      .wait = KV_WAIT,
                                      .n_rows = 1,
                                      .keys = &duplicate->row_key};
    struct batch *changed = NULL;
    uint8_t result;
    uint32_t since = kv_savepoint(env->txn);
    int rc = kv_lock(env->task, env->txn, &request, &result, &changed, err);
    batch_destroy(changed);
    if (!rc)
        kv_unlock_since(env->task, env->txn, since);
    return rc;
}

static int retry_row(struct target *t, uint32_t index, struct batch *row, uint8_t *result,
                     struct err *err)
{
    struct duplicate duplicate;
    int rc = duplicate_find_open(t, index, row, &(bool){true}, &duplicate, err);
    if (rc || !duplicate.is_open)
        return rc;
    if (duplicate_wait(t, &duplicate, err))
        return err->code;
    return target_write(t, index, KV_INSERT, row, NULL, result, false, NULL, row->arena, err);
}

int duplicate_retry(struct target *t, uint32_t index, struct batch *rows, uint32_t count,
                    uint8_t *results, struct err *err)
{
    for (uint32_t i = 0; index && i < count; i++) {
        if (results[i] != KV_ROW_EXISTS)
            continue;
        struct batch *row = batch_slice(t->x, rows, i, 1);
        int rc = retry_row(t, index, row, &results[i], err);
        batch_destroy(row);
        if (rc || results[i] == KV_ROW_EXISTS)
            return rc;
    }
    return 0;
}
