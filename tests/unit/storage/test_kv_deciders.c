/* test_kv_deciders.c: which participants prepare early (transactions.md, C11). */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "storage/tablet/store_int.h"
#include "storage/txn/gateway/kv_deciders.h"

/* A region has three nodes, and is named by the first. A set of nodes is a string of digits. */
enum { ANYWHERE = 0, FRA = 1, IAD = 7, NODE_COUNT = 9 };
enum { FIRST = PLACE_DATA_GROUP_FIRST, SECOND, GROUP_COUNT = SECOND };
enum { SPACE_A = 100, SPACE_B, RECORD_VERSION = 5 };

static struct store_route_entry routes[GROUP_COUNT];
static struct store_peer peers[1 + NODE_COUNT];
static struct store store = {.node = NODE_COUNT, .routes = routes, .peers = peers};
static struct kv kv = {.store = &store};
static struct kv_txn txn = {.kv = &kv};

static struct node_set parse_nodes(const char *digits)
{
    struct node_set nodes = NODE_SET_EMPTY;
    for (; *digits; digits++)
        node_set_add(&nodes, (uint32_t)(*digits - '0'));
    return nodes;
}

static void place(uint32_t group, uint32_t tablespace, uint32_t home, const char *holders)
{
    routes[group - 1] = (struct store_route_entry){.config = {.group_id = group, .nodes = {1}},
                                                   .tablespace = tablespace,
                                                   .home_node = home,
                                                   .is_in_place = true};
    node_set_store(&routes[group - 1].holders, parse_nodes(holders));
}

static int set_up(void **state)
{
    static const char *const regions[] = {"123", "456", "789"};
    for (uint32_t node = 1; node <= NODE_COUNT; node++) {
        node_set_store(&peers[node].region, parse_nodes(regions[(node - 1) / 3]));
        peers[node].report = (struct store_report){0};
    }

    store.level = RPC_LEVEL;
    store.n_routes = store.published_group_count = GROUP_COUNT;
    store.membership.has_regions = true;
    store.membership.version = RECORD_VERSION;
    place(PLACE_SYSTEM_GROUP, TABLESPACE_DEFAULT, ANYWHERE, "147");
    return 0;
}

/* Checks both orders of the participants. If only one is early, it must be the second group. */
static uint32_t count_early(void)
{
    uint32_t forward[] = {FIRST, SECOND}, backward[] = {SECOND, FIRST};
    store_regions_confirm_moves(&store);
    uint32_t count = kv_deciders_sort(&txn, forward, 2);
    assert_int_equal(kv_deciders_sort(&txn, backward, 2), count);

    assert_int_equal(forward[0], count == 1 ? SECOND : FIRST);
    assert_int_equal(forward[1], count == 1 ? FIRST : SECOND);
    assert_int_equal(backward[0], SECOND);
    assert_int_equal(backward[1], FIRST);
    return count;
}

static void test_groups_that_meet_their_policies(void **state)
{
    place(FIRST, SPACE_A, ANYWHERE, "147");
    place(SECOND, SPACE_B, ANYWHERE, "258");
    assert_int_equal(count_early(), 0);
    place(SECOND, SPACE_B, FRA, "123");
    assert_int_equal(count_early(), 1);
    place(FIRST, SPACE_A, FRA, "123");
    assert_int_equal(count_early(), 0);
    place(FIRST, SPACE_A, IAD, "789");
    assert_int_equal(count_early(), 2);
}

static void test_one_tablespace_stays_local_after_a_repair(void **state)
{
    place(FIRST, SPACE_A, FRA, "123");
    place(SECOND, SPACE_A, FRA, "124");
    assert_int_equal(count_early(), 0);
    place(FIRST, SPACE_A, FRA, "125");
    assert_int_equal(count_early(), 0);
    place(FIRST, SPACE_B, FRA, "123");
    assert_int_equal(count_early(), 2);
}

static void test_new_policy_counts_before_the_first_move(void **state)
{
    place(FIRST, SPACE_A, ANYWHERE, "147");
    place(SECOND, SPACE_B, FRA, "258");
    assert_int_equal(count_early(), 1);
    place(FIRST, SPACE_A, FRA, "123");
    assert_int_equal(count_early(), 2);
    place(SECOND, SPACE_B, ANYWHERE, "123");
    assert_int_equal(count_early(), 2);
    place(SECOND, SPACE_B, IAD, "123");
    assert_int_equal(count_early(), 2);
}

static void start_last_move(uint32_t tablespace, const char *holders)
{
    place(FIRST, SPACE_A, ANYWHERE, "147");
    place(SECOND, tablespace, ANYWHERE, "124");
    store_regions_assign(&routes[SECOND - 1], parse_nodes(holders));
}

static void test_heartbeat_confirms_a_move(void **state)
{
    start_last_move(SPACE_B, "148");
    peers[1].report = (struct store_report){.roster_version = RECORD_VERSION - 1, .in_place = true};
    peers[2].report = (struct store_report){.roster_version = RECORD_VERSION, .in_place = true};
    peers[4].report = (struct store_report){.roster_version = RECORD_VERSION};
    assert_int_equal(count_early(), 1);
    peers[4].report.in_place = true;
    assert_int_equal(count_early(), 0);

    /* The next record moves only other groups. */
    store.membership.version++;
    store_regions_assign(&routes[SECOND - 1], parse_nodes("148"));
    assert_int_equal(count_early(), 0);
}

static void test_local_replica_confirms_a_move(void **state)
{
    start_last_move(SPACE_B, "149");
    assert_int_equal(count_early(), 1);
    node_set_store(&routes[SECOND - 1].settled, parse_nodes("149"));
    assert_int_equal(count_early(), 0);
}

static void test_moves_that_endanger_no_promise(void **state)
{
    start_last_move(SPACE_A, "148");
    assert_int_equal(count_early(), 0);

    start_last_move(SPACE_B, "125");
    place(PLACE_SYSTEM_GROUP, TABLESPACE_DEFAULT, ANYWHERE, "124");
    assert_int_equal(count_early(), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup(test_groups_that_meet_their_policies, set_up),
        cmocka_unit_test_setup(test_one_tablespace_stays_local_after_a_repair, set_up),
        cmocka_unit_test_setup(test_new_policy_counts_before_the_first_move, set_up),
        cmocka_unit_test_setup(test_heartbeat_confirms_a_move, set_up),
        cmocka_unit_test_setup(test_local_replica_confirms_a_move, set_up),
        cmocka_unit_test_setup(test_moves_that_endanger_no_promise, set_up),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
