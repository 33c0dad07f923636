/* connection_limit.c: counts the sessions of a role and of a database against their limits. */
#include "base/mem_budget.h"
#include "planner/catalog/database.h"
#include "planner/catalog/role.h"
#include "server/security/login.h"
#include "server/session/activity.h"

static int check_reserve(const struct session *s, struct err *err)
{
    const struct settings *set = &s->node->defaults->s;
    if (!s->node->login || role_is_superuser(&s->view, s->session_role_oid) ||
        atomic_load(&s->node->n_sessions) + set->superuser_reserved_connections <=
            set->max_connections)
        return 0;
    return err_set(err, ERR_TOO_MANY_CONNECTIONS,
                   "remaining connection slots are reserved for non-replication superuser "
                   "connections");
}

/* Enforces the connection limits of the role and the database. Sessions on all nodes count,
 * including this session, so two concurrent logins may both be refused. */
static int check_limits(struct task *task, const struct session *s, struct err *err)
{
    const struct cat_role *role = role_attributes(&s->view, s->session_role_oid);
    struct database_attributes database =
        database_attributes_get(catalog_view_object(&s->view, s->db_oid));
    if (!database.allows_connections)
        return err_set(err, ERR_OBJECT_NOT_IN_PREREQUISITE_STATE,
                       "database \"%s\" is not currently accepting connections", s->database);
    if (role->superuser || (!role->is_limited && database.connection_limit < 0))
        return 0;
    struct arena arena;
    struct session_info *infos;
    uint32_t n, role_limit = role->is_limited ? role->connection_limit : UINT32_MAX;
    int64_t of_role = 0, of_database = 0;
    arena_init(&arena, NULL);
    int rc = activity_list(task, s->node, true, &arena, &infos, &n, err);
    for (uint32_t i = 0; !rc && i < n; i++) {
        of_role += infos[i].role_oid == s->session_role_oid;
        of_database += infos[i].db_oid == s->db_oid && *infos[i].client_address;
    }
    arena_done(&arena);
    if (!rc && of_role > role_limit)
        return err_set(err, ERR_TOO_MANY_CONNECTIONS, "too many connections for role \"%s\"",
                       s->session_role);
    if (!rc && database.connection_limit >= 0 && of_database > database.connection_limit)
        return err_set(err, ERR_TOO_MANY_CONNECTIONS, "too many connections for database \"%s\"",
                       s->database);
    return rc;
}

int connection_limit_check(struct task *task, const struct session *s, struct err *err)
{
    /* An administrator must be able to log in and free memory. */
    if (!role_is_superuser(&s->view, s->session_role_oid) &&
        mem_budget_check(BUDGET_CONNECTIONS, 0, "another connection", err))
        return err->code;
    return check_reserve(s, err) ? err->code : check_limits(task, s, err);
}
