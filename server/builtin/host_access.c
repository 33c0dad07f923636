/* host_access.c: privilege checks for sequence functions, signals to other sessions, and database
 * sizes. */
#include "server/builtin/host_access.h"

#include "planner/catalog/deparse/partition.h"
#include "server/lock/object_lock.h"
#include "server/sequence/sequence.h"
#include "server/session/activity.h"
#include "server/session/session_role.h"

static bool is_written(const struct catalog_view *view, const struct object_locks *locks,
                       const struct cat_object *table)
{
    const struct cat_object *partition;
    bool is_found = object_modes_held(locks, table->oid) >> KV_ROW_EXCLUSIVE;
    for (uint64_t at = 0;
         !is_found && view->pg_version >= PG_18 && (partition = partition_next(view, table, &at));)
        is_found = is_written(view, locks, partition);
    return is_found;
}

/* Returns true if `oid` is the sequence of an identity column whose table this transaction is
 * writing. No privilege on the sequence is required in that case. */
static bool feeds_written_table(const struct host_answer *a, uint32_t oid)
{
    const struct cat_object *obj = catalog_view_object(a->view, oid);
    const struct cat_sequence *sequence = obj && obj->relation ? obj->relation->sequence : NULL;
    const struct cat_object *table =
        sequence ? catalog_view_object(a->view, sequence->owner_table) : NULL;
    const struct cat_column *column =
        table ? cat_column_at(table->relation, sequence->owner_attnum) : NULL;
    const struct object_locks *locks = a->host->session->txn.locks;
    return column && column->identity && locks && is_written(a->view, locks, table);
}

/* Checks the privilege to call nextval. This runs for every row, so the last successful check is
 * cached until the catalog view changes. */
static int admit_nextval(const struct host_answer *a, uint32_t oid, struct err *err)
{
    struct session *s = a->host->session;
    bool is_fresh = s->view_state.role_oid == s->role_oid;
    if ((is_fresh && s->who.usable_sequence == oid && s->who.usable_stamp == s->view_state.stamp) ||
        feeds_written_table(a, oid))
        return 0;
    int rc = session_need(s, ACL_OF_SEQUENCE, oid, ACL_USAGE | ACL_UPDATE, err);
    s->who.usable_sequence = rc || !is_fresh ? 0 : oid;
    s->who.usable_stamp = s->view_state.stamp;
    return rc;
}

static int admit_signal(struct task *task, const struct host_answer *a, const char *what,
                        struct err *err)
{
    struct session *s = a->host->session;
    struct session_info *all;
    uint32_t n;
    int rc = activity_list(task, s->node, true, a->arena, &all, &n, err);
    for (uint32_t i = 0; !rc && i < n; i++) {
        if (all[i].pid != (uint32_t)a->args[0].u.i32)
            continue;
        if (role_is_superuser(a->view, all[i].role_oid))
            return session_require(s, false, err, "must be a superuser to %s a superuser's session",
                                   what);
        return session_require(
            s,
            role_acts_as(a->view, s->role_oid, all[i].role_oid) ||
                role_acts_as(a->view, s->role_oid, ROLE_SIGNAL_BACKEND),
            err, "must be a member of the session's role or of pg_signal_backend to %s the session",
            what);
    }
    return rc;
}

static int admit_size(const struct host_answer *a, const struct cat_object *database,
                      struct err *err)
{
    struct session *s = a->host->session;
    if (!database || session_acts_as(s, ROLE_READ_ALL_STATS))
        return 0;
    return session_need(s, ACL_OF_DATABASE, database->oid, ACL_CONNECT, err);
}

int host_admit(struct task *task, struct host_answer *a, enum host_func func, struct err *err)
{
    enum { READS = ACL_SELECT | ACL_USAGE };
    struct session *s = a->host->session;
    switch (s->who.is_superuser ? HOST_FUNC_NONE : func) {
    case HOST_NEXTVAL:
        return admit_nextval(a, arg_oid(a, 0), err);
    case HOST_SETVAL:
    case HOST_SETVAL_CALLED:
        return session_need(s, ACL_OF_SEQUENCE, arg_oid(a, 0), ACL_UPDATE, err);
    case HOST_CURRVAL:
    case HOST_PG_SEQUENCE_LAST_VALUE:
        return session_need(s, ACL_OF_SEQUENCE, arg_oid(a, 0) & ~OID_SEQUENCE_STATE, READS, err);
    case HOST_LASTVAL:
        return session_need(s, ACL_OF_SEQUENCE, sequence_last_used(s), READS, err);
    case HOST_PG_CANCEL_BACKEND:
        return admit_signal(task, a, "cancel", err);
    case HOST_PG_TERMINATE_BACKEND:
        return admit_signal(task, a, "terminate", err);
    case HOST_PG_DATABASE_SIZE_ID:
        return admit_size(a, catalog_view_object(a->view, arg_oid(a, 0)), err);
    case HOST_PG_DATABASE_SIZE_NAME:
        return admit_size(a, catalog_view_named(a->view, CLASS_DATABASE, 0, arg_text(a, 0)), err);
    default:
        return 0;
    }
}

bool host_may_watch(const struct session *s, uint32_t role)
{
    return session_acts_as(s, role) || session_acts_as(s, ROLE_READ_ALL_STATS);
}
