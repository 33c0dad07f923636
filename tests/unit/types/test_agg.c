/* What aggregate states may cost: memory follows the values kept, not the rows seen. */
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

#include "types/func/aggregate/agg.h"
#include "types/type/type.h"

enum { OID_MAX_TEXT = 2129, ROWS = 4000 };

/* Every row raises the maximum, and is longer than the one before. */
static void test_rising_maximum(void **state)
{
    struct arena arena, scratch;
    struct err err;
    uint32_t type = TYPE_TEXT;
    arena_init(&arena, NULL);
    arena_init(&scratch, NULL);
    struct agg_call call = {.agg = agg_info(OID_MAX_TEXT),
                            .arg_types = &type,
                            .n_args = 1,
                            .result_type = type,
                            .arena = &arena,
                            .env = &type_env_default};
    _Alignas(16) uint8_t max[256];
    char text[ROWS + 100];
    assert_true(call.agg->state_bytes <= sizeof max);
    agg_init(&call, max);
    for (int i = 0; i < ROWS; i++) {
        struct vec v;
        int len = 100 + i;
        memset(text, 'x', sizeof text);
        struct datum d = {
            .kind = PHYS_BYTES, .dec_scale = -1, .u.bytes = view_of(text, (uint32_t)len)};
        vec_const(&v, &d, 1, &scratch);
        assert_int_equal(agg_step(&call, &v, NULL, 1, NULL, 0, max, &scratch, &err), 0);
        arena_reset(&scratch);
    }
    struct vec out;
    uint8_t *states[] = {max};
    assert_int_equal(agg_final(&call, states, 0, 1, &out, &scratch, &err), 0);
    assert_int_equal(vec_datum(&out, 0).u.bytes.len, ROWS + 99);
    assert_true(arena.total_bytes < 64 * 1024);
    arena_done(&arena);
    arena_done(&scratch);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_rising_maximum)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
