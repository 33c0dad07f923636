/* session_standby.h: what a session may do while its cluster is a standby or has been demoted.
 *
 * PostgreSQL calls this state recovery. Every transaction is then read-only, and the commands that
 * a read-only transaction may otherwise run are refused here. These checks give early errors in
 * PostgreSQL's words. The guarantee comes from the fence in storage/kv_fence.h.
 */
#ifndef CAIRN_SERVER_SESSION_SESSION_STANDBY_H
#define CAIRN_SERVER_SESSION_SESSION_STANDBY_H

#include "planner/catalog/cluster_role.h"
#include "server/session/session.h"

#define RECOVERY_CONFLICT_MESSAGE "terminating connection due to conflict with recovery"

static inline bool sql_node_is_in_recovery(const struct sql_node *node)
{
    return atomic_load_explicit(&node->role, memory_order_relaxed) != CLUSTER_PRIMARY;
}

/* Makes the node act on the role in `cluster`, the newest version of the object OID_CLUSTER. */
void sql_node_follow_role(struct sql_node *node, const struct cat_object *cluster);

/* During recovery, fails with read_only_sql_transaction (25006) and the command's name. */
int session_forbid_recovery(const struct session *s, const char *command,
                            struct err *err) MUST_CHECK;
/* Checks, during recovery, a DDL statement that read-only transactions may run. The few that change
 * only the cluster's own configuration are allowed to commit. */
int session_admit_in_recovery(struct session *s, const struct ast_node *stmt, const char *tag,
                              struct err *err) MUST_CHECK;
/* Fails with serialization_failure (40001), for a session that has blocked the follower. */
int session_fail_recovery_conflict(struct err *err);
/* Tells the client the parameter in_hot_standby, unless the client has its current value. */
void session_report_recovery(struct session *s);

#endif
