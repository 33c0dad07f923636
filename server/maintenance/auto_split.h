/* auto_split.h: splits and merges tablets and groups (placement.md).
 *
 * The placement controller examines the groups that have changed, and a few others in turn. It
 * stores nothing, so its successor plans again from new reports. Everything runs on core 0.
 */
#ifndef CAIRN_SERVER_MAINTENANCE_AUTO_SPLIT_H
#define CAIRN_SERVER_MAINTENANCE_AUTO_SPLIT_H

#include "server/maintenance/auto_regroup.h"

struct auto_split {
    struct auto_regroup regroup;
    uint64_t tablet_bytes_max; /* The limit at the last check, or 0 if none was made. */
    uint32_t turn;
};

struct auto_split *auto_split_create(struct sql_node *node);
void auto_split_destroy(struct auto_split *splitter);
/* Runs until the task is canceled. `arg` is the struct auto_split. */
void auto_split_run(struct task *task, void *arg);

/* Returns whether this node should split tablets, once the cluster version allows it. */
bool auto_split_is_responsible(const struct sql_node *node);

#endif
