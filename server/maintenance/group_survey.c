/* group_survey.c: describes the size, the load and the leader's pressure of each group. */
#include "server/maintenance/group_survey.h"

#include <math.h>

#include "base/config/optimization.h"
#include "base/runtime/core.h"
#include "server/maintenance/move_survey.h"
#include "server/schema/rows/ddl_reshard.h"
#include "server/session/session.h"
#include "storage/placement/balancer.h"
#include "storage/placement/controller.h"
#include "storage/tablet/store.h"
#include "storage/tablet/store_regions.h"

static double pressure_on(const struct workload_node *node, uint32_t core)
{
    return fmax(node->process.rate / node->capacity, node->cores[core].rate);
}

static double find_mean_pressure(const struct workload *workload, struct node_set nodes)
{
    double sum = 0;
    uint32_t count = 0;
    for (uint32_t id = 0; (id = node_set_next(nodes, id));) {
        const struct workload_node *node = &workload->nodes[id];
        for (uint32_t core = 0; node->rate_count && core < node->core_count; core++, count++)
            sum += pressure_on(node, core);
    }
    return count ? sum / count : 0;
}

/* Returns whether most transactions on the group write rows with unrelated keys. A split would make
 * their commits span groups, which costs more than it gains. */
static bool has_unrelated_writes(const struct workload *workload, uint32_t group)
{
    double balance = 0;
    for (uint32_t round = 0; round < WORKLOAD_ROUNDS; round++) {
        size_t count;
        const struct workload_sample *samples = workload_samples(&workload->rounds[round], &count);
        for (size_t i = 0; i < count; i++) {
            const struct kv_access *first_write = NULL;
            bool uses_group = false;
            bool is_unrelated = false;
            for (uint32_t k = 0; k < samples[i].access_count; k++) {
                const struct kv_access *access = &samples[i].accesses[k];
                uses_group |= access->group == group;
                if (access->group != group || access->flags != KV_ACCESS_WRITES)
                    continue;
                first_write = first_write ? first_write : access;
                is_unrelated |= access->bucket != first_write->bucket;
            }
            if (uses_group)
                balance += is_unrelated ? samples[i].weight : -samples[i].weight;
        }
    }
    return balance > 0;
}

static struct group_facts describe_group(struct sql_node *node, const struct group_notes *notes,
                                         uint32_t id)
{
    struct balancer *balancer = controller_balancer(node->placement_controller);
    mono_ns now = env_mono_ns(node->env);
    struct group_facts group = {.id = id,
                                .leader = balancer_group_leader(balancer, id),
                                .holders = store_group_holders(node->store, id),
                                .bytes = notes->bytes,
                                .load = balancer_group_activity(balancer, id).load,
                                .is_taken = now < notes->rests_until};
    if (!notes->examined_at && !notes->bytes)
        group.bytes = balancer_group_bytes(balancer, id);

    const struct workload *workload = balancer_workload(balancer);
    const struct workload_node *leader = &workload->nodes[group.leader];
    if (leader->rate_count)
        group.pressure = pressure_on(leader, place_core(id, leader->core_count));

    bool is_pressed = leader->busy_since &&
                      now - leader->busy_since >= move_survey_sustained_ns(node) &&
                      100 * group.pressure >= (double)node->defaults->s.rebalance_cpu_percent;
    bool is_hot = notes->is_hot && group.load > (double)node->defaults->s.tablet_load_max;
    group.is_busy = notes->has_ranges && (is_pressed || is_hot);
    group.has_unrelated_writes = group.is_busy && has_unrelated_writes(workload, id);
    return group;
}

struct group_view group_survey_make(struct sql_node *node, const struct group_notes *notes,
                                    uint32_t tablespace, struct arena *arena)
{
    uint32_t *ids = arena_array(arena, uint32_t, PLACE_DATA_GROUPS_MAX);
    struct group_view view = {.count = store_tablespace_groups(node->store, tablespace, ids),
                              .node_count = ddl_count_nodes(node->store, tablespace),
                              .tablet_bytes_max = ddl_tablet_bytes_max(node),
                              .direct_bytes_max = (uint64_t)OPTIMIZATION(direct_move_bytes),
                              .load_max = (double)node->defaults->s.tablet_load_max};
    view.core_count = view.node_count * core_running()->runtime->serving_count;
    view.group_bytes_max = view.tablet_bytes_max * (uint64_t)OPTIMIZATION(group_full_tablets);

    struct node_set nodes = NODE_SET_EMPTY;
    view.groups = arena_array(arena, struct group_facts, view.count + 1);
    for (uint32_t i = 0; i < view.count; i++) {
        view.groups[i] = describe_group(node, &notes[ids[i]], ids[i]);
        view.bytes += view.groups[i].bytes;
        nodes = node_set_union(nodes, view.groups[i].holders);
    }

    view.mean_pressure = find_mean_pressure(
        balancer_workload(controller_balancer(node->placement_controller)), nodes);
    return view;
}
