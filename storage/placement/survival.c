/* survival.c: finds the smallest failure that would cost a tablespace or the cluster a majority. */
#include "storage/placement/survival.h"

#include <stdio.h>
#include <stdlib.h>

#include "base/arena.h"
#include "base/mem.h"
#include "storage/placement/membership_plan.h"
#include "storage/tablet/store.h"
#include "storage/tablet/store_regions.h"

struct judge {
    const struct store_identity *id;
    struct node_set alive;
    struct zone_map zones, regions;
};

const char *survival_level_name(enum survival_level level)
{
    static const char *const names[] = {"unavailable", "nothing", "node", "zone", "region"};
    return names[level];
}

/* Returns the nodes that fail together with `node` in a failure of the given level. */
static struct node_set find_lost(const struct judge *j, enum survival_level level, uint32_t node)
{
    struct node_set lost = level >= SURVIVAL_NODE ? node_set_of(node) : NODE_SET_EMPTY;
    if (level >= SURVIVAL_ZONE)
        lost = node_set_union(lost, j->zones.others[node]);
    if (level >= SURVIVAL_REGION)
        lost = node_set_union(lost, j->regions.others[node]);
    return lost;
}

static void describe_limit(const struct store_identity *id, const struct store_node *node,
                           enum survival_level level, uint32_t group, struct survival *out)
{
    char victim[sizeof "the voting nodes"] = "the voting nodes";
    if (group)
        (void)snprintf(victim, sizeof victim, "group %u", group);
    out->level = level - 1;
    if (level == SURVIVAL_NOTHING)
        (void)snprintf(out->limit, sizeof out->limit, "no majority of %s is up", victim);
    else if (level == SURVIVAL_NODE)
        (void)snprintf(out->limit, sizeof out->limit, "the loss of node %u would stop %s", node->id,
                       victim);
    else if (level == SURVIVAL_ZONE)
        (void)snprintf(out->limit, sizeof out->limit, "the loss of zone %s%s%s would stop %s",
                       node->zone, *node->region ? " in region " : "", node->region, victim);
    else
        (void)snprintf(out->limit, sizeof out->limit, "the loss of region %s would stop %s",
                       region_of(id, node->id), victim);
}

/* Lowers *out to what a majority of `members` survives. Group 0 stands for the voting nodes. */
static void judge_members(const struct judge *j, struct node_set members, uint32_t group,
                          struct survival *out)
{
    for (enum survival_level level = SURVIVAL_NOTHING; level <= out->level; level++) {
        for (uint32_t node = 0; (node = node_set_next(members, node));) {
            if (node_set_is_majority(node_set_minus(j->alive, find_lost(j, level, node)), members))
                continue;
            describe_limit(j->id, &j->id->nodes[node - 1], level, group, out);
            return;
        }
    }
}

static enum survival_level find_highest_level(const struct store_identity *id)
{
    if (!node_set_is_empty(region_find_labeled(id)))
        return SURVIVAL_REGION;
    for (uint32_t node = 0; (node = node_set_next(store_identity_known(id), node));)
        if (*id->nodes[node - 1].zone)
            return SURVIVAL_ZONE;
    return SURVIVAL_NODE;
}

static void judge_slot(const struct judge *j, uint32_t slot, struct cluster_survival *out)
{
    const struct tablespace_record *record = &j->id->roster.tablespaces;
    struct tablespace_survival *t = &out->tablespaces[out->tablespace_count++];
    *t = (struct tablespace_survival){.tablespace = record->slots[slot].tablespace,
                                      .policy = record->slots[slot].policy,
                                      .group_count = tablespace_record_count_groups(j->id, slot),
                                      .survival = out->cluster};
    for (uint32_t group = PLACE_DATA_GROUP_FIRST; group <= 1 + j->id->n_data_groups; group++)
        if (record->slot_of[group] == slot)
            judge_members(j, j->id->roster.holders[group - 1], group, &t->survival);
    (void)region_is_policy_met(j->id, j->alive, slot, t->unmet, sizeof t->unmet);
    if (t->survival.level < out->all_data.level)
        out->all_data = t->survival;
}

void survival_compute(const struct store_identity *id, struct node_set alive,
                      struct cluster_survival *out)
{
    struct judge *j = mem_alloc(sizeof *j);
    j->id = id;
    j->alive = alive;
    zone_map_init(&j->zones, id);
    region_map_init(&j->regions, id);
    out->cluster = (struct survival){.level = find_highest_level(id)};
    judge_members(j, id->roster.holders[0], PLACE_SYSTEM_GROUP, &out->cluster);
    judge_members(j, store_identity_counted(id), 0, &out->cluster);
    out->all_data = out->cluster;
    out->tablespace_count = 0;
    for (uint32_t slot = 0; slot <= id->roster.tablespaces.last_slot; slot++)
        if (id->roster.tablespaces.slots[slot].tablespace != TABLESPACE_DROPPED)
            judge_slot(j, slot, out);
    free(j);
}

struct cluster_survival *survival_of_store(struct task *task, struct store *store,
                                           struct arena *arena)
{
    struct cluster_survival *out = arena_new(arena, struct cluster_survival);
    struct store_identity *id = mem_alloc(sizeof *id);
    struct node_set alive = NODE_SET_EMPTY;
    store_copy_identity(task, store, id);
    membership_init_record(id);
    for (uint32_t node = 0; (node = node_set_next(store_nodes(store), node));)
        if (store_node_alive(store, node))
            node_set_add(&alive, node);
    survival_compute(id, alive, out);
    free(id);
    return out;
}
