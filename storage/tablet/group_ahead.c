/* group_ahead.c: stores a row version as if the last applied command had written it. */
#include "storage/tablet/group_ahead.h"

#include <assert.h>

#include "storage/tablet/group_int.h"

bool group_can_write_ahead(const struct group *group, uint64_t storage, uint16_t shard)
{
    const struct lsm *lsm = group_tablet(group, storage, shard);
    return lsm && group_is_leader(group) && !group->large.is_running &&
           !group->snapshot.is_installing && !group->repair.tablet_count &&
           !lsm_has_entry(lsm, group->applied.complete);
}

void group_write_ahead(struct group *group, uint64_t storage, uint16_t shard,
                       const struct lsm_write *write)
{
    assert(group_can_write_ahead(group, storage, shard));
    lsm_write(NULL, group_tablet(group, storage, shard), group->applied.complete, write);
}
