/* txn_table_hold.h: the holds with which jobs keep old row versions of single tables
 * (resharding.md, T15).
 *
 * The garbage collection threshold of a table is the lowest of its group's threshold and its holds.
 * It never falls, because a hold is never set below it. The gaps of a table are its own and its
 * group's, below its holds. They never shrink, because a hold is never set below their end.
 * The recovery of a group voids its holds, because older snapshots may have seen lost writes.
 * The state store has one key for each hold:
 *
 *     'U' + storage + job (big endian)     0  u64 timestamp of the hold     8  u64 its expiry
 *                                         16  u16 the group's recovery epoch
 */
#ifndef CAIRN_STORAGE_TXN_ENTRY_TXN_TABLE_HOLD_H
#define CAIRN_STORAGE_TXN_ENTRY_TXN_TABLE_HOLD_H

#include "storage/kv.h"
#include "storage/tablet/group.h"

/* Sets or replaces the job's hold on a table. A `ts` of 0 releases it. */
void txn_table_hold_set(struct group_apply *apply, uint64_t job, storage_id table, hlc_time ts,
                        hlc_time expiry);
/* Raises the holds on a table that receives rows whose versions are complete only from `ts` on. */
void txn_table_hold_raise(struct group_apply *apply, storage_id table, hlc_time ts);
void txn_table_hold_release_all(struct group_apply *apply, uint64_t job);
bool txn_table_hold_is_expired(const struct group_state_item *item, hlc_time now);
/* Returns the oldest timestamp at which the group's tablets of a table can be read. Here and
 * below, the table 0 stands for one without holds or gaps of its own. */
hlc_time txn_table_gc_threshold(const struct group *group, storage_id table);
/* Sets *out to the later timestamps at which they cannot be read (txn_gaps.h). */
void txn_table_gaps(const struct group *group, storage_id table, struct time_ranges *out);
/* Returns whether a timestamp in [first, last] is in one of these gaps. */
bool txn_table_has_gap(const struct group *group, storage_id table, hlc_time first, hlc_time last);

#endif
