/* lsm_spans.h: sorted sets of key spans, such as the tablets that a group keeps in a tree. */
#ifndef CAIRN_STORAGE_LSM_LSM_SPANS_H
#define CAIRN_STORAGE_LSM_LSM_SPANS_H

#include "storage/lsm/lsm.h"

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
/* Returns the union of the touching spans that begin at *index, and advances it past them. */
struct kv_span lsm_spans_take_touching(struct lsm_spans spans, uint32_t *index);
/* Returns the spans that overlap the file's key bounds. */
struct lsm_spans lsm_spans_find_overlapping(struct lsm_spans spans,
                                            const struct manifest_file *file);

#endif
