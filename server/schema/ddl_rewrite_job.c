/* ddl_rewrite_job.c: runs the job of an online rewrite, and makes its switch. */
#include <string.h>

#include "base/config/optimization.h"
#include "planner/catalog/deparse/inherit.h"
#include "planner/catalog/physical.h"
#include "server/catalog/node_catalog.h"
#include "server/query/portal/savepoint.h"
#include "server/schema/common/ddl.h"
#include "server/schema/common/ddl_batch.h"
#include "server/schema/ddl_rewrite.h"
#include "server/schema/partition/ddl_partition.h"
#include "server/schema/rewrite/rewrite.h"
#include "server/schema/type/ddl_type.h"
#include "server/sequence/sequence.h"
#include "storage/kv_table_lock.h"

/* The switch waits at most this long for a lock that the plan has not foreseen. */
enum { SWITCH_WAIT_MS = 100 };
enum { SOURCES = 1, TARGETS = 2, KEY_MAPS = 4 };

static struct kv_tables list_tables(const struct rewrite_plan *plan, uint32_t kinds,
                                    struct arena *arena)
{
    uint32_t room = 0, count = 0;
    for (uint32_t i = 0; i < plan->table_count; i++)
        room += plan->tables[i].conversion.target->relation->n_indexes + 3;
    const struct kv_schema **schemas = arena_array(arena, const struct kv_schema *, room);
    for (const struct rewrite_table *t = plan->tables; t < plan->tables + plan->table_count; t++) {
        const struct cat_relation *to = t->conversion.target->relation;
        if (kinds & SOURCES)
            schemas[count++] = t->conversion.source->relation->schema;
        if (kinds & KEY_MAPS && t->key_map)
            schemas[count++] = t->key_map;
        if (kinds & TARGETS)
            schemas[count++] = to->schema;
        for (uint32_t i = phys_primary(to) ? 1 : 0; kinds & TARGETS && i < to->n_indexes; i++)
            schemas[count++] = to->indexes[i].schema;
    }
    return (struct kv_tables){schemas, count};
}

/* Returns the tables whose changes the job reads. */
static struct kv_tables list_followed(struct ddl *d, const struct rewrite_plan *plan)
{
    uint32_t lock_count = plan->foreign_keys.count ? plan->locks.count : 0, count = 0;
    struct kv_tables own = list_tables(plan, lock_count ? SOURCES | TARGETS : SOURCES, d->arena);
    const struct kv_schema **all =
        arena_array(d->arena, const struct kv_schema *, own.count + lock_count + plan->reads.count);
    for (uint32_t i = 0; i < lock_count + plan->reads.count; i++) {
        uint32_t oid = i < lock_count ? plan->locks.items[i] : plan->reads.items[i - lock_count];
        const struct cat_object *table = catalog_find(d->view->catalog, oid);
        if (table && table->relation && table->relation->schema)
            all[count++] = table->relation->schema;
    }
    for (uint32_t i = 0; i < own.count; i++)
        all[count++] = own.schemas[i];
    return (struct kv_tables){all, count};
}

/* Decodes the plan in a slot. If the slot is empty, the plan stays without tables. */
static int load_slot(struct task *task, struct job *job, uint64_t slot, struct arena *arena,
                     struct rewrite_plan *plan, struct err *err)
{
    struct buf bytes = {0};
    int rc = job_load(task, job, slot, &bytes, NULL, err);
    if (!rc && bytes.len)
        rc = rewrite_plan_decode(buf_reader_of(bytes.data, bytes.len), arena, plan, err);
    buf_done(&bytes);
    return rc;
}

static int load_plan(struct task *task, struct job *job, struct arena *arena,
                     struct rewrite_plan *plan, bool *is_first, struct err *err)
{
    int rc = load_slot(task, job, REWRITE_SLOT_PLAN, arena, plan, err);
    *is_first = !plan->table_count;
    if (rc || !*is_first)
        return rc;
    return rewrite_plan_decode(buf_reader_of(job->arguments, job->arguments_len), arena, plan, err);
}

/* Returns the statement with the current name of its table, or NULL after an error. */
static struct ast_alter_table_stmt *parse_statement(struct rewrite *r, struct err *err)
{
    struct ddl *d = r->copy.d;
    const struct cat_object *table = catalog_view_object(d->view, r->job->object_oid);
    struct parse_result parsed;
    if (parse_sql(r->plan.sql, strlen(r->plan.sql), d->arena, NULL, &parsed, err))
        return NULL;
    struct ast_alter_table_stmt *stmt = ast_to(alter_table_stmt, parsed.statements[0].node);
    if (!table) {
        err_set(err, ERR_UNDEFINED_TABLE, "table \"%s\" was dropped while it was being rewritten",
                stmt->relation->name);
        return NULL;
    }
    struct ast_range_var *name = ddl_partition_name(d, table);
    name->only = stmt->relation->only;
    stmt->relation = name;
    return stmt;
}

static int check_sources(const struct rewrite *r, struct err *err)
{
    for (uint32_t i = 0; i < r->plan.table_count; i++)
        if (rewrite_check_source(r->copy.d->view, &r->plan.tables[i], err))
            return err->code;
    return 0;
}

/* ---- the switch ---- */

/* Gives the altered table the physical tables of its target. */
static int install_target(struct ddl *d, const struct rewrite_table *t, struct err *err)
{
    const struct cat_relation *from = t->conversion.target->relation;
    const struct cat_object *old = catalog_find(d->view->catalog, t->conversion.source->oid);
    const struct cat_object *altered = catalog_view_object(d->view, old->oid);
    if (altered == old || rewrite_fingerprint(d->view, altered) != t->target_fingerprint)
        return rewrite_fail_changed(altered, err);
    struct cat_object *table = cat_object_copy(altered);
    for (uint32_t i = 0; i < from->n_columns; i++) {
        struct cat_column *c = &table->relation->columns[i];
        c->absent_len = from->columns[i].absent_len;
        c->absent = c->absent_len
                        ? arena_memdup(table->arena, from->columns[i].absent, c->absent_len)
                        : NULL;
    }
    int rc = ddl_take_storages(table, t->conversion.target, err);
    return ddl_put_unless(rc, d, altered, table, err);
}

static int drop_sources(struct ddl *d, const struct rewrite_plan *plan, struct err *err)
{
    const size_t item_bytes = sizeof(const struct kv_schema *);
    struct buf schemas = {0};
    for (const struct rewrite_table *t = plan->tables; t < plan->tables + plan->table_count; t++) {
        const struct cat_relation *old =
            catalog_find(d->view->catalog, t->conversion.source->oid)->relation;
        for (uint32_t i = phys_primary(old) ? 1 : 0; i < old->n_indexes; i++)
            if (old->indexes[i].schema)
                buf_put(&schemas, &old->indexes[i].schema, item_bytes);
        buf_put(&schemas, &old->schema, item_bytes);
    }
    int rc = kv_storages_drop(d->task, d->txn, (const void *)schemas.data,
                              (uint32_t)(schemas.len / item_bytes), err);
    buf_done(&schemas);
    return rc;
}

/* Returns whether the job has validated every foreign key that the statement now needs. A new one
 * has another OID than in the plan, and the fingerprint of its table covers it. */
static bool has_validated_keys(struct ddl *d, const struct rewrite_plan *plan)
{
    struct ddl_oids needed = rewrite_foreign_select(d, plan);
    for (uint32_t i = 0; i < needed.count; i++) {
        const struct cat_constraint *key;
        if (!ddl_oids_has(&plan->foreign_keys, needed.items[i]) &&
            !rewrite_plan_find(plan, catalog_view_constraint(d->view, needed.items[i], &key)->oid))
            return false;
    }
    return true;
}

/* A partition that is newer than the plan is rewritten under the locks, so it must be small. */
static bool has_large_new_partition(struct ddl *d, const struct rewrite_plan *plan,
                                    const struct cat_object *table)
{
    const struct cat_object **family;
    uint64_t bytes = 0;
    for (uint32_t i = inherit_family(d->view, table, d->arena, &family); i--;)
        if (!ddl_oids_has(&plan->locks, family[i]->oid) &&
            !ddl_oids_has(&plan->weak_locks, family[i]->oid))
            bytes += rewrite_estimate_bytes(d, family[i]);
    return bytes >= REWRITE_BRIEF_BYTES;
}

/* Runs the statement, without the work that the job has done (A7), and installs the targets. */
static int run_statement(struct rewrite *r, struct err *err)
{
    struct ddl *d = r->copy.d;
    const struct rewrite_plan *plan = &r->plan;
    const struct cat_object *table = catalog_view_object(d->view, r->job->object_oid);
    struct ddl_deferral done = {.mode = DEFERRAL_SWITCH, .weak_locks = plan->weak_locks};
    struct ast_alter_table_stmt *stmt = parse_statement(r, err);
    if (!stmt)
        return err->code;
    for (uint32_t i = 0; i < plan->table_count; i++)
        ddl_oids_add(&done.tables, plan->tables[i].conversion.source->oid, d->arena);
    for (uint32_t i = 0; i < plan->sequence_count; i++)
        ddl_oids_add(&done.sequences, plan->sequences[i]->oid, d->arena);
    if (!stmt->relation->only && has_large_new_partition(d, plan, table))
        return rewrite_fail_changed(table, err);
    d->deferral = &done;
    enum kv_buffering outer = kv_buffer_changes(d->txn, KV_BUFFERS_CHANGES);
    int rc = ddl_run_command(d, &stmt->node, err);
    if (!rc && !has_validated_keys(d, plan))
        rc = rewrite_fail_changed(table, err);
    for (uint32_t i = 0; !rc && i < plan->table_count; i++)
        rc = install_target(d, &plan->tables[i], err);
    d->deferral = NULL;
    return ddl_batch_end_changes(d, outer, rc, err);
}

/* Keeps the types and functions of the new values as they are until the targets are visible. */
static int lock_uses(struct ddl *d, const struct rewrite_plan *plan, struct err *err)
{
    for (const struct rewrite_table *t = plan->tables; t < plan->tables + plan->table_count; t++)
        for (uint32_t i = 0; i < t->uses.count; i++)
            if (ddl_lock_object(d, t->uses.items[i], KV_ACCESS_SHARE, err))
                return err->code;
    return 0;
}

static int switch_tables(struct rewrite *r, struct err *err)
{
    struct ddl *d = r->copy.d;
    object_locks_need(d->s)->patience_ms = SWITCH_WAIT_MS;
    d->seq = kv_savepoint(d->txn);
    d->s->txn.start_us = r->plan.now_us;
    int rc = lock_uses(d, &r->plan, err);
    if (!rc)
        rc = check_sources(r, err);
    if (!rc)
        rc = run_statement(r, err);
    if (!rc)
        rc = drop_sources(d, &r->plan, err);
    if (!rc)
        rc = kv_stage_adopt(d->task, r->copy.stage, d->txn,
                            list_tables(&r->plan, TARGETS, d->arena), true, err);
    if (!rc)
        rc = ddl_reshape(d, err);
    d->reshaped = NULL;
    if (rc == ERR_LOCK_NOT_AVAILABLE)
        return ddl_again(d, r->plan.tables[0].conversion.source->name, err);
    object_locks_need(d->s)->patience_ms = 0;
    return rc ? rc : job_complete(d->task, r->job, err);
}

/* ---- running ---- */

static int run_round(struct online_copy *copy, struct err *err)
{
    struct rewrite *r = copy->arg;
    /* A round is recorded with its first rows. Until then the previous one may be repeated. */
    copy->stage->round = r->recorded_round;
    job_set_phase(r->job, copy->round.known ? "catching up" : "copying rows");
    if (rewrite_run_round(r, err) || rewrite_check_reads(r, err))
        return err->code;
    if (r->blocked_count >= OPTIMIZATION(rewrite_restarts))
        return rewrite_fail_changed(r->plan.tables[0].conversion.source, err);
    /* After the first round, the targets are too far behind the other tables to be compared. */
    return copy->round.known ? rewrite_foreign_validate(r, err) : 0;
}

/* A new sequence stays locked by the transaction that uses it, and the check of an exclusion
 * constraint does not see the rows of other workers. */
static bool needs_one_worker(const struct rewrite_plan *plan)
{
    for (uint32_t i = 0; i < plan->table_count; i++) {
        const struct cat_relation *to = plan->tables[i].conversion.target->relation;
        for (uint32_t k = 0; k < to->n_indexes; k++)
            if (to->indexes[k].keys[0].oper)
                return true;
    }
    return plan->sequence_count;
}

/* Creates the staged tablets, in place of those of an earlier plan. */
static int create_tablets(struct rewrite *r, struct kv_tables staged, struct err *err)
{
    struct ddl *d = r->copy.d;
    struct rewrite_plan old = {0};
    int rc = load_slot(d->task, r->job, REWRITE_SLOT_OLD_PLAN, d->arena, &old, err);
    if (!rc && old.table_count)
        rc = kv_stage_drop(d->task, r->copy.stage, list_tables(&old, TARGETS | KEY_MAPS, d->arena),
                           err);
    rewrite_plan_done(&old);
    return rc ? rc : kv_stage_create(d->task, r->copy.stage, staged, err);
}

static int copy_and_switch(struct rewrite *r, struct err *err)
{
    struct online_copy *copy = &r->copy;
    struct ddl *d = copy->d;
    struct kv_tables staged = list_tables(&r->plan, TARGETS | KEY_MAPS, d->arena);
    uint64_t total = rewrite_foreign_estimate_rows(d, &r->plan), rows, bytes;
    copy->oids = r->plan.locks.items;
    copy->oid_count = r->plan.locks.count;
    copy->sources = list_tables(&r->plan, SOURCES, d->arena);
    copy->held = list_followed(d, &r->plan);
    copy->targets = list_tables(&r->plan, TARGETS, d->arena);
    r->is_serial = needs_one_worker(&r->plan);
    for (uint32_t i = 0; i < copy->sources.count; i++) {
        kv_size_est(d->s->node->kv, copy->sources.schemas[i], &rows, &bytes);
        total += rows;
    }
    job_set_total(r->job, total);
    online_copy_reserve(d->task, copy, true);
    if (check_sources(r, err) || rewrite_load_round(d->task, r, err) ||
        rewrite_foreign_load(r, err))
        return err->code;
    copy->stage->round = copy->round.number;
    if ((copy->round.ts ? kv_stage_resume(d->task, copy->stage, staged, err)
                        : create_tablets(r, staged, err)) ||
        online_copy_run(copy, err))
        return err->code;
    return switch_tables(r, err);
}

static int remove_sequences(struct task *task, struct job *job, void *arg, struct err *err)
{
    const struct rewrite_plan *plan = arg;
    for (uint32_t i = 0; i < plan->sequence_count; i++)
        if (sequence_remove(task, job->s, plan->sequences[i], err))
            return err->code;
    return 0;
}

/* ---- starting again (A9) ---- */

struct attempt {
    struct rewrite_attempts *all;
    bool must_replan, is_complete;
    struct ddl *client; /* The statement, if the job is part of its transaction. */
};

static void note_obstacles(const struct rewrite *r, struct rewrite_attempts *all)
{
    all->changed_reads_count += r->has_changed_reads;
    if (all->changed_reads_count >= OPTIMIZATION(rewrite_read_restarts))
        all->refusal = "the statement calls a function that reads a changing table";
    if (r->blocked_count >= OPTIMIZATION(rewrite_restarts))
        all->refusal = "the statement calls a function that uses the table";
    if (r->is_stuck)
        all->refusal = "the copy may be waiting for a lock of the transaction";
}

/* Returns whether the error of a copy calls for a new plan, and clears it if so. */
static bool may_start_again(struct rewrite_attempts *all, struct err *err)
{
    /* A long pause outlasts the hold on the row versions that the copy has missed. */
    bool has_expired = err->code == ERR_SNAPSHOT_TOO_OLD && !all->count;
    if (!has_expired && !rewrite_is_changed_error(err))
        return false;
    if (++all->count >= OPTIMIZATION(rewrite_restarts) && !all->refusal)
        all->refusal = "other statements keep altering it";
    all->cause = *err;
    err_clear(err);
    return true;
}

static void notify_restart(struct session *s, const struct rewrite_attempts *all)
{
    if (all->count)
        session_notice(s, "NOTICE", ERR_OK, "%s, so the statement starts again",
                       all->cause.message);
}

static int replace_plan(struct rewrite *r, const struct buf *next, struct err *err)
{
    struct task *task = r->copy.d->task;
    struct buf old = {0};
    rewrite_plan_encode(&r->plan, &old);
    bool has_failed = rewrite_reset_rounds(task, r, err) ||
                      job_save(task, r->job, REWRITE_SLOT_OLD_PLAN, &old, 0, err) ||
                      job_save(task, r->job, REWRITE_SLOT_PLAN, next, 0, err);
    buf_done(&old);
    return has_failed ? (int)err->code : 0;
}

static int replan(struct rewrite *r, struct attempt *attempt, struct err *err)
{
    struct ddl *d = r->copy.d;
    struct buf next = {0};
    const struct ast_alter_table_stmt *stmt = parse_statement(r, err);
    if (!stmt)
        return err->code;
    job_set_phase(r->job, attempt->all->refusal ? "rewriting the locked table" : "starting again");
    int rc = ddl_rewrite_replan(d, stmt, &r->plan, attempt->all, &next, err);
    attempt->is_complete = !next.len;
    if (!rc)
        rc = remove_sequences(d->task, r->job, &r->plan, err);
    if (!rc)
        rc = next.len ? replace_plan(r, &next, err) : ddl_reshape(d, err);
    buf_done(&next);
    return rc || !attempt->is_complete ? rc : job_complete(d->task, r->job, err);
}

/* ---- the job ---- */

static void describe_transaction(struct ddl *d, struct rewrite *r)
{
    const struct session_txn *txn = &d->s->txn;
    if (txn->overlay)
        r->change_count = catalog_overlay_changes(txn->overlay, d->arena, &r->changes);
    r->copy.keeps_snapshots = true;
    r->elapsed_us = (int64_t)(d->s->statement_us - SQL_EPOCH_US) - txn->start_us;
    r->has_locks = object_lock_count(d->s) || r->change_count || txn->advisory;
}

/* The workers commit the rows, so d's transaction gets no lock before the switch. */
static int run_attempt(struct ddl *d, struct job *job, struct attempt *attempt, struct err *err)
{
    struct kv_stage stage = {.kv = d->s->node->kv, .job = job->id, .epoch = (uint32_t)job->epoch};
    struct rewrite r = {.job = job};
    bool is_first;
    r.copy = (struct online_copy){
        .d = d, .job = job, .stage = &stage, .run_round = run_round, .arg = &r};
    if (attempt->client)
        describe_transaction(d, &r);
    int rc = load_plan(d->task, job, d->arena, &r.plan, &is_first, err);
    if (!rc)
        rc = attempt->must_replan ? replan(&r, attempt, err) : copy_and_switch(&r, err);
    if (attempt->client)
        online_copy_reserve(d->task, &r.copy, false);
    else if (rc)
        rc = online_copy_fail(&r.copy, err);
    note_obstacles(&r, attempt->all);
    buf_done(&r.bounds);
    rewrite_foreign_done(&r);
    rewrite_plan_done(&r.plan);
    return rc;
}

static int run_step(struct task *task, struct job *job, void *attempt, struct err *err)
{
    struct arena arena;
    arena_init(&arena, &job->s->account);
    struct ddl d = {.task = task,
                    .s = job->s,
                    .arena = &arena,
                    .result = &(struct command_result){.is_alone = true}};
    int rc = ddl_begin(&d, err);
    if (!rc)
        rc = run_attempt(&d, job, attempt, err);
    ddl_done(&d);
    return rc;
}

static int run(struct task *task, struct job *job, struct err *err)
{
    for (struct rewrite_attempts all = {.has_client = job->epoch == JOB_FIRST_EPOCH};;) {
        struct attempt attempt = {&all};
        int rc = job_transact(task, job, run_step, &attempt, err);
        if (!rc || !may_start_again(&all, err))
            return rc;
        attempt.must_replan = true;
        rc = job_transact(task, job, run_step, &attempt, err);
        if (rc || attempt.is_complete)
            return rc;
        notify_restart(job->s, &all);
        job_retreat(job, UINT64_MAX);
    }
}

static int clean_up(struct task *task, struct job *job, struct err *err)
{
    struct arena arena;
    struct rewrite_plan plan = {0};
    arena_init(&arena, &job->s->account);
    bool is_first;
    int rc = load_plan(task, job, &arena, &plan, &is_first, err);
    struct kv_tables used = {0}; /* The empty list stands for all groups. */
    if (!rc && is_first && !plan.foreign_keys.count && !plan.reads.count)
        used = list_tables(&plan, SOURCES | TARGETS | KEY_MAPS, &arena);
    if (!rc)
        rc = kv_stage_close(task, job->s->node->kv, job->id, used, err);
    if (!rc && plan.sequence_count && job->outcome != JOB_SUCCEEDED)
        rc = job_transact(task, job, remove_sequences, &plan, err);
    rewrite_plan_done(&plan);
    arena_done(&arena);
    return rc;
}

const struct job_ops rewrite_job_ops = {.run = run, .cleanup = clean_up};

/* ---- within a client's transaction (A13) ---- */

/* Undoes a run that has failed with *err. If storage asks for a retry, this prepares it and returns
 * a conflict, so that the job continues from its checkpoints. */
static int undo_run(struct ddl *d, const struct session_savepoint *before, struct err *err)
{
    enum kv_retry retry = d->s->begin_again ? KV_RETRY_SCHEMA : kv_txn_retry(d->txn);
    const struct err failure = *err;
    d->s->begin_again = false;
    if (retry == KV_RETRY_TXN || ddl_rewrite_undo(d, before, err) ||
        (retry == KV_RETRY_GATE && kv_table_lock_wait(d->task, d->txn, err)) ||
        (retry == KV_RETRY_SCHEMA && node_catalog_load(d->task, d->s->node, err)))
        return err->code;
    if (retry != KV_RETRY_NONE)
        return err_set(err, ERR_SERIALIZATION_FAILURE,
                       "could not serialize access due to a concurrent change of the table");
    *err = failure;
    return err->code;
}

static int run_for_client(struct task *task, struct job *job, void *arg, struct err *err)
{
    struct attempt *attempt = arg;
    struct ddl *d = attempt->client;
    struct session_savepoint before;
    ddl_rewrite_mark(d, &before);
    const char *text = d->text;
    d->text = d->po.text = NULL; /* The switch parses the text of the plan. */
    int rc = session_view_refresh(task, d->s, err);
    if (!rc)
        rc = run_attempt(d, job, attempt, err);
    d->text = d->po.text = text;
    object_locks_need(d->s)->patience_ms = 0;
    (void)session_kv(d->s);
    if (rc)
        rc = undo_run(d, &before, err);
    savepoint_done(&before);
    return rc;
}

int ddl_rewrite_in_transaction(struct ddl *d, const struct job_spec *spec,
                               struct rewrite_attempts *attempts, bool *must_replan,
                               struct err *err)
{
    struct attempt attempt = {attempts, .client = d};
    notify_restart(d->s, attempts);
    int rc = job_run_in_transaction(d->task, d->s, spec, run_for_client, &attempt, err);
    *must_replan = rc && may_start_again(attempts, err);
    return *must_replan ? session_view_refresh(d->task, d->s, err) : rc;
}

/* ---- a second conversion (A12) ---- */

struct pending_search {
    struct ddl *d;
    const struct cat_object *table;
    const struct cat_column *column;
};

static int check_job(struct job *job, void *arg, struct err *err)
{
    const struct pending_search *search = arg;
    size_t at = (size_t)(search->column - search->table->relation->columns);
    struct rewrite_plan plan = {0};
    bool is_first;
    if (job->object_oid != search->table->oid)
        return 0;
    int rc = load_plan(search->d->task, job, search->d->arena, &plan, &is_first, err);
    const struct rewrite_table *t = rc ? NULL : rewrite_plan_find(&plan, job->object_oid);
    if (t && at < t->conversion.source->relation->n_columns && t->conversion.values[at]) {
        unsigned long long id = job->id;
        err_set(err, ERR_OBJECT_IN_USE,
                "job %llu is already converting column \"%s\" of table \"%s\"", id,
                search->column->name, search->table->name);
        rc = err_hint(
            err, "Wait for it with cairn_job_wait(%llu), or end it with cairn_job_cancel(%llu).",
            id, id);
    }
    rewrite_plan_done(&plan);
    return rc;
}

int ddl_rewrite_check_pending(struct ddl *d, const struct cat_object *table,
                              const struct cat_column *column, struct err *err)
{
    struct pending_search search = {d, table, column};
    return job_each_pending(d->task, d->s, JOB_REWRITE, check_job, &search, err);
}
