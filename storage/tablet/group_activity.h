/* group_activity.h: finds the tablets of a group that are in use, without visiting the others. The
 * functions run on the group's core. */
#ifndef CAIRN_STORAGE_TABLET_GROUP_ACTIVITY_H
#define CAIRN_STORAGE_TABLET_GROUP_ACTIVITY_H

#include "storage/lsm/lsm_set.h"

struct group;

/* Returns the set of the group's tablets, which includes the retired ones (group_retired.h). */
struct lsm_set *group_lsm_set(struct group *group);
size_t group_tablet_count(const struct group *group);
/* Returns whether a later garbage collection threshold can free space in one of the tablets. */
bool group_awaits_horizon(const struct group *group);

#endif
