/* survival.c: finds the smallest failure that would cost a tablespace or the cluster a majority. */
#include "storage/placement/survival.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/arena.h"
#include "base/config/optimization.h"
#include "base/mem.h"
#include "base/runtime/core.h"
#include "storage/placement/membership_plan.h"
#include "storage/placement/replica_survey.h"
#include "storage/placement/vote_plan.h"
#include "storage/tablet/store.h"
#include "storage/tablet/store_regions.h"

struct judge {
    const struct store_identity *id;
    struct node_set alive;
    const struct group_inquiry *inquiries;
    struct vote_plan votes;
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
        lost = node_set_union(lost, j->votes.zones.others[node]);
    if (level >= SURVIVAL_REGION)
        lost = node_set_union(lost, j->votes.regions.others[node]);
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

/* Lowers *out to what the voting nodes survive, both now and after each pending step. */
static void judge_voting_nodes(const struct judge *j, struct survival *out)
{
    judge_members(j, j->votes.voters, 0, out);
    enum survival_level present = out->level;

    judge_members(j, j->votes.path.weakest, 0, out);
    size_t len = strlen(out->limit);
    if (out->level < present)
        (void)snprintf(out->limit + len, sizeof out->limit - len, " while they change");
}

/* Returns the most advanced replica on `nodes`, or NULL if none has reported a log. */
static const struct replica_state *find_best(const struct group_inquiry *inquiry,
                                             struct node_set nodes)
{
    const struct replica_state *best = NULL;
    for (const struct surveyed_replica *r = inquiry->replicas; r; r = r->next) {
        bool has_log = node_set_has(nodes, r->node) && r->state.last_index;
        if (has_log && (!best || replica_is_more_advanced(&r->state, best)))
            best = &r->state;
    }
    return best;
}

/* Returns whether `nodes` are a quorum in the configuration of `replica`, which may be NULL. */
static bool is_quorum(struct node_set nodes, const struct replica_state *replica)
{
    if (!replica)
        return false;

    nodes = node_set_intersect(nodes, replica->members);
    return node_set_is_majority(nodes, replica->voters) &&
           (node_set_is_empty(replica->outgoing_voters) ||
            node_set_is_majority(nodes, replica->outgoing_voters));
}

/* Lowers *out to what a group's present voters survive. `best` is its most advanced replica. */
static void judge_voters(const struct judge *j, uint32_t group, const struct replica_state *best,
                         struct survival *out)
{
    const struct group_inquiry *inquiry = &j->inquiries[group - 1];
    struct node_set able = j->alive;
    for (const struct surveyed_replica *r = inquiry->replicas; r; r = r->next)
        if (r->state.is_quarantined)
            node_set_remove(&able, r->node);

    /* A replica may know of nodes that this node's record does not have yet. */
    struct node_set involved = node_set_intersect(node_set_union(best->members, inquiry->asked),
                                                  store_identity_known(j->id));
    for (enum survival_level level = SURVIVAL_NOTHING; level <= out->level; level++) {
        for (uint32_t node = 0; (node = node_set_next(involved, node));) {
            struct node_set left = node_set_minus(able, find_lost(j, level, node));
            if (is_quorum(left, best) && is_quorum(left, find_best(inquiry, left)))
                continue;
            describe_limit(j->id, &j->id->nodes[node - 1], level, group, out);
            return;
        }
    }
}

static void judge_group(const struct judge *j, uint32_t group, struct survival *out)
{
    struct node_set holders = j->id->roster.holders[group - 1];
    judge_members(j, holders, group, out);

    const struct group_inquiry *inquiry = j->inquiries ? &j->inquiries[group - 1] : NULL;
    if (!inquiry || node_set_is_empty(inquiry->asked))
        return;

    const struct replica_state *best = find_best(inquiry, j->alive);
    if (!best) {
        if (out->level > SURVIVAL_NOTHING) {
            out->level = SURVIVAL_NOTHING;
            (void)snprintf(out->limit, sizeof out->limit,
                           "no node has reported the voters of group %u", group);
        }
        return;
    }
    judge_voters(j, group, best, out);

    /* A leader whose replica moves away votes beside its successor until it has handed over. */
    struct node_set leaving = node_set_minus(node_set_intersect(best->voters, j->alive), holders);
    if (node_set_has(leaving, inquiry->leader))
        judge_members(j, node_set_with(holders, inquiry->leader), group, out);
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
            judge_group(j, group, &t->survival);
    (void)region_is_policy_met(j->id, j->alive, slot, t->unmet, sizeof t->unmet);
    if (t->survival.level < out->all_data.level)
        out->all_data = t->survival;
}

void survival_compute(const struct store_identity *id, struct node_set alive,
                      const struct group_inquiry *inquiries, struct cluster_survival *out)
{
    struct judge *j = mem_alloc(sizeof *j);
    j->id = id;
    j->alive = alive;
    j->inquiries = inquiries;
    vote_plan_init(&j->votes, id, alive);
    out->cluster = (struct survival){.level = find_highest_level(id)};
    judge_group(j, PLACE_SYSTEM_GROUP, &out->cluster);
    judge_voting_nodes(j, &out->cluster);
    out->all_data = out->cluster;
    out->tablespace_count = 0;
    for (uint32_t slot = 0; slot <= id->roster.tablespaces.last_slot; slot++)
        if (id->roster.tablespaces.slots[slot].tablespace != TABLESPACE_DROPPED)
            judge_slot(j, slot, out);

    const struct tablespace_record *record = &id->roster.tablespaces;
    out->dropped = out->cluster;
    for (uint32_t group = PLACE_DATA_GROUP_FIRST; group <= 1 + id->n_data_groups; group++)
        if (record->slots[record->slot_of[group]].tablespace == TABLESPACE_DROPPED)
            judge_group(j, group, &out->dropped);
    free(j);
}

/* What core 0 knows about the nodes. */
struct node_view {
    struct store *store;
    struct store_identity id;
    struct node_set alive;
    struct node_set in_place; /* Their heartbeats say that their groups are as `id` assigns them. */
};

static void observe_nodes(struct task *task, void *arg)
{
    struct node_view *view = arg;
    store_copy_identity(task, view->store, &view->id);
    for (uint32_t node = 0; (node = node_set_next(store_identity_known(&view->id), node));) {
        struct store_report report = store_report_of(view->store, node);
        if (store_node_alive(view->store, node))
            node_set_add(&view->alive, node);
        if (report.in_place && report.roster_version == view->id.roster.version)
            node_set_add(&view->in_place, node);
    }
    membership_init_record(&view->id);
}

static struct node_view *create_view(struct task *task, struct store *store)
{
    struct node_view *view = mem_alloc(sizeof *view);
    view->store = store;
    view->alive = view->in_place = NODE_SET_EMPTY;
    core_call(task, task_core(task)->runtime->cores[0], TASK_TXN, observe_nodes, view);
    return view;
}

/* Asks the live holders of each group, unless all of them are in place. */
static const struct group_inquiry *inquire(struct task *task, const struct node_view *view,
                                           struct rpc *rpc, struct arena *arena)
{
    uint32_t count = 1 + view->id.n_data_groups;
    struct group_inquiry *inquiries = arena_array(arena, struct group_inquiry, count);
    for (uint32_t i = 0; i < count; i++) {
        struct node_set live = node_set_intersect(view->id.roster.holders[i], view->alive);
        bool is_settled = node_set_is_subset(live, view->in_place);
        inquiries[i] = (struct group_inquiry){.asked = is_settled ? NODE_SET_EMPTY : live};
    }

    replica_survey_inquire(task, view->store, rpc, arena, inquiries, count);
    return inquiries;
}

struct cluster_survival *survival_of_store(struct task *task, struct store *store, struct rpc *rpc,
                                           struct arena *arena)
{
    struct node_view *view = create_view(task, store);
    struct cluster_survival *out = arena_new(arena, struct cluster_survival);
    survival_compute(&view->id, view->alive, rpc ? inquire(task, view, rpc, arena) : NULL, out);
    free(view);
    return out;
}

bool survival_is_zone_at_risk(struct task *task, struct store *store)
{
    struct node_view *view = create_view(task, store);
    struct vote_plan *plan = mem_alloc(sizeof *plan);
    vote_plan_init(plan, &view->id, view->alive);
    bool is_pending = !node_set_equal(plan->path.weakest, plan->voters);
    bool is_at_risk = is_pending && plan->path.level < SURVIVAL_ZONE;

    free(plan);
    free(view);
    return is_at_risk;
}
