/* ddl_index_drop.c: the steps of DROP INDEX and DROP INDEX CONCURRENTLY. */
#include "server/schema/index/ddl_index_drop.h"

#include <string.h>

#include "server/lock/object_users.h"
#include "server/schema/common/ddl_deferral.h"
#include "storage/kv_table_lock.h"

static int remove_from_catalog(struct ddl *d, const struct cat_object *table, uint32_t at,
                               struct err *err)
{
    struct cat_object *copy = cat_object_copy(table);
    struct cat_relation *r = copy->relation;
    memmove(&r->indexes[at], &r->indexes[at + 1], (r->n_indexes - at - 1) * sizeof *r->indexes);
    r->n_indexes--;
    return ddl_put(d, table, copy, err);
}

int ddl_index_drop_now(struct ddl *d, const struct cat_object *table, uint32_t at, struct err *err)
{
    int rc = ddl_drop_index_storage(d, table, &table->relation->indexes[at], err);
    return rc ? rc : remove_from_catalog(d, table, at, err);
}

int ddl_index_drop_begin(struct ddl *d, const struct cat_object *table, uint32_t at,
                         struct err *err)
{
    struct cat_object *copy = cat_object_copy(table);
    struct cat_index *x = &copy->relation->indexes[at];
    struct index_build rest = {.step = BUILD_DROP_INDEX, .table = table->oid, .index = x->oid};
    x->valid = x->clustered = x->identifies = false;
    int rc = ddl_put(d, table, copy, err);
    if (!rc)
        d->result->build = rest;
    return rc;
}

static int retire(struct ddl *d, const struct cat_object *table, uint32_t at, struct err *err)
{
    /* A SERIALIZABLE writer that skipped the index would miss the predicate locks that a concurrent
     * reader has left there. */
    if (object_await_users(d->task, d->s, table->oid, err) ||
        object_await_serializable(d->task, d->s, table->oid, err))
        return err->code;
    struct cat_object *copy = cat_object_copy(table);
    copy->relation->indexes[at].retired = true;
    return ddl_put_unless(ddl_oblige_writers(d, table, copy, err), d, table, copy, err);
}

int ddl_index_drop_next(struct ddl *d, struct err *err)
{
    struct index_build *b = &d->result->build;
    uint32_t at;
    if (catalog_view_index_by_oid(d->view, b->index, &at) &&
        ddl_lock_object(d, b->table, KV_SHARE_UPDATE_EXCLUSIVE, err))
        return err->code;
    const struct cat_object *table = catalog_view_index_by_oid(d->view, b->index, &at);
    if (!table) {
        b->step = BUILD_NONE;
        return 0;
    }
    const struct cat_index *x = &table->relation->indexes[at];
    if (x->valid) /* A constraint may depend on it by now. */
        return err_set(err, ERR_OBJECT_IN_USE,
                       "index \"%s\" was rebuilt while it was being dropped", x->name);
    if (!x->retired)
        return retire(d, table, at, err);
    if (kv_table_lock_drain(d->task, d->txn, table->relation->schema, err) ||
        kv_storage_drop_unused(d->task, d->txn, x->schema, err))
        return err->code;
    return remove_from_catalog(d, table, at, err);
}
