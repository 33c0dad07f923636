/* Tests the costs of cold blocks, outdated versions, spills and transfers, and their training. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "planner/cost/live_cost.h"
#include "planner/learn/cost_fit.h"

static double price(uint16_t kind, struct live_state state)
{
    struct plan_work work = {.width = 8, .stored = 100, .storage.bytes = 1e8f};
    struct cost_rows rows = {
        .in = {1e6, 1e6}, .in_width = {8, 8}, .scanned = 1e6, .asked = 1e4, .out = 1e6};
    struct cost_time run = {0}, build = {0};
    live_cost_add(&state, cost_fit_shipped(), kind, &work, &rows, &run, &build);
    return cost_sum(&run) + cost_sum(&build);
}

static void test_only_shortages_and_changes_cost(void **state)
{
    struct live_state roomy = {1e9, 1e9}, cold = {1e7, 1e9}, tight = {1e9, 1e7};
    for (int kind = 0; kind < PLAN_OP_COUNT; kind++)
        assert_true(price(kind, roomy) == 0);
    assert_true(price(PLAN_OP_SCAN, cold) > 0);
    assert_true(price(PLAN_OP_LOOKUP_JOIN, cold) > 5 * price(PLAN_OP_SCAN, cold));
    assert_true(price(PLAN_OP_HASH_JOIN, tight) > 0 && price(PLAN_OP_SORT, tight) > 0);
    assert_true(price(PLAN_OP_LOOKUP_JOIN, tight) == 0);
    assert_true(price(PLAN_OP_SCAN, (struct live_state){1e9, 1e9, 0.1}) > 0);
}

static void test_prices_are_fitted_and_stored(void **state)
{
    for (enum live_cost cost = 0; cost < LIVE_COSTS; cost++) {
        struct cost_scales scales = *cost_fit_shipped(), loaded;
        struct live_times times = {0};
        struct cost_actual row = {.example.amounts[COST_SCAN_ROW] = 1e5f};
        row.measured.cpu = 5000 + cost_fit_predict(&row.example, &scales);
        row.live[cost] = (float)(1000 / live_cost_unit_us(cost));
        for (int i = 0; i < 20; i++)
            cost_fit_add_live(&times, &row, &scales);
        assert_true(cost_fit_improve_live(&times, &scales));
        assert_false(cost_fit_improve_live(&times, &scales));
        struct learned_store *store = learned_store_create();
        cost_fit_adopt(store, &(struct fitted_model){scales}, 1);
        cost_fit_load(store, &loaded);
        learned_store_destroy(store);
        for (enum live_cost other = 0; other < LIVE_COSTS; other++)
            assert_true(loaded.live[other] == (other == cost ? 5 : 1));
        assert_true(live_cost_transfer_scale(&loaded) == (cost == LIVE_RECEIVED_BYTE ? 3 : 1));
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_only_shortages_and_changes_cost),
                                       cmocka_unit_test(test_prices_are_fitted_and_stored)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
