/* txn_eval_counter.c: serves the requests for sequence counters (transactions.md, S24 to S27). */
#include "base/config/optimization.h"
#include "storage/txn/entry/txn_counter_call.h"
#include "storage/txn/leader/txn_leader.h"

struct serving {
    struct task *task;
    struct txn_group *g;
    raft_term term;
    const struct txn_call *call;
    struct txn_result *result;
    struct kv_counter_request request;
    struct kv_counter_answer answer;
    bool has_row; /* Whether the counter's row existed when it was last looked up. */
    /* A draw waits until this time. Waits for a reservation renew it a few times. */
    mono_ns until;
    uint32_t renewal_count;
    bool needs_row_lock; /* Whether a draw that stops waiting must lock the row for writing. */
};

/* Must be called after every wait. Sets the result's status if it returns false. */
static bool is_still_serving(struct serving *s)
{
    if (txn_group_is_leading(s->g, s->term))
        return txn_is_serving(s->g, s->result);
    txn_result_elsewhere(s->g, s->result);
    return false;
}

static struct counter *find_counter(const struct serving *s)
{
    return counter_table_find(&s->g->counters, &s->request);
}

/* Looks up the row's newest version, and discards the counter if another transaction has written
 * that. Sets *waited if it had to read from disk, in which case the row may have changed again
 * unless the caller holds its lock. */
static int check_row_version(struct serving *s, bool *waited, struct err *err)
{
    const struct kv_counter_request *request = &s->request;
    struct counter *counter = find_counter(s);
    struct lsm_version_info newest = {0};
    *waited = false;
    if (s->has_row && (!counter || !counter->is_valid))
        return 0;
    hlc_time row_ts = counter ? counter->row_ts : 0;
    struct lsm *lsm = group_tablet(s->g->group, request->storage, 0);
    if (lsm && !lsm_newest_now(lsm, request->key, request->key_len, &newest)) {
        *waited = true;
        int code = lsm_newest(s->task, lsm, request->key, request->key_len, &newest, err);
        if (code || !is_still_serving(s))
            return code;
        counter = find_counter(s);
    }
    s->has_row = newest.found && !newest.deleted;
    if (counter && counter->row_ts == row_ts && (!s->has_row || newest.ts > row_ts) &&
        !(s->g->kv->faults & TXN_FAULT_COUNTER_OUTDATED))
        counter->is_valid = false;
    return 0;
}

/* Returns the transaction that has locked the row for writing, or NULL. */
static struct lock_txn *find_row_holder(const struct serving *s)
{
    const struct kv_counter_request *request = &s->request;
    const struct lock_row *row =
        lock_table_find(&s->g->locks, request->storage, 0, request->key, request->key_len);
    if (!row || s->g->kv->faults & TXN_FAULT_COUNTER_UNPAUSED)
        return NULL;
    list_each(struct lock_holder, holder, &row->holders, row_link)
    {
        if (holder->mode >= KV_LOCK_NO_KEY_UPDATE)
            return holder->txn;
    }
    return NULL;
}

/* A transaction that has spilled may hold the row without an entry in the lock table. */
static bool may_be_locked_in_spill(const struct serving *s)
{
    list_each(struct lock_txn, txn, &s->g->locks.spilled, spill_link)
    {
        if (txn->spill_mask & lock_spill_bit(s->request.storage, 0))
            return true;
    }
    return false;
}

/* Returns false if the time is up or the task was canceled. */
static bool await_holder(struct serving *s, struct lock_txn *holder, mono_ns until)
{
    struct txn_sleeper sleeper = {s->task};
    struct lock_watch watch = {.is_brief = true, .owner = &sleeper};
    if (env_mono_ns(s->g->kv->env) >= until)
        return false;
    lock_watch_add(&watch, holder);
    while (!watch.ended && task_park(s->task, until) == PARK_WOKEN)
        continue;
    if (!watch.ended)
        lock_watch_remove(&watch);
    return watch.ended;
}

/* Waits until the expected reservation has begun, or is no longer expected. */
static void await_reservation(struct serving *s)
{
    mono_ns until = find_counter(s)->expects_until_ns;
    while (wait_queue_wait(s->task, &s->g->counter_news, until) == PARK_WOKEN) {
        const struct counter *counter = find_counter(s);
        if (!counter || counter->expects_until_ns != until)
            return;
    }
}

static void start_writer(struct serving *s)
{
    struct counter_writer *writer = &s->g->counter_writer;
    if (writer->is_running || atomic_load(&s->g->kv->stopping))
        return;
    writer->is_running = true;
    txn_background(s->g->kv, task_core(s->task), "counter_writer", writer->run, s->g);
}

/* Returns the end of a wait that begins now. */
static mono_ns find_wait_end(const struct serving *s)
{
    return env_mono_ns(s->g->kv->env) + (uint64_t)OPTIMIZATION(sequence_wait_ms) * TXN_MS;
}

/* Returns whether the counter has served the request. */
static bool try_draw(struct serving *s)
{
    struct txn_group *g = s->g;
    struct counter *counter = find_counter(s);
    s->answer = counter_table_draw(counter, &s->request, env_mono_ns(g->kv->env));
    if (s->answer.outcome != KV_COUNTER_SERVED)
        return false;
    if (!g->lull && counter_table_note_low(&g->counters, counter, find_wait_end(s)))
        wait_queue_wake_all(&g->counter_writer.changed);
    return true;
}

/* Returns whether the caller is to lock the row. The caller that creates a row reserves nothing. */
static bool choose_caller(struct serving *s)
{
    if (!s->has_row)
        return true;
    bool is_chosen = counter_table_choose_caller(&s->g->counters, &s->request,
                                                 env_mono_ns(s->g->kv->env), find_wait_end(s));
    start_writer(s);
    return is_chosen;
}

/* Waits for the row's holder, which may be NULL, or for the expected reservation. Returns false if
 * the request may not wait any longer, because the deadlock detector does not see it (S24). */
static bool await_values(struct serving *s, struct lock_txn *holder)
{
    enum { RENEWALS_MAX = 8 };
    const struct counter *counter = find_counter(s);
    bool has_lock = s->call->incarnation != 0;
    if (holder && !counter_is_pending_for(counter, &holder->id)) {
        /* The sender's lock did not conflict with this holder, so it needs a stronger one. */
        s->needs_row_lock = has_lock;
        return await_holder(s, holder, s->until);
    }
    /* A chosen caller could not lock the row beside the sender. */
    s->needs_row_lock = false;
    if (s->renewal_count++ == RENEWALS_MAX || (has_lock && !holder && !counter->is_low))
        return false;
    if (holder) /* This must yield, because the sender's next lock would not wait either. */
        (void)await_holder(s, holder, find_wait_end(s) + TXN_MS);
    else
        await_reservation(s);
    s->until = find_wait_end(s);
    return true;
}

static int serve_draw(struct serving *s, struct err *err)
{
    s->until = find_wait_end(s);
    for (int reads = 0; reads < 2 && !may_be_locked_in_spill(s);) {
        struct lock_txn *holder = find_row_holder(s);
        const struct counter *counter = holder ? find_counter(s) : NULL;
        if (!holder || (counter_is_pending_for(counter, &holder->id) && counter->is_extension)) {
            bool waited;
            int code = check_row_version(s, &waited, err);
            if (code || s->result->status != TXN_OK)
                return code;
            reads += waited;
            if (waited)
                continue;
            if (try_draw(s) || (!holder && choose_caller(s)))
                return 0;
        }
        bool may_retry = await_values(s, holder);
        int code = task_check(s->task, err);
        if (!may_retry && !s->needs_row_lock)
            s->answer.outcome = KV_COUNTER_BLOCKED;
        if (code || !may_retry || !is_still_serving(s))
            return code;
        reads = 0;
    }
    return 0;
}

/* A counter without reserved values counts too, because an extension may be changing its row. */
static int serve_read(struct serving *s, struct err *err)
{
    bool waited;
    int code = check_row_version(s, &waited, err);
    const struct counter *counter = find_counter(s);
    if (counter && counter->is_valid)
        s->answer = (struct kv_counter_answer){.outcome = KV_COUNTER_SERVED,
                                               .state = counter->values.state};
    return code;
}

static int serve_lock_holder(struct serving *s, enum txn_counter_kind kind, struct err *err)
{
    struct txn_group *g = s->g;
    const struct txn_call *call = s->call;
    bool waited;
    int code = check_row_version(s, &waited, err);
    if (code || s->result->status != TXN_OK)
        return code;
    if (!txn_has_locks(g, &call->txn, call->lock_epoch, call->incarnation) ||
        lock_table_txn(&g->locks, &call->txn)->phase != LOCK_ACTIVE)
        return txn_fail_locks_lost(s->result, err);
    if (kind == TXN_COUNTER_RELEASE) {
        s->answer = counter_table_release(&g->counters, find_counter(s), &call->txn);
        return 0;
    }
    wait_queue_wake_all(&g->counter_news);
    if (kind == TXN_COUNTER_EXTEND) {
        /* A former leader's request can arrive twice, and its writer would miss the extension. */
        bool may_extend = !g->lull && call->txn.gateway == g->kv->self;
        s->answer = counter_table_extend(&g->counters, may_extend ? find_counter(s) : NULL,
                                         &call->txn, env_mono_ns(g->kv->env));
        return 0;
    }
    bool reserves_ahead = OPTIMIZATION(sequence_counter) && !g->lull;
    s->answer = counter_table_reserve(&g->counters, &s->request, &call->txn, reserves_ahead,
                                      env_mono_ns(g->kv->env));
    if (g->kv->faults & TXN_FAULT_CEILING_UNLOGGED && s->answer.outcome == KV_COUNTER_MUST_WRITE)
        s->answer.state = find_counter(s)->next.state;
    start_writer(s);
    return 0;
}

static int serve_write_back(struct serving *s, struct err *err)
{
    struct counter_writer *writer = &s->g->counter_writer;
    mono_ns until = s->call->deadline_ns ? s->call->deadline_ns : TASK_FOREVER;
    uint64_t number = ++writer->requested;
    wait_queue_wake_all(&writer->changed);
    while (writer->is_running && writer->served < number)
        if (wait_queue_wait(s->task, &writer->changed, until) != PARK_WOKEN)
            return task_check(s->task, err);
    return 0;
}

int txn_eval_counter(struct task *task, struct txn_group *g, const struct txn_call *call,
                     struct txn_result *result, struct err *err)
{
    struct serving s = {.task = task, .g = g, .term = g->term, .call = call, .result = result};
    enum txn_counter_kind kind;
    if (!txn_counter_request_decode(call->body, call->body_len, &kind, &s.request))
        return err_set(err, ERR_PROTOCOL_VIOLATION, "request for a sequence counter is malformed");
    s.has_row = kind != TXN_COUNTER_DRAW; /* Only a draw needs to know that. */
    int code = kind == TXN_COUNTER_DRAW         ? serve_draw(&s, err)
               : kind == TXN_COUNTER_READ       ? serve_read(&s, err)
               : kind == TXN_COUNTER_WRITE_BACK ? serve_write_back(&s, err)
                                                : serve_lock_holder(&s, kind, err);
    if (!code && result->status == TXN_OK)
        txn_counter_answer_encode(&s.answer, &result->body);
    return code;
}
