/* recovery_plan.c: decides which groups are recovered, and from which replicas. */
#include "storage/placement/recovery_plan.h"

#include <stdio.h>
#include <stdlib.h>

#include "base/hash.h"
#include "base/json_writer.h"
#include "base/mem.h"
#include "raft/raft.h"

enum action { HAS_QUORUM, USE_REPLICA, CREATE_EMPTY, NO_REPLICA, IN_PROGRESS, ACTIONS };

bool replica_is_more_advanced(const struct replica_state *a, const struct replica_state *b)
{
    if (a->last_term != b->last_term)
        return a->last_term > b->last_term;
    if (a->last_index != b->last_index)
        return a->last_index > b->last_index;
    return b->is_quarantined && !a->is_quarantined;
}

void replica_survey_add(struct replica_survey *survey, uint32_t group, uint32_t node,
                        const struct replica_state *state)
{
    struct group_survey *g = &survey->groups[group];
    if (state->is_quarantined)
        node_set_add(&g->emptied, node);
    if (!state->last_index)
        return;
    /* Ties go to the lowest node, so that the plan does not depend on the order of the answers. */
    if (!g->best_node || replica_is_more_advanced(state, &g->best) ||
        (!replica_is_more_advanced(&g->best, state) && node < g->best_node)) {
        g->best_node = node;
        g->best = *state;
    }
}

struct planner {
    struct store_identity *id;
    const struct cluster_observation *sight;
    const struct replica_survey *survey;
    bool may_create_empty;
    struct store_group_config *initial; /* The first voters of each group. */
    uint64_t plan_id;
    uint32_t counts[ACTIONS];
    struct buf groups;
};

static bool has_quorum(const struct planner *p, uint32_t group)
{
    const struct group_survey *g = &p->survey->groups[group];
    struct node_set able = node_set_minus(p->survey->answered, g->emptied);
    if (g->best.last_term >> RAFT_EPOCH_SHIFT < p->id->roster.recovery.epochs[group])
        return false;
    if (!g->best_node) {
        for (uint32_t node = 0; (node = node_set_next(able, node));)
            if (group < p->id->nodes[node - 1].first_group)
                node_set_remove(&able, node);
        return node_set_is_majority(able, place_nodes_of(&p->initial[group - 1]));
    }
    able = node_set_intersect(able, g->best.members);
    return node_set_is_majority(able, g->best.voters) &&
           (node_set_is_empty(g->best.outgoing_voters) ||
            node_set_is_majority(able, g->best.outgoing_voters));
}

/* Returns a node for a group that is created empty, or 0 if none in its regions has room. */
static uint32_t choose_empty_holder(const struct planner *p, uint32_t group)
{
    struct node_set nodes = node_set_intersect(p->survey->answered, store_identity_serving(p->id));
    uint32_t node = 0;
    nodes = node_set_minus(nodes, node_set_union(p->id->roster.leaving, p->sight->full));
    nodes = node_set_minus(nodes, region_find_banned(p->id, group));
    for (uint32_t i = 0; !node_set_is_empty(nodes) && i <= group % node_set_count(nodes); i++)
        node = node_set_next(nodes, node);
    return node;
}

static enum action choose_action(const struct planner *p, uint32_t group, uint32_t *node)
{
    *node = node_set_next(p->id->roster.holders[group - 1], 0);
    if (p->id->roster.recovery.phases[group] != RECOVERY_NONE &&
        node_set_has(p->survey->answered, *node))
        return IN_PROGRESS;
    if (has_quorum(p, group))
        return HAS_QUORUM;
    *node = p->survey->groups[group].best_node;
    if (*node)
        return USE_REPLICA;
    *node = p->may_create_empty ? choose_empty_holder(p, group) : 0;
    return *node ? CREATE_EMPTY : NO_REPLICA;
}

static void describe_group(struct planner *p, uint32_t group, enum action action, uint32_t node)
{
    static const char *const names[ACTIONS] = {[USE_REPLICA] = "use_replica",
                                               [CREATE_EMPTY] = "create_empty",
                                               [NO_REPLICA] = "no_replica",
                                               [IN_PROGRESS] = "in_progress"};
    const struct replica_state *best = &p->survey->groups[group].best;
    struct node_set members = action == USE_REPLICA
                                  ? node_set_union(best->voters, best->outgoing_voters)
                                  : p->id->roster.holders[group - 1];
    struct node_set down = node_set_minus(members, p->survey->answered);
    struct buf json = {0};
    json_printf(&json, "\"action\":\"%s\",\"node\":%u,\"down\":[", names[action], node);
    for (uint32_t other = 0, i = 0; (other = node_set_next(down, other)); i++)
        buf_printf(&json, "%s%u", i ? "," : "", other);
    buf_put_u8(&json, ']');
    if (action == USE_REPLICA)
        json_printf(&json, ",\"last_index\":%llu,\"corrupt_log\":%s",
                    (unsigned long long)best->last_index, best->is_quarantined ? "true" : "false");
    if (action == USE_REPLICA && best->contact_age_ms != UINT64_MAX)
        json_printf(&json, ",\"last_contact_ms\":%llu", (unsigned long long)best->contact_age_ms);
    if (action == NO_REPLICA && !choose_empty_holder(p, group)) {
        bool has_live_node =
            !node_set_is_subset(p->survey->answered, region_find_banned(p->id, group));
        json_put_member(&json, "obstacle", has_live_node ? "room" : "regions");
    }
    buf_put_le32(&p->groups, group);
    buf_put_sized(&p->groups, json.data, json.len);
    buf_done(&json);
}

static int plan_group(struct planner *p, uint32_t group, struct err *err)
{
    struct recovery_record *record = &p->id->roster.recovery;
    const struct group_survey *g = &p->survey->groups[group];
    uint32_t node;
    enum action action = choose_action(p, group, &node);
    p->counts[action]++;
    if (action != HAS_QUORUM)
        describe_group(p, group, action, node);
    if (action != USE_REPLICA && action != CREATE_EMPTY)
        return 0;
    if (record->epochs[group] == RECOVERY_EPOCH_MAX)
        return err_set(err, ERR_PROGRAM_LIMIT_EXCEEDED, "group %u has been recovered too often",
                       group);
    uint64_t facts[] = {group, record->epochs[group], g->best_node, g->best.last_term,
                        g->best.last_index};
    p->plan_id = hash_bytes(facts, sizeof facts, p->plan_id) | 1;
    record->epochs[group]++;
    record->phases[group] = RECOVERY_FENCING;
    record->unaware = store_identity_known(p->id);
    p->id->roster.holders[group - 1] = node_set_of(node);
    p->id->roster.tablespaces.readers[group] = NODE_SET_EMPTY;
    return 0;
}

static int check_request(const struct store_identity *id, uint32_t group, struct err *err)
{
    if (group > 1 + id->n_data_groups)
        return err_set(err, ERR_UNDEFINED_OBJECT, "group %d does not exist", (int32_t)group);
    return 0;
}

static int check_plan(const struct planner *p, const struct admin_command *order, struct err *err)
{
    uint32_t group = order->node.id;
    if (group == PLACE_SYSTEM_GROUP || (group && p->counts[HAS_QUORUM])) {
        err_set(err, ERR_OBJECT_NOT_IN_PREREQUISITE_STATE,
                "group %u needs no recovery: a majority of its replicas is up", group);
        return err_hint(err, "To rebuild the replicas of a dead node, run: cairnctl node replace");
    }
    bool changes = p->counts[USE_REPLICA] || p->counts[CREATE_EMPTY];
    /* A repeated command finds the recovery that it has started. */
    if (order->dry_run || (changes ? order->node.nonce == p->plan_id : p->counts[IN_PROGRESS] > 0))
        return 0;
    err_set(err, ERR_OBJECT_NOT_IN_PREREQUISITE_STATE,
            "the confirmed ID is not that of the current recovery plan");
    return err_hint(err, "Run the command without --confirm to see the current plan.");
}

static void summarize(const struct planner *p, bool is_dry_run, struct admin_result *out)
{
    uint32_t planned = p->counts[USE_REPLICA] + p->counts[CREATE_EMPTY];
    uint32_t running = p->counts[IN_PROGRESS] + (is_dry_run ? 0 : planned);
    *out = (struct admin_result){.changed = planned > 0, .done = !running};
    if (!planned && !running && !p->counts[NO_REPLICA])
        (void)snprintf(out->text, sizeof out->text, "every group has a quorum");
    else
        (void)snprintf(out->text, sizeof out->text,
                       "lost groups: %u being recovered, %u waiting for confirmation, %u without a "
                       "replica",
                       running, is_dry_run ? planned : 0, p->counts[NO_REPLICA]);
}

int recovery_plan_apply(struct store_identity *id, const struct cluster_observation *sight,
                        const struct replica_survey *survey, const struct admin_command *order,
                        struct admin_result *out, struct buf *report, struct err *err)
{
    if (check_request(id, order->node.id, err))
        return err->code;
    struct planner p = {.id = id,
                        .sight = sight,
                        .survey = survey,
                        .may_create_empty = order->verb == ADMIN_RECOVER_EMPTY,
                        .initial = mem_zalloc(1 + id->n_data_groups, sizeof *p.initial),
                        .plan_id = hash_bytes(id->cluster_id, sizeof id->cluster_id, 0)};
    int rc = 0;
    store_identity_groups(id, p.initial);
    membership_init_record(id);
    for (uint32_t group = PLACE_DATA_GROUP_FIRST; !rc && group <= 1 + id->n_data_groups; group++)
        if (!order->node.id || group == order->node.id)
            rc = plan_group(&p, group, err);
    if (!rc)
        rc = check_plan(&p, order, err);
    if (!rc) {
        summarize(&p, order->dry_run, out);
        id->roster.version += out->changed;
        buf_put_le64(report, out->changed ? p.plan_id : 0);
        buf_put(report, p.groups.data, p.groups.len);
    }
    buf_done(&p.groups);
    free(p.initial);
    return rc;
}

bool recovery_plan_next_step(struct store_identity *id, const struct cluster_observation *sight,
                             struct admin_result *out)
{
    struct recovery_record *record = &id->roster.recovery;
    struct node_set informed = node_set_union(sight->current, id->roster.gone);
    if (node_set_overlaps(record->unaware, informed)) {
        record->unaware = node_set_minus(record->unaware, informed);
        (void)snprintf(out->text, sizeof out->text, "%u nodes have not learned of the recovery yet",
                       node_set_count(record->unaware));
        return true;
    }
    uint32_t started = 0;
    for (uint32_t group = PLACE_DATA_GROUP_FIRST; group <= 1 + id->n_data_groups; group++) {
        if (record->phases[group] != RECOVERY_FENCING || !sight->has_propagated)
            continue;
        record->phases[group] = RECOVERY_STARTING;
        started++;
    }
    if (started)
        (void)snprintf(out->text, sizeof out->text, "restarting %u lost groups", started);
    return started > 0;
}
