/* portal_snapshot.c: chooses the snapshot with which a portal's statement reads. */
#include "server/query/portal/portal_snapshot.h"

#include "base/config/optimization.h"
#include "executor/exec_snapshot.h"
#include "server/query/portal/portal_follower.h"
#include "server/session/session_standby.h"
#include "storage/kv_closed_snapshot.h"
#include "storage/kv_reference.h"
#include "storage/kv_retry.h"
#include "storage/kv_statement_snapshot.h"

/* A conflict may pass at the same snapshot, for example if a fragment has met a table lock
 * at a leader of an earlier release. */
enum { SHARED_CONFLICTS_MAX = 4 };

/* Returns the snapshot that this statement of a STABLE routine shares, or NULL if it takes its
 * own. A cursor passes on a shared snapshot even after the statement that took it has ended. */
static const struct kv_read *find_shared(const struct session *s, const struct portal *p)
{
    if (s->txn.isolation != KV_READ_COMMITTED)
        return NULL;
    for (const struct portal *caller = s->running; p->read_seq && caller; caller = caller->caller)
        if (caller->host.read->read_seq == p->read_seq &&
            (caller->snapshot.is_shared || caller->plan->flags & PLAN_CALLS_STABLE))
            return &caller->read;
    if (s->txn.command_read && s->txn.command_read->read_seq == p->read_seq)
        return s->txn.command_read;
    const struct kv_read *of_routine = p->snapshot.of_routine;
    return of_routine && of_routine->read_ts ? of_routine : NULL;
}

int portal_request_restart(struct session *s, const char *reason, struct err *err)
{
    kv_txn_restore_retry(session_kv(s), KV_RETRY_STATEMENT);
    err_set(err, ERR_SERIALIZATION_FAILURE,
            "could not serialize access: the statement needs a newer snapshot");
    return err_detail(err, "The statement must run again because %s.", reason);
}

/* A query without volatile functions can still write, if a STABLE function calls one. The values
 * may come from a stale read, so the outermost query must run again with current data (F8). */
static int refuse_stale_input(struct session *s, struct portal *writer, struct err *err)
{
    bool is_stale = false;
    for (const struct portal *caller = s->running; caller; caller = caller->caller)
        is_stale |= caller->follower.kind == KV_FOLLOWER_STALE;
    if (!is_stale || session_stays_read_only(s))
        return 0;
    writer->snapshot.caller_restarts = true;
    for (struct portal *caller = s->running; caller; caller = caller->caller) {
        caller->snapshot.must_be_current = true;
        caller->snapshot.caller_restarts = caller->caller != NULL;
    }
    return portal_request_restart(s, "a function writes during a stale read", err);
}

/* A standby does not know which transactions were concurrent on its primary. */
static int refuse_standby(const struct session *s, struct err *err)
{
    if (atomic_load_explicit(&s->node->role, memory_order_relaxed) != CLUSTER_STANDBY)
        return 0;
    err_set(err, ERR_FEATURE_NOT_SUPPORTED, "cannot use serializable mode in a hot standby");
    return err_hint(err, "You can use REPEATABLE READ instead.");
}

/* Returns whether a read restart would be impossible, observable or expensive (R17). */
static bool needs_final_snapshot(const struct portal *p, bool can_retry)
{
    const struct cached_plan *plan = p->plan;
    return !can_retry || p->snapshot.must_be_final || plan->flags & PLAN_VOLATILE ||
           plan_head(exec_plan_bytes(plan->exec))->cost_est >=
               (float)OPTIMIZATION(final_snapshot_cost_us);
}

/* Returns whether the plan is too short to gain from the processors of other nodes. Most of the
 * cost of a write is on this node in any case. */
static bool is_short(const struct cached_plan *plan)
{
    enum { WRITE_FACTOR = 4 };
    return plan_head(exec_plan_bytes(plan->exec))->cost_est <
           (float)OPTIMIZATION(local_plan_cost_us) *
               (float)(plan->command == PLAN_SELECT ? 1 : WRITE_FACTOR);
}

/* Begins a statement of a STABLE routine. Without `shared`, it is the routine's first statement. */
static int begin_in_routine(struct task *task, struct session *s, struct portal *p,
                            const struct kv_read *shared, struct err *err)
{
    uint32_t n;
    const struct kv_schema *const *schemas = exec_plan_schemas(p->plan->exec, &n);
    const uint8_t *modes = p->plan->schema_locks;
    /* As under REPEATABLE READ, the scans themselves check the table locks. */
    bool asks_nothing = shared && p->plan->flags & PLAN_READ_ONLY &&
                        kv_may_defer_snapshot(session_kv(s), schemas, n, KV_SNAPSHOT_UNUSED);
    int rc = p->follower.kind == KV_FOLLOWER_STALE ? portal_begin_on_follower(task, s, p, err)
             : asks_nothing
                 ? kv_stmt_begin_provisional(task, session_kv(s), schemas, n, modes, &p->read, err)
             : shared
                 ? kv_stmt_begin(task, session_kv(s), schemas, n, modes, &p->read, err)
                 : kv_stmt_begin_all_groups(task, session_kv(s), schemas, n, modes, &p->read, err);
    if (!rc && shared)
        kv_read_share(&p->read, shared);
    else if (!rc)
        *p->snapshot.of_routine = p->read;
    return rc;
}

int portal_begin_reading(struct task *task, struct session *s, struct portal *p,
                         bool *is_provisional, struct err *err)
{
    struct kv_txn *kv = session_kv(s);
    uint32_t n;
    const struct kv_schema *const *schemas = exec_plan_schemas(p->plan->exec, &n);
    const uint8_t *modes = p->plan->schema_locks;
    const struct kv_read *shared = find_shared(s, p);
    bool can_retry = *is_provisional, calls_stable = p->plan->flags & PLAN_CALLS_STABLE;
    bool is_read_committed = s->txn.isolation == KV_READ_COMMITTED;
    p->snapshot.is_shared = shared != NULL;
    p->snapshot.may_restart = *is_provisional = false;
    if (n && s->txn.isolation == KV_SERIALIZABLE && refuse_standby(s, err))
        return err->code;
    if (s->running && !(p->plan->flags & PLAN_READ_ONLY) && refuse_stale_input(s, p, err))
        return err->code;
    if (shared || (p->snapshot.of_routine && is_read_committed && (n || calls_stable)))
        return begin_in_routine(task, s, p, shared, err);

    enum kv_snapshot_use use = exec_plan_snapshot_use(p->plan->exec);
    bool scans = is_read_committed && n && use != KV_SNAPSHOT_UNUSED && !p->source;
    bool finalizes = scans && needs_final_snapshot(p, can_retry);
    bool uses_references = scans && !calls_stable && p->follower.kind != KV_FOLLOWER_STALE &&
                           kv_reference_is_expected(kv, schemas, n, modes);
    bool uses_follower = !uses_references && portal_choose_follower(s, p);
    if (p->plan->flags & PLAN_AVOIDS_LOCK_WAITS)
        kv_snapshot_precede_commits(kv);
    if (can_retry && !finalizes && !uses_follower && !uses_references &&
        kv_may_defer_snapshot(kv, schemas, n, use)) {
        *is_provisional = true;
        p->snapshot.may_restart = scans;
        if (kv_stmt_begin_provisional(task, kv, schemas, n, modes, &p->read, err))
            return err->code;
        if (use == KV_SNAPSHOT_FOR_ONE_SCAN)
            portal_allow_shard_lease(s, p);
        return 0;
    }
    int rc = uses_follower ? portal_begin_on_follower(task, s, p, err)
             : calls_stable
                 ? kv_stmt_begin_all_groups(task, kv, schemas, n, modes, &p->read, err)
                 : kv_stmt_begin(task, kv, schemas, n, p->plan->snapshot_modes, &p->read, err);
    if (rc)
        return rc;
    if (s->txn.reads_latest && !is_read_committed)
        return kv_read_latest(task, kv, schemas, n, &p->read, err);
    bool stays_near = uses_references && kv_reference_is_local(kv, is_short(p->plan));
    if (finalizes && !kv_read_is_final(&p->read)) {
        p->reads_locally = stays_near; /* Only their leases close the later timestamp. */
        return kv_read_finalize(task, kv, &p->read, err);
    }
    if (!uses_follower)
        p->reads_locally =
            stays_near || (is_short(p->plan) && kv_closed_snapshot_is_local(kv, &p->read));
    p->snapshot.may_restart = scans && !finalizes && !calls_stable &&
                              (!kv_read_is_final(&p->read) || OPTIMIZATION(snapshot_not_final));
    return 0;
}

bool portal_must_withhold(struct portal *p)
{
    p->snapshot.may_restart = false;
    return !exec_has_final_snapshot(p->exec) || OPTIMIZATION(snapshot_not_final);
}

bool portal_prepare_snapshot_retry(struct session *s, struct portal *p, enum kv_retry retry,
                                   int attempt, int code)
{
    struct portal_snapshot *snapshot = &p->snapshot;
    if (snapshot->caller_restarts)
        return false;
    if (!snapshot->is_shared) {
        if (snapshot->of_routine) /* No earlier statement has read at it. */
            snapshot->of_routine->read_ts = 0;
        return true;
    }
    snapshot->avoids_indexes |= retry == KV_RETRY_SCHEMA && attempt;
    if (retry != KV_RETRY_STATEMENT || code != ERR_SERIALIZATION_FAILURE ||
        ++snapshot->conflicts < SHARED_CONFLICTS_MAX)
        return true;
    for (struct portal *caller = s->running; caller && caller->snapshot.is_shared;
         caller = caller->caller)
        caller->snapshot.caller_restarts = true;
    return false;
}
