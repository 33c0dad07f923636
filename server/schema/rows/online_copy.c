/* online_copy.c: runs the rounds of an online copy and gets its locks. See online_copy.h. */
#include "server/schema/rows/online_copy.h"

#include <stdio.h>

#include "base/config/backup_schedule.h"
#include "base/config/optimization.h"
#include "planner/catalog/cluster_setting.h"
#include "server/job/job_archive.h"
#include "server/lock/object_users.h"
#include "server/schema/common/ddl_batch.h"
#include "server/schema/rows/copy_yield.h"
#include "storage/kv_history.h"
#include "storage/tablet/store_link.h"

enum {
    /* After a round that is this short, the next one will be short enough to be the last. */
    SHORT_ROUND_MS = 100,
    /* After this many rounds that were hardly shorter than their predecessors, more rounds will not
     * help. */
    STALLED_ROUNDS_MAX = 2,
    /* The lock timeout doubles with each attempt, between these limits. */
    LOCK_TIMEOUT_MS = 100,
    LOCK_TIMEOUT_MS_MAX = 400,
    /* An urgent copy raises the timeout after this many outlasted requests, up to this limit. */
    URGENT_ATTEMPTS = 2,
    URGENT_TIMEOUT_MS_MAX = 4000,
    /* If so many transactions outlast its first request, it takes them for slow, not for long. */
    URGENT_USERS = 8,
    PAUSE_FACTOR = 4, /* The pause between attempts, as a multiple of the lock timeout. */
    /* The same for an automatic copy whose requests have stalled statements for too long (T18). */
    LONG_PAUSE_FACTOR = 50,
    WAITERS_CHECK_MS = 2000,
    /* The time for getting the locks and for the last round. The commit comes on top. */
    SWITCH_MS = 550,
    /* Throttled writers are stopped and released in turn. Each level halves their running time. */
    THROTTLE_STOP_MS = 200,
    THROTTLE_RUN_MS = 800,
    THROTTLE_LEVEL_MAX = 5,
    /* If throttling does not help, the time for the switch doubles after this many attempts. */
    OVERRUNS_MAX = 16,
    /* A wait for transactions restarts this often, so that it finds a deadlock before they do. */
    WAIT_SLICE_MS = 250,
    WAIT_SLICES_PER_ROUND = 20,
    PHASE_BYTES = 200,
    HOLD_RENEWAL_MS = 10000,
    /* The archive may be this many of its rounds behind at the switch. */
    ARCHIVE_LAG_ROUNDS = 2,
    ARCHIVE_POLL_MS = 250,
    /* A copy stops waiting for an archive that has been silent for this long. An urgent copy waits
     * no longer than this in any case. */
    ARCHIVE_PATIENCE_MS = 30000,
    /* These many round trips between nodes are added to the times above. */
    LOCK_ROUND_TRIPS = 6,
    SHORT_ROUND_TRIPS = 8,
    SWITCH_ROUND_TRIPS = 24,
};
#define MS UINT64_C(1000000)

static uint64_t round_trip_ms(const struct online_copy *copy)
{
    return store_round_trip_us_max(copy->d->s->node->store) / 1000;
}

/* The number of round trips depends on the relations, so each overrun allows some more. */
static uint64_t switch_ns(const struct online_copy *copy)
{
    uint64_t round_trips = SWITCH_ROUND_TRIPS + ((uint64_t)copy->overrun_count * SHORT_ROUND_TRIPS);
    return (copy->switch_ms + (round_trips * round_trip_ms(copy))) * MS;
}

static mono_ns now_ns(const struct online_copy *copy)
{
    return env_mono_ns(copy->d->task->env);
}

static uint64_t lesser(uint64_t a, uint64_t b)
{
    return a < b ? a : b;
}

static const char *name_of(const struct online_copy *copy, uint32_t oid)
{
    const struct cat_object *table = catalog_view_object(copy->d->view, oid);
    return table ? table->name : "";
}

static void set_marks(struct task *task, struct online_copy *copy, uint8_t mode, bool is_set)
{
    for (uint32_t i = 0; i < copy->oid_count; i++)
        (is_set ? object_announce : object_retract)(task, copy->d->s, copy->oids[i], mode);
}

void online_copy_reserve(struct task *task, struct online_copy *copy, bool is_reserved)
{
    if (copy->job && !copy->d->s->is_background)
        set_marks(task, copy, OBJECT_RESERVED, is_reserved);
}

/* Tells the client and the log that the copy can end only if statements wait longer. */
static void warn_of_wait(const struct online_copy *copy, uint64_t ms, const char *cause)
{
    struct session *s = copy->d->s;
    const char *name = name_of(copy, copy->order[0]);
    session_notice(s, "WARNING", ERR_WARNING,
                   "statements on table \"%s\" may now wait for %.1f s, because %s", name,
                   (double)ms / 1000, cause);
    log_event(s->node->log, LOG_WARN, "table_copy_blocks", LOG_TEXT("database", s->database),
              LOG_TEXT("table", name), LOG_U64("ms", ms), LOG_TEXT("reason", cause));
}

/* Fails if the copy is automatic, and must not go on waiting with the locks that it has (T22). */
static int check_others(struct online_copy *copy, struct err *err)
{
    if (copy_yield_check(copy->d, copy->oids[0], err))
        return err->code;
    if (now_ns(copy) - copy->waiters_checked_at < WAITERS_CHECK_MS * MS)
        return 0;

    copy->waiters_checked_at = now_ns(copy);
    return copy_yield_check_waiters(copy->d, copy->oids[0], err);
}

/* ---- rounds ---- */

static int hold_versions(struct task *task, struct online_copy *copy, struct err *err)
{
    if (!copy->stage || copy->is_locked ||
        (copy->held_at && now_ns(copy) - copy->held_at < HOLD_RENEWAL_MS * MS))
        return 0;
    copy->held_at = now_ns(copy);
    return kv_stage_hold(task, copy->stage, copy->held, copy->hold, err);
}

/* Until the callback has recorded the round, a resumed job repeats the previous one. Neither the
 * hold nor the groups' fence may move on before that (resharding.md, T15). */
static int run_round(struct online_copy *copy, struct err *err)
{
    hlc_time needed = copy->round.known ? copy->round.known : copy->round.ts;
    needed = copy->hold_max ? lesser(needed, copy->hold_max) : needed;
    copy->hold = copy->hold ? copy->hold : needed;
    if (hold_versions(copy->d->task, copy, err))
        return err->code;
    copy->hold = needed;
    if (copy->stage)
        copy->stage->round = copy->round.number;
    /* The hold protects the sources, so the other groups can go on collecting garbage. */
    if (copy->stage && !copy->is_locked && !copy->keeps_snapshots)
        kv_history_keep(copy->d->txn, 0);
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

static int run_next_round(struct online_copy *copy, struct err *err)
{
    return advance(copy, err) ? (int)err->code : run_round(copy, err);
}

/* Runs the round while `fn` runs in a second fiber, which is then canceled. */
static int run_round_beside(struct online_copy *copy, task_fn *fn, void *arg, struct err *err)
{
    struct task *task = copy->d->task;
    struct task *fiber = task_spawn_joinable(task_core(task), TASK_TXN, "copy_timer", fn, arg);
    int rc = run_round(copy, err);
    task_cancel(fiber, ERR_QUERY_CANCELED, "the round has ended");
    task_join(task, fiber);
    return rc;
}

/* ---- overtaking the writers (T19) ---- */

static void throttle(struct task *task, void *arg)
{
    struct online_copy *copy = arg;
    struct err canceled;
    int rc;
    do {
        set_marks(task, copy, KV_SHARE, true);
        rc = task_sleep(task, THROTTLE_STOP_MS * MS, &canceled);
        set_marks(task, copy, KV_SHARE, false);
        if (!rc)
            job_set_phase(copy->job, "slowing the writers down to catch up with them");
    } while (!rc && !task_sleep(task, THROTTLE_RUN_MS * MS >> copy->throttle_level, &canceled));
}

static bool raise_throttle(struct online_copy *copy)
{
    if (!copy->job || copy->throttle_level == THROTTLE_LEVEL_MAX)
        return false;
    copy->throttle_level++;
    return true;
}

static int catch_up(struct online_copy *copy, struct err *err)
{
    uint64_t previous_ns = UINT64_MAX;
    for (uint32_t stalled_count = 0; stalled_count < STALLED_ROUNDS_MAX;) {
        mono_ns began = now_ns(copy);
        bool is_throttled = copy->throttle_level && copy->round.ts && !copy->has_other_work;
        if (advance(copy, err) ||
            (is_throttled ? run_round_beside(copy, throttle, copy, err) : run_round(copy, err)))
            return err->code;
        if (copy->has_other_work)
            continue;
        uint64_t took_ns = now_ns(copy) - began;
        if (took_ns < (SHORT_ROUND_MS + (SHORT_ROUND_TRIPS * round_trip_ms(copy))) * MS)
            break;
        stalled_count += took_ns > previous_ns - previous_ns / 8;
        previous_ns = took_ns;
        if (stalled_count == STALLED_ROUNDS_MAX && took_ns > switch_ns(copy) &&
            raise_throttle(copy))
            stalled_count--;
    }
    return 0;
}

/* ---- waiting for the archive (T21) ---- */

static bool is_worth_archiving(const struct online_copy *copy)
{
    struct ddl *d = copy->d;
    const char *text = cluster_setting(d->view->catalog, "backup_schedule");
    uint64_t total = 0, rows, bytes;
    struct err ignored; /* The scheduler reports an invalid schedule. */
    if (!copy->job || !text)
        return false;
    for (uint32_t i = 0; i < copy->held.count; i++) {
        kv_size_est(d->s->node->kv, copy->held.schemas[i], &rows, &bytes);
        total += bytes;
    }
    struct backup_schedule *schedule = arena_new(d->arena, struct backup_schedule);
    return total >= (uint64_t)OPTIMIZATION(archive_staged_bytes) &&
           !backup_schedule_parse(text, schedule, &ignored) && schedule->has_indexes;
}

/* Returns false if the archive is close enough, or has completed a pass without coming closer. */
static bool is_archive_gaining(struct online_copy *copy, hlc_time copied_ts)
{
    uint64_t ts_us = hlc_micros(copy->round.ts);
    uint64_t lag_us = ts_us - lesser(hlc_micros(copied_ts), ts_us);
    if (copied_ts != copy->archived_ts) {
        if (copy->archived_ts && lag_us >= copy->archive_lag_us)
            return false;
        copy->archived_ts = copied_ts;
        copy->archive_lag_us = lag_us;
    }
    return lag_us > ARCHIVE_LAG_ROUNDS * (uint64_t)OPTIMIZATION(backup_round_ms) * 1000;
}

static bool must_await_archive(struct online_copy *copy, const struct job_archive_state *state)
{
    uint64_t waited_ms = (now_ns(copy) - copy->archive_wait_began) / MS;
    bool is_active = state->reported_us + (ARCHIVE_PATIENCE_MS * UINT64_C(1000)) >
                     env_wall_us(copy->d->task->env);
    uint64_t limit_ms = (uint64_t)OPTIMIZATION(archive_wait_s) * 1000;
    if (copy->is_urgent || !is_active)
        limit_ms = lesser(limit_ms, ARCHIVE_PATIENCE_MS);
    return waited_ms < limit_ms && is_archive_gaining(copy, state->copied_ts);
}

/* Catches up, and keeps up with the writers until the archive has nearly all of the targets. */
static int prepare_switch(struct online_copy *copy, struct err *err)
{
    struct task *task = copy->d->task;
    for (struct job_archive_state state;;) {
        int rc = catch_up(copy, err);
        if (rc || !copy->is_archived)
            return rc;
        if (!copy->archive_wait_began)
            copy->archive_wait_began = now_ns(copy);
        if ((copy->keeps_timestamps &&
             job_archive_offer(task, copy->job, copy->targets, copy->round.ts, err)) ||
            job_archive_read(task, copy->d->s->node, copy->targets, &state, err))
            return err->code;
        /* A client's transaction may hold locks, for which others would wait too. */
        if (copy->keeps_snapshots || !must_await_archive(copy, &state))
            return 0;
        job_set_phase(copy->job, "waiting for the archive to copy the new tablets");
        if (check_others(copy, err) || task_sleep(task, ARCHIVE_POLL_MS * MS, err))
            return err->code;
    }
}

/* ---- getting the locks (T17 and T18) ---- */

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

/* Limits the following lock waits, or restores the session's limits if `ms` is 0. A limited wait is
 * the victim of any deadlock. The statistics omit those of a job, because no statement fails. */
static void limit_waits(struct online_copy *copy, uint64_t ms)
{
    struct session *s = copy->d->s;
    object_locks_need(s)->patience_ms = ms;
    s->kv_client.on_deadlock = ms && copy->job ? NULL : copy->on_deadlock;
    (void)session_kv(s);
}

/* Returns the session's lock_timeout, or 0 for an automatic copy, which it only marks as urgent. */
static uint64_t wait_limit_ms(const struct online_copy *copy)
{
    const struct session *s = copy->d->s;
    return s->is_background ? 0 : (uint64_t)s->settings->s.lock_timeout;
}

/* Returns `ms`, or what is left of the session's lock_timeout if that is less. */
static uint64_t cap_wait(const struct online_copy *copy, uint64_t ms)
{
    uint64_t limit_ms = wait_limit_ms(copy);
    return limit_ms ? lesser(ms, limit_ms - lesser(copy->waited_ms, limit_ms)) : ms;
}

static int count_wait(struct online_copy *copy, uint64_t ms, struct err *err)
{
    copy->waited_ms += ms;
    return cap_wait(copy, 1)
               ? 0
               : err_set(err, ERR_LOCK_NOT_AVAILABLE, "canceling statement due to lock timeout");
}

/* `pid` is 0 if the transaction has no session or holds no lock on the table itself. */
static void show_wait(const struct online_copy *copy, uint32_t pid)
{
    char phase[PHASE_BYTES];
    const char *name = name_of(copy, copy->order[0]);
    if (pid)
        snprintf(phase, sizeof phase, "waiting for process %u, which uses table \"%s\"", pid, name);
    else
        snprintf(phase, sizeof phase, "waiting for a lock on table \"%s\"", name);
    if (copy->job)
        job_set_phase(copy->job, phase);
}

/* After a failure, the relation that could not be locked is copy->order[0]. */
static int request_locks(struct online_copy *copy, uint64_t timeout_ms, struct err *err)
{
    struct ddl *d = copy->d;
    bool is_long = timeout_ms > LOCK_TIMEOUT_MS_MAX;
    mono_ns began = now_ns(copy);
    int rc = 0;
    timeout_ms = cap_wait(copy, timeout_ms + (LOCK_ROUND_TRIPS * round_trip_ms(copy)));
    copy->lock_count = object_lock_count(d->s);
    copy->own_count = ddl_txn_need(d->s)->n_own;
    copy->savepoint = kv_savepoint(d->txn);
    show_wait(copy, 0);
    for (uint32_t i = 0, next_batch = 1; !rc && i < copy->oid_count; i++) {
        uint64_t spent_ms = (now_ns(copy) - began) / MS;
        limit_waits(copy, spent_ms < timeout_ms ? timeout_ms - spent_ms : 1);
        uint32_t oid = copy->order[i];
        /* The first relation, and the one that ends a batch, are probably in use. */
        if (copy->job && i == next_batch) {
            uint32_t count = 0;
            rc = ddl_batch_try_lock(d, copy->order + i, copy->oid_count - i, KV_ACCESS_EXCLUSIVE,
                                    &count, err);
            next_batch += count + 1;
        }
        if (!rc)
            rc = ddl_lock_object(d, oid, KV_ACCESS_EXCLUSIVE, err);
        /* Its users may be waiting for an earlier relation, so it comes first next time. */
        if (rc) {
            memmove(copy->order + 1, copy->order, i * sizeof oid);
            copy->order[0] = oid;
        }
    }
    limit_waits(copy, 0);
    copy->is_locked = !rc;
    copy->unlock_at = (is_long ? now_ns(copy) : began) + switch_ns(copy);
    return rc;
}

/* Ends a slice of a wait. A long wait keeps up with the writers. */
static int end_slice(struct online_copy *copy, uint32_t slice, struct err *err)
{
    if (check_others(copy, err))
        return err->code;
    return slice % WAIT_SLICES_PER_ROUND == 0 ? run_next_round(copy, err) : 0;
}

/* Pauses between two requests. The session is shown as waiting for the lock. */
static int pause_until(struct online_copy *copy, mono_ns until, struct err *err)
{
    struct ddl *d = copy->d;
    for (uint32_t slice = 1; now_ns(copy) < until; slice++) {
        object_awaits(d->s, copy->order[0], KV_ACCESS_EXCLUSIVE);
        int rc = task_sleep_until(d->task, lesser(until, now_ns(copy) + (WAIT_SLICE_MS * MS)), err);
        object_awaits(d->s, 0, 0);
        if (rc || end_slice(copy, slice, err))
            return err->code;
    }
    return 0;
}

/* Waits for the transactions that have outlasted a request. */
static int await_users(struct online_copy *copy, struct object_users *users, struct err *err)
{
    for (uint32_t slice = 1; users->pid; slice++) {
        mono_ns began = now_ns(copy);
        show_wait(copy, users->pid);
        limit_waits(copy, cap_wait(copy, WAIT_SLICE_MS));
        int rc = object_users_await(copy->d->task, copy->d->s, users, err);
        limit_waits(copy, 0);
        if (rc != ERR_LOCK_NOT_AVAILABLE)
            return rc;
        err_clear(err);
        if (count_wait(copy, (now_ns(copy) - began) / MS, err) || end_slice(copy, slice, err))
            return err->code;
    }
    return 0;
}

/* Transactions that keep overlapping end only if new ones wait for as long as they take. */
static void note_outlasted(struct online_copy *copy, uint64_t timeout_ms)
{
    uint64_t outlasted_ms = copy->waited_ms;
    copy->outlasted_ms_min = lesser(copy->outlasted_ms_min, outlasted_ms);
    copy->waited_ms = 0;
    int64_t attempts = copy->is_urgent ? URGENT_ATTEMPTS : OPTIMIZATION(copy_lock_attempts);
    if (++copy->outlasted_count < attempts || timeout_ms < LOCK_TIMEOUT_MS_MAX)
        return;

    uint64_t raised_ms =
        2 * (copy->outlasted_ms_min > timeout_ms ? copy->outlasted_ms_min : timeout_ms);
    if (copy->is_urgent) {
        raised_ms = lesser(raised_ms, URGENT_TIMEOUT_MS_MAX);
    } else if (copy->d->s->is_background) {
        /* No user has agreed to a longer stall, and a shorter one would be in vain. */
        raised_ms = (uint64_t)OPTIMIZATION(automatic_stall_ms);
        if (outlasted_ms > raised_ms)
            return;
    }

    copy->lock_timeout_ms = raised_ms;
    warn_of_wait(copy, cap_wait(copy, copy->lock_timeout_ms),
                 "the transactions that use it keep overlapping");
}

/* Withdraws a request that has failed, and waits until the next one has a chance. */
static int back_off(struct online_copy *copy, struct object_users *users, uint64_t timeout_ms,
                    struct err *err)
{
    struct task *task = copy->d->task;
    uint64_t short_ms = lesser(timeout_ms, LOCK_TIMEOUT_MS_MAX);
    if (unlock(task, copy, err) || count_wait(copy, timeout_ms, err))
        return err->code;
    if (!users->pid) {
        uint64_t pause_ms = cap_wait(copy, PAUSE_FACTOR * short_ms + 1) - 1;
        copy->waited_ms += pause_ms;
        return pause_until(copy, now_ns(copy) + (pause_ms * MS), err);
    }
    mono_ns rested_at = now_ns(copy) + 2 * short_ms * MS;
    if (copy->is_urgent && !copy->outlasted_count && object_users_count(users) >= URGENT_USERS) {
        copy->outlasted_count++;
        copy->waited_ms = 0;
        copy->lock_timeout_ms = URGENT_TIMEOUT_MS_MAX;
        warn_of_wait(copy, copy->lock_timeout_ms, "the transactions that use it keep overlapping");
        return pause_until(copy, rested_at, err);
    }
    if (await_users(copy, users, err))
        return err->code;
    note_outlasted(copy, timeout_ms);
    return pause_until(copy, rested_at, err);
}

/* An automatic copy never gives up, so its requests become rare once they have cost too much. */
static int limit_stalls(struct online_copy *copy, mono_ns failed_at, uint64_t stall_ms,
                        struct err *err)
{
    copy->stalled_ms += stall_ms;
    if (copy->stalled_ms < (uint64_t)OPTIMIZATION(automatic_stall_ms))
        return 0;

    copy->is_urgent = false;
    return pause_until(copy, failed_at + (LONG_PAUSE_FACTOR * stall_ms * MS), err);
}

/* Returns 0 with copy->is_locked false if the caller should try again. */
static int try_lock(struct online_copy *copy, struct err *err)
{
    struct ddl *d = copy->d;
    uint64_t timeout_ms = cap_wait(copy, copy->lock_timeout_ms);
    if (!copy->job && wait_limit_ms(copy))
        timeout_ms = cap_wait(copy, UINT64_MAX);
    int rc = request_locks(copy, timeout_ms, err);
    /* If a deadlock outlives the request, the wait for the users finds it again. */
    if (rc != ERR_LOCK_NOT_AVAILABLE && rc != ERR_DEADLOCK_DETECTED)
        return rc;
    err_clear(err);
    copy->lock_timeout_ms = lesser(2 * copy->lock_timeout_ms, LOCK_TIMEOUT_MS_MAX);
    /* The request still keeps new users away, so the list has only those that were in its way. */
    struct object_users users = {.oid = copy->order[0]};
    uint64_t stall_ms = rc == ERR_DEADLOCK_DETECTED ? 1 : timeout_ms;
    mono_ns failed_at = now_ns(copy);
    rc = object_users_list(d->task, d->s, &users, err);
    if (!rc)
        rc = back_off(copy, &users, stall_ms, err);
    if (!rc && d->s->is_background)
        rc = limit_stalls(copy, failed_at, stall_ms, err);
    buf_done(&users.identities);
    return rc;
}

/* ---- the last round ---- */

static int give_up_round(struct task *task, struct online_copy *copy, struct err *err)
{
    copy->overrun_count++;
    return unlock(task, copy, err);
}

int online_copy_tick(struct task *task, struct online_copy *copy, struct err *err)
{
    if (!copy->is_locked)
        return hold_versions(task, copy, err);
    bool is_late = now_ns(copy) >= copy->unlock_at ||
                   (!copy->overrun_count && OPTIMIZATION(copy_switch_retry));
    return is_late && !copy->is_using_locks ? give_up_round(task, copy, err) : 0;
}

int online_copy_use_locks(struct online_copy *copy,
                          int (*fn)(struct online_copy *copy, struct err *err), struct err *err)
{
    static const char late[] = "the time for the switch has run out";
    struct task *task = copy->d->task;
    mono_ns deadline = task->deadline;
    int deadline_code = task->deadline_code;
    const char *deadline_message = task->deadline_message;
    bool is_limited = copy->unlock_at < deadline;
    if (is_limited)
        task_deadline_set(task, copy->unlock_at, ERR_QUERY_CANCELED, late);
    copy->is_using_locks = true;
    int rc = fn(copy, err);
    copy->is_using_locks = false;
    if (task->cancel_message == late)
        task_cancel_clear(task);
    task_deadline_set(task, deadline, deadline_code, deadline_message);
    (void)session_kv(copy->d->s);
    if (rc != ERR_QUERY_CANCELED || !is_limited)
        return rc;
    err_clear(err);
    return task_check(task, err) ? (int)err->code : give_up_round(task, copy, err);
}

struct watchdog {
    struct online_copy *copy;
    struct err failure;
};

/* A round can wait for long between two ticks, for example for a large commit in its group. */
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

/* Improves the chances of the next attempt, and lets the statements that have waited finish. */
static int recover_from_overrun(struct online_copy *copy, struct err *err)
{
    if (copy->overrun_count >= OPTIMIZATION(copy_throttle_overruns))
        (void)raise_throttle(copy);
    if (copy->overrun_count % OVERRUNS_MAX == 0) {
        copy->switch_ms *= 2;
        warn_of_wait(copy, copy->switch_ms, "the switch to its copy keeps taking too long");
    }
    return task_sleep(copy->d->task, SHORT_ROUND_MS * MS, err);
}

static int run_last_round(struct online_copy *copy, struct err *err)
{
    struct watchdog w = {.copy = copy};
    uint32_t overrun_count = copy->overrun_count;
    copy->waited_ms = 0;
    if (!copy->job)
        return run_next_round(copy, err);
    if (online_copy_use_locks(copy, advance, err) ||
        (copy->is_locked && run_round_beside(copy, watch, &w, err)))
        return err->code;
    if (w.failure.code) {
        *err = w.failure;
        return err->code;
    }
    return copy->overrun_count > overrun_count ? recover_from_overrun(copy, err) : 0;
}

int online_copy_run(struct online_copy *copy, struct err *err)
{
    const struct session *s = copy->d->s;
    copy->is_urgent = copy->job && s->is_background && s->settings->s.lock_timeout;
    copy->lock_timeout_ms = copy->is_urgent ? LOCK_TIMEOUT_MS_MAX : LOCK_TIMEOUT_MS;
    copy->on_deadlock = copy->d->s->kv_client.on_deadlock;
    copy->switch_ms = SWITCH_MS;
    copy->outlasted_ms_min = UINT64_MAX;
    copy->order = arena_memdup(copy->d->arena, copy->oids, copy->oid_count * sizeof *copy->oids);
    online_copy_reserve(copy->d->task, copy, true);
    if (copy->stage)
        copy->stage->round = copy->round.number;
    if (!OPTIMIZATION(copy_throttle_overruns))
        (void)raise_throttle(copy);
    copy->is_archived = is_worth_archiving(copy);
    if (copy->is_archived && !copy->keeps_timestamps &&
        job_archive_offer(copy->d->task, copy->job, copy->targets, HLC_MAX, err))
        return err->code;
    if (copy->round.ts && run_round(copy, err))
        return err->code;
    while (!copy->is_locked) {
        if (prepare_switch(copy, err) || try_lock(copy, err) ||
            (copy->is_locked && run_last_round(copy, err)))
            return err->code;
    }
    if (copy->job)
        job_set_phase(copy->job, "switching");
    return 0;
}

int online_copy_fail(struct online_copy *copy, struct err *err)
{
    if (!copy->is_locked || kv_txn_retry(copy->d->txn) == KV_RETRY_NONE)
        return err->code;
    err_clear(err);
    if (unlock(copy->d->task, copy, err))
        return err->code;
    return err_set(err, ERR_SERIALIZATION_FAILURE,
                   "could not serialize access due to concurrent change of \"%s\"",
                   name_of(copy, copy->oids[0]));
}
