/* ddl_temp_vector.c: runs all steps of vector index maintenance in the session's transaction. */
#include "server/schema/ddl_temp_vector.h"

#include "base/config/optimization.h"
#include "executor/vector_method.h"
#include "server/schema/common/ddl_temp.h"
#include "server/schema/rows/ddl_vector.h"
#include "server/schema/rows/ddl_verify.h"
#include "storage/kv_temp.h"

struct temp_host {
    struct vector_host host;
    struct session *s;
    uint32_t table_oid;
    storage_id storage;
};

static int run_step(struct ddl *d, const void *call, struct err *err)
{
    return ddl_vector_run(d, call, err);
}

static int transact(struct vector_host *host, bool writes, vector_step_fn *fn, void *arg,
                    struct err *err)
{
    const struct temp_host *t = container_of(host, struct temp_host, host);
    struct ddl_vector_call call = {t->table_oid, t->storage, writes, false, fn, arg};
    return ddl_temp_run(host->task, t->s, run_step, &call, err);
}

static bool keeps_rows(const struct session *s, uint32_t table_oid)
{
    for (uint32_t i = 0; i < s->temp.n_on_commit; i++)
        if (s->temp.on_commit[i].oid == table_oid)
            return false;
    return true;
}

/* Returns the OID of the locked table that has a vector index in `storage`, or 0. */
static uint32_t find_table(const struct session *s, storage_id storage)
{
    for (uint32_t i = 0; s->txn.locks && i < s->txn.locks->n; i++) {
        const struct cat_object *table = catalog_view_object(&s->view, s->txn.locks->held[i].oid);
        const struct cat_relation *r = table ? table->relation : NULL;
        for (uint32_t k = 0; r && k < r->n_indexes; k++)
            if (r->indexes[k].storage == storage && r->indexes[k].form == INDEX_VECTOR)
                return table->oid;
    }
    return 0;
}

static int maintain(struct task *task, struct session *s, storage_id storage, struct err *err)
{
    struct temp_host t = {{task, &s->account, transact}, s, find_table(s, storage), storage};
    struct vector_report report;
    if (!t.table_oid || !keeps_rows(s, t.table_oid))
        return 0;
    uint32_t savepoint = kv_savepoint(s->txn.kv);
    int rc = vector_method()->maintain(&t.host, &report, err);
    if (!rc || ddl_verify_is_fatal(rc))
        return rc;
    session_notice(s, "WARNING", ERR_WARNING,
                   "could not maintain a vector index of a temporary table: %s", err->message);
    err_clear(err);
    return kv_rollback_to(task, s->txn.kv, savepoint, err);
}

int ddl_temp_vector_maintain(struct task *task, struct session *s, struct err *err)
{
    uint64_t rows_min = (uint64_t)OPTIMIZATION(vector_partition_rows);
    for (storage_id id; s->txn.kv && (id = kv_temp_find_changed(s->txn.kv, rows_min));) {
        if (session_view_take(task, s, err) || maintain(task, s, id, err))
            return err->code;
        kv_temp_reset_changes(s->txn.kv, id);
        task_tick(task, 100);
    }
    return 0;
}
