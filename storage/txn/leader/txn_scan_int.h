/* txn_scan_int.h: what the files that open and read a scan share. */
#ifndef CAIRN_STORAGE_TXN_LEADER_TXN_SCAN_INT_H
#define CAIRN_STORAGE_TXN_LEADER_TXN_SCAN_INT_H

#include "base/encoding/row.h"
#include "storage/txn/entry/txn_spill.h"
#include "storage/txn/group/lock_table.h"
#include "storage/txn/leader/txn_inherit.h"
#include "storage/txn/leader/txn_scan.h"

/* A provisional row of the reading transaction, copied. */
struct own_row {
    const uint8_t *key, *data;
    uint32_t key_len, len;
    uint32_t span;
    bool deleted;
};

/* Spilled rows that the scan must see: the transaction's own, or committed ones that have not been
 * moved to their table yet. No two transactions have the same key there, because they hold locks.
 * A spill tablet supersedes its ingest tablet, which follows it. */
struct side {
    uint64_t storage;              /* 0 for an ingest tablet. */
    struct lsm_snapshot *snapshot; /* until the scan over it is open */
    struct txn_spill_read read;
    struct txn_spill_scan *scan;
};

struct txn_scan {
    struct arena arena;
    struct txn_scan_spec spec;
    struct lsm_scan_spec lsm_spec;
    struct lsm_snapshot *snapshot; /* It is NULL once `lsm` is open. */
    bool must_read_values;         /* The tablet's rows cannot inherit values. */
    struct txn_inherit_reader inherited;
    struct lsm_scan *lsm; /* NULL: the tablet is not there yet */
    bool all_points;
    struct own_row *own;
    uint32_t n_own, cap_own, at_own;
    bool is_partial;
    uint32_t lsm_rows; /* how many of the tablet's rows to fetch next for merging */
    struct side *sides;
    uint32_t n_sides;
    struct batch *pending; /* tablet rows being merged */
    uint32_t pending_at;
    struct arena row_arena;
    struct datum *values;
    int *columns;
    struct row_columns decoded; /* the spec's columns that are not in the key */
    uint32_t *key_columns;      /* the places of the others */
    uint32_t n_key_columns;
    uint64_t own_rows_out;
    hlc_time bulk_ts; /* see find_bulk_ts */
    /* These members belong to txn_scan_overlay.c. */
    bool is_overlaid; /* The tablet's scan returns the own rows too. */
    bool has_next_window;
    uint64_t overlaid_rows;
    struct kv_span window;
    struct buf window_start, window_end;
    struct kv_scan_stats *earlier_stats; /* The counters of the finished windows, or NULL. */
};

/* The origin of an own row is one of these or an index into `sides`. */
enum { FROM_NOWHERE = -2, FROM_LOCKS = -1 };

/* Finds the next row that supersedes the tablet's, and its origin, which is FROM_NOWHERE at the
 * end. A row in the lock table is newer than a spilled row with its key. */
int txn_scan_peek_own(struct task *task, struct txn_scan *scan, struct own_row *best, int *from,
                      struct err *err) MUST_CHECK;

/* Moves past the row that txn_scan_peek_own has found. */
static inline void txn_scan_pass_own(struct txn_scan *scan, int from)
{
    if (from == FROM_LOCKS)
        scan->at_own++;
    else
        txn_spill_scan_next(scan->sides[from].scan);
}

/* The row must not come before the span. */
static inline bool is_row_in_span(const struct lock_row *row, const struct kv_span *span)
{
    if (span->point)
        return row->key_len == span->start_len && !memcmp(row->key, span->start, span->start_len);
    return !span->end || key_compare(row->key, row->key_len, span->end, span->end_len) < 0;
}

/* Opens scan->lsm on scan->snapshot, which it releases. */
int txn_scan_open_tablet(struct task *task, struct txn_scan *scan, struct err *err) MUST_CHECK;

/* ---- txn_scan_own.c ---- */
/* Fills scan->own with the rows that the read sees of its own transaction. */
void txn_scan_copy_own(struct txn_scan *scan, struct txn_group *g, const struct kv_read *read);

/* ---- txn_scan_overlay.c ---- */
bool txn_scan_may_overlay(const struct txn_scan *scan);
/* Opens scan->lsm on the tablet and the own rows, for the first or the next window. */
int txn_scan_open_overlay(struct task *task, struct txn_scan *scan, struct err *err) MUST_CHECK;
void txn_scan_add_earlier_stats(const struct txn_scan *scan, struct kv_scan_stats *to);

#endif
