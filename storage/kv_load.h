/* kv_load.h: spreads the rows that one large statement appends to a table (placement.md).
 *
 * Uncommitted rows keep their tablets in place (ranges.md, N5), so the placement controller cannot
 * help. The loader instead moves the empty range above its highest key to another group from time
 * to time, and back at the end. A move that fails is simply left out.
 */
#ifndef CAIRN_STORAGE_KV_LOAD_H
#define CAIRN_STORAGE_KV_LOAD_H

#include "storage/kv.h"

struct kv_load;

/* `table` must have one shard, and must outlive the load. */
struct kv_load *kv_load_create(const struct kv_schema *table, uint64_t tablet_bytes_max);
/* Must be called before each batch of rows, and with `has_ended` after the last one. */
void kv_load_advance(struct task *task, struct kv_txn *txn, struct kv_load *load, bool has_ended);
/* `txn` is the caller's present transaction. Both arguments may be NULL. */
void kv_load_destroy(struct kv_txn *txn, struct kv_load *load);

/* The transaction calls this for each of its writes. */
void kv_load_note_write(struct kv_load *load, const struct kv_write *write);

#endif
