/* Tests that every input that the fast path plain_in accepts gets the same value from type_in and
 * type_store. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/prng.h"
#include "types/type/plain_in.h"
#include "types/type/type.h"

#define NUMERIC(precision, scale) (((precision) << 16 | ((scale) & 0x7ff)) + 4)

static const struct sample {
    uint32_t oid;
    int32_t typmod;
    const char *text;
} samples[] = {
    {TYPE_INT2, -1, "-32768"},
    {TYPE_INT4, -1, "2147483647"},
    {TYPE_INT8, -1, "-922337203685477580"},
    {TYPE_NUMERIC, NUMERIC(5, 2), "-999.9"},
    {TYPE_NUMERIC, NUMERIC(18, 0), "999999999999999999"},
    {TYPE_NUMERIC, NUMERIC(18, 17), "9.0000000000000001"},
    {TYPE_DATE, -1, "2000-02-29"},
    {TYPE_DATE, -1, "0001-12-31"},
    {TYPE_TIMESTAMP, 0, "1999-12-31 23:59:59"},
    {TYPE_TEXT, -1, "a text of some length"},
    {TYPE_VARCHAR, 4 + 13, "twelve bytes"},
    {TYPE_BPCHAR, 4 + 13, "ab"},
    {TYPE_BPCHAR, 4 + 3, "ab"},
    {TYPE_BPCHAR, -1, "ab "},
};

static bool check_text(const struct sample *s, const char *text, size_t len, struct arena *arena)
{
    struct type_storage st = type_storage(s->oid, s->typmod);
    struct datum value, want;
    struct vec v;
    struct err err;
    vec_alloc(&v, (enum phys_kind)st.kind, 2, arena);
    v.dec_scale = st.dec_scale;
    if (!plain_in(s->oid, s->typmod, text, len, &v, 1, arena))
        return false;
    if (type_in(&type_env_default, s->oid, s->typmod, text, len, arena, &value, &err) ||
        type_store(s->oid, s->typmod, &value, arena, &want, &err))
        fail_msg("\"%.*s\" was taken: %s", (int)len, text, err.message);
    struct datum got = vec_datum(&v, 1);
    assert_int_equal(got.kind, want.kind);
    assert_int_equal(datum_compare(&got, &want), 0);
    return true;
}

static size_t mutate(struct prng *p, char *text, size_t len)
{
    static const char bytes[] = "0123456789990-+.: e\xc3\0";
    size_t at = prng_below(p, len + 1);
    uint64_t how = prng_below(p, 4);
    if (how == 0 && at < len) {
        memmove(text + at, text + at + 1, len - at - 1);
        return len - 1;
    }
    if (how == 1 || at == len)
        memmove(text + at + 1, text + at, len++ - at);
    text[at] = bytes[prng_below(p, sizeof bytes - 1)];
    return len;
}

static void test_agrees(void **state)
{
    struct prng p;
    struct arena arena;
    prng_init(&p, 1);
    arena_init(&arena, NULL);
    for (const struct sample *s = samples; s < samples + sizeof samples / sizeof *samples; s++) {
        assert_true(check_text(s, s->text, strlen(s->text), &arena));
        for (int round = 0; round < 5000; round++) {
            char text[64];
            size_t len = strlen(s->text);
            memcpy(text, s->text, len + 1);
            for (int i = 0; i <= round % 4; i++)
                len = mutate(&p, text, len);
            (void)check_text(s, text, len, &arena);
            arena_reset(&arena);
        }
    }
    arena_done(&arena);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_agrees)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
