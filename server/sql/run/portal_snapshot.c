/* portal_snapshot.c: chooses the snapshot with which a portal's statement reads. */
#include "server/sql/run/portal_snapshot.h"

#include "executor/exec_snapshot.h"
#include "server/sql/run/portal_follower.h"
#include "storage/kv_statement_snapshot.h"

/* Returns the calling statement whose snapshot this statement of a STABLE routine shares, or NULL
 * if it takes its own. */
static const struct portal *find_snapshot(const struct session *s, const struct portal *p)
{
    if (!p->read_seq || p->own_snapshot || s->txn.isolation != KV_READ_COMMITTED)
        return NULL;
    const struct portal *caller = s->running;
    while (caller && caller->read.read_seq != p->read_seq)
        caller = caller->caller;
    return caller && (caller->plan->flags & PLAN_CALLS_STABLE) ? caller : NULL;
}

int portal_begin_reading(struct task *task, struct session *s, struct portal *p,
                         bool *is_provisional, struct err *err)
{
    struct kv_txn *kv = session_kv(s);
    uint32_t n;
    const struct kv_schema *const *schemas = exec_plan_schemas(p->plan->exec, &n);
    const uint8_t *modes = p->plan->schema_locks;
    const struct portal *caller = find_snapshot(s, p);
    bool uses_follower = portal_choose_follower(s, p);
    *is_provisional = *is_provisional && !caller && !uses_follower &&
                      kv_may_defer_snapshot(kv, schemas, n, exec_plan_snapshot_use(p->plan->exec));
    if (*is_provisional)
        return kv_stmt_begin_provisional(task, kv, schemas, n, modes, &p->read, err);
    int rc = uses_follower ? portal_begin_on_follower(task, s, p, err)
             : !caller && (p->plan->flags & PLAN_CALLS_STABLE)
                 ? kv_stmt_begin_all_groups(task, kv, schemas, n, modes, &p->read, err)
                 : kv_stmt_begin(task, kv, schemas, n, modes, &p->read, err);
    if (!rc && caller)
        kv_read_share(&p->read, &caller->read);
    if (!rc && s->txn.reads_latest && s->txn.isolation != KV_READ_COMMITTED)
        rc = kv_read_latest(task, kv, schemas, n, &p->read, err);
    return rc;
}
