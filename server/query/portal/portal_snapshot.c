/* portal_snapshot.c: begins a portal's statement. read_strategy.c chooses its snapshot. */
#include "server/query/portal/portal_snapshot.h"

#include "base/config/optimization.h"
#include "executor/exec_snapshot.h"
#include "server/session/session_standby.h"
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

    /* A command or the routine itself provides the snapshot if no portal does. */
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
        is_stale |= caller->stale.is_found;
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

bool portal_is_plain_query(const struct session *s, const struct portal *p)
{
    return p->plan->command == PLAN_SELECT && p->plan->flags & PLAN_READ_ONLY &&
           !s->txn.reads_latest && !s->txn.ddl;
}

struct kv_statement portal_describe_statement(const struct session *s, const struct portal *p,
                                              bool can_retry)
{
    const struct cached_plan *plan = p->plan;
    uint32_t n_schemas;
    const struct kv_schema *const *schemas = exec_plan_schemas(plan->exec, &n_schemas);

    /* The first statement of a STABLE routine that reads a table takes the snapshot for all. */
    bool serves_routine = p->snapshot.of_routine && n_schemas;
    bool is_in_stable_routine = p->read_seq || p->snapshot.of_routine;
    bool is_volatile = plan->flags & PLAN_VOLATILE;

    return (struct kv_statement){
        .schemas = schemas,
        .n_schemas = n_schemas,
        .modes = plan->snapshot_modes,
        .partition_uses = plan->partition_uses,
        .shared = find_shared(s, p),
        .stale = p->stale,
        .use = exec_plan_snapshot_use(plan->exec),
        .reads_other_tables = plan->flags & PLAN_CALLS_STABLE || serves_routine,
        .reads_latest = s->txn.reads_latest,
        .is_read_only = plan->flags & PLAN_READ_ONLY,
        .allows_follower = portal_is_plain_query(s, p) && !is_volatile && !is_in_stable_routine,
        .is_nested = s->running != NULL,
        .loads_rows = p->source != NULL,
        .can_retry = can_retry,
        .needs_final = needs_final_snapshot(p, can_retry),
        .avoids_lock_waits = plan->flags & PLAN_AVOIDS_LOCK_WAITS,
        .is_short = is_short(plan),
        .reads_only_snapshot = portal_is_plain_query(s, p) && !plan->n_keys,
    };
}

int portal_begin_reading(struct task *task, struct session *s, struct portal *p,
                         bool *is_provisional, struct err *err)
{
    struct kv_txn *txn = session_kv(s);
    struct kv_statement statement = portal_describe_statement(s, p, *is_provisional);
    p->snapshot.is_shared = statement.shared != NULL;

    if (statement.n_schemas && s->txn.isolation == KV_SERIALIZABLE && refuse_standby(s, err))
        return err->code;
    if (statement.is_nested && !statement.is_read_only && refuse_stale_input(s, p, err))
        return err->code;

    struct kv_statement_start start;
    if (kv_statement_begin(task, txn, &statement, &p->read, &start, err))
        return err->code;
    p->read_strategy = (uint8_t)start.strategy;
    p->reads_locally = start.reads_locally;
    p->snapshot.may_restart = start.may_restart;
    *is_provisional = start.strategy == READ_FIRST_SCAN || start.strategy == READ_WRITE_ONLY;

    /* Each FETCH and Execute has its own statement_timeout, which its task enforces. */
    if (p->is_cursor || (p->bound && p->plan->command == PLAN_SELECT))
        p->read.deadline_ns = 0;

    /* The routine's later statements share this snapshot. */
    bool is_new_for_all = statement.reads_other_tables && !statement.shared;
    if (p->snapshot.of_routine && is_new_for_all && s->txn.isolation == KV_READ_COMMITTED)
        *p->snapshot.of_routine = p->read;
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

    /* A shared snapshot cannot move, so a repeated schema error points to a newer index. */
    snapshot->avoids_indexes |= retry == KV_RETRY_SCHEMA && attempt;
    bool is_conflict = retry == KV_RETRY_STATEMENT && code == ERR_SERIALIZATION_FAILURE;
    if (!is_conflict || ++snapshot->conflicts < SHARED_CONFLICTS_MAX)
        return true;

    /* Only the statement that owns the snapshot can take a new one. */
    for (struct portal *caller = s->running; caller && caller->snapshot.is_shared;
         caller = caller->caller)
        caller->snapshot.caller_restarts = true;
    return false;
}
