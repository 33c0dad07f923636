/* kv_scan_narrow.h: opens a part of a split scan with a condition that was learned after the split.
 */
#ifndef CAIRN_STORAGE_KV_SCAN_NARROW_H
#define CAIRN_STORAGE_KV_SCAN_NARROW_H

#include "storage/kv.h"

/* Works like kv_scan_part_open, but the part may omit the rows that fail `test`, unless that is
 * NULL. The test's values must not change until the part is closed. */
MUST_CHECK int kv_scan_part_open_narrowed(struct task *task, const struct kv_scan_parts *cut,
                                          uint32_t part, const struct kv_test *test,
                                          struct kv_scan **out, struct err *err);

#endif
