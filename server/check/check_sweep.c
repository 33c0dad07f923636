/* check_sweep.c: plans the sweep of a table, and hands its results to the steps of the check.
 *
 *     plan   0 u16 pieces of the rows, 2 u32 unit, 6 u64 definition, 14 u64 timestamp,
 *            22 for each subject a u8 kind and a u32 `at`, then optionally a u8 BOUNDS_MARK and
 *            bounds (work_units.h)
 */
#include "server/check/check_sweep.h"

#include "base/config/optimization.h"
#include "planner/catalog/deparse/partition.h"
#include "planner/catalog/physical.h"
#include "planner/catalog/relation_part.h"
#include "server/schema/common/ddl_collation_use.h"
#include "server/schema/rows/likely_schemas.h"
#include "storage/kv_stage.h"
#include "types/func/library_version.h"
#include "types/type/array.h"

enum { UNIT_AT = 2, DEFINITION_AT = 6, TS_AT = 14, SUBJECTS_AT = 22, SUBJECT_BYTES = 5 };
enum { BOUNDS_MARK = 0xff }; /* It is not a kind of subject. */

/* ---- choosing the subjects ---- */

static bool reaches_size(const struct check *c, const struct cat_object *table, int64_t bytes_min)
{
    enum { ROW_COST_BYTES = 64 };
    uint64_t rows, bytes;
    kv_size_est(c->d.s->node->kv, table->relation->schema, &rows, &bytes);
    return bytes + rows * ROW_COST_BYTES >= (uint64_t)bytes_min;
}

bool check_sweep_is_worthwhile(const struct check *c, const struct cat_object *table)
{
    return table && !is_partitioned(table) && !table->relation->is_foreign &&
           reaches_size(c, table, OPTIMIZATION(check_sweep_bytes));
}

static void put_subject(struct buf *plan, enum sweep_kind kind, uint32_t at)
{
    buf_put_u8(plan, (uint8_t)kind);
    buf_put_le32(plan, at);
}

/* A check uses no secondary index, so it can look up only the values of a primary key. */
static bool refers_to_primary_key(const struct check *c, const struct cat_constraint *key)
{
    uint32_t at;
    const struct cat_object *parent = catalog_view_index_by_oid(c->d.view, key->index_oid, &at);
    return parent && parent->relation->indexes[at].primary;
}

/* One query over all rows costs much less than many small ones, so only long ones are divided. */
static void put_queries(struct check *c, struct buf *plan)
{
    const struct cat_relation *r = c->table->relation;
    bool is_long = reaches_size(c, c->table, OPTIMIZATION(check_divided_query_bytes));
    bool has_arrays = false;
    for (uint32_t i = 0; i < r->n_constraints; i++) {
        const struct cat_constraint *k = &r->constraints[i];
        bool is_divided =
            k->kind == CONTYPE_CHECK
                ? is_long || likely_schemas_are_needed(&c->d, c->table, k->oid)
                : k->kind == CONTYPE_FOREIGN && is_long && refers_to_primary_key(c, k);
        if (k->validated && is_divided)
            put_subject(plan, SWEEP_CONSTRAINT, i);
    }
    if (is_long && is_partition(c->table))
        put_subject(plan, SWEEP_CONSTRAINT, r->n_constraints);
    for (uint32_t i = 0; i < r->n_columns; i++)
        has_arrays |= array_element_type(r->columns[i].type_oid) != 0;
    if (is_long && has_arrays)
        put_subject(plan, SWEEP_ARRAYS, 0);
}

static void put_subjects(struct check *c, struct buf *plan)
{
    const struct cat_relation *r = c->table->relation;
    put_subject(plan, SWEEP_ROWS, 0);
    for (uint32_t i = phys_primary(r) ? 1 : 0; i < r->n_indexes; i++) {
        const struct cat_index *x = &r->indexes[i];
        bool has_other_libraries =
            library_stamp_fit(x->keys->libraries, c->d.arena) != LIBRARY_FIT_CURRENT &&
            !library_stamp_lacks_only_data(x->keys->libraries, c->d.arena);
        if (!x->valid || ddl_compare_stamps(c->d.view, x) == KEY_STAMP_OTHER || has_other_libraries)
            continue;
        put_subject(plan, SWEEP_ENTRIES, i);
        if (check_index_needs_own_scan(c, x))
            put_subject(plan, SWEEP_INDEX, i);
    }
    put_queries(c, plan);
    for (uint32_t i = phys_primary(r) ? 1 : 0; i < r->n_indexes; i++)
        put_subject(plan, SWEEP_REPLICAS, i + 1);
    put_subject(plan, SWEEP_REPLICAS, 0);
}

/* ---- the timestamp ---- */

static struct kv_tables list_storages(struct check *c)
{
    const struct cat_relation *r = c->table->relation;
    const struct kv_schema **schemas =
        arena_array(c->d.arena, const struct kv_schema *, r->n_indexes + 1);
    uint32_t count = 0;
    schemas[count++] = r->schema;
    for (uint32_t i = phys_primary(r) ? 1 : 0; i < r->n_indexes; i++)
        if (r->indexes[i].valid)
            schemas[count++] = r->indexes[i].schema;
    return (struct kv_tables){schemas, count};
}

int check_sweep_hold(struct check *c, hlc_time ts, struct err *err)
{
    struct kv_stage stage = {
        .kv = c->d.s->node->kv, .job = c->job->id, .epoch = (uint32_t)c->job->epoch};
    return kv_stage_hold(c->d.task, &stage, list_storages(c), ts, err);
}

int check_sweep_clean_up(struct task *task, struct job *job, struct err *err)
{
    struct buf plan = {0};
    int rc = job_load(task, job, SWEEP_SLOT, &plan, NULL, err);
    /* A check must end although a group is lost. A hold in that group expires by itself. */
    if (!rc && plan.len &&
        kv_stage_close(task, job->s->node->kv, job->id, (struct kv_tables){0}, err))
        rc = task_check(task, err);
    buf_done(&plan);
    return rc;
}

/* ---- the plan ---- */

int check_sweep_take_work(struct task *task, struct job *job, uint64_t *work, struct err *err)
{
    struct buf bytes = {0};
    int rc = job_load(task, job, SWEEP_SLOT, &bytes, NULL, err);
    for (uint32_t i = bytes.len >= SUBJECTS_AT ? load_le16(bytes.data) : 0; !rc && i; i--) {
        uint64_t rows = 0;
        rc = job_load(task, job, SWEEP_SLOT + i, &bytes, &rows, err);
        if (!rc && rows)
            rc = job_save(task, job, SWEEP_SLOT + i, &(struct buf){0}, 0, err);
        *work += rows;
    }
    buf_done(&bytes);
    return rc;
}

/* Completes a plan with the bounds of its pieces, and with the number of those of the rows. */
static int put_pieces(struct check *c, struct kv_tables all, struct buf *plan, struct err *err)
{
    struct buf bounds = {0};
    work_units_choose_bounds(c->d.s->node, all, &bounds);
    if (bounds.len) {
        buf_put_u8(plan, BOUNDS_MARK);
        buf_put(plan, bounds.data, bounds.len);
    }

    struct work_units rows;
    int rc = work_units_list((struct kv_tables){all.schemas, 1},
                             buf_reader_of(bounds.data, bounds.len), c->d.arena, &rows, err);
    if (!rc)
        store_le16(plan->data, (uint16_t)rows.count);
    buf_done(&bounds);
    return rc;
}

static int make_plan(struct check *c, const struct check_sweep *sweep, struct buf *plan,
                     struct err *err)
{
    struct kv_tables all = list_storages(c);
    struct kv_read read;
    uint64_t lost = 0;
    if (kv_stmt_begin(c->d.task, c->d.txn, all.schemas, all.count, NULL, &read, err) ||
        kv_read_latest(c->d.task, c->d.txn, all.schemas, all.count, &read, err) ||
        check_sweep_take_work(c->d.task, c->job, &lost, err))
        return err->code;
    job_retreat(c->job, lost);
    buf_reset(plan);
    buf_put_le16(plan, 0);
    buf_put_le32(plan, sweep->unit);
    buf_put_le64(plan, sweep->definition);
    buf_put_le64(plan, read.read_ts);
    put_subjects(c, plan);
    if (put_pieces(c, all, plan, err))
        return err->code;

    /* The plan precedes the hold, because it tells the cleanup that there may be one. */
    return job_save_now(c->d.task, c->job, SWEEP_SLOT, plan, 0, err);
}

const struct kv_schema *check_sweep_schema(const struct cat_relation *r,
                                           const struct sweep_subject *subject)
{
    if (subject->kind == SWEEP_REPLICAS && subject->at)
        return r->indexes[subject->at - 1].schema;
    return subject->kind == SWEEP_ENTRIES ? r->indexes[subject->at].schema : r->schema;
}

static int take_plan(const struct cat_relation *r, const struct buf *plan,
                     struct check_sweep *sweep, struct err *err)
{
    const uint32_t ends[] = {[SWEEP_ROWS] = 1,
                             [SWEEP_INDEX] = r->n_indexes,
                             [SWEEP_ENTRIES] = r->n_indexes,
                             [SWEEP_CONSTRAINT] = r->n_constraints + 1,
                             [SWEEP_ARRAYS] = 1,
                             [SWEEP_REPLICAS] = r->n_indexes + 1};
    struct buf_reader in = buf_reader_of(plan->data + TS_AT, plan->len - TS_AT);
    sweep->ts = buf_take_le64(&in);
    uint32_t count = 0;
    for (size_t at = SUBJECTS_AT; at < plan->len && plan->data[at] != BOUNDS_MARK;
         at += SUBJECT_BYTES)
        count++;

    const struct kv_schema **schemas = arena_array(&sweep->arena, const struct kv_schema *, count);
    sweep->subject_count = count;
    sweep->subjects = arena_array(&sweep->arena, struct sweep_subject, count);
    for (uint32_t i = 0; i < count; i++) {
        struct sweep_subject *s = &sweep->subjects[i];
        s->kind = buf_take_u8(&in);
        s->at = buf_take_le32(&in);
        if (in.bad || s->kind > SWEEP_REPLICAS || s->at >= ends[s->kind])
            return check_job_fail_malformed(err);
        schemas[i] = check_sweep_schema(r, s);
        s->width =
            1 + (s->kind <= SWEEP_INDEX ? SWEEP_INDEX_COUNTS * r->n_indexes + r->n_columns : 0);
        s->counts = arena_array(&sweep->arena, uint64_t, s->width);
    }

    if (buf_reader_left(&in))
        (void)buf_take_u8(&in); /* This is BOUNDS_MARK. */
    return work_units_list((struct kv_tables){schemas, count}, in, &sweep->arena, &sweep->pieces,
                           err);
}

/* Loads the plan, or makes a new one if that is not valid for the table. */
static int begin_sweep(struct check *c, void *arg, struct err *err)
{
    struct check_sweep *sweep = arg;
    struct buf plan = {0};
    sweep->definition = check_definition_sum(c->table);
    sweep->held_at = env_mono_ns(c->d.task->env);
    int rc = job_load(c->d.task, c->job, SWEEP_SLOT, &plan, NULL, err);
    if (!rc && (sweep->is_outdated || plan.len < SUBJECTS_AT ||
                load_le32(plan.data + UNIT_AT) != sweep->unit ||
                load_le64(plan.data + DEFINITION_AT) != sweep->definition))
        rc = make_plan(c, sweep, &plan, err);
    if (!rc)
        rc = take_plan(c->table->relation, &plan, sweep, err);
    buf_done(&plan);
    return rc ? rc : check_sweep_hold(c, sweep->ts, err);
}

/* A table that keeps changing is left to the ordinary steps, which keep their lock. */
int check_sweep_run(struct task *task, struct job *job, struct check_sweep *sweep, struct err *err)
{
    enum { ATTEMPTS_MAX = 3 };
    for (int attempt = 0; !attempt || (sweep->is_outdated && attempt < ATTEMPTS_MAX); attempt++) {
        sweep->subject_count = sweep->pieces.count = 0;
        if (check_job_transact(task, job, sweep->oid, begin_sweep, sweep, err))
            return err->code;
        sweep->is_outdated = false;
        if (job_for_each(task, job, sweep->pieces.count, check_piece_run, sweep, err))
            return err->code;
    }
    return 0;
}

/* ---- results ---- */

static const struct sweep_subject *find_subject(const struct check_sweep *sweep,
                                                enum sweep_kind kind, uint32_t at)
{
    for (uint32_t i = 0; sweep && i < sweep->subject_count; i++)
        if (sweep->subjects[i].kind == kind && sweep->subjects[i].at == at)
            return &sweep->subjects[i];
    return NULL;
}

bool check_sweep_compares(const struct check_sweep *sweep, const struct sweep_subject *subject,
                          uint32_t at)
{
    const struct sweep_subject *own = find_subject(sweep, SWEEP_INDEX, at);
    return own ? subject == own
               : subject->kind == SWEEP_ROWS && find_subject(sweep, SWEEP_ENTRIES, at);
}

bool check_sweep_has_passed(const struct check *c, enum sweep_kind kind, uint32_t at)
{
    const struct sweep_subject *subject = find_subject(c->sweep, kind, at);
    return subject && !subject->has_failed;
}

bool check_sweep_recall(struct check *c, const bool *wanted, bool is_first,
                        struct table_verification *found)
{
    const struct cat_relation *r = c->table->relation;
    uint32_t only = 0;
    while (!is_first && !wanted[only])
        only++;
    const struct sweep_subject *scan =
        find_subject(c->sweep, is_first ? SWEEP_ROWS : SWEEP_INDEX, only);
    if (!scan || scan->has_failed)
        return false;
    uint64_t *counts = scan->counts;
    found->row_count = *counts++;
    found->indexes = arena_array(c->d.arena, struct index_verification, r->n_indexes + 1);
    for (uint32_t i = 0; i < r->n_indexes; i++, counts += SWEEP_INDEX_COUNTS) {
        const struct sweep_subject *entries = find_subject(c->sweep, SWEEP_ENTRIES, i);
        struct index_verification *x = &found->indexes[i];
        *x = (struct index_verification){.matched = counts[SWEEP_MATCHED],
                                         .missing = counts[SWEEP_MISSING],
                                         .has_conflict = counts[SWEEP_CONFLICTS]};
        if (!wanted[i] || r->indexes[i].primary)
            continue;
        if (!entries || entries->has_failed || !check_sweep_compares(c->sweep, scan, i))
            return false;
        index_verification_set_entries(x, entries->counts[0]);
        /* The index may still match under other settings. */
        if (!is_first && (index_has_mismatch(x) || x->has_conflict))
            return false;
    }
    found->null_counts = counts;
    return true;
}
