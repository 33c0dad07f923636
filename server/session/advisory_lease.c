/* advisory_lease.c: the timer and the fiber that renew a session's advisory locks. */
#include "server/session/advisory_lease.h"

#include <stdlib.h>

#include "base/mem.h"
#include "base/runtime/sync.h"
#include "server/session/advisory.h"
#include "storage/kv_lock_lease.h"
#include "storage/tablet/store.h"

enum { RENEW_US = KV_SESSION_LOCK_CHECK_MS * 1000, WATCH_US = 100000 };

struct advisory_lease {
    struct session *session;
    struct core_timer timer;
    struct task *renewer; /* It is NULL between renewals. */
    struct wait_queue changed;
    uint64_t sent_us;  /* The time that the running renewal will prove. */
    int64_t ending_us; /* When the session ends, by read_running_us. */
};

/* A paused node cannot end a session in time, so it first asks whether the locks still stand. */
static int64_t read_running_us(const struct store *store)
{
    uint64_t now_us = store_clock_us(store);
    return (int64_t)now_us - (int64_t)store_paused_us(store);
}

static void end_session(struct session *s)
{
    if (s->kv_client.has_lost_lock)
        return;
    log_event(s->node->env->log, LOG_WARN, "advisory_lock_lost", LOG_U64("pid", s->pid));
    s->kv_client.has_lost_lock = true;
    s->terminate = true;
    s->client->ops->terminate(s->client);
    if (s->task && s->activity == SESSION_ACTIVE)
        task_cancel(s->task, ERR_ADMIN_SHUTDOWN, KV_LOCK_LOST_MESSAGE);
    wait_queue_wake_all(&s->advisory_lease->changed);
}

/* Sets *is_lost unless each lock is still held or was released during the request. */
static int ask_leader(struct task *task, const struct session *s, bool *is_lost, struct err *err)
{
    uint32_t count = 0;
    struct kv_txn **txns = advisory_list_txns(s, &count);
    uint64_t *numbers = mem_zalloc(count + 1, sizeof *numbers);
    bool *held = mem_zalloc(count + 1, sizeof *held);
    for (uint32_t i = 0; i < count; i++)
        numbers[i] = kv_txn_id_of(txns[i]).number;
    int rc = kv_session_locks_check(task, txns, count, held, err);
    free((void *)txns);
    uint32_t current_count = 0;
    txns = advisory_list_txns(s, &current_count);
    for (uint32_t i = 0; !rc && i < count; i++)
        for (uint32_t j = 0; !held[i] && !*is_lost && j < current_count; j++)
            *is_lost = kv_txn_id_of(txns[j]).number == numbers[i];
    free((void *)txns);
    free(numbers);
    free(held);
    return rc;
}

static void renew(struct task *task, void *arg)
{
    struct advisory_lease *lease = arg;
    struct session *s = lease->session;
    struct err err;
    bool is_lost = false;
    int64_t ending_us = read_running_us(s->node->store) + KV_LOCK_END_US;
    lease->sent_us = store_clock_us(s->node->store);
    int rc = ask_leader(task, s, &is_lost, &err);
    if (is_lost) {
        end_session(s);
    } else if (!rc && s->kv_client.locks_renewed_us) {
        s->kv_client.locks_renewed_us = lease->sent_us;
        lease->ending_us = ending_us > lease->ending_us ? ending_us : lease->ending_us;
    }
    lease->renewer = NULL;
    wait_queue_wake_all(&lease->changed);
}

static void watch(struct core *core, struct core_timer *timer)
{
    struct advisory_lease *lease = container_of(timer, struct advisory_lease, timer);
    struct session *s = lease->session;
    const struct store *store = s->node->store;
    uint64_t age_us = store_clock_us(store) - s->kv_client.locks_renewed_us;
    if (read_running_us(store) >= lease->ending_us + (int64_t)store_patience_any_us(store))
        end_session(s);
    if (s->kv_client.has_lost_lock)
        return;
    if (age_us >= RENEW_US && !lease->renewer)
        lease->renewer = task_spawn(core, TASK_TXN, "advisory_renew", renew, lease);
    uint64_t delay_us = age_us < RENEW_US ? RENEW_US - age_us : WATCH_US;
    core_timer_start(core, timer, env_mono_ns(s->node->env) + (delay_us * 1000));
}

int advisory_lease_add(struct task *task, struct session *s, uint64_t asked_us, struct err *err)
{
    struct advisory_lease *lease = s->advisory_lease;
    if (!lease) {
        lease = s->advisory_lease = mem_zalloc(1, sizeof *lease);
        lease->session = s;
        core_timer_init(&lease->timer, watch);
        wait_queue_init(&lease->changed);
    }
    uint64_t *renewed_us = &s->kv_client.locks_renewed_us;
    if (!*renewed_us)
        lease->ending_us = read_running_us(s->node->store) + KV_LOCK_END_US;
    /* The renewals so far have not covered the new lock. */
    if (!*renewed_us || asked_us < *renewed_us)
        *renewed_us = asked_us;
    if (asked_us < lease->sent_us)
        lease->sent_us = asked_us;
    core_timer_stop(s->core, &lease->timer);
    watch(s->core, &lease->timer);
    return advisory_lease_check(task, s, err);
}

void advisory_lease_update(struct session *s)
{
    if (!s->kv_client.locks_renewed_us || s->advisory || s->txn.advisory)
        return;
    s->kv_client.locks_renewed_us = 0;
    core_timer_stop(s->core, &s->advisory_lease->timer);
}

int advisory_lease_check(struct task *task, struct session *s, struct err *err)
{
    const struct kv_client *client = &s->kv_client;
    while (!client->has_lost_lock) {
        if (!client->locks_renewed_us ||
            store_clock_us(s->node->store) <= client->locks_renewed_us + KV_LOCK_FRESH_US)
            return 0;
        if (wait_queue_wait(task, &s->advisory_lease->changed, TASK_FOREVER) == PARK_CANCELED)
            return task_cancel_error(task, err);
    }
    return kv_lock_lease_fail(err);
}

void advisory_lease_destroy(struct task *task, struct session *s)
{
    struct advisory_lease *lease = s->advisory_lease;
    if (!lease)
        return;
    if (lease->renewer)
        task_cancel(lease->renewer, ERR_QUERY_CANCELED, "the session has ended");
    while (lease->renewer)
        wait_queue_wait_always(task, &lease->changed);
    s->kv_client.has_lost_lock = false; /* The session's cleanup may commit. */
    s->advisory_lease = NULL;
    free(lease);
}
