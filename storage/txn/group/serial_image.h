/* serial_image.h: the encoding of a whole serial_table. Numbers are varints.
 *
 *     image       := floor, untracked_ts, horizon, safe_snapshot, expects_late, transaction x n
 *     transaction := ID, phase, flags, n_copies, the timestamps that serial_image.c lists,
 *                    copy x SERIAL_COPIES, reads, writes, [moves (sized)]
 *     reads, writes := count, (first, last (SPAN_PLACE_BYTES each), seq) x count
 *
 * The transactions are in the order of their lists. A flag announces `moves`.
 */
#ifndef CAIRN_STORAGE_TXN_GROUP_SERIAL_IMAGE_H
#define CAIRN_STORAGE_TXN_GROUP_SERIAL_IMAGE_H

#include "base/buf.h"
#include "storage/txn/group/serial_table.h"

void serial_image_put(const struct serial_table *table, struct buf *out);
/* Fills a table that has no transaction. Returns false, and leaves the table as it was, if the
 * image is malformed. */
bool serial_image_take(struct serial_table *table, struct buf_reader in);

#endif
