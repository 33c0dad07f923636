/* txn_gaps.h: the gaps of a group, which are the ranges of timestamps above its garbage collection
 * threshold at which it refuses reads (transactions.md, R28).
 *
 * A table or an index can have further gaps of its own (R33).
 *
 * A TXN_GC entry can have new gaps in place of items. If its `ts` is 0, it does nothing else.
 *
 *     gaps := the group's (time_ranges.h), (u64 storage, its own) x n
 *
 * The state store has the group's gaps under the key 'Q', and a table's under 'Q' + storage.
 */
#ifndef CAIRN_STORAGE_TXN_ENTRY_TXN_GAPS_H
#define CAIRN_STORAGE_TXN_ENTRY_TXN_GAPS_H

#include "base/encoding/time_ranges.h"
#include "storage/kv.h"
#include "storage/tablet/group.h"

/* Appends the gaps of a table to an entry that already has those of the group. */
void txn_gaps_put_table(struct buf *entry, storage_id table, const struct time_ranges *gaps);
/* Returns the timestamp from which on the entry gives the table no gaps, or 0 if it gives none. */
hlc_time txn_gaps_end_in_entry(struct buf_reader items, storage_id table);
/* Adds the gaps of an entry, if it has any, and forgets those below the group's threshold. */
void txn_gaps_apply(struct group_apply *apply, struct buf_reader items);

/* Sets *out to the gaps that apply to all tables. */
void txn_gaps_get(const struct group *group, struct time_ranges *out);
/* Adds a table's own gaps to *gaps. Returns false if the set was too small, so that it may now have
 * timestamps that are in no gap. Such a set may refuse reads, but must not drop versions. */
bool txn_gaps_add_own(const struct group *group, storage_id table, struct time_ranges *gaps);
/* Returns the timestamp from which on no table has gaps, or 0 if there are none at all. */
hlc_time txn_gaps_end(const struct group *group);
/* Returns whether the timestamp is in a gap of the group or of any table. */
bool txn_gaps_contain(const struct group *group, hlc_time ts);

#endif
