/* load_model.c: fits the costs of requests, and predicts the pressure on the cores. */
#include "storage/placement/load_model.h"

#include <math.h>
#include <string.h>

#include "base/hashmap.h"
#include "storage/tablet/place.h"

/* Where the measurements cannot tell SQL from storage work, as when all cores do the same, the fit
 * assumes this ratio. PRIOR_WEIGHT is small, so that measurements override it. */
#define SQL_PER_UNIT 4.0
#define PRIOR_WEIGHT 0.02
/* The other threads of a node follow the work of its cores only up to this factor. */
#define OVERHEAD_MAX 2.0

static uint32_t count_cores(const struct load_model *m, uint32_t node)
{
    return m->first_core[node + 1] - m->first_core[node];
}

static double capacity_of(const struct load_model *m, uint32_t node)
{
    return m->view->nodes[node].capacity > 0 ? m->view->nodes[node].capacity : 1;
}

static uint32_t find_core(const struct load_model *m, uint32_t group, uint32_t node)
{
    uint32_t count = count_cores(m, node);
    return m->first_core[node] +
           (group < m->view->group_end ? place_core(group, count) : m->groups[group].core % count);
}

uint32_t load_model_leader_core(const struct load_model *m, uint32_t group)
{
    return find_core(m, group, m->groups[group].leader);
}

bool load_model_is_node_bound(const struct load_model *m, uint32_t core)
{
    uint32_t node = m->node_of_core[core];
    return m->node_cpu[node] / capacity_of(m, node) >= m->core_cpu[core];
}

double load_model_pressure(const struct load_model *m, uint32_t core)
{
    uint32_t node = m->node_of_core[core];
    return fmax(m->core_cpu[core], m->node_cpu[node] / capacity_of(m, node));
}

void load_model_add_cpu(struct load_model *m, uint32_t core, double cpu)
{
    uint32_t node = m->node_of_core[core];
    m->core_cpu[core] += cpu;
    m->node_cpu[node] += cpu * m->overhead[node];
}

static void charge_use(struct load_model *m, const struct load_use *use, uint32_t group,
                       double factor)
{
    const struct load_group *g = &m->groups[group];
    double unit = use->requests * m->unit_cpu * factor;
    bool is_remote = m->node_of_core[use->core] != g->leader;
    load_model_add_cpu(m, find_core(m, group, g->leader), is_remote ? 2 * unit : unit);
    m->taken[find_core(m, group, g->leader)] += copysign(use->requests, factor);
    if (is_remote)
        load_model_add_cpu(m, use->core, unit);
    for (uint32_t node = 0;
         use->flags & KV_ACCESS_WRITES && (node = node_set_next(g->holders, node));)
        if (node != g->leader)
            load_model_add_cpu(m, find_core(m, group, node), unit);
}

void load_model_charge(struct load_model *m, const struct load_use *uses, uint32_t group,
                       double factor)
{
    for (const struct load_use *use = uses; use; use = use->next)
        charge_use(m, use, group ? group : use->group, factor);
}

void load_model_save(struct load_model *m, double *saved)
{
    memset(m->taken, 0, m->core_count * sizeof *m->taken);
    memcpy(saved, m->core_cpu, m->core_count * sizeof *saved);
}

void load_model_restore(struct load_model *m, const double *saved)
{
    memset(m->taken, 0, m->core_count * sizeof *m->taken);
    memset(m->core_cpu, 0, m->core_count * sizeof *saved);
    memcpy(m->node_cpu, m->base_cpu, sizeof m->node_cpu);
    for (uint32_t core = 0; core < m->core_count; core++)
        load_model_add_cpu(m, core, saved[core]);
}

/* ---- choosing a group ---- */

/* The fourth power makes the busiest cores count most, while all of them still count. */
static double weigh(double pressure)
{
    return pressure > 0 ? pressure * pressure * pressure * pressure : 0;
}

static double weigh_addition(const struct load_model *m, uint32_t core, double cpu)
{
    uint32_t node = m->node_of_core[core];
    double share = m->node_cpu[node] / capacity_of(m, node);
    return weigh(m->core_cpu[core] + cpu) - weigh(m->core_cpu[core]) +
           weigh(share + cpu * m->overhead[node] / capacity_of(m, node)) - weigh(share);
}

uint32_t load_model_choose_group(const struct load_model *m, const struct load_use *uses,
                                 uint32_t home, double factor, uint32_t group_end)
{
    double sent[NODE_SET_MAX + 1] = {0};
    double requests = 0;
    double writes = 0;
    for (const struct load_use *use = uses; use; use = use->next) {
        sent[m->node_of_core[use->core]] += use->requests;
        requests += use->requests;
        writes += use->flags & KV_ACCESS_WRITES ? use->requests : 0;
    }
    uint32_t best = home;
    double best_weight = INFINITY;
    for (uint32_t group = PLACE_DATA_GROUP_FIRST; group < group_end; group++) {
        const struct load_group *g = &m->groups[group];
        if (!g->is_target && group != home)
            continue;
        /* The leader's node saves two units for each of its own requests. Without any requests,
         * a small amount still finds the idlest cores. */
        double unit = m->unit_cpu * (group == home ? 1 : factor);
        double led = 2 * (requests - sent[g->leader]) * unit + 1e-6;
        double weight = weigh_addition(m, find_core(m, group, g->leader), led);
        for (uint32_t node = 0; (node = node_set_next(g->holders, node));)
            if (node != g->leader)
                weight += weigh_addition(m, find_core(m, group, node), writes * unit);
        if (weight < best_weight || (group == home && weight <= best_weight)) {
            best = group;
            best_weight = weight;
        }
    }
    return best;
}

/* ---- building the model ---- */

/* A node that has not been measured, and node 0 for unknown leaders, have one idle core. */
static void list_cores(struct load_model *m)
{
    const struct move_view *v = m->view;
    for (uint32_t node = 0; node <= NODE_SET_MAX; node++)
        m->first_core[node + 1] =
            m->first_core[node] + (v->nodes[node].core_count ? v->nodes[node].core_count : 1);
    m->core_count = m->first_core[NODE_SET_MAX + 1];
    m->node_of_core = arena_array(m->arena, uint32_t, m->core_count);
    m->taken = arena_array(m->arena, double, m->core_count);
    m->core_cpu = arena_array(m->arena, double, m->core_count);
    for (uint32_t node = 0; node <= NODE_SET_MAX; node++) {
        const struct move_node *n = &v->nodes[node];
        double sum = 0;
        for (uint32_t core = m->first_core[node]; core < m->first_core[node + 1]; core++)
            m->node_of_core[core] = node;
        for (uint32_t core = 0; core < n->core_count; core++)
            sum += n->core_cpu[core];
        m->overhead[node] = sum > 0 ? fmin(fmax(n->cpu / sum, 1), OVERHEAD_MAX) : 1;
        m->base_cpu[node] = n->cpu - m->overhead[node] * sum;
        if (node && node_set_has(v->fit, node))
            m->usable_core_count +=
                (uint32_t)fmin(count_cores(m, node), ceil(capacity_of(m, node)));
    }
}

/* A new group would resemble one that the node leads already. */
static void list_groups(struct load_model *m)
{
    const struct move_view *v = m->view;
    uint32_t led_by_node[NODE_SET_MAX + 1] = {0};
    bool *is_leading = arena_array(m->arena, bool, m->core_count);
    m->groups = arena_array(m->arena, struct load_group, v->group_end + m->core_count);
    for (uint32_t group = PLACE_DATA_GROUP_FIRST; group < v->group_end; group++) {
        const struct move_group *g = &v->groups[group];
        bool is_target = move_view_is_target(v, group);
        m->groups[group] = (struct load_group){g->leader, g->holders, .is_target = is_target};
        is_leading[load_model_leader_core(m, group)] |= !g->is_foreign;
        led_by_node[g->leader] = is_target ? group : led_by_node[g->leader];
    }
    m->new_group_end = v->group_end;
    uint32_t group_count = move_view_count_groups(v, v->group_end);
    if (group_count >= m->usable_core_count ||
        2 * group_count + v->foreign_count > PLACE_DATA_GROUPS_MAX)
        return;
    for (uint32_t core = 0; core < m->core_count; core++) {
        uint32_t node = m->node_of_core[core];
        if (is_leading[core] || !led_by_node[node])
            continue;
        m->groups[m->new_group_end] = m->groups[led_by_node[node]];
        m->groups[m->new_group_end++].core = core - m->first_core[node];
    }
}

static void list_uses(struct load_model *m)
{
    const struct move_view *v = m->view;
    struct intmap tables = {0};
    size_t count = 0;
    for (uint32_t i = 0; i < v->table_count; i++)
        intmap_put(&tables, v->tables[i].id, &v->tables[i]);
    for (uint32_t i = 0; i < v->sample_count; i++)
        count += v->samples[i].access_count;
    m->uses = arena_array(m->arena, struct load_use, count + 1);
    for (uint32_t i = 0; i < v->sample_count; i++) {
        const struct workload_sample *s = &v->samples[i];
        for (const struct kv_access *a = s->accesses; a < s->accesses + s->access_count; a++) {
            const struct move_table *table = intmap_get(&tables, a->table);
            if (s->core >= count_cores(m, s->node) || a->group >= v->group_end)
                continue;
            m->uses[m->use_count++] =
                (struct load_use){.table = table ? (uint32_t)(table - v->tables) : MOVE_NO_TABLE,
                                  .sample = i,
                                  .core = m->first_core[s->node] + s->core,
                                  .group = a->group,
                                  .bucket = a->bucket,
                                  .flags = a->flags,
                                  .requests = s->weight * a->requests};
        }
    }
    intmap_done(&tables);
}

/* Solves cpu = sql x sent + unit x units for `unit` by least squares over the measured cores. */
static double fit_unit(const struct load_model *m, const double *sent, const double *units,
                       const double *cpu)
{
    double sent_sent = 0;
    double sent_units = 0;
    double units_units = 0;
    double sent_cpu = 0;
    double units_cpu = 0;
    for (uint32_t core = 0; core < m->core_count; core++) {
        if (!m->view->nodes[m->node_of_core[core]].core_count)
            continue;
        sent_sent += sent[core] * sent[core];
        sent_units += sent[core] * units[core];
        units_units += units[core] * units[core];
        sent_cpu += sent[core] * cpu[core];
        units_cpu += units[core] * cpu[core];
    }
    if (sent_sent <= 0 || units_units <= 0)
        return 0;
    double storage_only = units_cpu / units_units; /* SQL cannot cost less than nothing. */
    double prior = PRIOR_WEIGHT * sent_sent;
    sent_sent += prior;
    sent_units -= prior * SQL_PER_UNIT;
    units_units += prior * SQL_PER_UNIT * SQL_PER_UNIT;
    double unit = (units_cpu * sent_sent - sent_cpu * sent_units) /
                  (units_units * sent_sent - sent_units * sent_units);
    return fmax(0, fmin(unit, storage_only));
}

struct load_model *load_model_create(const struct move_view *view, struct arena *arena)
{
    struct load_model *m = arena_new(arena, struct load_model);
    m->view = view;
    m->arena = arena;
    list_cores(m);
    list_groups(m);
    list_uses(m);
    double *sent = arena_array(arena, double, m->core_count);
    double *measured = arena_array(arena, double, m->core_count);
    for (uint32_t node = 0; node <= NODE_SET_MAX; node++)
        for (uint32_t core = 0; core < view->nodes[node].core_count; core++)
            measured[m->first_core[node] + core] = view->nodes[node].core_cpu[core];
    m->unit_cpu = 1; /* The cores count units until the fit has been made. */
    for (const struct load_use *use = m->uses; use < m->uses + m->use_count; use++) {
        sent[use->core] += use->requests;
        charge_use(m, use, use->group, 1);
    }
    m->unit_cpu = fit_unit(m, sent, m->core_cpu, measured);
    load_model_restore(m, measured);
    return m;
}
