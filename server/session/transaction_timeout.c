/* transaction_timeout.c: the timer that ends a session whose transaction exceeds
 * transaction_timeout. */
#include "server/session/transaction_timeout.h"

static void end_session(struct core *core, struct core_timer *timer)
{
    struct session *s = container_of(timer, struct session, transaction_timer);
    s->has_transaction_timed_out = true;
    s->terminate = true;
    s->client->ops->terminate(s->client);
    if (s->task && s->activity == SESSION_ACTIVE)
        task_cancel(s->task, ERR_ADMIN_SHUTDOWN, TRANSACTION_TIMEOUT_MESSAGE);
}

void transaction_timeout_update(struct session *s)
{
    uint64_t timeout_ms = (uint64_t)s->settings->s.transaction_timeout;
    bool is_aborted = s->txn.block == TXN_FAILED && !s->txn.savepoints;
    bool must_run = timeout_ms && s->txn.settings && !is_aborted && !s->is_background;
    if (must_run == core_timer_is_armed(&s->transaction_timer))
        return;
    if (!must_run) {
        core_timer_stop(s->core, &s->transaction_timer);
        return;
    }
    core_timer_init(&s->transaction_timer, end_session);
    core_timer_start(s->core, &s->transaction_timer,
                     env_mono_ns(s->node->env) + (timeout_ms * 1000000));
}
