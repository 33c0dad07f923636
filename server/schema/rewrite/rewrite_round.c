/* rewrite_round.c: divides a round of an online rewrite into transactions with checkpoints.
 *
 * A round with few changes is one transaction. Any other round makes two passes over the units of
 * the sources, of which the first removes outdated rows and the second inserts the new ones (A2).
 * The version of the plan also covers the job's slots:
 *
 *     slot 0        := u32 round, u64 known, u64 ts, u8 is_finished, bounds (work_units.h)
 *     slot 1 + unit := u32 pass (2 * round, plus 1 for inserting), u8 is_at_end, last key
 */
#include "base/runtime/fan_out.h"
#include "planner/catalog/catalog_type.h"
#include "server/schema/rewrite/rewrite.h"
#include "server/schema/rewrite/rewrite_uses.h"
#include "server/sequence/sequence.h"
#include "storage/tablet/store.h"

/* While writers wait for the switch, a worker waits at most this long for a lock. */
enum { LOCKED_WAIT_MS = 100 };
enum { LISTING_FIBERS = 16 }; /* A round lists the changes of this many units at once. */
/* While schema changes wait for the job, a worker waits at most this long for a lock. */
enum { RESERVED_WAIT_MS = 3000 };

/* ---- transactions ---- */

static void show_change(struct ddl *d, struct catalog_change change)
{
    struct session *s = d->s;
    if (!s->txn.overlay)
        s->view.overlay = s->txn.overlay = catalog_overlay_create();
    catalog_overlay_put(s->txn.overlay, change.oid,
                        change.object ? cat_object_copy(change.object) : NULL, d->seq);
}

void rewrite_show_object(struct ddl *d, const struct cat_object *object)
{
    show_change(d, (struct catalog_change){object->oid, object});
}

struct transaction {
    struct rewrite *rewrite;
    enum kv_isolation isolation;
    rewrite_step_fn *fn;
    void *arg;
    uint64_t wait_ms;
};

static int run_step(struct task *task, struct job *worker, void *arg, struct err *err)
{
    const struct transaction *call = arg;
    struct rewrite *r = call->rewrite;
    struct session *s = worker->s;
    struct arena arena;
    if (online_copy_tick(task, &r->copy, err) ||
        bug_if(s->txn.isolation != call->isolation &&
                   !kv_txn_set_isolation(session_kv(s), call->isolation),
               err))
        return err->code;
    s->txn.isolation = (uint8_t)call->isolation;
    s->txn.start_us = r->plan.now_us; /* now() is the same for all rows. */
    object_locks_need(s)->patience_ms = call->wait_ms;
    task->cls = r->copy.is_locked ? TASK_TXN : TASK_ANALYTICS;
    arena_init(&arena, &s->account);
    struct ddl d = {
        .task = task, .s = s, .arena = &arena, .result = &(struct command_result){.tag = ""}};
    int rc = ddl_begin(&d, err);
    uint64_t own_statement_us = s->statement_us;
    d.host.host.stmt_now_us = r->plan.now_us + r->elapsed_us;
    s->statement_us = (uint64_t)d.host.host.stmt_now_us + SQL_EPOCH_US; /* Routines read this. */
    for (uint32_t i = 0; !rc && i < r->change_count; i++)
        show_change(&d, r->changes[i]);
    if (!rc && r->change_count)
        rc = session_view_refresh(task, s, err);
    for (uint32_t i = 0; !rc && i < r->plan.sequence_count; i++)
        rewrite_show_object(&d, r->plan.sequences[i]);
    if (!rc)
        rc = call->fn(&(struct rewrite_step){.rewrite = r, .worker = worker, .d = &d}, call->arg,
                      err);
    if (rc)
        catalog_type_name_error(d.view, err);
    if (s->txn.overlay)
        catalog_overlay_rollback(s->txn.overlay, d.seq);
    ddl_done(&d);
    s->statement_us = own_statement_us;
    if (s != r->job->s)
        sequence_currvals_adopt(r->job->s, s);
    return rc;
}

int rewrite_transact(struct task *task, struct rewrite *r, struct job *worker,
                     enum kv_isolation isolation, rewrite_step_fn *fn, void *arg, struct err *err)
{
    struct transaction call = {r, isolation, fn, arg, LOCKED_WAIT_MS};
    int rc;
    if (r->copy.is_locked) {
        if ((rc = job_transact(task, worker, run_step, &call, err)) != ERR_LOCK_NOT_AVAILABLE)
            return rc;
        /* A function in a conversion may need a table that the switch has locked. */
        err_clear(err);
        r->blocked_count += r->copy.is_locked;
        if (online_copy_unlock(task, &r->copy, err))
            return err->code;
    }
    uint64_t timeout_ms = (uint64_t)worker->s->settings->s.lock_timeout;
    call.wait_ms = timeout_ms && timeout_ms <= RESERVED_WAIT_MS ? 0 : RESERVED_WAIT_MS;
    rc = job_transact(task, worker, run_step, &call, err);
    if (rc != ERR_LOCK_NOT_AVAILABLE || !call.wait_ms)
        return rc;
    /* The holder may be waiting for the job. Deadlock detection does not connect the job with its
     * workers, so the holder must be let through. A client's locks cannot be released for that. */
    if (r->has_locks) {
        r->is_stuck = true;
        return rewrite_fail_changed(r->plan.tables[0].conversion.source, err);
    }
    err_clear(err);
    call.wait_ms = 0;
    if (!r->waiting_count++)
        online_copy_reserve(task, &r->copy, false);
    rc = job_transact(task, worker, run_step, &call, err);
    if (!--r->waiting_count)
        online_copy_reserve(task, &r->copy, true);
    return rc;
}

/* ---- the start of a round ---- */

/* No checkpoint refers to the units before the first round is recorded, so they are chosen then. */
static int list_units(struct rewrite *r, struct err *err)
{
    struct ddl *d = r->copy.d;
    const struct kv_schema **schemas =
        arena_array(d->arena, const struct kv_schema *, r->plan.table_count);
    struct kv_tables sources = {schemas, r->plan.table_count};
    for (uint32_t i = 0; i < sources.count; i++)
        schemas[i] = r->plan.tables[i].conversion.source->relation->schema;

    if (!r->copy.round.ts)
        work_units_choose_bounds(d->s->node, sources, &r->bounds);
    return work_units_list(sources, buf_reader_of(r->bounds.data, r->bounds.len), d->arena,
                           &r->units, err);
}

int rewrite_load_round(struct task *task, struct rewrite *r, struct err *err)
{
    struct buf record = {0};
    buf_reset(&r->bounds);
    int rc = job_load(task, r->job, 0, &record, NULL, err);
    if (!rc && record.len) {
        struct buf_reader in = buf_reader_of(record.data, record.len);
        r->recorded_round = r->copy.round.number = buf_take_le32(&in);
        r->copy.round.known = buf_take_le64(&in);
        r->copy.round.ts = buf_take_le64(&in);
        r->finished_round = buf_take_u8(&in) ? r->recorded_round : 0;
        if (in.bad)
            rc = err_set(err, ERR_DATA_CORRUPTED, "a checkpoint of a table rewrite is malformed");
        else
            buf_put(&r->bounds, in.at, buf_reader_left(&in));
    }
    buf_done(&record);
    return rc ? rc : list_units(r, err);
}

static int save_round(struct task *task, struct job *job, const struct copy_round *round,
                      bool is_finished, const struct buf *bounds, struct err *err)
{
    struct buf record = {0};
    buf_put_le32(&record, round->number);
    buf_put_le64(&record, round->known);
    buf_put_le64(&record, round->ts);
    buf_put_u8(&record, is_finished);
    buf_put(&record, bounds->data, bounds->len);
    int rc = job_save(task, job, 0, &record, 0, err);
    buf_done(&record);
    return rc;
}

struct listing {
    struct rewrite_step *step;
    struct buf *keys; /* There is one list for each table. */
    uint32_t next_unit;
};

/* Lists the changed keys of the units that no other fiber has taken, until the step is full. */
static int list_changes(struct task *task, void *arg, uint32_t fiber, struct err *err)
{
    struct listing *l = arg;
    const struct rewrite *r = l->step->rewrite;
    int rc = 0;
    while (!rc && l->next_unit < r->units.count) {
        const struct work_unit *unit = &r->units.items[l->next_unit++];
        const struct kv_schema *source =
            r->plan.tables[unit->table].conversion.source->relation->schema;
        struct rewrite_cursor cursor = {.shard = unit->shard, .span = unit->span};
        struct buf *keys = &l->keys[unit->table];
        rc = rewrite_list_changes(task, l->step, source, &r->copy.round, &cursor, keys, err);
        buf_done(&cursor.after);
    }
    return rc;
}

/* Records the round. If its changes fit into this step, applies them and sets *is_finished. */
static int begin_step(struct rewrite_step *step, void *is_finished, struct err *err)
{
    const struct rewrite_plan *plan = &step->rewrite->plan;
    const struct copy_round *round = &step->rewrite->copy.round;
    struct buf *keys = arena_array(step->d->arena, struct buf, plan->table_count);
    int rc = 0;
    for (uint32_t i = 0; !rc && round->known && i < plan->table_count; i++)
        rc = rewrite_check_source(step->d->view, &plan->tables[i], err);
    if (!rc && round->known)
        rc = fan_out(step->d->task, "rewrite_changes", LISTING_FIBERS, list_changes,
                     &(struct listing){.step = step, .keys = keys}, err);
    bool fits = *(bool *)is_finished = round->known && !rewrite_step_is_full(step);
    for (uint32_t i = 0; i < plan->table_count; i++) {
        if (!rc && fits)
            rc = rewrite_remove_rows(step, &plan->tables[i], &keys[i], err);
        if (!rc && fits)
            rc = rewrite_insert_rows(step, &plan->tables[i], &keys[i], err);
        buf_done(&keys[i]);
    }
    return rc ? rc
              : save_round(step->d->task, step->worker, round, fits, &step->rewrite->bounds, err);
}

static int begin_round(struct task *task, struct job *worker, uint32_t unit, void *arg,
                       struct err *err)
{
    struct rewrite *r = arg;
    bool is_finished = false;
    if (rewrite_transact(task, r, worker, KV_READ_COMMITTED, begin_step, &is_finished, err))
        return err->code;
    r->recorded_round = r->copy.round.number;
    r->finished_round = is_finished ? r->recorded_round : 0;
    return 0;
}

/* ---- passes over the units ---- */

struct pass {
    struct rewrite *rewrite;
    bool inserts;
};

struct unit_pass {
    const struct pass *pass;
    const struct rewrite_table *table;
    uint64_t slot, copied_count;
    struct rewrite_cursor cursor;
};

static int apply_next(struct rewrite_step *step, struct unit_pass *p, struct err *err)
{
    const struct copy_round *round = &step->rewrite->copy.round;
    struct buf keys = {0};
    if (!round->known)
        return rewrite_copy_rows(step, p->table, &p->cursor, err);
    int rc = rewrite_check_source(step->d->view, p->table, err);
    if (!rc)
        rc =
            rewrite_list_changes(step->d->task, step, p->table->conversion.source->relation->schema,
                                 round, &p->cursor, &keys, err);
    if (!rc)
        rc = (p->pass->inserts ? rewrite_insert_rows : rewrite_remove_rows)(step, p->table, &keys,
                                                                            err);
    buf_done(&keys);
    return rc;
}

/* Continues from the unit's checkpoint, and saves the next one with the rows (A3). */
static int unit_step(struct rewrite_step *step, void *arg, struct err *err)
{
    struct unit_pass *p = arg;
    const struct copy_round *round = &step->rewrite->copy.round;
    uint32_t number = 2 * round->number + p->pass->inserts;
    struct buf record = {0};
    uint64_t work = 0;
    int rc = job_load(step->d->task, step->worker, p->slot, &record, &work, err);
    struct buf_reader in = buf_reader_of(record.data, record.len);
    uint32_t saved = record.len ? buf_take_le32(&in) : 0;
    p->cursor.is_at_end = saved > number || (saved == number && buf_take_u8(&in));
    p->copied_count = 0;
    buf_reset(&p->cursor.after);
    if (saved == number)
        buf_put(&p->cursor.after, in.at, buf_reader_left(&in));
    if (!rc && !p->cursor.is_at_end && !(rc = apply_next(step, p, err)) && step->row_count) {
        p->copied_count = round->known ? 0 : step->row_count;
        buf_reset(&record);
        buf_put_le32(&record, number);
        buf_put_u8(&record, p->cursor.is_at_end);
        buf_put(&record, p->cursor.after.data, p->cursor.after.len);
        rc = job_save(step->d->task, step->worker, p->slot, &record, work + p->copied_count, err);
    }
    buf_done(&record);
    return rc;
}

static int pass_unit(struct task *task, struct job *worker, uint32_t unit, void *arg,
                     struct err *err)
{
    const struct pass *pass = arg;
    struct rewrite *r = pass->rewrite;
    const struct work_unit *keys = &r->units.items[unit];
    struct unit_pass p = {.pass = pass,
                          .table = &r->plan.tables[keys->table],
                          .slot = 1 + unit,
                          .cursor = {.shard = keys->shard, .span = keys->span}};
    int rc = 0;
    while (!rc && !p.cursor.is_at_end &&
           !(rc = rewrite_transact(task, r, worker, KV_READ_COMMITTED, unit_step, &p, err))) {
        job_advance(worker, p.copied_count);
        /* The later rounds run at full speed, because they have to overtake the writers. */
        rc = r->copy.round.known ? task_check(task, err) : job_yield(task, worker, err);
    }
    buf_done(&p.cursor.after);
    return rc;
}

static int pass_serially(struct task *task, struct job *worker, uint32_t unit, void *arg,
                         struct err *err)
{
    const struct pass *pass = arg;
    for (uint32_t i = 0; i < pass->rewrite->units.count; i++)
        if (pass_unit(task, worker, i, arg, err))
            return err->code;
    return 0;
}

static int run_pass(struct rewrite *r, bool inserts, struct err *err)
{
    struct task *task = r->copy.d->task;
    struct pass pass = {.rewrite = r, .inserts = inserts};
    if (!r->is_serial) {
        int rc = job_for_each(task, r->job, r->units.count, pass_unit, &pass, err);
        if (rc != ERR_DEADLOCK_DETECTED)
            return rc;
        /* Workers that insert each other's keys deadlock. One worker finds the duplicate. */
        r->is_serial = true;
        err_clear(err);
    }
    return job_for_each(task, r->job, 1, pass_serially, &pass, err);
}

int rewrite_reset_rounds(struct task *task, struct rewrite *r, struct err *err)
{
    const struct buf empty = {0};
    int rc = rewrite_load_round(task, r, err);
    for (uint32_t i = 0; !rc && i < r->units.count; i++)
        rc = job_save(task, r->job, 1 + i, &empty, 0, err);
    for (uint32_t i = 0; !rc && i < r->plan.foreign_keys.count; i++)
        rc = job_save(task, r->job, REWRITE_SLOT_FOREIGN + i, &empty, 0, err);
    /* The number keeps rising, because the groups refuse earlier rounds (resharding.md, T13). */
    struct copy_round none = {.number = r->recorded_round + 1};
    return rc ? rc : save_round(task, r->job, &none, true, &empty, err);
}

int rewrite_run_round(struct rewrite *r, struct err *err)
{
    const struct copy_round *round = &r->copy.round;
    if (r->recorded_round != round->number &&
        job_for_each(r->copy.d->task, r->job, 1, begin_round, r, err))
        return err->code;
    if (r->finished_round == round->number)
        return 0;
    if (round->known && run_pass(r, false, err))
        return err->code;
    return run_pass(r, true, err);
}

/* ---- the tables that functions read (A10) ---- */

static int check_reads_step(struct rewrite_step *step, void *arg, struct err *err)
{
    struct rewrite *r = step->rewrite;
    struct ddl *d = step->d;
    const struct ddl_oids *reads = &r->plan.reads;
    /* The functions ran on this node, so its clock is beyond all their snapshots. */
    struct copy_round since = {.known =
                                   r->copy.round.known ? r->copy.round.known : r->copy.round.ts,
                               .ts = hlc_now(store_hlc(d->s->node->store))};
    struct buf keys = {0};
    bool has_changed = rewrite_reads_fingerprint(d->view, reads) != r->plan.reads_fingerprint;
    int rc = 0;
    for (uint32_t i = 0; !rc && !has_changed && i < reads->count; i++) {
        const struct kv_schema *schema =
            catalog_view_object(d->view, reads->items[i])->relation->schema;
        for (uint16_t shard = 0; !rc && !has_changed && schema && shard < schema->n_shards;
             shard++) {
            struct rewrite_cursor cursor = {.shard = shard};
            rc = rewrite_list_changes(d->task, step, schema, &since, &cursor, &keys, err);
            has_changed = keys.len > 0;
            buf_done(&cursor.after);
        }
    }
    buf_done(&keys);
    r->has_changed_reads = has_changed;
    return has_changed ? rewrite_fail_read(r->plan.tables[0].conversion.source, err) : rc;
}

static int check_reads(struct task *task, struct job *worker, uint32_t unit, void *arg,
                       struct err *err)
{
    return rewrite_transact(task, arg, worker, KV_READ_COMMITTED, check_reads_step, NULL, err);
}

int rewrite_check_reads(struct rewrite *r, struct err *err)
{
    return r->plan.reads.count ? job_for_each(r->copy.d->task, r->job, 1, check_reads, r, err) : 0;
}
