/* test_pl.c: tests the PL/pgSQL parser with input that the SQL tests cannot send. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "parser/pl.h"

static int parse_body(const char *body, size_t length)
{
    struct pl_head head = {.name = "f"};
    struct pl_routine routine;
    struct arena arena;
    struct err err;
    err_clear(&err);
    arena_init(&arena, NULL);
    int rc = pl_parse(body, length, &head, &arena, &routine, &err);
    arena_done(&arena);
    return rc;
}

static void test_zero_byte_is_rejected_everywhere(void **state)
{
    char body[] = "declare n text; begin select 'a' /* b */ || $q$c$q$ as \"d\" into n; end";
    size_t length = sizeof body - 1;
    assert_int_equal(parse_body(body, length), ERR_OK);

    for (size_t i = 0; i < length; i++) {
        char original = body[i];
        body[i] = 0;
        assert_int_equal(parse_body(body, length), ERR_CHARACTER_NOT_IN_REPERTOIRE);
        body[i] = original;
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_zero_byte_is_rejected_everywhere)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
