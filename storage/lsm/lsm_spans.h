/* lsm_spans.h: counts and copies the rows of a file that lie within a set of key spans.
 *
 * The functions may run on any core. The caller holds a reference on the file.
 */
#ifndef CAIRN_STORAGE_LSM_LSM_SPANS_H
#define CAIRN_STORAGE_LSM_LSM_SPANS_H

#include "storage/lsm/lsm.h"

struct lsm_file;
struct lsm_out;

/* The spans ascend and are disjoint, but may touch. None of them is a point. */
struct lsm_spans {
    const struct kv_span *items;
    uint32_t count;
};

/* Returns the number of starts and ends at or below the key, which is odd within a span. */
uint32_t lsm_spans_locate(struct lsm_spans spans, const uint8_t *key, size_t key_len);
bool lsm_spans_contain(struct lsm_spans spans, const uint8_t *key, size_t key_len);
bool lsm_spans_cover_all(struct lsm_spans spans);
bool lsm_spans_are_disjoint(struct lsm_spans a, struct lsm_spans b);
/* Makes lsm_snapshot_files leave out the files whose key bounds overlap no span. */
void lsm_spans_select_files(struct lsm_spans spans, struct lsm_snapshot *snapshot);

/* Counts the row versions exactly. It reads one block for each bound that falls within the file. */
int lsm_spans_count_rows(struct task *task, struct lsm_spans spans, const struct lsm_file *file,
                         uint64_t *row_count, struct err *err) MUST_CHECK;
/* Writes all versions within the spans to new, durable files of the same run, with the columns of
 * `lsm`, on whose core it must run. It fails if `lsm` is closed or dropped. The caller ends *out with
 * lsm_out_done in any case. */
int lsm_spans_copy_rows(struct task *task, struct lsm_spans spans, struct lsm_file *file,
                        struct lsm *lsm, struct lsm_out *out, struct err *err) MUST_CHECK;

#endif
