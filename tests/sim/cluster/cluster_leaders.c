/* cluster_leaders.c: planned leadership transfers in a simulated cluster. */
#include <stdlib.h>

#include "base/mem.h"
#include "server/node/node.h"
#include "storage/tablet/place.h"
#include "storage/tablet/store_int.h"
#include "tests/sim/cluster/cluster_world.h"

enum { PAUSE_MS_MAX = 100, FOLLOW_SECONDS_MAX = 12 };
enum { GROUPS = PLACE_DATA_GROUP_FIRST + PLACE_DATA_GROUPS_DEFAULT - 1 };

struct leader_transfer {
    struct core_msg msg;
    struct store *store;
    uint32_t group, target;
    bool is_forced; /* Whether the leadership also moves while transactions hold locks. */
};

static bool is_serving(const struct machine *m)
{
    return m->ready && !m->stopping && atomic_load(&m->node->is_ready);
}

struct machine *leaders_find(struct world *w, uint32_t group)
{
    for (struct machine *m = w->machines; m < w->machines + w->n; m++) {
        const struct store_route_entry *route =
            is_serving(m) ? store_find(m->node->store, group) : NULL;
        if (route && route->leads)
            return m;
    }
    return NULL;
}

static void run_transfer(struct task *task, void *arg)
{
    struct leader_transfer *t = arg;
    store_give_lead(task, t->store, t->group, t->target, PAUSE_MS_MAX, t->is_forced);
    free(t);
}

static void start_transfer(struct core *core, struct core_msg *msg)
{
    task_spawn(core, TASK_TXN, "transfer", run_transfer,
               container_of(msg, struct leader_transfer, msg));
}

void leaders_move(struct world *w, uint32_t group, const struct machine *to, bool is_forced)
{
    const struct machine *from = leaders_find(w, group);
    if (!from || from == to || !is_serving(to))
        return;
    world_say(w, "node %u is asked to transfer group %u to node %u", from->i + 1, group, to->i + 1);
    struct leader_transfer *t = mem_alloc(sizeof *t);
    *t = (struct leader_transfer){.store = from->node->store,
                                  .group = group,
                                  .target = store_node_id(to->node->store),
                                  .is_forced = is_forced};
    core_post(from->node->runtime->cores[0], &t->msg, start_transfer);
}

bool leaders_spread(struct world *w)
{
    bool are_placed = true;
    for (uint32_t group = 1; group <= GROUPS; group++) {
        const struct machine *home = &w->machines[(group - 1) % w->n];
        are_placed &= leaders_find(w, group) == home;
        leaders_move(w, group, home, false);
    }
    return are_placed;
}

void leaders_gather(struct world *w)
{
    for (int seconds = 0; seconds < 60; seconds++) {
        bool are_gathered = true;
        for (uint32_t group = 1; group <= GROUPS; group++) {
            are_gathered &= leaders_find(w, group) == &w->machines[0];
            leaders_move(w, group, &w->machines[0], false);
        }
        if (are_gathered)
            return;
        sim_run_for(w->sim, SIM_SECOND);
    }
}

void leaders_move_any(struct world *w)
{
    struct prng *prng = sim_prng(w->sim);
    uint32_t group = PLACE_SYSTEM_GROUP + (uint32_t)prng_below(prng, 1 + PLACE_DATA_GROUPS_DEFAULT);
    const struct machine *to = &w->machines[prng_below(prng, w->n)];
    leaders_move(w, group, to, prng_chance(prng, 0.5));
}

bool leaders_follow_workload(const struct cluster_config *config)
{
    /* These scenarios check where the leaders are. */
    if (config->round_trips || config->starved || config->slow_disk || config->members)
        return false;
    return config->seed % 7 == 6 && !config->forwarding;
}

static bool is_led_by_favorite(struct sim *sim, void *arg)
{
    struct world *w = arg;
    return w->result->failed ||
           leaders_find(w, PLACE_DATA_GROUP_FIRST) == &w->machines[w->work->favorite_node - 1];
}

void leaders_attract(struct world *w)
{
    const struct machine *leader = leaders_find(w, PLACE_DATA_GROUP_FIRST);
    w->work->favorite_node = (leader ? leader->i + 1 : 0) % w->n + 1;
    w->work->is_leisurely = true;
    w->result->attracted +=
        sim_run_until(w->sim, is_led_by_favorite, w, FOLLOW_SECONDS_MAX * SIM_SECOND);
    w->work->is_leisurely = false;
}
