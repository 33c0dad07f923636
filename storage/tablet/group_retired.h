/* group_retired.h: the tablets of dropped tables that a backup has yet to read.
 *
 * Altering a tablet to GROUP_RETIRED_VERSION retires it. It is then still flushed, repaired and
 * sent in snapshots, but group_tablet, group_tablet_schema and group_tablet_each do not see it.
 */
#ifndef CAIRN_STORAGE_TABLET_GROUP_RETIRED_H
#define CAIRN_STORAGE_TABLET_GROUP_RETIRED_H

#include "storage/tablet/group.h"

#define GROUP_RETIRED_VERSION UINT32_MAX

/* Acts as group_tablet, but also finds a retired tablet. */
struct lsm *group_tablet_or_retired(const struct group *group, uint64_t storage, uint16_t shard);

#endif
