/* ddl_cluster_role.h: changes the cluster's role (planner/catalog/cluster_role.h). */
#ifndef CAIRN_SERVER_SCHEMA_COMMON_DDL_CLUSTER_ROLE_H
#define CAIRN_SERVER_SCHEMA_COMMON_DDL_CLUSTER_ROLE_H

#include "planner/catalog/cluster_role.h"
#include "server/schema/common/ddl_int.h"

/* Locks the role until the transaction ends, and reads its latest value. */
int ddl_take_cluster_role(struct ddl *d, struct cluster_role *out, struct err *err) MUST_CHECK;
/* Stores the role, and lets the whole transaction pass the fence (storage/kv_fence.h). */
int ddl_set_cluster_role(struct ddl *d, const struct cluster_role *role,
                         struct err *err) MUST_CHECK;

#endif
