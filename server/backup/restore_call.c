/* restore_call.c: decodes the requests of a restore, checks their order, and commits it. */
#include "server/backup/restore_call.h"

#include <stdio.h>
#include <stdlib.h>
#include <zstd.h>

#include "base/config/optimization.h"
#include "base/encoding/backup_wire.h"
#include "base/mem.h"
#include "base/utf8.h"
#include "planner/catalog/catalog_temp.h"
#include "server/backup/backup.h"
#include "server/backup/backup_view.h"
#include "server/backup/prepared_recover.h"
#include "server/backup/restore/prepared_image.h"
#include "server/backup/restore/restore_check.h"
#include "server/backup/restore/restore_foreign.h"
#include "server/backup/restore/restore_load.h"
#include "server/backup/restore/restore_locale.h"
#include "server/backup/restore/restore_prepared.h"
#include "server/catalog/icu/icu_need.h"
#include "server/catalog/node_catalog.h"
#include "server/job/job.h"
#include "server/routine/routine.h"
#include "server/session/audit.h"
#include "storage/kv_cluster_version.h"

#define CLEANUP_NS_MAX UINT64_C(5000000000)
enum { VALIDATION_ATTEMPTS_MAX = 3, BYTES_PER_TICK = 64 };

/* The values are bits, so that a request can be allowed in several phases. */
enum phase { COLLECTING = 1, PLANNED = 2, STARTED = 4, LOADING = 8, JOINED = 16, BEGUN = 32 };

struct restore_call {
    struct task *task;
    struct session *s;
    struct buf *answer;
    enum phase phase;
    struct backup_view view;
    struct restore_request request;
    struct restore *restore;
    struct buf key;  /* The key of the job, from FIND. */
    uint64_t job_id; /* The job that FIND has found, or 0. */
    struct job *job;
    struct restore_load *load;
    struct restore_position position; /* How far BLOCKS has come in its shard. */
    struct buf block;
    uint64_t shared_count; /* The rows of SHARE since the last SAVE. */
};

static int refuse_request(struct err *err)
{
    err_set(err, ERR_PROTOCOL_VIOLATION, "backup request is malformed or out of sequence");
    return err_hint(
        err, "cairn_backup() is for internal use by cairnctl. See \"cairnctl backup --help\".");
}

/* Copies a sized text, as far as it is valid and fits. Returns whether that was all of it. */
static bool take_text(struct buf_reader *in, char *out, size_t size)
{
    size_t len = 0;
    const char *text = (const char *)buf_take_sized(in, &len);
    size_t kept = text ? utf8_valid_prefix(text, len < size ? len : size - 1) : 0;
    (void)snprintf(out, size, "%.*s", (int)kept, text ? text : "");
    return text && kept == len;
}

/* ---- planning ---- */

static int find_schema(struct restore_call *c, const char *name, struct err *err)
{
    const struct cat_object *obj;
    for (size_t at = 0; (obj = restore_plan_next(&c->view.objects, &at));)
        if (obj->class_oid == CLASS_NAMESPACE && strcmp(obj->name, name) == 0 &&
            !temp_is_schema_name(name) &&
            strcmp(backup_view_name(&c->view, obj->db_oid), c->s->database) == 0)
            c->request.root = obj;
    if (c->request.root)
        return 0;
    err_set(err, ERR_INVALID_SCHEMA_NAME,
            "the backup has no schema \"%s\" in database \"%s\" at that point in time", name,
            c->s->database);
    return err_hint(err,
                    "Specify its database with --database, or another point in time with --as-of.");
}

static int find_root(struct restore_call *c, const char *schema, const char *name, struct err *err)
{
    const struct cat_object *obj;
    if (c->request.scope == RESTORE_DATABASE) {
        for (size_t at = 0; (obj = restore_plan_next(&c->view.objects, &at));)
            if (obj->class_oid == CLASS_DATABASE && strcmp(obj->name, name) == 0)
                c->request.root = obj;
        if (c->request.root)
            return 0;
        err_set(err, ERR_INVALID_CATALOG_NAME,
                "the backup has no database \"%s\" at that point in time", name);
        return err_hint(err, "Specify another point in time with --as-of.");
    }
    if (c->request.scope == RESTORE_SCHEMA)
        return find_schema(c, schema, err);
    obj = backup_view_table(&c->view, c->s->database, schema, name);
    if (obj) {
        c->request.root = c->request.root ? c->request.root : obj;
        intmap_put(&c->request.tables, obj->oid, (void *)obj);
        return 0;
    }
    err_set(err, ERR_UNDEFINED_TABLE,
            "the backup has no table \"%s.%s\" in database \"%s\" at that point in time", schema,
            name, c->s->database);
    return err_hint(err,
                    "Specify its database with --database, or another point in time with --as-of.");
}

static void put_tables(struct restore_call *c)
{
    for (size_t i = 0; i < c->restore->targets.entry_count; i++, task_tick(c->task, 10)) {
        const struct restore_target *t = c->restore->targets.entries[i].value;
        char name[200] = "";
        if (t->saved)
            (void)snprintf(name, sizeof name, "%s.%s.%s",
                           backup_view_name(&c->view, t->saved->db_oid),
                           backup_view_name(&c->view, t->saved->namespace_oid), t->saved->name);
        buf_put_le64(c->answer, t->saved_id);
        buf_put_le16(c->answer, t->schema->n_shards);
        buf_put_sized(c->answer, name, strlen(name));
    }
}

/* Checks the new name, and reads the further tables of a set. */
static int complete_request(struct restore_call *c, struct buf_reader *in, struct err *err)
{
    const struct restore_request *request = &c->request;
    char schema[64], name[64];
    if (*request->name)
        return request->scope == RESTORE_SCHEMA || buf_reader_left(in) ? refuse_request(err) : 0;
    if (request->scope == RESTORE_DATABASE ||
        (request->scope == RESTORE_SCHEMA && !*request->schema))
        return err_set(err, ERR_INVALID_NAME, "the new name is empty or not UTF-8");
    while (buf_reader_left(in)) {
        if (request->scope == RESTORE_SCHEMA || !take_text(in, schema, sizeof schema) ||
            !take_text(in, name, sizeof name))
            return refuse_request(err);
        if (find_root(c, schema, name, err))
            return err->code;
        task_tick(c->task, (uint32_t)c->view.tables.count);
    }
    return 0;
}

static int plan(struct restore_call *c, struct buf_reader *in, struct err *err)
{
    struct restore_request *request = &c->request;
    char schema[64], name[64];
    if (!take_text(in, schema, sizeof schema) || !take_text(in, name, sizeof name) ||
        !take_text(in, request->schema, sizeof request->schema) ||
        !take_text(in, request->name, sizeof request->name))
        return in->bad ? refuse_request(err)
                       : err_set(err, ERR_INVALID_NAME, "a name is too long or not UTF-8");
    if (request->scope == RESTORE_CLUSTER && *name)
        request->scope = RESTORE_BARE_TABLE;
    if ((request->scope != RESTORE_CLUSTER &&
         (find_root(c, schema, name, err) || complete_request(c, in, err))) ||
        restore_open(c->task, c->s, request, &c->restore, err))
        return err->code;
    c->phase = PLANNED;
    return 0;
}

static int serve_plan(struct restore_call *c, struct buf_reader *in, struct err *err)
{
    uint8_t scope = buf_take_u8(in);
    c->request.is_same_cluster = buf_take_u8(in);
    uint8_t flags = buf_take_u8(in);
    c->request.has_settings = flags & RESTORE_WITH_SETTINGS;
    c->request.omits_tablespaces = flags & RESTORE_WITHOUT_TABLESPACES;
    c->request.has_origins = flags & RESTORE_WITH_ORIGINS;
    c->request.refuses_loss = flags & RESTORE_REFUSES_LOSS;
    c->request.moment = buf_take_le64(in);
    if (scope > RESTORE_SCHEMA || !c->request.moment)
        return refuse_request(err);
    c->request.scope = scope;
    if (plan(c, in, err))
        return err->code;
    buf_put_sized(c->answer, c->restore->plan.notes.data, c->restore->plan.notes.len);
    put_tables(c);
    return 0;
}

static int serve_objects(struct restore_call *c, struct buf_reader *in, struct err *err)
{
    return backup_view_add(c->task, &c->view, in, err);
}

static int serve_prepared(struct restore_call *c, struct buf_reader *in, struct err *err)
{
    return prepared_image_select(*in, &c->request.prepared, err);
}

/* ---- the job ---- */

static struct job_spec make_spec(const struct restore_call *c, const char *description)
{
    return (struct job_spec){.kind = JOB_RESTORE,
                             .description = description,
                             .arguments = c->key.data,
                             .arguments_len = c->key.len};
}

/* Records the outcome. A cleanup that waits for a group goes on in the background. */
static int end_job(struct restore_call *c, uint64_t id, uint64_t epoch, const struct err *failure,
                   struct err *err)
{
    mono_ns deadline = env_mono_ns(c->task->env) + CLEANUP_NS_MAX;
    task_deadline_set(c->task, deadline, ERR_QUERY_CANCELED, "the job's cleanup continues");
    int rc = job_external_end(c->task, c->s, id, epoch, failure, err);
    task_deadline_set(c->task, TASK_FOREVER, ERR_QUERY_CANCELED, "");
    if (env_mono_ns(c->task->env) >= deadline && !c->s->node->stopping)
        task_cancel_clear(c->task);
    return rc;
}

static int serve_find(struct restore_call *c, struct buf_reader *in, struct err *err)
{
    enum job_state state = JOB_RUNNING;
    struct restore_layout layout;
    struct err ignored; /* The job has its outcome already. */
    char key[600];
    bool is_whole = take_text(in, key, sizeof key);
    c->job_id = buf_take_le64(in);
    if (in->bad || c->key.len)
        return refuse_request(err);
    if (!is_whole)
        return err_set(err, ERR_INVALID_NAME, "a name is too long or not UTF-8");
    buf_printf(&c->key, "%s %u", key, c->s->db_oid);
    struct job_spec spec = make_spec(c, "");
    int rc = c->job_id ? job_external_get_state(c->task, c->s, c->job_id, &state, err)
                       : job_external_find(c->task, c->s, &spec, &c->job_id, err);
    restore_layout_init(&layout, &c->s->account);
    if (!rc && state == JOB_SUCCEEDED)
        (void)!end_job(c, c->job_id, 0, NULL, &ignored);
    else if (!rc && c->job_id)
        rc = restore_layout_load(c->task, &(struct job){.s = c->s, .id = c->job_id}, &layout, err);
    if (!rc && state == JOB_SUCCEEDED) /* The command ends once the cluster accepts writes. */
        rc = prepared_recover_run(c->task, c->s, err);
    buf_put_le64(c->answer, c->job_id);
    buf_put_le64(c->answer, layout.moment);
    buf_put_u8(c->answer, state == JOB_SUCCEEDED);
    restore_layout_done(&layout);
    return rc;
}

static int serve_start(struct restore_call *c, struct buf_reader *in, struct err *err)
{
    char description[400];
    uint64_t epoch = 0;
    if (!take_text(in, description, sizeof description) || !c->key.len || !c->request.moment)
        return refuse_request(err);
    struct job_spec spec = make_spec(c, description);
    if ((!c->job_id && job_external_begin(c->task, c->s, &spec, &c->job_id, err)) ||
        job_external_claim(c->task, c->s, c->job_id, &epoch, err) ||
        job_open(c->task, c->s, c->job_id, epoch, &c->job, err))
        return err->code;
    c->phase = STARTED;
    buf_put_le64(c->answer, c->job_id);
    buf_put_le64(c->answer, epoch);
    return 0;
}

static int serve_stage(struct restore_call *c, struct buf_reader *in, struct err *err)
{
    if (restore_load_open(c->restore, c->job, true, &c->load, err))
        return err->code;
    c->phase = LOADING;
    for (size_t i = 0; i < c->restore->targets.entry_count; i++) {
        const struct restore_target *t = c->restore->targets.entries[i].value;
        for (uint16_t shard = 0; t->saved && shard < t->schema->n_shards; shard++) {
            struct restore_position position = {t->saved_id, shard};
            if (restore_load_find_position(c->task, c->job, &position, err))
                return err->code;
            buf_put_le64(c->answer, position.row_count);
            buf_put_u8(c->answer, position.is_finished);
        }
    }
    buf_put_u8(c->answer, OPTIMIZATION(restore_stored_blocks) != 0);
    buf_put_le32(c->answer, (uint32_t)OPTIMIZATION(restore_checkpoint_ms));
    return 0;
}

static int serve_join(struct restore_call *c, struct buf_reader *in, struct err *err)
{
    uint64_t id = buf_take_le64(in), epoch = buf_take_le64(in);
    if (in->bad)
        return refuse_request(err);
    c->phase = JOINED;
    int rc = job_open(c->task, c->s, id, epoch, &c->job, err);
    return rc ? rc : restore_load_open(c->restore, c->job, false, &c->load, err);
}

static int serve_staged_rows(struct restore_call *c, struct buf_reader *in, struct err *err)
{
    struct restore_position position = {.saved_id = buf_take_le64(in)};
    position.shard = buf_take_le16(in);
    position.row_count = buf_take_le64(in);
    if (in->bad || !buf_reader_left(in))
        return refuse_request(err);
    struct buf_reader versions = buf_reader_of(in->at, buf_reader_left(in) - 1);
    position.is_finished = in->at[buf_reader_left(in) - 1];
    return restore_load_rows(c->load, &position, &versions, err);
}

static int load_block(struct restore_call *c, struct restore_position *position,
                      struct buf_reader *in, struct err *err)
{
    size_t len = 0;
    const uint8_t *frame = buf_take_sized(in, &len);
    if (in->bad)
        return refuse_request(err);
    buf_reserve(&c->block, RESTORE_BLOCK_BYTES_MAX);
    len = ZSTD_decompress(c->block.data, RESTORE_BLOCK_BYTES_MAX, frame, len);
    if (ZSTD_isError(len))
        return restore_rows_fail(position->saved_id, "cannot be decompressed", err);
    task_tick(c->task, (uint32_t)(len / BYTES_PER_TICK));
    struct buf_reader versions = buf_reader_of(c->block.data, len);
    return restore_load_rows(c->load, position, &versions, err);
}

static int serve_blocks(struct restore_call *c, struct buf_reader *in, struct err *err)
{
    struct restore_position start = {.saved_id = buf_take_le64(in)};
    start.shard = buf_take_le16(in);
    uint64_t row_count = buf_take_le64(in);
    bool is_first = buf_take_u8(in), is_last = buf_take_u8(in);
    if (is_first)
        c->position = start;
    if (in->bad || c->position.saved_id != start.saved_id || c->position.shard != start.shard ||
        c->position.is_finished)
        return refuse_request(err);
    while (buf_reader_left(in))
        if (load_block(c, &c->position, in, err))
            return err->code;
    if (!is_last)
        return 0;
    if (c->position.row_count != row_count)
        return restore_rows_fail(start.saved_id, "differ in number from its index", err);
    c->position.is_finished = true;
    return restore_load_rows(c->load, &c->position, in, err);
}

static int serve_share(struct restore_call *c, struct buf_reader *in, struct err *err)
{
    struct restore_position position = {.saved_id = buf_take_le64(in), .is_shared = true};
    position.shard = buf_take_le16(in);
    bool has_frames = buf_take_u8(in);
    if (in->bad)
        return refuse_request(err);

    while (buf_reader_left(in))
        if (has_frames ? load_block(c, &position, in, err)
                       : restore_load_rows(c->load, &position, in, err))
            return err->code;
    c->shared_count += position.row_count;
    return 0;
}

static int serve_save(struct restore_call *c, struct buf_reader *in, struct err *err)
{
    if (restore_load_save(c->load, err))
        return err->code;
    buf_put_le64(c->answer, c->shared_count);
    c->shared_count = 0;
    return 0;
}

static int serve_report(struct restore_call *c, struct buf_reader *in, struct err *err)
{
    struct job_report report = {c->job->id, c->job->epoch, .done = buf_take_le64(in)};
    bool is_paused = false;
    report.total = buf_take_le64(in);
    report.phase = buf_take_u8(in) ? "creating the objects" : "loading rows and indexes";
    int rc = in->bad ? refuse_request(err)
                     : job_external_report(c->task, c->s, &report, &is_paused, err);
    buf_put_u8(c->answer, is_paused);
    return rc;
}

static int serve_leave(struct restore_call *c, struct buf_reader *in, struct err *err)
{
    return buf_reader_left(in) ? refuse_request(err) : 0;
}

static int serve_abandon(struct restore_call *c, struct buf_reader *in, struct err *err)
{
    uint64_t id = buf_take_le64(in), epoch = buf_take_le64(in);
    enum job_state state = JOB_RUNNING;
    struct err failure, refusal;
    char reason[sizeof failure.message];
    (void)take_text(in, reason, sizeof reason);
    if (in->bad)
        return refuse_request(err);
    err_set(&failure, *reason ? ERR_SYSTEM_ERROR : ERR_QUERY_CANCELED, "%s",
            *reason ? reason : "cairnctl was interrupted");
    int rc = end_job(c, id, epoch, &failure, &refusal);
    if (job_external_get_state(c->task, c->s, id, &state, err))
        return err->code;
    /* The client would otherwise report success for a cluster that refuses writes. */
    if (state == JOB_SUCCEEDED && prepared_recover_run(c->task, c->s, err))
        return err->code;
    buf_put_u8(c->answer, state == JOB_SUCCEEDED);
    if (!rc || (state != JOB_RUNNING && state != JOB_PAUSED))
        return 0;
    *err = refusal;
    return rc;
}

/* ---- the final transaction ---- */

static void close_restore(struct restore_call *c)
{
    restore_load_close(c->load);
    restore_close(c->restore);
    c->load = NULL;
    c->restore = NULL;
}

/* The restore is planned again, because the catalog may have changed while the rows were loaded. */
static int serve_begin(struct restore_call *c, struct buf_reader *in, struct err *err)
{
    c->phase = BEGUN;
    close_restore(c);
    if (restore_open(c->task, c->s, &c->request, &c->restore, err) ||
        (c->job ? restore_load_adopt(c->restore, c->job, err) : restore_number(c->restore, err)))
        return err->code;
    return restore_put_objects(c->restore, err);
}

static int serve_rows(struct restore_call *c, struct buf_reader *in, struct err *err)
{
    const struct restore_target *t = restore_find_target(c->restore, buf_take_le64(in), err);
    if (!t)
        return err->code;
    return c->job && t->table ? refuse_request(err) : restore_rows_write(t, in, err);
}

static int serve_index(struct restore_call *c, struct buf_reader *in, struct err *err)
{
    return restore_finish_target(c->restore, buf_take_le64(in), err);
}

static int end_transaction(struct restore_call *c, bool commits, struct err *err)
{
    return c->s->above->routines->end(c->task, c->s, commits, false, err);
}

/* Validates a foreign key in a new transaction, or the use of ICU if `key_oid` is 0. */
static int validate(struct restore_call *c, uint32_t table_oid, uint32_t key_oid, struct err *err)
{
    struct arena arena;
    struct ddl d = {.task = c->task, .s = c->s, .arena = &arena};
    struct err ignored; /* A rollback takes effect even if it reports an error. */
    arena_init(&arena, &c->s->account);
    c->s->txn.isolation = KV_READ_COMMITTED;
    c->s->txn.ran_statement = true;
    int rc = ddl_begin(&d, err);
    if (!rc)
        rc = key_oid ? restore_foreign_validate(&d, table_oid, key_oid, err)
                     : restore_locale_verify(&d, table_oid, err);
    ddl_done(&d);
    int ended = end_transaction(c, !rc, rc ? &ignored : err);
    return rc ? rc : ended;
}

/* The restore has been committed, so a failure only adds a note. */
static void validate_keys(struct restore_call *c, const struct buf *unchecked)
{
    for (size_t at = 0; at < unchecked->len; at += 8) {
        const struct cat_constraint *key;
        struct err failure;
        int rc = ERR_SERIALIZATION_FAILURE;
        for (int i = 0; rc == ERR_SERIALIZATION_FAILURE && i < VALIDATION_ATTEMPTS_MAX; i++)
            rc = validate(c, load_le32(unchecked->data + at), load_le32(unchecked->data + at + 4),
                          &failure);
        const struct cat_object *table =
            rc ? catalog_view_constraint(&c->s->view, load_le32(unchecked->data + at + 4), &key)
               : NULL;
        if (!table)
            continue;
        size_t begun = buf_begin_sized(c->answer);
        buf_printf(c->answer, "NOT VALID: foreign key \"%s\" of \"%s\": %s", key->name, table->name,
                   rc == ERR_FOREIGN_KEY_VIOLATION ? "some of the referenced rows do not exist"
                                                   : failure.message);
        buf_end_sized(c->answer, begun);
    }
}

/* Names the committed tables that are not valid under their new ICU library. */
static void validate_tables(struct restore_call *c, const struct buf *doubtful)
{
    struct catalog *catalog = node_catalog_get(c->s->node->catalog, NULL);
    for (size_t at = 0; at < doubtful->len && !task_is_cancelled(c->task); at += 4) {
        const struct cat_object *table = catalog_find(catalog, load_le32(doubtful->data + at));
        const struct icu_need *need = table ? icu_need_list(c->task, catalog) : NULL;
        struct err failure;
        task_tick(c->task, 10);
        while (need && need->database->oid != table->db_oid)
            need = need->next;
        if (!need || !validate(c, table->oid, 0, &failure))
            continue;
        size_t begun = buf_begin_sized(c->answer);
        buf_printf(c->answer,
                   "NOT VALID under this cluster's ICU library: table \"%s\" of database "
                   "\"%s\": %s; run cairnctl check",
                   table->name, need->database->name, failure.message);
        buf_end_sized(c->answer, begun);
    }
    catalog_unref(catalog);
}

static int keep_prepared(struct restore_call *c, struct err *err)
{
    if (c->request.scope != RESTORE_CLUSTER || !c->request.has_origins)
        return 0;
    int rc = restore_prepared_adapt(c->restore, err);
    return rc ? rc : prepared_recover_schedule(&c->restore->d, err);
}

static int serve_commit(struct restore_call *c, struct buf_reader *in, struct err *err)
{
    struct buf unchecked = {0}, doubtful = {0};
    struct err ignored; /* The cluster finishes the cleanup of a job that has its outcome. */
    int rc = restore_check_whole(c->restore, err);
    if (!rc)
        rc = keep_prepared(c, err);
    if (!rc)
        rc = restore_check_rows(&c->restore->plan, err);
    if (!rc)
        rc = restore_foreign_create(&c->restore->plan, &unchecked, err);
    if (!rc)
        rc = restore_check_losses(c->restore, err);
    if (!rc)
        rc = restore_capture_rows(c->restore, err);
    if (!rc)
        restore_locale_list_doubtful(&c->restore->plan, &doubtful);
    if (!rc && c->job)
        rc = job_complete(c->task, c->job, err);
    buf_put(c->answer, c->restore->plan.notes.data, c->restore->plan.notes.len);
    close_restore(c);
    if (!rc)
        rc = end_transaction(c, true, err);
    if (!rc)
        rc = prepared_recover_run(c->task, c->s, err);
    if (!rc) {
        validate_keys(c, &unchecked);
        validate_tables(c, &doubtful);
    }
    if (!rc && c->job)
        (void)!end_job(c, c->job->id, c->job->epoch, NULL, &ignored);
    buf_done(&unchecked);
    buf_done(&doubtful);
    return rc;
}

/* ---- requests ---- */

static const struct {
    uint8_t request, phases;
    bool ends;
    int (*serve)(struct restore_call *c, struct buf_reader *in, struct err *err);
} handlers[] = {
    {BACKUP_ASK_OBJECTS, COLLECTING, false, serve_objects},
    {BACKUP_ASK_BEGIN, PLANNED | LOADING, false, serve_begin},
    {BACKUP_ASK_ROWS, BEGUN, false, serve_rows},
    {BACKUP_ASK_INDEX, BEGUN, false, serve_index},
    {BACKUP_ASK_COMMIT, BEGUN, true, serve_commit},
    {RESTORE_ASK_FIND, COLLECTING, false, serve_find},
    {RESTORE_ASK_PREPARED, COLLECTING, false, serve_prepared},
    {RESTORE_ASK_PLAN, COLLECTING, false, serve_plan},
    {RESTORE_ASK_START, PLANNED, false, serve_start},
    {RESTORE_ASK_STAGE, STARTED, false, serve_stage},
    {RESTORE_ASK_JOIN, PLANNED, false, serve_join},
    {RESTORE_ASK_ROWS, LOADING | JOINED, false, serve_staged_rows},
    {RESTORE_ASK_BLOCKS, LOADING | JOINED, false, serve_blocks},
    {RESTORE_ASK_SHARE, LOADING | JOINED, false, serve_share},
    {RESTORE_ASK_SAVE, LOADING | JOINED, false, serve_save},
    {RESTORE_ASK_REPORT, LOADING | JOINED, false, serve_report},
    {RESTORE_ASK_LEAVE, COLLECTING | PLANNED | JOINED, true, serve_leave},
    {RESTORE_ASK_ABANDON, COLLECTING, true, serve_abandon},
};

struct restore_call *restore_call_create(struct task *task, struct session *s, struct buf *answer)
{
    struct restore_call *c = mem_alloc(sizeof *c);
    *c = (struct restore_call){.task = task,
                               .s = s,
                               .answer = answer,
                               .phase = COLLECTING,
                               .request.backup = &c->view.objects};
    intmap_init(&c->request.tables);
    backup_view_init(&c->view);
    return c;
}

int restore_call_serve(struct restore_call *c, uint8_t request, struct buf_reader *in,
                       bool *has_ended, struct err *err)
{
    for (size_t i = 0; i < sizeof handlers / sizeof *handlers; i++) {
        if (handlers[i].request != request || !(handlers[i].phases & c->phase))
            continue;
        *has_ended = handlers[i].ends;
        return handlers[i].serve(c, in, err);
    }
    return refuse_request(err);
}

/* Appends the new name of what is restored, or those of a set of tables. */
static void put_names(const struct restore_call *c, struct buf *out)
{
    const struct restore_request *request = &c->request;
    const struct cat_object *table;
    if (!request->tables.count)
        buf_put_text(out, *request->name ? request->name : request->schema);
    for (size_t at = 0; (table = restore_plan_next(&request->tables, &at));)
        buf_printf(out, "%s%s.%s", out->len ? "," : "",
                   *request->schema ? request->schema
                                    : backup_view_name(&c->view, table->namespace_oid),
                   *request->name ? request->name : table->name);
}

void restore_call_destroy(struct restore_call *c, const struct err *failure)
{
    struct buf name = {0};
    put_names(c, &name);
    struct audit_statement line = {.class = AUDIT_ROLE | AUDIT_DDL | AUDIT_WRITE,
                                   .command = "RESTORE",
                                   .text = "",
                                   .object_name = name.len ? buf_text(&name) : NULL,
                                   .failure = failure};
    close_restore(c);
    if (c->phase & (STARTED | LOADING | BEGUN))
        audit_statement(c->s, &line);
    job_close(c->job);
    backup_view_clear(c->task, &c->view);
    intmap_done(&c->request.tables);
    buf_done(&c->request.prepared);
    buf_done(&name);
    buf_done(&c->key);
    buf_done(&c->block);
    free(c);
}

const struct job_ops restore_job_ops = {.cleanup = restore_load_drop_staged};
