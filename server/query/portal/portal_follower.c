#include "server/query/portal/portal_follower.h"

#include "planner/catalog/catalog_reads.h"

int portal_plan_for_description(struct task *task, struct session *s, struct prepared *pr,
                                struct cached_plan **out, struct err *err)
{
    s->view_state.accepts_old_catalog = true;
    int rc = portal_plan(task, s, pr, out, err);
    s->view_state.accepts_old_catalog = false;
    return rc;
}

static struct kv_follower_statement describe(const struct portal *p)
{
    struct kv_follower_statement statement = {
        .modes = p->plan->schema_locks,
        .reads_other_tables = p->plan->flags & PLAN_CALLS_STABLE || p->snapshot.of_routine,
    };
    statement.schemas = exec_plan_schemas(p->plan->exec, &statement.n_schemas);
    return statement;
}

static bool is_plain_query(const struct session *s, const struct portal *p)
{
    return p->plan->command == PLAN_SELECT && p->plan->flags & PLAN_READ_ONLY &&
           !s->txn.reads_latest && !s->txn.ddl;
}

/* A volatile function could write what it has derived from the older snapshot, unless the
 * transaction is read-only. So could a later statement of a pipeline that keeps the snapshot under
 * REPEATABLE READ. The server's own queries always read current data. */
static bool may_be_stale(const struct session *s, const struct portal *p)
{
    if (!s->settings->s.max_read_staleness || !is_plain_query(s, p) || s->is_background ||
        (p->prepared && p->prepared->is_trusted))
        return false;
    if (session_stays_read_only(s))
        return true;
    if (p->plan->flags & PLAN_VOLATILE || s->txn.isolation != KV_READ_COMMITTED ||
        p->snapshot.must_be_current)
        return false;
    if (s->running) /* The statements of a volatile routine have no read_seq. */
        return p->read_seq && s->running->may_be_stale;
    return s->txn.block == TXN_NONE && !s->routine_depth &&
           (!s->txn.ran_statement || p->may_be_stale);
}

bool portal_choose_stale(struct task *task, struct session *s, struct portal *p)
{
    p->follower = (struct kv_follower_choice){.kind = KV_FOLLOWER_NONE};
    p->reads_locally = false;
    p->may_be_stale = may_be_stale(s, p);
    if (!p->may_be_stale)
        return false;
    struct kv_follower_statement statement = describe(p);
    uint64_t staleness_us = (uint64_t)s->settings->s.max_read_staleness * 1000;
    if (!kv_follower_choose_stale(task, session_kv(s), &statement, staleness_us, &p->follower))
        return false;
    /* A catalog that is newer than the rows could show a state that never existed. */
    if (p->follower.ts && p->follower.ts < catalog_changed_at(s->view.catalog))
        p->follower = (struct kv_follower_choice){.kind = KV_FOLLOWER_NONE};
    return p->follower.kind == KV_FOLLOWER_STALE;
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
    if (uses == s->view_state.old_catalog_uses || (is_stale && !(p->plan->flags & PLAN_VOLATILE)))
        return 0;
    rc = plan(task, s, p, err);
    if (!rc)
        portal_choose_stale(task, s, p);
    return rc;
}

/* A statement with a read_seq may share the snapshot of its caller. */
static bool may_use_follower(const struct session *s, const struct portal *p)
{
    return is_plain_query(s, p) && !(p->plan->flags & PLAN_VOLATILE) && !p->read_seq;
}

void portal_allow_shard_lease(struct session *s, const struct portal *p)
{
    if (may_use_follower(s, p) && !s->running && !describe(p).reads_other_tables)
        kv_follower_allow_shard_lease(session_kv(s));
}

bool portal_choose_follower(struct session *s, struct portal *p)
{
    if (p->follower.kind == KV_FOLLOWER_STALE)
        return true;
    if (!may_use_follower(s, p))
        return false;
    struct kv_follower_statement statement = describe(p);
    return kv_follower_choose(s->task, session_kv(s), &statement, &p->follower);
}

int portal_begin_on_follower(struct task *task, struct session *s, struct portal *p,
                             struct err *err)
{
    struct kv_follower_statement statement = describe(p);
    return kv_stmt_begin_on_follower(task, session_kv(s), &statement, &p->follower, &p->read,
                                     &p->reads_locally, err);
}
