/* maintenance_ddl.h: changes the catalog on the node's own behalf. */
#ifndef CAIRN_SERVER_MAINTENANCE_MAINTENANCE_DDL_H
#define CAIRN_SERVER_MAINTENANCE_MAINTENANCE_DDL_H

#include "server/schema/common/ddl_access.h"

typedef int maintenance_ddl_fn(struct ddl *d, uint32_t oid, struct err *err);

/* Calls `fn` with the OID of `object`, which may be NULL, in a transaction of a new session in its
 * database, and commits it. Returns whether that worked. If the task is canceled, it leaves
 * `failure` without a code. */
bool maintenance_ddl_run(struct task *task, struct sql_node *node, const struct cat_object *object,
                         maintenance_ddl_fn *fn, struct err *failure);

#endif
