/* transaction.c: sends the commands that begin and end remote transactions and savepoints. */
#include "extensions/postgres_fdw/transaction.h"

#include <stdio.h>

enum { ABORT_TIMEOUT_S = 3, ROLLBACK_TO_TIMEOUT_S = 30, COMMAND_BYTES = 48 };

static int report_lost(const struct fdw_connection *c, struct err *err)
{
    err_set(err, ERR_CONNECTION_FAILURE, "connection to server \"%s\" was lost",
            c->server ? c->server->name : "");
    return err_detail(err, "The work of this transaction on that server was rolled back.");
}

/* As in PostgreSQL, all scans of a transaction share one remote snapshot. */
static int begin(struct task *task, const struct session *s, struct fdw_connection *c,
                 struct err *err)
{
    return fdw_connection_begin(task, c,
                                s->txn.isolation == KV_SERIALIZABLE
                                    ? "START TRANSACTION ISOLATION LEVEL SERIALIZABLE"
                                    : "START TRANSACTION ISOLATION LEVEL REPEATABLE READ",
                                err);
}

static int run_steps(struct task *task, struct session *s, struct foreign_txn *t,
                     const struct foreign_txn_steps *steps, struct err *err)
{
    struct fdw_connection *c = (struct fdw_connection *)t;
    char roll_back[COMMAND_BYTES], release[COMMAND_BYTES], savepoint[COMMAND_BYTES];
    snprintf(roll_back, sizeof roll_back, "ROLLBACK TO SAVEPOINT s%u", steps->roll_back_to);
    snprintf(release, sizeof release, "RELEASE SAVEPOINT s%u", steps->release);
    snprintf(savepoint, sizeof savepoint, "SAVEPOINT s%u", steps->savepoint);
    if (steps->begins && begin(task, s, c, err))
        return err->code;
    if (!c->client.sock)
        return report_lost(c, err);
    /* A rollback must also work after the statement's time limit has passed. */
    if (steps->roll_back_to)
        return fdw_connection_roll_back(task, c, roll_back, ROLLBACK_TO_TIMEOUT_S) &&
                       fdw_connection_roll_back(task, c, release, ROLLBACK_TO_TIMEOUT_S)
                   ? 0
                   : report_lost(c, err);
    struct fdw_statement statements[] = {{.sql = release}, {.sql = savepoint}};
    return fdw_connection_run(task, c, statements + !steps->release,
                              (steps->release != 0) + (steps->savepoint != 0), err);
}

static int commit(struct task *task, struct foreign_txn *t, bool has_writes, struct err *err)
{
    struct fdw_connection *c = (struct fdw_connection *)t;
    /* The server would answer the COMMIT of a failed transaction without an error. */
    if (!c->client.sock || c->is_busy || c->status != 'T')
        return report_lost(c, err);
    if (task_check(task, err))
        return err->code;
    if (!fdw_connection_command(task, c, "COMMIT TRANSACTION", err)) {
        fdw_connection_release(c);
        return 0;
    }
    if (!has_writes || (c->client.sock && !c->is_busy))
        return err->code;
    struct err cause = *err;
    err_clear(err);
    err_set(err, ERR_STATEMENT_COMPLETION_UNKNOWN,
            "the outcome of the commit on server \"%s\" is unknown",
            c->server ? c->server->name : "");
    err_detail(err, "No answer arrived: %s. The local transaction was rolled back.", cause.message);
    return err_hint(err, "Check the data on that server before you run the transaction again.");
}

static void abort_remote(struct task *task, struct foreign_txn *t)
{
    struct fdw_connection *c = (struct fdw_connection *)t;
    if (c->client.sock && (c->is_busy || c->status != 'I'))
        (void)fdw_connection_roll_back(task, c, "ROLLBACK TRANSACTION", ABORT_TIMEOUT_S);
    fdw_connection_release(c);
}

int fdw_transaction_use(struct task *task, struct session *s, struct fdw_connection *c, bool writes,
                        struct err *err)
{
    static const struct foreign_txn_ops ops = {run_steps, commit, abort_remote};
    c->txn.ops = &ops;
    if (writes && foreign_txn_open_scans(task, s, c->mapping_oid, err))
        return err->code;
    return foreign_txn_use(task, s, &c->txn, writes, err);
}
