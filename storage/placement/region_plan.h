/* region_plan.h: the commands and automatic steps of membership_plan.h that concern regions and
 * tablespaces. The functions do no I/O.
 *
 * These steps do not wait for `rebalance_delay`. They move one replica of each group at a time, and
 * only while all its replicas are in place and no commit relies on an older record.
 */
#ifndef CAIRN_STORAGE_PLACEMENT_REGION_PLAN_H
#define CAIRN_STORAGE_PLACEMENT_REGION_PLAN_H

#include "storage/placement/membership_plan.h"

/* Applies ADMIN_SET_TABLESPACE, ADMIN_DROP_TABLESPACE or ADMIN_SHOW_TABLESPACE. For the last one,
 * out->node is 1 if the tablespace can be used, and out->done does not consider the leaders. */
int region_plan_apply_command(struct store_identity *id, const struct cluster_observation *sight,
                              const struct admin_command *order, struct admin_result *out,
                              struct err *err) MUST_CHECK;
/* Fails with object_not_in_prerequisite_state (55000) if a policy that can be met now could not be
 * met by groups with `replicas` replicas on `nodes`. The message starts with `what`. */
int region_plan_check_change(const struct store_identity *id, struct node_set nodes,
                             uint32_t replicas, const char *what, struct err *err) MUST_CHECK;
/* Assigns read-only replicas, adds the groups that tablespaces lack, or moves replicas to lower
 * their cost (region_rules.h). Returns whether the record has changed. */
bool region_plan_next_step(struct store_identity *id, const struct cluster_observation *sight,
                           struct admin_result *out);

#endif
