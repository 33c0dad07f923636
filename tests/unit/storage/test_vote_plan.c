/* Lets the membership planner change the voting nodes of random clusters, whose nodes become ready
 * in a random order. What the status has promised must hold after every later step. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "base/prng.h"
#include "storage/placement/membership_plan.h"
#include "storage/placement/survival.h"

enum { NODES_MAX = 9, STEPS_MAX = 2 * NODES_MAX };

static struct store_identity id;
static struct cluster_observation sight;
static struct cluster_survival survival;

static struct node_set parse_nodes(const char *digits)
{
    struct node_set nodes = NODE_SET_EMPTY;
    for (; *digits; digits++)
        node_set_add(&nodes, (uint32_t)(*digits - '0'));
    return nodes;
}

static bool take_step(void)
{
    struct admin_result outcome;
    membership_next_step(&id, &sight, &outcome);
    return outcome.changed;
}

/* Forms a cluster that has only the system group, and lets the planner correct `holders`. Each node
 * is described by the letter of its region, or '-' for none, and the digit of its zone. */
static void form(const char *layout, struct node_set voters, struct node_set holders,
                 struct node_set down)
{
    id.n_nodes = id.roster.n_founders = (uint32_t)strlen(layout) / 2;
    id.level = RPC_LEVEL;
    for (uint32_t i = 0; i < id.n_nodes; i++, layout += 2)
        id.nodes[i] = (struct store_node){
            .id = i + 1, .region = {layout[0] == '-' ? 0 : layout[0]}, .zone = {layout[1]}};
    id.roster.version = 1;
    id.roster.spare = node_set_minus(store_identity_known(&id), voters);
    id.roster.holders[0] = holders;

    struct node_set alive = node_set_minus(store_identity_known(&id), down);
    sight = (struct cluster_observation){.alive = alive, .in_place = alive, .current = alive};
    for (int steps = 0; take_step(); steps++)
        assert_true(steps < STEPS_MAX);
    sight.has_propagated = true;
}

static enum survival_level read_promise(void)
{
    survival_compute(&id, sight.alive, NULL, &survival);
    return survival.cluster.level;
}

/* Checks the present voting nodes without the code under test. */
static void expect_votes_survive(enum survival_level level)
{
    for (const struct store_node *lost = id.nodes; lost < id.nodes + id.n_nodes; lost++) {
        struct node_set left = sight.alive;
        for (const struct store_node *node = id.nodes; node < id.nodes + id.n_nodes; node++) {
            enum survival_level shared = node == lost                 ? SURVIVAL_NODE
                                         : *node->zone == *lost->zone ? SURVIVAL_ZONE
                                                                      : SURVIVAL_REGION;
            if (*node->region == *lost->region && shared <= level)
                node_set_remove(&left, node->id);
        }
        assert_true(level == SURVIVAL_UNAVAILABLE ||
                    node_set_is_majority(left, store_identity_counted(&id)));
    }
}

static struct node_set draw_nodes(struct prng *prng, uint64_t node_count, uint64_t count)
{
    struct node_set nodes = NODE_SET_EMPTY;
    while (node_set_count(nodes) < count)
        node_set_add(&nodes, 1 + (uint32_t)prng_below(prng, node_count));
    return nodes;
}

/* Takes all steps, and returns their number. Unless `prng` is NULL, some nodes are late. */
static int finish_change(struct prng *prng)
{
    enum survival_level promised = read_promise();
    for (int steps = 0;; steps++) {
        struct node_set before = store_identity_counted(&id);
        sight.in_place = node_set_minus(sight.alive, draw_nodes(prng, id.n_nodes, prng ? 2 : 0));
        bool has_changed = take_step();
        sight.in_place = sight.alive;
        if (!has_changed && !take_step())
            return steps;

        assert_true(steps < STEPS_MAX);
        assert_int_equal(node_set_count(node_set_toggle(before, store_identity_counted(&id))), 1);
        expect_votes_survive(promised);
        assert_true(read_promise() >= promised);
        promised = survival.cluster.level;
    }
}

static void test_drawn_changes(void **state)
{
    uint32_t changes[SURVIVAL_REGION + 1] = {0};
    for (uint64_t seed = 1; seed <= 2000; seed++) {
        struct prng prng;
        prng_init(&prng, seed);
        char layout[2 * NODES_MAX + 1] = "";
        uint64_t count = 4 + prng_below(&prng, NODES_MAX - 3);
        uint64_t region_count = prng_below(&prng, 5);
        for (uint64_t i = 0; i < count; i++) {
            layout[2 * i] = (char)(region_count ? 'a' + prng_below(&prng, region_count) : '-');
            layout[2 * i + 1] = (char)('1' + prng_below(&prng, 3));
        }

        struct node_set voters = draw_nodes(&prng, count, 3 + prng_below(&prng, count - 2));
        struct node_set holders = draw_nodes(&prng, count, PLACE_REPLICAS);
        struct node_set down = draw_nodes(&prng, count, seed % 4 == 0);
        form(layout, voters, holders, down);
        enum survival_level promised = read_promise();
        changes[promised] += finish_change(&prng) > 0;

        struct node_set wrong = node_set_toggle(store_identity_counted(&id), id.roster.holders[0]);
        assert_true(node_set_is_subset(wrong, down));
    }

    for (enum survival_level level = SURVIVAL_NOTHING; level <= SURVIVAL_REGION; level++)
        assert_true(changes[level] > 20);
}

static void test_known_changes(void **state)
{
    static const struct {
        const char *layout, *voters, *holders;
        enum survival_level before, after;
        int steps;
    } cases[] = {
        /* No order of single steps protects every region or zone. */
        {"a1a2a3b1b2b3c1", "1234567", "12457", SURVIVAL_ZONE, SURVIVAL_REGION, 2},
        {"a1a2a3b1c1", "145", "245", SURVIVAL_ZONE, SURVIVAL_REGION, 2},
        {"-1-1-2-3", "134", "234", SURVIVAL_NODE, SURVIVAL_ZONE, 2},
        /* The right order does. */
        {"a1a2a3b1b2b3c1c2c3", "123456789", "12457", SURVIVAL_REGION, SURVIVAL_REGION, 4},
        {"-1-1-1-2-2-2-3-3-3", "123456789", "14578", SURVIVAL_ZONE, SURVIVAL_ZONE, 4},
        /* A temporary vote does. */
        {"a1a2a3b1b2c1c2", "12456", "13456", SURVIVAL_REGION, SURVIVAL_REGION, 4},
        {"-1-1-1-2-2-3-3", "12456", "13456", SURVIVAL_ZONE, SURVIVAL_ZONE, 4},
    };
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        form(cases[i].layout, parse_nodes(cases[i].voters), parse_nodes(cases[i].holders),
             NODE_SET_EMPTY);
        assert_int_equal(read_promise(), cases[i].before);
        assert_int_equal(strstr(survival.cluster.limit, "while they change") != NULL,
                         cases[i].before < cases[i].after);
        assert_int_equal(finish_change(NULL), cases[i].steps);
        assert_int_equal(read_promise(), cases[i].after);
    }
}

/* Region a has failed, but only node 1 is known to be down. A vote for node 3 would be fatal. */
static void test_partly_noticed_failure(void **state)
{
    form("a1a2a3b1b2c1c2", parse_nodes("12456"), parse_nodes("13456"), node_set_of(1));
    sight.lost_lately = true;
    assert_false(take_step());
    sight.lost_lately = false;
    assert_true(take_step());
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_drawn_changes),
        cmocka_unit_test(test_known_changes),
        cmocka_unit_test(test_partly_noticed_failure),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
