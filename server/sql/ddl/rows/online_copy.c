/* online_copy.c: runs the rounds of an online copy and gets its locks. See online_copy.h. */
#include "server/sql/ddl/rows/online_copy.h"

#include "base/config/optimization.h"
#include "server/sql/ddl/common/ddl_int.h"

enum {
    /* After a round that is this short, the next one will be short enough to be the last. */
    SHORT_ROUND_MS = 100,
    /* After this many rounds that were hardly shorter than their predecessors, more rounds will not
     * help. */
    STALLED_ROUNDS_MAX = 2,
    /* The lock timeout doubles with each attempt, between these limits. */
    LOCK_TIMEOUT_MS = 100,
    LOCK_TIMEOUT_MS_MAX = 400,
    PAUSE_FACTOR = 4, /* The pause between attempts, as a multiple of the lock timeout. */
    /* The time for getting the locks and for the last round. The commit comes on top. */
    SWITCH_MS = 550,
    /* Each time that the last round has been too slow this often, the time for it doubles.
     * Otherwise a copy whose writers are as fast as itself would never end. */
    OVERRUNS_MAX = 8,
    HOLD_RENEWAL_MS = 10000,
};
#define MS UINT64_C(1000000)

static mono_ns now_ns(const struct online_copy *copy)
{
    return env_mono_ns(copy->d->task->env);
}

static int hold_versions(struct task *task, struct online_copy *copy, struct err *err)
{
    if (!copy->stage || copy->is_locked ||
        (copy->held_at && now_ns(copy) - copy->held_at < HOLD_RENEWAL_MS * MS))
        return 0;
    copy->held_at = now_ns(copy);
    return kv_stage_hold(task, copy->stage, copy->sources, copy->hold, err);
}

/* Until the callback has recorded the round, a resumed job repeats the previous one. Neither the
 * hold nor the groups' fence may move on before that (resharding.md, T15). */
static int run_round(struct online_copy *copy, struct err *err)
{
    hlc_time needed = copy->round.known ? copy->round.known : copy->round.ts;
    copy->hold = copy->hold ? copy->hold : needed;
    if (hold_versions(copy->d->task, copy, err))
        return err->code;
    copy->hold = needed;
    if (copy->stage)
        copy->stage->round = copy->round.number;
    return copy->run_round(copy, err);
}

/* Takes the snapshot of the next round. */
static int advance(struct online_copy *copy, struct err *err)
{
    struct ddl *d = copy->d;
    struct copy_round *round = &copy->round;
    struct kv_read read;
    if (kv_read_latest(d->task, d->txn, copy->sources.schemas, copy->sources.count, &read, err))
        return err->code;
    round->number++;
    round->known = round->ts;
    round->ts = read.read_ts > round->known ? read.read_ts : round->known;
    return 0;
}

static int catch_up(struct online_copy *copy, struct err *err)
{
    uint64_t shortest_ns = UINT64_MAX;
    for (uint32_t stalled_count = 0; stalled_count < STALLED_ROUNDS_MAX;) {
        mono_ns began = now_ns(copy);
        if (advance(copy, err) || run_round(copy, err))
            return err->code;
        uint64_t took_ns = now_ns(copy) - began;
        if (took_ns < SHORT_ROUND_MS * MS)
            break;
        stalled_count += took_ns > shortest_ns - shortest_ns / 8;
        shortest_ns = took_ns < shortest_ns ? took_ns : shortest_ns;
    }
    return 0;
}

static int unlock(struct task *task, struct online_copy *copy, struct err *err)
{
    struct ddl *d = copy->d;
    copy->is_locked = false;
    if (kv_rollback_to(task, d->txn, copy->savepoint, err))
        return err->code;
    kv_unlock_since(task, d->txn, copy->savepoint);
    object_unlock_to(task, d->s, copy->lock_count);
    ddl_txn_need(d->s)->n_own = copy->own_count;
    return 0;
}

int online_copy_unlock(struct task *task, struct online_copy *copy, struct err *err)
{
    return copy->is_locked ? unlock(task, copy, err) : 0;
}

/* Tries to lock all relations within `timeout_ms`. If that time is too short, it releases the locks
 * that it got, pauses, and returns 0 with copy->is_locked false. */
static int try_lock(struct online_copy *copy, uint64_t timeout_ms, struct err *err)
{
    struct ddl *d = copy->d;
    struct object_locks *locks = object_locks_need(d->s);
    bool retries = !d->s->settings->s.lock_timeout;
    mono_ns began = now_ns(copy);
    int rc = 0;
    copy->lock_count = locks->n;
    copy->own_count = ddl_txn_need(d->s)->n_own;
    copy->savepoint = kv_savepoint(d->txn);
    for (uint32_t i = 0; !rc && i < copy->oid_count; i++) {
        uint64_t spent_ms = (now_ns(copy) - began) / MS;
        if (retries)
            locks->patience_ms = spent_ms < timeout_ms ? timeout_ms - spent_ms : 1;
        uint32_t oid = copy->order[i];
        rc = ddl_lock_object(d, oid, KV_ACCESS_EXCLUSIVE, err);
        /* Its users may be waiting for an earlier relation, so it comes first next time. */
        if (rc) {
            memmove(copy->order + 1, copy->order, i * sizeof oid);
            copy->order[0] = oid;
        }
    }
    locks->patience_ms = 0;
    (void)session_kv(d->s); /* This restores the storage transaction's lock timeout. */
    copy->is_locked = !rc;
    uint64_t allowed_ns = SWITCH_MS * MS;
    copy->unlock_at =
        (retries ? began : now_ns(copy)) + (allowed_ns << copy->overrun_count / OVERRUNS_MAX);
    if (rc != ERR_LOCK_NOT_AVAILABLE || !retries)
        return rc;
    err_clear(err);
    if (unlock(d->task, copy, err))
        return err->code;
    return task_sleep(d->task, PAUSE_FACTOR * timeout_ms * MS, err);
}

int online_copy_tick(struct task *task, struct online_copy *copy, struct err *err)
{
    if (!copy->is_locked)
        return hold_versions(task, copy, err);
    if (now_ns(copy) < copy->unlock_at && (copy->overrun_count || !OPTIMIZATION(copy_switch_retry)))
        return 0;
    copy->overrun_count++;
    return unlock(task, copy, err);
}

struct watchdog {
    struct online_copy *copy;
    struct err failure;
};

static void watch(struct task *task, void *arg)
{
    struct watchdog *w = arg;
    struct err canceled;
    for (mono_ns now; (now = now_ns(w->copy)) < w->copy->unlock_at;)
        if (task_sleep(task, w->copy->unlock_at - now, &canceled))
            return;
    task_mask(task);
    if (w->copy->is_locked && !online_copy_tick(task, w->copy, &w->failure))
        err_clear(&w->failure);
    task_unmask(task);
}

/* A round can wait for long between two ticks, for example for a large commit in its group. */
static int run_last_round(struct online_copy *copy, struct err *err)
{
    struct task *task = copy->d->task;
    struct watchdog w = {.copy = copy};
    if (advance(copy, err))
        return err->code;
    if (!copy->may_unlock_any_time)
        return run_round(copy, err);
    struct task *fiber = task_spawn_joinable(task_core(task), task->cls, "copy_watch", watch, &w);
    int rc = run_round(copy, err);
    task_cancel(fiber, ERR_QUERY_CANCELED, "the round has ended");
    task_join(task, fiber);
    if (rc || !w.failure.code)
        return rc;
    *err = w.failure;
    return err->code;
}

int online_copy_run(struct online_copy *copy, struct err *err)
{
    uint64_t timeout_ms = LOCK_TIMEOUT_MS;
    copy->order = arena_memdup(copy->d->arena, copy->oids, copy->oid_count * sizeof *copy->oids);
    if (copy->stage)
        copy->stage->round = copy->round.number;
    if (copy->round.ts && run_round(copy, err))
        return err->code;
    for (uint32_t attempt = 0; !copy->is_locked; attempt++) {
        if (attempt && attempt == copy->attempts_max) {
            const struct cat_object *table = catalog_view_object(copy->d->view, copy->oids[0]);
            return err_set(err, ERR_LOCK_NOT_AVAILABLE, "table \"%s\" is in use by other sessions",
                           table ? table->name : "");
        }
        if (catch_up(copy, err) || try_lock(copy, timeout_ms, err) ||
            (copy->is_locked && run_last_round(copy, err)))
            return err->code;
        if (timeout_ms < LOCK_TIMEOUT_MS_MAX)
            timeout_ms *= 2;
    }
    return 0;
}
