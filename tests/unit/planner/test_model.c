/* Tests the tree ensemble, the trained cost model and its safeguards, on synthetic
 * pipelines whose true times are known. */
#include <math.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>

#include <cmocka.h>

#include "base/prng.h"
#include "planner/cost/choice.h"

enum { LEARNED = 600, HELD = 300, TREES = 40, LEAVES = 8 };

static struct cost_example examples[LEARNED + HELD], *const held = examples + LEARNED;
static struct cost_model model, other;

/* Generates examples for a machine on which all work takes twice the analytic estimate, and probing
 * a large hash table takes eight times the estimate. */
static int make_examples(void **state)
{
    struct prng p;
    prng_init(&p, 3);
    for (struct cost_example *e = examples; e < examples + LEARNED + HELD; e++) {
        double scan_us = 100 + (double)prng_below(&p, 2000),
               probe_us = (double)prng_below(&p, 2000);
        e->features[COST_FEATURE_SOURCE_ROWS] = 10;
        e->features[COST_FEATURE_TABLE_BYTES] = (float)prng_below(&p, 40) / 10;
        e->amounts[COST_SCAN_ROW] = (float)(scan_us / cost_constants[COST_SCAN_ROW].us);
        e->amounts[COST_HASH_FIND] = (float)(probe_us / cost_constants[COST_HASH_FIND].us);
        double us = 2 * scan_us + probe_us * (e->features[COST_FEATURE_TABLE_BYTES] > 2 ? 8 : 2);
        /* One example in 50 is an outlier. */
        e->cpu_us = (float)(us * (prng_below(&p, 50) ? 1 : 30));
    }
    cost_model_train(NULL, examples, LEARNED, TREES, LEAVES, &model);
    return 0;
}

static void test_learns_and_is_let_in(void **state)
{
    struct cost_grade analytic, trained;
    cost_model_grade(NULL, held, HELD, &analytic);
    cost_model_grade(&model, held, HELD, &trained);
    assert_true(analytic.errors[0] >= 2 && trained.errors[0] < 1.1 && trained.errors[1] < 1.25);
    assert_null(cost_grade_objection(&trained, &analytic));
    assert_non_null(cost_grade_objection(&trained, &trained));
    cost_model_grade(&model, held, 10, &trained);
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
    cost_model_train(&model, shuffled, LEARNED, TREES, LEAVES, &other);
    cost_model_grade(&model, held, HELD, &now);
    cost_model_grade(&other, held, HELD, &candidate);
    assert_non_null(cost_grade_objection(&candidate, &now));
}

static void test_same_bytes_in_any_order(void **state)
{
    static struct cost_example turned[LEARNED];
    struct buf a = {0}, b = {0}, c = {0};
    for (int i = 0; i < LEARNED; i++)
        turned[i] = examples[LEARNED - 1 - i];
    cost_model_train(NULL, turned, LEARNED, TREES, LEAVES, &other);
    cost_model_encode(&model, &a);
    cost_model_encode(&other, &b);
    assert_true(cost_model_decode(a.data, a.len, &other));
    cost_model_encode(&other, &c);
    assert_true(a.len == b.len && a.len == c.len);
    assert_memory_equal(a.data, b.data, a.len);
    assert_memory_equal(a.data, c.data, a.len);
    buf_done(&a);
    buf_done(&b);
    buf_done(&c);
}

static void test_range_and_no_trees(void **state)
{
    struct cost_example e = examples[0];
    bool in_range = true;
    cost_model_predict(&model, &e, &in_range);
    assert_true(in_range);
    e.features[COST_FEATURE_REMOTE] = 1;
    cost_model_predict(&model, &e, &in_range);
    assert_false(in_range);
    other.n_trees = 0;
    assert_true(cost_model_predict(&other, &e, NULL) == cost_model_predict(NULL, &e, NULL));
}

/* Fails when cost.def or feature.def has changed without `make train-default`. */
static void test_shipped(void **state)
{
    assert_true(cost_model_shipped(&other));
    assert_true(other.n_trees == 100 && other.n_examples > 1000);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_learns_and_is_let_in),
                                       cmocka_unit_test(test_shuffled_times_are_refused),
                                       cmocka_unit_test(test_same_bytes_in_any_order),
                                       cmocka_unit_test(test_range_and_no_trees),
                                       cmocka_unit_test(test_shipped)};
    return cmocka_run_group_tests(tests, make_examples, NULL);
}
