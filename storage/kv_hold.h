/* kv_hold.h: keeps the history of all groups for a backup, over restarts and changes of leader.
 *
 * A hold is a record in the replicated state of every group. tests/model/archive_explorer.c checks
 * these rules:
 *
 * 1. The garbage collection threshold does not pass the floor of a hold that has not expired.
 *    No gap is added above that floor, except after the latest mark of a bounded hold.
 * 2. While such a hold exists, dropped tables and columns stay in their tablets until the threshold
 *    has passed the drop. Only kv_hold_read sees a dropped table. A leader whose disk is full frees
 *    them at once, with a TXN_GC entry that has the flag TXN_FREES. Dropped indexes stay only for
 *    a hold that asks for them.
 * 3. The holder raises the floor only to a timestamp whose data it has stored durably.
 * 4. The holder marks a timestamp after it has read that data, and before it stores the data. A
 *    group that has lost any of those writes has therefore lost the mark too. Changes are served
 *    only on top of a marked timestamp.
 *
 * Two more rules cover added groups and moved tablets. A recovery raises a group's threshold, so a
 * group has lost no write before a mark that is at or above its threshold, even if it lacks it.
 *
 * 5. A new group copies the holds and marks of the system group before it first collects garbage.
 * 6. The target of a move copies those of the source, except for marks below its own threshold. It
 *    loses the marks that the source lacks, if they are below the source's threshold.
 *
 * The last rule covers the loss of a region.
 *
 * 7. The holder skips an unavailable group if its round has no table in that group's tablespace.
 *    Tablets never leave their tablespace, so any later table there is new to the holder. It is
 *    read in full, which needs no mark.
 *
 * A hold expires when its step has not changed for backup_hold_s. Its marks remain, and keep no
 * data.
 */
#ifndef CAIRN_STORAGE_KV_HOLD_H
#define CAIRN_STORAGE_KV_HOLD_H

#include "base/encoding/history_hold.h"
#include "storage/kv_history.h"

/* Writes the hold to all groups but those in `unavailable` (a u32 each). Sets *is_intact to true if
 * they all had the mark hold->previous, and can still be read as of that time. */
int kv_hold_set(struct task *task, struct kv *kv, const struct history_hold *hold,
                const struct buf *unavailable, bool *is_intact, struct err *err) MUST_CHECK;
/* Acts as kv_history_read, with rules 2 and 4. Where it can, it answers a request for a comparison
 * with a page that has the flag HISTORY_CHANGES_ONLY. Unless `mark` is 0, it takes the place of
 * range->known in rule 4. */
int kv_hold_read(struct task *task, struct kv_txn *txn, const struct kv_schema *schema,
                 uint16_t shard, const struct history_range *range, hlc_time mark, struct buf *page,
                 struct err *err) MUST_CHECK;

#endif
