/* portal_retry.c: runs a portal, and runs it again after an error that a client need not see. */
#include "base/metric.h"
#include "server/query/portal/portal.h"
#include "server/query/portal/portal_measure.h"
#include "server/query/portal/portal_snapshot.h"
#include "server/query/portal/portal_store.h"
#include "server/query/portal/portal_trial.h"
#include "server/query/portal/retry_point.h"

int portal_prepare_retry(struct task *task, struct retry_point *point, struct session *s,
                         enum kv_retry retry, struct err *err)
{
    metric_add(task->core->metrics, METRIC_sql_retries, 1);

    /* The newest catalog did not help: a snapshot that stays is older than an index (S18). */
    s->txn.tables_only |=
        retry == KV_RETRY_SCHEMA && point->retry_count && s->txn.isolation != KV_READ_COMMITTED;
    return retry_point_restore(task, point, s, retry, err);
}

static int run_once(struct task *task, struct session *s, struct portal *p,
                    struct row_target *target, struct err *err)
{
    int rc = 0;
    if (p->state == PORTAL_NEW) {
        rc = portal_open(task, s, p, !p->is_retried, err);
        if (!rc && target->describe && p->shape.has_rows)
            s->client->ops->describe(s->client, &p->shape);
        if (!rc && (p->plan->guarded || p->plan->budget_us > 0))
            return portal_trial_run(task, s, p, target, err);
    }
    return rc ? rc : portal_run(task, s, p, target, err);
}

static int run_attempts(struct task *task, struct session *s, struct portal *p,
                        struct row_target *target, struct retry_point *point, struct err *err)
{
    bool fresh = p->state == PORTAL_NEW, stores = p->stores;
    if (fresh)
        p->position = 0;
    p->is_sent_to_client = target->to_client;
    p->output_mark = point->output;
    point->portal = fresh ? p : NULL;
    for (int attempt = 0;; attempt++) {
        enum kv_retry retry = KV_RETRY_NONE;
        p->is_retried = attempt > 0;
        int rc = run_once(task, s, p, target, err);
        if (rc)
            retry = retry_point_classify(s, p->prepared != NULL, err);
        else if (!attempt)
            retry = retry_point_force(point, s, p, target->to_client);

        /* The portal's mark moves past sent notices, which a forced retry must not repeat. */
        uint64_t mark = rc ? p->output_mark : point->output;
        point->is_barred |= !fresh || (!target->to_client && target->each && target->rows);
        if (!retry_point_admits(point, s, retry, rc ? err : NULL) ||
            (rc && !portal_prepare_snapshot_retry(s, p, retry, attempt, rc)) ||
            (target->to_client && !s->client->ops->rewind(s->client, mark)))
            return rc && retry ? (int)err->code : rc;

        portal_release_run(task, p);
        portal_drop_stored(task, p);
        if (portal_prepare_retry(task, point, s, retry, err))
            return err->code;
        p->state = PORTAL_NEW;
        p->stores = stores;
        p->position = 0;
    }
}

int portal_run_retrying(struct task *task, struct session *s, struct portal *p,
                        struct row_target *target, bool alone, struct err *err)
{
    struct retry_point point;
    retry_point_init(&point, s);
    point.is_whole_transaction = alone;
    bool is_measured = portal_measure_start(s, p, target);
    int rc = run_attempts(task, s, p, target, &point, err);
    if (is_measured)
        portal_measure_stop(s, p, target, rc);
    retry_point_done(&point, s);
    return rc;
}
