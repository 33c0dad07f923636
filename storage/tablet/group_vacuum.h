/* group_vacuum.h: the work that VACUUM and ANALYZE cause on one replica of a tablet. */
#ifndef CAIRN_STORAGE_TABLET_GROUP_VACUUM_H
#define CAIRN_STORAGE_TABLET_GROUP_VACUUM_H

#include "storage/kv_replica.h"
#include "storage/lsm/manifest.h"

struct group;

/* Serves replica_maintain (group_digest.h) on the group's core. */
int group_vacuum_tablet(struct task *task, struct group *group, struct tablet_id id, uint64_t index,
                        hlc_time began, enum kv_maintenance work, struct err *err) MUST_CHECK;

#endif
