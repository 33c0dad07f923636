/* apply_worker.c: claims a subscription, runs its two children, and stores their status. */
#include <stdio.h>
#include <stdlib.h>

#include "base/config/optimization.h"
#include "base/mem.h"
#include "server/catalog/leader_worker.h"
#include "server/replication/apply/apply_int.h"
#include "server/replication/replication.h"
#include "server/session/session_standby.h"

enum { TICK_MS = 500, STOP_MS = 20, RETRY_MS = 250, PING_MS = 10000, SILENCE_MS_MAX = 60000 };
/* A publisher can accept a stream and fail only when it decodes a change. */
enum { RECOVERY_MS = 2000 };

/* ---- the children ---- */

static void note_failure(struct apply_worker *w, enum subscription_counter counter,
                         const struct err *err)
{
    struct subscription_error *last = &w->status.error;
    struct subscription_health *health = &w->status.health;
    w->status.counts[counter]++;
    /* A demotion is no error of the subscription, which may continue on the new primary. */
    w->is_disable_due |= !sql_node_is_in_recovery(w->node) &&
                         cat_attribute(w->subscription, "disable_on_error") &&
                         !apply_is_transient(err->code);
    last->time_us = env_wall_us(w->node->env);
    health->is_apply_failing |= counter == SUBSCRIPTION_APPLY_ERRORS;
    health->is_copy_failing |= counter == SUBSCRIPTION_SYNC_ERRORS;
    if (health->is_apply_failing && !health->behind_since_us)
        health->behind_since_us = last->time_us;
    (void)snprintf(last->sqlstate, sizeof last->sqlstate, "%s", err_sqlstate(err->code));
    (void)snprintf(last->message, sizeof last->message, "%s", err->message);
    (void)snprintf(last->detail, sizeof last->detail, "%s", err->detail);
    (void)snprintf(last->context, sizeof last->context, "%s", err->where);
    log_event(w->node->log, LOG_WARN, "subscription_failed",
              LOG_TEXT("subscription", w->subscription->name), LOG_TEXT("sqlstate", last->sqlstate),
              err->code == ERR_CONNECTION_FAILURE
                  ? LOG_TEXT("error", last->message)
                  : LOG_USER("error", last->message, strlen(last->message)));
    task_wake(w->supervisor);
}

/* Copies a table in a new session, or applies the stream if `table_oid` is 0. Returns true on
 * success. */
static bool run_session(struct task *task, struct apply_worker *w, struct apply_child *child,
                        uint32_t table_oid)
{
    uint64_t *pid = table_oid ? &w->status.activity.copy_pid : &w->status.activity.apply_pid;
    struct err err;
    child->session = (struct apply_session){0};
    int rc = apply_session_open(task, w->node, w->subscription, &child->session, &err);
    if (!rc) {
        *pid = child->session.s->pid;
        rc = table_oid ? apply_copy_run(w, table_oid, &err) : apply_stream_run(w, &err);
    }
    *pid = 0;
    if (rc && !child->session.is_stopping)
        note_failure(w, table_oid ? SUBSCRIPTION_SYNC_ERRORS : SUBSCRIPTION_APPLY_ERRORS, &err);
    apply_session_close(&child->session);
    task_cancel_clear(task);
    return !rc;
}

static bool may_continue(const struct apply_worker *w)
{
    return !w->is_stopping && !w->is_disable_due && !w->is_claim_due;
}

static void back_off(struct task *task, struct apply_worker *w, struct apply_child *child)
{
    uint64_t ms = (uint64_t)RETRY_MS << child->failure_count;
    uint64_t ms_max = OPTIMIZATION(subscription_backoff_ms);
    struct err ignored;
    child->failure_count += ms < ms_max;
    if (may_continue(w))
        (void)!task_sleep(task, (ms < ms_max ? ms : ms_max) * APPLY_MS, &ignored);
}

static void run_applier(struct task *task, void *arg)
{
    struct apply_worker *w = arg;
    while (may_continue(w))
        if (!run_session(task, w, &w->applier, 0))
            back_off(task, w, &w->applier);
    w->applier.fiber = NULL;
    task_wake(w->supervisor);
}

/* Tries each pending table once. The next claim adds the copied ones to the stream. */
static void run_copier(struct task *task, void *arg)
{
    struct apply_worker *w = arg;
    bool has_failed = false;
    for (size_t i = 0; i < w->tables.count && may_continue(w); i++) {
        const struct subscription_table *table = w->tables.entries[i].value;
        w->status.activity.copy_oid = table->oid;
        has_failed |=
            table->state == SUBSCRIPTION_PENDING && !run_session(task, w, &w->copier, table->oid);
    }
    w->status.activity.copy_oid = 0;
    if (has_failed)
        back_off(task, w, &w->copier);
    w->is_claim_due = true;
    w->copier.fiber = NULL;
    task_wake(w->supervisor);
}

static void stop_child(struct apply_child *child)
{
    child->session.is_stopping = true;
    if (child->fiber)
        task_cancel(child->fiber, ERR_QUERY_CANCELED, "the subscription's worker is stopping");
}

static void stop_children(struct task *task, struct apply_worker *w)
{
    w->is_stopping = true;
    task_mask(task);
    while (w->applier.fiber || w->copier.fiber) {
        stop_child(&w->applier);
        stop_child(&w->copier);
        task_park(task, env_mono_ns(task->env) + STOP_MS * APPLY_MS);
    }
    task_unmask(task);
}

/* ---- claims ---- */

/* Moves the position back so that the copied tables can join the stream (subscriptions.md, U5). */
static int merge_copies(struct job_txn *t, struct apply_worker *w,
                        struct subscription_progress *progress, struct err *err)
{
    uint64_t former_lsn = progress->lsn;
    bool has_sources = true; /* A copy in store format 9 lacks its source. */
    for (size_t i = 0; i < w->tables.count; i++) {
        const struct subscription_table *table = w->tables.entries[i].value;
        if (table->state == SUBSCRIPTION_COPIED && table->lsn < progress->lsn)
            progress->lsn = table->lsn;
        has_sources &= table->state != SUBSCRIPTION_COPIED || table->remote_oid;
    }
    w->hold_lsn = UINT64_MAX;
    for (size_t i = 0; i < w->tables.count; i++) {
        struct subscription_table *table = w->tables.entries[i].value;
        if (table->state == SUBSCRIPTION_PENDING) {
            w->hold_lsn = progress->lsn;
            continue;
        }
        if (table->state == SUBSCRIPTION_COPIED) {
            table->state = SUBSCRIPTION_READY;
            table->replay_end_lsn = has_sources ? former_lsn : 0;
        } else if (progress->lsn < former_lsn && table->lsn < former_lsn) {
            table->lsn = former_lsn;
        } else {
            continue;
        }
        if (subscription_store_put_table(t, w->subscription->oid, table, err))
            return err->code;
    }
    return subscription_store_put(t, w->subscription->oid, SUBSCRIPTION_PROGRESS, progress, err);
}

static bool has_work(const struct apply_worker *w)
{
    return w->control.is_enabled && !cat_attribute(w->subscription, "restored") &&
           w->control.revision == subscription_get_revision(w->subscription);
}

static int claim(struct job_txn *t, void *arg, struct err *err)
{
    struct apply_worker *w = arg;
    struct subscription_progress progress;
    struct subscription_status status;
    uint32_t oid = w->subscription->oid;
    int rc = subscription_store_get(t, oid, SUBSCRIPTION_CONTROL, KV_LOCK_UPDATE, &w->control, err);
    if (rc || !has_work(w))
        return rc;
    w->control.epoch++;
    w->control.is_enabled = !w->is_disable_due;
    arena_reset(&w->arena);
    if (subscription_store_put(t, oid, SUBSCRIPTION_CONTROL, &w->control, err) ||
        subscription_store_get(t, oid, SUBSCRIPTION_PROGRESS, KV_LOCK_UPDATE, &progress, err) ||
        subscription_store_get(t, oid, SUBSCRIPTION_STATUS, KV_LOCK_NONE, &status, err) ||
        subscription_store_get_tables(t, oid, &w->arena, &w->tables, err) ||
        merge_copies(t, w, &progress, err))
        return err->code;
    if (!w->status.activity.epoch)
        w->status.health = status.health;
    w->status.health.is_copy_failing &= w->hold_lsn != UINT64_MAX;
    w->replay_end_lsn = 0;
    for (size_t i = 0; i < w->tables.count; i++) {
        const struct subscription_table *table = w->tables.entries[i].value;
        if (table->replay_end_lsn > w->replay_end_lsn)
            w->replay_end_lsn = table->replay_end_lsn;
    }
    return 0;
}

/* ---- supervising ---- */

struct report {
    uint32_t oid;
    struct subscription_status news;
    bool has_news;
};

/* It fails rather than wait for a statement, which may be waiting for the worker to free the
 * slot. */
static int store_report(struct job_txn *t, void *arg, struct err *err)
{
    const struct report *r = arg;
    struct subscription_status status;
    t->wait = KV_NOWAIT;
    int rc = subscription_store_fence(t, r->oid, r->news.activity.epoch, err);
    t->wait = KV_WAIT;
    if (rc || !r->has_news)
        return rc;
    if (subscription_store_get(t, r->oid, SUBSCRIPTION_STATUS, KV_LOCK_UPDATE, &status, err))
        return err->code;
    status.activity = r->news.activity;
    status.health = r->news.health;
    for (int i = 0; i < SUBSCRIPTION_COUNTER_COUNT; i++)
        status.counts[i] += r->news.counts[i];
    if (r->news.error.time_us > status.error.time_us)
        status.error = r->news.error;
    return subscription_store_put(t, r->oid, SUBSCRIPTION_STATUS, &status, err);
}

static int report(struct task *task, struct apply_worker *w, struct subscription_status *stored,
                  struct err *err)
{
    struct report r = {w->subscription->oid, w->status,
                       memcmp(&stored->activity, &w->status.activity, sizeof stored->activity) !=
                               0 ||
                           memcmp(&stored->health, &w->status.health, sizeof stored->health) != 0};
    for (int i = 0; i < SUBSCRIPTION_COUNTER_COUNT; i++)
        r.has_news |= r.news.counts[i] != 0;
    if (job_store_run(task, w->node, store_report, &r, err))
        return err->code;
    *stored = r.news;
    for (int i = 0; i < SUBSCRIPTION_COUNTER_COUNT; i++)
        w->status.counts[i] -= r.news.counts[i];
    if (w->status.error.time_us == r.news.error.time_us)
        w->status.error.time_us = 0;
    return 0;
}

/* The publisher also hears from the worker while the applier waits for a lock. */
static void watch_connection(struct apply_worker *w)
{
    mono_ns since = w->applier.session.publisher.client.waits_since;
    uint64_t silent_ms =
        w->is_streaming && since ? (env_mono_ns(w->node->env) - since) / APPLY_MS : 0;
    apply_stream_confirm(w,
                         silent_ms >= PING_MS || w->status.activity.received_lsn > w->applied_lsn);
    if (silent_ms >= SILENCE_MS_MAX)
        task_cancel(w->applier.fiber, ERR_CONNECTION_FAILURE,
                    "terminating logical replication worker due to timeout");
}

static void watch_recovery(struct apply_worker *w)
{
    struct subscription_health *health = &w->status.health;
    if (!w->is_streaming || env_mono_ns(w->node->env) - w->connected_at < RECOVERY_MS * APPLY_MS ||
        (health->failed_lsn && w->applied_lsn <= health->failed_lsn))
        return;
    health->is_apply_failing = false;
    health->failed_lsn = 0;
    if (!w->is_busy)
        health->behind_since_us = 0;
}

static int run_epoch(struct task *task, struct apply_worker *w, struct err *err)
{
    struct subscription_status stored = {0};
    int rc = 0;
    w->is_stopping = w->is_claim_due = false;
    w->status.activity = (struct subscription_activity){.epoch = w->control.epoch};
    w->applier.fiber = task_spawn(task->core, TASK_TXN, "subscription_apply", run_applier, w);
    if (w->hold_lsn != UINT64_MAX)
        w->copier.fiber = task_spawn(task->core, TASK_TXN, "subscription_copy", run_copier, w);
    while (!rc && !w->is_disable_due && (w->is_busy || !w->is_claim_due)) {
        task_park(task, env_mono_ns(task->env) + TICK_MS * APPLY_MS);
        watch_connection(w);
        watch_recovery(w);
        rc = task_check(task, err) ? err->code : report(task, w, &stored, err);
    }
    stop_children(task, w);
    return rc ? rc : report(task, w, &stored, err);
}

void apply_worker_run(struct task *task, struct sql_node *node,
                      const struct cat_object *subscription)
{
    struct apply_worker *w = mem_zalloc(1, sizeof *w);
    struct err err;
    w->node = node;
    w->subscription = subscription;
    w->supervisor = task;
    arena_init(&w->arena, NULL);
    for (;;) {
        int rc = job_store_run(task, node, claim, w, &err);
        if (!rc && !has_work(w))
            break;
        if (rc && !apply_is_transient(rc))
            log_event(node->log, LOG_WARN, "subscription_failed",
                      LOG_TEXT("subscription", subscription->name), LOG_ERR(&err));
        /* The pause lets the launcher notice that another node has taken over. */
        if ((rc || run_epoch(task, w, &err)) && task_sleep(task, APPLY_MS * 2 * TICK_MS, &err))
            break;
    }
    intmap_done(&w->tables);
    arena_done(&w->arena);
    free(w);
}

static const struct cat_object *next_subscription(const struct sql_node *node,
                                                  struct catalog *catalog, uint64_t *at)
{
    return catalog_next_of(catalog, CLASS_SUBSCRIPTION, at);
}

const struct leader_worker_kind apply_worker_kind = {"subscription", next_subscription,
                                                     apply_worker_run};
