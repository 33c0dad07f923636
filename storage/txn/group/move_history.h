/* move_history.h: tells apart the rows that one transaction has moved through the same primary key.
 *
 * A commit stores only the last version of a key. The history of a key lists its occupants, the
 * rows that had it during the transaction. An UPDATE deletes the old key before it inserts the new
 * one, and draws further sequence numbers in between if it calls routines or waits. The row is the
 * first to arrive at the new key from its departure on, which links the two occupants, even in
 * different groups. The numbers increase along these links, so a row's path ends (transactions.md,
 * L13).
 *
 * A history is either complete or absent. replaced_rows.h stores the histories.
 */
#ifndef CAIRN_STORAGE_TXN_MOVE_HISTORY_H
#define CAIRN_STORAGE_TXN_MOVE_HISTORY_H

#include "storage/txn/group/lock_table.h"

/* Records the histories of a transaction that has finished writing. It does nothing if the
 * transaction has spilled. With `has_other_groups`, a path may begin or go on elsewhere. */
void move_history_record(struct lock_txn *txn, bool has_other_groups,
                         const struct kv_seq_range *voided, uint32_t n_void);

/* Returns the key's first occupant, or NULL if `history` is NULL. */
const struct key_occupant *move_history_first(const struct move_history *history);
/* Returns the first occupant that arrived at `seq` or later, or NULL. `history` may be NULL, and
 * `seq` 0. */
const struct key_occupant *move_history_find(const struct move_history *history, uint32_t seq);

enum key_path_end { KEY_PATH_UNKNOWN, KEY_PATH_RETURNED, KEY_PATH_LEFT };

/* Follows the row that had `key` before the commit at `ts`, as far as this group knows its path in
 * that commit. With KEY_PATH_LEFT, `moved_to` becomes the last key, nothing for a deleted row, or
 * `key` for a row that moved to another partition. */
enum key_path_end move_history_follow(const struct replaced_log *log, struct replaced_key key,
                                      hlc_time ts, struct buf *moved_to);

#endif
