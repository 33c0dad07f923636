/* Tests the planning of tablets and of batches of rebalancing steps in clusters with many Raft
 * groups: how much moves when a node joins, convergence, zones, and balancing by load. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "base/prng.h"
#include "storage/placement/balance_batch.h"
#include "storage/placement/group_plan.h"
#include "storage/placement/tablet_plan.h"

#define MIB (UINT64_C(1) << 20)
#define GIB (UINT64_C(1) << 30)
enum { COPIES_PER_NODE = 3 };

static struct balance_view view;
static struct balance_share shares[NODE_SET_MAX + 1];
static struct prng prng;
static uint32_t n_nodes, n_zones;
static double transfer_failures; /* The probability that a leadership transfer fails. */
static uint32_t pinned_group;    /* The group whose transfers always fail, or 0. */

/* What one call of settle has done. */
struct effort {
    uint64_t bytes;
    uint32_t moves, records, transfers;
};

static void add_nodes(uint32_t total)
{
    n_nodes = total;
    view.nodes = node_set_upto(total);
    for (uint32_t a = 1; a <= total; a++) {
        view.free_bytes[a] = GIB << 20;
        for (uint32_t b = 1; n_zones && b <= total; b++)
            if (a != b && a % n_zones == b % n_zones)
                node_set_add(&view.zones.others[a], b);
    }
    view.groups_goal = balance_groups_goal(&view, total);
}

static void form(uint64_t seed, uint32_t zones)
{
    prng_init(&prng, seed);
    view = (struct balance_view){.is_calm = true, .n_groups = 4, .load_gain_min = 1000};
    for (uint32_t i = 0; i < view.n_groups; i++)
        view.groups[i] = (struct balance_group){node_set_upto(3), 1 + i % 3};
    n_zones = zones;
    transfer_failures = 0;
    pinned_group = 0;
    add_nodes(3);
}

static void carry_out(const struct balance_batch *batch, struct effort *effort)
{
    uint8_t sent[NODE_SET_MAX + 1] = {0};
    uint8_t received[NODE_SET_MAX + 1] = {0};
    bool is_named[2 + PLACE_DATA_GROUPS_MAX] = {0};
    for (const struct balance_step *s = batch->steps; s < batch->steps + batch->n_steps; s++) {
        assert_int_equal(balance_moves_leader(s), balance_moves_leader(batch->steps));
        for (int k = 0; k < (s->back ? 2 : 1); k++) {
            uint32_t id = k ? s->back : s->group;
            const struct balance_group *g = &view.groups[id - 1];
            assert_false(is_named[id]);
            is_named[id] = true;
            assert_int_equal(g->leader == (k ? s->to : s->from), balance_moves_leader(s));
            if (s->kind != BALANCE_COPY)
                continue;
            assert_true(++sent[g->leader] <= COPIES_PER_NODE);
            assert_true(++received[k ? s->from : s->to] <= COPIES_PER_NODE);
            effort->bytes += g->bytes;
            effort->moves++;
        }
        effort->transfers += balance_moves_leader(s);
        if (balance_moves_leader(s) && s->group == pinned_group)
            view.groups[s->group - 1].resists_transfer = true;
        else if (s->kind == BALANCE_COPY || !prng_chance(&prng, transfer_failures))
            balance_apply(&view, s);
    }
}

/* Carries out batches, as the balancer does, until no step is left. */
static struct effort settle(void)
{
    static struct balance_view planned;
    static struct balance_batch batch;
    struct effort effort = {0};
    struct balance_step first;
    bool has_prepared = false;
    for (uint32_t n = 0; balance_next(&view, &first), first.kind; n++) {
        assert_true(n < 500);
        planned = view;
        balance_plan_batch(&planned, &first, COPIES_PER_NODE, !has_prepared, &batch);
        has_prepared = batch.steps[0].prepares_move;
        effort.records += !balance_moves_leader(batch.steps);
        if (first.kind == BALANCE_ADD)
            view = planned;
        else
            carry_out(&batch, &effort);
    }
    for (uint32_t i = 0; i < view.n_groups; i++) {
        assert_int_equal(node_set_count(view.groups[i].holders), PLACE_REPLICAS);
        assert_int_equal(zone_excess(&view.zones, view.groups[i].holders, PLACE_REPLICAS), 0);
    }
    balance_count(&view, shares);
    return effort;
}

static void raise_groups(uint32_t n_groups)
{
    view.groups_goal = n_groups;
    settle();
    assert_int_equal(view.n_groups, 1 + n_groups);
}

/* ---- splitting groups ---- */

/* Splits the first data group, as auto_regroup.c does. Returns the effort of the rebalancing. */
static struct effort split_first_group(uint64_t tablet_bytes_max)
{
    static struct group_facts facts[PLACE_DATA_GROUPS_MAX];
    struct balance_group *source = &view.groups[1];
    struct group_view groups = {.groups = facts,
                                .count = view.n_groups - 1,
                                .node_count = n_nodes,
                                .bytes = source->bytes,
                                .tablet_bytes_max = tablet_bytes_max,
                                .group_bytes_max = 16 * tablet_bytes_max};
    for (uint32_t i = 0; i < groups.count; i++)
        facts[i] = (struct group_facts){
            .id = i + 2, .holders = source[i].holders, .bytes = source[i].bytes};

    uint32_t part_count = group_plan_split(&groups, facts).part_count;
    for (uint32_t i = 1; i < part_count; i++)
        view.groups[group_plan_take_spare(&groups, facts)->id - 1].model = facts[0].id;
    assert_int_equal(settle().bytes, 0);

    view.tablet_bytes_max = tablet_bytes_max;
    for (struct balance_group *g = source; g < view.groups + view.n_groups; g++) {
        if (!g->model && g != source)
            continue;
        assert_true(node_set_equal(g->holders, source->holders));
        g->bytes = groups.bytes / part_count;
        g->has_ranges = true;
        g->model = 0;
    }
    return settle();
}

static void test_split_group_reaches_all_nodes(void **state)
{
    for (uint64_t seed = 0; seed < 60; seed++) {
        uint32_t zones = seed % 2 ? 0 : 3;
        uint32_t total = (uint32_t)(zones ? 6 + (seed / 2 % 4 * 3) : 4 + (seed / 2 % 12));
        uint64_t tablet_bytes = seed % 3 ? MIB : GIB;
        uint64_t part_bytes = 3 * tablet_bytes;
        form(seed, zones);
        add_nodes(total);
        settle();

        view.groups[1].bytes = total * part_bytes;
        struct effort effort = split_first_group(tablet_bytes);
        assert_in_range(100 * effort.bytes / (part_bytes * 3 * (total - 3)), 100, 119);
        for (uint32_t node = 1; node <= total; node++) {
            assert_int_equal(shares[node].bytes, 3 * part_bytes);
            assert_int_equal(shares[node].led_bytes, part_bytes);
        }
    }
}

static void test_unequal_groups_move_one_share(void **state)
{
    for (uint64_t seed = 1; seed <= 200; seed++) {
        uint64_t total = 0;
        form(seed, 0);
        raise_groups(seed % 2 ? 12 : 24);
        for (uint32_t i = 1; i < view.n_groups; i++) {
            view.groups[i].bytes = i > 12 && seed % 4 ? 0 : GIB / 4 + prng_below(&prng, GIB / 2);
            total += view.groups[i].bytes;
        }
        transfer_failures = 0.3;
        add_nodes(4);
        assert_in_range(100 * settle().bytes / (total * 3 / 4), 80, 119);
    }
}

/* ---- hashed tables ---- */

static struct tablet_facts facts_of(uint32_t tablets, uint64_t bytes)
{
    return (struct tablet_facts){.tablets = tablets,
                                 .groups = tablets < 3 ? tablets : 3,
                                 .bytes = bytes,
                                 .has_ranges = bytes > 512 * MIB * tablets,
                                 .size_max = 512 * MIB,
                                 .n_groups = 3,
                                 .n_nodes = 3,
                                 .n_cores = 1,
                                 .can_add_groups = true};
}

static struct tablet_plan plan_for(struct tablet_facts facts)
{
    return tablet_plan_of(&facts);
}

static void test_tablet_rules(void **state)
{
    /* A table with ranges is copied neither for its size nor for its load. */
    struct tablet_facts f = facts_of(1, 5 * GIB);
    f.overload = 9;
    assert_int_equal(plan_for(f).tablets, 0);

    /* A large table of an upgraded cluster loses its hash, unless that has a purpose. */
    f = facts_of(27, 5 * GIB);
    assert_int_equal(plan_for(f).tablets, 1);
    f.requested = 27;
    assert_int_equal(plan_for(f).tablets, 0);
    f.requested = 0;
    f.needs_hash = f.is_cold = true;
    assert_int_equal(plan_for(f).tablets, 0);

    /* A hot table gets a group for each core, in steps that its load must justify. */
    f = facts_of(1, MIB);
    f.overload = 1;
    assert_true(plan_for(f).tablets == 3 && plan_for(f).n_groups == 3);
    f.n_cores = 16;
    assert_true(plan_for(f).tablets == 12 && plan_for(f).n_groups == 12);
    f.tablets = f.groups = f.n_groups = 12;
    assert_int_equal(plan_for(f).tablets, 0);
    f.overload = 12;
    assert_true(plan_for(f).tablets == 48 && plan_for(f).n_groups == 48);
    f.overload = 0;
    f.is_cold = true;
    assert_int_equal(plan_for(f).tablets, 1);
}

/* ---- large clusters ---- */

static uint32_t count_partners(uint32_t node)
{
    struct node_set partners = NODE_SET_EMPTY;
    for (uint32_t i = 1; i < view.n_groups; i++)
        if (node_set_has(view.groups[i].holders, node))
            partners = node_set_union(partners, view.groups[i].holders);
    return node_set_count(partners) - 1;
}

static void test_hundred_nodes(void **state)
{
    for (uint32_t zones = 0; zones <= 3; zones += 3) {
        uint32_t partners = 0;
        form(1, zones);
        add_nodes(99);
        raise_groups(768);
        for (uint32_t node = 1; node <= 99; node++) {
            assert_in_range(shares[node].copies, 23, 24);
            assert_in_range(shares[node].leads, 7, 8);
            assert_true(count_partners(node) >= 3);
            partners += count_partners(node);
        }
        assert_in_range(partners / 99, 5, 12); /* Random choices would give about 37. */
        for (uint32_t i = 1; i < view.n_groups; i++)
            view.groups[i].bytes = GIB + prng_below(&prng, 2 * GIB);
        settle();
        assert_true(balance_skew(&view) <= 1.15);
        add_nodes(102);
        struct effort effort = settle();
        uint64_t mean = 0;
        for (uint32_t node = 1; node <= 102; node++)
            mean += shares[node].bytes / 102;
        assert_in_range(100 * effort.bytes / (3 * mean), 80, 119);
        assert_true(effort.records * 4 <= effort.moves);
    }
}

static void test_batch_is_one_record(void **state)
{
    static struct store_identity id;
    static struct balance_batch batch;
    struct balance_step first;
    struct admin_result result;
    id = (struct store_identity){.n_nodes = 3, .n_data_groups = 3, .level = RPC_LEVEL};
    form(1, 0);
    view.groups_goal = balance_groups_goal(&view, 10);
    balance_next(&view, &first);
    balance_plan_batch(&view, &first, COPIES_PER_NODE, true, &batch);
    balance_batch_apply(&batch, &view, &id, &result);
    assert_true(id.roster.version == 1 && id.n_data_groups == 12 && id.roster.n_closed == 9);
    assert_string_equal(result.text, "add groups 5 to 13: 3 nodes share 3 data groups");
}

static void test_groups_are_limited(void **state)
{
    form(1, 0);
    assert_int_equal(balance_groups_goal(&view, 5000), 3072);
}

static void test_record_of_thousands_of_groups(void **state)
{
    static struct store_identity id, decoded;
    static struct balance_batch batch;
    struct balance_step first;
    struct admin_result result;
    id = (struct store_identity){
        .node_id = 1, .n_nodes = 30, .n_data_groups = 3, .level = RPC_LEVEL};
    for (uint32_t i = 0; i < id.n_nodes; i++)
        id.nodes[i].id = i + 1;

    form(1, 3);
    add_nodes(id.n_nodes);
    view.groups_goal = balance_groups_goal(&view, 2500);
    balance_next(&view, &first);
    balance_plan_batch(&view, &first, COPIES_PER_NODE, true, &batch);
    balance_batch_apply(&batch, &view, &id, &result);
    assert_int_equal(settle().moves, 0);

    struct buf record = {0};
    struct err err;
    store_identity_encode(&id, &record);
    assert_in_range(record.len, 1, 26000);
    assert_int_equal(store_identity_decode(record.data, record.len, &decoded, &err), 0);
    assert_int_equal(decoded.n_data_groups, 3072);
    buf_done(&record);
}

/* ---- load ---- */

static uint64_t find_most_led_load(void)
{
    uint64_t most = 0;
    for (uint32_t node = 1; node <= n_nodes; node++)
        most = shares[node].led_load > most ? shares[node].led_load : most;
    return most;
}

static void test_hot_groups_are_separated(void **state)
{
    form(1, 0);
    raise_groups(24);
    for (uint32_t i = 1; i < view.n_groups; i++)
        view.groups[i].load = view.groups[i].leader == 1 ? 5000 : 0;
    assert_int_equal(settle().moves, 0);
    assert_int_equal(find_most_led_load(), 15000);

    /* The busy groups are all on three of six nodes, so replicas have to move. */
    form(1, 0);
    add_nodes(6);
    raise_groups(12);
    for (uint32_t i = 1; i < view.n_groups; i++) {
        uint32_t first = i <= 6 ? 1 : 4;
        view.groups[i] = (struct balance_group){
            node_set_minus(node_set_upto(first + 2), node_set_upto(first - 1)), first + i % 3, GIB,
            .load = i <= 6 ? 5000 : 0};
    }
    assert_true(settle().moves > 0);
    for (uint32_t node = 1; node <= 6; node++)
        assert_true(shares[node].load == 15000 && shares[node].copies == 6);
}

/* The three original groups are busy while two nodes join, and the new groups are idle. */
static void test_busy_groups_leave_no_node_without_a_leader(void **state)
{
    uint32_t uneven = 0;
    for (uint64_t seed = 1; seed <= 2000; seed++) {
        form(seed, 0);
        transfer_failures = 0.3;
        for (uint32_t total = 4; total <= 5; total++) {
            for (uint32_t i = 1; i <= 3; i++) {
                view.groups[i].load = 100 + prng_below(&prng, 800);
                view.groups[i].bytes = prng_below(&prng, MIB);
            }
            add_nodes(total);
            settle();
            for (uint32_t node = 1; node <= total; node++)
                uneven += shares[node].leads < 1 || shares[node].leads > 2;
        }
    }
    assert_int_equal(uneven, 0);
}

/* A long transaction keeps one leadership from moving. The new node still gets its replicas. */
static void test_failing_transfer_blocks_no_moves(void **state)
{
    for (uint64_t seed = 1; seed <= 120; seed++) {
        form(seed / 12, 0);
        raise_groups(12);
        for (uint32_t i = 1; i < view.n_groups; i++)
            view.groups[i].bytes = prng_below(&prng, GIB);
        pinned_group = 2 + (uint32_t)(seed % 12);
        view.groups[pinned_group - 1].demand.is_resting = true; /* Rule 6 leaves it alone. */
        add_nodes(4);
        settle();
        assert_int_equal(shares[4].copies, 9);
    }
}

static void test_noise_causes_no_oscillation(void **state)
{
    static struct balance_view steady;
    for (uint64_t seed = 1; seed <= 60; seed++) {
        form(seed, seed % 2 ? 0 : 3);
        add_nodes(3 + (uint32_t)prng_below(&prng, 10));
        raise_groups(seed % 3 ? 24 : 48);
        for (uint32_t i = 1; i < view.n_groups; i++) {
            view.groups[i].bytes = prng_below(&prng, GIB) << prng_below(&prng, 3);
            view.groups[i].load = prng_below(&prng, 2000) << prng_below(&prng, 5);
        }
        settle();
        steady = view;
        /* A move that was just below its threshold can still happen, but such moves run out. */
        uint32_t late_steps = 0;
        for (int round = 0; round < 60; round++) {
            for (uint32_t i = 1; i < view.n_groups; i++) {
                view.groups[i].bytes = steady.groups[i].bytes * (99 + prng_below(&prng, 3)) / 100;
                view.groups[i].load = steady.groups[i].load * (98 + prng_below(&prng, 5)) / 100;
            }
            struct effort effort = settle();
            late_steps += round >= 30 && effort.moves + effort.transfers;
        }
        assert_in_range(late_steps, 0, 3);
    }
}

static void test_tablets_option_adds_groups_only_for_many_cores(void **state)
{
    assert_int_equal(tablet_plan_groups_for_option(48, 3, 48), 48);
    assert_int_equal(tablet_plan_groups_for_option(1024, 3, 24), 24);
    assert_int_equal(tablet_plan_groups_for_option(48, 3, 12), 0);
    assert_int_equal(tablet_plan_groups_for_option(12, 3, 48), 0);
    assert_int_equal(tablet_plan_groups_for_option(36, 24, 48), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_split_group_reaches_all_nodes),
        cmocka_unit_test(test_unequal_groups_move_one_share),
        cmocka_unit_test(test_tablet_rules),
        cmocka_unit_test(test_tablets_option_adds_groups_only_for_many_cores),
        cmocka_unit_test(test_hundred_nodes),
        cmocka_unit_test(test_batch_is_one_record),
        cmocka_unit_test(test_groups_are_limited),
        cmocka_unit_test(test_record_of_thousands_of_groups),
        cmocka_unit_test(test_hot_groups_are_separated),
        cmocka_unit_test(test_busy_groups_leave_no_node_without_a_leader),
        cmocka_unit_test(test_failing_transfer_blocks_no_moves),
        cmocka_unit_test(test_noise_causes_no_oscillation),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
