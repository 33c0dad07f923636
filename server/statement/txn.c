/* txn.c: the transaction state machine of a session (session.h says the rules). */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "base/mem.h"
#include "base/metric.h"
#include "base/runtime/wait_event.h"
#include "planner/catalog/catalog_temp.h"
#include "server/backup/backup.h"
#include "server/builtin/host.h"
#include "server/job/job.h"
#include "server/lock/object_lock.h"
#include "server/lock/schema_commit.h"
#include "server/monitor/counters.h"
#include "server/monitor/history/schema_event.h"
#include "server/monitor/stat_snapshot.h"
#include "server/notify/notify.h"
#include "server/query/constraint/deferred_events.h"
#include "server/query/constraint/deferred_references.h"
#include "server/query/portal/foreign_txn.h"
#include "server/query/portal/retry_point.h"
#include "server/query/portal/savepoint.h"
#include "server/routine/routine.h"
#include "server/schema/common/ddl.h"
#include "server/sequence/sequence.h"
#include "server/session/advisory.h"
#include "server/session/advisory_lease.h"
#include "server/session/prepared_txn.h"
#include "server/session/replication_hooks.h"
#include "server/session/session_standby.h"
#include "server/session/session_txid.h"
#include "server/session/setting_restore.h"
#include "server/session/transaction_timeout.h"
#include "server/statement/forward.h"
#include "server/statement/lock_wait_log.h"
#include "server/statement/statement_int.h"
#include "storage/kv_write_many.h"

/* ---- ends ---- */

static void drop_savepoint(struct session *s)
{
    struct session_savepoint *sp = s->txn.savepoints;
    s->txn.savepoints = sp->outer;
    savepoint_done(sp);
    free(sp->name);
    free(sp);
}

static void end_transaction(struct task *task, struct session *s, bool committed)
{
    struct session_txn *t = &s->txn;
    if (!session_is_proxy(s)) /* Its origin counts the transaction. */
        metric_add(task->core->metrics, committed ? METRIC_txn_commits : METRIC_txn_rollbacks, 1);
    retry_point_note_end(s, committed);
    counters_end_transaction(s, committed);
    stat_snapshot_clear(s);
    routine_end_transaction(task, s);
    ddl_temp_end(s);
    ddl_end(task, s);
    if (t->jobs)
        job_await_transaction(task, s);
    while (t->savepoints)
        drop_savepoint(s);
    if (t->overlay) {
        catalog_overlay_destroy(t->overlay);
        s->view.overlay = NULL; /* rows that are kept may still name objects */
        s->view_state.number = 0;
    }
    if (t->settings) {
        if (committed)
            session_settings_restore(s, s->settings_session, s->settings_session);
        else
            session_settings_restore(s, t->settings, t->settings_session);
        session_settings_unref(t->settings);
        session_settings_unref(t->settings_session);
    }
    s->view_state.stamp += t->tables_only; /* plans may use indexes again */
    memset(s->triggers.writes, 0, sizeof s->triggers.writes);
    deferred_references_end(task, s);
    struct arena arena = t->arena;
    arena_reset(&arena);
    *t = (struct session_txn){.arena = arena};
    advisory_release_unused(task, s);
    s->transaction_us = 0;
    transaction_timeout_update(s);
}

/* Follows the last write of a transaction. A captured transaction gets its ID here. */
static int end_writes(struct task *task, struct session *s, bool prepares, struct err *err)
{
    const struct replication_hooks *replication = s->node->replication;
    if (replication && replication->before_commit(task, s, prepares, err))
        return err->code;
    if (s->txn.txid)
        host_snapshot_guard_commit(s);
    return 0;
}

static int try_fire_deferred(struct task *task, void *session, struct err *err)
{
    return deferred_events_fire(task, session, true, err);
}

/* Runs the deferred checks and triggers. They are retried like a statement, since a rollback puts
 * them back into their queue. */
static int fire_deferred(struct task *task, struct session *s, struct err *err)
{
    return deferred_events_first(s) ? retry_point_run(task, s, try_fire_deferred, s, err) : 0;
}

/* Does all that precedes the commit in storage. After a failure, the caller must abort. */
static int prepare_commit(struct task *task, struct session *s, struct err *err)
{
    struct session_txn *t = &s->txn;
    int rc;
    do { /* The query of a held cursor can write rows, and a deferred trigger can open a cursor. */
        rc = fire_deferred(task, s, err);
        rc = rc ? rc : portal_hold_all(task, s, err);
    } while (!rc && deferred_events_first(s));

    if (!rc)
        rc = ddl_temp_commit(task, s, err);
    if (!rc)
        rc = sequence_settle(task, s, err);
    bool changes_schema = !rc && ddl_has_shared_changes(s);
    if (changes_schema && t->advisory)
        rc = advisory_outlast_commit(task, s, err);
    if (!rc && s->advisory_lease)
        rc = advisory_lease_check(task, s, err);
    if (!rc && s->forward)
        rc = forward_before_commit(task, s, err);
    if (!rc && t->kv && kv_txn_wrote(t->kv))
        rc = object_locks_check(task, s, err);
    if (!rc)
        rc = end_writes(task, s, false, err);
    if (!rc && changes_schema)
        rc = schema_commit_announce(task, s, err);
    /* A write must not wait for a row lock while its transaction holds up other notifications. */
    if (!rc && t->notify && kv_has_postponed_writes(t->kv))
        rc = kv_flush_writes(task, t->kv, err);
    if (!rc && t->notify)
        rc = notify_before_commit(task, s, err);
    return rc;
}

int txn_commit(struct task *task, struct session *s, struct err *err)
{
    struct session_txn *t = &s->txn;
    hlc_time commit_ts = 0;
    bool has_remote_commit = false;
    int rc = prepare_commit(task, s, err);
    if (!rc && t->foreign_txns)
        rc = foreign_txn_commit(task, s, &has_remote_commit, err);
    if (rc) {
        txn_abort(task, s);
        return rc;
    }
    portal_drop_since(task, s, 0, true);
    if (t->kv) {
        struct kv_txn *kv = t->kv;
        uint8_t outer = wait_event_begin(task, WAIT_EVENT_COMMIT);
        kv_send_postponed_commit(task, kv);
        t->kv = NULL;
        rc = kv_commit(task, kv, &commit_ts, err);
        wait_event_end(task, outer);
        if (!rc && !catalog_overlay_empty(t->overlay)) {
            schema_event_commit(task, s, commit_ts);
            rc = ddl_after_commit(task, s, commit_ts, err);
        }
        if (rc)
            portal_drop_since(task, s, 0, false);
    }
    notify_end(task, s,
               !rc                                      ? NOTIFY_COMMITTED
               : rc == ERR_STATEMENT_COMPLETION_UNKNOWN ? NOTIFY_UNKNOWN
                                                        : NOTIFY_ABORTED);
    if (rc == ERR_STATEMENT_COMPLETION_UNKNOWN)
        session_txid_end(s, TXID_UNKNOWN, session_txid_grace_end(s->node));
    else
        session_txid_end(s, rc ? TXID_ABORTED : TXID_COMMITTED, commit_ts);
    end_transaction(task, s, !rc);
    return rc && has_remote_commit ? foreign_txn_report_partial(err) : rc;
}

static void abort_storage(struct task *task, struct session *s)
{
    foreign_txn_abort(task, s);
    s->txn.advisory = NULL;
    advisory_release_unused(task, s);
    if (!s->txn.kv)
        return;
    struct kv_txn *kv = s->txn.kv;
    s->txn.kv = NULL;
    task_mask(task);
    kv_abort(task, kv);
    task_unmask(task);
}

void txn_abort(struct task *task, struct session *s)
{
    portal_drop_since(task, s, 0, false);
    sequence_abort(task, s);
    abort_storage(task, s);
    notify_end(task, s, NOTIFY_ABORTED);
    session_txid_end(s, TXID_ABORTED, 0);
    end_transaction(task, s, false);
}

/* Back to a savepoint, which stays. False: the transaction is lost as a whole. */
static bool roll_back_to(struct task *task, struct session *s, struct session_savepoint *sp,
                         struct err *err)
{
    if (!s->txn.kv) {
        err_set(err, ERR_SERIALIZATION_FAILURE, "the transaction was aborted");
        return false;
    }
    if (savepoint_roll_back(task, s, sp, SAVEPOINT_RELEASE_LOCKS, err)) {
        abort_storage(task, s);
        ddl_end(task, s); /* nobody waits for the ROLLBACK */
        return false;
    }
    return true;
}

void txn_fail(struct task *task, struct session *s)
{
    if (s->txn.block == TXN_FAILED)
        return;
    if (s->txn.block != TXN_BLOCK) {
        txn_abort(task, s);
        return;
    }
    s->txn.block = TXN_FAILED;
    portal_fail_since(task, s, s->txn.savepoints ? s->txn.savepoints->portals : 0);
    struct err ignored;
    if (s->txn.savepoints && roll_back_to(task, s, s->txn.savepoints, &ignored))
        return;
    abort_storage(task, s);
    ddl_end(task, s); /* nobody waits for the ROLLBACK */
    session_txid_end(s, TXID_ABORTED, 0);
}

void session_fail(struct task *task, struct session *s)
{
    lock_wait_log_end(s, false);
    task_cancel_clear(task);
    (void)!sequence_before_output(task, s, NULL); /* The error message may quote a value. */
    txn_fail(task, s);
    if (s->replication.slot_changes)
        s->node->replication->release_slots(task, s);
}

bool session_has_implicit_txn(const struct session *s)
{
    return s->txn.settings && !txn_in_block(s);
}

int session_sync(struct task *task, struct session *s, struct err *err)
{
    return session_has_implicit_txn(s) ? txn_commit(task, s, err) : 0;
}

/* ---- statements ---- */

static int begin_block(struct session *s, const struct ast_transaction_stmt *stmt, struct err *err)
{
    if (s->txn.block == TXN_BLOCK)
        session_notice(s, "WARNING", ERR_ACTIVE_SQL_TRANSACTION,
                       "there is already a transaction in progress");
    int rc = txn_set_modes(s, stmt->options, false, err);
    if (!rc)
        s->txn.block = TXN_BLOCK;
    return rc;
}

static void chain_block(struct session *s, const struct session_txn *before)
{
    txn_enter(s, false);
    s->txn.block = TXN_BLOCK;
    s->txn.isolation = before->isolation;
    s->txn.uncommitted = before->uncommitted;
    s->txn.read_only = before->read_only;
    s->txn.deferrable = before->deferrable;
}

static int end_block(struct task *task, struct session *s, const struct ast_transaction_stmt *stmt,
                     bool commit, char *tag, struct err *err)
{
    struct session_txn before = s->txn;
    if (!txn_in_block(s)) {
        if (stmt->chain)
            return err_set(err, ERR_NO_ACTIVE_SQL_TRANSACTION,
                           "%s AND CHAIN can only be used in transaction blocks",
                           commit ? "COMMIT" : "ROLLBACK");
        session_notice(s, "WARNING", ERR_NO_ACTIVE_SQL_TRANSACTION,
                       "there is no transaction in progress");
    }
    bool commits = commit && s->txn.block != TXN_FAILED;
    if (!commits)
        memcpy(tag, "ROLLBACK", sizeof "ROLLBACK");
    int rc = 0;
    if (commits)
        rc = txn_commit(task, s, err);
    else
        txn_abort(task, s);
    if (!rc && stmt->chain)
        chain_block(s, &before);
    return rc;
}

/* What belongs to the session could not go along. */
static int check_detachable(const struct session *s, struct err *err)
{
    const struct object_locks *locks = s->txn.locks;
    if (s->txn.foreign_txns)
        return err_set(err, ERR_FEATURE_NOT_SUPPORTED,
                       "cannot PREPARE a transaction that has operated on foreign tables");
    if (s->txn.advisory)
        return session_unsupported(err, "PREPARE of a transaction that holds advisory locks");
    for (uint32_t i = 0; locks && i < locks->n; i++) {
        if (temp_is_own(&s->view, locks->held[i].oid))
            return err_set(err, ERR_FEATURE_NOT_SUPPORTED,
                           "cannot PREPARE a transaction that has operated on temporary objects");
        if (locks->held[i].mode > KV_ROW_EXCLUSIVE)
            return session_unsupported(err, "PREPARE of a transaction that has locked a table");
    }
    for (size_t i = 0; i < s->portals.entry_count; i++) {
        const struct portal *p = s->portals.entries[i].value;
        if (p && p->hold && p->state == PORTAL_OPEN)
            return err_set(err, ERR_FEATURE_NOT_SUPPORTED,
                           "cannot PREPARE a transaction that has created a cursor WITH HOLD");
    }
    return 0;
}

/* The block ends, however that goes. */
static int prepare_block(struct task *task, struct session *s,
                         const struct ast_transaction_stmt *stmt, char *tag, struct err *err)
{
    if (s->txn.block != TXN_BLOCK)
        return end_block(task, s, stmt, false, tag, err);
    int rc = session_forbid_recovery(s, "PREPARE TRANSACTION", err);
    if (!rc)
        rc = fire_deferred(task, s, err);
    if (!rc)
        rc = prepared_txn_check(task, s, stmt->name, err);
    if (!rc)
        rc = check_detachable(s, err);
    if (!rc)
        rc = sequence_settle(task, s, err);
    if (!rc && s->txn.kv && kv_txn_wrote(s->txn.kv))
        rc = object_locks_check(task, s, err);
    if (!rc)
        rc = end_writes(task, s, true, err);
    if (!rc) {
        portal_drop_since(task, s, 0, true);
        rc = prepared_save_prepare(task, s, stmt->name, err);
        if (!rc || rc == ERR_STATEMENT_COMPLETION_UNKNOWN)
            session_txid_end(s, TXID_UNKNOWN, rc ? session_txid_grace_end(s->node) : 0);
    }
    if (rc)
        txn_abort(task, s);
    else
        end_transaction(task, s, true);
    return rc;
}

static struct session_savepoint *find_savepoint(struct session *s, const char *name)
{
    struct session_savepoint *sp = s->txn.savepoints;
    while (sp && strcmp(sp->name, name))
        sp = sp->outer;
    return sp;
}

static void add_savepoint(struct session *s, const char *name)
{
    struct session_savepoint *sp = mem_zalloc(1, sizeof *sp);
    savepoint_init(sp, s, kv_savepoint(session_kv(s)));
    sp->outer = s->txn.savepoints;
    sp->name = mem_strdup(name);
    s->txn.savepoints = sp;
}

static int savepoint_statement(struct task *task, struct session *s,
                               const struct ast_transaction_stmt *stmt, struct err *err)
{
    const char *what = stmt->kind == AST_TRANS_SAVEPOINT ? "SAVEPOINT"
                       : stmt->kind == AST_TRANS_RELEASE ? "RELEASE SAVEPOINT"
                                                         : "ROLLBACK TO SAVEPOINT";
    if (!txn_in_block(s))
        return err_set(err, ERR_NO_ACTIVE_SQL_TRANSACTION,
                       "%s can only be used in transaction blocks", what);
    if (stmt->kind == AST_TRANS_SAVEPOINT) {
        add_savepoint(s, stmt->name);
        return 0;
    }
    struct session_savepoint *sp = find_savepoint(s, stmt->name);
    if (!sp)
        return err_set(err, ERR_INVALID_SAVEPOINT, "savepoint \"%s\" does not exist", stmt->name);
    while (s->txn.savepoints != sp)
        drop_savepoint(s);
    s->txn.read_only = sp->read_only;
    if (stmt->kind == AST_TRANS_RELEASE) {
        drop_savepoint(s);
        return 0;
    }
    portal_drop_since(task, s, sp->portals, false);
    struct err why;
    if (!roll_back_to(task, s, sp, &why)) {
        s->txn.block = TXN_FAILED;
        if (why.code == ERR_PROGRAM_LIMIT_EXCEEDED) {
            *err = why;
            return err->code;
        }
        err_set(err, ERR_SERIALIZATION_FAILURE,
                "could not roll back to savepoint \"%s\": the transaction was aborted", stmt->name);
        return err_hint(err, "The transaction might succeed if retried.");
    }
    s->txn.block = TXN_BLOCK;
    return 0;
}

int txn_statement(struct task *task, struct utility_run *u, const struct ast_transaction_stmt *stmt,
                  struct err *err)
{
    struct session *s = u->s;
    switch (stmt->kind) {
    case AST_TRANS_BEGIN:
    case AST_TRANS_START:
        return begin_block(s, stmt, err);
    case AST_TRANS_COMMIT:
    case AST_TRANS_ROLLBACK:
        return end_block(task, s, stmt, stmt->kind == AST_TRANS_COMMIT, u->tag, err);
    case AST_TRANS_SAVEPOINT:
    case AST_TRANS_RELEASE:
    case AST_TRANS_ROLLBACK_TO:
        return savepoint_statement(task, s, stmt, err);
    case AST_TRANS_PREPARE:
        return prepare_block(task, s, stmt, u->tag, err);
    case AST_TRANS_COMMIT_PREPARED:
    case AST_TRANS_ROLLBACK_PREPARED:
        if (session_forbid_block(s, u->tag, err) || session_view_refresh(task, s, err))
            return err->code;
        return prepared_save_finish(task, s, stmt->name, stmt->kind == AST_TRANS_COMMIT_PREPARED,
                                    err);
    }
    return bug_if(true, err) ? err->code : 0;
}

/* ---- for routines ---- */

void txn_mark(struct session *s)
{
    add_savepoint(s, "");
}

bool txn_unmark(struct task *task, struct session *s, bool keep, struct err *err)
{
    struct session_savepoint *sp = s->txn.savepoints;
    if (!keep)
        portal_drop_since(task, s, sp->portals, false);
    bool fine = keep || roll_back_to(task, s, sp, err);
    s->txn.read_only = sp->read_only;
    drop_savepoint(s);
    return fine;
}

int txn_renew(struct task *task, struct session *s, bool commit, bool chain, struct err *err)
{
    struct session_txn before = s->txn;
    if (session_require_origin(s, err))
        return err->code;
    int rc = commit ? txn_commit(task, s, err) : portal_hold_all(task, s, err);
    if (!commit)
        txn_abort(task, s);
    if (chain)
        chain_block(s, &before);
    txn_enter(s, false);
    s->txn.block = TXN_NONE;
    return rc;
}
