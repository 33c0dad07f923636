/* cluster_versions.c: simulates rolling upgrades. The old version is this same program with a lower
 * supported version and another build id. It cannot misread new formats, but it exercises all code
 * that depends on versions.
 *
 * The cluster starts at the old version. Machines switch between versions as they restart, except
 * for the holdout, which stays old until `upgrade_at`. An operator keeps trying to finalize the
 * upgrade, at first too early.
 */
#include <stdlib.h>
#include <string.h>

#include "base/mem.h"
#include "base/rpc/rpc.h"
#include "server/node/node.h"
#include "storage/tablet/store.h"
#include "tests/sim/cluster/cluster_world.h"

enum { OLD_LEVEL = RPC_LEVEL - 1 };

static bool is_finalised(struct world *w, const struct machine *m)
{
    struct store_identity *id = mem_alloc(sizeof *id);
    struct buf bytes = {0};
    struct err err;
    bool is = sim_disk_read(w->sim, m->i, "store/IDENTITY", &bytes) &&
              !store_identity_decode(bytes.data, bytes.len, id, &err) && id->level > OLD_LEVEL;
    buf_done(&bytes);
    free(id);
    return is;
}

static bool is_any_finalised(struct world *w)
{
    for (uint32_t i = 0; i < w->n; i++)
        if (is_finalised(w, &w->machines[i]))
            return true;
    return false;
}

uint32_t versions_choose(struct world *w, const struct machine *m)
{
    if (!w->holdout || is_any_finalised(w) || sim_now(w->sim) >= w->upgrade_at)
        return RPC_LEVEL;
    return m == w->holdout || prng_chance(sim_prng(w->sim), 0.3) ? OLD_LEVEL : RPC_LEVEL;
}

static void upgrade(struct world *w, const struct machine *m)
{
    if (m->node && m->node->config.level == OLD_LEVEL)
        world_stop(w, m->i, 100 * SIM_MS);
}

void versions_watch(struct world *w)
{
    if (!w->holdout)
        return;
    bool is_due = sim_now(w->sim) >= w->upgrade_at;
    w->result->finalised = is_any_finalised(w);
    /* With membership changes, the node that stays on the old version (`holdout`) may have been
     * removed, which allows the upgrade to be finalized early. */
    if (w->result->finalised && !is_due && !w->config->members)
        cluster_work_fail(w->work, "finalised, though node %u was never upgraded",
                          w->holdout->i + 1);
    /* An operator is most likely to finalize too early while the last old node is down. */
    bool stays_down = !is_due && !w->config->members && w->config->seed % 2;
    if (stays_down && w->holdout->ready)
        world_stop(w, w->holdout->i, 3 * SIM_SECOND);
    if (w->result->finalised || is_due)
        upgrade(w, &w->machines[prng_below(sim_prng(w->sim), w->n)]);
}

void versions_end(struct world *w)
{
    w->upgrade_at = 0;
    for (uint32_t i = 0; w->holdout && i < w->n; i++)
        upgrade(w, &w->machines[i]);
}

void versions_operate(struct task *task, void *arg)
{
    struct cluster_work *w = arg;
    struct client cl = {.w = w, .task = task};
    cl.c.answer_ns = 8 * SIM_SECOND;
    cl.c.log = w->verbose ? stderr : NULL;
    for (; !w->stop && !w->result->failed; client_pause(&cl, 1000))
        if (client_change_node(&cl) &&
            sql_run(task, &cl.c, "SELECT cairn_upgrade_finalize()") == SQL_REFUSED &&
            strcmp(cl.c.sqlstate, "55000") != 0)
            work_judge(w, &cl.c, "finalize");
    sql_done(&cl.c);
    w->running--;
}
