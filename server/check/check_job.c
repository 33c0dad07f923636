/* check_job.c: runs a check as a job, with one unit of work and one transaction for each table.
 *
 * A unit is a fixed sequence of steps, such as the comparison of one tablet's replicas. Its
 * checkpoint is valid while the table's definition is the same. Small tables are checked in
 * parallel. Large ones take turns, and each is first swept by all workers (check_sweep.h).
 *
 *     arguments    0 u8 version 2, 1 totals, then for each unit a u32 OID and a u8 "is swept"
 *     totals       five varint counts, sized findings, sized skipped entries
 *     checkpoint   0 u64 checksum of the table's definition, 8 u32 finished steps, 12 totals
 */
#include "base/config/optimization.h"
#include "planner/catalog/object_borrow.h"
#include "server/check/check.h"
#include "server/check/check_sweep.h"
#include "server/lock/object_lock.h"

enum { VERSION = 2, ENTRY_BYTES = 5, STEPS_AT = 8, TOTALS_AT = 12 };
#define ALL_STEPS UINT32_MAX

struct check_unit {
    uint32_t number, oid;
    uint32_t step_count, saved_step_count;
    struct buf loaded;         /* The checkpoint from which the unit continues. */
    struct buf finished;       /* The checkpoint after the last finished step. */
    struct check_sweep *sweep; /* It is NULL for a small table. */
    uint64_t definition;
    uint64_t work;
};

/* ---- checkpoints ---- */

static void put_totals(const struct check *c, struct buf *out)
{
    uint64_t counts[] = {c->table_count, c->row_count, c->index_count, c->constraint_count,
                         c->tablet_count};
    for (size_t i = 0; i < sizeof counts / sizeof *counts; i++)
        buf_put_varint(out, counts[i]);
    buf_put_sized(out, c->findings.data, c->findings.len);
    buf_put_sized(out, c->skipped.data, c->skipped.len);
}

static void add_entries(struct buf *list, struct buf_reader *in)
{
    size_t len = 0;
    const uint8_t *entries = buf_take_sized(in, &len);
    if (!entries || !len)
        return;
    buf_put_text(list, list->len ? "," : "");
    buf_put(list, entries, len);
}

static void add_totals(struct check *c, struct buf_reader *in)
{
    uint64_t *counts[] = {&c->table_count, &c->row_count, &c->index_count, &c->constraint_count,
                          &c->tablet_count};
    for (size_t i = 0; i < sizeof counts / sizeof *counts; i++)
        *counts[i] += buf_take_varint(in);
    add_entries(&c->findings, in);
    add_entries(&c->skipped, in);
}

static void note_finished(struct check *c, uint32_t step_count)
{
    struct buf *out = &c->unit->finished;
    buf_reset(out);
    buf_put_le64(out, c->unit->definition);
    buf_put_le32(out, step_count);
    put_totals(c, out);
}

int check_job_fail_malformed(struct err *err)
{
    return err_set(err, ERR_DATA_CORRUPTED, "a checkpoint of the check is malformed");
}

uint64_t check_definition_sum(const struct cat_object *table)
{
    struct cat_object lean = cat_object_borrow(table);
    struct cat_relation relation = *table->relation;
    struct buf bytes = {0};
    relation.statistics = NULL;
    lean.relation = &relation;
    lean.comment = NULL;
    lean.n_column_comments = lean.n_acls = 0;
    cat_object_encode(&lean, &bytes);
    uint64_t sum = cat_object_sum(bytes.data, bytes.len);
    buf_done(&bytes);
    return sum;
}

int check_job_resume_table(struct check *c, struct err *err)
{
    struct check_unit *unit = c->unit;
    if (!unit)
        return 0;
    struct buf_reader in = buf_reader_of(buf_text(&unit->loaded), unit->loaded.len);
    unit->definition = check_definition_sum(c->table);
    if (unit->loaded.len && buf_take_le64(&in) == unit->definition) {
        unit->saved_step_count = buf_take_le32(&in);
        add_totals(c, &in);
    }
    if (in.bad)
        return check_job_fail_malformed(err);
    if (!unit->sweep)
        return 0;
    if (!unit->sweep->is_outdated && unit->sweep->definition == unit->definition)
        c->sweep = unit->sweep;
    return check_sweep_hold(c, 0, err);
}

bool check_job_begin_step(struct check *c)
{
    return !c->unit || c->unit->step_count++ >= c->unit->saved_step_count;
}

int check_job_end_step(struct check *c, struct err *err)
{
    struct check_unit *unit = c->unit;
    if (!unit)
        return 0;
    note_finished(c, unit->step_count);
    if (job_is_save_due(c->job) &&
        job_save_now(c->d.task, c->job, unit->number, &unit->finished, unit->work, err))
        return err->code;
    return job_yield(c->d.task, c->job, err);
}

int check_job_note_scan(struct check *c, uint64_t row_count, struct err *err)
{
    struct check_unit *unit = c->unit;
    if (!unit)
        return 0;
    if (row_count > unit->work && !check_sweep_has_passed(c, SWEEP_ROWS, 0)) {
        job_advance(c->job, row_count - unit->work);
        unit->work = row_count;
    }
    return job_yield(c->d.task, c->job, err);
}

/* ---- transactions ---- */

/* `fn` runs for the table `oid`, or without a table if that is 0. */
struct call {
    uint32_t oid;
    check_table_fn *fn;
    void *arg;
};

static int run_call(struct task *task, struct job *job, void *arg, struct err *err)
{
    const struct call *call = arg;
    struct command_result result = {0};
    struct arena arena;
    arena_init(&arena, &job->s->account);
    struct check c = {.d = {.task = task,
                            .s = job->s,
                            .arena = &arena,
                            .changes_nothing = true,
                            .result = &result},
                      .table_name = "",
                      .job = job};
    int rc = ddl_begin(&c.d, err);
    job->s->txn.read_only = true;
    if (!rc)
        rc = call->oid ? check_with_table(&c, call->oid, call->fn, call->arg, err)
                       : call->fn(&c, call->arg, err);
    job->s->txn.read_only = false;
    ddl_done(&c.d);
    buf_done(&c.findings);
    buf_done(&c.skipped);
    return rc;
}

int check_job_transact(struct task *task, struct job *job, uint32_t oid, check_table_fn *fn,
                       void *arg, struct err *err)
{
    return job_transact(task, job, run_call, &(struct call){oid, fn, arg}, err);
}

/* ---- the job ---- */

static bool is_finished(const struct check_unit *unit)
{
    return unit->loaded.len >= TOTALS_AT && load_le32(unit->loaded.data + STEPS_AT) == ALL_STEPS;
}

static int finish_unit(struct check *c, void *arg, struct err *err)
{
    struct check_unit *unit = c->unit = arg;
    uint64_t work = 0;
    int rc = job_load(c->d.task, c->job, unit->number, &unit->loaded, &work, err);
    if (rc || is_finished(unit))
        return rc;
    job_retreat(c->job, unit->work > work ? unit->work - work : 0);
    unit->work = work;
    unit->step_count = unit->saved_step_count = 0;
    if (check_run_unit(c, unit->oid, err))
        return err->code;
    note_finished(c, ALL_STEPS);
    work = unit->work;
    if (unit->sweep && check_sweep_take_work(c->d.task, c->job, &work, err))
        return err->code;
    return job_save(c->d.task, c->job, unit->number, &unit->finished, work, err);
}

struct unit_list {
    const uint8_t *units;
    uint32_t count;
};

static uint32_t get_oid(const struct unit_list *list, size_t number)
{
    return load_le32(list->units + ENTRY_BYTES * number);
}

static bool is_swept(const struct unit_list *list, size_t number)
{
    return list->units[ENTRY_BYTES * number + sizeof(uint32_t)];
}

static int run_unit(struct task *task, struct job *job, const struct unit_list *list,
                    uint32_t number, struct err *err)
{
    struct check_unit unit = {number, get_oid(list, number)};
    struct check_sweep sweep = {.unit = number, .oid = unit.oid};
    arena_init(&sweep.arena, &job->s->account);
    unit.sweep = is_swept(list, number) ? &sweep : NULL;
    int rc = unit.sweep ? job_load(task, job, number, &unit.loaded, NULL, err) : 0;
    if (!rc && unit.sweep && !is_finished(&unit))
        rc = check_sweep_run(task, job, &sweep, err);
    if (!rc)
        rc = check_job_transact(task, job, 0, finish_unit, &unit, err);
    arena_done(&sweep.arena);
    buf_done(&unit.loaded);
    buf_done(&unit.finished);
    return rc;
}

static int run_if_small(struct task *task, struct job *worker, uint32_t number, void *list,
                        struct err *err)
{
    return is_swept(list, number) ? 0 : run_unit(task, worker, list, number, err);
}

static uint64_t estimate_rows(struct task *task, const struct session *s,
                              const struct unit_list *list)
{
    enum { TABLE_WORK_UNITS = 20 };
    uint64_t sum = 0, rows, bytes;
    for (uint32_t i = 0; i < list->count; i++, task_tick(task, TABLE_WORK_UNITS)) {
        const struct cat_object *table = catalog_find(s->view.catalog, get_oid(list, i));
        if (!table || !table->relation || !table->relation->schema)
            continue;
        kv_size_est(s->node->kv, table->relation->schema, &rows, &bytes);
        sum += rows;
    }
    return sum;
}

static int save_result(struct task *task, struct job *job, struct check *sum, uint32_t count,
                       struct err *err)
{
    struct buf bytes = {0};
    int rc = 0;
    for (uint32_t i = 0; !rc && i < count && !(rc = job_load(task, job, i, &bytes, NULL, err));
         i++) {
        struct buf_reader in = buf_reader_of(buf_text(&bytes), bytes.len);
        (void)buf_take(&in, TOTALS_AT);
        add_totals(sum, &in);
        if (in.bad)
            rc = check_job_fail_malformed(err);
    }
    buf_reset(&bytes);
    check_put_result(sum, &bytes);
    if (!rc)
        rc = job_save_result(task, job, &bytes, err);
    buf_done(&bytes);
    return rc;
}

static int run(struct task *task, struct job *job, struct err *err)
{
    struct buf_reader in = buf_reader_of(job->arguments, job->arguments_len);
    struct check sum = {.d.s = job->s};
    if (buf_take_u8(&in) != VERSION)
        return err_set(err, ERR_DATA_CORRUPTED, "the arguments of the check are malformed");
    add_totals(&sum, &in);
    struct unit_list list = {.count = (uint32_t)(buf_reader_left(&in) / ENTRY_BYTES)};
    list.units = buf_take(&in, buf_reader_left(&in));
    job_set_total(job, estimate_rows(task, job->s, &list));
    int rc = job_for_each(task, job, list.count, run_if_small, &list, err);
    for (uint32_t i = 0; !rc && i < list.count; i++)
        rc = is_swept(&list, i) ? run_unit(task, job, &list, i, err) : 0;
    if (!rc)
        rc = save_result(task, job, &sum, list.count, err);
    buf_done(&sum.findings);
    buf_done(&sum.skipped);
    return rc;
}

const struct job_ops check_job_ops = {.run = run, .cleanup = check_sweep_clean_up};

bool check_job_is_possible(struct session *s)
{
    return !txn_in_block(s) && !s->routine_depth && !s->txn.overlay &&
           !kv_txn_wrote(session_kv(s)) && !object_lock_count(s) && !s->temp.storages;
}

int check_job_submit(struct check *c, uint32_t table_oid, uint64_t *id, struct err *err)
{
    const struct cat_object *table = table_oid ? catalog_view_object(c->d.view, table_oid) : NULL;
    struct buf arguments = {0};
    buf_put_u8(&arguments, VERSION);
    put_totals(c, &arguments);
    buf_put(&arguments, c->listed->data, c->listed->len);
    const char *description =
        table ? arena_printf(c->d.arena, "check of table %s",
                             check_qualify(c, table->namespace_oid, table->name))
              : arena_printf(c->d.arena, "check of database %s", check_quote(c, c->d.s->database));
    struct job_spec spec = {JOB_CHECK, description, table_oid, arguments.data, arguments.len};
    int rc = job_submit(c->d.task, c->d.s, &spec, id, err);
    buf_done(&arguments);
    return rc;
}
