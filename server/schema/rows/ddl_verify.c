/* ddl_verify.c: runs the verification of a table's indexes. */
#include "server/schema/rows/ddl_verify.h"

#include "base/config/optimization.h"
#include "planner/backfill_plan.h"
#include "planner/catalog/object_borrow.h"
#include "planner/catalog/physical.h"
#include "server/session/run_as_owner.h"
#include "server/session/session_role.h"

enum { ATTEMPTS_MAX = 100 };

/* Returns the table as if it had only its primary key and the wanted indexes. They lose their
 * library stamps, because any library may compare entries. */
static const struct cat_object *narrow_table(struct ddl *d, const struct cat_object *table,
                                             const bool *wanted)
{
    const struct cat_relation *all = table->relation;
    struct cat_object *copy = arena_new(d->arena, struct cat_object);
    *copy = cat_object_borrow(table);
    struct cat_relation *r = copy->relation = arena_memdup(d->arena, all, sizeof *r);
    r->indexes = arena_array(d->arena, struct cat_index, all->n_indexes + 1);
    r->n_indexes = 0;
    for (uint32_t i = 0; i < all->n_indexes; i++) {
        if (!wanted[i] && !all->indexes[i].primary)
            continue;
        struct cat_index *x = &r->indexes[r->n_indexes++];
        *x = all->indexes[i];
        x->keys = arena_memdup(d->arena, x->keys, x->n_keys * sizeof *x->keys);
        x->keys->libraries = NULL;
    }
    return copy;
}

static int begin_reading(struct ddl *d, const struct cat_relation *r, struct kv_read *read,
                         struct err *err)
{
    const struct kv_schema **schemas =
        arena_array(d->arena, const struct kv_schema *, r->n_indexes + 1);
    uint32_t n = 0;
    schemas[n++] = r->schema;
    for (uint32_t i = phys_primary(r) ? 1 : 0; i < r->n_indexes; i++)
        schemas[n++] = r->indexes[i].schema;
    int rc = kv_stmt_begin(d->task, d->txn, schemas, n, NULL, read, err);
    if (!rc && d->s->txn.isolation != KV_READ_COMMITTED)
        rc = kv_read_latest(d->task, d->txn, schemas, n, read, err);
    return rc;
}

static int run_once(struct ddl *d, const struct cat_object *table, const struct plan *plan,
                    struct table_verification *result, struct err *err)
{
    const struct cat_relation *r = table->relation;
    struct session *s = d->s;
    struct kv_read read;
    result->row_count = 0;
    result->indexes = arena_array(d->arena, struct index_verification, r->n_indexes + 1);
    result->null_counts = arena_array(d->arena, uint64_t, r->n_columns + 1);
    if (begin_reading(d, r, &read, err))
        return err->code;
    struct exec_env env = {.task = d->task,
                           .kv = s->node->kv,
                           .txn = d->txn,
                           .read = &read,
                           .host = &d->host.host,
                           .view = d->view,
                           .account = &s->account};
    const struct kv_read *read_before = d->host.read;
    struct run_as_owner loan;
    d->host.read = &read;
    run_as_owner_begin(s, table->owner, &loan);
    int rc = run_as_owner_end(s, &loan, exec_verify(plan, &env, result, err), err);
    d->host.read = read_before;
    return rc;
}

/* Runs the verification, and retries it if a concurrent commit makes the snapshot unusable. The
 * retry happens here because the caller may have sent notices, so its statement cannot be retried
 * as a whole. */
static int run_retrying(struct ddl *d, const struct cat_object *table, const struct plan *plan,
                        struct table_verification *result, struct err *err)
{
    for (int attempt = 1;; attempt++) {
        int rc = run_once(d, table, plan, result, err);
        bool repeats = rc ? rc == ERR_SERIALIZATION_FAILURE && attempt < ATTEMPTS_MAX &&
                                kv_txn_retry(d->txn) == KV_RETRY_STATEMENT
                          : attempt == 1 && OPTIMIZATION(verify_indexes_retry);
        if (!repeats || result->cursor) /* The caller must move a cursor back first. */
            return rc;
        err_clear(err);
    }
}

bool ddl_verify_is_fatal(int rc)
{
    /* Only one query has reached its memory limit, so the caller can continue. */
    if (rc == ERR_OUT_OF_MEMORY)
        return false;
    static const char *const classes[] = {"08", "40", "53", "57", "58", "72", "55P03", "XX000"};
    for (size_t i = 0; i < sizeof classes / sizeof *classes; i++)
        if (strncmp(err_sqlstate(rc), classes[i], strlen(classes[i])) == 0)
            return true;
    return false;
}

int ddl_verify_indexes(struct ddl *d, const struct cat_object *table, const bool *wanted,
                       struct table_verification *result, struct err *err)
{
    const struct cat_relation *r = table->relation;
    struct fill_request wish = {.table = narrow_table(d, table, wanted),
                                .has_row_ids = r->hidden_rowid};
    struct plan plan;
    if (plan_fill(&wish, &d->po, d->arena, &plan, err))
        return err->code;
    if (plan.refusal) { /* The owner may no longer execute a function that an index uses. */
        *err = *plan.refusal;
        return err->code;
    }
    if (run_retrying(d, wish.table, &plan, result, err))
        return err->code;
    const struct index_verification *in_plan_order = result->indexes;
    result->indexes = arena_array(d->arena, struct index_verification, r->n_indexes + 1);
    for (uint32_t i = 0, next = 1; i < r->n_indexes; i++)
        if (r->indexes[i].primary || wanted[i])
            result->indexes[i] = in_plan_order[r->indexes[i].primary ? 0 : next++];
    return 0;
}
