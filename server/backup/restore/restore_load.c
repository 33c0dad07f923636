/* restore_load.c: creates, fills and adopts the staged tablets of a restore. */
#include "server/backup/restore/restore_load.h"

#include <stdlib.h>

#include "base/config/optimization.h"
#include "base/mem.h"
#include "planner/catalog/deparse/partition.h"
#include "planner/catalog/index_kind.h"
#include "planner/catalog/physical.h"
#include "server/backup/restore/restore_locale.h"
#include "server/backup/restore/restore_tablespace.h"
#include "server/schema/rows/ddl_backfill.h"
#include "server/schema/rows/ddl_reshard.h"
#include "server/schema/rows/ddl_verify.h"
#include "server/schema/rows/entry_sorter.h"
#include "server/schema/rows/likely_schemas.h"
#include "server/schema/rows/writer_settings.h"
#include "storage/kv_schema.h"
#include "storage/kv_stage.h"
#include "storage/tablet/store_regions.h"

/* This bit and the new ID of an index form the slot which says that the index was given up. */
#define SLOT_GIVEN_UP (UINT64_C(1) << 62)
/* This slot has the first plan's fingerprint as a u64. A job from store format 9 lacks it. */
#define SLOT_FINGERPRINT (UINT64_C(1) << 61)

struct restore_load {
    struct restore *r;
    struct job *job;
    struct kv_stage stage;
    /* The table that has unsaved rows, or NULL. The remaining fields belong to it. */
    const struct restore_target *target;
    struct kv_stage_writer *writer;
    struct cat_object *indexed; /* A copy of the table without the indexes that are not staged. */
    struct entry_sorter **sorters; /* They are numbered as for ddl_sort_rows. */
    uint32_t sorter_count;
    struct restore_position *positions; /* One for each shard. Its ID is 0 if nothing is unsaved. */
    struct writer_settings settings;    /* Allocated in the arena of `indexed` on first use. */
    mono_ns began_at;
};

static struct kv_stage get_stage(const struct job *job)
{
    return (struct kv_stage){.kv = job->s->node->kv,
                             .job = job->id,
                             .epoch = (uint32_t)job->epoch,
                             .skips_compression = true};
}

/* Iterates over the targets that are not part of the catalog. */
static struct restore_target *next_table(const struct restore *r, size_t *at)
{
    while (*at < r->targets.entry_count) {
        struct restore_target *t = r->targets.entries[(*at)++].value;
        task_tick(r->d.task, 100);
        if (t && t->table)
            return t;
    }
    return NULL;
}

/* ---- the layout ---- */

/* Returns whether the functions of `x` read no table, and have only one likely search path. The
 * loader uses one path for all indexes of a table. */
static bool is_self_contained(struct ddl *d, const struct cat_object *table,
                              const struct cat_index *x)
{
    struct writer_settings own, shared;
    uint32_t part = likely_schemas_part_of(x);
    if (!likely_schemas_are_needed(d, table, part))
        return true;
    writer_settings_init(&own, d, table, part);
    writer_settings_init(&shared, d, table, 0);
    return (own.path_count == 1 || own.is_path_stored) &&
           strcmp(own.paths[0], shared.paths[0]) == 0 &&
           !likely_schemas_may_read_database(d, table, part);
}

/* Returns whether the entries of `x` can be computed from each row alone, and are as unique as
 * those of `saved` were. Other indexes are built by the final transaction. */
static bool may_stage(struct ddl *d, const struct cat_object *table, const struct cat_index *x,
                      const struct cat_index *saved)
{
    for (uint32_t k = 0; (x->unique || x->constraint_oid) && k < x->n_keys; k++)
        if (x->keys[k].sort_version != saved->keys[k].sort_version)
            return false;
    if (saved->keys->libraries) /* A staged index would keep the saved stamp. */
        return false;
    return !x->primary && x->valid && x->form != INDEX_EMPTY && x->form != INDEX_VECTOR &&
           !is_partitioned(table) && is_self_contained(d, table, x) &&
           OPTIMIZATION(restore_staged_indexes);
}

static int choose_storages(struct restore *r, const struct restore_target *t, struct err *err)
{
    struct cat_object *copy = cat_object_copy(t->table);
    const struct cat_relation *rel = copy->relation;
    rel->schema->groups = NULL; /* They may be those of another cluster. */
    int rc = ddl_plan_storages(&r->d, copy, err);
    if (!rc)
        restore_layout_add(&r->layout, t->saved_id, rel->schema, phys_primary(rel));
    for (uint32_t i = 0; !rc && i < rel->n_indexes; i++) {
        const struct cat_index *x = &rel->indexes[i], *saved = &t->table->relation->indexes[i];
        /* With another locale or function, an expression can give two rows the same key. */
        bool may_conflict = (x->unique || x->constraint_oid) &&
                            (restore_locale_differs(&r->plan) || r->plan.has_other_code);
        if (!may_conflict && may_stage(&r->d, copy, x, saved))
            restore_layout_add(&r->layout, saved->storage, x->schema, x);
    }
    cat_object_unref(copy);
    return rc;
}

static int apply_layout(struct restore *r, struct restore_target *t, struct err *err)
{
    const struct cat_relation *rel = t->table->relation;
    if (r->layout.moment != r->plan.request->moment || !restore_layout_apply(&r->layout, t->table))
        return err_set(err, ERR_SERIALIZATION_FAILURE, "the job restores another point in time");
    if (store_group_tablespace(r->d.s->node->store, rel->schema->groups[0]) != rel->tablespace) {
        err_set(err, ERR_OBJECT_NOT_IN_PREREQUISITE_STATE,
                "the tablespace for table \"%s\" has changed during the restore", t->table->name);
        return err_hint(err, "Run the command again.");
    }
    intmap_put(&r->staged, rel->storage, rel->schema);
    for (uint32_t i = 0; i < rel->n_indexes; i++)
        if (rel->indexes[i].storage)
            intmap_put(&r->staged, rel->indexes[i].storage, rel->indexes[i].schema);
    return 0;
}

static struct kv_tables list_staged(struct restore *r)
{
    const struct kv_schema **schemas =
        arena_array(&r->arena, const struct kv_schema *, r->staged.count + 1);
    uint32_t count = 0;
    for (size_t i = 0; i < r->staged.entry_count; i++)
        if (r->staged.entries[i].value)
            schemas[count++] = r->staged.entries[i].value;
    return (struct kv_tables){schemas, count};
}

/* Index expressions need the planned types and collations, which are not stored yet. */
static int show_objects(struct restore *r, struct err *err)
{
    struct session *s = r->d.s;
    const struct cat_object *obj;
    if (!s->txn.overlay)
        s->txn.overlay = catalog_overlay_create();
    for (size_t at = 0; (obj = restore_plan_next(&r->plan.objects, &at)); task_tick(r->d.task, 100))
        catalog_overlay_put(s->txn.overlay, obj->oid, cat_object_ref(obj), r->d.seq);
    return session_view_refresh(r->d.task, s, err);
}

static int save_fingerprint(struct restore *r, struct job *job, struct err *err)
{
    uint8_t bytes[8];
    if (!restore_plan_joins_database(&r->plan))
        return 0;
    store_le64(bytes, r->plan.fingerprint);
    return job_save_now(r->d.task, job, SLOT_FINGERPRINT,
                        &(struct buf){.data = bytes, .len = sizeof bytes}, 0, err);
}

/* Fails if the job's rows were converted for other objects than this plan uses (RS2). */
static int check_fingerprint(struct restore *r, struct job *job, struct err *err)
{
    struct buf bytes = {0};
    int rc = job_load(r->d.task, job, SLOT_FINGERPRINT, &bytes, NULL, err);
    bool is_same = bytes.len == sizeof(uint64_t) ? load_le64(bytes.data) == r->plan.fingerprint
                                                 : !r->plan.converts;
    buf_done(&bytes);
    if (rc || is_same)
        return rc;
    err_set(err, ERR_OBJECT_NOT_IN_PREREQUISITE_STATE,
            "an object that the restored rows depend on has changed during the restore");
    return err_hint(err, "Run the command again.");
}

static int prepare_tables(struct restore_load *load, bool is_first, struct err *err)
{
    struct restore *r = load->r;
    struct task *task = r->d.task;
    struct restore_target *t;
    if ((is_first &&
         (restore_reserve_cluster(r, err) || restore_tablespace_define(&r->plan, err))) ||
        restore_layout_load(task, load->job, &r->layout, err) || restore_number(r, err) ||
        show_objects(r, err))
        return err->code;
    bool is_new = is_first && !r->layout.moment;
    if (is_new ? save_fingerprint(r, load->job, err) : check_fingerprint(r, load->job, err))
        return err->code;
    if (is_new)
        r->layout.moment = r->plan.request->moment;
    for (size_t at = 0; (t = next_table(r, &at));) {
        if (ddl_switch_database(&r->d, t->table->db_oid, err) ||
            (is_new && choose_storages(r, t, err)) || apply_layout(r, t, err))
            return err->code;
        restore_rows_prepare(t);
    }
    if (ddl_switch_database(&r->d, r->own_db_oid, err))
        return err->code;
    if (!is_new)
        return is_first ? kv_stage_resume(task, &load->stage, list_staged(r), err) : 0;
    int rc = kv_stage_create(task, &load->stage, list_staged(r), err);
    return rc ? rc : restore_layout_save(task, load->job, &r->layout, err);
}

int restore_load_open(struct restore *r, struct job *job, bool is_first, struct restore_load **out,
                      struct err *err)
{
    struct restore_load *load = mem_alloc(sizeof *load);
    *load = (struct restore_load){.r = r, .job = job, .stage = get_stage(job)};
    if (prepare_tables(load, is_first, err)) {
        restore_load_close(load);
        return err->code;
    }
    *out = load;
    return 0;
}

/* ---- one table at a time ---- */

static const struct cat_index *get_index(const struct restore_load *load, uint32_t sorter)
{
    const struct cat_relation *rel = load->indexed->relation;
    return &rel->indexes[sorter - !phys_primary(rel)];
}

static void begin_table(struct restore_load *load, const struct restore_target *t)
{
    load->target = t;
    load->writer = kv_stage_writer_create(&load->stage, t->schema);
    load->positions = mem_zalloc(t->schema->n_shards, sizeof *load->positions);
    load->began_at = env_mono_ns(load->r->d.task->env);
    load->indexed = cat_object_copy(t->table);
    struct cat_relation *rel = load->indexed->relation;
    uint32_t kept = 0;
    for (uint32_t i = 0; i < rel->n_indexes; i++)
        if (rel->indexes[i].storage)
            rel->indexes[kept++] = rel->indexes[i];
    rel->n_indexes = kept;
    load->sorter_count = kept + !phys_primary(rel);
    load->sorters = mem_zalloc(load->sorter_count, sizeof(struct entry_sorter *));
    /* Another connection of the restore usually sorts on this node too. */
    for (uint32_t i = 1; i < load->sorter_count; i++)
        load->sorters[i] = entry_sorter_create(load->r->d.s, get_index(load, i)->schema,
                                               2 * (load->sorter_count - 1));
}

static void end_table(struct restore_load *load)
{
    for (uint32_t i = 0; i < load->sorter_count; i++)
        entry_sorter_destroy(load->r->d.task, load->sorters[i]);
    kv_stage_writer_destroy(load->writer);
    cat_object_unref(load->indexed);
    free(load->sorters);
    free(load->positions);
    *load = (struct restore_load){.r = load->r, .job = load->job, .stage = load->stage};
}

void restore_load_close(struct restore_load *load)
{
    if (!load)
        return;
    end_table(load);
    if (load->r->d.s->txn.overlay)
        catalog_overlay_rollback(load->r->d.s->txn.overlay, load->r->d.seq);
    free(load);
}

static int save_byte(struct restore_load *load, uint64_t slot, uint8_t byte, uint64_t work,
                     struct err *err)
{
    return job_save_now(load->r->d.task, load->job, slot, &(struct buf){.data = &byte, .len = 1},
                        work, err);
}

/* Leaves an index to the final transaction, which reports what is wrong with it. */
static int give_up_index(struct restore_load *load, uint32_t sorter, struct err *err)
{
    entry_sorter_destroy(load->r->d.task, load->sorters[sorter]);
    load->sorters[sorter] = NULL;
    return save_byte(load, SLOT_GIVEN_UP | get_index(load, sorter)->storage, true, 0, err);
}

static int write_entries(struct restore_load *load, uint32_t sorter, struct err *err)
{
    struct task *task = load->r->d.task;
    const struct cat_index *x = get_index(load, sorter);
    struct kv_stage_writer *writer = kv_stage_writer_create(&load->stage, x->schema);
    struct buf last = {0};
    struct kv_entry e;
    int rc = 0;
    while (!rc && !(rc = entry_sorter_next(task, load->sorters[sorter], &e, err)) && e.key) {
        if (x->unique && last.len == e.key_len && memcmp(buf_text(&last), e.key, e.key_len) == 0) {
            rc = give_up_index(load, sorter, err);
            break;
        }
        if (x->unique) {
            buf_reset(&last);
            buf_put(&last, e.key, e.key_len);
        }
        struct history_version v = {HISTORY_PUT, KV_STAGE_LOAD_TS, e.key,
                                    e.row,       e.key_len,        e.row_len};
        rc = kv_stage_writer_put(task, writer, e.shard, &v, err);
    }
    if (!rc)
        rc = kv_stage_writer_flush(task, writer, err);
    kv_stage_writer_destroy(writer);
    buf_done(&last);
    return rc;
}

static uint64_t get_slot(const struct restore_position *position)
{
    return position->saved_id << 16 | position->shard;
}

int restore_load_save(struct restore_load *load, struct err *err)
{
    if (!load->target)
        return 0;
    int rc = kv_stage_writer_flush(load->r->d.task, load->writer, err);
    for (uint32_t i = 1; !rc && i < load->sorter_count; i++)
        if (load->sorters[i])
            rc = write_entries(load, i, err);
    for (uint32_t shard = 0; !rc && shard < load->target->schema->n_shards; shard++) {
        const struct restore_position *position = &load->positions[shard];
        if (position->saved_id)
            rc = save_byte(load, get_slot(position), position->is_finished, position->row_count,
                           err);
    }
    end_table(load);
    return rc;
}

int restore_load_find_position(struct task *task, struct job *job,
                               struct restore_position *position, struct err *err)
{
    struct buf bytes = {0};
    int rc = job_load(task, job, get_slot(position), &bytes, &position->row_count, err);
    position->is_finished = !rc && bytes.len && bytes.data[0];
    buf_done(&bytes);
    return rc;
}

/* ---- rows ---- */

static bool has_computed_index(const struct restore_load *load)
{
    for (uint32_t i = 1; i < load->sorter_count; i++)
        if (get_index(load, i)->predicate || index_has_expressions(get_index(load, i)))
            return true;
    return false;
}

static int sort_entries(struct restore_load *load, const struct restore_rows *rows, struct err *err)
{
    struct ddl *d = &load->r->d;
    const uint32_t *ids;
    struct batch batch = {.n_rows = rows->count,
                          .n_cols = ddl_column_ids(d, load->indexed->relation, &ids),
                          .arena = d->arena};
    batch.cols = arena_array(d->arena, struct vec, batch.n_cols);
    for (uint32_t c = 0; c < batch.n_cols; c++)
        batch.cols[c] = rows->columns[kv_schema_column(load->target->schema, ids[c])];
    int rc = ddl_sort_rows(d, load->indexed, &batch, load->sorters, err);
    if (!rc || ddl_verify_is_fatal(rc) || !has_computed_index(load))
        return rc;
    err_clear(err);
    for (; load->sorter_count > 1; load->sorter_count--)
        if (give_up_index(load, load->sorter_count - 1, err))
            return err->code;
    return 0;
}

static int load_batch(struct restore_load *load, struct restore_position *position,
                      struct buf_reader *versions, struct err *err)
{
    const struct restore_target *t = load->target;
    struct ddl *d = &load->r->d;
    struct restore_rows rows;
    if (restore_rows_take(t, versions, d->arena, &rows, err))
        return err->code;
    if (rows.has_new_sort_key)
        return err_set(err, ERR_COLLATION_MISMATCH,
                       "the primary key of table \"%s\" has other sort keys than in the backup",
                       t->table->name);
    for (uint32_t i = 0; i < rows.count; i++) {
        struct history_version *v = &rows.versions[i];
        uint32_t shard = kv_schema_shard_of(t->schema, v->key, (uint32_t)v->key_len);
        v->ts = KV_STAGE_LOAD_TS;
        if (kv_stage_writer_put(d->task, load->writer, shard, v, err))
            return err->code;
    }
    position->row_count += rows.count;
    return load->sorter_count > 1 ? sort_entries(load, &rows, err) : 0;
}

static int load_batches(struct restore_load *load, struct restore_position *position,
                        struct buf_reader *versions, struct err *err)
{
    struct ddl *d = &load->r->d;
    struct arena batch_arena;
    bool needs_settings = has_computed_index(load);
    arena_init(&batch_arena, &d->s->account);
    d->arena = load->indexed->arena;
    if (needs_settings && !load->settings.path_count)
        writer_settings_init(&load->settings, d, load->target->table, 0);
    int rc = needs_settings ? writer_settings_enter(&load->settings, d, 0, err) : 0;
    for (d->arena = &batch_arena; !rc && buf_reader_left(versions); arena_reset(&batch_arena))
        rc = load_batch(load, position, versions, err);
    if (needs_settings)
        rc = writer_settings_leave(&load->settings, d, rc, err);
    d->arena = &load->r->arena;
    arena_done(&batch_arena);
    return rc;
}

int restore_load_rows(struct restore_load *load, struct restore_position *position,
                      struct buf_reader *versions, struct err *err)
{
    struct restore *r = load->r;
    const struct restore_target *t = intmap_get(&r->targets, position->saved_id);
    if (!t || !t->table || position->shard >= t->schema->n_shards)
        return restore_rows_fail(position->saved_id, "were not expected", err);
    if (load->target != t && restore_load_save(load, err))
        return err->code;
    if (!load->target)
        begin_table(load, t);
    if (ddl_switch_database(&r->d, t->table->db_oid, err) ||
        load_batches(load, position, versions, err) ||
        ddl_switch_database(&r->d, r->own_db_oid, err))
        return err->code;
    if (!position->is_shared)
        load->positions[position->shard] = *position;
    uint64_t unsaved_ms = (env_mono_ns(r->d.task->env) - load->began_at) / 1000000;
    if (unsaved_ms >= (uint64_t)OPTIMIZATION(restore_checkpoint_ms) && restore_load_save(load, err))
        return err->code;
    /* A new cluster has no application to yield to. */
    return r->plan.request->scope == RESTORE_CLUSTER ? 0 : job_yield(r->d.task, load->job, err);
}

/* ---- the end ---- */

static int check_finished(struct restore *r, struct job *job, const struct restore_target *t,
                          struct err *err)
{
    const struct cat_relation *rel = t->table->relation;
    struct buf mark = {0};
    int rc = 0;
    for (uint16_t shard = 0; !rc && shard < rel->schema->n_shards; shard++) {
        struct restore_position position = {t->saved_id, shard};
        rc = restore_load_find_position(r->d.task, job, &position, err);
        if (!rc && !position.is_finished)
            rc = restore_rows_fail(t->saved_id, "were not received", err);
    }
    for (uint32_t i = phys_primary(rel) ? 1 : 0; !rc && i < rel->n_indexes; i++) {
        rc = job_load(r->d.task, job, SLOT_GIVEN_UP | rel->indexes[i].storage, &mark, NULL, err);
        if (!rc && mark.len)
            intmap_remove(&r->staged, rel->indexes[i].storage);
    }
    buf_done(&mark);
    return rc;
}

int restore_load_adopt(struct restore *r, struct job *job, struct err *err)
{
    struct kv_stage stage = get_stage(job);
    struct restore_target *t;
    if (restore_layout_load(r->d.task, job, &r->layout, err) || restore_number(r, err) ||
        check_fingerprint(r, job, err))
        return err->code;
    for (size_t at = 0; (t = next_table(r, &at));)
        if (apply_layout(r, t, err) || check_finished(r, job, t, err))
            return err->code;
    return kv_stage_adopt(r->d.task, &stage, r->d.txn, list_staged(r), false, err);
}

int restore_load_drop_staged(struct task *task, struct job *job, struct err *err)
{
    return kv_stage_close(task, job->s->node->kv, job->id, (struct kv_tables){0}, err);
}
