/* Tests rebalancing on random clusters. The invariants of balance.h must hold after each step, the
 * final shares must be even, and noise must not make replicas move back and forth. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "base/prng.h"
#include "storage/placement/balance.h"

#define GIB (UINT64_C(1) << 30)

static struct balance_view view;
static struct balance_share shares[NODE_SET_MAX + 1];
static struct balance_step step;
/* For each group, the nodes that a replica has moved away from. */
static struct node_set left[2 + PLACE_DATA_GROUPS_MAX];
/* The number of replicas that moved back to a node that their group had left. */
static uint32_t returns;

static uint32_t draw_node(struct prng *prng, struct node_set among)
{
    uint32_t node = 0;
    for (uint64_t n = 1 + prng_below(prng, node_set_count(among)); n--;)
        node = node_set_next(among, node);
    return node;
}

/* Creates groups whose replicas are on three random nodes of `among`. */
static void draw_groups(struct prng *prng, struct node_set among, uint32_t n_data_groups,
                        uint64_t bytes)
{
    view = (struct balance_view){.nodes = among, .is_calm = true, .n_groups = 1 + n_data_groups};
    for (uint32_t node = 1; node <= NODE_MASK_MAX; node++)
        view.free_bytes[node] = GIB << 20;
    for (struct balance_group *g = view.groups; g < view.groups + view.n_groups; g++) {
        while (node_set_count(g->holders) < PLACE_REPLICAS)
            node_set_add(&g->holders, draw_node(prng, among));
        g->leader = draw_node(prng, g->holders);
        g->bytes = bytes;
    }
}

static void note_move(uint32_t group, uint32_t from, uint32_t to)
{
    returns += node_set_has(left[group], to);
    node_set_add(&left[group], from);
}

/* Applies rebalancing steps until none is left. Returns the number of steps that moved data. */
static uint32_t settle(void)
{
    uint32_t moved = 0;
    for (uint32_t n = 0;; n++) {
        assert_true(n < 20 * NODE_MASK_MAX);
        balance_next(&view, &step);
        assert_true(step.text[0]);
        if (!step.kind)
            break;
        struct balance_group *g = &view.groups[step.group - 1];
        assert_false(node_set_overlaps(view.full, node_set_with(step.holders, step.to)));
        assert_false(step.back && node_set_has(view.full, step.from));
        if (step.kind == BALANCE_LEAD || step.kind == BALANCE_RELIEVE)
            assert_true(g->leader == step.from &&
                        node_set_has(node_set_minus(g->holders, view.slow), step.to));
        if (step.kind == BALANCE_COPY && node_set_is_empty(view.slow) &&
            node_set_is_empty(view.full))
            assert_int_not_equal(g->leader, step.from);
        moved += step.kind == BALANCE_COPY && g->bytes;
        if (step.kind == BALANCE_COPY)
            note_move(step.group, step.from, step.to);
        if (step.back)
            note_move(step.back, step.to, step.from);
        balance_apply(&view, &step);
        assert_int_equal(node_set_count(node_set_intersect(g->holders, view.nodes)),
                         PLACE_REPLICAS);
        assert_true(node_set_has(g->holders, g->leader));
    }
    balance_count(&view, shares);
    return moved;
}

static void expect_three_copies_and_a_lead_each(void)
{
    assert_int_equal(view.n_groups, 1 + node_set_count(view.nodes));
    for (uint32_t node = 0; (node = node_set_next(view.nodes, node));)
        assert_true(shares[node].copies == PLACE_REPLICAS && shares[node].leads == 1);
}

static void test_nodes_join(void **state)
{
    struct prng prng;
    prng_init(&prng, 1);
    for (uint32_t n = 3; n <= NODE_MASK_MAX; n++) {
        draw_groups(&prng, node_set_upto(3), 3, GIB);
        view.nodes = node_set_upto(n);
        /* At most the replicas that contain data are moved. */
        assert_true(settle() <= 3 * PLACE_REPLICAS);
        expect_three_copies_and_a_lead_each();
    }
    draw_groups(&prng, node_set_upto(3), 3, GIB);
    for (uint32_t n = 4; n <= 20; n++) {
        view.nodes = node_set_upto(n);
        /* When nodes join one at a time, only the new node's share is moved. */
        assert_true(settle() <= 2);
        expect_three_copies_and_a_lead_each();
        for (uint32_t i = 0; i < view.n_groups; i++)
            view.groups[i].bytes = GIB; /* Simulate tables being resharded onto the new groups. */
    }
}

static void test_nodes_have_left(void **state)
{
    struct prng prng;
    prng_init(&prng, 1);
    for (uint32_t n = 3; n < 20; n++)
        for (uint32_t groups = n; groups < 30; groups++) {
            draw_groups(&prng, node_set_upto(n), groups, 0);
            settle();
            assert_true(view.n_groups - 1 < groups + n);
            for (uint32_t node = 1; node <= n; node++)
                assert_true(10 * shares[node].leads * n <= 12 * (view.n_groups - 1));
        }
}

/* Tests groups whose sizes differ by up to a factor of three. */
static void test_bytes_even_out_and_stay(void **state)
{
    for (uint64_t seed = 1; seed <= 1000; seed++) {
        struct prng prng;
        prng_init(&prng, seed);
        uint32_t n = 3 + (uint32_t)prng_below(&prng, seed % 20 ? 10 : 58);
        draw_groups(&prng, node_set_upto(n), n, 0);
        for (uint32_t i = 1; i <= n; i++)
            view.groups[i].bytes = GIB + prng_below(&prng, 2 * GIB);
        settle();
        expect_three_copies_and_a_lead_each();
        /* With four nodes, each node lacks exactly one group, so no placement is better than
         * another. */
        assert_true(balance_skew(&view) <= (n == 4 ? 1.25 : 1.2));

        struct balance_view before = view;
        memset(left, 0, sizeof left);
        returns = 0;
        for (int look = 0; look < 10; look++) {
            for (uint32_t i = 1; i <= n; i++) /* Vary the sizes by up to 2%, as compactions do. */
                view.groups[i].bytes =
                    before.groups[i].bytes / 1000 * (980 + prng_below(&prng, 41));
            settle();
        }
        assert_int_equal(returns, 0);
    }
}

static void test_drawn_troubles(void **state)
{
    for (uint64_t seed = 1; seed <= 1000; seed++) {
        struct prng prng;
        prng_init(&prng, seed);
        uint32_t n = 3 + (uint32_t)prng_below(&prng, 12);
        draw_groups(&prng, node_set_upto(n), 3 + (uint32_t)prng_below(&prng, 30), 0);
        for (uint32_t i = 0; i < view.n_groups; i++) {
            view.groups[i].bytes = prng_below(&prng, GIB) << prng_below(&prng, 8);
            view.groups[i].has_moved = prng_chance(&prng, 0.1);
        }
        view.nodes = node_set_upto(n + (uint32_t)prng_below(&prng, 4));
        view.slow =
            prng_chance(&prng, 0.5) ? node_set_of(draw_node(&prng, view.nodes)) : NODE_SET_EMPTY;
        view.full =
            prng_chance(&prng, 0.3) ? node_set_of(draw_node(&prng, view.nodes)) : NODE_SET_EMPTY;
        settle();
        for (uint32_t i = 0; i < view.n_groups; i++)
            assert_false(node_set_has(view.slow, view.groups[i].leader));
        for (uint32_t a = 0; (a = node_set_next(view.nodes, a));)
            for (uint32_t b = 0; (b = node_set_next(node_set_minus(view.nodes, view.full), b));)
                assert_true(shares[a].copies <= shares[b].copies + 1);
    }
}

static void test_says_why_not(void **state)
{
    struct prng prng;
    prng_init(&prng, 1);
    draw_groups(&prng, node_set_upto(5), 5, 0);
    settle();
    assert_string_equal(step.text, "replicas and leaders are balanced");
    view.groups[1].bytes = 10 * GIB;
    assert_int_equal(settle(), 0);
    assert_non_null(
        strstr(step.text, "1.67 times the average amount of data, but no move would help"));
    draw_groups(&prng, node_set_upto(3), 5, GIB);
    view.nodes = node_set_upto(5);
    view.free_bytes[4] = 3 * GIB;
    settle();
    assert_true(shares[4].copies == 2 && shares[5].copies == 3);
    assert_string_equal(step.text, "node 4 does not have enough disk space for its share");
}

static void test_only_relief_while_not_calm(void **state)
{
    struct prng prng;
    prng_init(&prng, 1);
    draw_groups(&prng, node_set_upto(3), 3, GIB);
    view.nodes = node_set_upto(5);
    view.is_calm = false;
    balance_next(&view, &step);
    assert_int_equal(step.kind, BALANCE_NONE);
    view.slow = node_set_of(view.groups[0].leader);
    balance_next(&view, &step);
    assert_true(step.kind == BALANCE_RELIEVE && step.group == 1);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_nodes_join),
        cmocka_unit_test(test_nodes_have_left),
        cmocka_unit_test(test_bytes_even_out_and_stay),
        cmocka_unit_test(test_drawn_troubles),
        cmocka_unit_test(test_says_why_not),
        cmocka_unit_test(test_only_relief_while_not_calm),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
