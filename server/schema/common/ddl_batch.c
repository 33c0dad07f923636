/* ddl_batch.c: locks and changes many objects with few requests. See ddl_batch.h. */
#include "server/schema/common/ddl_batch.h"

#include "base/config/optimization.h"
#include "planner/catalog/catalog_temp.h"
#include "planner/catalog/deparse/inherit.h"
#include "planner/catalog/extension_member.h"
#include "planner/catalog/relkind.h"
#include "server/catalog/session_catalog.h"
#include "server/schema/common/ddl_access.h"

enum { BATCH_MIN = 2 };

static uint32_t limit_batch(uint32_t count)
{
    count = count < BATCH_ROWS ? count : BATCH_ROWS;
    return count < OPTIMIZATION(switch_batch_tables) ? count
                                                     : (uint32_t)OPTIMIZATION(switch_batch_tables);
}

/* Returns the committed version of an object that other sessions can see, or NULL. */
static const struct cat_object *find_shared(const struct ddl *d, uint32_t oid)
{
    return oid < CATALOG_OID_FIRST || session_catalog_find(d->s, oid)
               ? NULL
               : catalog_find(d->view->catalog, oid);
}

/* ---- catalog rows ---- */

/* Locks the catalog rows together, unless one of them has changed. No lock is kept in that case,
 * because the changed table may have new storage whose holder needs the row (ddl_lock_object). */
static int try_own(struct ddl *d, const uint32_t *oids, uint32_t count, struct err *err)
{
    struct arena arena;
    struct intmap seen;
    arena_init(&arena, &d->s->account);
    intmap_init(&seen);
    const struct cat_object **objects = arena_array(&arena, const struct cat_object *, count + 1);
    uint32_t found_count = 0;
    for (uint32_t i = 0; i < count; i++) {
        const struct cat_object *obj = find_shared(d, oids[i]);
        if (!obj || intmap_get(&seen, oids[i]) || ddl_is_own(d, oids[i]) ||
            ddl_find_seen(d, obj->db_oid, oids[i]) != obj)
            continue;
        intmap_put(&seen, oids[i], &seen);
        objects[found_count++] = obj; /* The statement keeps every catalog that it has seen. */
    }
    intmap_done(&seen);
    int rc = 0;
    if (found_count >= BATCH_MIN) {
        uint32_t seq = kv_savepoint(d->txn);
        bool are_current = false;
        rc = catalog_store_lock_batch(d->task, d->s->node->kv, d->txn, objects, found_count, &arena,
                                      &are_current, err);
        for (uint32_t i = 0; !rc && are_current && i < found_count; i++)
            ddl_remember_own(d, objects[i]->oid);
        if (!rc && !are_current)
            rc = kv_rollback_to(d->task, d->txn, seq, err);
        if (!rc && !are_current)
            kv_unlock_since(d->task, d->txn, seq);
    }
    arena_done(&arena);
    return rc;
}

int ddl_batch_own(struct ddl *d, const uint32_t *oids, uint32_t count, struct err *err)
{
    for (uint32_t i = 0; i < count;) {
        uint32_t end = i + limit_batch(count - i);
        if (OPTIMIZATION(switch_locks_together) && try_own(d, oids + i, end - i, err))
            return err->code;
        for (; i < end; i++)
            if (ddl_own(d, oids[i], err))
                return err->code;
    }
    return 0;
}

/* ---- locks ---- */

/* The objects of one attempt, in the order of the caller's list. */
struct lock_batch {
    uint32_t *oids;
    const struct kv_schema **tables; /* An entry is NULL for an object without rows. */
    uint32_t *positions; /* These are the places in that list, and last the end of the batch. */
    uint32_t count;
    enum kv_table_lock mode;
};

static void collect_batch(struct ddl *d, const uint32_t *oids, uint32_t count,
                          enum kv_table_lock mode, struct lock_batch *batch)
{
    struct intmap seen;
    intmap_init(&seen);
    uint32_t at = 0;
    for (; at < count; at++) {
        const struct cat_object *obj = find_shared(d, oids[at]);
        enum kv_table_lock own = obj ? ddl_deferral_lock_mode(d, oids[at], mode) : KV_ACCESS_SHARE;
        if (own <= KV_ROW_EXCLUSIVE || intmap_get(&seen, oids[at]) ||
            object_modes_cover(object_modes_held(d->s->txn.locks, oids[at]), (uint8_t)own))
            continue;
        const struct kv_schema *table = ddl_rows_of(obj);
        if ((!table && own == KV_SHARE_UPDATE_EXCLUSIVE) || object_is_reserved(d->s, oids[at]))
            break;
        intmap_put(&seen, oids[at], &seen);
        batch->mode = own; /* A deferral gives all strong locks of the list the same mode. */
        batch->oids[batch->count] = oids[at];
        batch->tables[batch->count] = table;
        batch->positions[batch->count++] = at;
    }
    batch->positions[batch->count] = at;
    intmap_done(&seen);
}

/* Locks the catalog rows of the objects that still have the storage that was locked. */
static int own_locked(struct ddl *d, struct lock_batch *batch, struct err *err)
{
    uint32_t count = 0;
    for (uint32_t i = 0; i < batch->count; i++) {
        const struct cat_object *now = find_shared(d, batch->oids[i]);
        const struct kv_schema *table = now ? ddl_rows_of(now) : NULL;
        if (!batch->tables[i] || (table && table->id == batch->tables[i]->id))
            batch->oids[count++] = batch->oids[i];
    }
    return try_own(d, batch->oids, count, err);
}

int ddl_batch_try_lock(struct ddl *d, const uint32_t *oids, uint32_t count, enum kv_table_lock mode,
                       uint32_t *covered_count, struct err *err)
{
    struct arena arena;
    count = OPTIMIZATION(switch_locks_together) ? limit_batch(count) : 0;
    arena_init(&arena, &d->s->account);
    struct lock_batch batch = {.oids = arena_array(&arena, uint32_t, count + 1),
                               .tables = arena_array(&arena, const struct kv_schema *, count + 1),
                               .positions = arena_array(&arena, uint32_t, count + 1)};
    collect_batch(d, oids, count, mode, &batch);
    int rc = 0;
    if (batch.count >= BATCH_MIN) {
        rc = object_lock_unused(d->task, d->s, batch.oids, batch.tables, (uint8_t)batch.mode,
                                &batch.count, err);
        if (!rc)
            rc = session_view_refresh(d->task, d->s, err);
        if (!rc && !d->changes_nothing)
            rc = own_locked(d, &batch, err);
    }
    if (!rc) /* A single object is left to the caller. */
        *covered_count = batch.positions[batch.count];
    arena_done(&arena);
    return rc;
}

/* Locks the leading unused objects and then waits for the next one. Sets *count to the number that
 * it has locked, and *size to the size of the next batch. An attempt marks all its objects, even
 * those after one that is in use. The batches therefore shrink while objects are in use, which
 * keeps the number of marks linear. */
static int lock_until_wait(struct ddl *d, const uint32_t *oids, enum kv_table_lock mode,
                           uint32_t *count, uint32_t *size, struct err *err)
{
    uint32_t covered_count = 0;
    if (task_check(d->task, err) ||
        (mode > KV_ROW_EXCLUSIVE && ddl_batch_try_lock(d, oids, *count, mode, &covered_count, err)))
        return err->code;
    *size = BATCH_MIN + 2 * covered_count;
    *count = covered_count + (covered_count < *count);
    for (uint32_t i = 0; i < *count; i++) {
        task_tick(d->task, 1 + object_lock_count(d->s) / 32);
        if (ddl_lock_object(d, oids[i], mode, err))
            return err->code;
    }
    return 0;
}

int ddl_batch_lock(struct ddl *d, const uint32_t *oids, uint32_t count, enum kv_table_lock mode,
                   struct err *err)
{
    for (uint32_t i = 0, size = BATCH_ROWS; i < count;) {
        uint32_t step_count = limit_batch(count - i < size ? count - i : size);
        if (lock_until_wait(d, oids + i, mode, &step_count, &size, err))
            return err->code;
        i += step_count;
    }
    return 0;
}

int ddl_batch_lock_objects(struct ddl *d, const struct cat_object *const *objects, uint32_t count,
                           enum kv_table_lock mode, struct err *err)
{
    uint32_t *oids = arena_array(d->arena, uint32_t, count + 1);
    for (uint32_t i = 0; i < count; i++)
        oids[i] = objects[i]->oid;
    return ddl_batch_lock(d, oids, count, mode, err);
}

int ddl_batch_lock_descendants(struct ddl *d, uint32_t oid, enum kv_table_lock mode,
                               struct err *err)
{
    const struct cat_object *table = catalog_view_object(d->view, oid), **family;
    if (!table)
        return 0;
    uint32_t count = inherit_family(d->view, table, d->arena, &family);
    return ddl_batch_lock_objects(d, family + 1, count - 1, mode, err);
}

/* Returns the ordinary table that `name` denotes if the user has the privileges `needs`, or else
 * NULL. It may be locked ahead of ddl_find_for, which reports the errors. */
static const struct cat_object *find_table(struct ddl *d, const struct ast_range_var *name,
                                           uint32_t needs)
{
    const struct cat_object *obj = catalog_view_relation(d->view, name->schema, name->name);
    if (!obj || name->catalog || obj->relation->system || obj->namespace_oid == OID_PG_CATALOG ||
        cat_relkind(obj->relation) != 'r' || temp_is_others(d->view, obj->namespace_oid))
        return NULL;
    if (extension_of_member(d->view, obj->oid)) /* ddl_need can demand more for such a table. */
        return NULL;
    bool is_allowed = d->s->who.is_superuser || needs == DDL_NEEDS_NOTHING ||
                      (needs == DDL_NEEDS_OWNER
                           ? role_acts_as(d->view, d->s->role_oid, obj->owner)
                           : acl_allows(d->view, d->s->role_oid, ACL_OF_TABLE, obj->oid, needs));
    return is_allowed ? obj : NULL;
}

/* Each batch resolves its names again, because tables may have been renamed during a wait. */
int ddl_batch_lock_named(struct ddl *d, const struct ast_list *names, enum kv_table_lock mode,
                         ddl_needs_fn *needs_of, struct ddl_oids *locked, struct err *err)
{
    uint32_t count = ast_count(names) < BATCH_MIN ? 0 : ast_count(names);
    *locked = (struct ddl_oids){.items = arena_array(d->arena, uint32_t, count + 1)};
    for (uint32_t size = BATCH_ROWS;;) {
        uint32_t first = locked->count, step_count = 0;
        for (; step_count < limit_batch(size) && first + step_count < count; step_count++) {
            const struct ast_range_var *name = ast_to(range_var, names->items[first + step_count]);
            const struct cat_object *table = find_table(d, name, needs_of(d, name));
            if (!table)
                break;
            locked->items[first + step_count] = table->oid;
        }
        if (!step_count)
            return 0;
        if (lock_until_wait(d, locked->items + first, mode, &step_count, &size, err))
            return err->code;
        locked->count += step_count;
    }
}

static uint32_t need_ownership(const struct ddl *d, const struct ast_range_var *name)
{
    return DDL_NEEDS_OWNER;
}

int ddl_batch_lock_foreign_key(struct ddl *d, const struct ast_alter_table_stmt *stmt,
                               struct err *err)
{
    const struct ast_alter_table_cmd *cmd =
        ast_count(stmt->cmds) == 1 ? ast_to(alter_table_cmd, stmt->cmds->items[0]) : NULL;
    const struct ast_constraint *constraint =
        cmd && cmd->kind == AST_AT_ADD_CONSTRAINT ? ast_to(constraint, cmd->def) : NULL;
    if (stmt->kind != AST_OBJ_TABLE || !constraint || constraint->kind != AST_CONSTR_FOREIGN)
        return 0;
    struct ast_list *names = ast_list_add(d->arena, NULL, stmt->relation);
    return ddl_batch_lock_named(d, ast_list_add(d->arena, names, constraint->pk_table),
                                KV_SHARE_ROW_EXCLUSIVE, need_ownership, &(struct ddl_oids){0}, err);
}

/* ---- changes ---- */

int ddl_batch_end_changes(struct ddl *d, enum kv_buffering outer, int rc, struct err *err)
{
    /* An outer section may load rows, so it must not inherit buffered creations. */
    bool goes_on = kv_buffer_changes(d->txn, outer) == outer;
    return rc || goes_on ? rc : kv_send_changes(d->task, d->txn, err);
}
