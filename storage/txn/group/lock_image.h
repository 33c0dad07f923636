/* lock_image.h: the encoding of one running transaction of a lock table. Numbers are varints.
 *
 *     image  := seq, request, buffered_applied, rollback_count, lasting_seq, moved_rows, spill,
 *               spill_batches, spill_mask, reply (sized), released (sized), n_uses, use x n_uses,
 *               holder x n
 *     use    := storage, version, seq, mode
 *     holder := storage, shard, key (sized), mode, seq, spilled, again, write_mark,
 *               (mode, until) x n, 0, (op, seq, creation, data (sized)) x n, 0
 *
 * The weaker modes and the values of a row are listed from the newest to the oldest.
 */
#ifndef CAIRN_STORAGE_TXN_GROUP_LOCK_IMAGE_H
#define CAIRN_STORAGE_TXN_GROUP_LOCK_IMAGE_H

#include "storage/txn/group/lock_table.h"

void lock_image_put(const struct lock_txn *txn, struct buf *out);
/* Gives the locks and values of the image to `txn`, which has at most table locks so far. Returns
 * false if one of them is not free or the image is malformed. `txn` may then have some of them. */
bool lock_image_take(struct lock_table *table, struct lock_txn *txn, struct buf_reader in);

#endif
