/* cluster_survival.c: `cluster_sim --survival`, which runs survival_work.h on simulated machines.
 *
 * Forming a cluster costs more than a failure does. Each seed therefore has several moments, and at
 * each of them a forked copy of the whole simulation suffers the failure.
 */
#include <sys/wait.h>
#include <unistd.h>

#include "base/mem.h"
#include "server/node/node.h"
#include "storage/tablet/store.h"
#include "tests/sim/cluster/cluster_backup_env.h"
#include "tests/sim/cluster/cluster_regions.h"
#include "tests/sim/cluster/survival_work.h"

enum { MOMENTS = 5, BACKUP_TRIES = 10 };

struct scene {
    struct region_world world;
    struct survival_work work;
    struct cluster_work backup_work;
    struct cluster_result backup_result;
};

/* Every backup after the first is incremental, as a round of the archive is. */
static void take_backup(struct task *task, struct scene *s)
{
    FILE *report = stdout;
    stdout = fopen("/dev/null", "w");

    struct err err;
    bool is_done = false;
    for (int i = 0; i < BACKUP_TRIES && !is_done; i++) {
        struct backup_job job = {.pace_percent = 100};
        is_done = !task_sleep(task, i * SIM_SECOND, &err) &&
                  !backup_job_open(task, &s->backup_work, &job, &err) && !backup_create(&job, &err);
        backup_job_close(&job);
    }

    fclose(stdout);
    stdout = report;
    if (!is_done)
        survival_work_fail(&s->work, "no backup succeeds: %s", err.message);
}

static void stop_lost_nodes(struct sim *sim, void *arg)
{
    enum { CRASH, VANISH, CUT_OFF, WAYS };
    struct survival_work *w = arg;
    uint64_t way = prng_below(&w->prng, WAYS), side = 0;
    for (uint32_t i = 0; i < w->node_count; i++) {
        if (!w->nodes[i].is_lost)
            continue;
        side |= UINT64_C(1) << i;
        if (way != CUT_OFF)
            (way == CRASH ? sim_node_crash : sim_node_vanish)(sim, i);
    }
    if (way == CUT_OFF)
        sim_net_partition(sim, side);
}

[[noreturn]] static void suffer_failure(struct task *task, struct scene *s)
{
    struct survival_work *w = &s->work;
    survival_work_choose(w);
    if (w->log)
        fprintf(w->log, "==== the failure of moment %u\n", w->moment_count);
    sim_after(s->world.sim, 0, stop_lost_nodes, w);

    uint32_t table_count = survival_work_check(task, w);
    if (w->backups >= w->loss)
        take_backup(task, s);
    survival_work_report(w, table_count);
    _exit(0);
}

static void run_moments(struct task *task, void *arg)
{
    struct scene *s = container_of(arg, struct scene, world);
    survival_work_start(task, &s->work);
    store_cluster_text(store_cluster_id(s->world.machines[0].node->store), s->backup_work.cluster);
    take_backup(task, s);

    for (int i = 0; i < MOMENTS; i++) {
        survival_work_advance(task, &s->work);
        int status = 0;
        pid_t pid = fork();
        if (pid == 0)
            suffer_failure(task, s);
        if (pid < 0 || waitpid(pid, &status, 0) != pid || status)
            survival_work_fail(&s->work, "the copy has ended with wait status %d", status);
    }

    survival_work_settle(task, &s->work);
    s->world.is_done = true;
}

void survival_scene_run(const struct cluster_config *config)
{
    struct scene *s = mem_zalloc(1, sizeof *s);
    survival_work_init(&s->work, config->seed);
    s->work.log = config->verbose ? stderr : NULL;

    s->world.config = config;
    s->world.machine_count = s->work.node_count;
    for (uint32_t i = 0; i < s->work.node_count; i++) {
        struct survival_node *node = &s->work.nodes[i];
        s->world.machines[i] = (struct region_machine){.region = node->region, .zone = node->zone};
        node->host = s->world.machines[i].host;
        node->port = CLUSTER_SQL_PORT;
    }

    s->backup_work.result = &s->backup_result;
    s->backup_work.n_nodes = s->work.node_count;
    prng_init(&s->backup_work.prng, config->seed);
    regions_run_world(&s->world, run_moments);
}
