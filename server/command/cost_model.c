/* cost_model.c: trains and evaluates cost models on the running times that the node has recorded
 * for pipelines (chains of plan operators).
 *
 * The pipelines are split by their query template. Three quarters are used for training. The rest,
 * including those recorded after the training, are used to evaluate all models. Training and
 * evaluation run on a worker thread.
 */
#include <stdio.h>
#include <string.h>

#include "base/hash.h"
#include "executor/remote.h"
#include "planner/learn/cost_grade.h"
#include "server/command/command.h"
#include "server/query/plan/calibration.h"
#include "server/query/plan/cost_models.h"

enum {
    HELD_OUT_ONE_IN = 4,
    EXAMPLES_LEAST = 100,
    EXAMPLES_MAX = 30000,
    COLUMNS = 12,
};

struct study {
    struct sql_node *node;
    struct plan_machine machine;
    /* Arrays of struct cost_example. Index 0 is the training set and index 1 is the held-out set.
     */
    struct buf examples[2];
    struct model_state models[MODEL_PLACES];
    struct cost_grade analytic, grades[MODEL_PLACES];
    bool trains, shuffles;
};

static uint32_t count_examples(const struct study *st, bool held_out)
{
    return (uint32_t)(st->examples[held_out].len / sizeof(struct cost_example));
}

static struct cost_example *examples_of(const struct study *st, bool held_out)
{
    return (struct cost_example *)(void *)st->examples[held_out].data;
}

static void take_example(void *ctx, uint64_t shape, const char *operators, uint64_t seen,
                         const struct cost_actual *row)
{
    struct study *st = ctx;
    struct cost_example e = row->example;
    bool held_out = e.template % HELD_OUT_ONE_IN == 0;
    /* Use the current measurements of this machine's speed, because the training example may have
     * been recorded before they were taken. */
    e.machine = st->machine;
    if (cost_example_counts(&e) && count_examples(st, held_out) < EXAMPLES_MAX)
        buf_put(&st->examples[held_out], &e, sizeof e);
}

static void take_examples(struct task *task, void *arg)
{
    struct study *st = arg;
    if (sql_core_of(task->core))
        cost_log_each(sql_core_of(task->core)->pipelines, take_example, st);
    if (st->node->remote)
        cost_log_each(exec_remote_log(st->node->remote, task), take_example, st);
}

static void study_init(struct task *task, struct sql_node *node, struct study *st)
{
    *st = (struct study){.node = node, .machine = cost_models_machine(task, node)};
    for (uint32_t i = 0; i < node->runtime->core_count; i++)
        core_call(task, node->runtime->cores[i], TASK_BACKGROUND, take_examples, st);
    for (int i = 0; i < MODEL_PLACES; i++)
        st->models[i] = cost_models_get(task, node, (enum model_place)i);
}

static void study_done(struct study *st)
{
    buf_done(&st->examples[0]);
    buf_done(&st->examples[1]);
}

static void shuffle_times(struct cost_example *examples, uint32_t n)
{
    for (uint32_t i = n; i > 1; i--) {
        struct cost_example *other = &examples[hash_combine(n, i) % i];
        float us = other->cpu_us;
        other->cpu_us = examples[i - 1].cpu_us;
        examples[i - 1].cpu_us = us;
    }
}

/* The scales for the network and the disk are fitted to waits, so they stay as they are. */
static void fit_candidate(struct study *st)
{
    struct fitted_model model = {st->models[MODEL_LOCAL].model.scales, count_examples(st, false)};
    struct cost_scales fitted;
    cost_fit(examples_of(st, false), model.example_count, cost_fit_shipped(), &fitted);
    memcpy(model.scales.of, fitted.of, sizeof fitted.of);
    st->models[MODEL_CANDIDATE] = (struct model_state){true, model};
}

static void run_study(struct task *task, void *arg)
{
    struct study *st = arg;
    uint32_t n = count_examples(st, true);
    if (st->shuffles)
        shuffle_times(examples_of(st, false), count_examples(st, false));
    if (st->trains)
        fit_candidate(st);
    cost_grade_measure(NULL, examples_of(st, true), n, &st->analytic);
    for (int i = 0; i < MODEL_PLACES; i++)
        if (st->models[i].exists)
            cost_grade_measure(&st->models[i].model.scales, examples_of(st, true), n,
                               &st->grades[i]);
}

static enum model_place place_in_force(const struct study *st)
{
    return st->models[MODEL_LOCAL].exists ? MODEL_LOCAL : MODEL_SHIPPED;
}

static const char *find_objection(const struct study *st)
{
    const struct cost_grade *candidate = &st->grades[MODEL_CANDIDATE];
    const char *objection = cost_grade_objection(candidate, &st->grades[place_in_force(st)]);
    return objection ? objection : cost_grade_objection(candidate, &st->analytic);
}

/* ---- rows ---- */

void cost_model_shape(const struct ast_cost_model_stmt *stmt, struct arena *arena,
                      struct result_shape *shape)
{
    static const char *const names[COLUMNS] = {"model",     "state",     "trees",     "trained_on",
                                               "judged_on", "error_p50", "error_p90", "error_p99",
                                               "ranked",    "regret",    "kept",      "pinned"};
    if (stmt->action == AST_COST_MODEL_SHOW || stmt->action == AST_COST_MODEL_TRAIN)
        utility_text_shape(arena, shape, COLUMNS, names);
}

static void fill_grade(struct arena *arena, const struct cost_grade *g, const char **cells)
{
    cells[4] = arena_printf(arena, "%u", g->n_examples);
    for (int i = 0; i < 3 && g->n_examples; i++)
        cells[5 + i] = arena_printf(arena, "%.2f", g->errors[i]);
    cells[8] = g->n_pairs ? arena_printf(arena, "%.3f", g->ranked) : NULL;
    cells[9] = g->n_pairs ? arena_printf(arena, "%.3f", g->regret) : NULL;
}

static const char *name_state(struct arena *arena, const struct study *st, enum model_place place)
{
    if (place != MODEL_CANDIDATE)
        return place == place_in_force(st) ? "in force" : "in reserve";
    const char *objection = find_objection(st);
    return objection ? arena_printf(arena, "in shadow: %s", objection) : "may be promoted";
}

static int send_models(struct task *task, struct utility_run *u, const struct study *st,
                       struct err *err)
{
    static const char *const names[MODEL_PLACES] = {"default", "local", "former", "candidate"};
    const char *cells[(1 + MODEL_PLACES) * COLUMNS] = {"analytic", NULL, "0"};
    const float *slower = st->machine.slower;
    struct arena arena;
    struct result_shape shape;
    uint32_t n = 1;
    arena_init(&arena, &u->s->account);
    cells[1] = arena_printf(&arena, "searches; loops take %.2f times, branches %.2f, memory %.2f",
                            1 + (double)slower[PLAN_LOOPS], 1 + (double)slower[PLAN_BRANCHES],
                            1 + (double)slower[PLAN_MEMORY]);
    fill_grade(&arena, &st->analytic, cells);
    for (int i = 0; i < MODEL_PLACES; i++) {
        if (!st->models[i].exists)
            continue;
        const char **row = cells + (size_t)n++ * COLUMNS;
        row[0] = names[i];
        row[1] = name_state(&arena, st, (enum model_place)i);
        row[2] = "0"; /* No model has trees, but scripts may count on the column. */
        row[3] = arena_printf(&arena, "%u", st->models[i].model.example_count);
        fill_grade(&arena, &st->grades[i], row);
        row[10] = arena_printf(&arena, "%u", st->models[i].won_count);
        row[11] = arena_printf(&arena, "%u", st->models[i].lost_count);
    }
    cost_model_shape(ast_to(cost_model_stmt, u->node), &arena, &shape);
    int rc = utility_send_text(task, u, &shape, cells, n, err);
    arena_done(&arena);
    return rc;
}

/* ---- the statements ---- */

static int train(struct task *task, struct study *st, struct err *err)
{
    if (count_examples(st, false) < EXAMPLES_LEAST) {
        err_set(err, ERR_OBJECT_NOT_IN_PREREQUISITE_STATE,
                "this node has recorded %u pipelines for training, but needs %d",
                count_examples(st, false), EXAMPLES_LEAST);
        return err_hint(err,
                        "Statements that take at least one millisecond are recorded as they run.");
    }
    st->trains = true;
    job_run(task, run_study, st);
    if (task_check(task, err))
        return err->code;
    cost_models_propose(st->node, &st->models[MODEL_CANDIDATE].model);
    return 0;
}

static int promote(struct task *task, struct study *st, bool forced, struct err *err)
{
    if (!st->models[MODEL_CANDIDATE].exists) {
        err_set(err, ERR_OBJECT_NOT_IN_PREREQUISITE_STATE, "this node has no candidate cost model");
        return err_hint(err, "Create one with TRAIN COST MODEL.");
    }
    job_run(task, run_study, st);
    if (task_check(task, err))
        return err->code;
    const char *objection = forced ? NULL : find_objection(st);
    if (!objection)
        return cost_models_promote(task, st->node, &st->models[MODEL_CANDIDATE].model, err);
    err_set(err, ERR_OBJECT_NOT_IN_PREREQUISITE_STATE, "the candidate cost model was rejected: %s",
            objection);
    return err_hint(err, "SHOW COST MODELS compares it with the others.");
}

enum option { OPTION_NONE, OPTION_SHUFFLE, OPTION_CALIBRATE, OPTION_FORCE };

/* Reads the statement's option. A statement can have at most one, and it takes no value. */
static int read_option(const struct ast_cost_model_stmt *stmt, enum option *out, struct err *err)
{
    static const char *const names[] = {NULL, "shuffle", "calibrate", "force"};
    char tag[COMMAND_TAG_BYTES];
    for (uint32_t i = 0; i < ast_count(stmt->options); i++) {
        const struct ast_def_elem *e = ast_to(def_elem, stmt->options->items[i]);
        enum option option = OPTION_FORCE;
        while (option && strcmp(e->name, names[option]) != 0)
            option--;
        if (!option || (option == OPTION_FORCE) == (stmt->action == AST_COST_MODEL_TRAIN))
            return err_set(err, ERR_SYNTAX_ERROR, "unrecognized %s option \"%s\"",
                           statement_tag(&stmt->node, tag), e->name);
        if (e->arg)
            return err_set(err, ERR_SYNTAX_ERROR, "option \"%s\" takes no value", e->name);
        if (*out && *out != option)
            return err_set(err, ERR_SYNTAX_ERROR, "conflicting or redundant options");
        *out = option;
    }
    return 0;
}

int cost_model_run(struct task *task, struct utility_run *u, const struct ast_cost_model_stmt *stmt,
                   struct err *err)
{
    const struct cat_object *role = catalog_view_object(&u->s->view, u->s->role_oid);
    enum option option = OPTION_NONE;
    if (!role || !role->role || !role->role->superuser)
        return err_set(err, ERR_INSUFFICIENT_PRIVILEGE, "must be superuser to manage cost models");
    if (read_option(stmt, &option, err) ||
        (stmt->action != AST_COST_MODEL_SHOW && session_forbid_block(u->s, u->tag, err)))
        return err->code;
    if (stmt->action == AST_COST_MODEL_ROLLBACK)
        return cost_models_roll_back(task, u->s->node, "ROLLBACK COST MODEL", err);
    if (option == OPTION_CALIBRATE && calibration_run(task, u->s->node, err))
        return err->code;
    struct study st;
    int rc = 0;
    study_init(task, u->s->node, &st);
    st.shuffles = option == OPTION_SHUFFLE;
    if (stmt->action == AST_COST_MODEL_PROMOTE)
        rc = promote(task, &st, option == OPTION_FORCE, err);
    else if (stmt->action == AST_COST_MODEL_TRAIN && option != OPTION_CALIBRATE)
        rc = train(task, &st, err);
    else
        job_run(task, run_study, &st);
    if (!rc && stmt->action != AST_COST_MODEL_PROMOTE)
        rc = send_models(task, u, &st, err);
    study_done(&st);
    return rc;
}
