#include <stdlib.h>

#include "base/mem.h"
#include "storage/lsm/lsm_scan_int.h"
#include "storage/sst/sst_index.h"

static void drop_block(struct scan_source *s)
{
    if (s->positions.cache)
        sst_positions_close(&s->positions);
    if (s->row_positions)
        sst_cached_unref(&s->row_positions->cached);
    if (s->block)
        sst_cached_unref(&s->block->cached);
    s->row_positions = NULL;
    s->block = NULL;
    sst_keys_forget(&s->keys);
    s->mask_ready = false;
}

static void drop_file(struct scan_source *s)
{
    drop_block(s);
    if (s->index)
        sst_cached_unref(&s->index->cached);
    if (s->zones)
        sst_cached_unref(&s->zones->cached);
    s->index = NULL;
    s->zones = NULL;
}

void scan_source_done(struct scan_source *s)
{
    drop_file(s);
    sst_keys_done(&s->keys);
    free(s->mask);
}

static uint32_t zone_of(const struct scan_source *s)
{
    return s->index->first_block + s->block_at;
}

static void set_mem_key(struct scan_source *s)
{
    s->ended = s->node == NULL;
    if (s->ended)
        return;
    s->key = mem_node_key(s->node);
    s->key_len = s->node->key_len;
}

static void set_row_key(struct scan_source *s)
{
    s->key = sst_keys_get(&s->keys, s->block, s->row);
    s->key_len = s->keys.width;
}

/* Opens the part of the file's index for `key` or, if that is NULL, the part with this number. */
static int open_file_index(struct task *task, struct lsm_scan *scan, struct scan_source *s,
                           const void *key, size_t len, uint32_t part, struct err *err)
{
    struct sst_file *f = s->run->files[s->file_at]->sst;
    if (s->index && s->index->part == (key ? sst_index_part_of(f, key, len) : part))
        return 0;
    drop_block(s);
    if (s->index)
        sst_cached_unref(&s->index->cached);
    s->index = NULL;
    int code = key ? sst_file_index_for(task, f, key, len, &scan->reads, &s->index, err)
                   : sst_file_index_part(task, f, part, &scan->reads, &s->index, err);
    if (code == 0 && scan->spec.n_tests && !s->zones)
        code = sst_file_zones(task, f, &scan->reads, &s->zones, err);
    return code;
}

/* If block_at is part of a version chain, this moves it to the chain's block for `ts`. A scan reads
 * only that block, so it meets each key in one block of a run. */
static void choose_in_chain(struct scan_source *s, hlc_time ts)
{
    struct sst_index_entry e = sst_index_get(s->index, s->block_at);
    if (e.flags & SST_FLAG_CHAIN)
        s->block_at = sst_index_seek_version(s->index, e.last_key, e.last_len, ts);
}

/* Reports an upper bound of the uncertain versions in the blocks of the chain before block_at. */
static void note_uncertain_chain(struct lsm_scan *scan, const struct scan_source *s,
                                 const struct sst_index_entry *e)
{
    hlc_time limit = scan->spec.uncertain_limit;
    uint32_t at = sst_index_seek_version(s->index, e->last_key, e->last_len, limit);
    if (at >= s->block_at)
        return;
    hlc_time newest = sst_index_get(s->index, at).max_ts;
    newest = newest < limit ? newest : limit;
    scan->uncertain = newest > scan->uncertain ? newest : scan->uncertain;
}

/* The cursor stands at an edge of block_at, which is not loaded: its key is known from the
 * index. */
static void stand_at_edge(struct lsm_scan *scan, struct scan_source *s)
{
    struct sst_index_entry e = sst_index_get(s->index, s->block_at);
    s->key = scan->spec.reverse ? e.last_key : e.first_key;
    s->key_len = scan->spec.reverse ? e.last_len : e.first_len;
    choose_in_chain(s, scan->spec.ts);
}

/* On to the next block in the scan's direction; across files. */
static int next_block(struct task *task, struct lsm_scan *scan, struct scan_source *s,
                      struct err *err)
{
    bool reverse = scan->spec.reverse;
    drop_block(s);
    choose_in_chain(s, reverse ? HLC_MAX : 0);
    if (reverse ? s->block_at > 0 : s->block_at + 1 < s->index->n_blocks) {
        s->block_at += reverse ? UINT32_MAX : 1;
        stand_at_edge(scan, s);
        return 0;
    }
    uint32_t part = reverse ? UINT32_MAX : 0;
    if (reverse ? s->index->part > 0 : s->index->has_next_part) {
        part = reverse ? s->index->part - 1 : s->index->part + 1;
    } else if (reverse ? s->file_at == 0 : s->file_at + 1 == s->run->n_files) {
        s->ended = true;
        return 0;
    } else {
        drop_file(s);
        s->file_at += reverse ? SIZE_MAX : 1;
    }
    int code = open_file_index(task, scan, s, NULL, 0, part, err);
    if (code)
        return code;
    s->block_at = reverse ? s->index->n_blocks - 1 : 0;
    stand_at_edge(scan, s);
    return 0;
}

int scan_source_skip_block(struct task *task, struct lsm_scan *scan, struct scan_source *s,
                           struct err *err)
{
    return next_block(task, scan, s, err);
}

int scan_source_load(struct task *task, struct lsm_scan *scan, struct scan_source *s,
                     struct err *err)
{
    if (s->block)
        return 0;
    struct sst_index_entry e = sst_index_get(s->index, s->block_at);
    int code = sst_file_block(task, s->run->files[s->file_at]->sst, &e, scan->wanted, scan->whole,
                              &scan->reads, &s->block, err);
    if (code)
        return code;
    if (e.flags & SST_FLAG_CHAIN)
        note_uncertain_chain(scan, s, &e);
    s->mask_ready = false;
    s->row = scan->spec.reverse ? sst_block_key_start(s->block, s->block->n_rows - 1) : 0;
    return 0;
}

int scan_source_load_whole(struct task *task, struct lsm_scan *scan, struct scan_source *s,
                           struct err *err)
{
    scan->whole = scan->wanted;
    if (!(s->block->cached.in_pages & scan->whole))
        return 0;
    struct sst_index_entry e = sst_index_get(s->index, s->block_at);
    struct sst_block *block = NULL;
    int code = sst_file_block(task, s->run->files[s->file_at]->sst, &e, scan->wanted, scan->whole,
                              &scan->reads, &block, err);
    if (code)
        return code;
    scan->reads.blocks--; /* It was counted when it was first loaded. */
    sst_cached_unref(&s->block->cached);
    s->block = block;
    return 0;
}

int scan_source_at(struct task *task, struct lsm_scan *scan, struct scan_source *s, int64_t row,
                   struct err *err)
{
    if (row < 0 || row >= s->block->n_rows)
        return next_block(task, scan, s, err);
    s->row = (uint32_t)row;
    set_row_key(s);
    return 0;
}

/* ---- seeking ---- */

/* First file whose last key is >= key, or (reverse) last file whose first key is < key.
 * n_files: none. */
static size_t seek_file(const struct lsm_run *run, const void *key, size_t len, bool reverse)
{
    size_t lo = 0, hi = run->n_files;
    while (lo < hi) {
        size_t mid = lo + (hi - lo) / 2;
        const struct manifest_file *f = &run->files[mid]->meta;
        bool before = reverse ? key_compare(f->min_key, f->min_key_len, key, len) < 0
                              : key_compare(f->max_key, f->max_key_len, key, len) < 0;
        if (before)
            lo = mid + 1;
        else
            hi = mid;
    }
    if (!reverse)
        return lo;
    return lo ? lo - 1 : run->n_files;
}

/* It lies behind the first key of the block in hand, and not behind the last. */
static bool holds_key(const struct scan_source *s, const void *key, size_t len)
{
    struct sst_index_entry e = sst_index_get(s->index, s->block_at);
    return key_compare(e.last_key, e.last_len, key, len) >= 0 &&
           key_compare(e.first_key, e.first_len, key, len) < 0;
}

/* Spans that follow each other closely find index and block in hand. */
static int seek_forward(struct task *task, struct lsm_scan *scan, struct scan_source *s,
                        struct err *err)
{
    const struct kv_span *span = &scan->span;
    size_t file_at = seek_file(s->run, span->start, span->start_len, false);
    if (file_at != s->file_at)
        drop_file(s);
    s->file_at = file_at;
    s->ended = s->file_at == s->run->n_files;
    if (s->ended)
        return 0;
    int code = open_file_index(task, scan, s, span->start, span->start_len, 0, err);
    if (code)
        return code;
    if (!s->block || !holds_key(s, span->start, span->start_len)) {
        drop_block(s);
        s->block_at = sst_index_seek(s->index, span->start, span->start_len);
    }
    if (s->block_at >= s->index->n_blocks)
        return err_set(err, ERR_DATA_CORRUPTED,
                       "the index of an SST file ends before its last key");
    stand_at_edge(scan, s);
    if (key_compare(s->key, s->key_len, span->start, span->start_len) >= 0)
        return 0;
    code = scan_source_load(task, scan, s, err);
    if (code)
        return code;
    struct sst_probe probe;
    arena_reset(&scan->scratch);
    sst_probe_init(&probe, s->block->keys, span->start, span->start_len, &scan->scratch);
    uint32_t row = sst_block_seek(s->block, 0, &probe, &scan->bytes);
    return scan_source_at(task, scan, s, row, err);
}

static bool has_end(const struct kv_span *span)
{
    return span->end || span->end_len;
}

static int seek_backward(struct task *task, struct lsm_scan *scan, struct scan_source *s,
                         struct err *err)
{
    const struct kv_span *span = &scan->span;
    s->file_at =
        has_end(span) ? seek_file(s->run, span->end, span->end_len, true) : s->run->n_files - 1;
    s->ended = s->file_at >= s->run->n_files;
    if (s->ended)
        return 0;
    int code = open_file_index(task, scan, s, span->end, span->end_len, UINT32_MAX, err);
    if (code)
        return code;
    uint32_t at =
        has_end(span) ? sst_index_seek(s->index, span->end, span->end_len) : s->index->n_blocks;
    /* Block `at` holds the bound or lies behind it. */
    bool inside = false;
    if (at < s->index->n_blocks) {
        struct sst_index_entry e = sst_index_get(s->index, at);
        inside = key_compare(e.first_key, e.first_len, span->end, span->end_len) < 0;
    }
    if (!inside && at == 0) { /* The block before the bound is in the previous part. */
        s->block_at = 0;
        return next_block(task, scan, s, err);
    }
    s->block_at = inside ? at : at - 1;
    stand_at_edge(scan, s);
    if (!inside)
        return 0;
    code = scan_source_load(task, scan, s, err);
    if (code)
        return code;
    struct sst_probe probe;
    arena_reset(&scan->scratch);
    sst_probe_init(&probe, s->block->keys, span->end, span->end_len, &scan->scratch);
    uint32_t row = sst_block_seek(s->block, 0, &probe, &scan->bytes);
    return scan_source_at(task, scan, s, sst_block_key_start(s->block, row - 1), err);
}

static void seek_mem(struct lsm_scan *scan, struct scan_source *s)
{
    const struct kv_span *span = &scan->span;
    if (!scan->spec.reverse) {
        s->node = memtable_seek(s->mem, span->start, span->start_len, HLC_MAX);
    } else {
        s->node = memtable_last_before(s->mem, has_end(span) ? span->end : NULL, span->end_len);
        if (s->node)
            s->node = memtable_seek(s->mem, mem_node_key(s->node), s->node->key_len, HLC_MAX);
    }
    set_mem_key(s);
}

int scan_source_seek(struct task *task, struct lsm_scan *scan, struct scan_source *s,
                     struct err *err)
{
    if (s->mem) {
        seek_mem(scan, s);
        return 0;
    }
    if (!scan->spec.reverse)
        return seek_forward(task, scan, s, err);
    drop_file(s);
    return seek_backward(task, scan, s, err);
}

int scan_source_next(struct task *task, struct lsm_scan *scan, struct scan_source *s,
                     struct err *err)
{
    if (!s->mem) {
        int code = scan_source_load(task, scan, s, err);
        if (code)
            return code;
        if (!scan->spec.reverse)
            return scan_source_at(task, scan, s, sst_block_key_end(s->block, s->row), err);
        if (s->row == 0)
            return scan_source_at(task, scan, s, -1, err);
        return scan_source_at(task, scan, s, sst_block_key_start(s->block, s->row - 1), err);
    }
    if (scan->spec.reverse) {
        s->node = memtable_last_before(s->mem, s->key, s->key_len);
        if (s->node)
            s->node = memtable_seek(s->mem, mem_node_key(s->node), s->node->key_len, HLC_MAX);
    } else {
        s->node = memtable_next_key(s->mem, s->node);
    }
    set_mem_key(s);
    return 0;
}

/* ---- tests on blocks ---- */

bool scan_block_pruned(struct lsm_scan *scan, struct scan_source *s)
{
    struct sst_index_entry e = sst_index_get(s->index, s->block_at);
    if (e.flags & SST_FLAG_CHAIN)
        return false; /* Other blocks of the chain may have uncertain versions. */
    for (uint16_t i = 0; i < scan->spec.n_tests; i++) {
        uint32_t nulls = 0;
        bool has = false;
        struct datum min, max;
        enum enc_zone zone;
        if (sst_zones_get(s->zones, scan->tests[i].column_id, zone_of(s), &nulls, &has, &min, &max))
            zone =
                enc_test_zone(&scan->tests[i], has ? &min : NULL, has ? &max : NULL, nulls, e.rows);
        else
            zone = enc_test_match(&scan->tests[i], &scan->test_columns[i].absent) ? ENC_ZONE_ALL
                                                                                  : ENC_ZONE_NONE;
        if (zone == ENC_ZONE_NONE)
            return true;
    }
    return false;
}

bool scan_zone_passes_all(struct lsm_scan *scan, struct scan_source *s, uint16_t i, uint32_t rows)
{
    uint32_t nulls = 0;
    bool has = false;
    struct datum min, max;
    if (!sst_zones_get(s->zones, scan->tests[i].column_id, zone_of(s), &nulls, &has, &min, &max))
        return false;
    return enc_test_zone(&scan->tests[i], has ? &min : NULL, has ? &max : NULL, nulls, rows) ==
           ENC_ZONE_ALL;
}

static void need_mask(struct lsm_scan *scan, struct scan_source *s)
{
    size_t words = ((size_t)s->block->n_rows + 63) / 64 + 1;
    if (words > s->mask_words) {
        free(s->mask);
        s->mask = mem_alloc(words * 8);
        s->mask_words = words;
    }
    if (words > scan->scratch_words) {
        free(scan->scratch_mask);
        scan->scratch_mask = mem_alloc(words * 8);
        scan->scratch_words = words;
    }
    memset(s->mask, 0xff, words * 8);
}

/* A block is rarely in the processor's caches. Requesting the chunk headers of all needed columns
 * at once lets their misses overlap. Column ids are usually consecutive. */
static inline __attribute__((always_inline)) void
prefetch_headers(const struct sst_block *block, const struct scan_column *columns, uint32_t count)
{
    for (uint32_t i = 0; i < count; i++) {
        uint32_t place = columns[i].id - block->cols[0].column_id;
        if (place >= block->n_cols)
            continue;
        __builtin_prefetch(&block->cols[place]);
        __builtin_prefetch(&block->cols[place].packed);
    }
}

void scan_source_mask(struct lsm_scan *scan, struct scan_source *s)
{
    if (s->mask_ready)
        return;
    prefetch_headers(s->block, scan->test_columns, scan->spec.n_tests);
    prefetch_headers(s->block, scan->columns, scan->spec.n_columns);
    s->mask_ready = true;
    s->mask_all = true;
    s->has_blob_test = false;
    for (uint16_t i = 0; i < scan->spec.n_tests; i++) {
        if (scan_zone_passes_all(scan, s, i, s->block->n_rows))
            continue;
        const struct enc_chunk *c = sst_block_column(s->block, scan->tests[i].column_id);
        if (!c && enc_test_match(&scan->tests[i], &scan->test_columns[i].absent))
            continue;
        if (s->mask_all)
            need_mask(scan, s);
        s->mask_all = false;
        if (!c) {
            memset(s->mask, 0, s->mask_words * 8);
            continue;
        }
        s->has_blob_test |= c->blobs != NULL;
        enc_test_filter(&scan->tests[i], c, s->mask, scan->scratch_mask);
    }
}
