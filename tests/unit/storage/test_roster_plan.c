/* Tests the placement controller on random clusters. The invariants of membership_plan.h must hold
 * after each decision, and the membership must converge. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include <cmocka.h>

#include "base/prng.h"
#include "storage/placement/membership_plan.h"

enum { GROUPS = 4 };

static struct store_identity id, before;
static struct cluster_observation sight;
static struct admin_result outcome;

static void see(struct node_set alive, struct node_set dead)
{
    struct node_set known = store_identity_known(&id);
    sight =
        (struct cluster_observation){.alive = node_set_intersect(alive, known),
                                     .in_place = node_set_intersect(alive, known),
                                     .dead = node_set_minus(node_set_intersect(dead, known), alive),
                                     .has_propagated = true};
    for (uint32_t node = 1; node <= id.n_nodes; node++)
        sight.epochs[node] = 1;
}

static void found(uint32_t n_nodes)
{
    id = (struct store_identity){
        .n_nodes = n_nodes, .n_data_groups = GROUPS - 1, .level = CLUSTER_VERSION_OLDEST};
    for (uint32_t i = 0; i < n_nodes; i++) {
        id.nodes[i].id = i + 1;
        snprintf(id.nodes[i].rpc, STORE_ADDRESS_MAX, "h%u:1", i + 1);
    }
    see(node_set_upto(NODE_SET_MAX), NODE_SET_EMPTY);
    membership_next_step(&id, &sight, &outcome);
    assert_int_equal(outcome.changed, n_nodes >= PLACE_REPLICAS_MAX); /* The system group grows. */
}

/* Applies an administrative command and returns its error code. For ADMIN_JOIN, `node` is the
 * machine number in the address. */
static int order(uint8_t verb, uint32_t node, uint64_t nonce)
{
    struct admin_command o = {
        .verb = verb, .node = {.id = node, .nonce = nonce}, .dialled = "h1:1"};
    struct err err;
    snprintf(o.node.rpc, STORE_ADDRESS_MAX, "h%u:1", node);
    before = id;
    int rc = membership_apply_command(&id, &sight, &o, &outcome, &err);
    if (rc)
        id = before;
    assert_true(node_set_equal(store_identity_counted(&id), store_identity_counted(&before)));
    return rc;
}

static bool step(void)
{
    before = id;
    membership_next_step(&id, &sight, &outcome);
    struct node_set counted = store_identity_counted(&id), was = store_identity_counted(&before);
    struct node_set went = node_set_minus(id.roster.gone, before.roster.gone);
    struct node_set moved =
        node_set_union(node_set_union(node_set_toggle(id.roster.aside, before.roster.aside),
                                      node_set_toggle(counted, was)),
                       went);
    bool may_share = node_set_equal(counted, was);
    assert_true(node_set_count(moved) <= sight.has_propagated ||
                (may_share && sight.has_propagated));
    assert_true(
        node_set_is_subset(went, node_set_intersect(before.roster.leaving, before.roster.aside)));
    assert_true(node_set_is_subset(was, counted) || node_set_is_majority(sight.alive, counted));
    for (uint32_t i = 0; i < GROUPS; i++) {
        struct node_set holders = id.roster.holders[i], held = before.roster.holders[i];
        /* A group only moves toward the wanted number of replicas. */
        uint32_t held_count = node_set_count(held);
        uint32_t wanted = membership_wanted_replicas(&id, PLACE_SYSTEM_GROUP + i);
        assert_in_range(node_set_count(holders), wanted < held_count ? wanted : held_count,
                        wanted > held_count ? wanted : held_count);
        assert_false(node_set_overlaps(
            node_set_minus(holders, held),
            node_set_union(node_set_union(node_set_minus(holders, sight.alive), sight.full),
                           id.roster.leaving)));
        assert_false(node_set_overlaps(holders, id.roster.gone));
    }
    assert_int_equal(id.roster.version, before.roster.version + outcome.changed);
    assert_true(outcome.changed == (outcome.text[0] != 0));
    return outcome.changed;
}

static void run_until_stable(struct node_set alive, struct node_set dead)
{
    for (int steps = 0; see(alive, dead), step(); steps++)
        assert_true(steps < 4 * NODE_MASK_MAX);
}

static void test_drawn_clusters(void **state)
{
    for (uint64_t seed = 1; seed <= 1000; seed++) {
        struct prng prng;
        prng_init(&prng, seed);
        found(1 + (uint32_t)prng_below(&prng, 7));
        for (uint32_t i = 1; i < 100; i++) {
            struct node_set some = node_set_from_mask(prng_next(&prng)),
                            others = node_set_from_mask(prng_next(&prng));
            see(node_set_union(some, others), node_set_from_mask(prng_next(&prng)));
            sight.full = node_set_intersect(node_set_intersect(some, others),
                                            node_set_from_mask(prng_next(&prng)));
            sight.has_propagated = prng_chance(&prng, 0.5);
            uint8_t verb = (uint8_t)(1 + prng_below(&prng, ADMIN_COMMANDS_END));
            if (verb < ADMIN_COMMANDS_END)
                order(verb, 1 + (uint32_t)prng_below(&prng, id.n_nodes + 2), i);
            else
                step();
        }
        for (uint32_t machine = 100; machine < 103; machine++)
            assert_int_equal(order(ADMIN_JOIN, machine, machine), 0);
        run_until_stable(node_set_upto(NODE_SET_MAX), NODE_SET_EMPTY);
        assert_true(node_set_is_empty(node_set_union(id.roster.leaving, id.roster.aside)));
        for (uint32_t i = 0; i < GROUPS; i++)
            assert_int_equal(node_set_count(id.roster.holders[i]),
                             membership_wanted_replicas(&id, PLACE_SYSTEM_GROUP + i));
    }
}

static void test_dead_node_returns(void **state)
{
    found(4);
    run_until_stable(node_set_from_mask(0xb), NODE_SET_EMPTY);
    assert_int_equal(id.roster.version, 0);
    run_until_stable(node_set_from_mask(0xb), node_set_from_mask(0x4));
    assert_true(node_set_equal(id.roster.spare, node_set_from_mask(0x4)) &&
                node_set_equal(id.roster.holders[0], node_set_from_mask(0xb)) &&
                node_set_is_empty(id.roster.gone));
    run_until_stable(node_set_from_mask(0xf), NODE_SET_EMPTY);
    assert_true(node_set_is_empty(id.roster.aside) &&
                node_set_equal(id.roster.holders[0], node_set_from_mask(0xb)));
}

static void test_disk_was_only_not_mounted(void **state)
{
    found(3);
    assert_int_equal(order(ADMIN_JOIN, 3, 77), 0);
    assert_true(outcome.node == 4 && node_set_equal(id.roster.leaving, node_set_from_mask(0x4)));
    assert_int_equal(order(ADMIN_JOIN, 3, 77), 0);
    assert_true(outcome.node == 4 && !outcome.changed);
    see(node_set_from_mask(0xb), NODE_SET_EMPTY);
    assert_true(step());
    assert_int_equal(order(ADMIN_RECOMMISSION, 3, 0), ERR_OBJECT_NOT_IN_PREREQUISITE_STATE);
    see(node_set_from_mask(0xf), NODE_SET_EMPTY);
    assert_int_equal(order(ADMIN_RECOMMISSION, 3, 0), ERR_OBJECT_NOT_IN_PREREQUISITE_STATE);
    see(node_set_from_mask(0x7), NODE_SET_EMPTY);
    assert_int_equal(order(ADMIN_DECOMMISSION, 4, 0), ERR_OBJECT_NOT_IN_PREREQUISITE_STATE);
    assert_int_equal(order(ADMIN_RECOMMISSION, 3, 0), 0);
    assert_int_equal(order(ADMIN_DECOMMISSION, 4, 0), 0);
    run_until_stable(node_set_from_mask(0x7), NODE_SET_EMPTY);
    assert_true(node_set_equal(id.roster.gone, node_set_from_mask(0x8)) &&
                node_set_equal(id.roster.holders[1], node_set_from_mask(0x7)));
}

/* Each node loses its disk as soon as the previous replacement is active. The test also runs with
 * an extra node without replicas, whose own loss would be harmless. */
static void test_disks_lost_in_turn(void **state)
{
    for (int spares = 0; spares < 2; spares++) {
        struct node_set alive = node_set_upto(NODE_SET_MAX);
        found(3);
        assert_int_equal(spares ? order(ADMIN_JOIN, 4, 4) : 0, 0);
        run_until_stable(alive, NODE_SET_EMPTY);
        assert_true(node_set_equal(store_identity_counted(&id), node_set_from_mask(0x7)));
        for (uint32_t lost = 3; lost >= 1; lost--) {
            node_set_remove(&alive, lost);
            see(alive, NODE_SET_EMPTY);
            assert_int_equal(order(ADMIN_JOIN, lost, lost), 0);
            while (node_set_has(id.roster.aside, id.n_nodes)) {
                assert_true(node_set_is_majority(alive, store_identity_counted(&id)));
                see(alive, NODE_SET_EMPTY);
                assert_true(step());
            }
            assert_true(node_set_is_subset(store_identity_counted(&id), alive));
            assert_true(node_set_count(store_identity_counted(&id)) >= PLACE_REPLICAS);
        }
    }
}

static void test_repeated_joins_are_refused(void **state)
{
    found(3);
    sight.joined_lately = true;
    for (uint64_t nonce = 1; nonce <= 5; nonce++)
        assert_int_equal(order(ADMIN_JOIN, 3, nonce), 0);
    assert_int_equal(order(ADMIN_JOIN, 3, 6), ERR_OBJECT_NOT_IN_PREREQUISITE_STATE);
}

/* Checks that the record survives encoding, and returns its size. */
static size_t check_encoding(void)
{
    struct buf bytes = {0};
    struct err err;
    store_identity_encode(&id, &bytes);
    assert_int_equal(store_identity_decode(bytes.data, bytes.len, &before, &err), 0);
    assert_memory_equal(&before.roster, &id.roster, sizeof id.roster);
    for (uint32_t i = 0; i < id.n_nodes; i++) {
        assert_int_equal(before.nodes[i].generation, id.nodes[i].generation);
        assert_int_equal(before.nodes[i].first_group, id.nodes[i].first_group);
        assert_int_equal(before.nodes[i].removed_version, id.nodes[i].removed_version);
    }
    size_t len = bytes.len;
    buf_done(&bytes);
    return len;
}

static void test_numbers_are_reused(void **state)
{
    struct node_set all = node_set_upto(NODE_SET_MAX);
    found(NODE_MASK_MAX);
    id.node_id = 1;
    for (uint32_t number = NODE_MASK_MAX + 1; number <= STORE_NODES_MAX; number++) {
        assert_int_equal(order(ADMIN_JOIN, number, number), 0);
        assert_int_equal(outcome.node, number);
    }
    assert_int_equal(order(ADMIN_JOIN, 1000, 1), ERR_PROGRAM_LIMIT_EXCEEDED);
    id.roster.spare = id.roster.aside;
    id.roster.aside = NODE_SET_EMPTY;
    static const uint32_t leaving[] = {STORE_NODES_MAX, 2, 65};
    for (uint32_t generation = 1; generation <= 2; generation++) {
        for (uint32_t i = 0; i < 3; i++) {
            see(all, NODE_SET_EMPTY);
            assert_int_equal(order(ADMIN_DECOMMISSION, leaving[i], 0), 0);
            run_until_stable(all, NODE_SET_EMPTY);
        }
        for (uint32_t i = 0; i < 3; i++) {
            assert_int_equal(order(ADMIN_JOIN, 1000 * generation + i, 1), 0);
            assert_int_equal(outcome.node, leaving[i]);
            assert_int_equal(id.nodes[leaving[i] - 1].generation, generation);
            assert_int_equal(id.nodes[leaving[i] - 1].first_group, GROUPS + 1);
        }
        assert_true(node_set_equal(store_identity_known(&id), all));
        assert_true(check_encoding() < 40 * STORE_NODES_MAX);
    }
}

static void test_spares_share_records(void **state)
{
    struct node_set all = node_set_upto(NODE_SET_MAX);
    found(5);
    run_until_stable(all, NODE_SET_EMPTY);
    for (uint64_t round = 1; round <= 2; round++) { /* The second round replaces the nodes. */
        for (uint32_t machine = 100; machine < 120; machine++)
            assert_int_equal(order(ADMIN_JOIN, machine, round), 0);
        uint32_t version = id.roster.version;
        run_until_stable(all, NODE_SET_EMPTY);
        assert_int_equal(id.roster.version - version, round);
        assert_int_equal(node_set_count(id.roster.spare), 20);
    }
    assert_int_equal(node_set_count(id.roster.gone), 20);
}

static void test_finalize(void **state)
{
    found(3);
    sight.levels[1] = sight.levels[2] = RPC_LEVEL;
    sight.levels[3] = CLUSTER_VERSION_OLDEST;
    assert_int_equal(order(ADMIN_FINALIZE, 0, 0), ERR_OBJECT_NOT_IN_PREREQUISITE_STATE);
    sight.levels[3] = RPC_LEVEL;
    sight.alive = sight.in_place = sight.current = node_set_from_mask(0x3);
    assert_int_equal(order(ADMIN_FINALIZE, 0, 0), ERR_OBJECT_NOT_IN_PREREQUISITE_STATE);
    assert_int_equal(order(ADMIN_REPLACE, 3, 0), 0);
    assert_int_equal(id.level, CLUSTER_VERSION_OLDEST);
    assert_int_equal(order(ADMIN_FINALIZE, 0, 0), 0);
    assert_true(id.level == RPC_LEVEL && outcome.changed && !outcome.done);
    sight.current = node_set_from_mask(0x1);
    assert_int_equal(order(ADMIN_FINALIZE, 0, 0), 0);
    assert_true(!outcome.changed && !outcome.done);
    sight.current = node_set_from_mask(0x3);
    assert_int_equal(order(ADMIN_FINALIZE, 0, 0), 0);
    assert_true(!outcome.changed && outcome.done);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_drawn_clusters),
        cmocka_unit_test(test_dead_node_returns),
        cmocka_unit_test(test_disk_was_only_not_mounted),
        cmocka_unit_test(test_disks_lost_in_turn),
        cmocka_unit_test(test_repeated_joins_are_refused),
        cmocka_unit_test(test_numbers_are_reused),
        cmocka_unit_test(test_spares_share_records),
        cmocka_unit_test(test_finalize),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
