/* ddl_run.c: dispatches DDL statements to the functions that parser/statement.def names, and
 * implements LOCK TABLE. */
#include <string.h>

#include "parser/statement_kind.h"
#include "server/schema/catalog_write/catalog_write.h"
#include "server/schema/common/ddl_access.h"
#include "server/schema/common/ddl_batch.h"
#include "server/schema/common/ddl_int.h"
#include "server/schema/common/ddl_memory.h"
#include "server/schema/common/ddl_temp.h"
#include "server/schema/ddl_rewrite.h"
#include "server/schema/event/event_collect.h"
#include "server/schema/index_refresh.h"
#include "server/schema/index_stamp.h"
#include "server/schema/partition/ddl_partition.h"
#include "server/schema/privilege/ddl_large_object.h"
#include "server/schema/table/ddl_matview.h"
#include "server/schema/type/ddl_type.h"
#include "server/session/session_admission.h"
#include "types/stored/stored_text.h"

static int dispatch(struct ddl *d, const struct ast_node *stmt, struct err *err)
{
    switch (ast_tag_of(stmt)) {
#define DDL(node, tag, traits, function)                                                           \
    case AST_##node:                                                                               \
        return function(d, ast_to(node, stmt), err);
#include "parser/statement.def"
    default:
        if (statement_catalog_target(stmt))
            return catalog_write_run(d, stmt, ddl_run_command, err);
        if (bug_if(!ast_is(select_stmt, stmt), err))
            return err->code;
        return ddl_create_table_as(d, stmt, ast_to(select_stmt, stmt)->into, false, err);
    }
}

int ddl_run_command(struct ddl *d, const struct ast_node *stmt, struct err *err)
{
    return ddl_partition_run(d, dispatch, stmt, err);
}

static int run_schema_element(struct ddl *d, const struct ast_node *stmt, struct err *err)
{
    event_collect_begin_element(d);
    int rc = ddl_run_command(d, stmt, err);
    return rc ? rc : event_collect_commands(d, stmt, err);
}

int ddl_create_schema_with_elements(struct ddl *d, const struct ast_create_schema_stmt *stmt,
                                    struct err *err)
{
    return ddl_create_schema(d, stmt, run_schema_element, err);
}

int ddl_create_from_query(struct ddl *d, const struct ast_create_table_as *stmt, struct err *err)
{
    if (stmt->kind == AST_OBJ_MATVIEW)
        return ddl_create_matview(d, stmt, err);
    return ddl_create_table_as(d, stmt->query, stmt->into, stmt->if_not_exists, err);
}

int ddl_alter_relation(struct ddl *d, const struct ast_alter_table_stmt *stmt, struct err *err)
{
    return stmt->kind == AST_OBJ_TYPE ? ddl_alter_composite(d, stmt, err)
                                      : ddl_alter_table(d, stmt, err);
}

int ddl_refuse_unsupported(struct ddl *d, const struct ast_unsupported_stmt *stmt, struct err *err)
{
    return session_unsupported(err, stmt->name);
}

int ddl_run(struct task *task, struct session *s, const struct ast_node *stmt, const char *text,
            struct command_result *result, struct err *err)
{
    if (s->view_state.keeps_seen)
        return session_unsupported(
            err, "changing the catalog in a function that is called by another catalog change");
    struct arena arena;
    arena_init(&arena, &s->account);
    struct ddl d = {.task = task,
                    .s = s,
                    .arena = &arena,
                    .text = text,
                    .changes_nothing = ast_is(lock_stmt, stmt),
                    .result = result};
    (void)statement_tag(stmt, result->tag);
    s->share->is_spared = strncmp(result->tag, "DROP", 4) == 0;
    int rc = ddl_begin(&d, err);
    if (!rc)
        rc = ddl_access_begin(&d, stmt, err);
    if (!rc && !s->is_background)
        rc = ddl_memory_check(result->tag, err);
    if (!rc)
        rc = index_stamp_prepare_refresh(&d, stmt, err);
    /* Binding modifies names in the syntax tree. Run the command on a copy, so that the statement
     * can be executed again. */
    if (!rc && ddl_rewrite_handles(stmt))
        rc = ddl_rewrite_run(&d, stmt, err);
    else if (!rc)
        rc = ddl_large_handles(stmt) ? ddl_large_run(&d, stmt, err)
                                     : ddl_partition_run(&d, dispatch, ast_copy(&arena, stmt), err);
    if (!rc)
        rc = ddl_large_follow(&d, stmt, err);
    if (!rc)
        rc = ddl_reshape(&d, err);
    if (!rc)
        rc = event_collect_commands(&d, stmt, err);
    if (!rc)
        rc = event_collect_drops(&d, stmt, err);
    if (!rc && d.redefined_oid)
        rc = index_refresh_run(&d, err);
    if (rc)
        catalog_type_name_error(d.view, err);
    ddl_access_end(&d, stmt, rc, err);
    ddl_done(&d);
    return rc;
}

/* For LOCK TABLE in a weak mode (up to ROW EXCLUSIVE), asks the table's Raft leaders once whether
 * another transaction holds a conflicting lock on `obj`. Afterwards no other transaction can alter
 * the table until this one ends, and later statements do not wait for table locks.
 *
 * If a conflicting lock is held, the transaction releases all but its first `n_locks` object locks
 * so that it blocks no other transaction, waits, and restarts the statement (transactions.md, S11).
 */
static int check_replicated_lock(struct ddl *d, const struct cat_object *obj, uint8_t mode,
                                 uint32_t n_locks, struct err *err)
{
    const struct kv_schema *schema = obj->relation->schema;
    if (mode > KV_ROW_EXCLUSIVE || !schema)
        return 0;
    int rc = kv_table_lock_acquire(d->task, d->txn, schema, mode, KV_NOWAIT, err);
    if (rc != ERR_LOCK_NOT_AVAILABLE || d->nowait)
        return rc;
    object_unlock_to(d->task, d->s, n_locks);
    object_awaits(d->s, obj->oid, mode);
    rc = kv_table_lock_acquire(d->task, d->txn, schema, mode, KV_WAIT, err);
    object_awaits(d->s, 0, 0);
    return rc ? rc : ddl_again(d, obj->name, err);
}

/* If `view` is a view, adds the lockable relations that it reads to the `n` OIDs in *oids, without
 * duplicates. Returns the new number of OIDs. */
static uint32_t add_read(struct ddl *d, const struct cat_object *view, uint32_t **oids, uint32_t n)
{
    const struct cat_relation *r = view->relation;
    uint32_t *all = arena_array(d->arena, uint32_t, n + r->n_depends + 1);
    memcpy(all, *oids, n * sizeof *all);
    for (uint32_t i = 0; i < r->n_depends && r->kind == 'v'; i++) {
        const struct cat_object *obj = catalog_view_object(d->view, r->depends[i]);
        bool known = !obj || !obj->relation || obj->relation->system ||
                     obj->relation->kind == 'S' ||
                     !stored_text_has(r->view_query, STORED_OBJECT, obj->oid, 0);
        for (uint32_t k = 0; k < n && !known; k++)
            known = all[k] == obj->oid;
        if (!known)
            all[n++] = obj->oid;
    }
    *oids = all;
    return n;
}

/* Locks the relation `named`. For a view, also locks the relations that it reads, recursively. */
static int lock_all(struct ddl *d, const struct cat_object *named, uint8_t mode, uint32_t n_locks,
                    struct err *err)
{
    uint32_t *oids = &(uint32_t){named->oid}, n = 1;
    int rc = 0;
    for (uint32_t i = 0; i < n && !rc; i++) {
        rc = ddl_lock_object(d, oids[i], (enum kv_table_lock)mode, err);
        const struct cat_object *obj = rc ? NULL : catalog_view_object(d->view, oids[i]);
        if (!obj)
            continue;
        rc = check_replicated_lock(d, obj, mode, n_locks, err);
        if (!rc)
            rc = ddl_need_locks_below(d, obj, err);
        n = add_read(d, obj, &oids, n);
    }
    return rc;
}

/* Locks the leading tables of the statement together, and returns their OIDs in *locked. For a weak
 * mode, it makes one check_replicated_lock for all of them, and locks none if that would wait. */
static int lock_together(struct ddl *d, const struct ast_lock_stmt *stmt, struct ddl_oids *locked,
                         struct err *err)
{
    uint32_t n_locks = object_lock_count(d->s), count = 0;
    int rc = ddl_batch_lock_named(d, stmt->relations, (enum kv_table_lock)stmt->mode, ddl_needs_of,
                                  locked, err);
    if (rc || stmt->mode > KV_ROW_EXCLUSIVE)
        return rc;
    const struct kv_schema **tables =
        arena_array(d->arena, const struct kv_schema *, locked->count + 1);
    for (uint32_t i = 0; i < locked->count; i++) {
        const struct cat_object *obj = catalog_view_object(d->view, locked->items[i]);
        if (obj && obj->relation->schema)
            tables[count++] = obj->relation->schema;
    }
    rc = count ? kv_table_locks_acquire(d->task, d->txn, tables, count, (uint8_t)stmt->mode,
                                        KV_NOWAIT, err)
               : 0;
    if (rc != ERR_LOCK_NOT_AVAILABLE)
        return rc;
    err_clear(err);
    object_unlock_to(d->task, d->s, n_locks);
    locked->count = 0;
    return 0;
}

int ddl_lock_table(struct ddl *d, const struct ast_lock_stmt *stmt, struct err *err)
{
    if (d->s->txn.block == TXN_NONE && !d->s->routine_depth)
        return err_set(err, ERR_NO_ACTIVE_SQL_TRANSACTION,
                       "LOCK TABLE can only be used in transaction blocks");
    d->nowait = stmt->nowait;
    struct ddl_oids locked;
    if (lock_together(d, stmt, &locked, err))
        return err->code;
    for (uint32_t i = 0; i < ast_count(stmt->relations); i++) {
        const struct cat_object *obj;
        uint32_t n_locks = object_lock_count(d->s);
        const struct ast_range_var *rv = ast_to(range_var, stmt->relations->items[i]);
        const char *kinds = rv->node.end ? "rv" : "rvf"; /* A child can be a foreign table. */
        int rc = ddl_find_for(d, rv, kinds, (enum kv_table_lock)stmt->mode, false,
                              ddl_needs_of(d, rv), &obj, err);
        if (rc)
            return rc;
        ddl_note_changed(d, obj->oid);
        bool is_locked = i < locked.count && locked.items[i] == obj->oid;
        if (!is_locked && lock_all(d, obj, (uint8_t)stmt->mode, n_locks, err))
            return err->code;
    }
    return 0;
}
