/* maintenance_ddl.h: changes objects that all databases share, on the node's own behalf. */
#ifndef CAIRN_SERVER_MAINTENANCE_MAINTENANCE_DDL_H
#define CAIRN_SERVER_MAINTENANCE_MAINTENANCE_DDL_H

#include "server/schema/common/ddl_access.h"

typedef int maintenance_ddl_fn(struct ddl *d, struct err *err);

/* Calls `change` in a transaction of a new session, and commits it. Returns whether that worked. If
 * the task is canceled, it leaves `failure` without a code. */
bool maintenance_ddl_run(struct task *task, struct sql_node *node, maintenance_ddl_fn *change,
                         struct err *failure);

#endif
