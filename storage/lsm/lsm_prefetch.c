/* lsm_prefetch.c: finds the blocks, pages and long values that the next lookups will need. */
#include "storage/lsm/lsm_prefetch.h"

#include "storage/lsm/lsm_scan_int.h"
#include "storage/lsm/lsm_scan_pause.h"
#include "storage/sst/sst_index.h"

/* Loads the `wanted` values of a row that are stored outside its block. */
static int fetch_values(struct task *task, const struct lsm_found *at, sst_columns wanted,
                        sst_columns unread, struct sst_reads *reads, struct err *err)
{
    const struct sst_block *b = at->block;
    if (!b || sst_block_is_deleted(b, at->row))
        return 0;
    struct sst_value_reader reader = {.reads = reads};
    struct arena arena;
    struct datum value;
    int code = 0;
    arena_init(&arena, NULL);
    for (const struct enc_chunk *c = b->cols; code == 0 && c < b->cols + b->n_cols; c++) {
        if (!(wanted & sst_column_bit(c->column_id)) || !(c->in_pages || enc_is_blob(c, at->row)))
            continue;
        /* All paged values of a row are in one page. */
        if (enc_is_blob(c, at->row) ? unread & sst_column_bit(c->column_id) : reader.page != NULL)
            continue;
        code = sst_file_value(task, &reader, at->file->sst, b, c, at->row, &arena, &value, err);
        arena_reset(&arena);
    }
    arena_done(&arena);
    sst_value_reader_done(&reader);
    return code;
}

/* ---- the keys of a write ---- */

struct key_list {
    const struct lsm_prefetch_key *keys;
    sst_columns wanted;
};

static int fetch_key(struct task *task, void *arg, uint32_t item, struct sst_reads *reads,
                     struct err *err)
{
    const struct key_list *list = arg;
    const struct lsm_prefetch_key *k = &list->keys[item];
    struct lsm_found found;
    int code =
        lsm_find(task, k->snapshot, k->key, k->key_len, HLC_MAX, list->wanted, reads, &found, err);
    if (code == 0)
        code = fetch_values(task, &found, list->wanted, SST_ALL_COLUMNS, reads, err);
    lsm_found_done(&found);
    return code;
}

uint32_t lsm_prefetch_keys(struct task *task, const struct lsm_prefetch_key *keys, uint32_t count,
                           bool with_rows)
{
    struct key_list list = {keys, with_rows ? SST_ALL_COLUMNS : 0};
    return count
               ? sst_prefetch_run(task, keys->snapshot->node->store, count, fetch_key, &list, NULL)
               : 0;
}

/* ---- the spans of scans ---- */

/* Returns false if a value within the row's block fails a test of the scan. */
static bool may_match(const struct lsm_scan *scan, const struct lsm_found *at)
{
    for (uint16_t i = 0; i < scan->spec.n_tests; i++) {
        const struct enc_chunk *c = sst_block_column(at->block, scan->test_columns[i].id);
        if (!c || c->in_pages || enc_is_blob(c, at->row))
            continue;
        struct datum value = enc_get(c, at->row);
        if (!enc_test_match(&scan->tests[i], &value))
            return false;
    }
    return true;
}

/* Loads the block of a run in which the scan will search for the bound of a range. */
static int fetch_bound(struct task *task, const struct lsm_scan *scan, const struct lsm_run *run,
                       const struct kv_span *span, struct sst_reads *reads, struct err *err)
{
    const uint8_t *key = scan->spec.reverse ? span->end : span->start;
    uint32_t len = scan->spec.reverse ? span->end_len : span->start_len;
    struct lsm_file *file = len ? lsm_run_find_file(run, key, len) : NULL;
    struct sst_index *index = NULL;
    struct sst_block *block = NULL;
    int code = file ? sst_file_index_for(task, file->sst, key, len, reads, &index, err) : 0;
    if (code || !file)
        return code;
    uint32_t at = sst_index_seek(index, key, len);
    if (at < index->n_blocks) {
        struct sst_index_entry e = sst_index_get(index, at);
        if (key_compare(e.first_key, e.first_len, key, len) < 0)
            code = sst_file_block(task, file->sst, &e, scan->wanted, 0, reads, &block, err);
    }
    if (block)
        sst_cached_unref(&block->cached);
    sst_cached_unref(&index->cached);
    return code;
}

/* For a single key, this also loads the `values` of its row. */
static int fetch_span(struct task *task, const struct lsm_scan *scan, uint32_t number,
                      sst_columns values, struct sst_reads *reads, struct err *err)
{
    const struct kv_span *span = &scan->spec.spans[number];
    const struct lsm_version *version = scan->snapshot->version;
    struct lsm_found found;
    int code = 0;
    if (!scan->points) {
        for (size_t r = 0; r < version->n_runs; r++) {
            int result = fetch_bound(task, scan, &version->runs[r], span, reads, err);
            code = result ? result : code;
        }
        return code;
    }
    code = lsm_find(task, scan->snapshot, span->start, span->start_len, scan->spec.ts, scan->wanted,
                    reads, &found, err);
    if (code == 0 && values && found.block && may_match(scan, &found))
        code = fetch_values(task, &found, values, scan->spec.unread_columns, reads, err);
    lsm_found_done(&found);
    return code;
}

/* Maps the position of a span in the scan's order to its number, or the other way. */
static uint32_t in_scan_order(const struct lsm_scan *scan, uint32_t at)
{
    return scan->spec.reverse && !scan->points ? scan->spec.n_spans - 1 - at : at;
}

/* Values that are only returned are left to scan_prefetch_values. The cache might evict them before
 * the batch is complete. */
static int fetch_next_span(struct task *task, void *arg, uint32_t item, struct sst_reads *reads,
                           struct err *err)
{
    const struct lsm_scan *scan = arg;
    return fetch_span(task, scan, in_scan_order(scan, scan->prefetched_spans + item),
                      scan->spec.n_tests ? scan->whole : 0, reads, err);
}

void scan_prefetch_spans(struct task *task, struct lsm_scan *scan, uint32_t rows_max)
{
    scan->answered_waits = scan->reads.waits;
    if (scan->span_at >= scan->spec.n_spans)
        return;
    uint32_t next = in_scan_order(scan, scan->span_at) + scan->in_span;
    uint32_t left = scan->spec.n_spans - next;
    if (next < scan->prefetched_spans)
        return;
    scan->prefetched_spans = next;
    next += sst_prefetch_run(task, scan->snapshot->node->store, left < rows_max ? left : rows_max,
                             fetch_next_span, scan, &scan->reads);
    scan->prefetched_spans = next;
}

bool lsm_scan_has_waited(const struct lsm_scan *scan)
{
    return scan && scan->reads.waits;
}

struct span_list {
    struct lsm_scan *const *scans;
    struct {
        uint32_t scan, span;
    } items[SST_PREFETCH_ITEMS_MAX];
};

static int fetch_listed_span(struct task *task, void *arg, uint32_t item, struct sst_reads *reads,
                             struct err *err)
{
    const struct span_list *list = arg;
    const struct lsm_scan *scan = list->scans[list->items[item].scan];
    return fetch_span(task, scan, list->items[item].span, scan->wanted, reads, err);
}

uint32_t lsm_prefetch_scans(struct task *task, struct lsm_scan *const *scans, uint32_t count)
{
    struct span_list list = {.scans = scans};
    struct lsm_scan *first = NULL;
    uint32_t n = 0;
    for (uint32_t i = 0; i < count; i++) {
        if (!scans[i] || scan_has_ended(scans[i]))
            continue;
        scan_resume(scans[i]);
        for (uint32_t k = 0; k < scans[i]->spec.n_spans && n < SST_PREFETCH_ITEMS_MAX; k++) {
            first = first ? first : scans[i];
            list.items[n].scan = i;
            list.items[n++].span = in_scan_order(scans[i], k);
        }
    }
    if (!first)
        return count;
    n = sst_prefetch_run(task, first->snapshot->node->store, n, fetch_listed_span, &list,
                         &first->reads);
    for (uint32_t i = 0; i < count; i++)
        lsm_scan_pause(scans[i]);
    return list.items[n - 1].scan + 1;
}

/* ---- the rows of a batch ---- */

struct row_list {
    const struct scan_row *rows;
    sst_columns wanted, unread;
};

static int fetch_row(struct task *task, void *arg, uint32_t item, struct sst_reads *reads,
                     struct err *err)
{
    const struct row_list *list = arg;
    const struct scan_row *row = &list->rows[item];
    struct lsm_found at = {.block = row->block, .row = row->row, .file = row->file};
    return fetch_values(task, &at, list->wanted, list->unread, reads, err);
}

void scan_prefetch_values(struct task *task, struct lsm_scan *scan, uint32_t next,
                          sst_columns wanted, uint32_t *covered)
{
    struct row_list list = {scan->pending + next, wanted, scan->spec.unread_columns};
    scan->answered_waits = scan->reads.waits;
    if (next >= *covered && next < scan->n_pending)
        *covered = next + sst_prefetch_run(task, scan->snapshot->node->store,
                                           scan->n_pending - next, fetch_row, &list, &scan->reads);
}
