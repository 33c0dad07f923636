/* kv_scan_split.h: splits a scan (kv.h) into parts that several cores read in parallel.
 *
 * The whole scan is opened once at the leaders of its shards, following the rules of
 * transactions.md. That fixes the set of rows it returns. Each part is a separate scan over a range
 * of those rows, and opening a part sends no request to a leader.
 *
 * Invariants:
 * 1. Reading the parts one after another returns the rows of the whole scan in the same order.
 * 2. A scan that has been split is not read directly, and is closed after its parts.
 */
#ifndef CAIRN_STORAGE_KV_SCAN_SPLIT_H
#define CAIRN_STORAGE_KV_SCAN_SPLIT_H

#include <stdint.h>

#include "base/err.h"

struct kv_scan_parts;
struct kv_scan;
struct task;

/* Splits a scan that has not been read yet into about `n_wanted` parts. *out is valid until the
 * scan is closed.
 *
 * Sets *n_parts to 0 if the scan cannot be split, and the caller then reads it normally. That
 * happens if a shard has its leader on another node or holds uncommitted rows of this transaction,
 * or if the scan merges shards, locks rows or runs backward.
 */
MUST_CHECK int kv_scan_split(struct task *task, struct kv_scan *scan, uint32_t n_wanted,
                             const struct kv_scan_parts **out, uint32_t *n_parts, struct err *err);
/* Opens one part of a split scan. May be called from any core. Errors of the part are not recorded
 * in the transaction, so the caller must pass them to kv_txn_note_error. */
MUST_CHECK int kv_scan_part_open(struct task *task, const struct kv_scan_parts *cut, uint32_t part,
                                 struct kv_scan **out, struct err *err);

#endif
