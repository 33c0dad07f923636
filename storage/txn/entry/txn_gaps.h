/* txn_gaps.h: the gaps of a group, which are the ranges of timestamps above its garbage collection
 * threshold at which it refuses reads (transactions.md, R28). They need VERSION_GAPS_LEVEL.
 *
 * A TXN_GC entry can have further gaps in place of items. If its `ts` is 0, it does nothing else.
 * The state store has all gaps under the key 'Q'. Both use base/encoding/time_ranges.h.
 */
#ifndef CAIRN_STORAGE_TXN_ENTRY_TXN_GAPS_H
#define CAIRN_STORAGE_TXN_ENTRY_TXN_GAPS_H

#include "base/encoding/time_ranges.h"
#include "storage/tablet/group.h"

/* Adds the gaps of an entry, if it has any, and forgets those below the group's threshold. */
void txn_gaps_apply(struct group_apply *apply, struct buf_reader items);
void txn_gaps_get(const struct group *group, struct time_ranges *out);
/* Returns the timestamp from which on the group has no gaps, or 0 if it has none at all. */
hlc_time txn_gaps_end(const struct group *group);

#endif
