/* portal.c: running plans: open, pull, deliver, store. */
#include "server/query/portal/portal.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/config/optimization.h"
#include "base/mem.h"
#include "base/metric.h"
#include "executor/exec_first_rows.h"
#include "executor/exec_snapshot.h"
#include "executor/exec_timing.h"
#include "planner/catalog/catalog_temp.h"
#include "server/foreign/foreign_wrapper.h"
#include "server/lock/object_lock.h"
#include "server/monitor/counters.h"
#include "server/query/plan/plan_guard.h"
#include "server/query/portal/auto_explain.h"
#include "server/query/portal/portal_access.h"
#include "server/query/portal/portal_budget.h"
#include "server/query/portal/portal_confirm.h"
#include "server/query/portal/portal_follower.h"
#include "server/query/portal/portal_key.h"
#include "server/query/portal/portal_measure.h"
#include "server/query/portal/portal_snapshot.h"
#include "server/query/portal/portal_store.h"
#include "server/query/portal/portal_trial.h"
#include "server/query/portal/retry_point.h"
#include "server/query/portal/row_current.h"
#include "server/sequence/sequence.h"
#include "server/session/row_id.h"
#include "server/session/row_stamp.h"
#include "server/session/session_admission.h"
#include "storage/kv_bulk.h"

/* ---- making and dropping ---- */

struct portal *portal_find(struct session *s, const char *name)
{
    return hashmap_get(&s->portals, name, strlen(name));
}

static struct portal *new_portal(struct session *s, const char *name)
{
    struct arena arena;
    arena_init(&arena, &s->account);
    struct portal *p = arena_new(&arena, struct portal);
    p->arena = arena;
    p->name = name ? arena_strdup(&p->arena, name) : NULL;
    p->account = statement_account(s);
    p->host.session = s;
    p->number = s->portal_count++;
    p->view_number = s->view_state.number;
    p->view_changes = s->view_state.changes;
    return p;
}

int portal_create(struct task *task, struct session *s, const char *name, struct portal **out,
                  struct err *err)
{
    struct portal *old = portal_find(s, name);
    if (old && *name)
        return err_set(err, ERR_DUPLICATE_CURSOR, "cursor \"%s\" already exists", name);
    if (old)
        portal_drop(task, s, old);
    if (*name && session_admit_cursor(s, err))
        return err->code;
    struct portal *p = new_portal(s, name);
    if (*name)
        p->account.parent = &s->share->cursors;
    p->created_us = env_wall_us(s->node->env);
    hashmap_put(&s->portals, p->name, strlen(p->name), p);
    *out = p;
    return 0;
}

int portal_create_internal(struct session *s, struct cached_plan *take_plan, struct portal **out)
{
    struct portal *p = new_portal(s, NULL);
    p->plan = take_plan;
    if (take_plan)
        portal_set_formats(p, &take_plan->shape, NULL, 0);
    *out = p;
    return 0;
}

int portal_set_params(struct session *s, struct portal *p, const struct datum *params, uint32_t n)
{
    p->params = arena_array(&p->arena, struct datum, n + 1);
    p->n_params = n;
    for (uint32_t i = 0; i < n; i++)
        p->params[i] = datum_copy(&params[i], &p->arena);
    return 0;
}

void portal_take_params(struct session *s, struct portal *p)
{
    const struct statement_params *given = s->params;
    struct prepared *pr = p->prepared;
    pr->settled = true;
    if (!given)
        return;
    pr->variables = given->variables;
    pr->composed |= given->variables != NULL;
    pr->n_types = given->n;
    pr->types = arena_array(&pr->arena, uint32_t, given->n + 1);
    for (uint32_t i = 0; i < given->n; i++)
        pr->types[i] = given->types[i];
    portal_set_params(s, p, given->values, given->n);
}

void portal_set_formats(struct portal *p, const struct result_shape *shape, const int16_t *formats,
                        uint32_t n)
{
    p->shape.has_rows = shape->has_rows;
    p->shape.n = shape->n;
    p->shape.columns = arena_array(&p->arena, struct result_column, shape->n + 1);
    for (uint32_t i = 0; i < shape->n; i++) {
        p->shape.columns[i] = shape->columns[i];
        p->shape.columns[i].name = arena_strdup(&p->arena, shape->columns[i].name);
        p->shape.columns[i].format = n == 0 ? 0 : n == 1 ? formats[0] : i < n ? formats[i] : 0;
    }
}

static void close_exec(struct task *task, struct exec **x)
{
    if (!*x)
        return;
    exec_set_task(*x, task);
    task_mask(task);
    exec_close(*x);
    task_unmask(task);
    *x = NULL;
}

/* The planner learns from it. */
static void close_run(struct task *task, struct portal *p)
{
    if (p->exec && exec_affected(p->exec))
        statistics_note_changes(p->host.session->node, p->plan, exec_affected(p->exec));
    portal_measure_execution(task, p);
    auto_explain_end(p);
    close_exec(task, &p->exec);
}

void portal_drop_stored(struct task *task, struct portal *p)
{
    batch_reader_done(&p->stored_reader);
    batch_store_destroy(task, p->stored);
    p->stored = NULL;
    p->stored_rows = 0;
}

void portal_release_run(struct task *task, struct portal *p)
{
    close_run(task, p);
    catalog_unref(p->view.catalog);
    p->view.catalog = NULL;
}

/* Releases everything outside the portal's arena. A second call does nothing. */
static void release_portal(struct task *task, struct session *s, struct portal *p)
{
    if (s->txn.bound_portal == p)
        s->txn.bound_portal = NULL;
    portal_drop_stored(task, p);
    portal_key_release(p);
    portal_release_run(task, p);
    portal_measure_finish(s, p);
    close_exec(task, &p->before);
    portal_budget_release(p);
    cached_plan_unref(p->plan);
    if (p->prepared)
        prepared_unref(p->prepared);
    p->plan = NULL;
    p->prepared = NULL;
    p->measurement = (struct measurement){0};
}

static void remove_name(struct session *s, const struct portal *p)
{
    enum { KEPT_ENTRIES_MAX = 16 };
    if (s->portals.count > 1) {
        hashmap_remove(&s->portals, p->name, strlen(p->name));
        return;
    }

    /* The last portal leaves no hole, which every loop over the portals would have to skip. */
    if (s->portals.entry_cap <= KEPT_ENTRIES_MAX)
        hashmap_clear(&s->portals);
    else
        hashmap_done(&s->portals);
}

void portal_drop(struct task *task, struct session *s, struct portal *p)
{
    if (p->name)
        retry_point_note_cursor(s, p);
    if (p->name && hashmap_get(&s->portals, p->name, strlen(p->name)) == p)
        remove_name(s, p);
    release_portal(task, s, p);
    struct arena arena = p->arena;
    arena_done(&arena);
}

static bool ends_since(const struct session *s, const struct portal *p, uint64_t first,
                       bool keep_held)
{
    /* Between transactions all there are were held by earlier ones. */
    uint64_t own = s->txn.settings ? s->txn.portals : s->portal_count;
    if (!p || p->pinned || p->number < first)
        return false;
    bool is_held = p->number < own || (keep_held && p->state == PORTAL_DONE);
    return !p->hold || !is_held;
}

void portal_drop_since(struct task *task, struct session *s, uint64_t first, bool keep_held)
{
    for (size_t i = 0; i < s->portals.entry_count; i++)
        if (ends_since(s, s->portals.entries[i].value, first, keep_held))
            portal_drop(task, s, s->portals.entries[i].value);
}

void portal_fail_since(struct task *task, struct session *s, uint64_t first)
{
    for (size_t i = 0; i < s->portals.entry_count; i++) {
        struct portal *p = s->portals.entries[i].value;
        if (!ends_since(s, p, first, false))
            continue;
        release_portal(task, s, p);
        p->state = PORTAL_FAILED;
    }
}

void portal_drop_all(struct task *task, struct session *s)
{
    for (size_t i = 0; i < s->portals.entry_count; i++) {
        struct portal *p = s->portals.entries[i].value;
        if (p && !p->pinned)
            portal_drop(task, s, p);
    }
}

int portal_refuse(const struct portal *p, struct err *err)
{
    return err_set(err, ERR_OBJECT_NOT_IN_PREREQUISITE_STATE, "portal \"%s\" cannot be run",
                   p->name);
}

/* ---- opening ---- */

static void take_view(struct session *s, struct portal *p)
{
    p->view = s->view;
    p->view.catalog = catalog_ref(s->view.catalog);
    p->view.search_path =
        arena_memdup(&p->arena, s->view.search_path, s->view.n_search_path * sizeof(uint32_t) + 4);
    session_host_show(&p->host, s, &p->view);
}

static bool writes_only_temporary(const struct session *s, const struct cached_plan *plan)
{
    for (uint32_t i = 0; i < plan->n_depends; i++)
        if (plan->locks[i] > KV_ACCESS_SHARE && !temp_is_own(&s->view, plan->depends[i]))
            return false;
    return s->view.temp_oid != 0;
}

static const char *name_lock(const struct cached_plan *plan)
{
    static const char *const locks[] = {"", " FOR KEY SHARE", " FOR SHARE", " FOR NO KEY UPDATE",
                                        " FOR UPDATE"};
    uint32_t lock = plan->flags % PLAN_PLAIN_INSERT / PLAN_FIRST_LOCK;
    return locks[plan->command == PLAN_SELECT ? lock : 0];
}

int portal_check_read_only(const struct session *s, const struct cached_plan *plan, struct err *err)
{
    static const char *const names[] = {"SELECT", "INSERT", "UPDATE", "DELETE", "MERGE"};
    if (!s->txn.read_only || plan->flags & PLAN_READ_ONLY || writes_only_temporary(s, plan))
        return 0;
    return err_set(err, ERR_READ_ONLY_SQL_TRANSACTION,
                   "cannot execute %s%s in a read-only transaction", names[plan->command],
                   name_lock(plan));
}

static int use_objects(struct task *task, struct session *s, const struct cached_plan *plan,
                       bool *stale, struct err *err)
{
    return object_use(task, s, plan->depends, plan->locks, plan->n_depends, false, stale, err);
}

int portal_plan(struct task *task, struct session *s, struct prepared *pr, struct cached_plan **out,
                struct err *err)
{
    for (;;) {
        struct cached_plan *plan;
        int rc = session_view_refresh(task, s, err);
        if (!rc)
            rc = plan_get(task, s, pr, &plan, err);
        if (rc && object_await_change(task, s, pr->node, err))
            continue;
        if (rc)
            return err->code;
        bool stale;
        rc = use_objects(task, s, plan, &stale, err);
        if (!rc && !stale) {
            rc = plan_promise(s, pr, plan, err);
            if (!rc) {
                *out = plan;
                return 0;
            }
        }
        cached_plan_unref(plan);
        if (rc)
            return rc;
    }
}

/* A plan made by a command holds, or the command makes another one. */
static int settle_made(struct task *task, struct session *s, struct portal *p, struct err *err)
{
    bool stale = true;
    while (stale) {
        int rc = session_view_refresh(task, s, err);
        if (!rc && !plan_holds(s, p->plan)) {
            s->begin_again = true;
            rc = err_set(err, ERR_OBJECT_IN_USE,
                         "an object changed while the statement was being prepared");
        }
        if (!rc)
            rc = use_objects(task, s, p->plan, &stale, err);
        if (rc)
            return rc;
    }
    return 0;
}

/* They were read before the plan's locks were waited for. */
static int check_params(struct task *task, struct session *s, const struct portal *p,
                        struct err *err)
{
    if (p->view_number == s->view_state.number && p->view_changes == s->view_state.changes)
        return 0;
    for (uint32_t i = 0; i < p->n_params && i < p->plan->n_params; i++)
        if (!row_is_current(task, &s->view, p->plan->params[i], &p->params[i]))
            return session_unsupported(err, "a parameter whose row type has since been altered");
    return 0;
}

void portal_note_checked_plan(const struct session *s, struct portal *p)
{
    p->checked_at_switch = s->core->stats.switches;
    p->checked_for_statement = s->statement_count + 1;
    p->checked_lock_count = object_lock_count(s);
}

/* Gives the portal the current plan of its prepared statement. An Execute that directly follows its
 * Bind has that plan and its locks already, unless the catalog has changed or an attempt to forward
 * the statement has released the locks. */
static int renew_plan(struct task *task, struct session *s, struct portal *p, struct err *err)
{
    bool follows_bind = p->checked_for_statement && p->checked_for_statement == s->statement_count;
    p->checked_for_statement = 0;
    if (follows_bind && OPTIMIZATION(plan_checked_at_bind)) {
        if (session_view_refresh(task, s, err))
            return err->code;

        const struct prepared *pr = p->prepared;
        bool has_waited = p->checked_at_switch != s->core->stats.switches;
        bool has_locks = p->checked_lock_count == object_lock_count(s);
        bool is_current = p->plan == pr->plan && pr->plan_stamp == s->view_state.stamp;
        if (!has_waited && has_locks && is_current)
            return 0;
    }

    cached_plan_unref(p->plan);
    p->plan = NULL;
    return portal_plan(task, s, p->prepared, &p->plan, err);
}

/* Gives the portal the plan of its prepared statement, or one for its own parameter values, with
 * locks on what that plan uses. */
static int plan_as_usual(struct task *task, struct session *s, struct portal *p, struct err *err)
{
    for (bool stale = true; stale;) {
        int rc = renew_plan(task, s, p, err);
        if (!rc && p->prepared->may_share) {
            p->params = p->prepared->literal_values;
            p->n_params = p->plan->n_params;
        }
        if (rc || !(p->plan->needs_values || p->plan->variants))
            return rc;
        struct cached_plan *custom;
        if (check_params(task, s, p, err) ||
            plan_for_values(task, s, p->prepared, p->plan, p->params, p->n_params, &custom, err))
            return err->code;
        cached_plan_unref(p->plan);
        p->plan = custom;
        if (use_objects(task, s, custom, &stale, err))
            return err->code;
    }
    return 0;
}

/* Works like plan_as_usual, but prefers the plan that the review of a budget has chosen, or the
 * statement's fallback if the call should run that. */
static int plan_prepared(struct task *task, struct session *s, struct portal *p, struct err *err)
{
    if (plan_as_usual(task, s, p, err))
        return err->code;
    if (!p->budget && !p->plan->guarded)
        return 0;

    struct cached_plan *next = portal_budget_take_plan(p);
    if (next) {
        cached_plan_unref(p->plan);
        p->plan = next;
    } else if (portal_trial_choose(task, s, p, err)) {
        return err->code;
    }
    if (!p->plan->guarded || p->plan->guarded->kind == CANDIDATE_FIRST)
        return 0;

    bool stale;
    if (use_objects(task, s, p->plan, &stale, err))
        return err->code;
    return stale ? plan_prepared(task, s, p, err) : 0;
}

/* A STABLE routine reads with its caller's snapshot, which may be older than an index
 * (transactions.md, S18). */
static int plan_for_snapshot(struct task *task, struct session *s, struct portal *p,
                             struct err *err)
{
    bool is_older = p->snapshot.avoids_indexes ||
                    (p->read_seq && s->txn.kv && kv_bulk_built_index_since(s->txn.kv, p->read_seq));
    if (!is_older || s->txn.tables_only)
        return plan_prepared(task, s, p, err);
    s->txn.tables_only = true;
    s->view_state.stamp++;
    int rc = plan_prepared(task, s, p, err);
    s->txn.tables_only = false;
    s->view_state.stamp++;
    return rc;
}

/* The plan as things stand. */
static int settle_plan(struct task *task, struct session *s, struct portal *p, struct err *err)
{
    int rc;
    if (p->prepared) {
        p->prepared->for_cursor |= p->is_cursor;
        rc = portal_plan_and_choose_stale(task, s, p, plan_for_snapshot, err);
    } else {
        rc = bug_if(p->plan->needs_values, err) ? err->code : settle_made(task, s, p, err);
        if (!rc)
            portal_choose_stale(task, s, p);
    }
    if (!rc)
        rc = check_params(task, s, p, err);
    if (!rc && p->is_read_only && !(p->plan->flags & PLAN_READ_ONLY))
        rc = err_set(err, ERR_FEATURE_NOT_SUPPORTED,
                     "SELECT%s is not allowed in a non-volatile function", name_lock(p->plan));
    if (!rc)
        rc = portal_check_read_only(s, p->plan, err);
    if (!rc)
        rc = portal_admit(s, p, err);
    return rc || !p->plan->needs_admission ? rc : s->above->admit_libraries(task, s, p->plan, err);
}

static struct exec_lanes allowed_lanes(const struct session *s)
{
    double cost = s->settings->s.parallel_setup_cost;
    return (struct exec_lanes){(uint32_t)s->settings->s.max_parallel_workers_per_gather + 1,
                               cost < UINT32_MAX ? (uint32_t)cost : UINT32_MAX};
}

/* Gives the portal a plan and a snapshot that fit each other. */
static int plan_and_begin(struct task *task, struct session *s, struct portal *p, bool *defers,
                          struct err *err)
{
    for (bool is_outdated = true; is_outdated;) {
        if (settle_plan(task, s, p, err))
            return err->code;
        portal_measure_plan(s, p);
        int16_t format = p->binary;
        if (!p->bound)
            portal_set_formats(p, &p->plan->shape, &format, 1);
        s->txn.ran_statement = true;
        *defers &= !portal_key_compares_snapshots(s, p);
        if (portal_begin_reading(task, s, p, defers, err) ||
            portal_confirm_plan(task, s, p, *defers, &is_outdated, err))
            return err->code;
    }
    return 0;
}

static int open_exec(struct task *task, struct session *s, struct portal *p, bool defers,
                     struct err *err)
{
    struct exec_env env = {.task = task,
                           .kv = s->node->kv,
                           .txn = session_kv(s),
                           .read = p->host.read,
                           .params = p->params,
                           .n_params = p->n_params,
                           .host = &p->host.host,
                           .view = &p->view,
                           .system = &p->host.system,
                           .remote = p->reads_locally ? NULL : s->node->remote,
                           .account = &p->account,
                           .spill = session_spill(s),
                           .row_id = session_row_id,
                           .row_id_in_bucket = session_row_id_in_bucket,
                           .lanes = allowed_lanes(s),
                           .timing = p->timing || auto_explain_wants_timing(s),
                           .log = s->sql_core->pipelines,
                           .source = p->source,
                           .source_ctx = p->source_ctx,
                           .failed_row = p->failed_row,
                           .before = p->before,
                           .row_id_ctx = s->node,
                           .draw_births = row_stamp_draw_births,
                           .get_writer = row_stamp_get_writer,
                           .foreign = s->above->foreign_event,
                           .count_searches = counters_add_searches,
                           .open_foreign_scan = foreign_wrapper_open_scan,
                           .write_foreign = foreign_wrapper_write,
                           .foreign_ctx = s,
                           .triggers = session_triggers(s)};
    int rc = exec_open(p->plan->exec, &env, &p->exec, err);
    if (rc) {
        portal_release_run(task, p);
        return rc;
    }
    if (p->plan->guarded && p->plan->guarded->is_timed)
        exec_measure_total(p->exec);
    if (defers)
        exec_defer_snapshot(p->exec);
    if (p->is_cursor) {
        exec_prefer_first_rows(p->exec);
        exec_follow_settings(p->exec);
    }
    portal_key_watch(s, p);
    p->state = PORTAL_OPEN;
    return 0;
}

int portal_open(struct task *task, struct session *s, struct portal *p, bool defers,
                struct err *err)
{
    if (plan_and_begin(task, s, p, &defers, err))
        return err->code;

    take_view(s, p);
    p->opened_stamp = s->view_state.stamp;
    session_host_init(&p->host, s, &p->view, p->statement_us ? p->statement_us : session_clock(s));
    struct kv_read *read = &p->read;
    if (p->read_seq) {
        read = arena_memdup(&p->arena, read, sizeof *read);
        read->read_seq = p->read_seq;
    }
    p->host.read = read;
    return open_exec(task, s, p, defers, err);
}

int portal_replace_plan(struct task *task, struct portal *p, struct cached_plan *take_plan,
                        struct err *err)
{
    close_run(task, p);
    portal_drop_stored(task, p);
    cached_plan_unref(p->plan);
    p->plan = take_plan;
    portal_measure_plan(p->host.session, p);
    return open_exec(task, p->host.session, p, false, err);
}

int portal_open_waiting(struct task *task, struct session *s, struct portal *p, struct err *err)
{
    for (;;) {
        uint32_t locks = object_lock_count(s);
        int rc = portal_open(task, s, p, false, err);
        if (!rc || !s->txn.kv || kv_txn_retry(s->txn.kv) != KV_RETRY_GATE)
            return rc;
        rc = object_table_lock_wait(task, s, locks, err);
        if (rc)
            return rc;
    }
}

int portal_open_made(struct task *task, struct session *s, struct portal *p,
                     struct cached_plan *take_plan, struct err *err)
{
    if (p->exec) {
        p->before = p->exec;
        p->exec = NULL;
        portal_release_run(task, p);
    }
    cached_plan_unref(p->plan);
    p->plan = take_plan;
    int rc = portal_open_waiting(task, s, p, err);
    if (!rc)
        close_exec(task, &p->before);
    return rc;
}

/* ---- pulling ---- */

enum { WITHHELD_STEP_ROWS = 256 };

/* Computes the next rows. Meanwhile, the statement can yield if it has a retry point. */
static int compute_rows(struct session *s, struct portal *p, uint32_t rows_max, struct batch **out,
                        struct err *err)
{
    /* A portal that a later statement resumes takes the settings and timeouts of that statement. */
    bool is_resumed = p->is_cursor || p->is_opened_early || p->position > 0;
    if (is_resumed) {
        session_host_refresh(&p->host);
        exec_refresh_settings(p->exec);
    }
    struct kv_txn *txn = is_resumed && s->txn.kv ? session_kv(s) : s->txn.kv;
    if (!txn || !s->retry_point || s->retry_point->portal != p)
        return auto_explain_next(p, rows_max, out, err);

    struct kv_yield *outer = retry_point_allow_yield(s->retry_point, txn);
    int rc = auto_explain_next(p, rows_max, out, err);
    if (s->txn.kv == txn)
        kv_yield_exchange(txn, outer);
    return rc;
}

/* The next rows, at most `most` and what a batch holds; NULL: it has given all. */
static int pull(struct task *task, struct portal *p, uint64_t most, struct batch **out,
                struct err *err)
{
    struct session *s = p->host.session;
    bool pinned = p->pinned;
    if (p->computes) /* a function that it has called asks */
        return portal_refuse(p, err);
    const struct plan_header *head = plan_head(exec_plan_bytes(p->plan->exec));
    if (s->task && admit_expect(s->task, (double)head->cost_est, err)) {
        p->state = PORTAL_FAILED;
        return err->code;
    }
    if (s->task && !(head->flags & PLAN_READ_ONLY))
        s->task->tag.holds_locks = true;
    p->computes = p->pinned = true;
    p->caller = s->running;
    s->running = p;
    int rc = compute_rows(s, p, most < BATCH_ROWS ? (uint32_t)most : BATCH_ROWS, out, err);
    if (!rc && p->snapshot.is_unconfirmed)
        rc = portal_confirm_batch(task, s, p, out, err);
    if (rc)
        tenant_explain_error(&p->account, err);
    s->running = p->caller;
    p->computes = false;
    p->pinned = pinned;
    if (rc) {
        p->state = PORTAL_FAILED;
        portal_cut_detail(s, p->plan, err);
    } else if (!*out) {
        p->affected = exec_affected(p->exec);
    }
    return rc;
}

static int check_memory(struct portal *p, struct err *err)
{
    if (!mem_is_over(&p->account))
        return 0;
    p->state = PORTAL_FAILED;
    if (mem_blame_owner(&p->account, err))
        return err->code;
    return err_set(err, ERR_OUT_OF_MEMORY,
                   "out of memory: the statement's memory limit was reached");
}

/* Values are written as the session's settings and names are now: a cursor may be older. */
static int hand_over(struct task *task, struct session *s, struct portal *p,
                     const struct row_target *target, struct batch *batch, struct err *err)
{
    if (!target->to_client && (!target->each || !p->exec || p->computes))
        return target->each ? target->each(target->ctx, batch, err) : 0;
    if (!target->to_client) { /* a loop over its rows may run other statements */
        p->caller = s->running;
        s->running = p;
        int rc = target->each(target->ctx, batch, err);
        s->running = p->caller;
        return rc;
    }
    if (s->sequences && sequence_before_output(task, s, err))
        return err->code;
    struct session_host now;
    session_host_init(&now, s, &s->view, p->host.host.stmt_now_us);
    return s->client->ops->rows(task, s->client, &now.host.env, target->shape, batch, err);
}

/* A loop over a cursor's rows may ask for the current one: it is given them one by one. */
static int deliver(struct task *task, struct session *s, struct portal *p,
                   const struct row_target *target, struct batch *batch, struct err *err)
{
    if (!p->plan || !p->plan->n_keys)
        return hand_over(task, s, p, target, batch, err);
    uint32_t n = batch_count(batch);
    struct batch shown = *batch;
    shown.n_cols = p->plan->shape.n;
    for (uint32_t c = 0; c < batch->n_cols; c++)
        vec_flatten(&batch->cols[c], batch->sel, batch->n_sel, batch->arena);
    int rc = 0;
    for (uint32_t i = target->each || !n ? 0 : n - 1; !rc && i < n; i++) {
        uint16_t row = (uint16_t)batch_row(batch, i);
        struct batch one = shown;
        one.sel = &row;
        one.n_sel = 1;
        portal_key_keep(p, batch, row);
        rc = hand_over(task, s, p, target, target->each ? &one : &shown, err);
    }
    return rc;
}

static int store_batch(struct task *task, struct portal *p, struct batch *batch, struct err *err)
{
    if (!p->stored)
        p->stored = batch_store_create(&p->account, session_spill(p->host.session));
    int rc = batch_store_add(task, p->stored, batch, err);
    p->stored_rows = batch_store_rows(p->stored);
    if (rc)
        p->state = PORTAL_FAILED;
    return rc ? rc : check_memory(p, err);
}

int portal_keep(void *portal, struct batch *batch, struct err *err)
{
    return store_batch(task_running(), portal, batch, err);
}

/* Acts as pull, and closes the execution at the end of its rows. */
static int pull_to_store(struct task *task, struct portal *p, uint64_t rows_max, struct batch **out,
                         struct err *err)
{
    int rc = pull(task, p, rows_max, out, err);
    if (rc || !*out)
        portal_trial_note(task, p, rc ? err : NULL);
    if (!rc && !*out) {
        close_run(task, p);
        p->state = PORTAL_DONE;
    }
    return rc;
}

int portal_stream_batch(struct task *task, struct session *s, struct portal *p, uint64_t rows_max,
                        struct row_target *target, struct err *err)
{
    struct batch *batch = NULL;
    int rc = pull_to_store(task, p, rows_max, &batch, err);
    if (rc || !batch)
        return rc;

    target->rows += batch_count(batch);
    p->stored_rows = p->position += batch_count(batch);
    p->stores = batch_store_add_optional(task, p->stored, batch);
    if (!p->stores)
        portal_drop_stored(task, p);

    rc = task_check(task, err); /* A canceled encoding may have left the batch incomplete. */
    if (!rc)
        rc = deliver(task, s, p, target, batch, err);
    batch_destroy(batch);
    return rc ? rc : check_memory(p, err);
}

int portal_store_until(struct task *task, struct portal *p, uint64_t rows, struct err *err)
{
    while (p->exec && p->stored_rows < rows) {
        struct batch *batch = NULL;
        int rc = pull_to_store(task, p, rows - p->stored_rows, &batch, err);
        if (rc || !batch)
            return rc;
        rc = store_batch(task, p, batch, err);
        batch_destroy(batch);
        if (rc)
            return rc;
    }
    return 0;
}

int portal_deliver_stored(struct task *task, struct session *s, struct portal *p,
                          const struct row_target *target, uint64_t from, uint64_t n,
                          struct err *err)
{
    int rc = 0;
    for (uint64_t end = from + n; !rc && from < end && from < p->stored_rows;) {
        struct batch *batch;
        if (batch_store_read(task, p->stored, &p->stored_reader, from, end - from, &batch, err))
            return err->code;
        from += batch->n_rows;
        rc = deliver(task, s, p, target, batch, err);
        batch_destroy(batch);
    }
    return rc;
}

static int run_stored(struct task *task, struct session *s, struct portal *p,
                      struct row_target *target, struct err *err)
{
    uint64_t rows_max = target->rows_max;
    bool in_parts = rows_max && p->exec && p->plan->flags & PLAN_READ_ONLY;
    int rc = portal_store_until(task, p, in_parts ? p->position + rows_max : UINT64_MAX, err);
    if (rc)
        return rc;
    uint64_t left = p->stored_rows > p->position ? p->stored_rows - p->position : 0;
    uint64_t n = rows_max && rows_max < left ? rows_max : left;
    target->rows = n; /* A receiver that fails has seen rows too, which rules out a retry. */
    rc = portal_deliver_stored(task, s, p, target, p->position, n, err);
    if (rc)
        return rc;
    p->position += n;
    target->done = !p->exec && (!rows_max || n < rows_max);
    return 0;
}

/* A query cannot run again after one of its routines has moved a cursor, for example. */
static bool is_repeatable_query(const struct session *s, const struct portal *p)
{
    return p->plan->flags & PLAN_READ_ONLY && s->retry_point &&
           retry_point_admits(s->retry_point, s, KV_RETRY_STATEMENT, NULL);
}

/* Returns whether the portal can be asked for further rows after other statements have run. */
static bool can_be_resumed(const struct portal *p)
{
    return p->name || p->is_loop;
}

/* Continues a statement that has produced its first rows but may still need a read restart. It
 * delivers nothing until it has finished reading (transactions.md, R17). A query that has too many
 * rows for that runs again with a final snapshot. So does one that fails, because its receiver may
 * never ask for the failing row. */
static int run_withholding(struct task *task, struct session *s, struct portal *p,
                           struct row_target *target, struct batch *take_first, struct err *err)
{
    bool is_query = p->plan->flags & PLAN_READ_ONLY;
    uint64_t wanted = target->rows_max && !can_be_resumed(p) ? target->rows_max : UINT64_MAX;
    int rc = store_batch(task, p, take_first, err);
    batch_destroy(take_first);
    while (!rc && p->exec && p->stored_rows < wanted) {
        bool is_full =
            is_repeatable_query(s, p) &&
            batch_store_bytes(p->stored) >= (uint64_t)OPTIMIZATION(withheld_result_bytes);
        uint64_t next = p->stored_rows + (is_full ? 1 : WITHHELD_STEP_ROWS);
        rc = portal_store_until(task, p, is_query && next < wanted ? next : wanted, err);
        if (!rc && is_full && p->exec && is_repeatable_query(s, p))
            return portal_request_restart(s, "its result is too large to withhold", err);
    }
    if (rc && is_repeatable_query(s, p) && rc != ERR_QUERY_CANCELED && !task_is_cancelled(task) &&
        kv_txn_retry(s->txn.kv) == KV_RETRY_NONE)
        return portal_request_restart(s, "it failed while its result was withheld", err);
    if (rc)
        return rc;
    close_run(task, p);
    p->state = PORTAL_DONE;
    p->caller = s->running; /* To the statements of a loop over its rows, it is still running. */
    s->running = p;
    rc = run_stored(task, s, p, target, err);
    s->running = p->caller;
    portal_release_run(task, p);
    p->stores = !rc && !target->done;
    if (!p->stores)
        portal_drop_stored(task, p);
    return rc;
}

int portal_run(struct task *task, struct session *s, struct portal *p, struct row_target *target,
               struct err *err)
{
    target->rows = 0;
    target->done = true;
    if (p->exec)
        exec_set_task(p->exec, task);
    if (p->stores)
        return run_stored(task, s, p, target, err);
    if (p->exec && target->rows_max)
        exec_prefer_first_rows(p->exec);
    bool may_see_changes = target->may_change_settings || (target->rows_max && can_be_resumed(p));
    bool follows_settings =
        may_see_changes && p->exec && !p->position && exec_follow_settings(p->exec);
    bool is_row_by_row = follows_settings && target->may_change_settings;
    while (p->exec) {
        uint64_t want = target->rows_max ? target->rows_max - target->rows : BATCH_ROWS;
        if (!want) {
            target->done = false;
            return 0;
        }
        struct batch *batch = NULL;
        int rc = pull(task, p, is_row_by_row ? 1 : want, &batch, err);
        if (rc || !batch)
            portal_trial_note(task, p, rc ? err : NULL);
        if (rc)
            return rc;
        if (!batch)
            break;
        if (p->snapshot.may_restart && portal_must_withhold(p)) {
            if (!follows_settings || !is_repeatable_query(s, p))
                return run_withholding(task, s, p, target, batch, err);
            batch_destroy(batch);
            return portal_request_restart(s, "its rows cannot be computed ahead", err);
        }
        target->rows += batch_count(batch);
        p->position += batch_count(batch);
        rc = deliver(task, s, p, target, batch, err);
        batch_destroy(batch);
        if (!rc)
            rc = check_memory(p, err);
        if (rc)
            return rc;
    }
    portal_release_run(task, p);
    p->state = PORTAL_DONE;
    return 0;
}

/* By hand: snprintf would be a fiftieth of a point query. */
void portal_tag(const struct portal *p, uint64_t rows, char tag[96])
{
    static const char *const words[] = {[PLAN_SELECT] = "SELECT ",
                                        [PLAN_INSERT] = "INSERT 0 ",
                                        [PLAN_UPDATE] = "UPDATE ",
                                        [PLAN_DELETE] = "DELETE ",
                                        [PLAN_MERGE] = "MERGE "};
    char digits[21] = "", *first = digits + sizeof digits - 1;
    uint64_t n = p->plan->command == PLAN_SELECT ? rows : p->affected;
    do
        *--first = (char)('0' + n % 10);
    while (n /= 10);
    stpcpy(stpcpy(tag, words[p->plan->command]), first);
}
