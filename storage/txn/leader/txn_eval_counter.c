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

/* Discards the counter if another transaction has written its row. Sets *waited if it had to read
 * from disk, in which case the row may have changed again unless the caller holds its lock. */
static int check_row_version(struct serving *s, bool *waited, struct err *err)
{
    const struct kv_counter_request *request = &s->request;
    struct counter *counter = find_counter(s);
    struct lsm_version_info newest = {0};
    *waited = false;
    if (!counter || !counter->is_valid || s->g->kv->faults & TXN_FAULT_COUNTER_OUTDATED)
        return 0;
    hlc_time row_ts = counter->row_ts;
    struct lsm *lsm = group_tablet(s->g->group, request->storage, 0);
    if (lsm && !lsm_newest_now(lsm, request->key, request->key_len, &newest)) {
        *waited = true;
        int code = lsm_newest(s->task, lsm, request->key, request->key_len, &newest, err);
        if (code || !is_still_serving(s))
            return code;
        counter = find_counter(s);
    }
    if (counter && counter->row_ts == row_ts &&
        (!newest.found || newest.deleted || newest.ts > row_ts))
        counter->is_valid = false;
    return 0;
}

static struct lock_txn *find_row_holder(const struct serving *s)
{
    const struct kv_counter_request *request = &s->request;
    const struct lock_row *row =
        lock_table_find(&s->g->locks, request->storage, 0, request->key, request->key_len);
    if (!row || list_is_empty(&row->holders) || s->g->kv->faults & TXN_FAULT_COUNTER_UNPAUSED)
        return NULL;
    return container_of(row->holders.head.next, struct lock_holder, row_link)->txn;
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

/* Leaves the answer at KV_COUNTER_NONE if the row stays locked, because the deadlock detector does
 * not see this wait. The caller then queues for the lock. */
static int serve_draw(struct serving *s, struct err *err)
{
    struct env *env = s->g->kv->env;
    mono_ns until = env_mono_ns(env) + (uint64_t)OPTIMIZATION(sequence_wait_ms) * TXN_MS;
    /* A transaction that has spilled may hold the row without an entry in the lock table. */
    for (int reads = 0; reads < 2 && list_is_empty(&s->g->locks.spilled);) {
        struct lock_txn *holder = find_row_holder(s);
        if (holder) {
            if (!await_holder(s, holder, until))
                return task_check(s->task, err);
            if (!is_still_serving(s))
                return 0;
            continue;
        }
        bool waited;
        int code = check_row_version(s, &waited, err);
        if (code || s->result->status != TXN_OK)
            return code;
        if (!waited) {
            s->answer = counter_table_draw(find_counter(s), &s->request, env_mono_ns(env));
            return 0;
        }
        reads++;
    }
    return 0;
}

static int serve_read(struct serving *s, struct err *err)
{
    bool waited;
    int code = check_row_version(s, &waited, err);
    const struct counter *counter = find_counter(s);
    if (counter && counter_has_reserve(counter))
        s->answer = (struct kv_counter_answer){.outcome = KV_COUNTER_SERVED,
                                               .state = counter->values.state};
    return code;
}

static void start_writer(struct serving *s)
{
    struct counter_writer *writer = &s->g->counter_writer;
    if (writer->is_running || atomic_load(&s->g->kv->stopping))
        return;
    writer->is_running = true;
    txn_background(s->g->kv, task_core(s->task), "counter_writer", writer->run, s->g);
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
    int code = kind == TXN_COUNTER_DRAW         ? serve_draw(&s, err)
               : kind == TXN_COUNTER_READ       ? serve_read(&s, err)
               : kind == TXN_COUNTER_WRITE_BACK ? serve_write_back(&s, err)
                                                : serve_lock_holder(&s, kind, err);
    if (!code && result->status == TXN_OK)
        txn_counter_answer_encode(&s.answer, &result->body);
    return code;
}
