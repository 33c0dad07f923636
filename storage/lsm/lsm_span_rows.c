/* lsm_span_rows.c: reads the parts of files that lie within key spans. */
#include "storage/lsm/lsm_span_rows.h"

#include "storage/lsm/lsm_merge.h"

void lsm_span_rows_select_files(struct lsm_spans spans, struct lsm_snapshot *snapshot)
{
    size_t count;
    const struct manifest_file *files = lsm_snapshot_files(snapshot, &count);
    snapshot->n_listed = 0;
    for (size_t i = 0; i < count; i++)
        if (lsm_spans_find_overlapping(spans, &files[i]).count)
            snapshot->listed[snapshot->n_listed++] = files[i];
}

/* ---- counting ---- */

static uint32_t seek_in_block(const struct sst_block *block, const uint8_t *key, size_t key_len)
{
    struct arena arena;
    struct sst_probe probe;
    struct buf scratch = {0};
    arena_init(&arena, NULL);
    sst_probe_init(&probe, block->keys, key, key_len, &arena);
    uint32_t row = sst_block_seek(block, 0, &probe, &scratch);
    buf_done(&scratch);
    arena_done(&arena);
    return row;
}

static int count_rows_below(struct task *task, const struct lsm_file *file, const uint8_t *key,
                            size_t key_len, uint64_t *row_count, struct err *err)
{
    const struct manifest_file *meta = &file->meta;
    bool is_after = key_compare(key, key_len, meta->max_key, meta->max_key_len) > 0;
    *row_count = is_after ? meta->row_count : 0;
    if (is_after || key_compare(key, key_len, meta->min_key, meta->min_key_len) <= 0)
        return 0;

    struct sst_index *index;
    if (sst_file_index(task, file->sst, NULL, &index, err))
        return err->code;
    uint32_t position = sst_index_seek(index, key, key_len);
    for (uint32_t i = 0; i < position; i++)
        *row_count += sst_index_get(index, i).rows;
    task_tick(task, position);

    struct sst_index_entry entry = sst_index_get(index, position);
    struct sst_block *block;
    int code = sst_file_block(task, file->sst, &entry, 0, 0, NULL, &block, err);
    if (!code) {
        *row_count += seek_in_block(block, key, key_len);
        sst_cached_unref(&block->cached);
    }
    sst_cached_unref(&index->cached);
    return code;
}

int lsm_span_rows_count(struct task *task, struct lsm_spans spans, const struct lsm_file *file,
                        uint64_t *row_count, struct err *err)
{
    uint64_t total = 0;
    spans = lsm_spans_find_overlapping(spans, &file->meta);
    for (uint32_t i = 0; i < spans.count;) {
        struct kv_span span = lsm_spans_take_touching(spans, &i);
        uint64_t first, end = file->meta.row_count;
        if (count_rows_below(task, file, span.start, span.start_len, &first, err) ||
            (span.end && count_rows_below(task, file, span.end, span.end_len, &end, err)))
            return err->code;
        total += end - first;
    }
    *row_count = total;
    return 0;
}

int lsm_span_rows_find(struct task *task, struct lsm_spans spans, const struct lsm_file *file,
                       bool *is_found, struct err *err)
{
    uint64_t row_count = 0;
    spans = lsm_spans_find_overlapping(spans, &file->meta);
    for (uint32_t i = 0; i < spans.count && !row_count;) {
        struct kv_span span = lsm_spans_take_touching(spans, &i);
        if (lsm_span_rows_count(task, (struct lsm_spans){&span, 1}, file, &row_count, err))
            return err->code;
    }
    *is_found = row_count > 0;
    return 0;
}

bool lsm_span_rows_need_flush(struct lsm_spans spans, const struct lsm *lsm)
{
    for (size_t m = 0; m <= lsm->n_frozen; m++) {
        const struct memtable *memtable = m ? lsm->frozen[m - 1] : lsm->mem;
        for (uint32_t i = 0; i < spans.count; i++) {
            const struct kv_span *span = &spans.items[i];
            const struct mem_node *first =
                memtable_seek(memtable, span->start, span->start_len, HLC_MAX);
            if (first && lsm_spans_contain(spans, mem_node_key(first), first->key_len))
                return true;
        }
    }
    return false;
}

/* ---- copying ---- */

struct copy {
    struct lsm_spans spans;
    struct lsm_merge merge;
    struct lsm_out *out;
    uint64_t row_count, hash; /* Of the rows that were passed to `out`. */
    bool has_ended;
    struct err *err;
    int code;
};

static int finish_copy(struct task *task, struct copy *copy, struct err *err)
{
    copy->has_ended = true;
    if (lsm_out_finish(task, copy->out, err))
        return err->code;
    if (copy->row_count == copy->out->rows && copy->hash == copy->out->hash)
        return 0;
    return err_set(err, ERR_DATA_CORRUPTED,
                   "rewriting a file of physical table %llu lost or changed rows",
                   (unsigned long long)copy->out->schema->id);
}

static int copy_next_row(struct task *task, struct copy *copy, struct err *err)
{
    struct sst_row row;
    bool is_found;
    if (lsm_merge_next(task, &copy->merge, &is_found, &row, err))
        return err->code;

    uint32_t end = 2 * copy->spans.count;
    uint32_t place = is_found ? lsm_spans_locate(copy->spans, row.key, row.key_len) : end;
    if (place == end)
        return finish_copy(task, copy, err);
    if (place % 2 == 0)
        return 0;

    copy->row_count++;
    copy->hash += copy->merge.hash_last;
    return lsm_out_add(task, copy->out, &row, err);
}

static void copy_slice(struct task *task, void *arg)
{
    enum { SLICE_ROWS = 16384 };
    struct copy *copy = arg;
    for (uint32_t i = 0; i < SLICE_ROWS && !copy->code && !copy->has_ended; i++)
        copy->code = copy_next_row(task, copy, copy->err);
}

int lsm_span_rows_copy(struct task *task, struct lsm_spans spans, struct lsm_file *file,
                       struct lsm *lsm, struct lsm_out *out, struct err *err)
{
    enum { LARGE_SHARE = 2 }; /* A file with this share of a full memtable gets large blocks. */
    const struct manifest_file *meta = &file->meta;
    bool is_large =
        !meta->run || meta->raw_bytes >= lsm->node->config.memtable_bytes_one / LARGE_SHARE;
    struct lsm_schema *schema = lsm_schema_ref(lsm->schema);
    lsm_out_init(out, lsm->node, schema->schema, is_large, meta->run);
    out->is_compared = true;
    out->tablets = lsm_spans_find_overlapping(spans, meta);

    struct copy copy = {.spans = out->tablets, .out = out, .err = err};
    lsm_merge_init(&copy.merge, schema->schema, 1);
    lsm_merge_add(&copy.merge, &file, 1);
    copy.merge.horizon = atomic_load(&lsm->horizon);

    while (!copy.code && !copy.has_ended) {
        job_run(task, copy_slice, &copy);
        if (lsm->closing || atomic_load(&lsm->dropped))
            copy.code = err_set(err, ERR_UNDEFINED_OBJECT, "the tablet was dropped concurrently");
    }
    if (copy.code)
        lsm_out_abort(task, out);
    for (size_t i = 0; i < out->n_files; i++)
        atomic_fetch_add(&lsm->node->compacted_out, out->files[i].size_bytes);

    lsm_merge_done(&copy.merge);
    lsm_schema_unref(schema);
    return copy.code;
}
