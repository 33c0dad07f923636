/* retry_point.c: saves and restores session state for internal statement retries, and forces
 * retries for testing. */
#include "server/query/portal/retry_point.h"

#include <assert.h>
#include <string.h>

#include "base/config/optimization.h"
#include "server/catalog/node_catalog.h"
#include "server/catalog/session_catalog.h"
#include "server/lock/object_lock.h"
#include "server/query/portal/foreign_txn.h"
#include "server/query/portal/savepoint.h"
#include "server/sequence/sequence.h"
#include "server/session/advisory.h"
#include "storage/kv_retry.h"
#include "storage/kv_savepoint.h"
#include "storage/kv_temp.h"

/* An attempt of a command, such as DDL, can be expensive. */
enum { RETRIES_MAX = 200, COMMAND_RETRIES_MAX = 50 };
enum { IMMEDIATE_RETRIES = 2, PAUSE_STEPS_MAX = 20, PAUSE_STEP_NS = 1000000 };

/* ---- the stack of points ---- */

/* Unlike kv_savepoint, this neither begins a storage transaction nor ends a bulk load. */
static uint32_t peek_next_seq(const struct session *s)
{
    return (s->txn.kv ? kv_txn_seq(s->txn.kv) : 0) + 1;
}

static bool can_repeat(const struct kv_yield *yield)
{
    const struct session *s = yield->session;
    const struct retry_point *point = container_of(yield, const struct retry_point, yield);
    return !point->portal->position && retry_point_admits(point, s, KV_RETRY_GATE, NULL);
}

/* The wait of a nested statement can make the statement around it yield. */
static bool is_inside_yielding(const struct retry_point *point)
{
    for (const struct retry_point *outer = point->outer; outer; outer = outer->outer)
        if (outer->yield.state == KV_YIELD_ASKED)
            return can_repeat(&outer->yield);
    return false;
}

void retry_point_init(struct retry_point *point, struct session *s)
{
    *point = (struct retry_point){
        .outer = s->retry_point,
        .number = ++s->retry_clock,
        .retries_max = RETRIES_MAX,
        .advisory_steps = s->txn.advisory_steps,
        .last_sequence = sequence_last_used(s),
        .random = s->random,
        .is_random_seeded = s->random_seeded,
        .cursor_name_count = s->above->count_cursor_names(s),
        .output = s->client->ops->mark(s->client),
        .catalog_stamp = catalog_overlay_stamp(s->txn.overlay),
        .sequence_calls = sequence_call_count(s),
        .slot_changes = s->replication.slot_changes,
        .yield = {.can_repeat = can_repeat, .session = s},
    };
    savepoint_init(&point->savepoint, s, peek_next_seq(s));
    s->retry_point = point;
}

struct kv_yield *retry_point_allow_yield(struct retry_point *point, struct kv_txn *txn)
{
    struct kv_yield *outer = kv_yield_exchange(txn, &point->yield);
    bool has_caller_locked = outer && outer->row_count && outer->can_repeat(outer);
    if (has_caller_locked) { /* Only the calling statement can release all locks of both. */
        outer->row_count++;
        kv_yield_exchange(txn, outer);
    }
    return outer;
}

static bool may_read_temporary(const struct session *s, const struct portal *p)
{
    for (uint32_t i = 0; p->plan && p->state <= PORTAL_OPEN && i < p->plan->n_depends; i++)
        if (p->plan->locks[i] && session_catalog_find(s, p->plan->depends[i]))
            return true;
    return false;
}

/* Frees the rows of dropped temporary tables that no rollback, retry or cursor can reach, because a
 * loop may create and drop such tables indefinitely. */
static void free_dropped_tables(const struct session *s)
{
    for (size_t i = 0; i < s->portals.entry_count; i++) {
        const struct portal *p = s->portals.entries[i].value;
        if (p && may_read_temporary(s, p))
            return;
    }

    uint32_t newest = s->txn.savepoints ? s->txn.savepoints->seq : 0;
    for (const struct retry_point *point = s->retry_point; point; point = point->outer)
        if (!point->is_barred && !point->is_aborted && point->savepoint.seq > newest)
            newest = point->savepoint.seq;
    kv_temp_forget_since(s->txn.kv, newest);
}

void retry_point_done(struct retry_point *point, struct session *s)
{
    assert(s->retry_point == point);
    s->retry_point = point->outer;
    savepoint_done(&point->savepoint);
    buf_done(&point->currvals);

    bool has_run_ddl = point->catalog_stamp != catalog_overlay_stamp(s->txn.overlay);
    if (has_run_ddl && s->temp.storages && s->txn.kv)
        free_dropped_tables(s);
}

void retry_point_note_cursor(struct session *s, const struct portal *cursor)
{
    for (struct retry_point *point = s->retry_point; point; point = point->outer)
        point->is_barred |= point->savepoint.portals > cursor->number;
}

void retry_point_note_end(struct session *s, bool is_committed)
{
    /* The record of the changes to the session's advisory locks ends with the transaction. */
    if (is_committed || s->txn.advisory_steps)
        session_bar_retries(s);
    for (struct retry_point *point = s->retry_point; point; point = point->outer)
        point->is_aborted |= !is_committed;
}

/* ---- deciding ---- */

enum kv_retry retry_point_classify(struct session *s, bool can_replan, const struct err *err)
{
    if (s->begin_again && can_replan) {
        /* If this work cannot be retried, the work around it still learns of the request. */
        kv_txn_restore_retry(session_kv(s), KV_RETRY_SCHEMA);
        s->begin_again = false;
    }

    enum kv_retry retry = s->txn.kv ? kv_txn_retry(s->txn.kv) : KV_RETRY_NONE;
    bool is_final = err->code == ERR_DEADLOCK_DETECTED ||
                    (retry == KV_RETRY_TXN && err->code != ERR_SERIALIZATION_FAILURE);
    return is_final ? KV_RETRY_NONE : retry;
}

static void report_barred(struct err *err)
{
    bool asks_for_retry = err->code == ERR_OBJECT_NOT_IN_PREREQUISITE_STATE ||
                          err->code == ERR_OBJECT_IN_USE || err->code == ERR_CONNECTION_FAILURE ||
                          err->code == ERR_CONNECTION_DOES_NOT_EXIST;
    if (!asks_for_retry)
        return;

    char cause[sizeof err->message];
    memcpy(cause, err->message, sizeof cause);
    err_set(err, ERR_SERIALIZATION_FAILURE, "could not serialize access: %s", cause);
    err_detail(err, "The statement cannot run again, because one of its effects cannot be undone.");
    err_hint(err, "The transaction might succeed if retried.");
}

bool retry_point_admits(const struct retry_point *point, const struct session *s,
                        enum kv_retry retry, struct err *err)
{
    if (retry == KV_RETRY_NONE || point->retry_count >= point->retries_max)
        return false;
    if (retry == KV_RETRY_GATE && is_inside_yielding(point))
        return false;

    bool is_barred = point->is_barred || point->slot_changes != s->replication.slot_changes;
    if (is_barred && err)
        report_barred(err);
    return !is_barred && (retry == KV_RETRY_TXN ? point->is_whole_transaction : !point->is_aborted);
}

bool retry_point_hides_error(const struct session *s, const struct err *err)
{
    /* A leader reports these conflicts and the loss of a transaction with the same code. */
    static const char *const conflicts[] = {
        "could not serialize access due to concurrent update",
        "could not serialize access due to concurrent delete",
        "could not serialize access due to read/write dependencies among transactions"};
    if (!s->txn.kv || s->begin_again)
        return true;
    if (kv_txn_retry(s->txn.kv) != KV_RETRY_TXN)
        return kv_txn_retry(s->txn.kv) != KV_RETRY_NONE;

    for (size_t i = 0; i < sizeof conflicts / sizeof *conflicts; i++)
        if (s->txn.isolation != KV_READ_COMMITTED && strcmp(err->message, conflicts[i]) == 0)
            return false;
    return err->code != ERR_DEADLOCK_DETECTED;
}

/* ---- undoing ---- */

/* Aborts the storage transaction, and turns the point's savepoint into that of an empty one. */
static void restart_transaction(struct task *task, struct retry_point *point, struct session *s)
{
    foreign_txn_abort(task, s);
    struct kv_txn *kv = s->txn.kv;
    s->txn.kv = NULL;
    s->txn.advisory = NULL;
    task_mask(task);
    if (kv)
        kv_abort(task, kv);
    task_unmask(task);
    object_unlock_all(task, s);

    s->above->discard_deferred(task, s);
    s->txn.foreign_modes = NULL;
    s->txn.sequences = NULL;
    s->txn.notify = NULL;
    s->txn.read_only = point->savepoint.read_only;
    txn_enter(s, false); /* A failed commit has ended the session's transaction too. */

    savepoint_done(&point->savepoint);
    savepoint_init(&point->savepoint, s, peek_next_seq(s));
    point->is_aborted = false;
}

static void restore_settings(struct session_settings **settings, struct session_settings *saved)
{
    session_settings_ref(saved);
    session_settings_unref(*settings);
    *settings = saved;
}

/* Restores what a rollback to a savepoint would leave alone. */
static void restore_session(const struct retry_point *point, struct session *s)
{
    sequence_currvals_restore(s, point);
    s->random = point->random;
    s->random_seeded = point->is_random_seeded;
    s->above->set_cursor_name_count(s, point->cursor_name_count);

    /* A rollback keeps the names of new custom settings defined. */
    restore_settings(&s->settings, point->savepoint.settings);
    restore_settings(&s->settings_session, point->savepoint.settings_session);
    s->type_env = s->settings->env;

    for (size_t i = 0; i < s->prepared.entry_count; i++) {
        const struct prepared *statement = s->prepared.entries[i].value;
        if (statement && statement->created_at >= point->number)
            prepared_drop(s, statement->name);
    }

    if (s->client->ops->mark(s->client) != point->output)
        (void)s->client->ops->rewind(s->client, point->output);
}

static int undo_attempt(struct task *task, struct retry_point *point, struct session *s,
                        enum kv_retry retry, struct err *err)
{
    portal_drop_since(task, s, point->savepoint.portals, false);
    advisory_undo(task, s, point->advisory_steps);
    if (retry == KV_RETRY_TXN)
        sequence_abort(task, s); /* This can change currval. */
    restore_session(point, s);
    if (retry == KV_RETRY_TXN)
        restart_transaction(task, point, s);

    enum savepoint_locks locks = SAVEPOINT_KEEP_LOCKS;
    /* The next attempt would call nextval outside the transaction, and wait for its lock (S23). */
    bool has_changed_sequence = s->txn.sequences != point->savepoint.sequences;
    if (retry == KV_RETRY_GATE)
        locks = SAVEPOINT_YIELD_LOCKS;
    else if (retry == KV_RETRY_TXN || has_changed_sequence || point->releases_locks)
        locks = SAVEPOINT_RELEASE_LOCKS;
    if (savepoint_roll_back(task, s, &point->savepoint, locks, err))
        return err->code;

    /* A later rollback must keep the transaction's turn at the table that it has waited for. */
    if (retry == KV_RETRY_GATE)
        point->savepoint.seq = peek_next_seq(s);
    return 0;
}

int retry_point_restore(struct task *task, struct retry_point *point, struct session *s,
                        enum kv_retry retry, struct err *err)
{
    assert(s->retry_point == point);
    /* The transaction can be lost while it waits for a table lock. */
    while (undo_attempt(task, point, s, retry, err)) {
        point->retry_count++;
        retry = retry_point_classify(s, false, err);
        if (err->code != ERR_SERIALIZATION_FAILURE || !retry_point_admits(point, s, retry, err))
            return err->code;
    }
    if (s->txn.kv && kv_yield_pause(task, s->txn.kv, &point->yield, err))
        return err->code;
    if (retry == KV_RETRY_SCHEMA) {
        s->view_state.stamp++;
        if (node_catalog_load(task, s->node, err))
            return err->code;
    }

    uint64_t steps = point->retry_count++;
    if (steps < IMMEDIATE_RETRIES)
        return task_check(task, err);
    return task_sleep(task, (steps < PAUSE_STEPS_MAX ? steps : PAUSE_STEPS_MAX) * PAUSE_STEP_NS,
                      err);
}

int retry_point_run(struct task *task, struct session *s,
                    int (*work)(struct task *task, void *arg, struct err *err), void *arg,
                    struct err *err)
{
    struct retry_point point;
    retry_point_init(&point, s);
    point.retries_max = COMMAND_RETRIES_MAX;

    int rc;
    enum kv_retry retry;
    do {
        (void)kv_savepoint(session_kv(s));
        rc = work(task, arg, err);
        retry = rc ? retry_point_classify(s, true, err) : KV_RETRY_NONE;
    } while (retry_point_admits(&point, s, retry, err) &&
             !retry_point_restore(task, &point, s, retry, err));

    retry_point_done(&point, s);
    return rc ? (int)err->code : 0;
}

/* ---- forced retries ---- */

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
                                const struct portal *p, bool to_client)
{
    enum kv_retry kinds[3];
    uint32_t n = 0;
    if (OPTIMIZATION(statement_retry))
        kinds[n++] = KV_RETRY_STATEMENT;
    if (OPTIMIZATION(statement_retry_after_lock))
        kinds[n++] = KV_RETRY_GATE;
    if (OPTIMIZATION(transaction_retry) && point->is_whole_transaction)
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
