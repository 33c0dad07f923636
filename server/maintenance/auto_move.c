/* auto_move.c: schedules the plans for moving tables, and runs their statements. */
#include "server/maintenance/auto_move.h"

#include <stdlib.h>

#include "base/config/optimization.h"
#include "base/mem.h"
#include "base/runtime/fan_out.h"
#include "planner/catalog/distribution.h"
#include "planner/catalog/physical.h"
#include "server/catalog/node_catalog.h"
#include "server/maintenance/busy_ends.h"
#include "server/maintenance/move_survey.h"
#include "server/maintenance/reshard_runner.h"
#include "server/maintenance/reshard_statement.h"
#include "storage/placement/balancer.h"
#include "storage/placement/controller.h"
#include "storage/tablet/store.h"

enum {
    /* The intervals between plans while a node is busy, and otherwise. */
    BUSY_PLAN_MS = 3000,
    PLAN_MS = 9000,
    /* A busy node may miss a request for statistics, so a step waits a little for calm. */
    CALM_POLLS = 20,
    CALM_POLL_MS = 250,
    /* A step that has moved some of its tables tries each of the others this often. */
    ATTEMPTS_MAX = 3,
    /* A table rests for twice the time of a sustained load, and twice as long after each further
     * attempt. That ends any oscillation which wrong predictions could cause, and keeps a copy that
     * cannot finish from being repeated with each plan. */
    DOUBLINGS_MAX = 10,
};
#define MS UINT64_C(1000000)

/* ---- tables that have moved ---- */

struct moved_table {
    uint32_t move_count;
    bool has_failed; /* The last attempt has left the table where it was. */
    mono_ns rests_until, forgotten_at;
};

static void note_attempt(struct auto_move *mover, uint32_t oid, bool has_failed)
{
    struct moved_table *moved = intmap_get(&mover->moved, oid);
    uint64_t sustained_ns = move_survey_sustained_ns(mover->node);
    mono_ns now = env_mono_ns(mover->node->env);
    if (!moved) {
        moved = mem_zalloc(1, sizeof *moved);
        intmap_put(&mover->moved, oid, moved);
    }
    moved->has_failed = has_failed;
    moved->move_count += moved->move_count < DOUBLINGS_MAX;
    moved->rests_until = now + (sustained_ns << moved->move_count);
    moved->forgotten_at = moved->rests_until + (sustained_ns << DOUBLINGS_MAX);
}

static void mark_moved(struct auto_move *mover, struct move_survey *s, mono_ns now)
{
    for (size_t i = 0; i < mover->moved.entry_count; i++) {
        const struct moved_table *moved = mover->moved.entries[i].value;
        if (moved && now >= moved->forgotten_at)
            free(intmap_remove(&mover->moved, mover->moved.entries[i].key));
    }
    for (uint32_t i = 0; i < s->view.table_count; i++) {
        uint32_t oid = s->objects[i]->oid;
        const struct moved_table *moved = intmap_get(&mover->moved, oid);
        bool is_copying = reshard_runner_state(mover->runner, oid) == RESHARD_DETACHED;
        bool is_resting = moved && now < moved->rests_until;
        s->view.tables[i].is_fixed |= is_copying;
        if (is_copying || is_resting)
            s->view.tables[i].stripe_refusal = "a copy of it was started recently";
        if (!is_resting)
            continue;
        s->view.tables[i].has_moved = !moved->has_failed;
        s->view.tables[i].is_fixed |= moved->has_failed;
    }
}

void auto_move_done(struct auto_move *mover)
{
    for (size_t i = 0; i < mover->moved.entry_count; i++)
        free(mover->moved.entries[i].value);
    intmap_done(&mover->moved);
}

/* ---- carrying out a plan ---- */

struct run {
    struct auto_move *mover;
    struct move_survey *survey;
    struct move_plan plan;
    uint32_t next_step;
    uint64_t copying_bytes; /* The size of the steps that are running. */
};

static bool is_follower(const struct move_survey *s, uint32_t table)
{
    return s->view.tables[table].root != MOVE_NO_TABLE && s->view.tables[table].root != table;
}

static const struct cat_column *choose_column(const struct catalog_view *view,
                                              const struct cat_object *table)
{
    const struct cat_index *primary = phys_primary(table->relation);
    int32_t column = primary ? primary->keys[0].attnum : 0;
    if (!primary)
        (void)distribution_inferred_parent(view, table, &column);
    return cat_column_at(table->relation, column);
}

static void put_statement(const struct move_survey *s, const struct move_step *step, uint32_t index,
                          struct buf *sql)
{
    const struct cat_object *table = s->objects[index];
    const struct catalog_view view = {.catalog = s->catalog, .db_oid = table->db_oid};
    bool joins_family = step->tablet_count > 1 && !step->is_striping && !distribution_family(table);
    uint32_t root = step->root ? (uint32_t)(step->root - s->view.tables) : step->tables[0];
    bool has_root = joins_family && index != root;
    reshard_statement_begin(sql, &view, table);
    if (is_follower(s, index)) {
        buf_put_text(sql, " RESET (tablets)"); /* A member then takes the tablets of its root. */
        return;
    }
    buf_put_text(sql, " SET (");
    if (joins_family)
        reshard_statement_put_distribution(sql, &view, choose_column(&view, table),
                                           has_root ? s->objects[root] : NULL);
    for (uint32_t i = 0; !has_root && i < step->tablet_count; i++)
        buf_printf(sql, "%s%s%u", !i && joins_family ? ", " : "", i ? " " : "tablet_groups = '",
                   step->groups[i]);
    buf_put_text(sql, has_root ? ")" : "')");
}

/* Sets *state to the outcome of the statement. Fails only if the task is canceled. */
static int move_table(struct task *task, struct run *run, const struct move_step *step,
                      uint32_t index, enum reshard_state *state, struct err *err)
{
    const struct cat_object *table = run->survey->objects[index];
    struct buf sql = {0};
    put_statement(run->survey, step, index, &sql);

    struct reshard_request request = {.database = catalog_find(run->survey->catalog, table->db_oid),
                                      .table = table,
                                      .sql = buf_text(&sql),
                                      .bytes = run->copying_bytes,
                                      .is_urgent = run->plan.is_urgent};
    int rc = reshard_runner_run(task, run->mover->runner, &request, err);
    *state = reshard_runner_state(run->mover->runner, table->oid);
    buf_done(&sql);
    return rc;
}

/* The members of an existing family follow their root, so they come in a second pass. A detached
 * table arrives later, so the step goes on without it. */
static int run_step(struct task *task, struct run *run, const struct move_step *step,
                    struct err *err)
{
    enum reshard_state state = RESHARD_IDLE;
    bool is_complete = true;
    uint32_t attempts_max = 1;
    for (uint32_t i = 0; i < 2 * step->table_count && state != RESHARD_FAILED; i++) {
        uint32_t index = step->tables[i % step->table_count];
        if (is_follower(run->survey, index) != (i >= step->table_count))
            continue;
        for (uint32_t attempt = 0; !attempt || (state == RESHARD_FAILED && attempt < attempts_max);
             attempt++)
            if (move_table(task, run, step, index, &state, err))
                return err->code;
        note_attempt(run->mover, run->survey->objects[index]->oid, state != RESHARD_IDLE);
        is_complete &= state == RESHARD_IDLE;
        attempts_max = ATTEMPTS_MAX;
    }
    if (is_complete)
        log_event(run->mover->node->log, LOG_INFO, "tables_moved",
                  LOG_TEXT("action", move_survey_describe(run->survey, step)),
                  LOG_TEXT("reason", step->reason));
    return 0;
}

static int run_steps(struct task *task, void *arg, uint32_t worker, struct err *err)
{
    struct run *run = arg;
    for (uint32_t polls = 0; polls < CALM_POLLS && run->next_step < run->plan.step_count; polls++) {
        if (!reshard_statement_may_run(run->mover->node)) {
            if (task_sleep(task, CALM_POLL_MS * MS, err))
                return err->code;
            continue;
        }
        const struct move_step *step = &run->plan.steps[run->next_step++];
        uint64_t bytes = 0;
        for (uint32_t i = 0; i < step->table_count; i++)
            bytes += run->survey->view.tables[step->tables[i]].bytes;
        run->copying_bytes += bytes;
        if (run_step(task, run, step, err))
            return err->code;
        run->copying_bytes -= bytes;
        polls = 0;
    }
    return 0;
}

/* ---- planning ---- */

static bool is_plan_due(const struct auto_move *mover, const struct workload *w, mono_ns now)
{
    bool is_busy = false;
    for (uint32_t node = 1; node <= NODE_SET_MAX; node++)
        is_busy |= w->nodes[node].busy_since != 0;
    return now - mover->planned_at >= (is_busy ? BUSY_PLAN_MS : PLAN_MS) * MS;
}

static bool needs_plan(const struct move_view *view)
{
    bool is_crowded = false;
    for (uint32_t group = 0; group < view->group_end; group++)
        is_crowded |= view->groups[group].bytes > view->group_bytes_max;
    return view->table_count && (view->sample_count || is_crowded);
}

static void make_plan(struct task *task, void *arg)
{
    struct run *run = arg;
    run->plan = move_plan_make(&run->survey->view, &run->survey->arena);
}

static int carry_out(struct task *task, struct run *run, struct balancer *balancer, struct err *err)
{
    uint32_t worker_count = (uint32_t)OPTIMIZATION(parallel_table_moves);
    if (run->plan.groups_needed) {
        if (reshard_statement_may_run(run->mover->node))
            balancer_request_groups(balancer, run->survey->tablespace, run->plan.groups_needed);
        return 0;
    }
    worker_count = worker_count < run->plan.step_count ? worker_count : run->plan.step_count;
    int rc = fan_out(task, "move_tables", worker_count, run_steps, run, err);
    workload_restart(balancer_workload(balancer));
    buf_reset(balancer_table_plan(balancer));
    return rc;
}

/* Appends the tablespaces as a u32 each, and returns their number. */
static uint32_t list_tablespaces(struct sql_node *node, struct buf *out)
{
    struct catalog *catalog = node_catalog_get(node->catalog, NULL);
    const struct cat_object *obj;
    buf_put_le32(out, 0);
    for (uint64_t at = 0; (obj = catalog_next_of(catalog, CLASS_TABLESPACE, &at));)
        buf_put_le32(out, obj->oid);
    catalog_unref(catalog);
    return (uint32_t)(out->len / sizeof(uint32_t));
}

int auto_move_check(struct task *task, struct auto_move *mover, struct err *err)
{
    struct sql_node *node = mover->node;
    struct balancer *balancer = controller_balancer(node->placement_controller);
    mono_ns now = env_mono_ns(node->env);
    if (!node->defaults->s.tablet_size_max || !balancer_can_add_groups(balancer, node->store)) {
        buf_reset(balancer_table_plan(balancer));
        return 0;
    }
    if (!is_plan_due(mover, balancer_workload(balancer), now))
        return 0;
    mover->planned_at = now;
    /* Carrying out a plan ends the samples. The next check begins with another tablespace. */
    struct buf tablespaces = {0};
    uint32_t count = list_tablespaces(node, &tablespaces);
    bool has_acted = false;
    int rc = 0;
    for (uint32_t i = 0, best = 0; i < count && !has_acted; i++) {
        uint32_t tablespace = load_le32(tablespaces.data + mover->turn % count * sizeof tablespace);
        struct run run = {.mover = mover, .survey = move_survey_create(task, node, tablespace)};
        mover->turn++;
        mark_moved(mover, run.survey, now);
        busy_ends_mark(run.survey, mover->notes);
        if (needs_plan(&run.survey->view))
            job_run(task, make_plan, &run);
        uint32_t interest = run.plan.is_due ? 4 : run.plan.step_count ? 3 : tablespace ? 1 : 2;
        if (interest > best) {
            best = interest;
            buf_reset(balancer_table_plan(balancer));
            move_survey_explain(run.survey, &run.plan, balancer_table_plan(balancer));
        }
        has_acted = run.plan.is_due;
        rc = has_acted ? carry_out(task, &run, balancer, err) : 0;
        move_survey_destroy(run.survey);
    }
    buf_done(&tablespaces);
    return rc;
}
