/* Tests the grading, adoption and rollback of fitted cost constants, on synthetic pipelines whose
 * true times are known. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>

#include <cmocka.h>

#include "base/prng.h"
#include "planner/learn/cost_fit.h"
#include "planner/learn/cost_grade.h"

enum { LEARNED = 600, HELD = 300 };

static struct cost_example examples[LEARNED + HELD], *const held = examples + LEARNED;
static struct cost_scales model, other;

/* Generates examples for a machine on which a scan takes twice the analytic estimate, and probing
 * a hash table takes eight times the estimate. */
static int make_examples(void **state)
{
    struct prng p;
    prng_init(&p, 3);
    for (struct cost_example *e = examples; e < examples + LEARNED + HELD; e++) {
        double scan_us = 100 + (double)prng_below(&p, 2000),
               probe_us = (double)prng_below(&p, 2000);
        e->amounts[COST_SCAN_ROW] = (float)(scan_us / cost_constants[COST_SCAN_ROW].us);
        e->amounts[COST_HASH_FIND] = (float)(probe_us / cost_constants[COST_HASH_FIND].us);
        double us = 2 * scan_us + 8 * probe_us;
        /* One example in 50 is an outlier. */
        e->cpu_us = (float)(us * (prng_below(&p, 50) ? 1 : 30));
    }
    cost_fit(examples, LEARNED, cost_fit_shipped(), &model);
    return 0;
}

static void test_learns_and_is_let_in(void **state)
{
    struct cost_grade analytic, trained;
    cost_grade_measure(NULL, held, HELD, &analytic);
    cost_grade_measure(&model, held, HELD, &trained);
    assert_true(analytic.errors[0] >= 2 && trained.errors[0] < 1.1 && trained.errors[1] < 1.25);
    assert_null(cost_grade_objection(&trained, &analytic));
    assert_non_null(cost_grade_objection(&trained, &trained));
    cost_grade_measure(&model, held, 10, &trained);
    assert_non_null(strstr(cost_grade_objection(&trained, &analytic), "too few"));
}

static void test_shuffled_times_are_refused(void **state)
{
    static struct cost_example shuffled[LEARNED];
    struct cost_grade now, candidate;
    for (int i = 0; i < LEARNED; i++) {
        shuffled[i] = examples[i];
        shuffled[i].cpu_us = examples[(i * 7 + 1) % LEARNED].cpu_us;
    }
    cost_fit(shuffled, LEARNED, cost_fit_shipped(), &other);
    cost_grade_measure(&model, held, HELD, &now);
    cost_grade_measure(&other, held, HELD, &candidate);
    assert_non_null(cost_grade_objection(&candidate, &now));
}

static void test_rollback_restores_the_former_model(void **state)
{
    struct learned_store *store = learned_store_create();
    struct fitted_model found;
    assert_false(cost_fit_roll_back(store, 1));
    cost_fit_adopt(store, &(struct fitted_model){model, 100}, 1);
    assert_false(cost_fit_find(store, FITTED_FORMER, &found));
    cost_fit_adopt(store, &(struct fitted_model){*cost_fit_shipped(), 200, true}, 1);
    assert_true(cost_fit_find(store, FITTED_CURRENT, &found));
    assert_true(found.example_count == 200 && found.is_promoted);
    assert_true(cost_fit_roll_back(store, 1));
    assert_true(cost_fit_find(store, FITTED_CURRENT, &found));
    assert_true(found.example_count == 100 && !found.is_promoted);
    assert_float_equal(found.scales.of[COST_HASH_FIND], model.of[COST_HASH_FIND], 0.01);
    assert_true(cost_fit_roll_back(store, 1));
    assert_false(cost_fit_find(store, FITTED_CURRENT, &found));
    assert_memory_equal(&found.scales, cost_fit_shipped(), sizeof found.scales);
    assert_false(cost_fit_roll_back(store, 1));
    learned_store_destroy(store);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_learns_and_is_let_in),
                                       cmocka_unit_test(test_shuffled_times_are_refused),
                                       cmocka_unit_test(test_rollback_restores_the_former_model)};
    return cmocka_run_group_tests(tests, make_examples, NULL);
}
