#include "server/query/portal/portal_follower.h"

#include "planner/catalog/catalog_reads.h"
#include "server/query/portal/portal_snapshot.h"

int portal_plan_for_description(struct task *task, struct session *s, struct prepared *pr,
                                struct cached_plan **out, struct err *err)
{
    s->view_state.accepts_old_catalog = true;
    int rc = portal_plan(task, s, pr, out, err);
    s->view_state.accepts_old_catalog = false;
    return rc;
}

/* A volatile function could write what it has derived from the older snapshot, unless the
 * transaction is read-only. So could a later statement of a pipeline that keeps the snapshot under
 * REPEATABLE READ. The server's own queries always read current data. */
static bool may_be_stale(const struct session *s, const struct portal *p)
{
    bool is_servers_own = s->is_background || (p->prepared && p->prepared->is_trusted);
    if (!s->settings->s.max_read_staleness || !portal_is_plain_query(s, p) || is_servers_own)
        return false;
    if (session_stays_read_only(s))
        return true;

    bool may_write = p->plan->flags & PLAN_VOLATILE || p->snapshot.must_be_current;
    if (may_write || s->txn.isolation != KV_READ_COMMITTED)
        return false;

    if (s->running) /* The statements of a volatile routine have no read_seq. */
        return p->read_seq && s->running->may_be_stale;
    return s->txn.block == TXN_NONE && !s->routine_depth &&
           (!s->txn.ran_statement || p->may_be_stale);
}

bool portal_choose_stale(struct task *task, struct session *s, struct portal *p)
{
    p->stale.is_found = false;
    p->may_be_stale = may_be_stale(s, p);
    if (!p->may_be_stale)
        return false;

    struct kv_statement statement = portal_describe_statement(s, p, false);
    uint64_t staleness_us = (uint64_t)s->settings->s.max_read_staleness * 1000;
    p->stale = kv_find_stale_snapshot(task, session_kv(s), &statement, staleness_us);

    /* A catalog that is newer than the rows could show a state that never existed. */
    if (p->stale.ts && p->stale.ts < catalog_changed_at(s->view.catalog))
        p->stale.is_found = false;
    return p->stale.is_found;
}

int portal_plan_and_choose_stale(struct task *task, struct session *s, struct portal *p,
                                 int (*plan)(struct task *, struct session *, struct portal *,
                                             struct err *),
                                 struct err *err)
{
    uint32_t uses = s->view_state.old_catalog_uses;
    s->view_state.accepts_old_catalog = true;
    int rc = plan(task, s, p, err);
    s->view_state.accepts_old_catalog = false;
    if (rc)
        return rc;

    bool is_stale = portal_choose_stale(task, s, p);
    bool has_current_catalog = uses == s->view_state.old_catalog_uses;
    if (has_current_catalog || (is_stale && !(p->plan->flags & PLAN_VOLATILE)))
        return 0;

    rc = plan(task, s, p, err);
    if (!rc)
        portal_choose_stale(task, s, p);
    return rc;
}
