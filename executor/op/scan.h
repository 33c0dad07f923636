/* scan.h: functions through which other operators add runtime filters to a SCAN or read its data
 * themselves. */
#ifndef CAIRN_EXECUTOR_OP_SCAN_H
#define CAIRN_EXECUTOR_OP_SCAN_H

#include "executor/key_filter.h"
#include "storage/kv.h"

/* Adds a runtime filter, which allows the scan to omit the rows whose `column` fails it. Call this
 * before the first row is requested. The scan stops using the filter at the next rewind. */
void scan_add_filter(struct op *op, uint32_t column, const struct key_filter *filter);

/* Returns whether `column` is the first key column, and each of its values is in one shard. */
bool scan_is_clustered_by(const struct op *op, uint32_t column);

struct exec;
struct plan_scan;

/* Returns whether the scan reads a whole sharded table that has so few rows that it merges them by
 * key. Test suites of applications often rely on that order, which a single tablet also gives. */
bool scan_merges_small_table(const struct exec *x, const struct plan_scan *plan);

struct topn_threshold;

/* Announces that only the rows of `op` that pass a top-N sort's threshold matter. If `op` is a
 * SCAN, possibly below projections that cannot fail, each of its parallel workers applies such a
 * threshold itself. Call this before the first row is requested. It holds until a rewind. */
void scan_expect_top_rows(struct op *op, const struct topn_threshold *threshold);

/* Lets the SCAN `op` return summaries (storage/kv_scan_summary.h), unless it filters or locks rows
 * itself. Each time it has read to its end, it adds the rows that it left out to *omitted_rows. */
void scan_allow_summaries(struct op *op, _Atomic uint64_t *omitted_rows);

/* Announces that the caller will lock every row that `op` returns. If
 * `op` is a SCAN whose conditions are all evaluated by the storage layer, possibly below
 * projections, that SCAN may then lock the rows while it reads them (storage/kv_lock_ahead.h).
 * Unless the caller `takes_all` rows before it does anything else, this applies only to a SCAN of a
 * single key. */
void scan_expect_locks(struct op *op, const struct kv_schema *schema, uint8_t mode, uint8_t wait,
                       bool takes_all);

/* Opens the SCAN and sends its first requests, unless it is open, locks rows, or has an expression
 * that must wait for its turn (append_prefetch.h). */
int scan_prefetch(struct op *op, struct err *err) MUST_CHECK;

/* Builds the scan's storage request without its spans, for an operator that reads the table itself
 * with its own spans. *out is valid until the next call. Sets *is_empty if no row can pass the
 * scan's conditions. */
int scan_make_spec(struct op *op, struct kv_scan_spec *out, bool *is_empty,
                   struct err *err) MUST_CHECK;
/* Computes the scan's single key span for the current outer values. Sets *is_empty if no row can be
 * in it. */
int scan_make_span(struct op *op, struct arena *arena, struct kv_span *out, bool *is_empty,
                   struct err *err) MUST_CHECK;
/* Adds the statistics of `scan`, which another operator ran on this SCAN's behalf, to its own. */
void scan_count(struct op *op, const struct kv_scan *scan);

struct plan_actual;

/* Adds to `actual` what the SCAN has read but has not counted yet, because it is still open. */
void scan_add_open_counts(const struct op *op, struct plan_actual *actual);

#endif
