/* check_job.c: runs a check as a job, with one unit of work and one transaction for each table.
 *
 * A unit is a fixed sequence of steps, such as the comparison of one tablet's replicas. Its
 * checkpoint is valid while the table's definition is the same.
 *
 *     arguments    0 u8 version 1, 1 totals, then a u32 OID for each unit
 *     totals       five varint counts, sized findings, sized skipped entries
 *     checkpoint   0 u64 checksum of the table's definition, 8 u32 finished steps, 12 totals,
 *                  then the scan, if the next step is within one
 *     scan         a u8 for each index that says whether it is compared, then the key below which
 *                  the rows are sound
 */
#include "base/config/optimization.h"
#include "server/sql/check/check.h"
#include "server/sql/check/check_int.h"
#include "server/sql/lock/object_lock.h"

enum { VERSION = 1, STEPS_AT = 8, TOTALS_AT = 12 };
#define ALL_STEPS UINT32_MAX

struct check_unit {
    uint32_t number, oid;
    uint32_t step_count, saved_step_count;
    struct buf loaded;      /* The checkpoint from which the unit continues. */
    struct buf_reader scan; /* The scan within `loaded`. */
    struct buf finished;    /* The checkpoint after the last finished step. */
    struct buf next_key;
    bool has_scanned;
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
    buf_put_le64(out, c->table ? c->table->stored : 0);
    buf_put_le32(out, step_count);
    put_totals(c, out);
}

void check_job_resume_scan(struct check *c, const bool *wanted, struct table_verification *scan)
{
    struct check_unit *unit = c->unit;
    const struct cat_relation *r = c->table->relation;
    if (!unit || unit->has_scanned)
        return;
    bool *is_not_null = arena_array(c->d.arena, bool, r->n_columns + 1);
    unit->has_scanned = true;
    scan->sound_below = &unit->next_key;
    scan->is_not_null = is_not_null;
    for (uint32_t i = 0; i < r->n_columns; i++)
        if (!r->columns[i].dropped)
            *is_not_null++ = r->columns[i].not_null;
    for (uint32_t i = 0; i < r->n_indexes; i++)
        scan->has_partial_index |= wanted[i] && r->indexes[i].predicate;
    /* Which indexes share the scan can depend on other objects than the table. */
    buf_put(&unit->finished, wanted, r->n_indexes);
    const uint8_t *saved = buf_take(&unit->scan, r->n_indexes);
    size_t key_len = buf_reader_left(&unit->scan);
    if (saved && memcmp(saved, wanted, r->n_indexes) == 0)
        buf_put(&unit->next_key, buf_take(&unit->scan, key_len), key_len);
}

void check_job_resume_table(struct check *c)
{
    struct check_unit *unit = c->unit;
    if (!unit)
        return;
    struct buf_reader in = buf_reader_of(buf_text(&unit->loaded), unit->loaded.len);
    if (unit->loaded.len && buf_take_le64(&in) == c->table->stored) {
        unit->saved_step_count = buf_take_le32(&in);
        add_totals(c, &in);
        unit->scan = in;
    }
    note_finished(c, unit->saved_step_count);
}

static int save_and_yield(struct check *c, const struct table_verification *scan, struct err *err)
{
    struct check_unit *unit = c->unit;
    size_t len = unit->finished.len;
    int rc = 0;
    if (job_is_save_due(c->job)) {
        if (scan)
            buf_put(&unit->finished, unit->next_key.data, unit->next_key.len);
        rc = job_save_now(c->d.task, c->job, unit->number, &unit->finished,
                          scan ? scan->sound_count : unit->work, err);
        unit->finished.len = len;
    }
    return rc ? rc : job_yield(c->d.task, c->job, err);
}

bool check_job_begin_step(struct check *c)
{
    return !c->unit || c->unit->step_count++ >= c->unit->saved_step_count;
}

int check_job_end_step(struct check *c, struct err *err)
{
    if (!c->unit)
        return 0;
    note_finished(c, c->unit->step_count);
    return save_and_yield(c, NULL, err);
}

int check_job_note_scan(struct check *c, const struct table_verification *scan, struct err *err)
{
    struct check_unit *unit = c->unit;
    if (!unit || !scan->sound_below)
        return unit ? job_yield(c->d.task, c->job, err) : 0;
    if (scan->row_count < unit->work)
        job_retreat(c->job, unit->work - scan->row_count);
    else
        job_advance(c->job, scan->row_count - unit->work);
    unit->work = scan->row_count;
    return save_and_yield(c, scan, err);
}

/* ---- the job ---- */

static int check_in_transaction(struct task *task, struct job *job, void *arg, struct err *err)
{
    struct check_unit *unit = arg;
    struct command_result result = {0};
    struct arena arena;
    uint64_t work;
    if (job_load(task, job, unit->number, &unit->loaded, &work, err))
        return err->code;
    if (unit->loaded.len >= TOTALS_AT && load_le32(unit->loaded.data + STEPS_AT) == ALL_STEPS)
        return 0;
    job_retreat(job, unit->work > work ? unit->work - work : 0);
    buf_reset(&unit->next_key);
    *unit = (struct check_unit){unit->number,
                                unit->oid,
                                .loaded = unit->loaded,
                                .finished = unit->finished,
                                .next_key = unit->next_key,
                                .work = work};
    arena_init(&arena, &job->s->account);
    struct check c = {.d = {.task = task,
                            .s = job->s,
                            .arena = &arena,
                            .changes_nothing = true,
                            .result = &result},
                      .table_name = "",
                      .job = job,
                      .unit = unit};
    int rc = ddl_begin(&c.d, err);
    job->s->txn.read_only = true;
    if (!rc)
        rc = check_run_unit(&c, unit->oid, err);
    job->s->txn.read_only = false;
    note_finished(&c, ALL_STEPS);
    ddl_done(&c.d);
    buf_done(&c.findings);
    buf_done(&c.skipped);
    return rc ? rc : job_save(task, job, unit->number, &unit->finished, unit->work, err);
}

struct unit_list {
    const uint8_t *oids;
    uint32_t count;
};

static int run_unit(struct task *task, struct job *worker, uint32_t number, void *arg,
                    struct err *err)
{
    const struct unit_list *list = arg;
    struct check_unit unit = {number, load_le32(list->oids + sizeof(uint32_t) * number)};
    int rc = job_transact(task, worker, check_in_transaction, &unit, err);
    buf_done(&unit.loaded);
    buf_done(&unit.finished);
    buf_done(&unit.next_key);
    return rc;
}

static uint64_t estimate_rows(struct task *task, const struct session *s,
                              const struct unit_list *list)
{
    enum { TABLE_WORK_UNITS = 20 };
    uint64_t sum = 0, rows, bytes;
    for (uint32_t i = 0; i < list->count; i++, task_tick(task, TABLE_WORK_UNITS)) {
        const struct cat_object *table =
            catalog_find(s->view.catalog, load_le32(list->oids + sizeof(uint32_t) * i));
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
            rc = err_set(err, ERR_DATA_CORRUPTED, "a checkpoint of the check is malformed");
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
    struct unit_list list = {.count = (uint32_t)(buf_reader_left(&in) / sizeof(uint32_t))};
    list.oids = buf_take(&in, buf_reader_left(&in));
    job_set_total(job, estimate_rows(task, job->s, &list));
    int rc = job_for_each(task, job, list.count, run_unit, &list, err);
    if (!rc)
        rc = save_result(task, job, &sum, list.count, err);
    buf_done(&sum.findings);
    buf_done(&sum.skipped);
    return rc;
}

const struct job_ops check_job_ops = {.run = run};

bool check_job_is_possible(struct session *s)
{
    return job_is_available(s->node) && OPTIMIZATION(check_as_job) && !txn_in_block(s) &&
           !s->routine_depth && !s->txn.overlay && !kv_txn_wrote(session_kv(s)) &&
           !object_lock_count(s) && !s->temp.storages;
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
