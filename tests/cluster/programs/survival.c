/* survival.c: runs one draw of survival_work.h against real nodes on 127.0.0.1.
 *
 *     survival SEED                 prints the region and the zone of each node
 *     survival SEED PORT:PID...     kills the drawn nodes, and checks the others
 *
 * The last line of a successful draw names the lost nodes, and what was promised.
 */
#include <signal.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/os/env_uv.h"
#include "base/runtime/core.h"
#include "tests/sim/cluster/survival_work.h"

enum { FIRST_NODE_ARGUMENT = 2 };

struct run {
    struct survival_work work;
    pid_t pids[SURVIVAL_NODES_MAX];
};

static void run_draw(struct task *task, void *arg)
{
    struct run *r = arg;
    struct survival_work *w = &r->work;
    survival_work_start(task, w);
    for (uint64_t i = 0; i <= w->seed % 3; i++)
        survival_work_advance(task, w);

    survival_work_choose(w);
    for (uint32_t i = 0; i < w->node_count; i++)
        if (w->nodes[i].is_lost && kill(r->pids[i], SIGKILL) != 0)
            survival_work_fail(w, "node %u has ended by itself", i + 1);

    survival_work_report(w, survival_work_check(task, w));
    _exit(0); /* The writers never end. */
}

static bool take_nodes(struct run *r, char **arguments, int count)
{
    if (count != (int)r->work.node_count)
        return false;

    for (int i = 0; i < count; i++) {
        char *end;
        r->work.nodes[i].host = "127.0.0.1";
        r->work.nodes[i].port = (uint16_t)strtol(arguments[i], &end, 10);
        r->pids[i] = *end == ':' ? (pid_t)strtol(end + 1, NULL, 10) : 0;
        if (r->pids[i] <= 1)
            return false;
    }
    return true;
}

int main(int argc, char **argv)
{
    struct run r;
    survival_work_init(&r.work, argc > 1 ? strtoull(argv[1], NULL, 10) : 0);
    if (argc == FIRST_NODE_ARGUMENT) {
        for (uint32_t i = 0; i < r.work.node_count; i++)
            printf("%s z%u\n", survival_region_names[r.work.nodes[i].region], r.work.nodes[i].zone);
        return 0;
    }
    if (!take_nodes(&r, argv + FIRST_NODE_ARGUMENT, argc - FIRST_NODE_ARGUMENT)) {
        fprintf(stderr, "usage: survival SEED [PORT:PID...]\n");
        return 2;
    }

    struct env *env = NULL;
    struct runtime *runtime = NULL;
    struct err err;
    signal(SIGPIPE, SIG_IGN);
    if (env_uv_create(&(struct env_uv_config){.root = "."}, &env, &err) ||
        runtime_start(env, &(struct runtime_config){.core_count = 1}, run_draw, &r, &runtime, &err))
        survival_work_fail(&r.work, "%s", err.message);
    runtime_join(runtime);
    return 1;
}
