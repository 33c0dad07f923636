/* lsm_span_rows.h: counts and copies the rows of a file that lie within a set of key spans.
 *
 * The functions may run on any core. The caller holds a reference on the file.
 */
#ifndef CAIRN_STORAGE_LSM_LSM_SPAN_ROWS_H
#define CAIRN_STORAGE_LSM_LSM_SPAN_ROWS_H

#include "storage/lsm/lsm_spans.h"

struct lsm_file;
struct lsm_out;

/* Makes lsm_snapshot_files leave out the files whose key bounds overlap no span. */
void lsm_span_rows_select_files(struct lsm_spans spans, struct lsm_snapshot *snapshot);

/* Counts the row versions exactly. It reads one block for each bound that falls within the file. */
int lsm_span_rows_count(struct task *task, struct lsm_spans spans, const struct lsm_file *file,
                        uint64_t *row_count, struct err *err) MUST_CHECK;
/* Finds out whether the spans have any row version. It stops at the first span that has one. */
int lsm_span_rows_find(struct task *task, struct lsm_spans spans, const struct lsm_file *file,
                       bool *is_found, struct err *err) MUST_CHECK;
/* Returns whether a memtable has a version within the spans. It must run on the tree's core. */
bool lsm_span_rows_need_flush(struct lsm_spans spans, const struct lsm *lsm);
/* Writes all versions within the spans to new, durable files of the same run, with the columns of
 * `lsm`, on whose core it must run. It fails if `lsm` is closed or dropped. The caller ends *out
 * with lsm_out_done in any case. */
int lsm_span_rows_copy(struct task *task, struct lsm_spans spans, struct lsm_file *file,
                       struct lsm *lsm, struct lsm_out *out, struct err *err) MUST_CHECK;

#endif
