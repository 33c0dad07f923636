/* serial_move.h: copies predicate locks to the group to which their keys move (ranges.md, N13).
 *
 *     conflicts := floor (varint) x the trees of the move, image (serial_image.h)
 *
 * The image has only the transactions and locks that concern the move. The source keeps its own
 * records. Both groups list the move in the record of a running transaction, so that its gateway
 * finds the target and notices if that has lost the locks. The module does no I/O.
 */
#ifndef CAIRN_STORAGE_TXN_GROUP_SERIAL_MOVE_H
#define CAIRN_STORAGE_TXN_GROUP_SERIAL_MOVE_H

#include "storage/txn/entry/txn_range.h"
#include "storage/txn/group/serial_table.h"

/* Returns whether the move takes the running transaction along. */
bool serial_move_carries(const struct txn_move *move, const struct serial_txn *txn);
/* Encodes the conflicts of a released move, and lists it in the transactions that it carries. */
void serial_move_export(struct serial_table *table, const struct txn_move *move, struct buf *out);
/* Adds the conflicts to the target's table, which may have them already. `now` becomes the ticket
 * of new records. Returns false if the input is malformed. */
bool serial_move_import(struct serial_table *table, const struct txn_move *move,
                        struct buf_reader in, hlc_time now) MUST_CHECK;

#endif
