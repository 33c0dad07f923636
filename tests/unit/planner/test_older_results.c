/* test_older_results.c: the stored states of an index, and which of them admit new rows. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "planner/catalog/older_results.h"

static void test_states(void **state)
{
    static const struct {
        enum older_results results;
        bool is_hidden;
        const char *refusal;
    } cases[] = {
        {RESULTS_CURRENT, false},
        {RESULTS_UNEXAMINED, false},
        {RESULTS_AFFECTED, true},
        {RESULTS_UNCOMPARED, true,
         "index \"i\" cannot enforce its constraint until it is verified"},
        {RESULTS_OUTDATED, true, "index \"i\" cannot enforce its constraint until it is rebuilt"},
    };
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        uint32_t stored = older_results_encode(cases[i].results);
        assert_int_equal(older_results_decode(stored), cases[i].results);
        assert_int_equal(older_results_hide_index(stored), cases[i].is_hidden);

        struct cat_key_part key = {.results = cases[i].results};
        struct cat_index index = {.name = "i", .valid = true, .n_keys = 1, .keys = &key};
        struct cat_relation table = {.n_indexes = 1, .indexes = &index};
        struct err err = {0};
        assert_int_equal(older_results_check_writable(&table, &err),
                         cases[i].refusal ? ERR_OBJECT_NOT_IN_PREREQUISITE_STATE : 0);
        assert_string_equal(err.message, cases[i].refusal ? cases[i].refusal : "");
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_states)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
