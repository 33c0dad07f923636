/* lsm_scan_slice.c: takes consecutive rows of a block at once.
 *
 * A slice begins at the key on which its source stands, and its rows are numbered in the direction
 * of the scan. This file finds the rows that are visible and pass the tests, and the places of the
 * keys that other sources have among them.
 */
#include <assert.h>

#include "base/simd/simd.h"
#include "storage/lsm/lsm_scan_int.h"

/* A patch takes as long as this many merged keys. The rows of a memtable are scattered in memory
 * and must be parsed, which costs each scan about as much as flushing them costs once. */
enum { FILE_WEIGHT = 4, MEMTABLE_WEIGHT = 48 };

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
    uint32_t key_count, keys_max; /* The keys of other sources that it has taken, and may take. */
    /* A source that has not moved since its key was found at `position`, or NULL. */
    const struct scan_source *located;
    struct sst_position position;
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

/* Inserted rows push the last rows of a block out of the batch. This shortens the slice so that
 * those are enough for another slice, and need not be gathered. */
static void leave_whole_tail(const struct lsm_scan *scan, struct slice *slice)
{
    uint32_t left = slice->is_backward ? slice->edge : slice->source->block->n_rows - slice->edge;
    int64_t rows_max = left - 2 * OPTIMIZATION(block_slice_rows);
    if (left + slice->patches.insert_count > slice->rows_max && rows_max >= slice->done)
        slice->n = scan_cut_slice(scan, slice->source, slice->n, (uint32_t)rows_max);
}

/* Moves past the slice's rows [row, end), which have the key of another source. */
static void pass_rows(struct lsm_scan *scan, struct slice *slice, uint32_t row, uint32_t end,
                      bool is_superseded)
{
    for (uint32_t k = row; k < end && is_superseded; k++)
        bit_clear(slice->live, k);
    if (slice->is_gathered)
        append_live(scan, slice, row);
    slice->done = end;
}

/* Notes that the last pending row takes the place of the slice's rows [row, end). */
static void add_patch(const struct lsm_scan *scan, struct slice *slice, uint32_t row, uint32_t end)
{
    if (slice->is_gathered)
        return;
    slice->patches.items[slice->patches.count++] = (struct scan_patch){(uint16_t)row, row == end};
    slice->patches.insert_count += row == end;
    if (slice->patches.insert_count)
        leave_whole_tail(scan, slice);
}

/* Merges the key of the first sources into the slice, whose rows [row, end) have that key. */
static int patch_key(struct task *task, struct lsm_scan *scan, struct slice *slice, uint32_t row,
                     uint32_t end, struct err *err)
{
    const struct scan_source *s = slice->source;
    struct scan_row best = {0};
    hlc_time best_ts = 0;
    int code = scan_look_at_first(task, scan, &best, &best_ts, err);
    if (code)
        return code;
    uint32_t first = to_block_row(slice, row, end - row);
    if (has_newer_version(scan, s->block, first, first + end - row, best_ts))
        best = (struct scan_row){0};
    pass_rows(scan, slice, row, end, best.node || best.block);
    if (!scan_is_key_private(scan)) {
        scan->skipped_keys += FILE_WEIGHT;
        scan->memtable_work += best.node ? MEMTABLE_WEIGHT - FILE_WEIGHT : 0;
    }
    /* A long scan will meet the other rows of a newer block too, so it tests them at once. */
    if (best.block && scan->spec.n_tests &&
        OPTIMIZATION_CHOOSES(patched_slices, scan->stats.versions_seen >= BATCH_ROWS))
        for (size_t i = 0; i < scan->n_sources; i++)
            if (scan->sources[i].block == best.block)
                scan_source_mask(scan, &scan->sources[i]);
    uint32_t pending = scan->n_pending;
    code = scan_take_version(task, scan, &best, err);
    if (scan->n_pending > pending)
        add_patch(scan, slice, row, end);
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

/* Returns whether the slice takes one more key, which belongs at its rows [row, end). If the key
 * does not fit into the batch, the slice ends before it. */
static bool admit_key(struct lsm_scan *scan, struct slice *slice, uint32_t row, uint32_t end)
{
    if (row >= slice->n)
        return false;
    if (slice->key_count == slice->keys_max || scan_is_batch_full(scan, slice->rows_max) ||
        end + slice->patches.insert_count + (row == end) > slice->rows_max ||
        is_patching_futile(scan, slice->key_count, row)) {
        slice->n = row;
        return false;
    }
    slice->key_count++;
    return true;
}

/* Returns the position of the key on which another source stands. */
static struct sst_position locate_key(struct lsm_scan *scan, struct slice *slice,
                                      struct scan_source *other)
{
    if (other == slice->located)
        return slice->position;
    uint32_t from = slice->is_backward ? 0 : slice->edge + slice->done;
    return scan_locate_key(scan, slice->source, other, from);
}

/* Returns whether the first row of each key in the block of `other` is visible and supersedes the
 * slice's rows, so that no timestamp has to be compared. */
static bool may_patch_stretch(const struct lsm_scan *scan, const struct slice *slice,
                              const struct scan_source *other)
{
    const struct sst_block *newer = other->block;
    return other->row_positions && !slice->is_backward && !newer->has_blobs &&
           newer->max_ts <= scan->spec.ts && newer->min_ts > slice->source->block->max_ts;
}

/* Merges consecutive keys of the block of `other` into the slice by their cached positions. The
 * first key has been admitted at `position`. The stretch ends before the key of `second`. */
static int patch_stretch(struct task *task, struct lsm_scan *scan, struct slice *slice,
                         struct scan_source *other, struct scan_source *second,
                         struct sst_position position, struct err *err)
{
    struct sst_older_block older = scan_name_block(slice->source);
    struct scan_row newer = {
        .block = other->block, .row = other->row, .file = other->run->files[other->file_at]};
    if (second)
        slice->position = locate_key(scan, slice, second);
    slice->located = second;
    scan_source_mask(scan, other);
    do {
        uint32_t row = position.row - slice->edge, end = position.end - slice->edge;
        bool is_deleted = sst_block_is_deleted(newer.block, newer.row);
        pass_rows(scan, slice, row, end, true);
        scan->skipped_keys += FILE_WEIGHT + is_deleted;
        scan->stats.versions_seen++;
        scan->stats.rows_tested += !is_deleted && scan->spec.n_tests;
        if (!is_deleted && (other->mask_all || bit_get(other->mask, newer.row))) {
            scan_append_row(scan, &newer);
            add_patch(scan, slice, row, end);
        }
        newer.row = sst_block_key_end(newer.block, newer.row);
    } while (newer.row < newer.block->n_rows &&
             sst_row_positions_get(other->row_positions, newer.row, older, &position) &&
             (!second || position.row < slice->position.row) &&
             admit_key(scan, slice, position.row - slice->edge, position.end - slice->edge));
    return scan_source_at(task, scan, other, newer.row, err);
}

/* Consumes the keys that the other sources have within the slice, and shortens the slice if they do
 * not all fit into the batch. */
static int patch_slice(struct task *task, struct lsm_scan *scan, struct slice *slice,
                       struct err *err)
{
    struct scan_source *s = slice->source, *other, *second;
    uint32_t backoff = scan->patch_backoff;
    int code = 0;
    slice->keys_max =
        slice->rows_max - (slice->is_gathered ? scan->n_pending + slice->live_count : 0);
    s->ended = true; /* This keeps the slice's own source out of the merge. */
    while (code == 0 && (other = scan_mark_first(scan, &second))) {
        struct sst_position position = locate_key(scan, slice, other);
        uint32_t row = slice->is_backward ? slice->edge - position.end : position.row - slice->edge;
        uint32_t end = row + position.end - position.row;
        if (!admit_key(scan, slice, row, end))
            break;
        if (slice->located && slice->located->is_first)
            slice->located = NULL;
        if (may_patch_stretch(scan, slice, other) && !(second && second->is_first))
            code = patch_stretch(task, scan, slice, other, second, position, err);
        else
            code = patch_key(task, scan, slice, row, end, err);
    }
    s->ended = false;
    if (!scan->patch_delay && scan->patch_backoff == backoff)
        scan->patch_backoff = 0;
    slice->n = scan_cut_slice(scan, s, slice->n, slice->rows_max - slice->patches.insert_count);
    assert(slice->n > 0 && slice->n >= slice->done);
    /* Only dense patches in a tablet without recent writes justify an early purge. */
    enum { DENSE_SHARE = 32 };
    if (!scan->sources[0].mem && slice->key_count * DENSE_SHARE >= slice->n)
        scan->interleaved_rows += slice->n;
    if (task->core)
        task_tick(task, 4 * slice->key_count);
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
