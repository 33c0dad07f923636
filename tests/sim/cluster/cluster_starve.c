/* cluster_starve.c: checks that nodes that are starved of CPU keep their leaderships and
 * transactions.
 *
 * All nodes report long waits for a CPU, and each in turn is paused for several times as long as a
 * leader lease lasts. No group may change its term, and no client may lose its locks (work_judge).
 * Then a leader crashes, and its group must fail over as quickly as usual.
 */
#include "server/node/node.h"
#include "storage/tablet/group_int.h"
#include "tests/sim/cluster/cluster_world.h"

enum { PAUSES = 6, PAUSE_MS_MIN = 700, PAUSE_MS_MAX = 2500, FAILOVER_MS_MAX = 1200 };
enum { SWITCH_MS_MAX = 2000 };

static uint64_t sum_terms(const struct world *w)
{
    uint64_t sum = 0;
    for (uint32_t i = 0; i < w->n; i++) {
        const struct store *store = w->machines[i].node->store;
        for (uint32_t k = 0; k < store->n_routes; k++)
            sum += store->routes[k].group->term;
    }
    return sum;
}

/* Returns the machine that leads the first data group, or NULL. */
static struct machine *find_leader(struct world *w)
{
    for (struct machine *m = w->machines; m < w->machines + w->n; m++) {
        if (m->ready && store_find(m->node->store, PLACE_DATA_GROUP_FIRST)->leads)
            return m;
    }
    return NULL;
}

static bool has_leader(struct sim *sim, void *arg)
{
    return find_leader(arg) != NULL;
}

/* A long pause makes the other nodes look for a new path. That has a grace period of its own
 * (links.md, N6), which a crash must not fall into. */
static bool has_settled_paths(struct sim *sim, void *arg)
{
    const struct world *w = arg;
    for (const struct machine *m = w->machines; m < w->machines + w->n; m++)
        for (uint32_t node = 1; node <= w->n; node++)
            if (atomic_load(&m->node->store->peers[node].is_switching))
                return false;
    return true;
}

void world_starve(struct world *w)
{
    struct prng *prng = sim_prng(w->sim);
    for (uint32_t i = 0; i < w->n; i++)
        sim_node_starve(w->sim, i, true);
    sim_run_for(w->sim, 2 * SIM_SECOND);
    uint64_t terms = sum_terms(w);
    w->work->keeps_locks = true;
    for (uint32_t n = 0; n < PAUSES && !w->result->failed; n++) {
        world_say(w, "node %u gets no CPU", n % w->n + 1);
        sim_node_pause(w->sim, n % w->n, true);
        sim_run_for(w->sim, (uint64_t)prng_range(prng, PAUSE_MS_MIN, PAUSE_MS_MAX) * SIM_MS);
        sim_node_pause(w->sim, n % w->n, false);
        sim_run_for(w->sim, 200 * SIM_MS);
    }
    if (!sim_run_until(w->sim, has_settled_paths, w, SWITCH_MS_MAX * SIM_MS))
        cluster_work_fail(w->work, "a path is still being switched long after the last pause");
    w->work->keeps_locks = false;
    struct machine *leader = find_leader(w);
    if (!leader || sum_terms(w) != terms) {
        cluster_work_fail(w->work, "a leader was replaced while its node was only starved");
        return;
    }
    world_say(w, "node %u crashes", leader->i + 1);
    leader->ready = false;
    sim_node_crash(w->sim, leader->i);
    if (!sim_run_until(w->sim, has_leader, w, FAILOVER_MS_MAX * SIM_MS))
        cluster_work_fail(w->work, "starvation delays the failover after a crash");
}
