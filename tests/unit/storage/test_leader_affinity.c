/* Tests that leaders follow their clients and the preferred node. A model of the balancer runs the
 * rules of leader_affinity.h and balance.h once per simulated second. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "base/prng.h"
#include "storage/placement/balance.h"

#define SECOND UINT64_C(1000000000)
enum { NODES_MAX = 9, GROUPS_MAX = 1 + NODES_MAX + 3, REQUESTS_MIN = 100, SATURATED = 10000 };

static struct balance_view view;
/* These are indexed like view.groups. load[i][n] is the request rate of node n. */
static struct leader_affinity affinity[GROUPS_MAX];
static uint64_t load[GROUPS_MAX][NODES_MAX + 1];
static uint64_t now;
static bool transfers_fail, counts_are_lost;
static uint32_t attractions;

/* Creates a balanced cluster, in which node n leads view.groups[n]. */
static void start_cluster(uint32_t n)
{
    view = (struct balance_view){.nodes = node_set_upto(n),
                                 .is_calm = true,
                                 .n_groups = 1 + n,
                                 .node_requests_max = SATURATED};
    view.groups[0] = (struct balance_group){node_set_upto(3), 1};
    for (uint32_t i = 1; i <= n; i++)
        view.groups[i] = (struct balance_group){
            node_set_with(node_set_with(node_set_of(i), i % n + 1), (i + 1) % n + 1), i};
    memset(affinity, 0, sizeof affinity);
    memset(load, 0, sizeof load);
    transfers_fail = counts_are_lost = false;
    attractions = 0;
    now = SECOND;
}

static void check_attraction(const struct balance_step *step)
{
    const struct balance_group *g = &view.groups[step->group - 1];
    uint64_t led = 0;
    assert_true(view.is_calm && g->leader == step->from);
    assert_true(node_set_has(
        node_set_minus(node_set_minus(node_set_intersect(g->holders, view.nodes), view.slow),
                       view.full),
        step->to));
    if (step->to == view.preferred)
        return;
    for (uint32_t i = 1; i < view.n_groups; i++)
        led += view.groups[i].leader == step->to ? view.groups[i].demand.requests : 0;
    assert_true(step->group == PLACE_SYSTEM_GROUP || led <= SATURATED / 100 ||
                led + g->demand.requests <= SATURATED);
    assert_true(3 * load[step->group - 1][step->to] > 2 * g->demand.requests);
}

/* Simulates the given time, and returns the number of steps that were attempted. */
static uint32_t run(uint32_t seconds)
{
    uint32_t steps = 0;
    while (seconds--) {
        struct balance_step step;
        now += SECOND;
        struct leader_round round = {now, counts_are_lost ? 0 : SECOND, REQUESTS_MIN};
        for (uint32_t i = 0; i < view.n_groups; i++) {
            for (uint32_t node = 1; node <= NODES_MAX; node++)
                leader_affinity_count(&affinity[i], node, load[i][node]);
            leader_affinity_end_round(&affinity[i], &round, view.groups[i].leader);
            view.groups[i].demand = leader_affinity_demand(&affinity[i], now);
        }
        balance_next(&view, &step);
        if (step.kind == BALANCE_ATTRACT) {
            check_attraction(&step);
            leader_affinity_note_attempt(&affinity[step.group - 1], step.to, now);
            attractions++;
        }
        if (step.kind && !transfers_fail)
            balance_apply(&view, &step);
        assert_true(view.n_groups <= GROUPS_MAX);
        steps += step.kind != BALANCE_NONE;
    }
    return steps;
}

static void test_follows_after_five_seconds_and_rests(void **state)
{
    start_cluster(3);
    load[1][2] = 1000;
    assert_int_equal(run(4), 0);
    assert_int_equal(run(1), 1);
    assert_int_equal(view.groups[1].leader, 2);
    /* The counts are evened out by moving the idle group instead. */
    assert_int_equal(run(1), 1);
    assert_int_equal(view.groups[2].leader, 1);
    load[1][2] = 0;
    load[1][3] = 1000;
    assert_int_equal(run(29), 0);
    assert_int_equal(run(1), 1);
    assert_int_equal(view.groups[1].leader, 3);
    assert_int_equal(view.groups[0].leader, 1);
}

static void test_system_group_follows_last(void **state)
{
    start_cluster(3);
    load[0][2] = 2000;
    load[1][2] = 1000;
    assert_int_equal(run(5), 1);
    assert_true(view.groups[1].leader == 2 && view.groups[0].leader == 1);
    assert_int_equal(run(1), 1);
    assert_int_equal(view.groups[0].leader, 2);
    view.preferred = 3;
    run(100);
    assert_true(view.groups[1].leader == 3 && view.groups[0].leader == 3);
    assert_int_equal(run(100), 0);
}

/* The new controller starts without the observations of the previous one. */
static void test_system_group_rests_under_a_new_controller(void **state)
{
    start_cluster(3);
    leader_affinity_take_over(&affinity[0], 2, now); /* The first election causes no rest. */
    load[0][2] = 1000;
    assert_int_equal(run(5), 1);
    memset(affinity, 0, sizeof affinity);
    leader_affinity_take_over(&affinity[0], 7, now);
    load[0][2] = 0;
    load[0][3] = 1000;
    assert_int_equal(run(34), 0);
    assert_int_equal(run(1), 1);
    assert_int_equal(view.groups[0].leader, 3);
}

static void test_weak_evidence_moves_nothing(void **state)
{
    start_cluster(3);
    load[1][2] = REQUESTS_MIN - 1;
    assert_int_equal(run(60), 0);
    load[1][1] = 1000;
    load[1][2] = 2000;
    assert_int_equal(run(60), 0);
    load[1][2] = 2001;
    for (int i = 0; i < 10; i++) {
        assert_int_equal(run(4), 0);
        counts_are_lost = true;
        assert_int_equal(run(1), 0);
        counts_are_lost = false;
    }
    for (int i = 0; i < 10; i++) { /* Two nodes take turns. */
        load[1][2] = i % 2 ? 0 : 5000;
        load[1][3] = i % 2 ? 5000 : 0;
        assert_int_equal(run(4), 0);
    }
    assert_int_equal(run(1), 1);
}

static void test_failed_transfers_back_off(void **state)
{
    start_cluster(3);
    transfers_fail = true;
    load[1][2] = 1000;
    assert_int_equal(run(5), 1);
    for (uint32_t wait = 2; wait <= 256; wait *= 2) {
        assert_int_equal(run((wait < 64 ? wait : 64) - 1), 0);
        assert_int_equal(run(1), 1);
    }
}

static void test_saturated_node_attracts_nothing(void **state)
{
    start_cluster(3);
    load[1][1] = load[2][1] = load[3][1] = SATURATED / 2;
    run(100);
    assert_int_equal(attractions, 1);
    start_cluster(3);
    load[2][1] = 2 * SATURATED;
    run(100);
    assert_int_equal(view.groups[2].leader, 1);
}

static void test_preferred_node(void **state)
{
    struct balance_step step;
    start_cluster(3);
    view.preferred = 3;
    load[1][1] = 1000;
    assert_int_equal(run(100), 3);
    assert_true(view.groups[1].leader == 3 && view.groups[2].leader == 3);
    assert_int_equal(view.groups[0].leader, 3);
    balance_next(&view, &step);
    assert_non_null(strstr(step.text, "on the preferred node"));
    view.slow = node_set_of(3);
    run(100);
    assert_true(view.groups[1].leader == 1 && view.groups[2].leader != 3);
    start_cluster(3);
    view.preferred = 7; /* There is no such node. */
    assert_int_equal(run(100), 0);
}

static uint32_t draw_node(struct prng *prng, uint32_t n)
{
    return 1 + (uint32_t)prng_below(prng, n);
}

static void test_steady_load_terminates(void **state)
{
    uint32_t total = 0;
    for (uint64_t seed = 1; seed <= 500; seed++) {
        struct prng prng;
        prng_init(&prng, seed);
        uint32_t n = 2 + draw_node(&prng, NODES_MAX - 2);
        start_cluster(n);
        view.preferred = prng_chance(&prng, 0.2) ? draw_node(&prng, n) : 0;
        view.slow = prng_chance(&prng, 0.3) ? node_set_of(draw_node(&prng, n)) : NODE_SET_EMPTY;
        view.full = prng_chance(&prng, 0.2) ? node_set_of(draw_node(&prng, n)) : NODE_SET_EMPTY;
        if (prng_chance(&prng, 0.1)) { /* A node is drained or dead. */
            node_set_remove(&view.nodes, draw_node(&prng, n));
            view.is_calm = false;
        }
        for (int phase = 0; phase < 2; phase++) {
            memset(load, 0, sizeof load);
            for (uint32_t k = 0; k < 2 * n; k++) {
                uint32_t group = draw_node(&prng, n), node = draw_node(&prng, n);
                load[group][node] = prng_below(&prng, 100);
                load[group][node] <<= prng_below(&prng, 8);
            }
            attractions = 0;
            run(100);
            assert_true(attractions <= n + 1);
            total += attractions;
            assert_int_equal(run(70), 0);
        }
    }
    assert_true(total > 500);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_follows_after_five_seconds_and_rests),
        cmocka_unit_test(test_system_group_follows_last),
        cmocka_unit_test(test_system_group_rests_under_a_new_controller),
        cmocka_unit_test(test_weak_evidence_moves_nothing),
        cmocka_unit_test(test_failed_transfers_back_off),
        cmocka_unit_test(test_saturated_node_attracts_nothing),
        cmocka_unit_test(test_preferred_node),
        cmocka_unit_test(test_steady_load_terminates),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
