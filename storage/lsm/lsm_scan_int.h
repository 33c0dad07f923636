/* lsm_scan_int.h: the inside of a scan.
 *
 *     lsm_scan.c         spans, choosing the next stretch, rows one by one
 *     lsm_scan_source.c  cursors over memtables and runs, forward and backward
 *     lsm_scan_hide.c    passing rows of a run that a newer one hides, many at a time
 *     lsm_scan_deleted.c jumping over ranges of deleted keys
 *     lsm_scan_slice.c   taking consecutive rows of a block at once
 *     lsm_scan_summary.c replacing whole blocks by their bounds
 *     lsm_scan_reverse.c turning a slice around for a backward scan
 *     lsm_scan_patch.c   splicing the rows of other sources into a slice
 *     lsm_scan_position.c finding where the keys of other sources belong in a block
 *     lsm_scan_pause.c   giving up the snapshot between batches
 *     lsm_scan_value.c   measuring and fetching long values
 *     lsm_scan_batch.c   batches: slices of a block as they lie, or rows gathered from many places
 *
 * A source stands on a key: all sources of a snapshot (memtables newest first, then runs newest
 * first) are merged by key. A run's cursor knows its key from the index before its block is
 * loaded. The stretch of one source up to the next key of any other needs no merging: of a block
 * it is a slice.
 */
#ifndef CAIRN_STORAGE_LSM_LSM_SCAN_INT_H
#define CAIRN_STORAGE_LSM_LSM_SCAN_INT_H

#include "base/config/optimization.h"
#include "base/runtime/scan_memory.h"
#include "storage/lsm/deleted_ranges.h"
#include "storage/lsm/lsm_read.h"
#include "storage/lsm/lsm_readers.h"
#include "storage/sst/sst_keys.h"
#include "storage/sst/sst_row_positions.h"

struct scan_source {
    const struct memtable *mem; /* NULL: a run */
    const struct mem_node *node;
    const struct lsm_run *run;
    size_t file_at;
    struct sst_index *index; /* of the file; pinned */
    struct sst_zones *zones; /* likewise; only with tests */
    uint32_t block_at;
    struct sst_block
        *block;   /* NULL: not loaded; the cursor stands at its first (reverse: last) key */
    uint32_t row; /* a version of the current key (its newest) */
    bool is_oldest;
    bool ended;
    bool mask_ready; /* mask holds the tests' results on the block */
    bool mask_all;   /* every test holds for every row: no mask needed */
    bool has_blob_test;
    uint64_t *mask;
    size_t mask_words;
    const uint8_t *key; /* current */
    uint32_t key_len;
    struct sst_keys keys; /* of the block */
    bool is_first;        /* of all sources it stands on the next key, alone or with others */
    struct sst_positions positions; /* The block positions of other sources' keys. */
    struct sst_row_positions *row_positions; /* Those of the block's own rows. Pinned, or NULL. */
};

/* One row of the batch being gathered. */
struct scan_row {
    const struct mem_node *node;
    struct sst_block *block;
    uint32_t row;
    uint32_t span;
    struct lsm_file *file;
};

struct scan_column {
    uint32_t id;
    uint8_t kind;
    int16_t dec_scale;
    int32_t key_part; /* -1: not in the key */
    struct datum absent;
};

/* Counters that outlive the scan: batches handed out count their late decoding here. */
struct scan_counters {
    _Atomic uint32_t refs;
    _Atomic uint64_t columns; /* bit set of the first 64 output columns decoded */
    _Atomic uint64_t values_decoded;
};

/* The stretch of deleted keys that a scan is passing. */
struct scan_deleted {
    /* The keys of the last step if all of them were deleted, or else 0, and their last change. */
    uint64_t step_key_count;
    hlc_time step_ts;
    bool has_newer; /* The step has met a version above the scan's timestamp. */
    bool is_open;   /* `range` is the stretch up to the first key of the last step. */
    struct deleted_range range, known;
    uint64_t new_key_count; /* The keys of the stretch that no known range covers. */
    uint64_t lookup_at, lookup_gap;
    bool has_pruned;
    struct buf pruned; /* The furthest key of the span's pruned blocks, which may have live rows. */
};

struct lsm_scan {
    struct lsm_snapshot *snapshot; /* It is NULL while the scan is paused. */
    struct lsm_reader reader;
    uint64_t generation;   /* That of the reader's snapshot into which the sources point. */
    struct buf resume_key; /* The bound of the span's remaining keys. Empty if there are none. */
    bool must_seek;
    struct lsm_scan_spec spec;
    struct arena arena;          /* of the scan */
    struct arena scratch;        /* of one step */
    struct buf bytes;            /* scratch keys */
    struct scan_column *columns; /* [n_columns] */
    struct scan_column *test_columns;
    sst_columns wanted; /* The columns that are returned or tested. */
    sst_columns whole;  /* Those that are loaded with all their pages. */
    uint64_t span_rows; /* The rows that were gathered one by one in the current span. */
    struct enc_test *tests;
    struct scan_source *sources;
    size_t n_sources, cap_sources;
    const struct scan_source *last_first;
    uint32_t keys_alone; /* steps in a row in which that one stood first alone */
    uint32_t keys_tied;  /* ... in which several stood first */
    uint32_t span_at;
    bool in_span;
    bool points;
    bool has_enough;  /* kv_span.wants_one: that one is there */
    uint32_t n_tried; /* keys, for it */
    struct kv_span span; /* the current one, `everything` included */
    hlc_time uncertain;
    struct scan_row *pending;
    uint32_t n_pending, cap_pending;
    struct sst_cached **pins; /* blocks of pending rows */
    size_t n_pins, cap_pins;
    /* The sizes of these blocks without the first, and of the long values of the pending rows. */
    uint64_t pinned_bytes, long_bytes;
    uint64_t pinned_bytes_max, long_bytes_max, refused_bytes;
    sst_columns returned_bytes; /* The returned columns of variable length, outside the key. */
    uint32_t patch_delay, patch_backoff; /* The stretches to take before patching is tried again. */
    struct scan_patch *patches;          /* Room for BATCH_ROWS, allocated on first use. */
    struct sst_value_reader values;
    struct kv_scan_stats stats;
    /* The work spent on deleted keys that a purge would save, in units of one merged key. */
    uint64_t skipped_keys;
    uint64_t memtable_work; /* The further work that a flush alone would save, in the same unit. */
    struct scan_deleted deleted;
    uint64_t interleaved_rows; /* Rows that were copied because the keys of files alternate. */
    struct sst_reads reads;
    uint64_t answered_waits;   /* reads.waits when a prefetch was last considered. */
    uint32_t prefetched_spans; /* That many spans, in the scan's order, need no further prefetch. */
    struct scan_counters *counters;
    uint64_t *scratch_mask;
    size_t scratch_words;
    bool may_summarize;
    uint64_t omitted_rows; /* Summaries have left these out, and the caller has not been told. */
};

static inline bool scan_is_batch_full(const struct lsm_scan *scan, uint32_t rows_max)
{
    return scan->n_pending >= rows_max || scan->pinned_bytes >= scan->pinned_bytes_max ||
           scan->long_bytes >= scan->long_bytes_max;
}

static inline bool scan_has_ended(const struct lsm_scan *scan)
{
    return !scan->in_span && scan->span_at >= (scan->spec.n_spans ? scan->spec.n_spans : 1);
}

/* Returns whether the next key comes from an overlay, so that no purge would save its cost. */
static inline bool scan_is_key_private(const struct lsm_scan *scan)
{
    return scan->sources[0].is_first && scan->sources[0].mem && scan->sources[0].mem->is_overlay;
}

/* ---- lsm_scan.c, where these are described ---- */
void scan_set_up_sources(struct lsm_scan *scan);
void scan_release_snapshot(struct lsm_scan *scan);
void scan_append_row(struct lsm_scan *scan, const struct scan_row *row);
struct scan_source *scan_mark_first(struct lsm_scan *scan, struct scan_source **second);
int scan_look_at_first(struct task *task, struct lsm_scan *scan, struct scan_row *best,
                       hlc_time *best_ts, struct err *err) MUST_CHECK;
int scan_take_version(struct task *task, struct lsm_scan *scan, const struct scan_row *best,
                      struct err *err) MUST_CHECK;

/* ---- lsm_scan_slice.c ---- */
/* Returns how many of the source's next `n` rows fit into a batch that ends between keys. Returns 0
 * if the first key has more than `rows_max` versions. */
uint32_t scan_cut_slice(const struct lsm_scan *scan, const struct scan_source *s, uint32_t n,
                        uint32_t rows_max);
/* Takes up to `n` rows of the source's block, as a batch or as pending rows. Unless `is_patched`,
 * no other source has a key among them. */
int scan_take_slice(struct task *task, struct lsm_scan *scan, struct scan_source *s, uint32_t n,
                    bool is_patched, uint32_t rows_max, struct mem_account *account,
                    struct batch **out, struct err *err) MUST_CHECK;

/* ---- lsm_scan_summary.c ---- */
/* Summarizes the source's next blocks that end before `end`, which may be NULL, or first returns
 * the pending rows. It leaves *out NULL if the next block must be read. */
int scan_take_summary(struct task *task, struct lsm_scan *scan, struct scan_source *s,
                      const struct bytes_view *end, struct mem_account *account, struct batch **out,
                      struct err *err) MUST_CHECK;

/* ---- lsm_scan_position.c ---- */
/* Returns the position in the loaded block of `s` of the key on which `other` stands. That key must
 * follow the key of `s` in the scan's direction, and its position must not be below `from`. */
struct sst_position scan_locate_key(struct lsm_scan *scan, struct scan_source *s,
                                    struct scan_source *other, uint32_t from);
/* Returns other->row_positions, or NULL if no block is loaded or positions are not cached. */
struct sst_row_positions *scan_open_row_positions(struct scan_source *other);
struct sst_older_block scan_name_block(const struct scan_source *s);

/* ---- lsm_scan_reverse.c ---- */
/* Reverses the order of at most BATCH_ROWS bits. `out` may be `bits`. */
void scan_reverse_bits(uint64_t *out, const uint64_t *bits, uint32_t n);
/* Acts as scan_emit_slice on the source's next `n` rows. The batch and `live` are in the direction
 * of the scan. */
int scan_emit_in_order(struct task *task, struct lsm_scan *scan, struct scan_source *s, uint32_t n,
                       const uint64_t *live, struct mem_account *account, struct batch **out,
                       struct err *err) MUST_CHECK;

/* ---- lsm_scan_source.c ---- */
int scan_source_seek(struct task *task, struct lsm_scan *scan, struct scan_source *s,
                     struct err *err) MUST_CHECK;
/* Past the current key, in the scan's direction. */
int scan_source_next(struct task *task, struct lsm_scan *scan, struct scan_source *s,
                     struct err *err) MUST_CHECK;
/* Onto row `row` (the first version of a key) of the loaded block; behind its rows (or before
 * them): on to the next block. */
int scan_source_at(struct task *task, struct lsm_scan *scan, struct scan_source *s, int64_t row,
                   struct err *err) MUST_CHECK;
/* Loads the block the cursor stands at. */
int scan_source_load(struct task *task, struct lsm_scan *scan, struct scan_source *s,
                     struct err *err) MUST_CHECK;
/* Makes the wanted columns of the loaded block, and of all later ones, readable as vectors. */
int scan_source_load_whole(struct task *task, struct lsm_scan *scan, struct scan_source *s,
                           struct err *err) MUST_CHECK;
/* Can no row of the (not loaded) block match? Notes which tests hold for all. */
bool scan_block_pruned(struct lsm_scan *scan, struct scan_source *s);
/* Returns whether the zone map proves test `i` for all `rows` rows of the source's block. */
bool scan_zone_passes_all(struct lsm_scan *scan, struct scan_source *s, uint16_t i, uint32_t rows);
/* Skips the block the cursor stands at. */
int scan_source_skip_block(struct task *task, struct lsm_scan *scan, struct scan_source *s,
                           struct err *err) MUST_CHECK;
void scan_source_done(struct scan_source *s);
/* The tests' results on the loaded block, computed once. */
void scan_source_mask(struct lsm_scan *scan, struct scan_source *s);

/* ---- lsm_prefetch.c ---- */
static inline bool scan_wants_prefetch(const struct lsm_scan *scan)
{
    return scan->reads.waits != scan->answered_waits;
}
/* Prefetches for at most `rows_max` of the spans that have not begun. */
void scan_prefetch_spans(struct task *task, struct lsm_scan *scan, uint32_t rows_max);
/* Prefetches values of the pending rows from `next` on, unless `next` is below *covered. Sets
 * *covered to the first row that is left out. */
void scan_prefetch_values(struct task *task, struct lsm_scan *scan, uint32_t next,
                          sst_columns wanted, uint32_t *covered);

/* ---- lsm_scan_deleted.c ---- */
/* Reports that the current step has passed nothing but `count` deleted keys, whose versions are at
 * or below `ts`. A step that does not report this ends the stretch. */
static inline void scan_note_deleted(struct lsm_scan *scan, uint64_t count, hlc_time ts)
{
    if (scan->deleted.has_newer || scan->spec.with_row ||
        OPTIMIZATION(deleted_range_keys) == OPTIMIZATION_NEVER)
        return;
    scan->deleted.step_key_count = count;
    scan->deleted.step_ts = ts;
}
/* Notes which writes the span's ranges account for. It must precede the seeks of the sources. */
void scan_deleted_begin_span(struct lsm_scan *scan);
/* Takes the result of the last step into account before the next one, which begins at the key of
 * `first`. Sets *has_jumped if it has moved the sources instead. */
int scan_deleted_advance(struct task *task, struct lsm_scan *scan, const struct scan_source *first,
                         bool *has_jumped, struct err *err) MUST_CHECK;
/* Reports that the source's block is about to be skipped unread. */
void scan_deleted_note_pruned(struct lsm_scan *scan, const struct scan_source *s);
/* Ends the stretch. `is_exhausted` tells that the span has no further key. */
void scan_deleted_end_span(struct lsm_scan *scan, bool is_exhausted);
void scan_deleted_done(struct lsm_scan *scan);

/* ---- lsm_scan_hide.c ---- */
/* Of the sources that stand first, older ones go past what the newest one's block hides, which may
 * be nothing. */
int scan_pass_hidden(struct task *task, struct lsm_scan *scan, struct err *err) MUST_CHECK;

/* ---- lsm_scan_patch.c ---- */
/* The places of the pending rows within a slice, in key order. */
struct scan_patches {
    uint32_t count, insert_count;
    struct scan_patch {
        uint16_t row;   /* The row of the slice that it replaces or precedes. */
        bool is_insert; /* The slice has no row with its key. */
    } *items;
};
/* Acts as scan_emit_in_order, but splices the pending rows in and sets the selection. `live` must
 * not be NULL. */
int scan_emit_patched(struct task *task, struct lsm_scan *scan, struct scan_source *s, uint32_t n,
                      const uint64_t *live, const struct scan_patches *patches,
                      struct mem_account *account, struct batch **out, struct err *err) MUST_CHECK;

/* ---- lsm_scan_pause.c ---- */
/* Gives a paused scan a snapshot again, and sets `must_seek` if its position is lost. */
void scan_resume(struct lsm_scan *scan);
void scan_unregister(struct lsm_reader *reader);
int scan_restore_position(struct task *task, struct lsm_scan *scan, struct err *err) MUST_CHECK;

/* ---- lsm_scan_value.c ---- */
/* Returns the size of the blobs that a batch would fetch for a row, apart from those whose
 * references are in pages. */
uint64_t scan_long_bytes(const struct lsm_scan *scan, const struct sst_block *block, uint32_t row);
/* Returns whether a returned column of the block has such references. */
bool scan_has_paged_blobs(const struct lsm_scan *scan, const struct sst_block *block);
/* Adds the size of a row's blobs whose references are in pages to scan->long_bytes. */
int scan_add_paged_bytes(struct task *task, struct lsm_scan *scan, const struct scan_row *row,
                         struct err *err) MUST_CHECK;
/* Returns about how many bytes a batch would copy or fetch for a row in memory. */
uint64_t scan_node_bytes(const struct lsm_scan *scan, const struct mem_node *node);
/* Charges `bytes` that are about to be fetched, and waits for them if the scan may. */
int scan_reserve(struct task *task, struct lsm_scan *scan, uint64_t bytes, uint64_t *charged_bytes,
                 struct err *err) MUST_CHECK;
/* Replaces the reference in *value by the blob or inherited value, or by a placeholder. */
int scan_fetch(struct task *task, struct lsm_scan *scan, const struct scan_row *row,
               uint32_t column_id, struct arena *arena, struct datum *value,
               struct err *err) MUST_CHECK;
/* Replaces a value in a memtable by a placeholder or a copy, if the scan needs one. */
void scan_detach_value(struct task *task, const struct lsm_scan *scan, const struct mem_node *node,
                       uint32_t column_id, struct arena *arena, struct bytes_view *value);

/* ---- lsm_scan_batch.c ---- */
/* Sets the selection of a batch of `n` rows from a bitmap. */
void scan_set_selection(struct batch *b, const uint64_t *live, uint32_t n);
void scan_pin_block(struct lsm_scan *scan, struct sst_block *block);
void scan_drop_pins(struct lsm_scan *scan);
/* Rows [first, first + n) of the source's block; live: bit k = row first + k is in (NULL: all).
 * The caller sets the selection. */
int scan_emit_slice(struct task *task, struct lsm_scan *scan, struct scan_source *s, uint32_t first,
                    uint32_t n, const uint64_t *live, struct mem_account *account,
                    struct batch **out, struct err *err) MUST_CHECK;
/* The pending rows. */
int scan_emit_pending(struct task *task, struct lsm_scan *scan, struct mem_account *account,
                      struct batch **out, struct err *err) MUST_CHECK;
/* Returns a value to be tested. A long one is fetched into scan->scratch, and charged. */
int scan_value(struct task *task, struct lsm_scan *scan, const struct scan_row *row,
               const struct scan_column *column, uint64_t *charged_bytes, struct datum *out,
               struct err *err) MUST_CHECK;
void scan_counters_unref(struct scan_counters *c);

#endif
