/* ddl_batch.c: locks and stores many tables with few requests. See ddl_batch.h. */
#include "server/sql/ddl/common/ddl_batch.h"

#include "base/config/optimization.h"

static uint32_t limit_batch(uint32_t count)
{
    count = count < BATCH_ROWS ? count : BATCH_ROWS;
    return count < OPTIMIZATION(switch_batch_tables) ? count
                                                     : (uint32_t)OPTIMIZATION(switch_batch_tables);
}

/* Returns the table if it stores rows, and the transaction has not changed or locked it. */
static const struct cat_object *find_lockable(const struct ddl *d, uint32_t oid)
{
    const struct cat_object *table = catalog_find(d->view->catalog, oid);
    bool is_lockable = table && table->relation && table->relation->kind == 'r' &&
                       table->relation->schema && oid >= CATALOG_OID_FIRST &&
                       oid < DDL_OID_OWN_FIRST && table == catalog_view_object(d->view, oid) &&
                       !(object_modes_held(d->s->txn.locks, oid) >> KV_ACCESS_EXCLUSIVE);
    return is_lockable ? table : NULL;
}

static int own_tables(struct ddl *d, const struct cat_object *const *tables, uint32_t count,
                      struct arena *arena, struct err *err)
{
    bool *is_current = arena_array(arena, bool, count);
    if (session_view_refresh(d->task, d->s, err) ||
        catalog_store_lock_batch(d->task, d->s->node->kv, d->txn, tables, count, arena, is_current,
                                 err))
        return err->code;
    for (uint32_t i = 0; i < count; i++)
        if (is_current[i] && tables[i] == catalog_view_object(d->view, tables[i]->oid))
            ddl_remember_own(d, tables[i]->oid);
    return 0;
}

int ddl_batch_lock(struct ddl *d, const uint32_t *oids, uint32_t count, uint32_t *locked_count,
                   struct err *err)
{
    struct arena arena;
    uint32_t found_count = 0;
    count = OPTIMIZATION(switch_locks_together) ? limit_batch(count) : 0;
    arena_init(&arena, &d->s->account);
    const struct cat_object **tables = arena_array(&arena, const struct cat_object *, count + 1);
    const struct kv_schema **schemas = arena_array(&arena, const struct kv_schema *, count + 1);
    for (; found_count < count && (tables[found_count] = find_lockable(d, oids[found_count]));
         found_count++)
        schemas[found_count] = cat_object_ref(tables[found_count])->relation->schema;
    count = found_count > 1 ? found_count : 0;
    int rc = count ? object_lock_free_tables(d->task, d->s, oids, schemas, &count, err) : 0;
    if (!rc && count)
        rc = own_tables(d, tables, count, &arena, err);
    if (!rc)
        *locked_count = count;
    for (uint32_t i = 0; i < found_count; i++)
        cat_object_unref(tables[i]);
    arena_done(&arena);
    return rc;
}

int ddl_batch_write(struct ddl *d, const struct cat_object *old, const struct cat_object *new,
                    struct err *err)
{
    if (!old || !new || !d->deferral || !d->deferral->unwritten)
        return catalog_store_write(d->task, d->txn, old, new, err);
    ddl_oids_add(d->deferral->unwritten, new->oid, d->arena);
    return catalog_store_write_names(d->task, d->txn, old, new, err);
}

int ddl_batch_flush(struct ddl *d, const struct ddl_oids *unwritten, struct err *err)
{
    const struct cat_object **objects =
        arena_array(d->arena, const struct cat_object *, unwritten->count + 1);
    uint32_t count = 0;
    for (uint32_t i = 0; i < unwritten->count; i++) {
        objects[count] = catalog_view_object(d->view, unwritten->items[i]);
        count += objects[count] != NULL; /* The statement may have dropped it afterward. */
    }
    for (uint32_t at = 0; at < count; at += limit_batch(count - at))
        if (catalog_store_write_batch(d->task, d->txn, objects + at, limit_batch(count - at),
                                      d->arena, err))
            return err->code;
    return 0;
}
