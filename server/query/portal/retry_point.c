/* retry_point.c: saves and restores session state for internal statement retries, and forces
 * retries for testing. */
#include "server/query/portal/retry_point.h"

#include "base/config/optimization.h"
#include "base/metric.h"
#include "server/lock/object_lock.h"
#include "server/sequence/sequence.h"
#include "server/session/advisory.h"
#include "storage/kv_savepoint.h"

void retry_point_init(struct retry_point *point, struct session *s)
{
    *point = (struct retry_point){
        .settings = session_settings_ref(s->settings),
        .settings_session = session_settings_ref(s->settings_session),
        .advisory_steps = s->txn.advisory_steps,
        .advisory = s->txn.advisory,
        .sequences = s->txn.sequences,
        .foreign_modes = s->txn.foreign_modes,
        .notify = s->txn.notify,
        .random = s->random,
        .lock_count = object_lock_count(s),
        .portal_count = s->portal_count,
        .output = s->client->ops->mark(s->client),
        .catalog_stamp = catalog_overlay_stamp(s->txn.overlay),
        .large_moves = s->txn.large_moves,
        .slot_changes = s->replication.slot_changes,
        .prepared_count = s->prepared.count,
        .sequence_calls = sequence_call_count(s),
    };
}

void retry_point_done(struct retry_point *point)
{
    session_settings_unref(point->settings);
    session_settings_unref(point->settings_session);
}

bool retry_point_judge_error(struct session *s, const struct portal *p, const struct err *err,
                             enum kv_retry *retry)
{
    *retry = s->txn.kv ? kv_txn_retry(s->txn.kv) : KV_RETRY_NONE;
    /* A nested statement has asked for this statement to be restarted. */
    if (s->begin_again && p->prepared) {
        *retry = KV_RETRY_SCHEMA;
        s->begin_again = false;
    }
    return err->code != ERR_DEADLOCK_DETECTED &&
           (err->code == ERR_SERIALIZATION_FAILURE || *retry == KV_RETRY_STATEMENT ||
            *retry == KV_RETRY_SCHEMA || *retry == KV_RETRY_GATE);
}

bool retry_point_is_reachable(const struct retry_point *point, const struct session *s,
                              const struct portal *p)
{
    return !p->used_older_cursor && point->catalog_stamp == catalog_overlay_stamp(s->txn.overlay) &&
           point->large_moves == s->txn.large_moves && point->prepared_count == s->prepared.count &&
           point->slot_changes == s->replication.slot_changes;
}

static void restore_settings(struct session_settings **settings, struct session_settings *saved)
{
    session_settings_ref(saved);
    session_settings_unref(*settings);
    *settings = saved;
}

void retry_point_restore(struct task *task, const struct retry_point *point, struct session *s,
                         enum kv_retry retry)
{
    metric_add(task->core->metrics, METRIC_sql_retries, 1);
    portal_drop_since(task, s, point->portal_count, false);
    advisory_undo(task, s, point->advisory_steps);
    if (retry == KV_RETRY_GATE || retry == KV_RETRY_TXN)
        s->txn.advisory = point->advisory;
    s->txn.sequences = point->sequences;
    s->txn.foreign_modes = point->foreign_modes;
    s->txn.notify = point->notify;
    s->random = point->random;
    restore_settings(&s->settings, point->settings);
    restore_settings(&s->settings_session, point->settings_session);
    s->type_env = s->settings->env;
}

/* Returns true if a statement retry that is forced for testing could have a visible effect. A real
 * retry is allowed to skip sequence values, to repeat notices, or to see what was committed while
 * it waited for a lock, but a forced one is not. */
static bool would_retry_show(const struct retry_point *point, const struct session *s,
                             const struct portal *p, bool to_client)
{
    return point->sequence_calls != sequence_call_count(s) ||
           point->advisory_steps != s->txn.advisory_steps || s->deadline ||
           (!to_client && point->output != s->client->ops->mark(s->client)) ||
           kv_txn_has_waited(s->txn.kv) ||
           (p->plan->flags & PLAN_VOLATILE && !kv_txn_wrote(s->txn.kv));
}

enum kv_retry retry_point_force(const struct retry_point *point, const struct session *s,
                                const struct portal *p, bool to_client, bool alone)
{
    enum kv_retry kinds[3];
    uint32_t n = 0;
    if (OPTIMIZATION(statement_retry))
        kinds[n++] = KV_RETRY_STATEMENT;
    if (OPTIMIZATION(statement_retry_after_lock))
        kinds[n++] = KV_RETRY_GATE;
    if (OPTIMIZATION(transaction_retry) && alone)
        kinds[n++] = KV_RETRY_TXN;
    if (!n || !s->txn.kv || would_retry_show(point, s, p, to_client))
        return KV_RETRY_NONE;
    /* Do not force a retry inside a referential action, which removes its queued events only when
     * it fails. */
    if (s->triggers.action_queue)
        return KV_RETRY_NONE;
    /* Force a retry only when every enclosing statement is already in its second attempt. Otherwise
     * nested statements would take exponential time. */
    for (const struct portal *caller = s->running; caller; caller = caller->caller)
        if (!caller->is_retried)
            return KV_RETRY_NONE;
    return kinds[p->number % n];
}

void retry_point_note_cursor(struct session *s, const struct portal *cursor)
{
    for (struct portal *p = s->running; p; p = p->caller)
        p->used_older_cursor |= p->first_inner > cursor->number;
}
