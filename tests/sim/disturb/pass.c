/* pass.c: runs the steps of a script, chooses their disturbances, and compares the results. */
#include <stdarg.h>
#include <stdlib.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/hash.h"
#include "server/node/node.h"
#include "tests/sim/disturb/disturb.h"

enum { SILENCE_SECONDS_MAX = 120, CPU_SECONDS_MAX = 600, RIVAL_MACHINE = 1 };

void pass_sleep(struct task *task, uint64_t ns)
{
    struct err err;
    if (task_sleep(task, ns, &err))
        abort();
}

void pass_note(struct pass *pass, const char *fmt, ...)
{
    struct outcome *o = pass->outcome;
    char *line = o->history[sizeof o->history / sizeof *o->history - 1];
    memmove(o->history, o->history + 1, sizeof o->history - sizeof *o->history);

    va_list args;
    va_start(args, fmt);
    int len = snprintf(line, sizeof *o->history, "line %u: ", pass->step->record->line);
    vsnprintf(line + len, sizeof *o->history - (size_t)len, fmt, args);
    va_end(args);
    if (pass->is_verbose)
        fprintf(stderr, "%10.6f ==== %s\n", (double)sim_now(pass->world->sim) / 1e9, line);
}

/* ---- sessions ---- */

static void require(struct task *task, struct sql_client *client, const char *sql)
{
    if (sql_run(task, client, "%s", sql) == SQL_DONE)
        return;
    printf("%s: %s %s\n", sql, client->sqlstate, client->message);
    exit(1);
}

static void open_session(struct task *task, struct pass *pass, struct client_session *session,
                         uint32_t machine)
{
    session->sql = (struct sql_client){.answer_ns = SILENCE_SECONDS_MAX * SIM_SECOND,
                                       .log = pass->is_verbose ? stderr : NULL,
                                       .number = machine + 1};
    work_connect(task, &session->sql, machine);
    require(task, &session->sql, "SELECT pg_backend_pid()");

    struct core *core = pass->world->machines[machine].node->runtime->cores[0];
    list_each(struct session, s, &sql_core_of(core)->sessions, link)
    {
        if (s->pid == sql_number(&session->sql, 0))
            session->server = s;
    }
}

static void open_sessions(struct task *task, struct pass *pass)
{
    open_session(task, pass, &pass->observer, 0);
    if (pass->mode == PASS_CONTROL) {
        for (uint32_t machine = 0; machine < SPARE_MACHINE; machine++) {
            open_session(task, pass, &pass->rival, machine);
            require(task, &pass->rival.sql,
                    "CREATE TABLE disturb.t AS SELECT txid_current(); DROP TABLE disturb.t");
            sql_done(&pass->rival.sql);
        }
        pass_sleep(task, 1100 * SIM_MS);
    }

    open_session(task, pass, &pass->rival, RIVAL_MACHINE);
    require(task, &pass->rival.sql,
            arena_printf(&pass->script->arena,
                         "SET session_replication_role = replica; SET lock_timeout = %d",
                         RIVAL_PATIENCE_MS));

    for (uint32_t i = 0; i < SESSIONS; i++) {
        open_session(task, pass, &pass->sessions[i], (i + pass->script->seed) % SPARE_MACHINE);
        if (pass->script->is_repeatable_read)
            require(task, &pass->sessions[i].sql,
                    "SET default_transaction_isolation = 'repeatable read'");
    }
    pass->current = pass->sessions;
}

/* ---- choices ---- */

static bool may_use(const struct pass *pass, const char *name)
{
    unsigned line = pass->step->record->line;
    return pass->mode == PASS_DISTURBED && line >= pass->first_line && line <= pass->last_line &&
           (!pass->only || exception_lists(pass->only, name)) && !exception_find(pass->step, name);
}

/* Consecutive rounds take a step through all forms, and leave it unchanged in two more rounds. */
static bool choose_form(struct pass *pass, struct rewritten *out)
{
    uint64_t turn = hash_u64(pass->step->record->line, pass->script->seed) + pass->round;
    uint32_t form = (uint32_t)(turn % (form_count + 2));
    if (form >= form_count || !may_use(pass, form_name(form)) || !form_apply(pass, form, out))
        return false;

    pass->outcome->form_counts[form]++;
    pass_note(pass, "as %s", out->sql);
    return true;
}

static const struct kind *arm(struct pass *pass, bool is_rewritten)
{
    const uint32_t *counts = pass->step->expected.point_counts;
    uint32_t total_weight = 0;
    for (const struct kind *kind = kinds; kind < kinds + kind_count; kind++) {
        bool is_possible = counts[kind->point] && may_use(pass, kind->name) &&
                           !(kind->act && pass->rival_kind) &&
                           (!kind->suits_step || kind->suits_step(pass->step));
        if (!is_possible)
            continue;
        total_weight += kind->weight;
        if (prng_below(&pass->prng, total_weight) < kind->weight)
            pass->armed = kind;
    }
    if (!pass->armed)
        return NULL;

    /* Another form usually takes more requests than the reference pass has counted. */
    uint32_t extra = is_rewritten && pass->armed->point == POINT_REQUEST;
    pass->armed_index = (uint32_t)prng_below(&pass->prng, counts[pass->armed->point] + extra);
    return pass->armed;
}

/* ---- steps ---- */

static void await_rival(struct task *task, const struct pass *pass)
{
    for (uint32_t ms = 0; pass->rival_kind && ms < SILENCE_SECONDS_MAX * 1000; ms++)
        pass_sleep(task, SIM_MS);
    if (pass->rival_kind || !pass->rival.sql.sock) {
        printf("The disturbance does not end, or its session was lost.\n");
        exit(1);
    }
}

static void run_step(struct task *task, struct pass *pass, const struct rewritten *text,
                     const struct kind *kind)
{
    struct observation *seen = &pass->outcome->seen;
    struct sql_client *client = &pass->current->sql;
    struct buf transcript = {0};
    *seen = (struct observation){0};

    if (kind && kind->begin)
        kind->begin(pass);
    pass->is_alone = client->status == 'I' && pass->step->parsed.count == 1 && !text->opens_block;
    pass->is_in_step = true;
    observe_run(task, client, text->sql, text->copy_data, &transcript);
    pass->is_in_step = false;
    pass->armed = NULL;
    if (kind && kind->end)
        kind->end(pass);

    memcpy(seen->sqlstate, client->sqlstate, sizeof seen->sqlstate);
    snprintf(seen->excerpts[ASPECT_ERROR], EXCERPT_BYTES, "%s", client->message);
    if (text->opens_block && client->status == 'E')
        require(task, client, "ROLLBACK");
    gapless_end_step(seen);

    if (client->status == 'I')
        await_rival(task, pass);
    for (struct client_session *s = pass->sessions; s < pass->sessions + SESSIONS; s++)
        if (s != pass->current && client->status == 'I' &&
            pass->step->record->kind == SLT_STATEMENT && slt_is_setting(text->sql))
            observe_run(task, &s->sql, pass->step->record->sql, NULL, NULL);

    observe_step(task, pass, &transcript);
    buf_done(&transcript);
}

static uint32_t find_differences(const struct step *step, const struct observation *seen)
{
    uint32_t aspects = 0;
    for (uint32_t i = 0; i < ASPECT_COUNT; i++)
        if (seen->hashes[i] != step->expected.hashes[i] && !exception_find(step, aspect_names[i]))
            aspects |= 1U << i;
    return aspects & ~step->unstable_aspects;
}

static bool is_allowed_error(const struct pass *pass)
{
    const struct observation *seen = &pass->outcome->seen;
    for (uint32_t i = 0; i < kind_count; i++)
        if (pass->kinds_in_txn >> i & 1 &&
            exception_allows(pass->step, kinds[i].name, seen->sqlstate))
            return true;
    return pass->has_write_conflict && strcmp(seen->sqlstate, "40001") == 0;
}

/* Returns END_COMPLETE if the disturbed step has the expected results. */
static enum pass_end judge_step(const struct pass *pass, bool is_rewritten)
{
    const struct observation *seen = &pass->outcome->seen, *expected = &pass->step->expected;
    uint32_t aspects = find_differences(pass->step, seen);
    if (is_rewritten || strstr(pass->step->record->options, "plan"))
        aspects &= ~(1U << ASPECT_ROWS);
    pass->outcome->differing_aspects = aspects;

    bool has_gap = seen->drawn_hash != expected->drawn_hash;
    if (has_gap && exception_find(pass->step, "gap"))
        return END_SEQUENCE_GAP;
    if (aspects & 1U << ASPECT_ERROR)
        return is_allowed_error(pass) ? END_ALLOWED_ERROR : END_DIFFERENCE;

    /* A gap does not excuse calls of nextval that were lost or took effect twice. */
    if (has_gap && (!aspects || seen->kept_draws == expected->kept_draws))
        return END_SEQUENCE_GAP;
    return aspects ? END_DIFFERENCE : END_COMPLETE;
}

static enum pass_end take_step(struct task *task, struct pass *pass, struct step *step)
{
    pass->step = step;
    prng_init(&pass->prng,
              hash_u64((uint64_t)pass->round << 32 | step->record->line, pass->script->seed));
    if (pass->current->sql.status == 'I') {
        pass->current = &pass->sessions[(pass->current - pass->sessions + !step->stays) % SESSIONS];
        pass->kinds_in_txn = 0;
        pass->has_write_conflict = false;
    }

    struct rewritten text = {.sql = step->record->sql};
    bool is_rewritten = choose_form(pass, &text);
    run_step(task, pass, &text, arm(pass, is_rewritten));

    if (pass->mode == PASS_DISTURBED)
        return judge_step(pass, is_rewritten);
    if (pass->mode == PASS_REFERENCE)
        step->expected = pass->outcome->seen;
    else
        step->unstable_aspects |= find_differences(step, &pass->outcome->seen);
    return END_COMPLETE;
}

/* ---- processes ---- */

struct child {
    struct core_msg msg;
    struct pass *pass;
};

static void run_steps(struct task *task, void *arg)
{
    struct pass *pass = arg;
    enum pass_end end = END_COMPLETE;
    open_sessions(task, pass);
    intercept_start(pass);

    for (uint32_t i = 0; i < pass->script->step_count && end == END_COMPLETE; i++) {
        pass->outcome->step_index = i;
        end = take_step(task, pass, &pass->script->steps[i]);
    }
    pass->outcome->end = end;
    _exit(0);
}

static void spawn_steps(struct core *core, struct core_msg *msg)
{
    task_spawn(core, TASK_TXN, "steps", run_steps, container_of(msg, struct child, msg)->pass);
}

void pass_run(struct pass *pass)
{
    struct world *w = pass->world;
    pass->outcome->end = END_CRASH;
    pass->outcome->step_index = pass->outcome->differing_aspects = 0;
    memset(pass->outcome->history, 0, sizeof pass->outcome->history);

    pid_t pid = fork();
    if (pid) {
        if (pid < 0 || waitpid(pid, NULL, 0) != pid)
            abort();
        return;
    }

    struct child child = {.pass = pass};
    setrlimit(RLIMIT_CPU, &(struct rlimit){CPU_SECONDS_MAX, CPU_SECONDS_MAX});
    core_post(sim_node_runtime(w->sim, w->n)->cores[0], &child.msg, spawn_steps);
    while (!w->result->failed)
        sim_run_for(w->sim, SIM_SECOND);
    printf("%s\n", w->result->what);
    _exit(1);
}

static void set_up(struct task *task, void *arg)
{
    struct world *w = arg;
    struct sql_client client = {.answer_ns = SILENCE_SECONDS_MAX * SIM_SECOND};
    work_ask(task, w->work, &client, 0, "ALTER SYSTEM SET privileges = enforce");
    require(task, &client, form_setup);
    sql_done(&client);

    pass_sleep(task, 2 * SIM_SECOND);
    w->calm = true;
    for (;;)
        task_park_always(task);
}

struct world *pass_create_world(uint64_t seed, bool is_verbose)
{
    static struct cluster_config config;
    static struct cluster_result result;
    config = (struct cluster_config){.seed = seed, .calm = true, .verbose = is_verbose};

    struct world *w = world_create(&config, &result);
    if (seed % 4) /* Small memtables take much longer to simulate. */
        w->memtable_bytes = 0;
    sim_run_for(w->sim, SIM_SECOND);
    for (uint32_t i = 0; i < w->n;
         i++) /* The files compare times that different nodes have read. */
        sim_clock_skew(w->sim, i, 0, 0);
    sim_run_for(w->sim, 2 * SIM_SECOND);
    sim_node_start(w->sim, w->n, set_up, w);
    while (!w->calm)
        sim_run_for(w->sim, 100 * SIM_MS);
    return w;
}
