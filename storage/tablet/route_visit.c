/* route_visit.c: calls the cores that have replicas, one after the other. */
#include "storage/tablet/route_visit.h"

#include <stdlib.h>

#include "base/mem.h"

enum { VISIT_WORK_UNITS = 20 };

static bool is_wanted(const struct route_visit *visit, const struct store_route_entry *route)
{
    return atomic_load(&route->leads) ||
           (!visit->is_for_leaders && store_route_has(route, visit->store->node));
}

static void visit_core(struct task *task, void *arg)
{
    const struct route_visit *visit = arg;
    for (uint32_t i = 0; i < visit->route_count; i++) {
        struct store_route_entry *route = &visit->store->routes[i];
        if (route->core != task_core(task)->index || !route->group || !is_wanted(visit, route))
            continue;
        visit->visit(visit->arg, route);
        task_tick(task, VISIT_WORK_UNITS);
    }
}

void route_visit_run(struct task *task, struct route_visit visit)
{
    const struct runtime *runtime = visit.store->runtime;
    bool *is_called = mem_zalloc(runtime->core_count, sizeof *is_called);
    for (uint32_t i = 0; i < visit.route_count; i++) {
        const struct store_route_entry *route = &visit.store->routes[i];
        if (is_called[route->core] || !is_wanted(&visit, route))
            continue;
        is_called[route->core] = true;
        core_call(task, runtime->cores[route->core], TASK_TXN, visit_core, &visit);
    }
    free(is_called);
}
