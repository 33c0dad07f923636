/* restore.c: selects the objects of a restore, stores them, and builds the remaining indexes. */
#include "server/backup/restore/restore.h"

#include <stdio.h>
#include <stdlib.h>

#include "base/mem.h"
#include "planner/catalog/cluster_setting.h"
#include "planner/catalog/database.h"
#include "planner/catalog/deparse/partition.h"
#include "server/backup/restore/origin_rows.h"
#include "server/backup/restore/restore_access.h"
#include "server/backup/restore/restore_prepared.h"
#include "server/backup/restore/restore_table.h"
#include "server/backup/restore/restore_tablespace.h"
#include "server/backup/restore/restore_values.h"
#include "server/catalog/catalog_store.h"
#include "server/schema/common/ddl_access.h"
#include "server/schema/ddl_restore_index.h"
#include "server/schema/index/ddl_index.h"
#include "server/schema/publication/ddl_capture.h"
#include "server/schema/rows/ddl_backfill.h"
#include "server/schema/rows/likely_schemas.h"
#include "server/sequence/sequence.h"
#include "server/session/row_id.h"
#include "server/session/session_txid.h"
#include "server/status/encryption_rule.h"
#include "storage/tablet/store.h"

enum { TICK_OBJECT = 200 };

/* An index that is built after all rows have arrived (ddl_restore_index.h). */
struct late_index {
    uint32_t db_oid, table_oid, position;
    bool calls_routine;
};

/* ---- planning ---- */

static int refuse_used(struct err *err)
{
    err_set(err, ERR_OBJECT_NOT_IN_PREREQUISITE_STATE,
            "cannot restore a full backup into a cluster in which objects have been created or "
            "dropped");
    return err_hint(err, "Start a new cluster with empty directories, or restore one table with "
                         "--table, or one database with --database and --as.");
}

/* Fails unless no object was ever created or dropped in this cluster. If `within` is not NULL, the
 * OID counter is locked in that transaction. Otherwise it is only read. */
static int check_unused(struct restore *r, struct kv_txn *within, struct err *err)
{
    struct ddl *d = &r->d;
    struct datum key = datum_i64(CATALOG_COUNTER_OID), next;
    struct row_update u = {.node = d->s->node,
                           .storage = CATALOG_COUNTER,
                           .key = &key,
                           .n_key = 1,
                           .column_ids = {2},
                           .n_columns = 1,
                           .within = within,
                           .options = session_kv_options(d->s),
                           .looks = true};
    bool found;
    if (row_update_begin(d->task, &u, &next, &found, err))
        return err->code;
    row_update_cancel(d->task, &u);
    if (!found || next.u.i64 != CATALOG_OID_FIRST_FREE)
        return refuse_used(err);
    /* The backup may contain one of the objects that every new cluster starts with. If this cluster
     * has dropped that object, it cannot be re-created under the same OID (node_catalog.h,
     * invariant 3). */
    for (size_t i = 0; i < r->plan.request->backup->entry_count; i++) {
        const struct cat_object *obj = r->plan.request->backup->entries[i].value;
        if (obj->oid < CATALOG_OID_FIRST_FREE && obj->oid != OID_CLUSTER &&
            !catalog_find(d->view->catalog, obj->oid))
            return refuse_used(err);
    }
    return 0;
}

int restore_reserve_cluster(struct restore *r, struct err *err)
{
    return r->plan.request->scope == RESTORE_CLUSTER ? check_unused(r, r->d.txn, err) : 0;
}

static int plan_database(struct restore_plan *p, struct err *err)
{
    const struct restore_request *request = p->request;
    const struct cat_object *obj;
    if (catalog_view_named(p->d->view, CLASS_DATABASE, 0, request->name)) {
        err_set(err, ERR_DUPLICATE_DATABASE, "database \"%s\" already exists", request->name);
        return err_hint(err, "Specify another name for the restored database with --as.");
    }
    struct cat_object *database = restore_plan_add(p, request->root);
    database->name = arena_strdup(database->arena, request->name);
    for (size_t at = 0; (obj = restore_plan_next(request->backup, &at));) {
        if (obj->db_oid != database->oid || restore_plan_is_temporary(p, obj))
            continue;
        if (obj->class_oid == CLASS_SUBSCRIPTION)
            restore_plan_note(p, "disabled and without a slot: subscription %s", obj->name);
        if (obj->class_oid == CLASS_PLAN_PIN)
            restore_plan_note(p, "left out: pinned plan %s", obj->name);
        else
            restore_plan_add(p, obj);
    }
    return 0;
}

static void plan_protections(struct restore_plan *p)
{
    const struct cat_object *saved = restore_plan_saved(p, OID_CLUSTER);
    for (uint32_t i = 0; saved && i < saved->n_settings; i++) {
        const struct cat_setting *setting = &saved->settings[i];
        struct err reason;
        if (ddl_check_restored_protection(p->d, saved, setting, p->request->has_settings, &reason))
            restore_plan_lose(p, "the setting %s, because %s", setting->name, reason.message);
    }
}

static int plan_encryption(struct restore_plan *p, struct err *err)
{
    /* The cluster's own backup has no rows that its nodes may not hold. */
    const struct cat_object *saved = restore_plan_saved(p, OID_CLUSTER);
    struct err reason;
    if (!p->request->is_same_cluster &&
        encryption_rule_check_copy(p->d->task, p->d->s->node, saved, &reason))
        restore_plan_lose(p, "the encryption at rest, because %s", reason.message);
    return task_check(p->d->task, err);
}

static int plan_objects(struct restore *r, struct err *err)
{
    const struct restore_request *request = r->plan.request;
    const struct cat_object *obj;
    if (plan_encryption(&r->plan, err))
        return err->code;

    if (request->scope == RESTORE_CLUSTER) {
        for (size_t at = 0; (obj = restore_plan_next(request->backup, &at));)
            if (obj->oid != OID_CLUSTER)
                restore_plan_add(&r->plan, obj);
        plan_protections(&r->plan);
        return check_unused(r, NULL, err);
    }
    if (request->scope == RESTORE_DATABASE ? plan_database(&r->plan, err)
                                           : restore_table_plan(&r->plan, err))
        return err->code;
    restore_plan_add_roles(&r->plan);
    restore_access_check(&r->plan);
    restore_prepared_plan(&r->plan);
    return 0;
}

static void add_target(struct restore *r, const struct kv_schema *schema,
                       const struct cat_object *saved)
{
    struct restore_target *t = arena_new(&r->arena, struct restore_target);
    *t = (struct restore_target){
        .plan = &r->plan, .saved_id = schema->id, .schema = schema, .saved = saved};
    intmap_put(&r->targets, t->saved_id, t);
}

/* A temporary table of a whole cluster is restored without rows, and is removed afterward. */
static void add_targets(struct restore *r)
{
    enum restore_scope scope = r->plan.request->scope;
    const struct cat_object *obj;
    if (scope == RESTORE_CLUSTER)
        add_target(r, catalog_storage_schema(CATALOG_COUNTER), NULL);
    if (scope == RESTORE_CLUSTER && r->plan.request->has_origins)
        add_target(r, job_store_schema(), NULL);
    if (scope != RESTORE_BARE_TABLE)
        add_target(r, catalog_storage_schema(CATALOG_SEQUENCE), NULL);
    for (size_t at = 0; (obj = restore_plan_next(&r->plan.objects, &at));) {
        const struct cat_object *saved = restore_plan_saved(&r->plan, obj->oid);
        if (!obj->relation || !obj->relation->schema)
            continue;
        if (scope != RESTORE_CLUSTER || !restore_plan_is_temporary(&r->plan, saved))
            add_target(r, saved->relation->schema, saved);
    }
}

int restore_open(struct task *task, struct session *s, const struct restore_request *request,
                 struct restore **out, struct err *err)
{
    if (s->txn.read_only)
        return err_set(err, ERR_READ_ONLY_SQL_TRANSACTION,
                       "cannot restore in a read-only transaction");
    struct restore *r = mem_zalloc(1, sizeof *r);
    arena_init(&r->arena, &s->account);
    intmap_init(&r->targets);
    intmap_init(&r->staged);
    r->d = (struct ddl){.task = task,
                        .s = s,
                        .arena = &r->arena,
                        .restores_all = request->scope == RESTORE_CLUSTER ||
                                        request->scope == RESTORE_DATABASE};
    r->own_db_oid = s->db_oid;
    restore_plan_init(&r->plan, &r->d, request);
    restore_layout_init(&r->layout, &s->account);
    if (!request->is_same_cluster)
        r->layout.row_id_shift =
            row_id_choose_shift(store_hlc(s->node->store), hlc_micros(request->moment));
    s->txn.isolation = KV_READ_COMMITTED;
    s->txn.ran_statement = true;
    if (ddl_begin(&r->d, err) || plan_objects(r, err) || restore_tablespace_plan(&r->plan, err) ||
        restore_plan_check_losses(&r->plan, err)) {
        restore_close(r);
        return err->code;
    }
    add_targets(r);
    *out = r;
    return 0;
}

void restore_close(struct restore *r)
{
    struct err ignored; /* The session's next statement refreshes its view again. */
    if (!r)
        return;
    (void)!ddl_switch_database(&r->d, r->own_db_oid, &ignored);
    intmap_done(&r->targets);
    intmap_done(&r->staged);
    buf_done(&r->late_indexes);
    restore_plan_done(&r->plan);
    restore_layout_done(&r->layout);
    ddl_done(&r->d);
    free(r);
}

int restore_number(struct restore *r, struct err *err)
{
    if (r->plan.request->scope != RESTORE_CLUSTER &&
        restore_values_convert_plan(&r->plan, &r->layout.numbers, err))
        return err->code;
    for (size_t i = 0; i < r->targets.entry_count; i++) {
        struct restore_target *t = r->targets.entries[i].value;
        if (!t->saved)
            continue;
        t->table = intmap_get(&r->plan.objects, t->saved->oid);
        t->row_id_shift = r->layout.row_id_shift;
    }
    return 0;
}

struct restore_target *restore_find_target(const struct restore *r, storage_id saved_id,
                                           struct err *err)
{
    struct restore_target *t = intmap_get(&r->targets, saved_id);
    if (!t)
        restore_rows_fail(saved_id, "were not expected", err);
    return t;
}

/* ---- objects ---- */

/* Drops the cluster's initial objects, because the backup may use their names for other objects. */
static int clear_cluster(struct restore *r, struct err *err)
{
    struct ddl *d = &r->d;
    const struct catalog *first = d->view->catalog;
    const struct cat_object *obj;
    int rc = 0;
    for (uint64_t at = 0; !rc && (obj = catalog_next(first, &at));)
        if (!restore_plan_saved(&r->plan, obj->oid))
            rc = ddl_lock_object(d, obj->oid, KV_ACCESS_EXCLUSIVE, err);
    if (!rc)
        rc = check_unused(r, d->txn, err);
    for (uint64_t at = 0; !rc && (obj = catalog_next(first, &at));)
        rc = obj->oid == OID_CLUSTER ? 0 : ddl_put(d, obj, NULL, err);
    if (!rc)
        rc = catalog_store_remove_txid_counter(d->task, d->txn, err);
    session_txids_discard(d->s->node);
    if (!rc && r->plan.request->has_origins)
        rc = origin_rows_clear(&(struct job_txn){d->task, d->s->node, d->txn}, false, err);
    return rc;
}

/* Keeps the existing objects on which the plan relies from changing. */
static int lock_used(struct restore *r, struct err *err)
{
    struct ddl *d = &r->d;
    const struct buf *used = &r->plan.used_oids;
    const struct catalog *planned = d->view->catalog;
    const struct cat_object *obj;
    for (size_t at = 0; at < used->len; at += 4) {
        uint32_t oid = load_le32(used->data + at);
        if (ddl_lock_object(d, oid, KV_ACCESS_SHARE, err))
            return err->code;
        const struct cat_object *before = catalog_find(planned, oid);
        obj = catalog_find(d->view->catalog, oid);
        if (!obj || !before || obj->version != before->version)
            return ddl_again(d, before ? before->name : r->plan.request->name, err);
    }
    /* The OID of a range type has few free bits, and nothing has reserved it during the job. */
    for (size_t at = 0; (obj = restore_plan_next(&r->plan.objects, &at));)
        if (catalog_find(d->view->catalog, obj->oid))
            return err_set(err, ERR_DUPLICATE_OBJECT,
                           "another object took the OID of \"%s\" during the restore", obj->name);
    return 0;
}

/* Repeats the effect of ALTER ROLE ... IN DATABASE ... SET for the restored database. */
static int put_role_setting(struct restore *r, uint32_t saved_oid,
                            const struct cat_setting *setting, struct err *err)
{
    const struct cat_object *database = intmap_get(&r->plan.objects, r->plan.request->root->oid);
    const struct cat_object *role = restore_plan_find_role(&r->plan, saved_oid);
    if (!role) {
        restore_plan_note(&r->plan, "left out: setting \"%s\" of missing role \"%s\"",
                          setting->name, restore_plan_saved(&r->plan, saved_oid)->name);
        return 0;
    }
    struct cat_object *copy = cat_object_copy(role);
    struct cat_setting *all = arena_array(copy->arena, struct cat_setting, copy->n_settings + 1);
    for (uint32_t i = 0; i < copy->n_settings; i++)
        all[i] = copy->settings[i];
    all[copy->n_settings++] =
        (struct cat_setting){database->oid, arena_strdup(copy->arena, setting->name),
                             arena_strdup(copy->arena, setting->value ? setting->value : "")};
    copy->settings = all;
    return ddl_put(&r->d, role, copy, err);
}

static int put_settings(struct restore *r, struct err *err)
{
    const struct restore_request *request = r->plan.request;
    const struct cat_object *obj = restore_plan_saved(&r->plan, OID_CLUSTER);
    if (request->scope == RESTORE_CLUSTER && request->has_settings && obj)
        return ddl_restore_system(&r->d, obj, err);
    if (request->scope != RESTORE_DATABASE)
        return 0;
    for (size_t at = 0; (obj = restore_plan_next(request->backup, &at));)
        for (uint32_t i = 0; obj->role && i < obj->n_settings; i++)
            if (obj->settings[i].db_oid == request->root->oid &&
                put_role_setting(r, obj->oid, &obj->settings[i], err))
                return err->code;
    return 0;
}

static int put_table(struct restore *r, struct cat_object *table, struct err *err)
{
    struct cat_relation *rel = table->relation;
    int rc = ddl_switch_database(&r->d, table->db_oid, err);
    if (intmap_get(&r->staged, rel->storage) == rel->schema) {
        for (uint32_t i = 0; !rc && i < rel->n_indexes; i++)
            if (!intmap_get(&r->staged, rel->indexes[i].storage))
                rc = ddl_create_index_storage(&r->d, table, &rel->indexes[i], err);
    } else if (!rc) {
        struct restore_target *t = intmap_get(&r->targets, rel->schema->id);
        rel->schema->groups = NULL; /* They may be those of another cluster. */
        rc = ddl_create_storages(&r->d, table, false, err);
        if (!rc && t)
            restore_rows_prepare(t);
    }
    return rc ? rc : ddl_put(&r->d, NULL, cat_object_ref(table), err);
}

/* Replication slots are not restored, so a database starts without capture. */
static int put_without_rows(struct ddl *d, struct cat_object *obj, struct err *err)
{
    if (obj->class_oid == CLASS_DATABASE) {
        struct database_attributes attributes = database_attributes_get(obj);
        attributes.capture = CAPTURE_NONE;
        attributes.former_tablespace = 0;
        database_attributes_set(obj, attributes);
    }
    return ddl_put(d, NULL, cat_object_ref(obj), err);
}

int restore_put_objects(struct restore *r, struct err *err)
{
    struct ddl *d = &r->d;
    enum restore_scope scope = r->plan.request->scope;
    struct cat_object *obj;
    bool restores_all = d->restores_all;
    d->restores_all = true; /* This also keeps default privileges from applying. */
    int rc = scope == RESTORE_CLUSTER ? clear_cluster(r, err) : lock_used(r, err);
    if (!rc)
        rc = restore_tablespace_define(&r->plan, err);
    for (size_t at = 0; !rc && (obj = restore_plan_next(&r->plan.objects, &at));
         task_tick(d->task, TICK_OBJECT))
        if (!obj->relation || !obj->relation->schema)
            rc = put_without_rows(d, obj, err);
    if (!rc)
        rc = put_settings(r, err);
    /* The tables come last, because their keys record the versions of collations. */
    for (size_t at = 0; !rc && (obj = restore_plan_next(&r->plan.objects, &at));
         task_tick(d->task, TICK_OBJECT))
        if (obj->relation && obj->relation->schema)
            rc = put_table(r, obj, err);
    d->restores_all = restores_all;
    return rc ? rc : ddl_switch_database(d, r->own_db_oid, err);
}

/* ---- indexes ---- */

/* A domain's checks and a cast to a stored type can call functions too. */
static bool calls_routine(struct ddl *d, const struct cat_object *table, const struct cat_index *x)
{
    return (x->predicate || index_has_expressions(x)) &&
           likely_schemas_are_needed(d, table, likely_schemas_part_of(x));
}

/* Builds the valid secondary indexes of `table`. Those that evaluate expressions are marked as
 * invalid and queued instead. */
static int fill_indexes(struct restore *r, const struct cat_object *table, struct err *err)
{
    struct cat_object *copy = NULL;
    for (uint32_t i = 0; i < table->relation->n_indexes; i++) {
        const struct cat_index *x = &table->relation->indexes[i];
        if (x->primary || !x->valid || is_partitioned(table) || intmap_get(&r->staged, x->storage))
            continue;
        if (x->predicate || index_has_expressions(x)) {
            struct late_index late = {table->db_oid, table->oid, i, calls_routine(&r->d, table, x)};
            buf_put(&r->late_indexes, &late, sizeof late);
            copy = copy ? copy : cat_object_copy(table);
            copy->relation->indexes[i].valid = false;
        } else if (ddl_fill_index(&r->d, table, x, err)) {
            cat_object_unref(copy);
            return err->code;
        }
    }
    return copy ? ddl_put(&r->d, table, copy, err) : 0;
}

static int fill_late_indexes(struct restore *r, bool with_routines, struct err *err)
{
    struct session *s = r->d.s;
    char own_name[sizeof s->database];
    struct late_index late;
    int rc = 0;
    memcpy(own_name, s->database, sizeof own_name);
    for (size_t at = 0; !rc && at < r->late_indexes.len; at += sizeof late) {
        memcpy(&late, r->late_indexes.data + at, sizeof late);
        if (late.calls_routine != with_routines)
            continue;
        const struct cat_object *db = catalog_view_object(r->d.view, late.db_oid);
        (void)snprintf(s->database, sizeof s->database, "%s", db ? db->name : "");
        rc = ddl_switch_database(&r->d, late.db_oid, err);
        if (!rc)
            rc = ddl_restore_index_build(&r->d, late.db_oid, late.table_oid, late.position, err);
    }
    memcpy(s->database, own_name, sizeof own_name);
    return rc;
}

/* Indexes are built inside their table's database, where their expressions find the operators of
 * extensions and the objects that their functions refer to. */
int restore_finish_target(struct restore *r, storage_id saved_id, struct err *err)
{
    const struct restore_target *t = intmap_remove(&r->targets, saved_id);
    uint32_t own = r->d.s->db_oid;
    struct err later;
    int rc = 0;
    if (!t)
        return restore_rows_fail(saved_id, "were not expected", err);
    if (t->table && !(rc = ddl_switch_database(&r->d, t->table->db_oid, err)))
        rc = fill_indexes(r, t->table, err);
    /* Routines run last, so that their queries can use the other indexes. */
    if (!rc && !r->targets.count && !(rc = fill_late_indexes(r, false, err)))
        rc = fill_late_indexes(r, true, err);
    int back = ddl_switch_database(&r->d, own, rc ? &later : err);
    return rc ? rc : back;
}

int restore_check_losses(struct restore *r, struct err *err)
{
    struct restore_plan *p = &r->plan;
    const struct cat_object *planned;
    if (p->request->scope == RESTORE_BARE_TABLE)
        return 0;

    /* A late index stays invalid if its expression fails or has become ambiguous. */
    for (size_t at = 0; (planned = restore_plan_next(&p->objects, &at)); task_tick(r->d.task, 10)) {
        const struct cat_object *table = catalog_view_object(r->d.view, planned->oid);
        for (uint32_t i = 0; table && table->relation && i < planned->relation->n_indexes; i++) {
            const struct cat_index *x = &planned->relation->indexes[i];
            if (x->valid && (x->unique || x->constraint_oid) && !table->relation->indexes[i].valid)
                restore_plan_lose(p, "the constraint of index \"%s\", which could not be built",
                                  x->name);
        }
    }
    return restore_plan_check_losses(p, err);
}

int restore_capture_rows(struct restore *r, struct err *err)
{
    const struct cat_object *obj;
    for (size_t at = 0; (obj = restore_plan_next(&r->plan.objects, &at));
         task_tick(r->d.task, TICK_OBJECT))
        if (obj->relation && obj->db_oid == r->d.s->db_oid &&
            ddl_capture_restored(&r->d, obj->oid, err))
            return err->code;
    return 0;
}

int restore_check_whole(const struct restore *r, struct err *err)
{
    for (size_t i = 0; i < r->targets.entry_count; i++)
        if (r->targets.entries[i].value)
            return restore_rows_fail(r->targets.entries[i].key, "were not received", err);
    return 0;
}
