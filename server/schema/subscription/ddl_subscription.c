/* ddl_subscription.c: CREATE, ALTER and DROP SUBSCRIPTION. Each ends the worker's epoch. */
#include <inttypes.h>
#include <stdio.h>

#include "planner/catalog/relkind.h"
#include "server/schema/common/ddl_class.h"
#include "server/schema/subscription/subscription_option.h"
#include "server/session/option.h"
#include "server/session/session_role.h"
#include "server/subscription/publisher.h"
#include "storage/kv_cluster_version.h"
#include "storage/tablet/store.h"

/* The node connects to other hosts and reads files, so no grant is enough. */
static int need_superuser(struct ddl *d, const char *verb, struct err *err)
{
    if (d->s->who.is_superuser)
        return 0;
    return err_set(err, ERR_INSUFFICIENT_PRIVILEGE, "must be superuser to %s subscriptions", verb);
}

static int lock_state(struct ddl *d, uint32_t oid, struct subscription_draft *draft,
                      struct err *err)
{
    struct kv_read read;
    *draft = (struct subscription_draft){d, {d->task, d->s->node, d->txn}};
    if (job_store_prepare(d->task, d->s->node, err) ||
        kv_stmt_begin(d->task, d->txn, NULL, 0, NULL, &read, err) ||
        subscription_store_get(&draft->txn, oid, SUBSCRIPTION_CONTROL, KV_LOCK_UPDATE,
                               &draft->control, err))
        return err->code;
    return subscription_store_get(&draft->txn, oid, SUBSCRIPTION_PROGRESS, KV_LOCK_UPDATE,
                                  &draft->progress, err);
}

/* Stores the draft unless `rc` is an error, and releases its object. */
static int store_unless(int rc, struct subscription_draft *draft, const struct cat_object *old,
                        struct err *err)
{
    struct cat_object *obj = draft->obj;
    draft->control.epoch++;
    draft->control.revision = subscription_get_revision(obj) + 1;
    cat_set_attribute(obj, "revision",
                      arena_printf(draft->d->arena, "%" PRIu64, draft->control.revision));
    rc = rc ? rc
            : subscription_store_put(&draft->txn, obj->oid, SUBSCRIPTION_CONTROL, &draft->control,
                                     err);
    rc = rc ? rc
            : subscription_store_put(&draft->txn, obj->oid, SUBSCRIPTION_PROGRESS, &draft->progress,
                                     err);
    return ddl_put_unless(rc, draft->d, old, obj, err);
}

/* ---- publications and tables ---- */

static int edit_name(struct subscription_names *list, const struct ast_subscription_stmt *stmt,
                     const char *name, struct err *err)
{
    bool is_dropped = stmt->action == AST_REPLICATION_DROP;
    uint32_t at = 0;
    while (at < list->count && strcmp(list->names[at], name) != 0)
        at++;
    if (is_dropped != (at < list->count))
        return err_set(err, is_dropped ? ERR_INVALID_OBJECT_DEFINITION : ERR_DUPLICATE_OBJECT,
                       "publication \"%s\" is %s in subscription \"%s\"", name,
                       is_dropped ? "not" : "already", stmt->name);
    if (at == SUBSCRIPTION_PUBLICATIONS_MAX)
        return err_set(err, ERR_PROGRAM_LIMIT_EXCEEDED,
                       "a subscription can have at most %u publications", at);
    if (is_dropped)
        memmove(list->names + at, list->names + at + 1, (--list->count - at) * sizeof *list->names);
    else
        list->names[list->count++] = name;
    return 0;
}

static int edit_publications(struct subscription_draft *draft,
                             const struct ast_subscription_stmt *stmt, struct err *err)
{
    struct subscription_names list = subscription_get_publications(draft->obj, draft->d->arena);
    if (stmt->action == AST_REPLICATION_SET)
        list.count = 0;
    for (uint32_t i = 0; i < ast_count(stmt->publications); i++) {
        const char *name = ast_string_at(stmt->publications, i);
        task_tick(draft->d->task, i);
        for (uint32_t k = 0; k < i; k++)
            if (strcmp(ast_string_at(stmt->publications, k), name) == 0)
                return err_set(err, ERR_DUPLICATE_OBJECT,
                               "publication name \"%s\" used more than once", name);
        if (edit_name(&list, stmt, name, err))
            return err->code;
    }
    subscription_set_publications(draft->obj, list);
    return list.count ? 0
                      : err_set(err, ERR_INVALID_OBJECT_DEFINITION,
                                "cannot drop all the publications from a subscription");
}

static int find_table(struct ddl *d, const char *schema, const char *name, uint32_t *oid,
                      struct err *err)
{
    const struct cat_object *table = catalog_view_relation(d->view, schema, name);
    if (!catalog_view_namespace(d->view, schema))
        return err_set(err, ERR_INVALID_SCHEMA_NAME, "schema \"%s\" does not exist", schema);
    if (!table)
        return err_set(err, ERR_UNDEFINED_TABLE, "relation \"%s.%s\" does not exist", schema, name);
    if (cat_relkind(table->relation) != 'r' || table->relation->system ||
        table->namespace_oid == OID_PG_CATALOG)
        return err_set(err, ERR_WRONG_OBJECT_TYPE,
                       "cannot use relation \"%s.%s\" as logical replication target", schema, name);
    *oid = table->oid;
    return 0;
}

static int refresh_tables(struct subscription_draft *draft, struct publisher *p, bool is_copied,
                          struct err *err)
{
    struct pgclient_rows published = {0};
    struct intmap known = {0}, listed = {0};
    uint32_t oid = draft->obj->oid;
    int rc = publisher_check_publications(p, draft->d->s, err);
    rc = rc ? rc : publisher_list_tables(p, &published, err);
    rc = rc ? rc : subscription_store_get_tables(&draft->txn, oid, draft->d->arena, &known, err);
    for (uint32_t i = 0; !rc && i < published.count; i++, task_tick(p->task, 10)) {
        struct subscription_table table = {.state = is_copied ? SUBSCRIPTION_PENDING
                                                              : SUBSCRIPTION_READY};
        rc = find_table(draft->d, published.values[i][0], published.values[i][1], &table.oid, err);
        intmap_put(&listed, table.oid, draft);
        if (!rc && !intmap_get(&known, table.oid))
            rc = subscription_store_put_table(&draft->txn, oid, &table, err);
    }
    for (size_t i = 0; !rc && i < known.count; i++) {
        struct subscription_table gone = {(uint32_t)known.entries[i].key};
        if (!intmap_get(&listed, gone.oid))
            rc = subscription_store_put_table(&draft->txn, oid, &gone, err);
    }
    intmap_done(&known);
    intmap_done(&listed);
    return rc;
}

/* ---- restored subscriptions (subscriptions.md, U8) ---- */

/* Sets *lsn to the position from which the restored rows need the stream, or to 0 if unknown. */
static int find_restored_lsn(struct subscription_draft *draft, uint64_t *lsn, struct err *err)
{
    struct intmap tables = {0};
    uint64_t applied_lsn = draft->progress.lsn;
    int rc =
        subscription_store_get_tables(&draft->txn, draft->obj->oid, draft->d->arena, &tables, err);

    *lsn = tables.count ? UINT64_MAX : applied_lsn;
    for (size_t i = 0; !rc && i < tables.count; i++) {
        const struct subscription_table *table = tables.entries[i].value;
        bool follows_stream = table->state == SUBSCRIPTION_READY && table->lsn < applied_lsn;
        uint64_t needed_lsn = follows_stream ? applied_lsn : table->lsn;
        if (table->state != SUBSCRIPTION_PENDING && needed_lsn < *lsn)
            *lsn = needed_lsn;
    }
    intmap_done(&tables);
    return rc;
}

static int check_restored_slot(struct subscription_draft *draft, struct publisher *p,
                               struct err *err)
{
    uint64_t lsn = 0, slot_lsn = 0;
    if (find_restored_lsn(draft, &lsn, err))
        return err->code;
    if (!lsn) {
        err_set(err, ERR_OBJECT_NOT_IN_PREREQUISITE_STATE,
                "subscription \"%s\" was restored without a position", draft->obj->name);
        err_detail(err, "It could skip or repeat changes.");
        return err_hint(err,
                        "Empty the tables and refresh with copy_data = true, or set the position "
                        "with pg_replication_origin_advance().");
    }

    int rc = publisher_find_slot(p, draft->control.slot, &slot_lsn, err);
    if (rc || slot_lsn <= lsn)
        return rc;
    err_set(err, ERR_OBJECT_NOT_IN_PREREQUISITE_STATE,
            "replication slot \"%s\" no longer has the changes that subscription \"%s\" needs",
            draft->control.slot, draft->obj->name);
    err_detail(err, "The subscription is at " LSN_FORMAT ", and the slot is at " LSN_FORMAT ".",
               LSN_PARTS(lsn), LSN_PARTS(slot_lsn));
    return err_hint(err, "Empty the tables and refresh with copy_data = true, or skip the changes "
                         "with pg_replication_origin_advance().");
}

static int resume_restored(struct subscription_draft *draft, struct publisher *p,
                           const struct ast_list *options, struct err *err)
{
    cat_set_attribute(draft->obj, "restored", NULL);
    if (option_is_off(options, "copy_data"))
        return check_restored_slot(draft, p, err);

    /* A new copy adds to the rows that the tables have, so it must not happen by default. */
    if (!option_is_on(options, "copy_data")) {
        err_set(err, ERR_OBJECT_NOT_IN_PREREQUISITE_STATE,
                "restored subscription \"%s\" needs the option copy_data", draft->obj->name);
        return err_hint(err, "Continue from its position with copy_data = false, or empty the "
                             "tables and copy them again with copy_data = true.");
    }
    draft->progress = (struct subscription_progress){0};
    return subscription_store_remove(&draft->txn, draft->obj->oid, err);
}

/* ---- statements ---- */

static int edit(struct subscription_draft *draft, const struct ast_subscription_stmt *stmt,
                struct err *err)
{
    struct conninfo info;
    if (subscription_option_apply(draft, stmt, err) ||
        (stmt->connection && conninfo_parse(stmt->connection, draft->d->arena, &info, err)))
        return err->code;
    if (stmt->connection)
        cat_set_attribute(draft->obj, "connection", stmt->connection);
    return stmt->publications ? edit_publications(draft, stmt, err) : 0;
}

static int begin_creation(struct ddl *d, const char *name, struct subscription_draft *draft,
                          struct err *err)
{
    uint32_t oid;
    if (need_superuser(d, "create", err) ||
        ddl_check_name_free(d, CLASS_SUBSCRIPTION, 0, name, err) ||
        job_store_prepare(d->task, d->s->node, err) || ddl_oid(d, &oid, err) ||
        lock_state(d, oid, draft, err))
        return err->code;
    draft->obj = cat_object_create(CLASS_SUBSCRIPTION, oid, d->view->db_oid, name);
    draft->obj->owner = d->s->role_oid;
    cat_set_attribute(draft->obj, "origin", "any");
    cat_set_attribute(draft->obj, "synchronous_commit", "off");
    cat_set_attribute(draft->obj, "password_required", "t");
    (void)snprintf(draft->control.slot, sizeof draft->control.slot, "%s", name);
    return 0;
}

static int create(struct ddl *d, const struct ast_subscription_stmt *stmt, struct err *err)
{
    struct subscription_draft draft = {0};
    struct publisher p = {0};
    int rc = begin_creation(d, stmt->name, &draft, err);
    if (!draft.obj)
        return rc;
    rc = edit(&draft, stmt, err);
    bool is_online = !option_is_off(stmt->options, "connect");
    bool has_new_slot = is_online && !option_is_off(stmt->options, "create_slot");
    draft.control.is_enabled = is_online && !option_is_off(stmt->options, "enabled");
    if (!rc && has_new_slot)
        rc = session_forbid_block(d->s, "CREATE SUBSCRIPTION ... WITH (create_slot = true)", err);
    if (!rc && is_online && !(rc = publisher_open(d->task, d->s, draft.obj, &p, err)))
        rc = refresh_tables(&draft, &p, !option_is_off(stmt->options, "copy_data"), err);
    rc = store_unless(rc, &draft, NULL, err);
    /* The slot comes last, because a rollback does not remove it. */
    if (!rc && has_new_slot && !(rc = publisher_create_slot(&p, draft.control.slot, err)))
        session_notice(d->s, "NOTICE", ERR_OK, "created replication slot \"%s\" on publisher",
                       draft.control.slot);
    if (!rc && !is_online)
        session_notice(d->s, "WARNING", ERR_WARNING, "%s",
                       d->view->pg_version >= PG_18
                           ? "subscription was created, but is not connected"
                           : "tables were not subscribed, you will have to run ALTER SUBSCRIPTION "
                             "... REFRESH PUBLICATION to subscribe the tables");
    publisher_close(&p);
    return rc;
}

static int refresh(struct subscription_draft *draft, const struct ast_subscription_stmt *stmt,
                   struct err *err)
{
    const char *command =
        stmt->publications ? "ALTER SUBSCRIPTION with refresh" : "ALTER SUBSCRIPTION ... REFRESH";
    struct publisher p = {0};
    if (!draft->control.is_enabled)
        return err_set(err, ERR_OBJECT_NOT_IN_PREREQUISITE_STATE,
                       "%s is not allowed for disabled subscriptions", command);
    int rc = session_forbid_block(draft->d->s, command, err);
    rc = rc ? rc : publisher_open(draft->d->task, draft->d->s, draft->obj, &p, err);
    bool is_copied = !option_is_off(stmt->options, "copy_data");
    if (!rc && cat_attribute(draft->obj, "restored"))
        rc = resume_restored(draft, &p, stmt->options, err);
    rc = rc ? rc : refresh_tables(draft, &p, is_copied, err);
    publisher_close(&p);
    return rc;
}

static int alter(struct ddl *d, const struct ast_subscription_stmt *stmt, struct err *err)
{
    struct ast_string name = {.node.tag = AST_string, .text = stmt->name};
    struct subscription_draft draft;
    const struct cat_object *old;
    if (ddl_find_object(d, AST_OBJ_SUBSCRIPTION, &name.node, KV_ACCESS_EXCLUSIVE, false, &old,
                        err) ||
        need_superuser(d, "alter", err) || lock_state(d, old->oid, &draft, err))
        return err->code;
    if (stmt->action == AST_REPLICATION_ENABLE && !*draft.control.slot)
        return err_set(err, ERR_OBJECT_NOT_IN_PREREQUISITE_STATE,
                       "cannot enable subscription that does not have a slot name");
    if (stmt->action == AST_REPLICATION_ENABLE || stmt->action == AST_REPLICATION_DISABLE)
        draft.control.is_enabled = stmt->action == AST_REPLICATION_ENABLE;
    draft.obj = cat_object_copy(old);

    if (!draft.control.epoch)
        cat_set_attribute(draft.obj, "restored", "t");
    if (stmt->action == AST_REPLICATION_ENABLE && cat_attribute(draft.obj, "restored"))
        session_notice(d->s, "WARNING", ERR_WARNING,
                       "restored subscription \"%s\" waits for REFRESH PUBLICATION, which "
                       "continues from its position with copy_data = false",
                       old->name);

    int rc = edit(&draft, stmt, err);
    if (!rc && (stmt->action == AST_REPLICATION_REFRESH ||
                (stmt->publications && !option_is_off(stmt->options, "refresh"))))
        rc = refresh(&draft, stmt, err);
    return store_unless(rc, &draft, old, err);
}

int ddl_define_subscription(struct ddl *d, const struct ast_subscription_stmt *stmt,
                            struct err *err)
{
    return stmt->action == AST_REPLICATION_CREATE ? create(d, stmt, err) : alter(d, stmt, err);
}

/* The worker disconnects when it finds the control row locked, which frees the slot. */
static int before_drop(struct ddl *d, const struct cat_object *obj, struct err *err)
{
    struct subscription_draft draft;
    struct publisher p;
    if (lock_state(d, obj->oid, &draft, err) ||
        subscription_store_remove(&draft.txn, obj->oid, err))
        return err->code;
    if (!*draft.control.slot)
        return 0;
    if (need_superuser(d, "drop", err) || session_forbid_block(d->s, "DROP SUBSCRIPTION", err))
        return err->code;
    int rc = publisher_open(d->task, d->s, obj, &p, err);
    rc = rc ? rc : publisher_drop_slot(&p, draft.control.slot, err);
    publisher_close(&p);
    if (rc)
        return err_hint(
            err, "Use ALTER SUBSCRIPTION ... DISABLE to disable the subscription, and then use "
                 "ALTER SUBSCRIPTION ... SET (slot_name = NONE) to disassociate it from the slot.");
    session_notice(d->s, "NOTICE", ERR_OK, "dropped replication slot \"%s\" on publisher",
                   draft.control.slot);
    return 0;
}

const struct ddl_class ddl_class_subscription = {.before_drop = before_drop};
