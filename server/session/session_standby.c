/* session_standby.c: applies the cluster's role to a node and its sessions. */
#include "server/session/session_standby.h"

#include "planner/catalog/cluster_mark.h"
#include "server/session/row_id.h"
#include "storage/kv_fence.h"
#include "storage/tablet/store.h"

void sql_node_follow_role(struct sql_node *node, const struct cat_object *cluster)
{
    struct cluster_role role;
    cluster_role_of(cluster, &role);
    /* No session may write before the prepared transactions have their locks again (K9). */
    if (role.kind == CLUSTER_PRIMARY && cluster_mark_get(cluster, CLUSTER_MARK_RECOVERS))
        role.kind = CLUSTER_DEMOTED;
    if (atomic_load(&node->role) == role.kind)
        return;
    /* Row IDs and transaction IDs follow the clock, and must not repeat the old primary's. */
    if (role.kind == CLUSTER_PRIMARY && node->store) {
        hlc_merge_trusted(store_hlc(node->store), role.applied_ts);
        if (node->row_ids)
            row_id_buckets_skip(node->row_ids, store_hlc(node->store));
    }
    kv_fence_set(node->kv, role.kind != CLUSTER_PRIMARY);
    atomic_store(&node->role, (uint8_t)role.kind);
    log_event(node->log, LOG_INFO, "cluster_role", LOG_TEXT("role", cluster_role_name(role.kind)),
              LOG_U64("generation", role.generation));
}

int session_forbid_recovery(const struct session *s, const char *command, struct err *err)
{
    if (!sql_node_is_in_recovery(s->node))
        return 0;
    return err_set(err, ERR_READ_ONLY_SQL_TRANSACTION, "cannot execute %s during recovery",
                   command);
}

int session_admit_in_recovery(struct session *s, const struct ast_node *stmt, const char *tag,
                              struct err *err)
{
    if (ast_is(lock_stmt, stmt) && (int)ast_to(lock_stmt, stmt)->mode <= KV_ROW_EXCLUSIVE)
        return 0;
    if (!ast_is(alter_system_stmt, stmt))
        return session_forbid_recovery(s, tag, err);
    const char *name = ast_to(alter_system_stmt, stmt)->set->name;
    if (name && cluster_role_keeps_setting(name)) {
        /* The pass outlives a rollback to a savepoint, so the statement must be alone. */
        if (session_forbid_block(s, tag, err))
            return err->code;
        kv_txn_pass_fence(session_kv(s));
        return 0;
    }
    if (!session_forbid_recovery(s, tag, err))
        return 0;
    return err_hint(err, "Change the setting on the primary, from which a standby receives it.");
}

int session_fail_recovery_conflict(struct err *err)
{
    err_set(err, ERR_SERIALIZATION_FAILURE, RECOVERY_CONFLICT_MESSAGE);
    err_detail(err, "User was holding a relation lock for too long.");
    return err_hint(err, "In a moment you should be able to reconnect to the database and repeat "
                         "your command.");
}

void session_report_recovery(struct session *s)
{
    bool is_in_recovery = sql_node_is_in_recovery(s->node);
    if (s->reported_recovery == is_in_recovery)
        return;
    s->reported_recovery = is_in_recovery;
    s->client->ops->parameter(s->client, "in_hot_standby", is_in_recovery ? "on" : "off");
}
