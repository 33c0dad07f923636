/* Runs the membership planner and the balancer together on random clusters with zones. Once nothing
 * is left to do, the cluster must survive every failure that its layout allows. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "base/prng.h"
#include "storage/placement/membership_plan.h"

static struct store_identity id;
static struct cluster_observation sight;
static struct balance_view view;
static struct admin_result outcome;
static struct node_set dead;
static const char *preferred_zone = "";

static void observe(void)
{
    struct node_set known = store_identity_known(&id);
    sight = (struct cluster_observation){.alive = node_set_minus(known, dead),
                                         .in_place = node_set_minus(known, dead),
                                         .dead = node_set_intersect(known, dead),
                                         .has_propagated = true};
    for (uint32_t node = 1; node <= id.n_nodes; node++)
        sight.epochs[node] = 1;
}

static int command(uint8_t verb, uint32_t node, const char *zone)
{
    struct store_identity next = id;
    struct admin_command order = {.verb = verb, .node = {.id = node, .nonce = node}};
    struct err err;
    (void)snprintf(order.node.zone, sizeof order.node.zone, "%s", zone);
    (void)snprintf(order.node.rpc, sizeof order.node.rpc, "h%u:1", node);
    observe();
    int rc = membership_apply_command(&next, &sight, &order, &outcome, &err);
    if (!rc)
        id = next;
    return rc;
}

/* Forms a cluster in which node n is in the zone that is named by the nth letter of `zones`. */
static void form(const char *zones)
{
    id = (struct store_identity){.node_id = 1,
                                 .n_nodes = (uint32_t)strlen(zones),
                                 .n_data_groups = PLACE_DATA_GROUPS_DEFAULT,
                                 .level = RPC_LEVEL};
    view = (struct balance_view){0};
    dead = NODE_SET_EMPTY;
    for (uint32_t i = 0; i < id.n_nodes; i++)
        id.nodes[i].id = i + 1;
    for (uint32_t i = 0; i < id.n_nodes; i++)
        assert_int_equal(command(ADMIN_SET_ZONE, i + 1, (char[]){zones[i], 0}), 0);
}

static void fill_view(void)
{
    view.nodes =
        node_set_minus(node_set_minus(store_identity_serving(&id), dead), id.roster.leaving);
    view.is_calm = node_set_is_subset(store_identity_holding(&id), view.nodes);
    view.n_groups = 1 + id.n_data_groups;
    view.preferred_zone = zone_members(&id, preferred_zone);
    zone_map_init(&view.zones, &id);
    for (uint32_t i = 0; i < view.n_groups; i++) {
        struct balance_group *g = &view.groups[i];
        g->holders = id.roster.holders[i];
        if (!node_set_has(g->holders, g->leader))
            g->leader = node_set_next(g->holders, 0);
    }
}

static void expect_round_trip(void)
{
    static struct store_identity decoded;
    struct buf bytes = {0};
    struct err err;
    store_identity_encode(&id, &bytes);
    assert_int_equal(store_identity_decode(bytes.data, bytes.len, &decoded, &err), 0);
    assert_int_equal(decoded.roster.replication_factor, id.roster.replication_factor);
    for (uint32_t i = 0; i < id.n_nodes; i++)
        assert_string_equal(decoded.nodes[i].zone, id.nodes[i].zone);
    buf_done(&bytes);
}

static void settle(void)
{
    for (int n = 0;; n++) {
        struct balance_step step;
        assert_true(n < 1000);
        observe();
        membership_next_step(&id, &sight, &outcome);
        if (outcome.changed)
            continue;
        fill_view();
        balance_next(&view, &step);
        if (!step.kind)
            break;
        if (step.kind == BALANCE_ADD || step.kind == BALANCE_COPY)
            membership_rebalance(&id, &step, &outcome);
        else
            balance_apply(&view, &step);
    }
    expect_round_trip();
}

static bool survives(struct node_set lost)
{
    struct node_set rest = node_set_minus(store_identity_known(&id), lost);
    bool all = node_set_is_majority(rest, store_identity_counted(&id));
    for (uint32_t i = 0; i <= id.n_data_groups; i++)
        all = all && node_set_is_majority(rest, id.roster.holders[i]);
    return all;
}

static void expect_best_layout(uint32_t factor)
{
    struct node_set known = store_identity_known(&id);
    for (uint32_t i = 1; i <= id.n_data_groups; i++)
        assert_int_equal(node_set_count(id.roster.holders[i]), factor);
    for (uint32_t a = 0; (a = node_set_next(known, a));) {
        if (zone_can_spread(&view.zones, known, factor))
            assert_true(survives(zone_members(&id, id.nodes[a - 1].zone)));
        for (uint32_t b = 0; (b = node_set_next(known, b));) {
            bool is_pair = a != b;
            if (factor == PLACE_REPLICAS_MAX || !is_pair)
                assert_true(survives(node_set_with(node_set_of(a), b)));
        }
    }
}

static void test_drawn_layouts(void **state)
{
    for (uint64_t seed = 1; seed <= 300; seed++) {
        struct prng prng;
        char zones[16] = "";
        prng_init(&prng, seed);
        uint32_t n = 3 + (uint32_t)prng_below(&prng, 12);
        uint64_t n_zones = 1 + prng_below(&prng, 5);
        for (uint32_t i = 0; i < n; i++)
            zones[i] = (char)('a' + prng_below(&prng, n_zones));
        form(zones);
        settle();
        expect_best_layout(3);
        assert_int_equal(command(ADMIN_SET_REPLICATION, 5, "") == 0, n >= 5);
        settle();
        expect_best_layout(n >= 5 ? 5 : 3);

        /* A zone is dead for so long that its replicas are rebuilt, and then it returns. */
        dead = survives(zone_members(&id, "a")) ? zone_members(&id, "a") : NODE_SET_EMPTY;
        settle();
        dead = NODE_SET_EMPTY;
        settle();
        expect_best_layout(n >= 5 ? 5 : 3);

        assert_int_equal(command(ADMIN_SET_REPLICATION, 3, ""), 0);
        uint32_t leaving = 1 + (uint32_t)prng_below(&prng, n);
        assert_int_equal(command(ADMIN_DECOMMISSION, leaving, "") == 0, n > 3);
        settle();
        assert_int_equal(node_set_has(id.roster.gone, leaving), n > 3);
        expect_best_layout(3);
    }
}

static void test_system_group(void **state)
{
    form("abcab");
    settle();
    assert_int_equal(node_set_count(id.roster.holders[0]), 5);
    assert_int_equal(command(ADMIN_DECOMMISSION, 5, ""), 0);
    settle();
    assert_int_equal(node_set_count(id.roster.holders[0]), 3);

    /* Five replicas, or five votes, would put a majority into zone a. */
    form("aaabc");
    settle();
    assert_int_equal(node_set_count(id.roster.holders[0]), 3);
    assert_true(node_set_equal(store_identity_counted(&id), id.roster.holders[0]));
}

static void test_preferred_zone(void **state)
{
    struct balance_share shares[NODE_SET_MAX + 1];
    form("abcabcabc");
    preferred_zone = "b";
    settle();
    preferred_zone = "";
    assert_int_equal(view.groups[0].leader % 3, 2);
    balance_count(&view, shares);
    for (uint32_t node = 1; node <= 9; node++) {
        assert_int_equal(shares[node].copies, 3);
        assert_int_equal(shares[node].leads, node % 3 == 2 ? 3 : 0);
    }
}

/* The only node of zone c is behind, and the group must not be reduced without it. */
static void test_reduction_waits_for_a_zone(void **state)
{
    form("aabbc");
    assert_int_equal(command(ADMIN_SET_REPLICATION, 5, ""), 0);
    settle();
    assert_int_equal(command(ADMIN_SET_REPLICATION, 3, ""), 0);
    node_set_remove(&sight.in_place, 5);
    membership_next_step(&id, &sight, &outcome);
    assert_false(outcome.changed);
}

static void test_refusals(void **state)
{
    form("abcde");
    assert_int_equal(command(ADMIN_SET_ZONE, 1, "a b"), ERR_INVALID_PARAMETER_VALUE);
    assert_int_equal(command(ADMIN_SET_REPLICATION, 4, ""), ERR_OBJECT_NOT_IN_PREREQUISITE_STATE);
    assert_int_equal(command(ADMIN_SET_REPLICATION, 5, ""), 0);
    assert_int_equal(command(ADMIN_DECOMMISSION, 5, ""), ERR_OBJECT_NOT_IN_PREREQUISITE_STATE);
}

static void test_drain_keeps_quorum(void **state)
{
    form("abcde");
    assert_int_equal(command(ADMIN_SET_REPLICATION, 5, ""), 0);
    settle();
    dead = node_set_of(1);
    assert_int_equal(command(ADMIN_DRAIN, 2, ""), 0);
    assert_int_equal(command(ADMIN_DRAIN, 3, ""), ERR_OBJECT_NOT_IN_PREREQUISITE_STATE);
    dead = NODE_SET_EMPTY;
    assert_int_equal(command(ADMIN_DRAIN, 3, ""), 0);
    assert_int_equal(command(ADMIN_DRAIN, 4, ""), ERR_OBJECT_NOT_IN_PREREQUISITE_STATE);
}

static void test_decommission_keeps_quorum(void **state)
{
    /* The data groups are on the nodes 2 3 4, 3 4 5 and 4 5 1. */
    form("abcde");
    dead = node_set_with(node_set_of(4), 5);
    assert_int_equal(command(ADMIN_DECOMMISSION, 3, ""), ERR_OBJECT_NOT_IN_PREREQUISITE_STATE);
    dead = node_set_of(4);
    assert_int_equal(command(ADMIN_DECOMMISSION, 1, ""), 0);
    assert_int_equal(command(ADMIN_DRAIN, 1, ""), ERR_OBJECT_NOT_IN_PREREQUISITE_STATE);

    /* Nodes 3 and 4 are down, and node 5 could replace only one of the two that would leave. */
    form("abcde");
    assert_int_equal(command(ADMIN_DECOMMISSION, 1, ""), 0);
    for (uint32_t i = 0; i <= id.n_data_groups; i++)
        id.roster.holders[i] = node_set_upto(3);
    dead = node_set_with(node_set_of(3), 4);
    assert_int_equal(command(ADMIN_DECOMMISSION, 2, ""), ERR_OBJECT_NOT_IN_PREREQUISITE_STATE);

    form("aabc");
    assert_int_equal(command(ADMIN_DECOMMISSION, 4, ""), 0);
    assert_non_null(strstr(outcome.text, "will not survive the loss of a zone"));
    form("aabc");
    assert_int_equal(command(ADMIN_DECOMMISSION, 1, ""), 0);
    assert_null(strstr(outcome.text, "zone"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_drawn_layouts),
        cmocka_unit_test(test_system_group),
        cmocka_unit_test(test_preferred_zone),
        cmocka_unit_test(test_reduction_waits_for_a_zone),
        cmocka_unit_test(test_refusals),
        cmocka_unit_test(test_drain_keeps_quorum),
        cmocka_unit_test(test_decommission_keeps_quorum),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
