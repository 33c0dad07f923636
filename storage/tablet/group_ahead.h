/* group_ahead.h: lets a leader store a row version before the log entry that writes it is applied.
 *
 * The caller must know that every replica will apply such an entry, whoever leads by then, and that
 * no other version of the key comes before it. The entry stores the version again, which changes
 * nothing (lsm.h, invariant 1). Until then, the state machine's `is_ahead` must return true for as
 * long as it relies on the version.
 */
#ifndef CAIRN_STORAGE_TABLET_GROUP_AHEAD_H
#define CAIRN_STORAGE_TABLET_GROUP_AHEAD_H

#include "storage/lsm/lsm.h"
#include "storage/tablet/group.h"

/* Returns whether the tablet can take such a version. The result holds until the caller yields. */
bool group_can_write_ahead(const struct group *group, uint64_t storage, uint16_t shard);
void group_write_ahead(struct group *group, uint64_t storage, uint16_t shard,
                       const struct lsm_write *write);

#endif
