/* group_survey.h: gathers the view for storage/placement/group_plan.h from the balancer. */
#ifndef CAIRN_SERVER_MAINTENANCE_GROUP_SURVEY_H
#define CAIRN_SERVER_MAINTENANCE_GROUP_SURVEY_H

#include "server/maintenance/auto_regroup.h"
#include "storage/placement/group_plan.h"

/* Returns the groups of a tablespace that accept tablets. `notes` is indexed by group ID. It must
 * be called on core 0. */
struct group_view group_survey_make(struct sql_node *node, const struct group_notes *notes,
                                    uint32_t tablespace, struct arena *arena);

#endif
