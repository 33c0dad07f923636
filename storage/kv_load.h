/* kv_load.h: spreads the rows that one large statement appends to a table (placement.md).
 *
 * Uncommitted rows keep their tablets in place (ranges.md, N5), so the placement controller cannot
 * help. The loader instead moves the empty range above its highest key to another group from time
 * to time, and back at the end. A move that fails is simply left out.
 */
#ifndef CAIRN_STORAGE_KV_LOAD_H
#define CAIRN_STORAGE_KV_LOAD_H

#include "storage/kv.h"

struct kv_entries;
struct kv_load;
struct kv_private;

/* `table` must have one shard, and must outlive the load. */
struct kv_load *kv_load_create(const struct kv_schema *table, uint64_t tablet_bytes_max);
/* Must be called before each batch of rows, and with `has_ended` after the last one. */
void kv_load_advance(struct task *task, struct kv_txn *txn, struct kv_load *load, bool has_ended);
/* `txn` is the caller's present transaction. Both arguments may be NULL. */
void kv_load_destroy(struct kv_txn *txn, struct kv_load *load);

/* Spreads the bulk load of a table or index that `txn` has just created, unless the size is 0. */
void kv_load_spread_new(struct kv_txn *txn, storage_id storage, uint64_t tablet_bytes_max);
/* Acts as kv_load_advance for such a table. The transaction calls it, and fails with it. */
int kv_load_advance_new(struct task *task, struct kv_txn *txn, struct kv_private *table,
                        bool has_ended, struct err *err) MUST_CHECK;

/* The transaction calls one of these for each of its writes to the table. */
void kv_load_note_entries(struct kv_load *load, const struct kv_entries *entries);
void kv_load_note_write(struct kv_load *load, const struct kv_write *write, uint64_t size_bytes);

#endif
