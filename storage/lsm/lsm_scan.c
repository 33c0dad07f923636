#include "storage/lsm/lsm_scan_int.h"

#include <stdlib.h>

#include "base/config/optimization.h"
#include "base/mem.h"
#include "base/mem_budget.h"
#include "storage/kv_schema.h"
#include "storage/lsm/lsm_scan_pause.h"
#include "storage/lsm/lsm_span_cache.h"

enum { STEP_KEYS = 64 }; /* merged between two looks at the clock */
enum { TRIED_MAX = 4 };  /* keys, for a span's first row, one by one */
enum { KEYS_ALONE = 4 }; /* After this many keys of one source, its whole stretch is taken. */

/* ---- opening ---- */

static struct scan_column describe_column(const struct kv_schema *schema, uint32_t id)
{
    struct scan_column col = {.id = id, .key_part = -1, .kind = PHYS_INT32, .dec_scale = -1};
    col.absent = datum_null(PHYS_INT32);
    int i = kv_schema_column(schema, id);
    if (i >= 0) {
        col.kind = schema->columns[i].kind;
        col.dec_scale = schema->columns[i].dec_scale;
        col.absent = schema->columns[i].absent;
        col.absent.kind = col.kind;
        for (uint16_t k = 0; k < schema->n_key; k++)
            if (schema->key[k].column == i)
                col.key_part = k;
    }
    return col;
}

static void set_up_columns(struct lsm_scan *scan)
{
    const struct lsm_scan_spec *spec = &scan->spec;
    scan->columns = arena_array(&scan->arena, struct scan_column, spec->n_columns + 1u);
    scan->wanted = scan->returned_bytes = spec->with_row ? SST_ALL_COLUMNS : 0;
    for (uint16_t i = 0; i < spec->n_columns; i++) {
        scan->columns[i] = describe_column(spec->schema, spec->column_ids[i]);
        scan->wanted |= sst_column_bit(spec->column_ids[i]);
        if (scan->columns[i].kind == PHYS_BYTES && scan->columns[i].key_part < 0)
            scan->returned_bytes |= sst_column_bit(spec->column_ids[i]);
    }
    scan->tests = arena_array(&scan->arena, struct enc_test, spec->n_tests + 1u);
    scan->test_columns = arena_array(&scan->arena, struct scan_column, spec->n_tests + 1u);
    uint16_t kept = 0;
    for (uint16_t i = 0; i < spec->n_tests; i++) {
        scan->whole |= sst_column_bit(spec->tests[i].column_id);
        enc_test_prepare(&scan->tests[kept], &spec->tests[i], &scan->arena);
        if (!kept || !enc_test_merge(&scan->tests[kept - 1], &scan->tests[kept]))
            scan->test_columns[kept++] = describe_column(spec->schema, spec->tests[i].column_id);
    }
    scan->wanted |= scan->whole;
    scan->spec.unread_columns &= ~scan->whole;
    scan->spec.n_tests = kept;
}

static void clear_sources(struct lsm_scan *scan)
{
    while (scan->n_sources)
        scan_source_done(&scan->sources[--scan->n_sources]);
}

/* Replaces the sources by those of the scan's snapshot. They have no position yet. */
void scan_set_up_sources(struct lsm_scan *scan)
{
    const struct lsm_snapshot *s = scan->snapshot;
    size_t count = s->n_mems + s->version->n_runs + 1;
    if (scan->points)
        return;
    clear_sources(scan);
    if (count > scan->cap_sources) {
        scan->sources = arena_alloc(&scan->arena, count * sizeof *scan->sources);
        scan->cap_sources = count;
    }
    memset(scan->sources, 0, count * sizeof *scan->sources);
    for (size_t i = 0; i < s->n_mems; i++)
        if (memtable_first(s->mems[i]))
            scan->sources[scan->n_sources++].mem = s->mems[i];
    for (size_t i = 0; i < s->version->n_runs; i++)
        scan->sources[scan->n_sources++].run = &s->version->runs[i];
    if (scan->n_sources)
        scan->sources[scan->n_sources - 1].is_oldest = true;
}

static uint64_t choose_pinned_bytes(const struct lsm_node *node)
{
    enum { CACHE_SHARE = 32, BYTES_MIN = 1 << 20 };
    uint64_t share = node->config.block_cache_bytes / CACHE_SHARE;
    uint64_t most = (uint64_t)OPTIMIZATION(scan_pinned_bytes);
    share = share > BYTES_MIN ? share : BYTES_MIN;
    return share < most ? share : most;
}

int lsm_scan_open(struct task *task, struct lsm_snapshot *snapshot,
                  const struct lsm_scan_spec *spec, struct lsm_scan **out, struct err *err)
{
    for (uint16_t i = 0; i < spec->n_columns; i++)
        if (kv_schema_column(spec->schema, spec->column_ids[i]) < 0)
            return err_set(err, ERR_INTERNAL_ERROR, "physical table %llu has no column %u",
                           (unsigned long long)spec->schema->id, spec->column_ids[i]);
    struct lsm_scan *scan = mem_budget_zalloc(BUDGET_STATEMENTS, 1, sizeof *scan);
    scan->snapshot = lsm_snapshot_ref(snapshot);
    scan->spec = *spec;
    scan->spec.may_pause = spec->may_pause && OPTIMIZATION(paused_scans);
    scan->values.reads = &scan->reads;
    scan->pinned_bytes_max = choose_pinned_bytes(snapshot->node);
    arena_init(&scan->arena, mem_budget_for_arena(BUDGET_STATEMENTS));
    arena_init(&scan->scratch, NULL);
    scan->counters = mem_zalloc(1, sizeof *scan->counters);
    atomic_init(&scan->counters->refs, 1);
    set_up_columns(scan);
    scan->points = spec->n_spans && spec->spans[0].point;
    scan_set_up_sources(scan);
    scan->span_at = spec->reverse && !scan->points && spec->n_spans ? spec->n_spans - 1 : 0;
    *out = scan;
    return 0;
}

static bool is_interleaved(const struct lsm_scan *scan)
{
    enum { SLICES = 16 }; /* Short scans gain nothing from whole blocks. */
    return scan->interleaved_rows >= SLICES * (uint64_t)OPTIMIZATION(block_slice_rows);
}

/* A purge leaves one run, which is scanned in whole blocks. If the tablet has no recent writes,
 * that gain will probably last, so a few scans justify the purge. */
static uint64_t weigh_interleaved_rows(const struct lsm_scan *scan)
{
    enum { QUIET_WEIGHT = 12 };
    if (!is_interleaved(scan) || scan->spec.with_row)
        return 0;
    return scan->interleaved_rows * (scan->sources[0].mem ? 1 : QUIET_WEIGHT);
}

/* Gives up everything of the tablet, once the scan needs no further row. */
void scan_release_snapshot(struct lsm_scan *scan)
{
    scan_drop_pins(scan);
    scan_deleted_done(scan);
    sst_value_reader_done(&scan->values);
    clear_sources(scan);
    scan->skipped_keys += weigh_interleaved_rows(scan);
    if (scan->memtable_work)
        atomic_fetch_add(&scan->snapshot->version->memtable_work, scan->memtable_work);
    if (scan->skipped_keys)
        atomic_fetch_add(&scan->snapshot->version->skipped_keys, scan->skipped_keys);
    scan_unregister(&scan->reader);
    lsm_snapshot_release(scan->snapshot);
    scan->snapshot = NULL;
}

void lsm_scan_close(struct lsm_scan *scan)
{
    if (!scan)
        return;
    scan_resume(scan);
    if (scan->snapshot)
        scan_release_snapshot(scan);
    buf_done(&scan->resume_key);
    scan_counters_unref(scan->counters);
    buf_done(&scan->bytes);
    mem_budget_free(BUDGET_STATEMENTS, scan->pending);
    free(scan->pins);
    free(scan->scratch_mask);
    arena_done(&scan->arena);
    arena_done(&scan->scratch);
    mem_budget_free(BUDGET_STATEMENTS, scan);
}

hlc_time lsm_scan_uncertain(const struct lsm_scan *scan)
{
    return scan->uncertain;
}

void lsm_scan_stats_add(const struct lsm_scan *scan, struct kv_scan_stats *to)
{
    to->rows_out += scan->stats.rows_out;
    to->rows_tested += scan->stats.rows_tested;
    to->versions_seen += scan->stats.versions_seen;
    to->blocks_pruned += scan->stats.blocks_pruned;
    to->blocks_read += scan->reads.blocks;
    to->blocks_from_disk += scan->reads.blocks_from_disk;
    to->bytes_from_disk += scan->reads.bytes_from_disk;
    to->columns_decoded += (uint64_t)__builtin_popcountll(atomic_load(&scan->counters->columns));
    to->values_decoded += atomic_load(&scan->counters->values_decoded);
    to->tablets += 1;
}

/* ---- rows one by one ---- */

static void note_version(struct lsm_scan *scan, hlc_time ts)
{
    scan->stats.versions_seen++;
    if (ts <= scan->spec.ts)
        return;
    scan->deleted.has_newer = true;
    if (ts <= scan->spec.uncertain_limit && ts > scan->uncertain)
        scan->uncertain = ts;
}

static int row_matches(struct task *task, struct lsm_scan *scan, const struct scan_row *row,
                       bool *matches, struct err *err)
{
    scan->stats.rows_tested += scan->spec.n_tests != 0;
    *matches = true;
    for (uint16_t i = 0; i < scan->spec.n_tests && *matches; i++) {
        struct datum d;
        uint64_t charged_bytes = 0;
        int code = scan_value(task, scan, row, &scan->test_columns[i], &charged_bytes, &d, err);
        *matches = !code && enc_test_match(&scan->tests[i], &d);
        arena_reset(&scan->scratch);
        scan_memory_set(&charged_bytes, 0);
        if (code)
            return code;
    }
    return 0;
}

void scan_append_row(struct lsm_scan *scan, const struct scan_row *row)
{
    if (scan->n_pending == scan->cap_pending) {
        scan->cap_pending = scan->cap_pending ? scan->cap_pending * 4 : 8;
        scan->pending = mem_budget_resize(BUDGET_STATEMENTS, scan->pending,
                                          scan->cap_pending * sizeof *scan->pending);
    }
    scan->pending[scan->n_pending] = *row;
    scan->pending[scan->n_pending++].span = scan->span_at;
    scan->has_enough = scan->span.wants_one;
    if (row->node && scan->returned_bytes)
        scan->long_bytes += scan_node_bytes(scan, row->node);
    if (!row->block)
        return;
    scan_pin_block(scan, row->block);
    if (row->block->has_blobs)
        scan->long_bytes += scan_long_bytes(scan, row->block, row->row);
    if (!scan->spec.n_tests && ++scan->span_rows == (uint64_t)OPTIMIZATION(whole_column_rows))
        scan->whole = scan->wanted;
}

static int test_and_append(struct task *task, struct lsm_scan *scan, const struct scan_row *row,
                           struct err *err)
{
    bool matches = false;
    int code = row_matches(task, scan, row, &matches, err);
    if (code == 0 && matches && row->block && row->block->has_blobs)
        code = scan_add_paged_bytes(task, scan, row, err);
    if (code == 0 && matches)
        scan_append_row(scan, row);
    return code;
}

/* The version a source shows of the key it stands on, if it is newer than *best. */
static int look_at_source(struct task *task, struct lsm_scan *scan, struct scan_source *s,
                          struct scan_row *best, hlc_time *best_ts, struct err *err)
{
    if (s->mem) {
        for (const struct mem_node *n = s->node; n; n = mem_node_next(n)) {
            if (n != s->node && key_compare(mem_node_key(n), n->key_len, s->key, s->key_len))
                break;
            note_version(scan, n->ts);
            if (n->ts > scan->spec.ts)
                continue;
            if (n->ts > *best_ts) {
                *best = (struct scan_row){.node = n};
                *best_ts = n->ts;
            }
            break;
        }
        return 0;
    }
    int code = scan_source_load(task, scan, s, err);
    if (code)
        return code;
    uint32_t end = sst_block_key_end(s->block, s->row);
    for (uint32_t row = s->row; row < end; row++) {
        hlc_time ts = sst_keys_ts(&s->keys, s->block, row);
        note_version(scan, ts);
        if (ts > scan->spec.ts)
            continue;
        if (ts > *best_ts) {
            *best =
                (struct scan_row){.block = s->block, .row = row, .file = s->run->files[s->file_at]};
            *best_ts = ts;
        }
        break;
    }
    return 0;
}

static int compare_in_order(const struct lsm_scan *scan, const struct scan_source *a,
                            const struct scan_source *b)
{
    int cmp = key_compare(a->key, a->key_len, b->key, b->key_len);
    return scan->spec.reverse ? -cmp : cmp;
}

/* Marks those that stand first and returns one of them; *second: one that stands next, or with it.
 */
struct scan_source *scan_mark_first(struct lsm_scan *scan, struct scan_source **second)
{
    struct scan_source *first = NULL;
    *second = NULL;
    for (struct scan_source *s = scan->sources; s < scan->sources + scan->n_sources; s++) {
        int cmp = s->ended ? 1 : first ? compare_in_order(scan, s, first) : -1;
        s->is_first = cmp <= 0;
        if (cmp < 0) {
            for (struct scan_source *behind = first; behind && behind < s; behind++)
                behind->is_first = false;
            *second = first;
            first = s;
            continue;
        }
        if (s->ended || (cmp && *second && (*second)->is_first))
            continue;
        if (!cmp || !*second || compare_in_order(scan, s, *second) < 0)
            *second = s;
    }
    return first;
}

/* Finds the visible version of the key on which the first sources stand. */
int scan_look_at_first(struct task *task, struct lsm_scan *scan, struct scan_row *best,
                       hlc_time *best_ts, struct err *err)
{
    int code = 0;
    for (size_t i = 0; i < scan->n_sources && code == 0; i++)
        if (scan->sources[i].is_first)
            code = look_at_source(task, scan, &scan->sources[i], best, best_ts, err);
    return code;
}

static bool is_deleted(const struct scan_row *row)
{
    return row->node ? row->node->deleted
                     : row->block && sst_block_is_deleted(row->block, row->row);
}

/* Returns the source that has the row `best`, if it has tested that row's block at once. */
static const struct scan_source *find_masked_source(const struct lsm_scan *scan,
                                                    const struct scan_row *best)
{
    if (!best->block || !scan->spec.n_tests || best->block->has_blobs)
        return NULL;
    for (const struct scan_source *s = scan->sources; s < scan->sources + scan->n_sources; s++)
        if (s->block == best->block)
            return s->mask_ready && !s->has_blob_test ? s : NULL;
    return NULL;
}

/* Appends the version `best`, which may be empty, and moves the first sources past its key. */
int scan_take_version(struct task *task, struct lsm_scan *scan, const struct scan_row *best,
                      struct err *err)
{
    int code = 0;
    bool deleted = is_deleted(best);
    const struct scan_source *masked = deleted ? NULL : find_masked_source(scan, best);
    scan->stats.rows_tested += masked != NULL;
    if (masked && (masked->mask_all || bit_get(masked->mask, best->row)))
        scan_append_row(scan, best);
    else if (!masked && (best->node || best->block) && (!deleted || scan->spec.with_row))
        code = test_and_append(task, scan, best, err);
    /* A long scan reads a file much faster than a memtable, so repeated scans cause a flush. */
    if (best->node && !deleted && scan->stats.rows_out >= BATCH_ROWS && !scan->spec.with_row)
        scan->skipped_keys += !scan_is_key_private(scan);
    /* A purge helps even if it must keep the tombstone, as the key then needs no merging. */
    if (deleted && !scan->spec.with_row && !scan_is_key_private(scan))
        scan->skipped_keys += best->node || scan->n_sources > 1;
    for (size_t i = 0; i < scan->n_sources && code == 0; i++)
        if (scan->sources[i].is_first)
            code = scan_source_next(task, scan, &scan->sources[i], err);
    return code;
}

/* All sources that stand first: shows their key's visible version, and moves them past it. */
static int merge_key(struct task *task, struct lsm_scan *scan, struct err *err)
{
    struct scan_row best = {0};
    hlc_time best_ts = 0;
    int code = scan_look_at_first(task, scan, &best, &best_ts, err);
    if (!code && is_deleted(&best) && !scan_is_key_private(scan))
        scan_note_deleted(scan, 1, best_ts);
    return code ? code : scan_take_version(task, scan, &best, err);
}

/* ---- stretches of one block ---- */

/* The visible version of the key that begins at `row`; -1 when there is none. */
static int64_t visible_row(struct lsm_scan *scan, const struct sst_block *b, uint32_t row,
                           uint32_t end)
{
    for (; row < end; row++) {
        hlc_time ts = sst_block_ts(b, row);
        note_version(scan, ts);
        if (ts > scan->spec.ts)
            continue;
        if (!sst_block_is_deleted(b, row) || scan->spec.with_row)
            return row;
        scan->skipped_keys += ts <= scan->snapshot->horizon;
        break;
    }
    return -1;
}

/* Rows of one block, key by key: short stretches, long values under test, small limits. */
static int take_keys(struct task *task, struct lsm_scan *scan, struct scan_source *s, uint32_t lo,
                     uint32_t hi, uint32_t rows_max, struct err *err)
{
    bool reverse = scan->spec.reverse, has_live = false;
    for (uint32_t count = 1; s->row >= lo && s->row < hi && !scan_is_batch_full(scan, rows_max);
         count++) {
        uint32_t start = s->row, end = sst_block_key_end(s->block, start);
        int64_t seen = visible_row(scan, s->block, start, end);
        has_live |= seen >= 0 || scan->deleted.has_newer;
        scan->deleted.step_key_count = 0;
        if (!has_live)
            scan_note_deleted(scan, count, s->block->max_ts);
        if (seen >= 0) {
            struct scan_row row = {
                .block = s->block, .row = (uint32_t)seen, .file = s->run->files[s->file_at]};
            int code = test_and_append(task, scan, &row, err);
            if (code)
                return code;
        }
        if (reverse ? start == 0 : end == s->block->n_rows)
            return scan_source_at(task, scan, s, reverse ? -1 : (int64_t)end, err);
        s->row = reverse ? sst_block_key_start(s->block, start - 1) : end;
    }
    return scan_source_at(task, scan, s, s->row, err);
}

/* What bounds the stretch of the chosen source: another source's key or the end of the span. */
struct limit {
    const uint8_t *key;
    uint32_t len;
    bool none;
    struct scan_source *of_source; /* NULL for the end of the span. */
    bool of_file; /* The other source is a run of files. */
    bool tie; /* another source stands on the same key */
};

static bool is_beyond(const struct lsm_scan *scan, const void *key, size_t len,
                      const struct limit *limit)
{
    if (limit->none)
        return false;
    int cmp = key_compare(key, len, limit->key, limit->len);
    return scan->spec.reverse ? cmp < 0 : cmp >= 0;
}

/* Rows [*lo, *hi) of the loaded block that lie within the limit, on the scan's side of the
 * cursor. */
static void find_stretch(struct lsm_scan *scan, struct scan_source *s, const struct limit *limit,
                         uint32_t *lo, uint32_t *hi)
{
    struct sst_index_entry e = sst_index_get(s->index, s->block_at);
    bool reverse = scan->spec.reverse;
    *lo = reverse ? 0 : s->row;
    *hi = reverse ? sst_block_key_end(s->block, s->row) : s->block->n_rows;
    if (limit->none || (reverse ? key_compare(e.first_key, e.first_len, limit->key, limit->len) > 0
                                : key_compare(e.last_key, e.last_len, limit->key, limit->len) < 0))
        return;
    if (limit->of_source && scan->patches &&
        (limit->of_source->mem || limit->of_source->run->rows <= s->run->rows)) {
        struct sst_position known = scan_locate_key(scan, s, limit->of_source, *lo);
        *(reverse ? lo : hi) = reverse ? known.end : known.row;
        return;
    }
    struct sst_probe probe;
    arena_reset(&scan->scratch);
    sst_probe_init(&probe, s->block->keys, limit->key, limit->len, &scan->scratch);
    uint32_t at = sst_block_seek(s->block, reverse ? 0 : s->row, &probe, &scan->bytes);
    if (!reverse) {
        *hi = at;
        return;
    }
    /* Backward the limit is excluded when a source stands there, included when it is the span's
     * start. */
    bool is_start = limit->key == scan->span.start;
    if (!is_start && at < s->block->n_rows &&
        sst_block_compare(s->block, at, &probe, &scan->bytes) == 0)
        at = sst_block_key_end(s->block, at);
    *lo = at;
}

static bool may_prune(const struct lsm_scan *scan, const struct scan_source *s,
                      const struct limit *limit)
{
    struct sst_index_entry e = sst_index_get(s->index, s->block_at);
    if (!scan->spec.n_tests || (scan->spec.uncertain_limit && e.max_ts > scan->spec.ts))
        return false;
    /* Rows of the oldest source hide nothing; those of a block alone in its key span neither. */
    if (s->is_oldest || limit->none)
        return true;
    if (scan->spec.reverse)
        return key_compare(e.first_key, e.first_len, limit->key, limit->len) > 0;
    return key_compare(e.last_key, e.last_len, limit->key, limit->len) < 0;
}

/* Returns the first row in [lo, hi) that is the newest version of a key and no tombstone, or hi. */
static uint32_t first_live_key(const struct sst_block *b, uint32_t lo, uint32_t hi)
{
    for (uint32_t row = lo; row < hi; row = (row / 64 + 1) * 64) {
        uint64_t newest = b->first ? b->first[row / 64] : UINT64_MAX;
        uint64_t live = (newest & ~b->deleted[row / 64]) >> (row % 64);
        if (live) {
            row += (uint32_t)__builtin_ctzll(live);
            return row < hi ? row : hi;
        }
    }
    return hi;
}

/* Returns the first row of the stretch [lo, hi) that does not belong to a deleted key at its start.
 * No other source has keys in a stretch, so its tombstones hide nothing elsewhere. If the scan sees
 * all versions in the block, the newest version decides, and none of them is uncertain. */
static uint32_t skip_deleted_keys(struct lsm_scan *scan, const struct sst_block *b, uint32_t lo,
                                  uint32_t hi)
{
    enum { ROWS_PER_KEY = 64 }; /* This many rows take as long here as one merged key. */
    if (!b->deleted || b->max_ts > scan->spec.ts || scan->spec.reverse || scan->spec.with_row ||
        !OPTIMIZATION(skip_deleted_keys))
        return lo;
    uint32_t row = first_live_key(b, lo, hi);
    scan->stats.versions_seen += row - lo;
    if (b->max_ts <= scan->snapshot->horizon)
        scan->skipped_keys += (row - lo) / ROWS_PER_KEY;
    return row;
}

/* Returns whether a larger run than that of `s` has a key within the loaded block of `s`. */
static bool overlaps_larger_run(const struct lsm_scan *scan, const struct scan_source *s)
{
    struct sst_index_entry e = sst_index_get(s->index, s->block_at);
    for (const struct scan_source *o = scan->sources; o < scan->sources + scan->n_sources; o++)
        if (!o->ended && o->run && o->run->rows > s->run->rows &&
            (scan->spec.reverse ? key_compare(o->key, o->key_len, e.first_key, e.first_len) >= 0
                                : key_compare(o->key, o->key_len, e.last_key, e.last_len) <= 0))
            return true;
    return false;
}

/* A backward scan for a few rows would not gain from testing and loading a whole block. */
static bool may_slice(const struct lsm_scan *scan, uint32_t rows_max)
{
    return !scan->spec.with_row &&
           (!scan->spec.reverse ||
            OPTIMIZATION_CHOOSES(backward_slices, rows_max >= OPTIMIZATION(block_slice_rows)));
}

/* Returns how many rows of the source's block to take with the keys of other sources patched in, or
 * 0. The first of those keys follows after `alone` rows. */
static uint32_t choose_patched_rows(struct lsm_scan *scan, struct scan_source *s, uint32_t alone,
                                    uint32_t rows_max)
{
    const struct kv_span *span = &scan->span;
    uint32_t left =
        scan->spec.reverse ? sst_block_key_end(s->block, s->row) : s->block->n_rows - s->row;
    if (!may_slice(scan, rows_max) || alone == left ||
        !OPTIMIZATION_CHOOSES(patched_slices, !overlaps_larger_run(scan, s)))
        return 0;
    if (scan->patch_delay) {
        scan->patch_delay--;
        return 0;
    }
    struct limit end = {span->end, span->end_len, .none = !span->end && !span->end_len};
    if (scan->spec.reverse)
        end = (struct limit){span->start, span->start_len, .none = !span->start_len};
    uint32_t lo = 0, hi = 0;
    find_stretch(scan, s, &end, &lo, &hi);
    uint32_t n = scan_cut_slice(scan, s, hi - lo, rows_max);
    if (n <= alone || n < OPTIMIZATION(block_slice_rows))
        return 0;
    scan_source_mask(scan, s);
    return s->has_blob_test ? 0 : n;
}

static int take_stretch(struct task *task, struct lsm_scan *scan, struct scan_source *s,
                        const struct limit *limit, uint32_t rows_max, struct mem_account *account,
                        struct batch **out, struct err *err)
{
    if (!s->block && may_prune(scan, s, limit) && scan_block_pruned(scan, s)) {
        scan->stats.blocks_pruned++;
        scan_deleted_note_pruned(scan, s);
        return scan_source_skip_block(task, scan, s, err);
    }
    if (scan->may_summarize && !scan->span.wants_one && rows_max > 1) {
        struct bytes_view end = view_of(limit->key, limit->len);
        int code = scan_take_summary(task, scan, s, limit->none ? NULL : &end, account, out, err);
        if (code || *out)
            return code;
    }
    int code = scan_source_load(task, scan, s, err);
    if (code)
        return code;
    if (scan->span.wants_one && !scan->spec.n_tests && ++scan->n_tried < TRIED_MAX)
        return merge_key(task, scan, err); /* how far the stretch goes is of no interest */
    uint32_t lo = 0, hi = 0;
    find_stretch(scan, s, limit, &lo, &hi);
    uint32_t live = skip_deleted_keys(scan, s->block, lo, hi);
    if (live > lo) {
        scan_note_deleted(scan, live - lo, s->block->max_ts);
        return scan_source_at(task, scan, s, live, err);
    }
    if (scan->span.wants_one)
        return take_keys(task, scan, s, lo, hi, scan->n_pending + 1, err);
    uint32_t patched = limit->of_source ? choose_patched_rows(scan, s, hi - lo, rows_max) : 0;
    if (patched) {
        scan->keys_alone = KEYS_ALONE;
        return scan_take_slice(task, scan, s, patched, true, rows_max, account, out, err);
    }
    /* A short block too is tested at once, and so is one that is read in many short stretches. */
    bool is_whole = (scan->spec.n_tests && hi - lo == s->block->n_rows) ||
                    (scan->spec.n_spans <= 1 && is_interleaved(scan));
    if (limit->of_file && hi - lo < OPTIMIZATION(block_slice_rows) &&
        (scan->spec.reverse ? lo > 0 : hi < s->block->n_rows))
        scan->interleaved_rows += hi - lo;
    if (!may_slice(scan, rows_max) || (hi - lo < OPTIMIZATION(block_slice_rows) && !is_whole))
        return take_keys(task, scan, s, lo, hi, rows_max, err);
    scan_source_mask(scan, s);
    if (s->has_blob_test)
        return take_keys(task, scan, s, lo, hi, rows_max, err);
    uint32_t n = scan_cut_slice(scan, s, hi - lo, rows_max);
    if (n == 0)
        return take_keys(task, scan, s, s->row, sst_block_key_end(s->block, s->row), rows_max, err);
    return scan_take_slice(task, scan, s, n, false, rows_max, account, out, err);
}

/* ---- the merge ---- */

/* The source that stands first and how far it may go alone. NULL: the span is done. */
static struct scan_source *choose_source(struct lsm_scan *scan, struct limit *limit)
{
    const struct kv_span *span = &scan->span;
    struct scan_source *second, *first = scan_mark_first(scan, &second);
    if (!first)
        return NULL;
    bool open_end = scan->spec.reverse ? span->start_len == 0 : !span->end && !span->end_len;
    *limit = (struct limit){.none = open_end};
    if (!open_end) {
        limit->key = scan->spec.reverse ? span->start : span->end;
        limit->len = scan->spec.reverse ? span->start_len : span->end_len;
        if (is_beyond(scan, first->key, first->key_len, limit))
            return NULL;
    }
    if (second && !is_beyond(scan, second->key, second->key_len, limit)) {
        limit->none = false;
        limit->of_source = second;
        limit->of_file = !second->mem;
        limit->key = second->key;
        limit->len = second->key_len;
        limit->tie = second->is_first;
    }
    return first;
}

static int begin_span(struct task *task, struct lsm_scan *scan, struct err *err)
{
    static const uint8_t nothing[1];
    scan->span = (struct kv_span){.start = nothing};
    if (scan->spec.n_spans)
        scan->span = scan->spec.spans[scan->span_at];
    if (!scan->span.start)
        scan->span.start = nothing;
    scan->in_span = true;
    scan->span.wants_one &= scan->spec.may_cut;
    scan->has_enough = false;
    scan->n_tried = 0;
    scan->span_rows = 0;
    scan_deleted_begin_span(scan);
    for (size_t i = 0; i < scan->n_sources; i++) {
        scan->sources[i].ended = false;
        int code = scan_source_seek(task, scan, &scan->sources[i], err);
        if (code)
            return code;
    }
    return 0;
}

/* False: that was the last one. */
static bool next_span(struct lsm_scan *scan)
{
    scan->in_span = false;
    uint32_t n = scan->spec.n_spans ? scan->spec.n_spans : 1;
    if (scan->spec.reverse) {
        if (scan->span_at == 0)
            return false;
        scan->span_at--;
        return true;
    }
    return ++scan->span_at < n;
}

/* Where sources take turns key by key, it does not pay to search how far one goes. */
static bool has_stretch(struct lsm_scan *scan, const struct scan_source *s,
                        const struct limit *limit)
{
    scan->keys_alone = s == scan->last_first && !limit->tie ? scan->keys_alone + 1 : 0;
    if (!scan->last_first)
        scan->keys_alone = KEYS_ALONE;
    scan->last_first = s;
    return !s->mem && !limit->tie &&
           (!s->block || !limit->of_source || scan->keys_alone >= KEYS_ALONE);
}

/* Where sources have stood on the same keys for a while, they may do so for long. */
static bool is_tied_long(struct lsm_scan *scan, const struct limit *limit)
{
    enum { KEYS_TIED = 8 };
    scan->keys_tied = limit->tie ? scan->keys_tied + 1 : 0;
    return scan->keys_tied && scan->keys_tied % KEYS_TIED == 0;
}

static int step_ranges(struct task *task, struct lsm_scan *scan, uint32_t rows_max, bool *ended,
                       struct mem_account *account, struct batch **out, struct err *err)
{
    if (!scan->in_span) {
        if (*ended)
            return 0;
        bool is_hot = scan->spec.n_spans && scan->spec.spans[scan->span_at].is_hot;
        bool is_served = false;
        if (is_hot && scan->n_pending)
            return scan_emit_pending(task, scan, account, out, err);
        int code =
            is_hot ? lsm_span_cache_read(task, scan, rows_max, account, &is_served, out, err) : 0;
        if (is_served)
            *ended = !next_span(scan);
        else if (!code)
            code = begin_span(task, scan, err);
        if (code || is_served)
            return code;
    }
    int code = 0;
    for (uint32_t keys = 0; !code && keys < STEP_KEYS && !scan_is_batch_full(scan, rows_max);
         keys++) {
        struct limit limit;
        struct scan_source *s = scan->has_enough ? NULL : choose_source(scan, &limit);
        if (!s) {
            scan_deleted_end_span(scan, !scan->has_enough);
            *ended = !next_span(scan);
            return 0;
        }
        bool has_jumped = false;
        scan->deleted.has_newer = false;
        if (scan->deleted.step_key_count || scan->deleted.is_open)
            code = scan_deleted_advance(task, scan, s, &has_jumped, err);
        if (code || has_jumped)
            return code;
        if (has_stretch(scan, s, &limit))
            return take_stretch(task, scan, s, &limit, rows_max, account, out, err);
        scan->interleaved_rows += limit.of_file && !s->mem && !limit.tie;
        if (is_tied_long(scan, &limit)) {
            scan_note_deleted(scan, scan->deleted.is_open, 0); /* It passes no key. */
            code = scan_pass_hidden(task, scan, err);
        } else {
            code = merge_key(task, scan, err);
        }
        if (task->core)
            task_tick(task, 2);
    }
    return code;
}

/* Returns the last pending row if the keys are so dense that the next is likely in its block. */
static struct lsm_found find_earlier(const struct lsm_scan *scan)
{
    if (scan->n_pending < 2 || !OPTIMIZATION(lookup_in_last_block))
        return (struct lsm_found){0};
    const struct scan_row *last = &scan->pending[scan->n_pending - 1];
    if (!last->block || last[-1].block != last->block || last[-1].row >= last->row ||
        2 * last->row - last[-1].row >= last->block->n_rows)
        return (struct lsm_found){0};
    return (struct lsm_found){.block = last->block, .row = last->row, .file = last->file};
}

static int step_points(struct task *task, struct lsm_scan *scan, bool *ended, struct err *err)
{
    if (scan->span_at >= scan->spec.n_spans) {
        *ended = true;
        return 0;
    }
    const struct kv_span *span = &scan->spec.spans[scan->span_at];
    hlc_time ts = scan->spec.ts;
    struct lsm_found found;
    struct lsm_found earlier = find_earlier(scan);
    hlc_time limit = scan->spec.uncertain_limit > ts ? scan->spec.uncertain_limit : ts;
    int code = lsm_find_after(task, scan->snapshot, &earlier, span->start, span->start_len, limit,
                              scan->wanted, &scan->reads, &found, err);

    /* Only an uncertain version hides the one that the scan reads. */
    if (!code && lsm_found_any(&found) && found.ts > ts) {
        note_version(scan, found.ts);
        lsm_found_done(&found);
        code = lsm_find_after(task, scan->snapshot, &earlier, span->start, span->start_len, ts,
                              scan->wanted, &scan->reads, &found, err);
    }
    if (code)
        return code;

    scan->stats.versions_seen += lsm_found_any(&found);
    if (lsm_found_any(&found) && (scan->spec.with_row || !lsm_found_deleted(&found))) {
        struct scan_row row = {found.node, found.block, found.row, 0, found.file};
        code = test_and_append(task, scan, &row, err);
    }
    lsm_found_done(&found);
    scan->span_at++;
    return code;
}

static int read_batch(struct task *task, struct lsm_scan *scan, uint32_t rows_max,
                      struct mem_account *account, struct batch **out, struct err *err)
{
    rows_max = rows_max == 0 || rows_max > BATCH_ROWS ? BATCH_ROWS : rows_max;
    bool ended = false;
    while (!*out && !ended) {
        if (scan_is_batch_full(scan, rows_max))
            break;
        if (scan_wants_prefetch(scan))
            scan_prefetch_spans(task, scan, rows_max);
        uint64_t read_bytes = scan->reads.bytes_from_disk;
        int code = scan->points ? step_points(task, scan, &ended, err)
                                : step_ranges(task, scan, rows_max, &ended, account, out, err);
        if (code == 0 && task->core) {
            /* A block that the system had in its cache came without a wait, and was expanded. */
            read_bytes = scan->reads.bytes_from_disk - read_bytes;
            task_tick(task, (scan->points ? 12 : 4) + (uint32_t)(read_bytes / 32));
            code = task_check(task, err);
        }
        if (code) {
            batch_destroy(*out);
            *out = NULL;
            return code;
        }
    }
    if (ended)
        scan->span_at = UINT32_MAX;
    if (!*out && scan->n_pending)
        return scan_emit_pending(task, scan, account, out, err);
    return 0;
}

/* A batch ends with the row that exceeds this size, so a grant must leave room for that row. */
static uint64_t choose_long_bytes(const struct lsm_scan *scan)
{
    if (!scan->returned_bytes || (scan->points && scan->spec.n_spans == 1))
        return UINT64_MAX;
    uint64_t bytes = scan_memory_allowance(scan->spec.peer_count), most = scan->spec.granted_bytes;
    return most && most / 2 < bytes ? most / 2 + 1 : bytes;
}

int lsm_scan_next(struct task *task, struct lsm_scan *scan, uint32_t rows_max,
                  struct mem_account *account, struct batch **out, struct err *err)
{
    *out = NULL;
    if (scan_has_ended(scan))
        return 0;
    scan_resume(scan);
    scan->long_bytes_max = choose_long_bytes(scan);
    int code = scan->must_seek ? scan_restore_position(task, scan, err) : 0;
    if (!code)
        code = read_batch(task, scan, rows_max, account, out, err);
    if (!code)
        lsm_scan_pause(scan);
    return code;
}
