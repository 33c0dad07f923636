/* standby_plan.c: gives the tables of a step their tablets, and loads the new ones. */
#include <stdlib.h>

#include "base/config/optimization.h"
#include "base/encoding/backup_wire.h"
#include "base/encoding/standby_wire.h"
#include "base/mem.h"
#include "planner/catalog/cluster_setting.h"
#include "planner/catalog/database.h"
#include "server/backup/backup_view.h"
#include "server/backup/restore/origin_rows.h"
#include "server/backup/standby_rows.h"
#include "server/backup/standby_source.h"
#include "server/backup/standby_step.h"
#include "server/schema/rows/tablespace_sync.h"
#include "storage/kv_schema.h"
#include "storage/tablet/place.h"
#include "storage/tablet/store.h"
#include "storage/tablet/store_dir.h"

enum { TICK_OBJECT = 100 };
#define MS_NS UINT64_C(1000000)

int standby_refuse_request(struct err *err)
{
    err_set(err, ERR_PROTOCOL_VIOLATION, "standby request is malformed or out of sequence");
    return err_hint(
        err, "cairn_backup() is for internal use by cairnctl. See \"cairnctl standby --help\".");
}

static int fail_malformed(struct err *err)
{
    return err_set(err, ERR_DATA_CORRUPTED, "an object of the archive's catalog is malformed");
}

struct standby_change *standby_step_next(const struct standby_step *step, size_t *at)
{
    task_tick(step->sb->task, 1);
    while (*at < step->changes.entry_count)
        if (step->changes.entries[(*at)++].value)
            return step->changes.entries[*at - 1].value;
    return NULL;
}

bool standby_step_changes_objects(const struct standby_step *step)
{
    return step->changes.count > (intmap_get(&step->changes, OID_CLUSTER) != NULL);
}

struct kv_tables standby_step_list_staged(struct standby_step *step,
                                          bool (*is_chosen)(const struct standby_table *))
{
    const struct intmap *staged = &step->sb->staged;
    const struct kv_schema **schemas =
        arena_array(&step->arena, const struct kv_schema *, staged->count + 1);
    const struct standby_table *table;
    uint32_t count = 0;
    for (size_t at = 0; (table = standby_next_table(staged, &at));)
        if (is_chosen(table))
            schemas[count++] = table->next_schema ? table->next_schema : table->schema;
    return (struct kv_tables){schemas, count};
}

void standby_step_destroy(struct standby_step *step)
{
    const struct standby_change *change;
    if (!step)
        return;
    for (size_t at = 0; (change = standby_step_next(step, &at));)
        cat_object_unref(change->object);
    kv_stage_writer_destroy(step->writer);
    intmap_done(&step->changes);
    buf_done(&step->unplaced);
    intmap_done(&step->written);
    arena_done(&step->arena);
    free(step);
}

/* ---- beginning ---- */

static int check_origin(const struct standby_step *step, uint32_t level, struct err *err)
{
    const struct standby *sb = step->sb;
    const struct store *store = sb->s->node->store;
    struct cluster_role role;
    char own[33];
    cluster_role_read(sb->s->view.catalog, &role);
    store_cluster_text(store_cluster_id(store), own);
    if (role.kind != CLUSTER_STANDBY)
        return err_set(err, ERR_SERIALIZATION_FAILURE, "the standby was promoted");
    if (level > store_level(store)) {
        err_set(err, ERR_FEATURE_NOT_SUPPORTED,
                "the archive continues with cluster version %u, but the standby has version %u",
                level, store_level(store));
        return err_hint(err, "Upgrade the standby, and finalize the upgrade. It can still be "
                             "promoted with --now.");
    }
    if (strcmp(step->cluster, own) == 0)
        err_set(err, ERR_OBJECT_NOT_IN_PREREQUISITE_STATE, "the archive is this cluster's own");
    else if (*sb->head.origin && strcmp(step->cluster, sb->head.origin) != 0)
        err_set(err, ERR_OBJECT_NOT_IN_PREREQUISITE_STATE,
                "the archive now belongs to cluster %.8s, but the standby follows cluster %.8s",
                step->cluster, sb->head.origin);
    else if (step->origin.generation < role.generation)
        err_set(err, ERR_OBJECT_NOT_IN_PREREQUISITE_STATE,
                "the archive has generation %llu, but this cluster already has generation %llu",
                (unsigned long long)step->origin.generation, (unsigned long long)role.generation);
    else
        return 0;
    return err_hint(err,
                    "Run \"cairnctl standby follow\" with the archive of the current primary.");
}

static void reset_tables(struct standby *sb, const struct intmap *tables)
{
    struct standby_table *table;
    for (size_t at = 0; (table = standby_next_table(tables, &at)); task_tick(sb->task, 1)) {
        table->is_wanted = table->is_adopted = table->is_rewritten = false;
        table->next_schema = NULL;
    }
}

int standby_step_begin(struct standby *sb, struct buf_reader *in, struct buf *answer,
                       struct standby_step **out, struct err *err)
{
    struct standby_step *step = *out = mem_zalloc(1, sizeof *step);
    const struct standby_table *table;
    step->sb = sb;
    arena_init(&step->arena, &sb->s->account);
    intmap_init(&step->changes);
    intmap_init(&step->written);
    step->ts = buf_take_le64(in);
    step->is_reload = buf_take_u8(in);
    uint32_t level = buf_take_le32(in);
    standby_take_text(in, step->cluster, sizeof step->cluster);
    size_t len = buf_reader_left(in);
    if (in->bad || !len || step->ts <= sb->head.position || !(step->is_reload || sb->head.position))
        return standby_refuse_request(err);
    struct buf_reader origin = buf_reader_of(arena_memdup(&step->arena, in->at, len), len);
    if (!backup_origin_take(&origin, &step->origin))
        return standby_refuse_request(err);
    step->origin.generation += !step->origin.generation;
    if (session_view_refresh(sb->task, sb->s, err) || check_origin(step, level, err))
        return err->code;

    bool are_copied = false;
    if (origin_rows_are_copied(sb->task, sb->s->node, &are_copied, err))
        return err->code;
    step->has_origins = level >= BACKUP_FIRST_WITH_ORIGINS;
    step->replaces_origins = step->is_reload || step->has_origins != are_copied;

    /* The staged tables have rows as of the goal, which no other step would undo (SB5). */
    if ((!sb->head.stage || (sb->head.goal && sb->head.goal != step->ts)) &&
        standby_discard_staged(sb, err))
        return err->code;
    if (step->is_reload && sb->head.position)
        log_event(sb->s->node->log, LOG_WARN, "standby_reloads",
                  LOG_U64("applied_us", hlc_micros(sb->head.position)));
    sb->round++;
    reset_tables(sb, &sb->live);
    reset_tables(sb, &sb->staged);
    for (size_t at = 0; (table = standby_next_table(&sb->staged, &at));) {
        if (table->state != STANDBY_STAGED)
            continue;
        buf_put_le64(answer, table->source);
        buf_put_le16(answer, table->schema->n_shards);
    }
    return 0;
}

/* ---- objects ---- */

static void add_change(struct standby_step *step, uint32_t oid, struct cat_object *take_object)
{
    struct standby_change *change = arena_new(&step->arena, struct standby_change);
    *change = (struct standby_change){oid, take_object};
    intmap_put(&step->changes, oid, change);
}

/* The key of an object's row is its database and its OID. */
static bool find_oid(const struct history_version *v, struct arena *arena, uint32_t *oid)
{
    const struct key_part part = {.kind = PHYS_INT64, .dec_scale = -1};
    const uint8_t *at = v->key;
    struct datum value;
    for (int k = 0; k < 2; k++)
        if (!key_decode(&at, v->key + v->key_len, &part, &value, arena))
            return false;
    *oid = (uint32_t)value.u.i64;
    return true;
}

int standby_step_add_objects(struct standby_step *step, struct buf_reader *in, struct err *err)
{
    for (struct history_version v; history_take(in, &v);) {
        struct cat_object *obj = NULL;
        uint32_t oid;
        if (!find_oid(&v, &step->arena, &oid) || intmap_get(&step->changes, oid))
            return fail_malformed(err);
        if (v.kind == HISTORY_PUT && backup_view_decode(step->sb->task, &v, &obj, err))
            return err->code;
        add_change(step, oid, obj);
        if (obj && (obj->oid != oid || (obj->relation && !backup_view_is_sound(obj->relation))))
            return fail_malformed(err);
        if (!obj || obj->class_oid != CLASS_DATABASE)
            continue;
        /* Replication slots are not followed, so no changes are captured. */
        struct database_attributes attributes = database_attributes_get(obj);
        attributes.capture = CAPTURE_NONE;
        database_attributes_set(obj, attributes);
    }
    return in->bad ? fail_malformed(err) : 0;
}

/* A reload has sent all objects, so the others are dropped. */
static void drop_missing_objects(struct standby_step *step)
{
    const struct catalog *catalog = step->sb->s->view.catalog;
    const struct cat_object *obj;
    for (uint64_t at = 0; (obj = catalog_next(catalog, &at)); task_tick(step->sb->task, 1))
        if (!intmap_get(&step->changes, obj->oid))
            add_change(step, obj->oid, NULL);
}

/* A tablespace whose policy these nodes cannot meet gets groups on any nodes. */
static int define_tablespaces(struct standby_step *step, struct err *err)
{
    struct standby *sb = step->sb;
    const struct standby_change *change;
    for (size_t at = 0; (change = standby_step_next(step, &at));) {
        struct err unmet;
        if (!change->object || change->object->class_oid != CLASS_TABLESPACE)
            continue;
        if (tablespace_sync_follow(sb->task, sb->s->node, change->object, &unmet, err))
            return err->code;
        if (!unmet.code)
            continue;
        log_event(sb->s->node->log, LOG_WARN, "standby_tablespace_unplaced",
                  LOG_TEXT("tablespace", change->object->name), LOG_ERR(&unmet));
        buf_printf(&step->unplaced, "%s\"%s\"", step->unplaced.len ? ", " : "",
                   change->object->name);
    }
    return 0;
}

/* ---- tablets ---- */

/* Where a physical table of the primary belongs. */
struct placing {
    const struct kv_schema *source;
    const struct standby_table *home; /* The table of an index, or NULL. */
    uint32_t tablespace;
};

/* A table that was staged ahead of its job's commit may have been altered or moved since. */
static bool fits(const struct standby_table *table, const struct placing *p)
{
    const struct kv_schema *had = table->schema, *wanted = p->source;
    bool is_same = table->tablespace == p->tablespace && had->n_shards == wanted->n_shards &&
                   had->home == (p->home ? p->home->schema->id : had->id) &&
                   had->version <= wanted->version && had->n_columns == wanted->n_columns;
    for (uint32_t c = 0; is_same && c < had->n_columns; c++)
        is_same = had->columns[c].id == wanted->columns[c].id;
    return is_same;
}

static int drop_staged(struct standby_step *step, struct standby_table *take_table, struct err *err)
{
    struct kv_stage stage = standby_stage(step->sb);
    const struct kv_schema *schema = take_table->schema;
    int rc = standby_remove_table(step->sb, take_table, err);
    if (!rc)
        rc = kv_stage_drop(step->sb->task, &stage, (struct kv_tables){&schema, 1}, err);
    standby_table_destroy(take_table);
    return rc;
}

static int choose_tablets(struct standby *sb, const struct placing *p, struct kv_schema *schema,
                          struct err *err)
{
    if (kv_storage_id_next(sb->task, sb->s->node->kv, &schema->id, err))
        return err->code;
    schema->home = p->home ? p->home->schema->id : schema->id;
    for (uint32_t shard = 0; shard < schema->n_shards; shard++) {
        uint32_t *group = &schema->groups[shard];
        if (p->home)
            *group = p->home->schema->groups[shard];
        else if (standby_map_group(sb, p->tablespace, *group, group, err))
            return err->code;
    }
    return 0;
}

/* Returns the staged copy of a physical table, which may be new, or NULL after an error. */
static struct standby_table *stage_table(struct standby_step *step, const struct placing *p,
                                         struct err *err)
{
    struct standby *sb = step->sb;
    struct standby_table *table = intmap_get(&sb->staged, p->source->id);
    if (p->source->id < PLACE_SYSTEM_STORAGES || (table && table->is_wanted) ||
        (p->home && p->home->schema->n_shards != p->source->n_shards)) {
        fail_malformed(err);
        return NULL;
    }
    if (!table || !fits(table, p)) {
        if (table && drop_staged(step, table, err))
            return NULL;
        table = standby_table_create(p->source->id, &sb->s->account);
        table->tablespace = p->tablespace;
        table->is_unsaved = true;
        table->schema = kv_schema_copy(p->source, &table->arena);
        intmap_put(&sb->staged, table->source, table);
        if (choose_tablets(sb, p, table->schema, err))
            return NULL;
    }
    table->is_wanted = true;
    return table;
}

/* Gives a schema of a changed object the IDs and groups of its copy, and returns that copy. */
static struct standby_table *place_schema(struct standby_step *step, struct kv_schema *schema,
                                          struct placing p, struct err *err)
{
    struct standby_table *table = step->is_reload ? NULL : intmap_get(&step->sb->live, schema->id);
    p.source = schema;
    if (table && table->schema->n_shards != schema->n_shards) {
        fail_malformed(err);
        return NULL;
    }
    if (!table && !(table = stage_table(step, &p, err)))
        return NULL;
    schema->id = table->schema->id;
    schema->home = table->schema->home;
    memcpy(schema->groups, table->schema->groups, schema->n_shards * sizeof *schema->groups);
    table->is_adopted = table->state != STANDBY_LIVE;
    table->next_schema = schema;
    return table;
}

static int place_relation(struct standby_step *step, struct cat_object *obj, struct err *err)
{
    struct cat_relation *r = obj->relation;
    struct placing p = {.tablespace = r->tablespace};
    struct standby_table *table = place_schema(step, r->schema, p, err);
    if (!table)
        return err->code;
    /* An older snapshot must not find a table empty that had rows (transactions.md, S18). */
    table->is_rewritten = catalog_find(step->sb->s->view.catalog, obj->oid);
    r->storage = r->schema->id;
    p.home = table;
    for (struct cat_index *x = r->indexes; x < r->indexes + r->n_indexes; x++) {
        if (x->primary)
            x->schema = r->schema;
        else if (x->schema && !place_schema(step, x->schema, p, err))
            return err->code;
        x->storage = x->schema ? x->schema->id : 0;
    }
    return 0;
}

/* Stages the tables, or else the indexes, that the primary's jobs are filling (SB4). */
static int place_job_tables(struct standby_step *step, bool are_indexes, struct err *err)
{
    struct standby *sb = step->sb;
    struct buf_reader list = step->origin.staged;
    for (struct backup_staged staged; backup_staged_take(&list, &staged);) {
        struct kv_schema *schema;
        if (kv_schema_decode(staged.schema.at, buf_reader_left(&staged.schema), &step->arena,
                             &schema, err))
            return err->code;
        const struct standby_table *had = intmap_get(&sb->staged, schema->id);
        struct placing p = {schema, are_indexes ? intmap_get(&sb->staged, schema->home) : NULL};
        if ((schema->home != schema->id) != are_indexes || (had && had->is_wanted) ||
            (are_indexes && !(p.home && p.home->is_wanted)) ||
            (!step->is_reload && intmap_get(&sb->live, schema->id)))
            continue;
        p.tablespace = p.home ? p.home->tablespace
                       : had  ? had->tablespace
                              : standby_guess_tablespace(sb, schema->groups[0]);
        if (p.tablespace && !catalog_find(sb->s->view.catalog, p.tablespace))
            continue;
        if (!stage_table(step, &p, err))
            return err->code;
    }
    return 0;
}

static int place_tables(struct standby_step *step, struct buf_reader discarded, struct err *err)
{
    struct standby *sb = step->sb;
    const struct standby_change *change;
    struct standby_table *table;
    while (buf_reader_left(&discarded) && !discarded.bad)
        if ((table = intmap_get(&sb->staged, buf_take_le64(&discarded))) &&
            drop_staged(step, table, err))
            return err->code;
    for (size_t at = 0; (change = standby_step_next(step, &at)); task_tick(sb->task, TICK_OBJECT))
        if (change->object && change->object->relation && change->object->relation->schema &&
            place_relation(step, change->object, err))
            return err->code;
    if (place_job_tables(step, false, err) || place_job_tables(step, true, err))
        return err->code;
    for (size_t at = 0; (table = standby_next_table(&sb->staged, &at));)
        if (!table->is_wanted && drop_staged(step, table, err))
            return err->code;
    return 0;
}

static bool has_rows(const struct standby_table *table)
{
    return table->state == STANDBY_STAGED || table->loaded_shard_count;
}

static bool lacks_rows(const struct standby_table *table)
{
    return !has_rows(table);
}

/* If a group has lost staged tablets, the next attempt starts with a new stage. */
static int check_stage(struct standby *sb, int rc, struct err *err)
{
    struct err failure;
    if (rc != ERR_OBJECT_NOT_IN_PREREQUISITE_STATE)
        return rc;
    if (standby_discard_staged(sb, &failure))
        *err = failure;
    return err->code;
}

/* The tables and the goal are stored before their tablets are created (resharding.md, T12). */
static int prepare_tablets(struct standby_step *step, struct buf_reader discarded, struct err *err)
{
    struct standby *sb = step->sb;
    struct kv_stage stage = standby_stage(sb);
    int rc = kv_stage_resume(sb->task, &stage, standby_step_list_staged(step, has_rows), err);
    if (check_stage(sb, rc, err) || standby_begin(sb, err) || standby_fence(sb, err) ||
        place_tables(step, discarded, err))
        return err->code;
    sb->head.goal = sb->staged.count ? step->ts : 0;
    if (standby_commit(sb, err))
        return err->code;
    step->saved_at = env_mono_ns(sb->task->env);
    rc = kv_stage_create(sb->task, &stage, standby_step_list_staged(step, lacks_rows), err);
    return check_stage(sb, rc, err);
}

static void put_work(struct buf *out, storage_id source, uint16_t shard_count, uint16_t first,
                     enum standby_work work)
{
    buf_put_le64(out, source);
    buf_put_le16(out, shard_count);
    buf_put_le16(out, first);
    buf_put_u8(out, (uint8_t)work);
}

int standby_step_plan(struct standby_step *step, struct buf_reader *in, struct buf *answer,
                      struct err *err)
{
    struct standby *sb = step->sb;
    struct buf_reader discarded = standby_take_list(in);
    struct standby_table *table;
    if (in->bad || buf_reader_left(in) % sizeof(storage_id))
        return standby_refuse_request(err);
    if (standby_source_check(step, err))
        return err->code;
    if (step->is_reload)
        drop_missing_objects(step);
    /* Most steps change only rows, and need no further transaction. */
    if ((standby_step_changes_objects(step) || sb->staged.count ||
         buf_reader_left(&step->origin.staged)) &&
        (define_tablespaces(step, err) || prepare_tablets(step, discarded, err)))
        return err->code;
    for (size_t at = 0; (table = standby_next_table(&sb->staged, &at));) {
        if (table->state == STANDBY_STAGED)
            table->loaded_shard_count = 0;
        put_work(answer, table->source, table->schema->n_shards, table->loaded_shard_count,
                 table->state == STANDBY_STAGED ? STANDBY_LOAD_CHANGES : STANDBY_LOAD_ROWS);
    }
    put_work(answer, CATALOG_COUNTER, 1, 0, STANDBY_APPLY_CHANGES);
    put_work(answer, CATALOG_SEQUENCE, 1, 0, STANDBY_APPLY_CHANGES);
    if (step->has_origins)
        put_work(answer, JOB_STORAGE, 1, 0,
                 step->replaces_origins ? STANDBY_APPLY_ROWS : STANDBY_APPLY_CHANGES);
    while (!step->is_reload && buf_reader_left(in))
        if ((table = intmap_get(&sb->live, buf_take_le64(in))))
            put_work(answer, table->source, table->schema->n_shards, 0, STANDBY_APPLY_CHANGES);
    return 0;
}

/* ---- loading ---- */

static int finish_shard(struct standby_step *step, struct standby_table *table, struct err *err)
{
    struct standby *sb = step->sb;
    if (kv_stage_writer_flush(sb->task, step->writer, err))
        return err->code;
    kv_stage_writer_destroy(step->writer);
    step->writer = NULL;
    table->loaded_shard_count++;
    table->is_unsaved |= table->state == STANDBY_LOADING;
    mono_ns now = env_mono_ns(sb->task->env);
    if (now - step->saved_at < (uint64_t)OPTIMIZATION(standby_checkpoint_ms) * MS_NS)
        return 0;
    step->saved_at = now;
    return standby_begin(sb, err) || standby_fence(sb, err) ? (int)err->code
                                                            : standby_commit(sb, err);
}

/* The timestamp is below every snapshot. It rises with each step, and stays if one is repeated. */
int standby_step_load(struct standby_step *step, const struct standby_shard *rows, struct err *err)
{
    struct standby *sb = step->sb;
    struct standby_table *table = intmap_get(&sb->staged, rows->source);
    struct kv_stage stage = standby_stage(sb);
    if (!table || rows->shard != table->loaded_shard_count ||
        rows->shard >= table->schema->n_shards || (step->writer && step->loading != table))
        return standby_refuse_request(err);
    if (!step->writer)
        step->writer = kv_stage_writer_create(&stage, table->schema);
    step->loading = table;
    struct standby_rows batch = {table->schema, rows->shard, rows->versions, &sb->s->account};
    if (standby_rows_stage(sb->task, batch, step->writer, KV_STAGE_LOAD_TS + sb->head.step_count,
                           err))
        return err->code;
    return rows->is_last ? finish_shard(step, table, err) : 0;
}
