/* standby_apply.c: the transaction of a step, which changes tablets, rows and objects together.
 *
 * The objects are stored as the primary has them, without the checks and the side effects of
 * ddl_put. No other transaction of a standby writes them.
 */
#include "base/crypto/cert.h"
#include "planner/catalog/cluster_setting.h"
#include "server/backup/restore/origin_rows.h"
#include "server/backup/standby_rows.h"
#include "server/backup/standby_source.h"
#include "server/backup/standby_step.h"
#include "server/catalog/catalog_store.h"
#include "server/job/job_archive.h"
#include "server/schema/common/ddl_access.h"
#include "server/schema/common/ddl_cluster_role.h"
#include "server/security/login.h"
#include "server/session/session_txid.h"
#include "storage/kv_schema.h"

enum { TICK_OBJECT = 200, ROLE_POLL_NS = 100000000 };

static const struct cat_object *find_old(const struct standby_step *step, uint32_t oid)
{
    return catalog_find(step->sb->d.view->catalog, oid);
}

/* Returns the table's physical table for position 0, and then those of its indexes, or NULL. */
static const struct kv_schema *get_schema(const struct cat_object *obj, uint32_t position)
{
    const struct cat_relation *r = obj->relation;
    if (!position)
        return r->schema;
    return r->indexes[position - 1].primary ? NULL : r->indexes[position - 1].schema;
}

static uint32_t count_positions(const struct cat_object *obj)
{
    return obj && obj->relation && obj->relation->schema ? 1 + obj->relation->n_indexes : 0;
}

static const struct kv_schema *find_schema(const struct cat_object *obj, storage_id id)
{
    for (uint32_t i = 0; i < count_positions(obj); i++)
        if (get_schema(obj, i) && get_schema(obj, i)->id == id)
            return get_schema(obj, i);
    return NULL;
}

/* ---- locks ---- */

/* Returns the lock that the change of a table's tablets needs, or 0. */
static uint8_t choose_lock(const struct cat_object *old, const struct cat_object *new)
{
    uint8_t mode = 0;
    for (uint32_t i = 0; i < count_positions(old); i++) {
        const struct kv_schema *had = get_schema(old, i);
        const struct kv_schema *has = had ? find_schema(new, had->id) : NULL;
        if (had && (!has || kv_version_form(had->version) != kv_version_form(has->version)))
            return KV_ACCESS_EXCLUSIVE;
        if (had && (had->version != has->version || count_positions(new) > count_positions(old)))
            mode = KV_SHARE;
    }
    return mode;
}

static bool have_same_parents(const struct cat_object *a, const struct cat_object *b)
{
    if (!count_positions(a) || !count_positions(b) || a->parent_oid != b->parent_oid ||
        a->relation->n_parents != b->relation->n_parents)
        return false;
    for (uint32_t i = 0; i < a->relation->n_parents; i++)
        if (a->relation->parents[i] != b->relation->parents[i])
            return false;
    return true;
}

static int lock_parents(struct ddl *d, const struct cat_object *table, struct err *err)
{
    if (!count_positions(table))
        return 0;
    for (uint32_t i = 0; i < table->relation->n_parents; i++)
        if (ddl_lock_object(d, table->relation->parents[i], KV_ACCESS_EXCLUSIVE, err))
            return err->code;
    return ddl_lock_object(d, table->parent_oid, KV_ACCESS_EXCLUSIVE, err);
}

/* A query that was planned without a new partition would miss the rows that the same step puts
 * there, so the parent is locked too. */
static int lock_tables(struct standby_step *step, struct err *err)
{
    struct ddl *d = &step->sb->d;
    const struct standby_change *change;
    for (size_t at = 0; (change = standby_step_next(step, &at));) {
        const struct cat_object *old = find_old(step, change->oid), *new = change->object;
        uint8_t mode = choose_lock(old, new);
        if (!have_same_parents(old, new) &&
            (lock_parents(d, old, err) || lock_parents(d, new, err)))
            return err->code;
        if (mode && ddl_lock_object(d, change->oid, mode, err))
            return err->code;
    }
    return 0;
}

static void cancel_at_promotion(struct task *task, void *standby)
{
    const struct standby *sb = standby;
    struct err stopped;
    while (atomic_load(&sb->s->node->role) == CLUSTER_STANDBY)
        if (task_sleep(task, ROLE_POLL_NS, &stopped))
            return;
    task_cancel(sb->task, ERR_SERIALIZATION_FAILURE, "the standby was promoted");
}

/* A promotion ends the follower's process, but its session does not notice that while it waits for
 * a lock. The statements of the new primary would then queue behind that request. */
static int lock_unless_promoted(struct standby_step *step, struct err *err)
{
    struct task *task = step->sb->task;
    struct task *watcher =
        task_spawn_joinable(task->core, TASK_TXN, "standby_role", cancel_at_promotion, step->sb);
    int rc = lock_tables(step, err);
    task_shut_down(task, watcher);
    return rc;
}

/* ---- tablets ---- */

static int alter_tablets(struct standby_step *step, struct intmap *kept, struct err *err)
{
    struct standby *sb = step->sb;
    struct standby_table *table;
    for (size_t at = 0; (table = standby_next_table(&sb->live, &at)); task_tick(sb->task, 1)) {
        if (!table->next_schema)
            continue;
        intmap_put(kept, table->schema->id, table);
        if (table->next_schema->version == table->schema->version)
            continue;
        if (kv_storage_alter(sb->task, sb->d.txn, table->next_schema, err))
            return err->code;
        arena_reset(&table->arena);
        table->schema = kv_schema_copy(table->next_schema, &table->arena);
        table->is_unsaved = true;
    }
    return 0;
}

/* Drops the physical tables of the changed objects that no new version has. */
static int drop_tablets(struct standby_step *step, const struct intmap *kept,
                        struct intmap *dropped, struct err *err)
{
    struct standby *sb = step->sb;
    const struct standby_change *change;
    struct standby_table *table;
    for (size_t at = 0; (change = standby_step_next(step, &at));) {
        const struct cat_object *old = find_old(step, change->oid);
        for (uint32_t i = count_positions(old); i-- > 0;) {
            const struct kv_schema *schema = get_schema(old, i);
            if (!schema || intmap_get(kept, schema->id))
                continue;
            intmap_put(dropped, schema->id, step);
            if (kv_storage_drop(sb->task, sb->d.txn, schema, err))
                return err->code;
        }
    }
    for (size_t at = 0; dropped->count && (table = standby_next_table(&sb->live, &at));) {
        if (!intmap_get(dropped, table->schema->id))
            continue;
        int rc = standby_remove_table(sb, table, err);
        standby_table_destroy(table);
        if (rc)
            return rc;
    }
    return 0;
}

static bool is_adopted_as_new(const struct standby_table *table)
{
    return table->is_adopted && !table->is_rewritten;
}

static bool is_adopted_as_rewritten(const struct standby_table *table)
{
    return table->is_adopted && table->is_rewritten;
}

static int adopt_tablets(struct standby_step *step, struct err *err)
{
    struct standby *sb = step->sb;
    struct kv_stage stage = standby_stage(sb);
    struct kv_tables created = standby_step_list_staged(step, is_adopted_as_new);
    struct kv_tables rewritten = standby_step_list_staged(step, is_adopted_as_rewritten);
    struct standby_table *table;
    if (kv_stage_adopt(sb->task, &stage, sb->d.txn, created, false, err) ||
        kv_stage_adopt(sb->task, &stage, sb->d.txn, rewritten, true, err))
        return err->code;
    for (size_t at = 0; (table = standby_next_table(&sb->staged, &at));) {
        table->is_unsaved = true;
        table->state = STANDBY_STAGED;
        if (!table->is_adopted)
            continue;
        if (standby_remove_table(sb, table, err))
            return err->code;
        arena_reset(&table->arena);
        table->schema = kv_schema_copy(table->next_schema, &table->arena);
        table->state = STANDBY_LIVE;
        standby_table_destroy(intmap_put(&sb->live, table->source, table));
    }
    return 0;
}

/* A reload has no deletions, and sends the rows of the remaining sequences again. */
static int delete_sequences(struct standby_step *step, struct err *err)
{
    struct standby *sb = step->sb;
    const struct cat_object *obj;
    struct buf key = {0};
    uint8_t result;
    int rc = catalog_store_remove_txid_counter(sb->task, sb->d.txn, err);
    session_txids_discard(sb->s->node);
    for (uint64_t at = 0; !rc && (obj = catalog_next(sb->d.view->catalog, &at));
         task_tick(sb->task, 1)) {
        if (!obj->relation || !obj->relation->sequence)
            continue;
        const struct datum parts[] = {datum_i64(obj->db_oid), datum_i64(obj->oid)};
        buf_reset(&key);
        for (int i = 0; i < 2; i++)
            key_append(&key, &(struct key_part){.kind = PHYS_INT64, .dec_scale = -1}, &parts[i]);
        struct bytes_view view = view_of(key.data, (uint32_t)key.len);
        struct kv_write write = {.schema = catalog_storage_schema(CATALOG_SEQUENCE),
                                 .op = KV_DELETE,
                                 .n_rows = 1,
                                 .keys = &view,
                                 .read_ts = HLC_MAX};
        rc = kv_write(sb->task, sb->d.txn, &write, &result, err);
    }
    buf_done(&key);
    return rc;
}

int standby_step_apply(struct standby_step *step, struct err *err)
{
    struct standby *sb = step->sb;
    const struct standby_table *table;
    struct intmap kept, dropped;
    for (size_t at = 0; (table = standby_next_table(&sb->staged, &at));)
        if (table->loaded_shard_count != table->schema->n_shards)
            return standby_refuse_request(err);
    if (standby_begin(sb, err) || lock_unless_promoted(step, err))
        return err->code;
    struct job_txn txn = {sb->task, sb->s->node, sb->d.txn};
    if (step->replaces_origins && origin_rows_clear(&txn, step->has_origins, err))
        return err->code;
    intmap_init(&kept);
    intmap_init(&dropped);
    bool has_failed = alter_tablets(step, &kept, err) || drop_tablets(step, &kept, &dropped, err) ||
                      adopt_tablets(step, err) || (step->is_reload && delete_sequences(step, err));
    intmap_done(&kept);
    intmap_done(&dropped);
    return has_failed ? err->code : 0;
}

/* ---- rows ---- */

int standby_step_change(struct standby_step *step, const struct standby_shard *rows,
                        struct err *err)
{
    struct standby *sb = step->sb;
    const struct standby_table *table = intmap_get(&sb->live, rows->source);
    const struct kv_schema *schema = table ? table->schema : NULL;
    if (rows->source == CATALOG_COUNTER || rows->source == CATALOG_SEQUENCE)
        schema = catalog_storage_schema(rows->source);
    else if (rows->source == JOB_STORAGE)
        schema = job_store_schema();
    if (!schema) /* The step has dropped the table. */
        return 0;
    if (table)
        intmap_put(&step->written, schema->home, step);
    struct standby_rows batch = {schema, rows->shard, rows->versions, &sb->s->account};
    return standby_rows_write(sb->task, batch, sb->d.txn, err);
}

/* ---- objects ---- */

static bool is_own_setting(const struct cat_setting *setting)
{
    return cluster_role_owns_setting(setting->name) || cluster_role_keeps_setting(setting->name);
}

static void copy_settings(struct cat_object *to, const struct cat_object *from, bool are_own)
{
    for (uint32_t i = 0; from && i < from->n_settings; i++)
        if (is_own_setting(&from->settings[i]) == are_own)
            to->settings[to->n_settings++] =
                (struct cat_setting){0, arena_strdup(to->arena, from->settings[i].name),
                                     arena_strdup(to->arena, from->settings[i].value)};
}

/* The clusters may share a certificate authority, so the primary's revocations are added to the
 * standby's. `to` has room for one more setting. */
static int add_revocations(struct ddl *d, struct cat_object *to, const struct cat_object *primary,
                           struct err *err)
{
    static const char name[] = "revoked_certificates";
    const char *theirs = "";
    for (uint32_t i = 0; primary && i < primary->n_settings; i++)
        if (strcmp(primary->settings[i].name, name) == 0)
            theirs = primary->settings[i].value;
    uint32_t at = 0;
    while (at < to->n_settings && strcmp(to->settings[at].name, name) != 0)
        at++;

    const char *own = at < to->n_settings ? to->settings[at].value : "";
    struct buf all = {0};
    buf_put_text(&all, own);
    char *rest = arena_strdup(d->arena, theirs);
    for (const char *serial; (serial = strsep(&rest, ", \t\r\n")); task_tick(d->task, 1))
        if (*serial && !cert_serials_have(own, serial))
            buf_printf(&all, "%s%s", all.len ? "," : "", serial);
    const char *value = arena_strdup(to->arena, buf_text(&all));
    buf_done(&all);
    if (strcmp(value, own) == 0)
        return 0;

    to->n_settings += at == to->n_settings;
    to->settings[at] = (struct cat_setting){0, arena_strdup(to->arena, name), value};
    return revocation_check(d->task, d->s, value, err);
}

static int put_settings(struct ddl *d, const struct cat_object *primary, struct err *err)
{
    const struct cat_object *old;
    if (ddl_take(d, OID_CLUSTER, &old, err) || bug_if(!old, err))
        return err->code;
    struct cat_object *new = cat_object_copy(primary ? primary : old);
    new->settings = arena_array(new->arena, struct cat_setting, new->n_settings + old->n_settings);
    new->n_settings = 0;
    copy_settings(new, old, true);
    copy_settings(new, primary, false);
    return add_revocations(d, new, primary, err) ? (int)err->code : ddl_put(d, old, new, err);
}

/* Copies the LSN from the primary's row, which the step has written. A restore into the primary can
 * lower or delete that row for a round, so only a reload may lower the standby's LSN. */
static int update_lsn(struct standby_step *step, struct cluster_role *role, struct err *err)
{
    struct ddl *d = &step->sb->d;
    struct job_txn txn = {d->task, d->s->node, d->txn};
    uint64_t lsn = 0;
    if (job_archive_get_lsn(&txn, KV_LOCK_NONE, &lsn, err))
        return err->code;

    if (step->is_reload || lsn > role->applied_lsn)
        role->applied_lsn = lsn;
    return 0;
}

static int put_role(struct standby_step *step, bool *defers_lsn, struct err *err)
{
    struct ddl *d = &step->sb->d;
    const struct standby_change *settings = intmap_get(&step->changes, OID_CLUSTER);
    struct cluster_role role;
    if ((settings && put_settings(d, settings->object, err)) ||
        ddl_take_cluster_role(d, &role, err))
        return err->code;
    standby_source_record(step, &role);
    role.applied_ts = step->ts;
    role.generation = step->origin.generation;
    role.origin = step->cluster;
    role.error = role.progress = "";
    if (step->unplaced.len)
        role.note = arena_printf(d->arena,
                                 "the nodes cannot meet the placement policy of these tablespaces, "
                                 "whose tables are therefore on any nodes: %s",
                                 buf_text(&step->unplaced));
    else if (step->is_reload)
        role.note = "";

    uint64_t old_lsn = role.applied_lsn;
    if (update_lsn(step, &role, err))
        return err->code;

    /* One node must not show the LSN while another still lacks the step's objects (SP2). */
    *defers_lsn = role.applied_lsn > old_lsn && standby_step_changes_objects(step);
    if (*defers_lsn)
        role.applied_lsn = old_lsn;
    return ddl_set_cluster_role(d, &role, err);
}

/* All old names are deleted first, because objects can exchange their names. */
static int put_objects(struct standby_step *step, struct err *err)
{
    struct ddl *d = &step->sb->d;
    const struct standby_change *change;
    for (size_t at = 0; (change = standby_step_next(step, &at)); task_tick(d->task, TICK_OBJECT)) {
        const struct cat_object *old = find_old(step, change->oid);
        if (old && old->oid != OID_CLUSTER && catalog_store_write(d->task, d->txn, old, NULL, err))
            return err->code;
    }
    for (size_t at = 0; (change = standby_step_next(step, &at)); task_tick(d->task, TICK_OBJECT)) {
        struct cat_object *new = change->object;
        if (change->oid == OID_CLUSTER || (!new && !find_old(step, change->oid)))
            continue;
        if (new && catalog_store_write(d->task, d->txn, NULL, new, err))
            return err->code;
        catalog_overlay_put(d->s->txn.overlay, change->oid, new ? cat_object_ref(new) : NULL,
                            d->seq);
    }
    return 0;
}

/* The rows become visible a moment before the nodes get the objects, which may include the types or
 * the policies of those rows. New statements on the written tables wait for that moment. */
static void hold_back_readers(struct standby_step *step)
{
    struct standby *sb = step->sb;
    const struct cat_object *obj;
    if (!standby_step_changes_objects(step) || !step->written.count)
        return;
    for (uint64_t at = 0; (obj = catalog_next(sb->d.view->catalog, &at)); task_tick(sb->task, 1))
        if (count_positions(obj) && intmap_get(&step->written, obj->relation->storage) &&
            !(object_modes_held(sb->s->txn.locks, obj->oid) & 1u << KV_ACCESS_EXCLUSIVE))
            object_announce(sb->task, sb->s, obj->oid, KV_ACCESS_EXCLUSIVE);
}

/* If this transaction fails, the next step stores the LSN. */
static int commit_lsn(struct standby_step *step, struct err *err)
{
    struct standby *sb = step->sb;
    struct cluster_role role;
    if (standby_begin(sb, err) || standby_fence(sb, err) ||
        ddl_take_cluster_role(&sb->d, &role, err) || update_lsn(step, &role, err) ||
        ddl_set_cluster_role(&sb->d, &role, err))
        return err->code;
    return standby_commit(sb, err);
}

int standby_step_commit(struct standby_step *step, struct err *err)
{
    struct standby *sb = step->sb;
    struct standby_head *head = &sb->head;
    bool defers_lsn = false;
    if (standby_fence(sb, err) || put_role(step, &defers_lsn, err) || put_objects(step, err))
        return err->code;
    head->position = step->ts;
    head->goal = 0;
    head->step_count++;
    memcpy(head->origin, step->cluster, sizeof head->origin);
    buf_reset(&head->prepared);
    buf_put(&head->prepared, step->origin.prepared.at, buf_reader_left(&step->origin.prepared));
    hold_back_readers(step);
    if (standby_commit(sb, err))
        return err->code;
    return defers_lsn ? commit_lsn(step, err) : 0;
}
