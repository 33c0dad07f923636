/* session_txn.c: starts a session's transaction on demand, sets its modes, and decides which
 * statements may run in it. Commit and rollback are in statement/txn.c. */
#include "server/session/session_txn.h"

#include <string.h>
#include <strings.h>

#include "server/session/session.h"
#include "server/session/session_standby.h"
#include "server/session/transaction_timeout.h"
#include "storage/kv_database.h"
#include "storage/kv_serial.h"

static uint8_t isolation_of(int choice) /* `choice` is a default_transaction_isolation value. */
{
    return choice == 3 ? KV_SERIALIZABLE : choice == 2 ? KV_REPEATABLE_READ : KV_READ_COMMITTED;
}

void txn_enter(struct session *s, bool implicit_block)
{
    struct session_txn *t = &s->txn;
    bool is_first_statement = !t->settings;
    if (is_first_statement) {
        /* A rollback returns to these settings. */
        session_settings_follow(s);
        t->settings = session_settings_ref(s->settings);
        t->settings_session = session_settings_ref(s->settings_session);

        t->isolation = isolation_of(s->settings->s.default_transaction_isolation);
        t->uncommitted = s->settings->s.default_transaction_isolation == 0;
        t->read_only = s->settings->s.default_transaction_read_only;
        t->deferrable = s->settings->s.default_transaction_deferrable;

        t->start_us = session_clock(s);
        s->transaction_us = env_wall_us(s->node->env);
        t->portals = s->portal_count;
    }

    t->read_only |= sql_node_is_in_recovery(s->node);
    transaction_timeout_update(s);
    implicit_block |= t->pipelined && s->settings->env.pg_version >= PG_18;
    if (implicit_block && t->block == TXN_NONE)
        t->block = TXN_IMPLICIT;
}

struct kv_txn_options session_kv_options(struct session *s)
{
    return (struct kv_txn_options){
        .isolation = KV_READ_COMMITTED,
        .session = s->number,
        .deadline_ns = s->task && s->task->deadline != TASK_FOREVER ? s->task->deadline : 0,
        .lock_timeout_ns = (uint64_t)s->settings->s.lock_timeout * 1000000,
        .deadlock_ns = (uint64_t)s->settings->s.deadlock_timeout * 1000000,
        .client = &s->kv_client,
        .class_ = TASK_TXN};
}

/* Returns true if the transaction is read-only now and at all its savepoints. ROLLBACK TO and
 * RELEASE restore the mode that their savepoint had. */
bool session_stays_read_only(const struct session *s)
{
    const struct session_txn *t = &s->txn;
    for (const struct session_savepoint *sp = t->savepoints; sp; sp = sp->outer)
        if (!sp->read_only)
            return false;
    return t->read_only;
}

struct kv_txn *session_kv(struct session *s)
{
    struct session_txn *t = &s->txn;
    struct kv_txn_options options = session_kv_options(s);

    /* A prepared transaction has no session, so the wait for it takes place in the storage. */
    if (t->locks && t->locks->patience_ms) {
        options.lock_timeout_ns = t->locks->patience_ms * 1000000;
        /* The wait may end before deadlock_timeout, and its repetitions would hide a deadlock.
         * Any delay would make a victim of a transaction whose own check falls into that time. */
        options.deadlock_ns = 1;
    }

    if (t->kv) {
        kv_txn_set_deadline(t->kv, options.deadline_ns, options.lock_timeout_ns);
        kv_txn_set_deadlock(t->kv, options.deadlock_ns);
    } else {
        options.isolation = (enum kv_isolation)t->isolation;
        t->kv = kv_txn_begin(s->node->kv, &options);
        kv_txn_set_database(t->kv, s->db_oid);
    }

    if (t->isolation == KV_SERIALIZABLE)
        kv_txn_declare(t->kv, session_stays_read_only(s), t->deferrable);
    return t->kv;
}

char session_status(const struct session *s)
{
    return s->txn.block == TXN_BLOCK ? 'T' : s->txn.block == TXN_FAILED ? 'E' : 'I';
}

int session_forbid_block(struct session *s, const char *what, struct err *err)
{
    if (s->routine_depth && s->txn.block == TXN_NONE)
        return err_set(err, ERR_ACTIVE_SQL_TRANSACTION, "%s cannot be executed from a function",
                       what);
    if (s->txn.block != TXN_NONE)
        return err_set(err, ERR_ACTIVE_SQL_TRANSACTION, "%s cannot run inside a transaction block",
                       what);
    if (s->txn.pipelined)
        return err_set(err, ERR_ACTIVE_SQL_TRANSACTION, "%s cannot be executed within a pipeline",
                       what);

    s->txn.apart = true;
    return 0;
}

static const char *const_text(const struct ast_node *arg)
{
    if (ast_is(a_const, arg))
        return ast_to(a_const, arg)->text;
    return ast_is(string, arg) ? ast_to(string, arg)->text : NULL;
}

static int set_isolation(struct session *s, const char *word, bool of_session, struct err *err)
{
    if (of_session)
        return session_setting_set(s, "default_transaction_isolation", word, false, err);

    uint8_t level = strcasecmp(word, "serializable") == 0      ? KV_SERIALIZABLE
                    : strcasecmp(word, "repeatable read") == 0 ? KV_REPEATABLE_READ
                                                               : KV_READ_COMMITTED;
    if (level == KV_READ_COMMITTED && strcasecmp(word, "read committed") &&
        strcasecmp(word, "read uncommitted")) {
        err_set(err, ERR_INVALID_PARAMETER_VALUE,
                "invalid value for parameter \"transaction_isolation\": \"%s\"", word);
        return err_hint(err, "Available values: serializable, repeatable read, read committed, "
                             "read uncommitted.");
    }

    if (level != s->txn.isolation) {
        if (!s->txn.ran_statement && s->txn.savepoints)
            return err_set(
                err, ERR_ACTIVE_SQL_TRANSACTION,
                "SET TRANSACTION ISOLATION LEVEL must not be called in a subtransaction");
        if (s->txn.ran_statement || (s->txn.kv && !kv_txn_set_isolation(s->txn.kv, level)))
            return err_set(err, ERR_ACTIVE_SQL_TRANSACTION,
                           "SET TRANSACTION ISOLATION LEVEL must be called before any query");
    }

    s->txn.isolation = level;
    s->txn.uncommitted = strcasecmp(word, "read uncommitted") == 0;
    return 0;
}

static int set_read_only(struct session *s, bool on, bool of_session, struct err *err)
{
    if (of_session)
        return session_setting_set(s, "default_transaction_read_only", on ? "on" : "off", false,
                                   err);

    bool allows_writes_again = !on && s->txn.read_only;
    if (allows_writes_again && s->txn.savepoints)
        return err_set(err, ERR_ACTIVE_SQL_TRANSACTION,
                       "cannot set transaction read-write mode inside a read-only transaction");
    if (allows_writes_again && s->txn.ran_statement)
        return err_set(err, ERR_ACTIVE_SQL_TRANSACTION,
                       "transaction read-write mode must be set before any query");
    if (!on && sql_node_is_in_recovery(s->node))
        return err_set(err, ERR_FEATURE_NOT_SUPPORTED,
                       "cannot set transaction read-write mode during recovery");

    s->txn.read_only = on;
    return 0;
}

static int set_deferrable(struct session *s, bool on, bool of_session, struct err *err)
{
    if (of_session)
        return session_setting_set(s, "default_transaction_deferrable", on ? "on" : "off", false,
                                   err);

    if (s->txn.savepoints)
        return err_set(err, ERR_ACTIVE_SQL_TRANSACTION,
                       "SET TRANSACTION [NOT] DEFERRABLE cannot be called within a subtransaction");
    if (s->txn.ran_statement)
        return err_set(err, ERR_ACTIVE_SQL_TRANSACTION,
                       "SET TRANSACTION [NOT] DEFERRABLE must be called before any query");

    s->txn.deferrable = on;
    return 0;
}

int txn_set_modes(struct session *s, const struct ast_list *options, bool of_session,
                  struct err *err)
{
    for (uint32_t i = 0; i < ast_count(options); i++) {
        const struct ast_def_elem *e = ast_to(def_elem, options->items[i]);
        bool on = ast_is(a_const, e->arg) && ast_to(a_const, e->arg)->ival;
        int rc = 0;
        if (strcmp(e->name, "transaction_isolation") == 0) {
            const char *word = const_text(e->arg);
            rc = set_isolation(s, word ? word : "", of_session, err);
        } else if (strcmp(e->name, "transaction_read_only") == 0) {
            rc = set_read_only(s, on, of_session, err);
        } else {
            rc = set_deferrable(s, on, of_session, err);
        }
        if (rc)
            return rc;
    }
    return 0;
}

int txn_check_allowed(const struct session *s, const struct ast_node *node, struct err *err)
{
    if (s->txn.block != TXN_FAILED)
        return 0;

    if (ast_is(transaction_stmt, node)) {
        enum ast_transaction_kind kind = ast_to(transaction_stmt, node)->kind;
        if (kind == AST_TRANS_COMMIT || kind == AST_TRANS_ROLLBACK ||
            kind == AST_TRANS_ROLLBACK_TO || kind == AST_TRANS_PREPARE)
            return 0;
    }
    return err_set(
        err, ERR_IN_FAILED_SQL_TRANSACTION,
        "current transaction is aborted, commands ignored until end of transaction block");
}
