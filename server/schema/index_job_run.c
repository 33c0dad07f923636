/* index_job_run.c: the catalog steps of concurrent index builds.
 *
 *     checkpoint := u8 version (1), u8 enum stage, u32 finished indexes, u32 OID of the spare index
 *
 * A step saves the checkpoint in its own transaction, so it takes effect exactly once.
 */
#include "planner/catalog/index_kind.h"
#include "server/schema/common/ddl.h"
#include "server/schema/index/ddl_index_drop.h"
#include "server/schema/index/index_job.h"
#include "server/schema/index_fill.h"

enum { CHECKPOINT_VERSION = 1, CHECKPOINT_BYTES = 10, REBUILD_SLOT = 0 };
enum stage { STAGE_NO_SPARE, STAGE_FILLING, STAGE_DROPPING };

struct checkpoint {
    uint8_t stage;
    uint32_t finished_count, spare_oid;
    uint64_t work;
};

struct index_job {
    struct job *job;
    struct checkpoint saved;
    struct index_fill_result filled;
};

static uint32_t count_indexes(const struct job *job)
{
    return (uint32_t)(job->arguments_len / 4);
}

static uint32_t get_index_oid(const struct job *job, uint32_t number)
{
    return load_le32(job->arguments + 1 + (size_t)4 * number);
}

static int load_checkpoint(struct task *task, struct index_job *j, struct err *err)
{
    struct buf bytes = {0};
    uint64_t work = 0;
    int rc = job_load(task, j->job, REBUILD_SLOT, &bytes, &work, err);
    if (!rc && bytes.len == CHECKPOINT_BYTES && bytes.data[0] == CHECKPOINT_VERSION)
        j->saved = (struct checkpoint){bytes.data[1], load_le32(bytes.data + 2),
                                       load_le32(bytes.data + 6), work};
    else if (!rc && bytes.len)
        rc = err_set(err, ERR_DATA_CORRUPTED, "checkpoint of an index build is malformed");
    buf_done(&bytes);
    return rc;
}

/* Moves to the next stage with the step's commit. */
static int save_stage(struct ddl *d, const struct index_job *j, enum stage stage,
                      uint32_t spare_oid, struct err *err)
{
    uint8_t bytes[CHECKPOINT_BYTES] = {CHECKPOINT_VERSION, (uint8_t)stage};
    bool is_filled = stage == STAGE_DROPPING;
    store_le32(bytes + 2, j->saved.finished_count + (stage == STAGE_NO_SPARE));
    store_le32(bytes + 6, spare_oid);
    if (is_filled && job_save(d->task, j->job, INDEX_FILL_SLOT, &(struct buf){0}, 0, err))
        return err->code;
    return job_save(d->task, j->job, REBUILD_SLOT,
                    &(struct buf){.data = bytes, .len = sizeof bytes},
                    j->saved.work + (is_filled ? j->filled.row_count : 0), err);
}

/* Raises the version of the filled index, which tells its Raft groups from which timestamp on it
 * may be read (transactions.md, S18). */
static int open_to_readers(struct ddl *d, const struct index_job *j, struct cat_index *x,
                           struct err *err)
{
    if (x->storage != j->filled.storage)
        return err_set(err, ERR_SERIALIZATION_FAILURE,
                       "index \"%s\" got new tablets during its build", x->name);
    x->schema->version++;
    return kv_storage_alter(d->task, d->txn, x->schema, err);
}

static int make_valid(struct ddl *d, void *arg, struct err *err)
{
    const struct index_job *j = arg;
    uint32_t at;
    const struct cat_object *table =
        index_fill_lock_table(d, get_index_oid(j->job, 0), KV_SHARE_UPDATE_EXCLUSIVE, &at, err);
    if (!table)
        return err->code;
    if (!table->relation->indexes[at].valid) { /* A REINDEX may have been faster. */
        struct cat_object *copy = cat_object_copy(table);
        struct cat_index *x = &copy->relation->indexes[at];
        x->valid = true;
        if (ddl_put_unless(open_to_readers(d, j, x, err), d, table, copy, err))
            return err->code;
    }
    return job_complete(d->task, j->job, err);
}

/* ---- rebuilding ---- */

/* Returns the table of the index that is to be rebuilt next, or NULL if the job passes over it. The
 * index has then been dropped, or has got a new layout as a primary or deferrable key. */
static const struct cat_object *find_original(struct ddl *d, const struct index_job *j,
                                              uint32_t *at)
{
    const struct cat_object *table =
        catalog_view_index_by_oid(d->view, get_index_oid(j->job, j->saved.finished_count), at);
    const struct cat_index *x = table ? &table->relation->indexes[*at] : NULL;
    return x && !x->primary && !x->keys->oper ? table : NULL;
}

static int add_spare(struct ddl *d, void *arg, struct err *err)
{
    const struct index_job *j = arg;
    uint32_t at;
    const struct cat_object *table = find_original(d, j, &at);
    if (table && ddl_lock_object(d, table->oid, KV_SHARE_UPDATE_EXCLUSIVE, err))
        return err->code;
    if (!(table = find_original(d, j, &at)))
        return save_stage(d, j, STAGE_NO_SPARE, 0, err);
    const char *name = ddl_choose_name(d, table->namespace_oid, table->relation->indexes[at].name,
                                       NULL, "ccnew", table);
    struct cat_object *copy = cat_object_copy(table);
    struct cat_index *x = ddl_append_index(copy, false);
    *x = copy->relation->indexes[at];
    x->name = arena_strdup(copy->arena, name);
    x->keys = arena_memdup(copy->arena, x->keys, x->n_keys * sizeof *x->keys);
    x->constraint_oid = 0;
    x->form = index_choose_rebuilt_form(x);
    x->valid = x->clustered = x->identifies = x->retired = false;
    int rc = ddl_oid(d, &x->oid, err);
    if (!rc)
        rc = ddl_build_index(d, table, copy, x, err);
    if (!rc)
        rc = save_stage(d, j, STAGE_FILLING, x->oid, err);
    return ddl_put_unless(rc, d, table, copy, err);
}

/* Writers maintain both physical indexes before and after the exchange. */
static int exchange(struct ddl *d, void *arg, struct err *err)
{
    const struct index_job *j = arg;
    uint32_t at, spare_at;
    const struct cat_object *table =
        index_fill_lock_table(d, j->saved.spare_oid, KV_SHARE_UPDATE_EXCLUSIVE, &spare_at, err);
    if (!table || save_stage(d, j, STAGE_DROPPING, j->saved.spare_oid, err))
        return err->code;
    if (table->relation->indexes[spare_at].valid || !find_original(d, j, &at))
        return 0;
    struct cat_object *copy = cat_object_copy(table);
    struct cat_index *x = &copy->relation->indexes[at], *spare = &copy->relation->indexes[spare_at];
    struct cat_index old = *x;
    x->storage = spare->storage;
    x->schema = spare->schema;
    x->keys = spare->keys;
    x->form = spare->form;
    x->valid = true;
    x->retired = false;
    spare->storage = old.storage;
    spare->schema = old.schema;
    spare->keys = old.keys;
    spare->form = old.form;
    spare->retired = old.retired;
    return ddl_put_unless(open_to_readers(d, j, x, err), d, table, copy, err);
}

/* Takes the next step of dropping the spare index. If another session's REINDEX has made it valid,
 * it stays, because a constraint may depend on it. */
static int drop_spare(struct ddl *d, void *arg, struct err *err)
{
    const struct index_job *j = arg;
    uint32_t at, oid = j->saved.spare_oid;
    const struct cat_object *table = catalog_view_index_by_oid(d->view, oid, &at);
    if (!table || table->relation->indexes[at].valid)
        return save_stage(d, j, STAGE_NO_SPARE, 0, err);
    d->result->build = (struct index_build){.table = table->oid, .index = oid};
    return ddl_index_drop_next(d, err);
}

static int rebuild_step(struct task *task, struct index_job *j, struct err *err)
{
    if (j->saved.stage == STAGE_NO_SPARE)
        return index_fill_transact(task, j->job, add_spare, j, err);
    if (j->saved.stage == STAGE_FILLING) {
        int rc = index_fill(task, j->job, j->saved.spare_oid, &j->filled, err);
        return rc ? rc : index_fill_transact(task, j->job, exchange, j, err);
    }
    job_set_phase(j->job, "dropping the old index");
    return index_fill_transact(task, j->job, drop_spare, j, err);
}

/* ---- the job ---- */

static int estimate_work(struct ddl *d, void *arg, struct err *err)
{
    struct job *job = arg;
    uint64_t total = 0;
    for (uint32_t i = 0, at; i < count_indexes(job); i++) {
        uint64_t rows = 0, bytes;
        const struct cat_object *table =
            catalog_view_index_by_oid(d->view, get_index_oid(job, i), &at);
        if (table)
            kv_size_est(d->s->node->kv, table->relation->schema, &rows, &bytes);
        total += rows;
        task_tick(d->task, 20);
    }
    job_set_total(job, total);
    return 0;
}

static int run(struct task *task, struct job *job, struct err *err)
{
    struct index_job j = {.job = job};
    if (bug_if(job->arguments_len < 5 || job->arguments_len % 4 != 1, err) ||
        index_fill_transact(task, job, estimate_work, job, err))
        return err->code;
    int rc = 0;
    if (job->arguments[0] == INDEX_JOB_CREATE) {
        rc = index_fill(task, job, get_index_oid(job, 0), &j.filled, err);
        return rc ? rc : index_fill_transact(task, job, make_valid, &j, err);
    }
    while (!rc && !(rc = load_checkpoint(task, &j, err)) &&
           j.saved.finished_count < count_indexes(job))
        rc = rebuild_step(task, &j, err);
    return rc;
}

static int clean_up(struct task *task, struct job *job, struct err *err)
{
    struct index_job j = {.job = job};
    int rc = 0;
    while (!rc && !(rc = load_checkpoint(task, &j, err)) && j.saved.spare_oid)
        rc = index_fill_transact(task, job, drop_spare, &j, err);
    return rc;
}

const struct job_ops index_job_ops = {.run = run, .cleanup = clean_up};
