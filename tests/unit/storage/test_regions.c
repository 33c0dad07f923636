/* Runs the membership planner and the balancer together on random clusters with regions, under
 * random policies, commands and failures. No step may put a replica outside its regions, and once
 * nothing is left to do, every tablespace must survive what its policy promises. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "base/prng.h"
#include "storage/placement/admin_msg.h"
#include "storage/placement/replica_survey.h"
#include "storage/placement/survival.h"

enum { FIRST_OID = 100, TABLESPACES = 3, REFUSED = ERR_OBJECT_NOT_IN_PREREQUISITE_STATE };

static struct store_identity id;
static struct cluster_observation sight;
static struct balance_view view;
static struct admin_result outcome;
static struct cluster_survival survival;
static struct node_set dead;
static struct region_list preferred;
static struct err err;

static void observe(void)
{
    struct node_set alive = node_set_minus(store_identity_known(&id), dead);
    sight = (struct cluster_observation){.alive = alive,
                                         .in_place = alive,
                                         .current = alive,
                                         .dead = node_set_minus(dead, id.roster.gone),
                                         .has_propagated = true,
                                         .preferred_regions = preferred};
    for (uint32_t node = 1; node <= id.n_nodes; node++)
        sight.epochs[node] = 1;
}

/* Applies a command that has been through its wire format. */
static int send_command(struct admin_command order)
{
    static struct store_identity next;
    struct buf bytes = {0};
    order.has_sequence = true;
    admin_command_put(&bytes, &order);
    assert_int_equal(admin_command_take(bytes.data, bytes.len, &order, &err), 0);
    buf_done(&bytes);
    observe();
    next = id;
    int rc = membership_apply_command(&next, &sight, &order, &outcome, &err);
    if (!rc)
        id = next;
    return rc;
}

static int command(uint8_t verb, uint32_t node, uint32_t tablespace)
{
    return send_command((struct admin_command){verb, .node = {.id = node, .nonce = tablespace}});
}

static int set_policy(uint32_t tablespace, const char *regions, const char *leaders,
                      const char *survive, const char *read_regions)
{
    struct admin_command order = {ADMIN_SET_TABLESPACE, .node.nonce = tablespace};
    int rc = place_policy_parse(regions, leaders, survive, read_regions, &order.policy, &err);
    return rc ? rc : send_command(order);
}

/* The region '-' stands for none. */
static void label(uint32_t node, char region, char zone)
{
    struct admin_command order = {region == '-' ? ADMIN_SET_ZONE : ADMIN_SET_REGION,
                                  .node = {.id = node, .region = {region}, .zone = {zone}}};
    assert_int_equal(send_command(order), 0);
}

/* Forms a cluster. Each node is described by the letter of its region and the digit of its zone. */
static void form(const char *layout)
{
    memset(&id, 0, sizeof id);
    memset(&view, 0, sizeof view);
    id.node_id = 1;
    id.n_nodes = (uint32_t)strlen(layout) / 2;
    id.n_data_groups = PLACE_DATA_GROUPS_DEFAULT;
    id.level = RPC_LEVEL;
    dead = NODE_SET_EMPTY;
    preferred.count = 0;
    for (uint32_t i = 0; i < id.n_nodes; i++)
        id.nodes[i].id = i + 1;
    for (uint32_t node = 1; node <= id.n_nodes; node++, layout += 2)
        label(node, layout[0], layout[1]);
}

static void fill_view(void)
{
    view.nodes =
        node_set_minus(node_set_minus(store_identity_serving(&id), dead), id.roster.leaving);
    view.is_calm = node_set_is_subset(store_identity_holding(&id), view.nodes);
    view.n_groups = 1 + id.n_data_groups;
    uint32_t own_groups = tablespace_record_count_groups(&id, 0);
    view.other_groups = id.n_data_groups - own_groups;
    view.groups_goal =
        balance_doubled(own_groups, node_set_count(view.nodes), PLACE_DATA_GROUPS_MAX);
    zone_map_init(&view.zones, &id);
    region_rules_init(&view.regions, &id, &preferred);
    for (uint32_t i = 0; i < view.n_groups; i++) {
        struct balance_group *g = &view.groups[i];
        g->holders = id.roster.holders[i];
        g->slot = id.roster.tablespaces.slot_of[i + 1];
        if (!node_set_has(node_set_minus(g->holders, dead), g->leader))
            g->leader = node_set_next(node_set_minus(g->holders, dead), 0);
    }
}

/* Takes one step, and returns whether there was one. */
static bool take_step(void)
{
    struct balance_step step;
    observe();
    membership_next_step(&id, &sight, &outcome);
    if (outcome.changed)
        return true;
    fill_view();
    balance_next(&view, &step);
    if (step.kind == BALANCE_ADD || step.kind == BALANCE_COPY)
        membership_rebalance(&id, &step, &outcome);
    if (step.kind && step.kind != BALANCE_COPY)
        balance_apply(&view, &step);
    return step.kind != BALANCE_NONE;
}

static void expect_round_trip(void)
{
    static struct store_identity decoded;
    struct buf bytes = {0};
    store_identity_encode(&id, &bytes);
    assert_int_equal(store_identity_decode(bytes.data, bytes.len, &decoded, &err), 0);
    buf_done(&bytes);
    const struct tablespace_record *a = &id.roster.tablespaces;
    const struct tablespace_record *b = &decoded.roster.tablespaces;
    assert_memory_equal(a->slot_of, b->slot_of, sizeof a->slot_of);
    assert_memory_equal(a->readers, b->readers, sizeof a->readers);
    for (uint32_t slot = 0; slot <= a->last_slot; slot++) {
        assert_int_equal(a->slots[slot].tablespace, b->slots[slot].tablespace);
        assert_true(place_policy_equal(&a->slots[slot].policy, &b->slots[slot].policy));
    }
    for (uint32_t i = 0; i < id.n_nodes; i++)
        assert_string_equal(decoded.nodes[i].region, id.nodes[i].region);
}

static void settle(void)
{
    static struct node_set before[1 + PLACE_DATA_GROUPS_MAX];
    for (int n = 0;; n++) {
        uint32_t group_count = 1 + id.n_data_groups;
        struct node_set voters = store_identity_counted(&id);
        assert_true(n < 1000);
        memcpy(before, id.roster.holders, (group_count + 1) * sizeof *before);
        if (!take_step())
            break;
        assert_true(node_set_count(node_set_toggle(voters, store_identity_counted(&id))) <= 1);
        for (uint32_t i = 0; i <= id.n_data_groups; i++) {
            struct node_set gained =
                node_set_minus(id.roster.holders[i], i < group_count ? before[i] : NODE_SET_EMPTY);
            assert_false(node_set_overlaps(gained, region_find_banned(&id, i + 1)));
            assert_false(node_set_overlaps(gained, dead));
        }
    }
    expect_round_trip();
    survival_compute(&id, sight.alive, NULL, &survival);
}

static uint32_t count_in_region(struct node_set nodes, const char *region)
{
    return node_set_count(node_set_intersect(nodes, region_members(&id, region)));
}

/* Checks a group against its policy without the code under test. */
static void expect_group_placed(uint32_t group, const struct place_policy *p)
{
    struct node_set holders = id.roster.holders[group - 1];
    struct node_set readers = id.roster.tablespaces.readers[group];
    uint32_t factor = store_identity_replication_factor(&id);
    uint32_t inside = 0;
    uint32_t reader_count = 0;
    assert_int_equal(node_set_count(holders), factor);
    for (uint32_t i = 0; i < p->regions.count; i++) {
        uint32_t count = count_in_region(holders, p->regions.names[i]);
        inside += count;
        assert_true(p->survive == SURVIVE_ZONE ? count == (i ? 0 : factor) : 2 * count < factor);
    }
    assert_int_equal(inside, factor);
    for (uint32_t node = 0; (node = node_set_next(holders, node));) {
        struct node_set zone =
            node_set_intersect(holders, zone_members(&id, id.nodes[node - 1].zone));
        assert_true(2 * count_in_region(zone, id.nodes[node - 1].region) < factor);
    }
    for (uint32_t i = 0; i < p->read_regions.count; i++) {
        uint32_t count = count_in_region(readers, p->read_regions.names[i]);
        assert_int_equal(count, !count_in_region(holders, p->read_regions.names[i]));
        reader_count += count;
    }
    assert_int_equal(node_set_count(readers), reader_count);
    assert_string_equal(id.nodes[view.groups[group - 1].leader - 1].region,
                        p->leaders.count ? p->leaders.names[0] : p->regions.names[0]);
}

static void expect_policies_met(void)
{
    const struct tablespace_record *record = &id.roster.tablespaces;
    for (uint32_t group = PLACE_DATA_GROUP_FIRST; group <= 1 + id.n_data_groups; group++) {
        const struct place_policy *policy = &record->slots[record->slot_of[group]].policy;
        if (policy->survive)
            expect_group_placed(group, policy);
        else
            assert_true(node_set_is_empty(record->readers[group]));
    }
    if (zone_can_spread(&view.regions.regions, view.nodes, store_identity_replication_factor(&id)))
        assert_int_equal(survival.tablespaces[0].survival.level, SURVIVAL_REGION);
    for (uint32_t i = 1; i < survival.tablespace_count; i++) {
        const struct tablespace_survival *t = &survival.tablespaces[i];
        assert_string_equal(t->unmet, "");
        assert_int_equal(t->group_count, TABLESPACE_GROUPS_MIN);
        assert_int_equal(t->survival.level,
                         t->policy.survive == SURVIVE_ZONE ? SURVIVAL_ZONE : SURVIVAL_REGION);
        assert_int_equal(command(ADMIN_SHOW_TABLESPACE, 0, t->tablespace), 0);
        assert_true(outcome.done);
    }
}

/* Writes `count` consecutive regions, starting with a random one. */
static const char *draw_list(struct prng *prng, uint64_t region_count, uint64_t count, char *out)
{
    uint64_t first = prng_below(prng, region_count);
    memset(out, 0, 2 * REGION_LIST_MAX + 1);
    for (uint64_t i = 0; i < count && i < region_count; i++) {
        out[2 * i] = (char)('a' + (first + i) % region_count);
        out[2 * i + 1] = i + 1 < count && i + 1 < region_count ? ',' : 0;
    }
    return out;
}

/* Returns whether the policy was accepted. */
static bool draw_policy(struct prng *prng, uint64_t region_count, uint32_t tablespace)
{
    char lists[3][2 * REGION_LIST_MAX + 1];
    bool is_wide = prng_below(prng, 2);
    return !set_policy(
        tablespace,
        draw_list(prng, region_count, (is_wide ? 3 : 1) + prng_below(prng, 2), lists[0]),
        draw_list(prng, region_count, is_wide ? prng_below(prng, 3) : 0, lists[1]),
        is_wide ? "region" : "zone", draw_list(prng, region_count, prng_below(prng, 3), lists[2]));
}

static void lose_region(const char *region)
{
    dead = survival.cluster.level == SURVIVAL_REGION ? region_members(&id, region) : NODE_SET_EMPTY;
    settle();
    for (uint32_t i = 0; i < survival.tablespace_count; i++) {
        const struct tablespace_survival *t = &survival.tablespaces[i];
        bool is_lost = !node_set_is_empty(dead) && t->policy.survive == SURVIVE_ZONE &&
                       region_list_find(&t->policy.regions, region) == 0;
        assert_int_equal(t->survival.level == SURVIVAL_UNAVAILABLE, is_lost);
    }
    dead = NODE_SET_EMPTY;
}

static void test_drawn_histories(void **state)
{
    uint32_t accepted = 0;
    for (uint64_t seed = 1; seed <= 60; seed++) {
        struct prng prng;
        char layout[2 * 18 + 1] = "";
        char list[2 * REGION_LIST_MAX + 1];
        prng_init(&prng, seed);
        uint64_t region_count = 1 + prng_below(&prng, 4);
        uint64_t node_count = 5 + prng_below(&prng, 14);
        for (uint64_t i = 0; i < node_count; i++) {
            layout[2 * i] = (char)('a' + prng_below(&prng, region_count));
            layout[2 * i + 1] = (char)('1' + prng_below(&prng, 4));
        }
        form(layout);
        for (int turn = 0; turn < 12; turn++) {
            uint32_t tablespace = FIRST_OID + (uint32_t)prng_below(&prng, TABLESPACES);
            uint64_t action = turn ? prng_below(&prng, 10) : 0;
            if (action < 5)
                accepted += draw_policy(&prng, region_count, tablespace);
            else if (action == 5)
                assert_int_equal(command(ADMIN_DROP_TABLESPACE, 0, tablespace), 0);
            else if (action == 6)
                (void)command(ADMIN_SET_REPLICATION, prng_below(&prng, 2) ? 3 : 5, 0);
            else if (action == 7)
                (void)command(ADMIN_DECOMMISSION, 1 + (uint32_t)prng_below(&prng, node_count), 0);
            else if (action == 8)
                lose_region(draw_list(&prng, region_count, 1, list));
            else
                assert_int_equal(region_list_parse(draw_list(&prng, region_count, 2, list), "",
                                                   &preferred, &err),
                                 0);
            settle();
            assert_true(node_set_is_empty(id.roster.leaving));
            assert_true(id.roster.tablespaces.last_slot <= TABLESPACES);
            expect_policies_met();
        }
    }
    assert_true(accepted > 100);
}

/* Checks, for every set of replicas on ten nodes, that a set that is not the cheapest has a cheaper
 * neighbor. Moving one replica at a time therefore never gets stuck. */
static void expect_no_local_minimum(const struct replica_goal *goal)
{
    struct node_set all = node_set_upto(id.n_nodes);
    uint32_t lowest = region_lowest_cost(goal, all);
    for (uint64_t mask = 0; mask < 1U << id.n_nodes; mask++) {
        struct node_set set = node_set_from_mask(mask);
        if (node_set_count(set) != goal->replicas)
            continue;
        uint32_t cost = region_cost(goal, set);
        bool is_stuck = cost > lowest;
        assert_true(cost >= lowest);
        for (uint32_t from = 0; (from = node_set_next(set, from));)
            for (uint32_t to = 0; (to = node_set_next(node_set_minus(all, set), to));)
                is_stuck &=
                    region_cost(goal, node_set_with(node_set_without(set, from), to)) >= cost;
        assert_false(is_stuck);
    }
}

static void test_every_set_of_replicas(void **state)
{
    form("a1a1a2a3b1b2b2c1c1d1");
    assert_int_equal(set_policy(FIRST_OID, "a,c", NULL, "zone", NULL), 0);
    assert_int_equal(set_policy(FIRST_OID + 1, "a,b,c", "c", "region", NULL), 0);
    assert_int_equal(region_list_parse("d, b", "", &preferred, &err), 0);
    fill_view();
    for (uint32_t slot = 0; slot < 3; slot++)
        for (uint32_t replicas = 3; replicas <= 5; replicas += 2)
            expect_no_local_minimum(
                &(struct replica_goal){&view.regions, &view.zones, slot, replicas});
}

static void expect_error(int rc, int code, const char *text)
{
    assert_int_equal(rc, code);
    assert_non_null(strstr(err.message, text));
}

static void test_refusals(void **state)
{
    const int invalid = ERR_INVALID_PARAMETER_VALUE;
    form("a1a2a3b1b1b2c1");
    expect_error(set_policy(FIRST_OID, "a,,b", NULL, NULL, NULL), invalid, "invalid region name");
    expect_error(set_policy(FIRST_OID, "a, a", NULL, NULL, NULL), invalid, "appears twice");
    expect_error(set_policy(FIRST_OID, "a,b,c,d,e,f", NULL, NULL, NULL), invalid, "at most 5");
    expect_error(set_policy(FIRST_OID, NULL, NULL, "zone", NULL), invalid, "needs \"regions\"");
    expect_error(set_policy(FIRST_OID, "a", NULL, "rack", NULL), invalid, "\"survive\"");
    expect_error(set_policy(FIRST_OID, "a", "b", NULL, NULL), invalid, "but not in \"regions\"");
    expect_error(set_policy(FIRST_OID, "a,b", "b", NULL, NULL), invalid, "cannot lead");
    expect_error(set_policy(FIRST_OID, "a,b", NULL, "region", NULL), invalid, "at least 3 regions");
    expect_error(set_policy(FIRST_OID, "a", NULL, NULL, "x"), REFUSED, "no node is in region x");
    expect_error(set_policy(FIRST_OID, "b", NULL, NULL, NULL), REFUSED, "too few zones");
    expect_error(set_policy(FIRST_OID, "c", NULL, NULL, NULL), REFUSED, "which has 1");
    expect_error(set_policy(0, "a", NULL, NULL, NULL), REFUSED, "default tablespace");
    assert_int_equal(set_policy(FIRST_OID, "a", NULL, NULL, NULL), 0);
    settle();
    expect_error(command(ADMIN_DECOMMISSION, 1, 0), REFUSED, "needs 3 nodes in region a");
    expect_error(command(ADMIN_SET_REPLICATION, 5, 0), REFUSED, "needs 5 nodes in region a");
    for (uint32_t i = 1; i < TABLESPACES_MAX; i++)
        assert_int_equal(set_policy(FIRST_OID + i, NULL, NULL, NULL, NULL), 0);
    expect_error(set_policy(2, NULL, NULL, NULL, NULL), ERR_PROGRAM_LIMIT_EXCEEDED, "at most 63");
}

static void test_group_stays_in_its_region(void **state)
{
    form("a1a2a3b1b2b3c1c2c3");
    assert_int_equal(set_policy(FIRST_OID, "a", NULL, NULL, NULL), 0);
    settle();
    dead = node_set_of(1);
    assert_int_equal(command(ADMIN_REPLACE, 1, 0), 0);
    settle();
    assert_int_equal(command(ADMIN_REPLACE, 1, 0), 0);
    assert_non_null(strstr(outcome.text, "in its region"));
    assert_int_equal(survival.tablespaces[0].survival.level, SURVIVAL_REGION);
    assert_int_equal(survival.tablespaces[1].survival.level, SURVIVAL_NOTHING);
    assert_non_null(strstr(survival.tablespaces[1].unmet, "needs 3 nodes"));
    assert_int_equal(survival.all_data.level, SURVIVAL_NOTHING);
}

static void test_leaders_follow_live_regions(void **state)
{
    form("a1a2a3b1b2b3c1c2c3");
    assert_int_equal(region_list_parse("c,b", "", &preferred, &err), 0);
    for (int turn = 0; turn < 4; turn++) {
        /* Region c is up, is down, has just returned, and has been up for a while. */
        dead = turn == 1 ? region_members(&id, "c") : NODE_SET_EMPTY;
        view.returned = turn == 2 ? region_members(&id, "c") : NODE_SET_EMPTY;
        settle();
        for (uint32_t i = 0; i < view.n_groups; i++)
            assert_string_equal(id.nodes[view.groups[i].leader - 1].region, turn % 3 ? "b" : "c");
    }
    assert_true(node_set_equal(store_identity_counted(&id), id.roster.holders[0]));
}

/* Only the balancer, which minds rebalance_delay and the disks, spreads replicas over zones. */
static void test_one_region_leaves_zones_to_the_balancer(void **state)
{
    form("a1a1a2a3");
    id.roster.holders[1] = node_set_upto(3);
    do {
        observe();
        membership_next_step(&id, &sight, &outcome);
    } while (outcome.changed);
    assert_true(node_set_equal(id.roster.holders[1], node_set_upto(3)));
    settle();
    assert_int_equal(survival.all_data.level, SURVIVAL_ZONE);
}

/* Gives the nodes their regions one at a time, as a rolling restart does. */
static void expect_labels_move_nothing(const char *layout, const char *regions)
{
    static struct store_roster before;
    form(layout);
    settle();
    before = id.roster;
    for (uint32_t node = 1; node <= id.n_nodes; node++) {
        label(node, regions[node - 1], id.nodes[node - 1].zone[0]);
        settle();
        assert_memory_equal(id.roster.holders, before.holders, sizeof before.holders);
    }
}

static void test_nodes_get_regions_in_turn(void **state)
{
    expect_labels_move_nothing("-1-2-3-2-3-3", "aaaaaa");
    expect_labels_move_nothing("-1-2-3-2-3-3", "abcbcc");
    expect_labels_move_nothing("-1-2-3-4-5", "aaaaa");
}

static bool recovery_plan_has(const char *text)
{
    static struct store_identity next;
    static struct replica_survey survey;
    struct admin_command order = {ADMIN_RECOVER_EMPTY, .dry_run = true,
                                  .node.id = 1 + id.n_data_groups};
    struct buf report = {0};
    next = id;
    survey.answered = sight.alive;
    assert_int_equal(recovery_plan_apply(&next, &sight, &survey, &order, &outcome, &report, &err),
                     0);

    bool is_found = memmem(report.data, report.len, text, strlen(text)) != NULL;
    buf_done(&report);
    return is_found;
}

static void test_empty_group_needs_a_region(void **state)
{
    form("a1a2a3b1c1");
    settle();
    assert_int_equal(set_policy(FIRST_OID, "a", NULL, NULL, NULL), 0);
    settle();
    dead = region_members(&id, "a");
    observe();
    assert_true(recovery_plan_has("\"obstacle\":\"regions\""));

    assert_int_equal(set_policy(FIRST_OID, NULL, NULL, NULL, NULL), 0);
    assert_true(recovery_plan_has("create_empty"));
    sight.full = sight.alive;
    assert_true(recovery_plan_has("\"obstacle\":\"room\""));
}

static void test_lost_region_delays_no_other(void **state)
{
    form("a1a2a3b1b2b3c1c2c3");
    assert_int_equal(set_policy(FIRST_OID, "a", NULL, NULL, "b,c"), 0);
    settle();
    uint32_t group = 1 + id.n_data_groups;
    while (!id.roster.tablespaces.slot_of[group])
        group--;
    struct node_set readers = id.roster.tablespaces.readers[group];
    /* The region fails just after the groups of a second tablespace have been added. */
    assert_int_equal(set_policy(FIRST_OID + 1, "a", NULL, NULL, NULL), 0);
    assert_true(take_step() && id.roster.n_closed);
    dead = region_members(&id, "a");
    /* A group that is down cannot change its members, so their nodes would never be in place. */
    assert_int_equal(set_policy(FIRST_OID, "a", NULL, NULL, "b"), 0);
    assert_int_equal(command(ADMIN_DROP_TABLESPACE, 0, FIRST_OID + 1), 0);
    assert_int_equal(set_policy(FIRST_OID + 2, "b", NULL, NULL, NULL), 0);
    settle();
    assert_int_equal(command(ADMIN_SHOW_TABLESPACE, 0, FIRST_OID + 2), 0);
    assert_true(outcome.done);
    assert_true(node_set_equal(id.roster.tablespaces.readers[group], readers));
    dead = NODE_SET_EMPTY;
    settle();
    expect_policies_met();
}

static struct node_set parse_nodes(const char *digits)
{
    struct node_set nodes = NODE_SET_EMPTY;
    for (; *digits; digits++)
        node_set_add(&nodes, (uint32_t)(*digits - '0'));
    return nodes;
}

static struct replica_state make_log(raft_index last, const char *voters, const char *outgoing)
{
    return (struct replica_state){.last_index = last,
                                  .voters = parse_nodes(voters),
                                  .outgoing_voters = parse_nodes(outgoing),
                                  .members =
                                      node_set_union(parse_nodes(voters), parse_nodes(outgoing))};
}

/* Returns what all data survives while group 2 moves to the nodes 1, 4 and 5. */
static enum survival_level judge_move(struct replica_state on_1, struct replica_state on_4,
                                      uint32_t leader)
{
    static struct group_inquiry inquiries[1 + PLACE_DATA_GROUPS_MAX];
    static struct surveyed_replica replicas[2];
    replicas[0] = (struct surveyed_replica){&replicas[1], 1, on_1};
    replicas[1] = (struct surveyed_replica){NULL, 4, on_4};
    id.roster.holders[1] = parse_nodes("145");
    inquiries[1] = (struct group_inquiry){id.roster.holders[1], replicas, leader};
    survival_compute(&id, sight.alive, inquiries, &survival);
    return survival.all_data.level;
}

static void test_survival_during_a_move(void **state)
{
    form("a1a2a3b1c1");
    settle();
    struct replica_state before = make_log(1, "124", ""), joint = make_log(2, "145", "124");
    struct replica_state after = make_log(3, "145", ""), none = {0};
    assert_int_equal(judge_move(before, before, 1), SURVIVAL_ZONE);
    assert_int_equal(judge_move(joint, joint, 1), SURVIVAL_ZONE);
    assert_int_equal(judge_move(after, joint, 1), SURVIVAL_ZONE);
    assert_int_equal(judge_move(after, after, 1), SURVIVAL_REGION);
    assert_int_equal(judge_move(none, none, 1), SURVIVAL_NOTHING);

    struct replica_state nearby = make_log(1, "245", "");
    assert_int_equal(judge_move(nearby, nearby, 4), SURVIVAL_REGION);
    assert_int_equal(judge_move(nearby, nearby, 2), SURVIVAL_ZONE);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_drawn_histories),
        cmocka_unit_test(test_every_set_of_replicas),
        cmocka_unit_test(test_refusals),
        cmocka_unit_test(test_survival_during_a_move),
        cmocka_unit_test(test_group_stays_in_its_region),
        cmocka_unit_test(test_leaders_follow_live_regions),
        cmocka_unit_test(test_one_region_leaves_zones_to_the_balancer),
        cmocka_unit_test(test_nodes_get_regions_in_turn),
        cmocka_unit_test(test_lost_region_delays_no_other),
        cmocka_unit_test(test_empty_group_needs_a_region),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
