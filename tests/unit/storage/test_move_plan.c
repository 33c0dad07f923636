/* Tests the plans for moving and sharding tables on a simulated cluster. Its costs differ from
 * those that the planner assumes, its measurements are noisy, and its clients always saturate the
 * busiest core. No table rests after a move, so only the plans themselves prevent oscillation. */
#include <math.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "base/encoding/key_bucket.h"
#include "base/prng.h"
#include "storage/placement/move_plan.h"
#include "storage/placement/stripe_plan.h"
#include "storage/tablet/place.h"

enum {
    NODES_MAX = 12,
    CORES_MAX = 8,
    GROUPS_MAX = 200,
    TABLES_MAX = 128,
    TABLETS_MAX = 256,
    SAMPLES = 4000,
    ACCESSES_MAX = 6,
    ROUNDS_MAX = 12,
    CALM_ROUNDS = 10,
    TENANTS = 36,
};
#define MB (UINT64_C(1) << 20)

typedef void transaction_fn(void);

static struct move_view view;
static struct move_group groups[GROUPS_MAX];
static struct move_table tables[TABLES_MAX];
static uint32_t tablet_groups[TABLES_MAX][TABLETS_MAX];
static struct move_foreign_key foreign_keys[TABLES_MAX];
static struct workload_sample samples[SAMPLES];
static struct kv_access accesses[SAMPLES][ACCESSES_MAX];
static double core_cpu[NODES_MAX + 1][CORES_MAX];
static uint32_t node_count, core_count, client_node_count, step_count;
static double sql_cost, follower_cost, saturation;
static struct prng prng;
static struct arena arena;

static void add_groups(uint32_t count)
{
    assert_true(PLACE_DATA_GROUP_FIRST + count <= GROUPS_MAX);
    for (; view.group_end < PLACE_DATA_GROUP_FIRST + count; view.group_end++) {
        struct move_group *g = &groups[view.group_end];
        *g = (struct move_group){.leader = 1 + view.group_end % node_count};
        for (uint32_t i = 0; i < PLACE_REPLICAS; i++)
            node_set_add(&g->holders, 1 + (view.group_end + i) % node_count);
    }
}

static void make_cluster(uint32_t nodes, uint32_t cores, double capacity, uint64_t seed)
{
    prng_init(&prng, seed);
    client_node_count = node_count = nodes;
    core_count = cores;
    step_count = 0;
    sql_cost = 3;
    follower_cost = 0.6;
    saturation = 0.99;
    view = (struct move_view){.busy_share = 0.7,
                              .groups = groups,
                              .group_end = PLACE_DATA_GROUP_FIRST,
                              .group_bytes_max = 1024 * MB,
                              .shard_bytes_max = 512 * MB,
                              .tables = tables,
                              .foreign_keys = foreign_keys,
                              .samples = samples,
                              .is_sample_sustained = true};
    for (uint32_t node = 1; node <= nodes; node++) {
        node_set_add(&view.fit, node);
        view.nodes[node] = (struct move_node){capacity, 0, cores, core_cpu[node]};
    }
    add_groups(nodes <= 3 ? 3 : nodes <= 6 ? 6 : 12);
}

static void add_tables(uint32_t count, uint32_t per_schema)
{
    for (uint32_t i = 0; i < count; i++) {
        uint32_t t = view.table_count++;
        tables[t] = (struct move_table){.id = 20000 + t,
                                        .schema = t / per_schema,
                                        .bytes = MB,
                                        .group = PLACE_DATA_GROUP_FIRST,
                                        .tablet_count = 1,
                                        .group_count = 1,
                                        .root = MOVE_NO_TABLE,
                                        .parent = MOVE_NO_TABLE,
                                        .key_type = 1};
        tablet_groups[t][0] = PLACE_DATA_GROUP_FIRST;
    }
}

static void put_in_group(uint32_t table, uint32_t group)
{
    tables[table].group = tablet_groups[table][0] = group;
}

static uint32_t draw(uint32_t count)
{
    return (uint32_t)prng_below(&prng, count);
}

/* Adds an access to the current sample. */
static void use(uint32_t table, uint64_t key, uint8_t flags)
{
    uint16_t bucket = (uint16_t)(key * UINT64_C(0x9e3779b97f4a7c15) >> (64 - KEY_BUCKET_BITS));
    uint32_t shard = key_bucket_shard(bucket, tables[table].tablet_count);
    accesses[view.sample_count][samples[view.sample_count].access_count++] = (struct kv_access){
        tables[table].id, (uint16_t)tablet_groups[table][shard], bucket, 1, flags};
}

static void charge(const struct workload_sample *s, const struct kv_access *a)
{
    const struct move_group *g = &groups[a->group];
    bool is_remote = g->leader != s->node;
    uint32_t core = place_core(a->group, core_count);
    core_cpu[s->node][s->core] += sql_cost + (is_remote ? 0.7 : 0);
    core_cpu[g->leader][core] += is_remote ? 2.4 : 1.3;
    for (uint32_t node = 0; (node = node_set_next(g->holders, node));)
        core_cpu[node][core] +=
            node != g->leader && a->flags & KV_ACCESS_WRITES ? follower_cost : 0;
}

static double pressure_of(uint32_t node)
{
    double sum = 0;
    double highest = 0;
    for (uint32_t core = 0; core < core_count; core++) {
        sum += core_cpu[node][core];
        highest = fmax(highest, core_cpu[node][core]);
    }
    view.nodes[node].cpu = sum;
    return fmax(highest, sum / view.nodes[node].capacity);
}

/* Runs the workload, and returns its throughput. */
static double measure(transaction_fn *transaction)
{
    double peak = 0;
    memset(core_cpu, 0, sizeof core_cpu);
    for (view.sample_count = 0; view.sample_count < SAMPLES; view.sample_count++) {
        struct workload_sample *s = &samples[view.sample_count];
        *s = (struct workload_sample){.node = (uint16_t)(1 + draw(client_node_count)),
                                      .core = (uint16_t)draw(core_count),
                                      .weight = 1,
                                      .accesses = accesses[view.sample_count]};
        transaction();
        for (uint32_t i = 0; i < s->access_count; i++)
            charge(s, &s->accesses[i]);
    }
    for (uint32_t node = 1; node <= node_count; node++)
        peak = fmax(peak, pressure_of(node));
    for (uint32_t node = 1; node <= node_count; node++) {
        for (uint32_t core = 0; core < core_count; core++)
            core_cpu[node][core] *= saturation / peak * (0.97 + draw(61) / 1000.0);
        view.nodes[node].is_sustained = view.nodes[node].is_busy = pressure_of(node) >= 0.7;
    }
    return SAMPLES / peak;
}

static void apply_step(const struct move_step *step)
{
    bool is_used[GROUPS_MAX] = {0};
    uint32_t group_count = 0;
    uint32_t root = step->root ? (uint32_t)(step->root - tables) : step->tables[0];
    const uint32_t *targets = step->root ? tablet_groups[root] : step->groups;
    assert_non_null(step->reason);
    assert_true(step->table_count > 0);
    for (uint32_t i = 0; i < step->tablet_count; i++) {
        assert_in_range(targets[i], PLACE_DATA_GROUP_FIRST, view.group_end - 1);
        group_count += !is_used[targets[i]];
        is_used[targets[i]] = true;
    }
    for (const uint32_t *t = step->tables; t < step->tables + step->table_count; t++) {
        assert_true(step->is_striping ? tables[*t].busy_group : !tables[*t].is_fixed);
        memcpy(tablet_groups[*t], targets, step->tablet_count * sizeof *targets);
        tables[*t].group = targets[0];
        tables[*t].tablet_count = step->tablet_count;
        tables[*t].group_count = group_count;
        tables[*t].root = step->tablet_count > 1 && !step->is_striping ? root : MOVE_NO_TABLE;
    }
    step_count++;
}

static struct move_plan plan(void)
{
    for (uint32_t group = 0; group < view.group_end; group++)
        groups[group].bytes = 0;
    for (uint32_t t = 0; t < view.table_count; t++)
        for (uint32_t i = 0; i < tables[t].tablet_count; i++)
            groups[tablet_groups[t][i]].bytes += tables[t].bytes / tables[t].tablet_count;
    arena_done(&arena);
    return move_plan_make(&view, &arena);
}

/* Carries out plans until CALM_ROUNDS in a row are empty. Returns the gain in throughput. */
static double settle(transaction_fn *transaction)
{
    double before = transaction ? measure(transaction) : 1;
    double after = before;
    for (uint32_t rounds = 0, calm = 0; calm < CALM_ROUNDS; calm++) {
        struct move_plan p = plan();
        for (uint32_t i = 0; p.is_due && i < p.step_count; i++)
            apply_step(&p.steps[i]);
        add_groups(p.groups_needed);
        calm = p.is_due ? 0 : calm;
        rounds += p.is_due;
        assert_true(rounds <= ROUNDS_MAX);
        after = transaction ? measure(transaction) : 1;
    }
    return after / before;
}

static void transfer(uint32_t first_table, uint64_t key)
{
    use(first_table, key, 0);
    use(first_table, key, 0);
    use(first_table, key, KV_ACCESS_WRITES);
    use(first_table + 1, key, KV_ACCESS_WRITES);
}

static void transfer_in_schema(void)
{
    transfer(2 * draw(TENANTS), 1);
}

static void transfer_in_rows(void)
{
    transfer(0, 1 + draw(TENANTS));
}

static void assert_pairs_together(void)
{
    for (uint32_t t = 0; t < 2 * TENANTS; t += 2) {
        assert_int_equal(tables[t].tablet_count, 1);
        assert_int_equal(tables[t].group, tables[t + 1].group);
    }
}

static void test_schemas_spread_and_stay_whole(void **state)
{
    make_cluster(9, 1, 0.15, 1);
    add_tables(2 * TENANTS, 2);
    assert_true(settle(transfer_in_schema) > 2.5);
    assert_true(step_count <= TENANTS * 5 / 4);
    assert_pairs_together();
}

/* The followers of one group are about two thirds as busy as its leader. */
static void test_three_nodes_spread_if_that_helps(void **state)
{
    for (uint64_t seed = 0; seed < 4; seed++) {
        make_cluster(3, 1, 0.15, seed);
        sql_cost = 5;
        add_tables(2 * TENANTS, 2);
        assert_true(settle(seed % 2 ? transfer_in_rows : transfer_in_schema) > 1.2);
    }
}

/* While a node leads the tables, its own clients send half of all requests. */
static void transfer_with_head_start(void)
{
    if (tables[0].tablet_count == 1 && !draw(4))
        samples[view.sample_count].node = (uint16_t)groups[PLACE_DATA_GROUP_FIRST].leader;
    transfer_in_rows();
}

static void test_local_clients_do_not_hide_the_gain(void **state)
{
    make_cluster(3, 1, 0.15, 1);
    sql_cost = 5;
    add_tables(2, 2);
    assert_true(settle(transfer_with_head_start) > 1.2);
}

static void test_unrelated_tables_of_one_schema_spread(void **state)
{
    make_cluster(9, 1, 1, 2);
    add_tables(2 * TENANTS, TABLES_MAX);
    assert_true(settle(transfer_in_schema) > 2.5);
    assert_pairs_together();
}

static void transfer_with_lookup(void)
{
    transfer_in_schema();
    if (!draw(4))
        use(2 * TENANTS, draw(100), 0);
}

static void test_lookup_table_ties_no_schemas(void **state)
{
    make_cluster(9, 1, 1, 3);
    add_tables(2 * TENANTS + 1, 2);
    for (uint32_t t = 0; t < TENANTS; t++)
        foreign_keys[view.foreign_key_count++] = (struct move_foreign_key){2 * t, 2 * TENANTS};
    assert_true(settle(transfer_with_lookup) > 2);
    assert_pairs_together();
}

static void test_rows_are_sharded_together(void **state)
{
    make_cluster(9, 1, 0.15, 4);
    add_tables(2, 2);
    assert_true(settle(transfer_in_rows) > 2.5);
    assert_int_equal(step_count, 1);
    assert_int_equal(tables[1].root, 0);
    assert_memory_equal(tablet_groups[0], tablet_groups[1], sizeof tablet_groups[0]);
}

/* Tables 0 to 2 share a key, table 3 has none and follows table 0, and table 4 is only read. */
static void order(void)
{
    uint32_t warehouse = draw(TENANTS);
    transfer(1, warehouse);
    use(draw(2) ? 4 : 3, draw(100000), 0);
    accesses[view.sample_count][4].flags =
        accesses[view.sample_count][4].table == tables[3].id ? KV_ACCESS_WRITES : 0;
    use(0, draw(10) ? warehouse : draw(TENANTS), KV_ACCESS_WRITES);
}

static void test_family_follows_keys_and_foreign_keys(void **state)
{
    make_cluster(9, 1, 1, 5);
    add_tables(5, 5);
    tables[3].key_type = 0;
    tables[1].parent = tables[3].parent = 0;
    assert_true(settle(order) > 1.5);
    for (uint32_t t = 0; t < 4; t++)
        assert_int_equal(tables[t].root, 0);
    assert_int_equal(tables[4].tablet_count, 1);
}

static void transfer_with_one_key(void)
{
    transfer(0, 7);
}

static void write_unrelated_keys(void)
{
    for (uint32_t t = 0; t < 2; t++)
        use(t, draw(100000), KV_ACCESS_WRITES);
}

static void scan_often(void)
{
    transfer_in_rows();
    use(0, 0, KV_ACCESS_SCATTERS);
}

static void test_no_sharding_without_gain(void **state)
{
    transaction_fn *const workloads[] = {transfer_with_one_key, write_unrelated_keys, scan_often};
    for (uint32_t i = 0; i < sizeof workloads / sizeof *workloads; i++) {
        make_cluster(9, 1, 1, 6);
        add_tables(2, 2);
        (void)settle(workloads[i]);
        assert_int_equal(step_count, 0);
        assert_non_null(strstr(plan().note, "would gain little"));
    }
}

static void transfer_with_unique_index(void)
{
    transfer_in_rows();
    use(1, draw(100000), KV_ACCESS_INDEX | KV_ACCESS_WRITES);
}

static void test_unique_index_must_have_the_key(void **state)
{
    for (uint32_t is_global = 0; is_global < 2; is_global++) {
        make_cluster(9, 1, 1, 17);
        add_tables(2, 2);
        tables[1].has_global_index = is_global;
        (void)settle(transfer_with_unique_index);
        assert_int_equal(tables[0].tablet_count > 1, !is_global);
        assert_int_equal(tables[1].tablet_count > 1, !is_global);
    }
}

/* The model then explains less of the leader's CPU time. */
static void test_busy_spot_is_not_passed_around(void **state)
{
    for (uint32_t seed = 0; seed < 12; seed++) {
        make_cluster(4 + seed % 6, 1, 1, seed);
        follower_cost = seed % 2 ? 0 : 2;
        sql_cost = 1 + seed;
        client_node_count = node_count - seed % 3;
        add_tables(2, 2);
        assert_true(settle(write_unrelated_keys) > 0.95);
        assert_true(step_count <= 1);
    }
}

static void test_no_moves_without_gain(void **state)
{
    make_cluster(3, 1, 1, 7); /* SQL dominates, and all nodes share it. */
    sql_cost = 20;
    add_tables(2 * TENANTS, 2);
    (void)settle(transfer_in_schema);
    assert_int_equal(step_count, 0);

    make_cluster(3, 1, 1, 8); /* All clients are on the leader's node. */
    client_node_count = groups[PLACE_DATA_GROUP_FIRST].leader = 1;
    add_tables(2 * TENANTS, 2);
    (void)settle(transfer_in_schema);
    assert_int_equal(step_count, 0);

    make_cluster(9, 1, 1, 9); /* No node is busy. */
    saturation = 0.6;
    add_tables(2 * TENANTS, 2);
    (void)settle(transfer_in_schema);
    assert_int_equal(step_count, 0);
}

static void test_short_load_only_shows_steps(void **state)
{
    make_cluster(9, 1, 1, 10);
    add_tables(2 * TENANTS, 2);
    (void)measure(transfer_in_schema);
    for (uint32_t node = 1; node <= node_count; node++)
        view.nodes[node].is_sustained = false;
    struct move_plan p = plan();
    assert_true(p.step_count > 0 && !p.is_due);
    assert_non_null(strstr(p.steps[0].reason, "node 3 is"));
}

static void test_fixed_and_resting_tables_stay(void **state)
{
    make_cluster(9, 1, 1, 11);
    add_tables(2 * TENANTS, 2);
    for (uint32_t t = 0; t < 12; t += 2)
        *(t < 6 ? &tables[t].is_fixed : &tables[t].has_moved) = true;
    assert_true(settle(transfer_in_schema) > 1.5);
    for (uint32_t t = 0; t < 12; t++)
        assert_int_equal(tables[t].group, PLACE_DATA_GROUP_FIRST);

    make_cluster(9, 1, 1, 12);
    add_tables(2, 2);
    tables[1].is_fixed = true;
    (void)settle(transfer_in_rows);
    assert_int_equal(step_count, 0);
}

static void test_unfit_nodes_get_nothing(void **state)
{
    make_cluster(9, 1, 1, 13);
    add_tables(2 * TENANTS, 2);
    node_set_remove(&view.fit, 9);
    assert_true(settle(transfer_in_schema) > 1.5);
    for (uint32_t t = 0; t < view.table_count; t++)
        assert_false(node_set_has(groups[tables[t].group].holders, 9));
}

static void test_groups_are_added_for_cores(void **state)
{
    make_cluster(3, 8, 8, 14);
    add_tables(2 * TENANTS, 2);
    assert_true(settle(transfer_in_schema) > 3);
    assert_in_range(view.group_end - PLACE_DATA_GROUP_FIRST, 12, 24);
    assert_pairs_together();
}

static void test_interrupted_move_is_completed(void **state)
{
    make_cluster(3, 1, 1, 15);
    saturation = 0.3;
    add_tables(2 * TENANTS, 2);
    put_in_group(1, 4);
    tables[1].has_moved = true;
    (void)settle(transfer_in_schema);
    assert_int_equal(step_count, 1);
    assert_int_equal(tables[0].group, 4);
}

static void test_interrupted_sharding_is_completed(void **state)
{
    transaction_fn *const workloads[] = {transfer_in_rows, write_unrelated_keys};
    for (uint32_t i = 0; i < sizeof workloads / sizeof *workloads; i++) {
        make_cluster(9, 1, 1, 18);
        add_tables(2, 2);
        (void)measure(transfer_in_rows);
        struct move_step step = plan().steps[0];
        step.table_count = 1;
        apply_step(&step);
        (void)settle(workloads[i]);
        assert_int_equal(tables[1].root, i ? MOVE_NO_TABLE : 0);
    }
}

static void test_large_group_gives_schemas_away(void **state)
{
    make_cluster(3, 1, 1, 16);
    add_tables(2 * TENANTS, 2);
    (void)settle(NULL);
    assert_int_equal(step_count, 0);
    view.group_bytes_max = 8 * MB;
    (void)settle(NULL);
    assert_int_equal(step_count, TENANTS / 3 * 2);
    assert_pairs_together();
}

static void test_tables_stay_in_their_tablespace(void **state)
{
    make_cluster(6, 1, 1, 17);
    add_tables(2 * TENANTS, 2);
    for (uint32_t group = PLACE_DATA_GROUP_FIRST + 1; group < view.group_end; group += 2) {
        groups[group].is_foreign = true;
        view.foreign_count++;
    }
    view.group_bytes_max = 8 * MB;
    (void)settle(NULL);
    assert_int_equal(step_count, TENANTS / 3 * 2);
    for (uint32_t t = 0; t < view.table_count; t++)
        assert_false(groups[tables[t].group].is_foreign);
}

static void skewed_mixture(void)
{
    uint32_t tenant = draw(1 + draw(1 + draw(TENANTS)));
    transfer(2 * tenant, tenant ? 1 : draw(1000));
}

static void test_random_clusters_reach_a_fixed_point(void **state)
{
    for (uint64_t seed = 0; seed < 30; seed++) {
        uint32_t cores = seed % 3 ? 1 : 4;
        make_cluster(3 + (uint32_t)seed % 10, cores, seed % 2 ? cores : 0.5 * cores, seed);
        sql_cost = 1 + draw(8);
        add_tables(2 * TENANTS, seed % 4 ? 2 : 8);
        view.group_bytes_max = seed % 5 ? view.group_bytes_max : 8 * MB;
        assert_true(settle(skewed_mixture) > 0.9);
        for (uint32_t t = 0; t < 2 * TENANTS; t += 2)
            assert_int_equal(tables[t].group, tables[t + 1].group);
    }
}

static void append_row(void)
{
    use(0, view.sample_count, KV_ACCESS_WRITES);
}

static void append_two_rows(void)
{
    append_row();
    use(0, SAMPLES + view.sample_count, KV_ACCESS_WRITES);
}

static void append_to_two_tables(void)
{
    append_row();
    use(1, view.sample_count, KV_ACCESS_WRITES);
}

static void append_to_either_table(void)
{
    use(draw(2), view.sample_count, KV_ACCESS_WRITES);
}

static void append_or_read_newest(void)
{
    use(0, view.sample_count, draw(10) ? KV_ACCESS_WRITES : KV_ACCESS_SCATTERS);
}

static void append_for_one_tenant(void)
{
    use(0, 7, KV_ACCESS_WRITES);
}

static void make_busy_end(double busy_seconds)
{
    make_cluster(9, 1, 1, 1);
    add_tables(2, 2);
    tables[0].is_fixed = tables[1].is_fixed = true;
    tables[0].bytes = 2048 * MB;
    tables[0].busy_group = PLACE_DATA_GROUP_FIRST;
    for (uint32_t node = 1; node <= node_count; node++)
        view.nodes[node].busy_seconds = busy_seconds;
}

static void test_busy_end_is_striped_once(void **state)
{
    make_busy_end(600);
    assert_true(settle(append_row) > 2);
    assert_int_equal(step_count, 1);
    assert_int_equal(tables[0].tablet_count, 9);
    assert_int_equal(tables[0].group_count, 9);
}

static void test_no_stripes_without_gain(void **state)
{
    static const struct {
        transaction_fn *transaction;
        double busy_seconds;
        const char *obstacle;
    } cases[] = {
        {append_row, 60, "long enough"},
        {append_two_rows, 600, "several groups"},
        {append_to_two_tables, 600, "several groups"},
        {append_to_either_table, 600, "other tables"},
        {append_or_read_newest, 600, "every stripe"},
        {append_for_one_tenant, 600, "same value"},
    };
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        make_busy_end(cases[i].busy_seconds);
        (void)settle(cases[i].transaction);
        assert_int_equal(step_count, 0);
        assert_non_null(strstr(stripe_plan_find_obstacle(&view, 0), cases[i].obstacle));
    }

    /* The time for SQL stays on the clients' nodes. */
    make_busy_end(600);
    sql_cost = 200;
    (void)settle(append_row);
    assert_int_equal(step_count, 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_schemas_spread_and_stay_whole),
        cmocka_unit_test(test_three_nodes_spread_if_that_helps),
        cmocka_unit_test(test_local_clients_do_not_hide_the_gain),
        cmocka_unit_test(test_unrelated_tables_of_one_schema_spread),
        cmocka_unit_test(test_lookup_table_ties_no_schemas),
        cmocka_unit_test(test_rows_are_sharded_together),
        cmocka_unit_test(test_family_follows_keys_and_foreign_keys),
        cmocka_unit_test(test_no_sharding_without_gain),
        cmocka_unit_test(test_unique_index_must_have_the_key),
        cmocka_unit_test(test_busy_spot_is_not_passed_around),
        cmocka_unit_test(test_no_moves_without_gain),
        cmocka_unit_test(test_short_load_only_shows_steps),
        cmocka_unit_test(test_fixed_and_resting_tables_stay),
        cmocka_unit_test(test_unfit_nodes_get_nothing),
        cmocka_unit_test(test_groups_are_added_for_cores),
        cmocka_unit_test(test_interrupted_move_is_completed),
        cmocka_unit_test(test_interrupted_sharding_is_completed),
        cmocka_unit_test(test_large_group_gives_schemas_away),
        cmocka_unit_test(test_tables_stay_in_their_tablespace),
        cmocka_unit_test(test_busy_end_is_striped_once),
        cmocka_unit_test(test_no_stripes_without_gain),
        cmocka_unit_test(test_random_clusters_reach_a_fixed_point),
    };
    arena_init(&arena, NULL);
    int failed = cmocka_run_group_tests(tests, NULL, NULL);
    arena_done(&arena);
    return failed;
}
