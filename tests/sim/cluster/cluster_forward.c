/* cluster_forward.c: forwarded statements take effect once, whenever their answer is lost.
 *
 * A client calls a procedure that appends its argument to a table without a unique key. At a random
 * moment of the call, the connection between the two nodes breaks, or the leader fails. With
 * --calm, the checks of cluster_forward_behavior.c run instead.
 */
#include "tests/sim/cluster/cluster_forward.h"

#include <stdlib.h>
#include <string.h>

#include "base/metric.h"
#include "server/node/node.h"
#include "storage/tablet/place.h"
#include "storage/tablet/store.h"

enum { ROUNDS = 24, CALLS_MAX = ROUNDS * (FORWARD_WARM_UP_RUNS + 1), CALL_US_MAX = 2500 };

struct calls {
    uint32_t count;
    uint8_t fates[CALLS_MAX];
};

void forward_scene_must(struct forward_scene *f, struct sql_client *c, const char *text)
{
    if (!f->w->result->failed && sql_run(f->task, c, "%s", text) != SQL_DONE)
        cluster_work_fail(f->w->work, "%s %s: %s", c->sqlstate, c->message, text);
}

int64_t forward_scene_count(const struct forward_scene *f)
{
    return metric_total(f->origin->node->runtime->metrics, METRIC_sql_statements_forwarded);
}

void forward_scene_pause(struct forward_scene *f, uint64_t ns)
{
    struct err err;
    (void)!task_sleep(f->task, ns, &err);
}

void forward_scene_send(struct forward_scene *f, struct sql_client *c, const char *text)
{
    if (!sql_send(f->task, c, 'Q', text, strlen(text) + 1))
        cluster_work_fail(f->w->work, "could not send %s", text);
}

void forward_scene_gather(struct forward_scene *f)
{
    for (uint32_t group = 1; group <= store_group_count(f->leader->node->store); group++) {
        while (!f->w->result->failed && leaders_find(f->w, group) != f->leader) {
            leaders_move(f->w, group, f->leader, true);
            forward_scene_pause(f, 500 * SIM_MS);
        }
    }
}

void forward_scene_take_places(struct forward_scene *f)
{
    struct world *w = f->w;
    while (!w->result->failed && w->n > 1 &&
           (world_count_settled(w) != w->n || !leaders_find(w, PLACE_DATA_GROUP_FIRST)))
        forward_scene_pause(f, 100 * SIM_MS);
    struct machine *leader = leaders_find(w, PLACE_DATA_GROUP_FIRST);
    f->leader = leader ? leader : w->machines;
    f->origin = &w->machines[(f->leader->i + 1) % w->n];
    sql_close(&f->near);
    sql_close(&f->far);
    work_ask(f->task, w->work, &f->near, f->leader->i, "SELECT 1");
    work_ask(f->task, w->work, &f->far, f->origin->i, "SELECT 1");
}

static void heal_links(struct sim *sim, void *arg)
{
    sim_net_heal(sim);
}

void forward_scene_injure(struct sim *sim, void *arg)
{
    struct forward_scene *f = arg;
    uint32_t leader = f->leader->i, origin = f->origin->i;
    uint64_t kind = prng_below(sim_prng(sim), 12);
    f->may_lose_result = kind <= 1 || kind == 3;
    if (kind == 0) {
        world_crash(f->w, leader, SIM_SECOND / 2);
    } else if (kind == 1) {
        world_stop(f->w, leader, SIM_SECOND / 2);
    } else if (kind == 2) {
        leaders_move(f->w, PLACE_DATA_GROUP_FIRST, f->origin, true);
    } else if (kind == 3) {
        world_say(f->w, "the leader's answers are held back");
        sim_net_block(sim, leader, origin, true);
        sim_after(sim, 2 * SIM_SECOND, heal_links, NULL);
    } else {
        world_say(f->w, "the connections between the origin and the leader break");
        sim_net_reset(sim, leader, origin);
    }
}

/* With `is_spread`, the call may first write to another group, which becomes its anchor group. */
static void call(struct forward_scene *f, struct calls *calls, bool is_spread)
{
    struct cluster_result *result = f->w->result;
    struct sql_client *c = &f->far;
    uint32_t id = calls->count++;
    c->extended = id % 2;
    enum sql_result r = sql_run(f->task, c, "CALL append(%u, %d, NULL)", id, is_spread);
    bool is_unknown = r == SQL_LOST || strcmp(c->sqlstate, "40003") == 0;
    calls->fates[id] = r == SQL_DONE ? FATE_DONE : is_unknown ? FATE_UNKNOWN : FATE_NOT;
    result->committed += calls->fates[id] == FATE_DONE;
    result->unknown += calls->fates[id] == FATE_UNKNOWN;
    result->refused += calls->fates[id] == FATE_NOT;
    if (is_unknown && !f->may_lose_result)
        cluster_work_fail(f->w->work, "the outcome of call %u is unknown: %s", id, c->message);
    if (r == SQL_REFUSED)
        work_judge(f->w->work, c, "CALL append");
    if (r == SQL_DONE && (c->n_rows != 1 || sql_number(c, 0) != id || strcmp(c->tag, "CALL") != 0))
        cluster_work_fail(f->w->work, "call %u returned %s", id, sql_cell(c, 0));
}

static void check_journal(struct forward_scene *f, const struct calls *calls)
{
    uint32_t counts[CALLS_MAX] = {0};
    if (!work_ask(f->task, f->w->work, &f->far, f->origin->i, "SELECT id FROM journal"))
        return;
    for (uint32_t i = 0; i < f->far.n_rows; i++)
        counts[sql_number(&f->far, i) % CALLS_MAX]++;
    for (uint32_t id = 0; id < calls->count; id++) {
        uint8_t fate = calls->fates[id];
        if (counts[id] > (fate != FATE_NOT) || counts[id] < (fate == FATE_DONE))
            cluster_work_fail(f->w->work, "call %u took effect %u times", id, counts[id]);
    }
}

static void check_faults(struct forward_scene *f)
{
    struct prng *prng = sim_prng(f->w->sim);
    struct calls calls = {0};
    int64_t forwarded = 0;
    forward_scene_must(f, &f->near,
                       "CREATE TABLE journal (id int); CREATE TABLE total (n int);"
                       "CREATE TABLE spread (id int) WITH (tablets = 3);"
                       "INSERT INTO total VALUES (0);"
                       "CREATE PROCEDURE append(id int, spreads int, INOUT echo int) "
                       "LANGUAGE plpgsql AS $$ BEGIN"
                       "  IF spreads = 1 THEN INSERT INTO spread VALUES (id); END IF;"
                       "  UPDATE total SET n = n + 1; INSERT INTO journal VALUES (id);"
                       "  PERFORM count(*) FROM journal; PERFORM count(*) FROM total; echo := id;"
                       "END $$");
    for (uint32_t round = 0; round < ROUNDS && !f->w->result->failed; round++) {
        int64_t before = forward_scene_count(f);
        /* Without any of these calls, the next one is the first on its stream. */
        for (uint32_t i = round % 3 == 2 ? FORWARD_WARM_UP_RUNS : 0; i < FORWARD_WARM_UP_RUNS; i++)
            call(f, &calls, false);
        forwarded += forward_scene_count(f) - before;
        sim_after(f->w->sim, prng_below(prng, CALL_US_MAX) * SIM_US, forward_scene_injure, f);
        call(f, &calls, prng_chance(prng, 0.2));
        forward_scene_pause(f, 1100 * SIM_MS);
        forward_scene_take_places(f);
    }
    check_journal(f, &calls);
    if (forwarded < ROUNDS / 2)
        cluster_work_fail(f->w->work, "only %lld calls were forwarded", (long long)forwarded);
}

static void run_clients(struct task *task, void *arg)
{
    struct forward_scene *f = arg;
    f->task = task;
    forward_scene_take_places(f);
    if (f->w->config->freeze)
        forward_check_freeze(f);
    else if (f->w->config->slow_links)
        forward_check_slow_links(f);
    else if (f->w->config->fence)
        forward_check_fence(f);
    else if (f->w->config->gaps)
        forward_check_gaps(f);
    else if (f->w->config->distant)
        distant_scene_run(f);
    else if (f->w->config->calm)
        forward_check_behavior(f);
    else
        check_faults(f);
    sql_done(&f->near);
    sql_done(&f->far);
    f->is_done = true;
}

static bool is_done(struct sim *sim, void *arg)
{
    return ((const struct forward_scene *)arg)->is_done;
}

void forward_scene_run(struct world *w)
{
    struct forward_scene *f = calloc(1, sizeof *f);
    if (!f)
        abort();
    f->w = w;
    f->near.answer_ns = f->far.answer_ns = 60 * SIM_SECOND;
    f->near.log = f->far.log = w->config->verbose ? stderr : NULL;
    sim_run_for(w->sim, 3 * SIM_SECOND);
    sim_node_start(w->sim, w->n, run_clients, f);
    if (!sim_run_until(w->sim, is_done, f, (w->config->freeze ? 7200 : 600) * SIM_SECOND))
        cluster_work_fail(w->work, "the calls did not end");
    w->result->trace_hash = sim_trace_hash(w->sim);
    w->result->virtual_ms = sim_now(w->sim) / SIM_MS;
    free(f);
}
