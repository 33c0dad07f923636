/* test_learn.c: the learned store, the model of row counts, and the fit of the cost constants. */
#include <math.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/hash.h"
#include "planner/learn/cost_fit.h"
#include "planner/learn/row_model.h"

static uint64_t transfer(struct learned_store *from, uint64_t after, struct learned_store *to)
{
    struct learned_range range = {after, after ? 0 : UINT64_MAX, .bytes_max = 40};
    while (range.after < learned_store_last_change(from)) {
        struct buf bytes = {0};
        range.after = learned_store_encode(from, range, &bytes);
        assert_true(bytes.len < 2 * range.bytes_max);
        assert_true(learned_store_merge(to, bytes.data, bytes.len));
        buf_done(&bytes);
    }
    return range.after;
}

static uint64_t value_of(struct learned_store *store, uint64_t key)
{
    uint64_t value = 0;
    learned_store_get(store, LEARNED_ROWS, key, &value, sizeof value);
    return value;
}

/* Writes, deletions and transfers come in random order, with clocks that jump and collide. */
static void copies_converge(void **state)
{
    enum { NODES = 3, KEYS = 4, STEPS = 40 };
    for (uint64_t seed = 0; seed < 500; seed++) {
        struct learned_store *stores[NODES];
        uint64_t sent[NODES * NODES] = {0};
        for (int i = 0; i < NODES; i++)
            stores[i] = learned_store_create();
        for (uint64_t step = 0; step < STEPS + NODES * NODES; step++) {
            uint64_t r = hash_u64(step, seed), pair = step < STEPS ? r % 9 : step - STEPS;
            if (step < STEPS && (r >> 8 & 1))
                learned_store_put(stores[pair / NODES], LEARNED_ROWS, (r >> 16) % KEYS, &r,
                                  r >> 24 & 3 ? sizeof r : 0, r >> 32 & 7);
            else
                sent[pair] = transfer(stores[pair / NODES], sent[pair], stores[pair % NODES]);
        }
        for (int i = NODES; i-- > 0;) {
            for (uint64_t key = 0; key < KEYS; key++)
                assert_int_equal(value_of(stores[i], key), value_of(stores[0], key));
            learned_store_destroy(stores[i]);
        }
    }
}

static void the_store_is_bounded(void **state)
{
    struct learned_store *store = learned_store_create();
    uint64_t key = 1;
    learned_store_put(store, LEARNED_PLAN_PINS, key, &key, sizeof key, 0);
    for (; key <= 50000; key++)
        learned_store_put(store, LEARNED_ROWS, key, &key, sizeof key, 0);
    assert_int_equal(value_of(store, 1), 0);
    assert_int_equal(value_of(store, 50000), 50000);
    assert_int_equal(learned_store_get(store, LEARNED_PLAN_PINS, 1, &key, sizeof key), sizeof key);
    learned_store_destroy(store);
}

/* The hash is repaired, so that the mutations reach the decoder. */
static void mutated_bytes_are_merged_whole_or_not_at_all(void **state)
{
    struct learned_store *from = learned_store_create(), *to = learned_store_create();
    for (uint64_t key = 0; key < 6; key++)
        learned_store_put(from, LEARNED_ROWS, key, &key, key, 0);
    uint32_t refused = 0;
    for (uint64_t seed = 0; seed < 20000; seed++) {
        struct buf bytes = {0};
        uint64_t r = hash_u64(seed, 0), before = learned_store_last_change(to);
        learned_store_encode(from, LEARNED_RANGE_ALL, &bytes);
        bytes.len -= 8 + (r >> 60 ? 0 : (r >> 40) % 100);
        bytes.data[r % bytes.len] = (uint8_t)(r >> 32);
        buf_put_le64(&bytes, hash_bytes(bytes.data, bytes.len, 0));
        if (!learned_store_merge(to, bytes.data, bytes.len)) {
            assert_int_equal(learned_store_last_change(to), before);
            refused++;
        }
        buf_done(&bytes);
    }
    assert_in_range(refused, 1, 19999);
    learned_store_destroy(from);
    learned_store_destroy(to);
}

static void errors_go_to_the_smallest_set(void **state)
{
    struct learned_store *store = learned_store_create();
    struct arena arena;
    arena_init(&arena, NULL);
    struct row_factor factors[] = {{.keys = {1, 0, 2}, .prior_variance = 1},
                                   {.keys = {3, 0, 4}, .prior_variance = 1}};
    const uint16_t numbers[] = {0, 1};
    struct row_estimate estimates[] = {{0, log(100), 2, numbers}, {1, log(10), 1, numbers}};
    struct row_model model = {2, 2, factors, estimates};
    struct row_count low[] = {{ROW_COUNT_LOWER_BOUND, 5}, {ROW_COUNT_UNKNOWN, 500}};
    row_model_learn(store, &model, low, 0, &arena);
    assert_false(row_model_has_moved(store, &model));

    struct row_count counts[] = {{ROW_COUNT_EXACT, 500}, {ROW_COUNT_EXACT, 500}};
    row_model_learn(store, &model, counts, 0, &arena);
    assert_true(row_model_has_moved(store, &model));
    uint64_t settled = learned_store_last_change(store);
    row_model_learn(store, &model, counts, 0, &arena);
    assert_int_equal(learned_store_last_change(store), settled);
    factors[0].keys[ROW_KEY_CONSTANTS] = 5;
    assert_true(fabs(row_model_predict(store, &factors[0]).value - log(50)) < 0.01);
    assert_true(fabs(row_model_predict(store, &factors[1]).value - log(0.1)) < 0.01);
    arena_done(&arena);
    learned_store_destroy(store);
}

static void a_lower_bound_protects_its_factors(void **state)
{
    struct learned_store *store = learned_store_create();
    struct arena arena;
    arena_init(&arena, NULL);
    struct row_factor factors[] = {{.keys = {1}, .prior_variance = 1},
                                   {.keys = {2}, .prior_variance = 1}};
    const uint16_t numbers[] = {0, 1};
    struct row_estimate estimates[] = {{0, log(1000), 1, numbers}, {1, log(1000), 2, numbers}};
    struct row_count counts[] = {{ROW_COUNT_LOWER_BOUND, 990}, {ROW_COUNT_EXACT, 10}};
    row_model_learn(store, &(struct row_model){2, 2, factors, estimates}, counts, 0, &arena);
    assert_true(row_model_predict(store, &factors[0]).value == 0);
    assert_true(fabs(row_model_predict(store, &factors[1]).value - log(0.01)) < 0.01);
    arena_done(&arena);
    learned_store_destroy(store);
}

static void a_fit_finds_the_slow_operation(void **state)
{
    enum { COUNT = 200 };
    static struct cost_example examples[COUNT];
    struct cost_scales truth = *cost_fit_shipped(), scales = truth;
    truth.of[COST_LOOKUP] *= 3;
    for (uint32_t i = 0; i < COUNT; i++) {
        examples[i].template = i;
        examples[i].amounts[COST_LOOKUP] = (float)(hash_u64(i, 1) % 10000);
        examples[i].amounts[COST_HASH_FIND] = (float)(hash_u64(i, 2) % 1000000);
        examples[i].cpu_us = (float)cost_fit_predict(&examples[i], &truth);
    }
    assert_false(cost_fit_improve(examples, 10, &scales));
    assert_true(cost_fit_improve(examples, COUNT, &scales));
    assert_false(cost_fit_improve(examples, COUNT, &scales));
    struct learned_store *store = learned_store_create();
    cost_fit_adopt(store, &(struct fitted_model){scales}, 0);
    cost_fit_load(store, &scales);
    for (uint32_t k = 0; k < COST_COUNT; k++)
        assert_true(fabsf(scales.of[k] / truth.of[k] - 1) < 0.2f);
    learned_store_destroy(store);
}

static void hashing_a_row_never_costs_less_than_probing(void **state)
{
    enum { COUNT = 100 };
    static struct cost_example examples[COUNT];
    struct cost_scales scales;
    for (uint32_t i = 0; i < COUNT; i++) {
        examples[i].amounts[i % 2 ? COST_HASH_PUT : COST_HASH_FIND] = 1e6f;
        examples[i].cpu_us = i % 2 ? 1000 : 10000;
    }
    cost_fit(examples, COUNT, cost_fit_shipped(), &scales);
    assert_true(cost_fit_predict(&examples[1], &scales) >
                0.99 * cost_fit_predict(&examples[0], &scales));
}

static void unmeasured_constants_follow_the_others(void **state)
{
    enum { COUNT = 400, MEASURED = 40 };
    static struct cost_example examples[COUNT];
    const struct cost_scales *shipped = cost_fit_shipped();
    struct cost_scales scales;
    for (uint32_t i = 0; i < COUNT; i++) {
        examples[i].amounts[i % MEASURED] = 1e6f;
        examples[i].cpu_us = (float)cost_fit_predict(&examples[i], shipped) / 3;
    }
    cost_fit(examples, COUNT, shipped, &scales);
    assert_true(scales.of[MEASURED] < shipped->of[MEASURED] / 2);
}

static void pins_are_relayed_and_outlast_deletions(void **state)
{
    struct learned_store *stores[3];
    uint64_t value = 1;
    for (int i = 0; i < 3; i++) {
        stores[i] = learned_store_create();
        learned_store_put(stores[i], LEARNED_ROWS, 1, &value, sizeof value, 0);
    }
    learned_store_put(stores[0], LEARNED_PLAN_PINS, 1, &value, sizeof value, 0);
    transfer(stores[0], 1, stores[1]);
    transfer(stores[1], 1, stores[2]);
    for (uint64_t key = 2; key < 50000; key++)
        learned_store_put(stores[2], LEARNED_PLAN_PINS, key, "", 0, 0);
    assert_true(learned_store_get(stores[2], LEARNED_PLAN_PINS, 1, &value, sizeof value));
    for (int i = 0; i < 3; i++)
        learned_store_destroy(stores[i]);
}

static void a_fit_finds_the_slow_network(void **state)
{
    struct cost_scales scales = *cost_fit_shipped();
    struct network_waits waits = {0};
    for (int i = 0; i < 100; i++)
        cost_fit_add_wait(&waits, 200, i ? 2000 : 1e9);
    assert_true(cost_fit_improve_network(&waits, &scales));
    assert_false(cost_fit_improve_network(&waits, &scales));
    struct learned_store *store = learned_store_create();
    cost_fit_adopt(store, &(struct fitted_model){scales}, 0);
    cost_fit_load(store, &scales);
    learned_store_destroy(store);
    struct cost_time run, build;
    cost_op_scaled(&(struct plan_machine){0}, &scales, PLAN_OP_SCAN,
                   &(struct plan_work){.flags = PLAN_WORK_REMOTE}, &(struct cost_rows){0}, &run,
                   &build);
    assert_in_range((uint64_t)run.network, 1400, 1600);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(copies_converge),
        cmocka_unit_test(the_store_is_bounded),
        cmocka_unit_test(mutated_bytes_are_merged_whole_or_not_at_all),
        cmocka_unit_test(errors_go_to_the_smallest_set),
        cmocka_unit_test(a_lower_bound_protects_its_factors),
        cmocka_unit_test(a_fit_finds_the_slow_operation),
        cmocka_unit_test(hashing_a_row_never_costs_less_than_probing),
        cmocka_unit_test(unmeasured_constants_follow_the_others),
        cmocka_unit_test(a_fit_finds_the_slow_network),
        cmocka_unit_test(pins_are_relayed_and_outlast_deletions),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
