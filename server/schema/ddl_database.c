/* ddl_database.c: CREATE DATABASE and DROP DATABASE. */
#include <string.h>

#include "planner/catalog/database.h"
#include "server/schema/common/ddl_access.h"
#include "server/schema/common/ddl_batch.h"
#include "server/schema/common/ddl_class.h"
#include "server/schema/common/ddl_temp.h"
#include "server/schema/ddl_database_locale.h"
#include "server/schema/ddl_database_option.h"
#include "server/schema/ddl_template.h"
#include "server/sequence/sequence.h"
#include "server/session/activity.h"
#include "server/session/prepared_txn.h"

static int create_public(struct ddl *d, uint32_t db_oid, struct err *err)
{
    uint32_t oid;
    int rc = ddl_oid(d, &oid, err);
    if (rc)
        return rc;
    struct cat_object *ns = cat_object_create(CLASS_NAMESPACE, oid, db_oid, "public");
    ns->owner = OID_ROLE_CAIRN;
    acl_init_public(ns);
    ns->comment = arena_strdup(ns->arena, "standard public schema");
    return ddl_put(d, NULL, ns, err);
}

int ddl_create_database(struct ddl *d, const struct ast_create_database_stmt *stmt, struct err *err)
{
    uint32_t oid;
    int rc = session_forbid_block(d->s, "CREATE DATABASE", err);
    if (rc)
        return rc;
    if (catalog_view_named(d->view, CLASS_DATABASE, 0, stmt->name))
        return err_set(err, ERR_DUPLICATE_DATABASE, "database \"%s\" already exists", stmt->name);
    rc = ddl_oid(d, &oid, err);
    if (rc)
        return rc;
    struct cat_object *obj = cat_object_create(CLASS_DATABASE, oid, 0, stmt->name);
    obj->owner = d->s->role_oid;
    struct unused_options unused = {0};
    const struct cat_object *template = NULL;
    if (ddl_database_apply_options(d, obj, stmt->options, &unused, err) ||
        ddl_find_template(d, stmt->options, &template, err) ||
        ddl_database_choose_tablespace(d, obj, template, stmt->options, err) ||
        ddl_database_locale_apply(d, obj, template, stmt->options, err)) {
        cat_object_unref(obj);
        return err->code;
    }
    uint32_t template_oid = template ? template->oid : 0;
    rc = ddl_put(d, NULL, obj, err);
    if (!rc)
        rc = template_oid ? ddl_copy_database(d, template_oid, oid, err)
                          : create_public(d, oid, err);
    if (!rc)
        unused_options_warn(&unused, d->s);
    return rc;
}

/* Locks the tables of the database `db_oid`, and the catalog rows of all its objects. */
static int lock_contents(struct ddl *d, uint32_t db_oid, struct err *err)
{
    struct catalog_view inside = *d->view;
    struct buf schemas = {0}, oids = {0};
    const struct cat_object *obj;
    uint32_t n = 0;
    inside.db_oid = db_oid;
    for (uint64_t at = 0; (obj = catalog_view_next(&inside, 0, &at));) {
        if (obj->db_oid != db_oid)
            continue;
        buf_put(&oids, &obj->oid, sizeof obj->oid);
        if (!ddl_rows_of(obj))
            continue;
        buf_put(&schemas, &obj->relation->schema, sizeof(struct kv_schema *));
        n++;
    }
    int rc = kv_table_locks_acquire(d->task, d->txn, (const struct kv_schema *const *)schemas.data,
                                    n, KV_ACCESS_EXCLUSIVE, KV_WAIT, err);
    if (!rc)
        rc = ddl_batch_own(d, (const uint32_t *)oids.data, (uint32_t)(oids.len / sizeof obj->oid),
                           err);
    buf_done(&schemas);
    buf_done(&oids);
    return rc;
}

/* Drops all objects of the database `db_oid`, using a catalog view from inside that database. */
static int drop_contents(struct ddl *d, uint32_t db_oid, struct err *err)
{
    uint64_t at = 0;
    for (;;) {
        /* Copy the catalog view in every iteration, because each drop changes it. */
        struct catalog_view inside = *d->view;
        inside.db_oid = db_oid;
        const struct cat_object *obj = catalog_view_next(&inside, 0, &at);
        if (!obj)
            return 0;
        if (obj->db_oid != db_oid)
            continue;
        char kind = obj->relation ? obj->relation->kind : 0;
        int rc = kind == 'r'   ? ddl_drop_storages(d, obj, err)
                 : kind == 'S' ? sequence_remove(d->task, d->s, obj, err)
                               : 0;
        if (!rc)
            rc = ddl_put(d, obj, NULL, err);
        if (rc)
            return rc;
    }
}

/* Waits until no other session uses `database`, or fails with object_in_use (55006). As in
 * PostgreSQL, sessions get five seconds to exit, and `force` terminates them. Internal sessions,
 * which have no client, are always canceled. */
static int wait_unused(struct ddl *d, const struct cat_object *database, bool force,
                       struct err *err)
{
    uint32_t used = 1;
    for (int tries = 0; used && tries < 50; tries++) {
        struct session_info *infos;
        uint32_t n;
        int rc = tries ? task_sleep(d->task, UINT64_C(100000000), err) : 0;
        if (!rc)
            rc = activity_list(d->task, d->s->node, true, d->arena, &infos, &n, err);
        if (rc)
            return rc;
        used = 0;
        for (uint32_t i = 0; i < n; i++) {
            if (infos[i].db_oid != database->oid)
                continue;
            used++;
            if (force || !*infos[i].client_address)
                activity_cancel(d->task, d->s->node,
                                &(struct activity_end){.pid = infos[i].pid, .terminate = force});
        }
    }
    if (!used)
        return 0;
    err_set(err, ERR_OBJECT_IN_USE, "database \"%s\" is being accessed by other users",
            database->name);
    return used == 1 ? err_detail(err, "There is 1 other session using the database.")
                     : err_detail(err, "There are %u other sessions using the database.", used);
}

static int check_no_subscription(struct ddl *d, const struct cat_object *database, struct err *err)
{
    const struct cat_object *obj;
    uint32_t count = 0;
    for (uint64_t at = 0; (obj = catalog_next_of(d->view->catalog, CLASS_SUBSCRIPTION, &at));)
        count += obj->db_oid == database->oid;
    if (!count)
        return 0;
    err_set(err, ERR_OBJECT_IN_USE,
            "database \"%s\" is being used by logical replication subscription", database->name);
    return count == 1 ? err_detail(err, "There is 1 subscription.")
                      : err_detail(err, "There are %u subscriptions.", count);
}

/* A prepared transaction can hold its locks for ever, and only its coordinator may end it. */
static int check_none_prepared(struct ddl *d, const struct cat_object *database, struct err *err)
{
    struct prepared_txn_info *all = NULL;
    uint32_t total = 0;
    if (prepared_txn_list(d->task, d->s, d->arena, &all, &total, err))
        return err->code;

    uint32_t count = 0;
    for (uint32_t i = 0; i < total; i++)
        count += all[i].db_oid == database->oid;
    if (!count)
        return 0;

    err_set(err, ERR_OBJECT_IN_USE, "database \"%s\" is being used by prepared transactions",
            database->name);
    if (count == 1)
        err_detail(err, "There is 1 prepared transaction using the database.");
    else
        err_detail(err, "There are %u prepared transactions using the database.", count);
    return err_hint(err, "Commit or roll back the database's transactions in pg_prepared_xacts.");
}

int ddl_drop_database(struct ddl *d, const struct ast_drop_database_stmt *stmt, struct err *err)
{
    int rc = session_forbid_block(d->s, "DROP DATABASE", err);
    if (rc)
        return rc;
    const struct cat_object *obj = catalog_view_named(d->view, CLASS_DATABASE, 0, stmt->name);
    if (!obj && stmt->missing_ok) {
        session_notice(d->s, "NOTICE", ERR_OK, "database \"%s\" does not exist, skipping",
                       stmt->name);
        return 0;
    }
    if (!obj)
        return err_set(err, ERR_INVALID_CATALOG_NAME, "database \"%s\" does not exist", stmt->name);
    if (ddl_need(d, obj, DDL_NEEDS_OWNER, err))
        return err->code;
    if (obj->oid == d->s->db_oid)
        return err_set(err, ERR_OBJECT_IN_USE, "cannot drop the currently open database");
    if (database_attributes_get(obj).is_template)
        return err_set(err, ERR_WRONG_OBJECT_TYPE, "cannot drop a template database");
    if (check_no_subscription(d, obj, err))
        return err->code;

    /* FORCE terminates no session in vain, but a session can still prepare until it has ended. */
    bool force = ast_count(stmt->options) > 0;
    if (force && check_none_prepared(d, obj, err))
        return err->code;
    if (wait_unused(d, obj, force, err) || check_none_prepared(d, obj, err) ||
        lock_contents(d, obj->oid, err))
        return err->code;

    enum kv_buffering outer = kv_buffer_changes(d->txn, KV_BUFFERS_CHANGES);
    rc = ddl_batch_end_changes(d, outer, drop_contents(d, obj->oid, err), err);
    return rc ? rc : ddl_put(d, obj, NULL, err);
}
