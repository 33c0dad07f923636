/* kv_scan_split.h: one scan (kv.h) read in parts, by several cores at once.
 *
 * The scan is opened once, by the rules of transactions.md, where its shards are led; that
 * pins its rows. A part is a scan of its own over a range of them: opening it asks nobody.
 *
 * Invariants
 * 1. The parts' rows, part after part, are the scan's in its order.
 * 2. A scan that was cut is not read itself, and is closed after its parts.
 */
#ifndef CAIRN_STORAGE_KV_SCAN_SPLIT_H
#define CAIRN_STORAGE_KV_SCAN_SPLIT_H

#include <stdint.h>

#include "base/err.h"

struct kv_cut;
struct kv_scan;
struct task;

/* Cuts a scan that was not read yet into about n_wanted parts. *n_parts 0: it cannot be (a shard is
 * led elsewhere or has rows of the own transaction; the scan merges, locks or runs backward), and
 * is read as ever. *out is the scan's memory. */
MUST_CHECK int kv_scan_cut(struct task *task, struct kv_scan *scan, uint32_t n_wanted,
                           const struct kv_cut **out, uint32_t *n_parts, struct err *err);
/* From any core. Errors of the part do not reach the transaction: kv_txn_note_error. */
MUST_CHECK int kv_cut_open(struct task *task, const struct kv_cut *cut, uint32_t part,
                           struct kv_scan **out, struct err *err);

#endif
