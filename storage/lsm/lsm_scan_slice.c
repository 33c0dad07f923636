/* lsm_scan_slice.c: takes consecutive rows of a block at once.
 *
 * A slice begins at the key on which its source stands, and its rows are numbered in the direction
 * of the scan. This file finds the rows that are visible and pass the tests, and the places of the
 * keys that other sources have among them.
 */
#include <assert.h>

#include "base/simd/simd.h"
#include "storage/lsm/lsm_scan_int.h"

static bool is_settled(const struct lsm_scan *scan, const struct sst_block *b)
{
    return (b->flags & SST_FLAG_SETTLED) && b->max_ts <= scan->spec.ts;
}

/* Marks the visible version of each key among the `n` rows from `first` on. */
static void mark_versions(struct lsm_scan *scan, const struct sst_block *b, uint32_t first,
                          uint32_t n, const hlc_time *ts, uint64_t *live)
{
    bool found = false;
    for (uint32_t k = 0; k < n; k++) {
        if (sst_block_is_first(b, first + k))
            found = false;
        if (found || ts[k] > scan->spec.ts)
            continue;
        found = true;
        if (!sst_block_is_deleted(b, first + k))
            bit_set(live, k);
    }
}

/* Sets bit k of `live` if row first + k is visible. The `n` rows must consist of whole keys. */
static void mark_visible(struct lsm_scan *scan, const struct sst_block *b, uint32_t first,
                         uint32_t n, uint64_t *live)
{
    if (is_settled(scan, b)) {
        memset(live, 0xff, BATCH_WORDS * sizeof *live);
        return;
    }
    hlc_time ts[BATCH_ROWS];
    enc_decode(b->ts, first, NULL, n, ts);
    memset(live, 0, BATCH_WORDS * sizeof *live);
    for (uint32_t k = 0; scan->spec.uncertain_limit && k < n; k++)
        if (ts[k] > scan->spec.ts && ts[k] <= scan->spec.uncertain_limit && ts[k] > scan->uncertain)
            scan->uncertain = ts[k];
    if (b->first || b->deleted) {
        mark_versions(scan, b, first, n, ts, live);
        return;
    }
    for (uint32_t k = 0; k < n; k++)
        live[k / 64] |= (uint64_t)(ts[k] <= scan->spec.ts) << (k % 64);
}

uint32_t scan_cut_slice(const struct lsm_scan *scan, const struct scan_source *s, uint32_t n,
                        uint32_t rows_max)
{
    if (n <= rows_max)
        return n;
    if (!scan->spec.reverse)
        return sst_block_key_start(s->block, s->row + rows_max) - s->row;
    uint32_t end = sst_block_key_end(s->block, s->row);
    return end - sst_block_key_end(s->block, end - rows_max - 1);
}

/* Consecutive rows of the block of one source, from its current row on. */
struct slice {
    struct scan_source *source;
    bool is_backward;
    uint32_t edge; /* The first row in the block or, backward, the row after the last. */
    uint32_t n, rows_max;
    uint32_t live_count; /* The number of live rows before any patch. */
    bool is_gathered;    /* So few rows are live that they join the pending rows. */
    uint32_t done;       /* No other source has a key before this row any more. */
    uint32_t appended;   /* The live rows before this one are pending. */
    uint64_t live[BATCH_WORDS];
    struct scan_patches patches;
};

/* Returns where in the block the `count` rows begin that are the slice's rows from `row` on. */
static uint32_t to_block_row(const struct slice *slice, uint32_t row, uint32_t count)
{
    return slice->is_backward ? slice->edge - row - count : slice->edge + row;
}

/* Appends the live rows of the slice that precede its row `end`. */
static void append_live(struct lsm_scan *scan, struct slice *slice, uint32_t end)
{
    const struct scan_source *s = slice->source;
    struct scan_row row = {.block = s->block, .file = s->run->files[s->file_at]};
    for (uint32_t at = slice->appended; at < end; at = (at / 64 + 1) * 64) {
        for (uint64_t bits = slice->live[at / 64] >> at % 64; bits; bits &= bits - 1) {
            uint32_t k = at + (uint32_t)__builtin_ctzll(bits);
            if (k >= end)
                break;
            row.row = to_block_row(slice, k, 1);
            scan_append_row(scan, &row);
        }
    }
    slice->appended = end;
}

/* Shortens the slice so that the long values of its live rows fit into a batch. */
static void limit_long_values(const struct lsm_scan *scan, struct slice *slice)
{
    const struct scan_source *s = slice->source;
    uint64_t bytes = scan->long_bytes;
    for (uint32_t k = 0; k < slice->n; k++) {
        if (k && bytes >= scan->long_bytes_max &&
            sst_block_is_first(s->block, to_block_row(slice, k, 0)))
            slice->n = k;
        else if (bit_get(slice->live, k))
            bytes += scan_long_bytes(scan, s->block, to_block_row(slice, k, 1));
    }
}

/* Finds the rows of the slice that are visible and pass the tests. */
static void mark_live(struct lsm_scan *scan, struct slice *slice)
{
    const struct scan_source *s = slice->source;
    uint32_t first = to_block_row(slice, 0, slice->n);
    mark_visible(scan, s->block, first, slice->n, slice->live);
    if (!s->mask_all) {
        uint64_t tested[BATCH_WORDS];
        bits_copy(tested, s->mask, first, slice->n, s->mask_words);
        for (uint32_t w = 0; w < (slice->n + 63) / 64; w++)
            slice->live[w] &= tested[w];
    }
    if (slice->is_backward)
        scan_reverse_bits(slice->live, slice->live, slice->n);
    if (s->block->has_blobs)
        limit_long_values(scan, slice);
    uint32_t count = slice->live_count = (uint32_t)simd()->count_marked(slice->live, slice->n);
    slice->is_gathered = slice->n < OPTIMIZATION(block_slice_rows) ||
                         (count < OPTIMIZATION(block_slice_live_rows) && count < slice->n);
}

/* Returns whether rows [row, end) of the block have a visible version that is newer than `ts`. */
static bool has_newer_version(const struct lsm_scan *scan, const struct sst_block *b, uint32_t row,
                              uint32_t end, hlc_time ts)
{
    for (; ts < b->max_ts && row < end; row++)
        if (sst_block_ts(b, row) <= scan->spec.ts)
            return sst_block_ts(b, row) > ts;
    return false;
}

/* Merges the key of the first sources into the slice, whose rows [row, end) have that key. */
static int patch_key(struct task *task, struct lsm_scan *scan, struct slice *slice, uint32_t row,
                     uint32_t end, struct err *err)
{
    /* A patch takes as long as this many merged keys. The rows of a memtable are scattered in
     * memory and must be parsed, so a few scans justify its flush. */
    enum { FILE_WEIGHT = 4, MEMTABLE_WEIGHT = 14 };
    const struct scan_source *s = slice->source;
    struct scan_row best = {0};
    hlc_time best_ts = 0;
    int code = scan_look_at_first(task, scan, &best, &best_ts, err);
    if (code)
        return code;
    uint32_t first = to_block_row(slice, row, end - row);
    if (has_newer_version(scan, s->block, first, first + end - row, best_ts))
        best = (struct scan_row){0};
    for (uint32_t k = row; k < end && (best.node || best.block); k++)
        bit_clear(slice->live, k);
    if (slice->is_gathered)
        append_live(scan, slice, row);
    slice->done = end;
    if (!scan_is_key_private(scan))
        scan->skipped_keys += best.node ? MEMTABLE_WEIGHT : FILE_WEIGHT;
    /* A long scan will meet the other rows of a newer block too, so it tests them at once. */
    if (best.block && scan->spec.n_tests &&
        OPTIMIZATION_CHOOSES(patched_slices, scan->stats.versions_seen >= BATCH_ROWS))
        for (size_t i = 0; i < scan->n_sources; i++)
            if (scan->sources[i].block == best.block)
                scan_source_mask(scan, &scan->sources[i]);
    uint32_t pending = scan->n_pending;
    code = scan_take_version(task, scan, &best, err);
    if (scan->n_pending > pending && !slice->is_gathered) {
        slice->patches.items[slice->patches.count++] =
            (struct scan_patch){(uint16_t)row, row == end};
        slice->patches.insert_count += row == end;
    }
    return code;
}

/* Returns whether the other sources have so many keys that merging row by row is cheaper. Further
 * attempts to patch then become ever rarer. */
static bool is_patching_futile(struct lsm_scan *scan, uint32_t keys, uint32_t rows)
{
    enum { KEYS_FREE = 16, BACKOFF_MAX = 255 };
    if (OPTIMIZATION_CHOOSES(patched_slices, keys < KEYS_FREE + rows / 2))
        return false;
    scan->patch_delay = scan->patch_backoff;
    scan->patch_backoff = (2 * scan->patch_backoff + 1) & BACKOFF_MAX;
    return true;
}

bool scan_open_positions(const struct lsm_scan *scan, struct scan_source *s)
{
    if (OPTIMIZATION(cached_key_positions))
        sst_positions_open(&s->positions, s->run->files[s->file_at]->sst, s->block,
                           scan->spec.reverse);
    return s->positions.cache != NULL;
}

/* Returns the position in the slice's block of the key on which another source stands. */
static struct sst_position locate_key(struct lsm_scan *scan, const struct slice *slice,
                                      const struct scan_source *other)
{
    struct scan_source *s = slice->source;
    struct sst_position position;
    if (sst_positions_get(&s->positions, other->key, other->key_len, &position)) {
        if (other->mem && other->node == position.hint)
            sst_positions_prefetch(&s->positions);
        return position;
    }
    struct sst_probe probe;
    arena_reset(&scan->scratch);
    sst_probe_init(&probe, s->block->keys, other->key, other->key_len, &scan->scratch);
    uint32_t row = slice->is_backward ? 0 : s->row + slice->done;
    bool is_found = sst_block_find(s->block, &probe, &row, &scan->bytes);
    position =
        (struct sst_position){row, is_found ? sst_block_key_end(s->block, row) : row, other->node};
    if (s->positions.cache)
        sst_positions_add(&s->positions, other->key, other->key_len, position);
    return position;
}

/* Inserted rows push the last rows of a block out of the batch. This shortens the slice so that
 * those are enough for another slice, and need not be gathered. */
static void leave_whole_tail(const struct lsm_scan *scan, struct slice *slice)
{
    uint32_t left = slice->is_backward ? slice->edge : slice->source->block->n_rows - slice->edge;
    int64_t rows_max = left - 2 * OPTIMIZATION(block_slice_rows);
    if (left + slice->patches.insert_count > slice->rows_max && rows_max >= slice->done)
        slice->n = scan_cut_slice(scan, slice->source, slice->n, (uint32_t)rows_max);
}

/* Consumes the keys that the other sources have within the slice, and shortens the slice if they do
 * not all fit into the batch. */
static int patch_slice(struct task *task, struct lsm_scan *scan, struct slice *slice,
                       struct err *err)
{
    struct scan_source *s = slice->source, *other, *second;
    uint32_t keys_max =
        slice->rows_max - (slice->is_gathered ? scan->n_pending + slice->live_count : 0);
    uint32_t keys = 0, backoff = scan->patch_backoff;
    int code = 0;
    (void)scan_open_positions(scan, s);
    s->ended = true; /* This keeps the slice's own source out of the merge. */
    for (; code == 0 && (other = scan_mark_first(scan, &second)); keys++) {
        struct sst_position position = locate_key(scan, slice, other);
        uint32_t row = slice->is_backward ? slice->edge - position.end : position.row - slice->edge;
        uint32_t end = row + position.end - position.row;
        if (row >= slice->n)
            break;
        if (keys == keys_max || scan_is_batch_full(scan, slice->rows_max) ||
            end + slice->patches.insert_count + (row == end) > slice->rows_max ||
            is_patching_futile(scan, keys, row)) {
            slice->n = row;
            break;
        }
        code = patch_key(task, scan, slice, row, end, err);
        if (slice->patches.insert_count)
            leave_whole_tail(scan, slice);
    }
    s->ended = false;
    if (!scan->patch_delay && scan->patch_backoff == backoff)
        scan->patch_backoff = 0;
    slice->n = scan_cut_slice(scan, s, slice->n, slice->rows_max - slice->patches.insert_count);
    assert(slice->n > 0 && slice->n >= slice->done);
    /* Only dense patches in a tablet without recent writes justify an early purge. */
    enum { DENSE_SHARE = 32 };
    if (!scan->sources[0].mem && keys * DENSE_SHARE >= slice->n)
        scan->interleaved_rows += slice->n;
    if (task->core)
        task_tick(task, 4 * keys);
    return code;
}

/* Moves the slice's source to the key that follows the slice. */
static int pass_slice(struct task *task, struct lsm_scan *scan, const struct slice *slice,
                      struct err *err)
{
    uint32_t edge = to_block_row(slice, slice->n, 0);
    int64_t row = edge;
    if (slice->is_backward)
        row = edge ? (int64_t)sst_block_key_start(slice->source->block, edge - 1) : -1;
    return scan_source_at(task, scan, slice->source, row, err);
}

int scan_take_slice(struct task *task, struct lsm_scan *scan, struct scan_source *s, uint32_t n,
                    bool is_patched, uint32_t rows_max, struct mem_account *account,
                    struct batch **out, struct err *err)
{
    struct slice slice = {
        .source = s, .is_backward = scan->spec.reverse, .n = n, .rows_max = rows_max};
    slice.edge = slice.is_backward ? sst_block_key_end(s->block, s->row) : s->row;
    if (s->block->has_blobs && scan_has_paged_blobs(scan, s->block) &&
        scan_source_load_whole(task, scan, s, err))
        return err->code;
    mark_live(scan, &slice);
    if (task->core)
        task_tick(task, n * (1U + scan->spec.n_tests) / 256);
    if (scan->n_pending && (!slice.is_gathered || scan->n_pending + slice.live_count > rows_max))
        return scan_emit_pending(task, scan, account, out, err); /* The slice comes next. */
    if (is_patched && !scan->patches)
        scan->patches = arena_alloc(&scan->arena, BATCH_ROWS * sizeof *scan->patches);
    slice.patches.items = scan->patches;
    int code = is_patched ? patch_slice(task, scan, &slice, err) : 0;
    if (code)
        return code;
    n = slice.n;
    scan->stats.versions_seen += n;
    scan->stats.rows_tested += scan->spec.n_tests ? n : 0;
    uint32_t count = is_patched ? (uint32_t)simd()->count_marked(slice.live, n) : slice.live_count;
    if (slice.is_gathered)
        append_live(scan, &slice, n);
    else if (slice.patches.count)
        code = scan_emit_patched(task, scan, s, n, slice.live, &slice.patches, account, out, err);
    else if (count)
        code =
            scan_emit_in_order(task, scan, s, n, count < n ? slice.live : NULL, account, out, err);
    if (*out && !slice.patches.count && count < n)
        scan_set_selection(*out, slice.live, n);
    if (code == 0)
        code = pass_slice(task, scan, &slice, err);
    if (code && *out) {
        batch_destroy(*out);
        *out = NULL;
    }
    return code;
}
