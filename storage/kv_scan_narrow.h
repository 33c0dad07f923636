/* kv_scan_narrow.h: adjusts the conditions and bounds of the parts of a split scan. */
#ifndef CAIRN_STORAGE_KV_SCAN_NARROW_H
#define CAIRN_STORAGE_KV_SCAN_NARROW_H

#include "storage/kv.h"

/* Works like kv_scan_part_open, but the part may omit the rows that fail `test`, unless that is
 * NULL. The test's values must not change until the part is closed. */
MUST_CHECK int kv_scan_part_open_narrowed(struct task *task, const struct kv_scan_parts *cut,
                                          uint32_t part, const struct kv_test *test,
                                          struct kv_scan **out, struct err *err);

/* Moves the bounds of the parts, so that the rows of a shard with one value of the first key column
 * are in one part. No part may be open. Returns the new number of parts, or 0 if that is impossible
 * or would leave much of the work in one part. The scan may then be read or split again. */
uint32_t kv_scan_align_parts(struct kv_scan *scan, const struct kv_scan_parts **cut);

#endif
