/* job_host.c: lists the kinds of jobs, and runs their transactions. */
#include "server/backup/backup.h"
#include "server/catalog/node_catalog.h"
#include "server/check/check.h"
#include "server/job/job.h"
#include "server/query/portal/retry_point.h"
#include "server/schema/common/ddl.h"
#include "server/statement/statement_int.h"

enum { TRANSACTION_ATTEMPTS_MAX = 5, RETRY_NS = 100000000 };

static int open_session(struct task *task, struct sql_node *node, struct session_client *client,
                        uint32_t db_oid, struct session **out, struct err *err)
{
    uint64_t number;
    struct catalog *catalog = node_catalog_get(node->catalog, &number);
    const struct cat_object *role = catalog_find(catalog, OID_ROLE_CAIRN),
                            *db = catalog_find(catalog, db_oid);
    struct session_start start = {.client = client,
                                  .user = role ? role->name : "",
                                  .database = db ? db->name : "",
                                  .client_address = "",
                                  .is_internal = true};
    int rc = session_create(task, node, &start, out, err);
    catalog_unref(catalog);
    return rc;
}

struct step_run {
    struct job *job;
    job_step_fn *step;
    void *arg;
};

static int run_step(struct task *task, void *arg, struct err *err)
{
    const struct step_run *run = arg;

    /* The step may wait for workers, which lock the job's record in their own transactions.
     * Deadlock detection would not notice that they wait for a lock of its earlier attempt. */
    run->job->s->retry_point->releases_locks = true;

    if (session_view_refresh(task, run->job->s, err))
        return err->code;
    return run->step(task, run->job, run->arg, err);
}

static int transact(struct task *task, struct job *job, job_step_fn *step, void *arg,
                    struct err *err)
{
    struct session *s = job->s;
    for (int attempt = 1;; attempt++) {
        txn_enter(s, false);
        s->txn.isolation = KV_READ_COMMITTED;
        s->txn.read_only = false;
        s->txn.ran_statement = true;
        int rc = retry_point_run(task, s, run_step, &(struct step_run){job, step, arg}, err);
        if (rc)
            txn_abort(task, s);
        else
            rc = txn_commit(task, s, err);
        if (rc != ERR_SERIALIZATION_FAILURE || attempt == TRANSACTION_ATTEMPTS_MAX)
            return rc;
        if (task_sleep(task, RETRY_NS, err))
            return err->code;
    }
}

const struct job_host job_host = {
    .kinds[JOB_INDEX] = &index_job_ops,
    .kinds[JOB_RESHARD] = &reshard_job_ops,
    .kinds[JOB_CHECK] = &check_job_ops,
    .kinds[JOB_REWRITE] = &rewrite_job_ops,
    .kinds[JOB_RESTORE] = &restore_job_ops,
    .kinds[JOB_MOVE] = &move_job_ops,
    .open_session = open_session,
    .close_session = session_destroy,
    .transact = transact,
    .abort = txn_abort,
};
