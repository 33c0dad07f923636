/* test_expr_leaf.c: a leaf must have the value that the compiler and the interpreter produce. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>

#include <cmocka.h>

#include "types/expr/leaf.h"

static void check_leaf(struct arena *arena, struct expr *e, const struct datum *params)
{
    struct buf leaf = {0}, compiled = {0};
    struct err err;
    assert_true(expr_leaf_write(e, &leaf));
    assert_true(expr_leaf_check(leaf.data, leaf.len));
    assert_false(expr_leaf_check(leaf.data, leaf.len - 8));

    const struct expr_env env = {.params = params, .n_params = 2};
    struct datum expected, value = expr_leaf_value(leaf.data, params, 2, arena);
    assert_int_equal(expr_leaf_value(leaf.data, params, 1, arena).null,
                     e->op == EXPR_PARAM || e->value.null);
    assert_int_equal(expr_eval_tree(NULL, &env, e, arena, &expected, &err), 0);
    leaf.len = 0;
    assert_true(expr_leaf_write(expr_const(arena, e->type, -1, &expected), &compiled));
    struct datum copy = datum_copy(&value, arena);
    assert_true(expr_leaf_write(expr_const(arena, e->type, -1, &copy), &leaf));
    assert_int_equal(leaf.len, compiled.len);
    assert_memory_equal(leaf.data, compiled.data, leaf.len);
    buf_done(&leaf);
    buf_done(&compiled);
}

static void test_constants_and_parameters(void **state)
{
    static const struct {
        uint32_t type;
        const char *text;
    } cases[] = {{TYPE_BOOL, "t"},         {TYPE_INT4, "-7"},
                 {TYPE_INT8, "1"},         {TYPE_TEXT, ""},
                 {TYPE_TEXT, "short"},     {TYPE_TEXT, "longer than an inline string"},
                 {TYPE_NUMERIC, "1.50"},   {TYPE_NUMERIC, "NaN"},
                 {TYPE_NUMERIC, "1e60"},   {TYPE_NUMERIC, "12345678901234567890.123"},
                 {TYPE_INTERVAL, "1 day"}, {TYPE_FLOAT8, "-0"}};
    struct arena arena;
    struct err err;
    arena_init(&arena, NULL);
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        struct datum params[2] = {0};
        assert_int_equal(type_in(&type_env_default, cases[i].type, -1, cases[i].text,
                                 strlen(cases[i].text), &arena, &params[1], &err),
                         0);
        struct expr *param = expr_new(&arena, EXPR_PARAM, cases[i].type, -1, 0);
        param->index = 1;
        check_leaf(&arena, param, params);
        check_leaf(&arena, expr_const(&arena, cases[i].type, -1, &params[1]), params);
        check_leaf(&arena, expr_const_null(&arena, cases[i].type, -1), params);
    }
    arena_done(&arena);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_constants_and_parameters)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
