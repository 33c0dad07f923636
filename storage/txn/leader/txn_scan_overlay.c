/* txn_scan_overlay.c: hands a transaction's own rows to the tablet's scan as an overlay, so that
 * the scan still returns whole blocks.
 *
 * The rows of the lock table fit into one overlay. Spilled rows may not fit into memory, so their
 * span is read in consecutive key ranges, called windows, each of which has its own overlay.
 */
#include "base/config/optimization.h"
#include "base/runtime/task.h"
#include "storage/lsm/lsm_overlay.h"
#include "storage/lsm/lsm_scan_pause.h"
#include "storage/txn/leader/txn_scan_int.h"

bool txn_scan_may_overlay(const struct txn_scan *scan)
{
    uint32_t limit = scan->spec.rows_wanted;
    return scan->snapshot && !scan->all_points && (!scan->n_sides || scan->spec.n_spans == 1) &&
           OPTIMIZATION_CHOOSES(overlay_own_rows,
                                !limit || limit >= OPTIMIZATION(block_slice_rows));
}

/* Lets the window reach from where the last one ended to the end of the scan. */
static void begin_window(struct txn_scan *scan)
{
    struct kv_span last = scan->window;
    scan->window = scan->spec.spans[0];
    scan->lsm_spec.spans = &scan->window;
    if (!scan->has_next_window)
        return;
    if (!scan->earlier_stats)
        scan->earlier_stats = arena_new(&scan->arena, struct kv_scan_stats);
    lsm_scan_stats_add(scan->lsm, scan->earlier_stats);
    scan->snapshot = lsm_scan_snapshot(scan->lsm);
    lsm_scan_close(scan->lsm);
    scan->lsm = NULL;
    scan->has_next_window = false;
    scan->lsm_rows *= scan->lsm_rows < 4 * BATCH_ROWS ? 4 : 1;
    struct buf start = scan->window_start;
    scan->window_start = scan->window_end;
    scan->window_end = start;
    if (scan->spec.reverse) {
        scan->window.end = last.start;
        scan->window.end_len = last.start_len;
    } else {
        scan->window.start = last.end;
        scan->window.start_len = last.end_len;
    }
}

/* Ends the window at the row. A backward window includes the row, and a forward one does not. */
static void end_window(struct txn_scan *scan, const struct own_row *row)
{
    struct buf *bound = scan->spec.reverse ? &scan->window_start : &scan->window_end;
    buf_reset(bound);
    buf_put(bound, row->key, row->key_len);
    if (scan->spec.reverse) {
        scan->window.start = bound->data;
        scan->window.start_len = row->key_len;
    } else {
        scan->window.end = bound->data;
        scan->window.end_len = row->key_len;
    }
    scan->has_next_window = true;
}

static int fill_overlay(struct task *task, struct txn_scan *scan, struct lsm_snapshot *overlay,
                        struct err *err)
{
    enum { ROW_UNITS = 8 };
    for (int64_t rows = 0, bytes = 0; !scan->has_next_window; rows++) {
        struct own_row own = {0};
        int from = FROM_NOWHERE, code = txn_scan_peek_own(task, scan, &own, &from, err);
        if (code || from == FROM_NOWHERE)
            return code;
        if (scan->n_sides && (rows >= scan->lsm_rows || bytes >= OPTIMIZATION(overlay_bytes)))
            end_window(scan, &own);
        if (scan->has_next_window && !scan->spec.reverse)
            break;
        lsm_overlay_put(task, overlay,
                        &(struct lsm_write){.op = own.deleted ? LSM_DELETE : LSM_PUT,
                                            .key = own.key,
                                            .key_len = own.key_len,
                                            .ts = scan->lsm_spec.ts,
                                            .row = own.data,
                                            .row_len = own.len});
        bytes += own.key_len + own.len;
        scan->overlaid_rows++;
        txn_scan_pass_own(scan, from);
        task_tick(task, ROW_UNITS);
    }
    return 0;
}

/* Returns whether the own rows have been so dense that copying them into overlays gains nothing. */
static bool is_mostly_own(const struct txn_scan *scan)
{
    enum { VERSIONS_PER_OWN_ROW = 4 };
    return scan->earlier_stats && scan->overlaid_rows >= (uint64_t)OPTIMIZATION(dense_own_rows) &&
           scan->earlier_stats->versions_seen < scan->overlaid_rows * VERSIONS_PER_OWN_ROW;
}

int txn_scan_open_overlay(struct task *task, struct txn_scan *scan, struct err *err)
{
    if (scan->n_sides)
        begin_window(scan);
    if (is_mostly_own(scan)) { /* txn_scan.c merges the rest of the span row by row. */
        scan->is_overlaid = false;
        scan->lsm_spec.with_key = scan->lsm_spec.with_span = true;
        return txn_scan_open_tablet(task, scan, err);
    }
    struct lsm_snapshot *base = scan->snapshot;
    scan->snapshot = lsm_overlay_create(base);
    lsm_snapshot_release(base);
    int code = fill_overlay(task, scan, scan->snapshot, err);
    return code ? code : txn_scan_open_tablet(task, scan, err);
}

void txn_scan_add_earlier_stats(const struct txn_scan *scan, struct kv_scan_stats *to)
{
    const struct kv_scan_stats *earlier = scan->earlier_stats;
    to->rows_out += earlier->rows_out;
    to->rows_tested += earlier->rows_tested;
    to->versions_seen += earlier->versions_seen;
    to->blocks_pruned += earlier->blocks_pruned;
    to->blocks_read += earlier->blocks_read;
    to->blocks_from_disk += earlier->blocks_from_disk;
    to->bytes_from_disk += earlier->bytes_from_disk;
    to->values_decoded += earlier->values_decoded;
}
