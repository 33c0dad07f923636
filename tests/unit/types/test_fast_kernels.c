/* Tests that kernels give the same values and errors with and without their fast paths. */
#include <math.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>

#include <cmocka.h>

#include "base/config/optimization.h"
#include "base/prng.h"
#include "types/func/kern.h"
#include "types/type/datetime/tz.h"
#include "types/type/numeric/numeric.h"

enum { ROWS = 3 };
#define PICK(prng, list) (list)[prng_below(prng, sizeof(list) / sizeof *(list))]

enum input { NONE, NUMERIC, SCALE, FLOAT4, FLOAT8, TIME, TEMPLATE, ZONE, UNIT };

static const struct subject {
    func_kernel kernel;
    uint32_t result_type;
    enum input inputs[3];
} subjects[] = {
    {kernel_numeric_add, TYPE_NUMERIC, {NUMERIC, NUMERIC}},
    {kernel_numeric_sub, TYPE_NUMERIC, {NUMERIC, NUMERIC}},
    {kernel_numeric_mul, TYPE_NUMERIC, {NUMERIC, NUMERIC}},
    {kernel_numeric_div, TYPE_NUMERIC, {NUMERIC, NUMERIC}},
    {kernel_numeric_mod, TYPE_NUMERIC, {NUMERIC, NUMERIC}},
    {kernel_numeric_cmp, TYPE_INT4, {NUMERIC, NUMERIC}},
    {kernel_numeric_round, TYPE_NUMERIC, {NUMERIC, SCALE}},
    {kernel_numeric_trunc, TYPE_NUMERIC, {NUMERIC, SCALE}},
    {kernel_numeric_floor, TYPE_NUMERIC, {NUMERIC}},
    {kernel_numeric_ceil, TYPE_NUMERIC, {NUMERIC}},
    {kernel_sql_1708, TYPE_NUMERIC, {NUMERIC}},
    {kernel_sql_1710, TYPE_NUMERIC, {NUMERIC}},
    {kernel_numeric_int2, TYPE_INT2, {NUMERIC}},
    {kernel_numeric_int4, TYPE_INT4, {NUMERIC}},
    {kernel_numeric_int8, TYPE_INT8, {NUMERIC}},
    {kernel_float4_numeric, TYPE_NUMERIC, {FLOAT4}},
    {kernel_float8_numeric, TYPE_NUMERIC, {FLOAT8}},
    {kernel_timestamptz_to_char, TYPE_TEXT, {TIME, TEMPLATE}},
    {kernel_timestamptz_zone, TYPE_INT8, {ZONE, TIME}},
    {kernel_timestamptz_trunc_zone, TYPE_INT8, {UNIT, TIME, ZONE}},
    {kernel_extract_timestamptz, TYPE_NUMERIC, {UNIT, TIME}},
};

/* Prefers values near powers of two, and near the ties and carries of decimal rounding. */
static int128 random_integer(struct prng *p, uint64_t bits_max)
{
    uint128 limit = (uint128)1 << prng_below(p, bits_max + 1), value = limit;
    if (prng_chance(p, 0.4)) {
        value = ((uint128)prng_next(p) << 64 | prng_next(p)) % limit;
    } else if (prng_chance(p, 0.8)) {
        for (value = (uint128)prng_range(p, 1, 25); value < limit / 10;)
            value *= 10;
    }
    return ((int128)value + prng_range(p, -1, 1)) * (prng_chance(p, 0.3) ? -1 : 1);
}

static int16_t random_scale(struct prng *p, uint64_t most)
{
    return (int16_t)prng_below(p, prng_below(p, most + 1) + 1);
}

static double random_float(struct prng *p)
{
    static const double special[] = {-0.0, INFINITY, NAN, 5e-324, 1e15, 999999.5};
    double value = (double)random_integer(p, 56);
    if (prng_chance(p, 0.02))
        return PICK(p, special);
    return value / pow(prng_chance(p, 0.5) ? 2 : 10, random_scale(p, 30));
}

static struct bytes_view random_bytes(struct prng *p, enum input input, struct arena *arena)
{
    static const char *const zones[] = {
        "UTC", "est", "MSK", "+3", "ABCDEFGHIJKLM5", "ABCDEFGHIJKLM6", "?"};
    static const char *const units[] = {"epoch", "day", "hour"};
    static const char *const pieces[] = {"YYYY", "-",  "MM", "DD", "FM",  "th",
                                         "Mon",  "\"", "\\", "J",  "HH24"};
    if (input == NUMERIC) {
        struct numeric value = numeric_of_i128(random_integer(p, 76), random_scale(p, 42), arena);
        if (prng_chance(p, 0.01))
            value.kind = prng_chance(p, 0.5) ? NUMERIC_NAN : NUMERIC_NEG_INF;
        return numeric_close_num(&value, arena).u.bytes;
    }
    const char *text = input == ZONE ? PICK(p, zones) : input == UNIT ? PICK(p, units) : "";
    for (int left = input == TEMPLATE ? random_scale(p, 90) : 0; left; left--)
        text = arena_printf(arena, "%s%s", text, PICK(p, pieces));
    return view_of(text, (uint32_t)strlen(text));
}

static void fill_vector(struct prng *p, enum input input, struct vec *v, struct arena *arena)
{
    static const enum phys_kind forms[] = {PHYS_INT64, PHYS_INT128, PHYS_BYTES, PHYS_BYTES};
    static const enum phys_kind kinds[] = {
        [SCALE] = PHYS_INT32, PHYS_FLOAT32, PHYS_FLOAT64, PHYS_INT64};
    vec_alloc(v,
              input == NUMERIC ? PICK(p, forms)
              : input <= TIME  ? kinds[input]
                               : PHYS_BYTES,
              ROWS, arena);
    if (input == NUMERIC && v->kind != PHYS_BYTES)
        v->dec_scale = random_scale(p, NUMERIC_DEC128_DIGITS);
    for (uint32_t row = 0; row < ROWS; row++) {
        if (v->kind == PHYS_BYTES)
            ((struct bytes_view *)v->data)[row] = random_bytes(p, input, arena);
        else if (v->kind == PHYS_INT128)
            ((int128 *)v->data)[row] = random_integer(p, 126);
        else if (v->kind == PHYS_INT64)
            ((int64_t *)v->data)[row] = (int64_t)random_integer(p, input == TIME ? 57 : 62);
        else if (input == SCALE)
            ((int32_t *)v->data)[row] = random_scale(p, 22) - 1;
        else if (input == FLOAT4)
            ((float *)v->data)[row] = (float)random_float(p);
        else
            ((double *)v->data)[row] = random_float(p);
    }
    v->form = prng_chance(p, 0.5) ? VEC_CONST : VEC_FLAT;
}

/* Returns the results of a call, or its error, as text. */
static const char *run(const struct subject *subject, struct func_call call, bool is_fast)
{
    struct vec out;
    struct err err = {0};
    optimization_values[OPTIMIZATION_ID_small_numeric_kernels] = is_fast;
    optimization_values[OPTIMIZATION_ID_small_numeric_division] = is_fast;
    optimization_values[OPTIMIZATION_ID_datetime_argument_reuse] = is_fast;
    optimization_values[OPTIMIZATION_ID_extract_fixed_point] = is_fast;
    vec_alloc(&out, (enum phys_kind)type_info(subject->result_type)->phys, ROWS, call.arena);
    call.out = &out;
    if (subject->kernel(&call, &err))
        return arena_printf(call.arena, "row %u: %s", call.failed, err.message);
    struct buf text = {0};
    for (uint32_t i = 0; i < call.n; i++) {
        struct datum value = vec_datum(&out, call_row(&call, i));
        assert_true(value.null || !type_out(call.env, subject->result_type, &value, &text, &err));
        buf_put_text(&text, value.null ? "null|" : "|");
    }
    const char *result = arena_strdup(call.arena, buf_text(&text));
    buf_done(&text);
    return result;
}

static void fast_paths_change_nothing(void **state)
{
    static const uint16_t some_rows[] = {0, 2};
    uint64_t seed_count = getenv("SEEDS") ? strtoull(getenv("SEEDS"), NULL, 10) : 200000;
    struct arena arena;
    arena_init(&arena, NULL);
    for (uint64_t seed = 0; seed < seed_count; seed++, arena_reset(&arena)) {
        struct prng p;
        prng_init(&p, seed);
        const struct subject *subject = &PICK(&p, subjects);
        struct vec args[3];
        struct func_call call = {.args = args, .arena = &arena, .env = &type_env_default};
        call.n = (uint32_t)prng_range(&p, 1, ROWS);
        call.sel = call.n == 2 ? some_rows : NULL;
        for (; call.n_args < 3 && subject->inputs[call.n_args]; call.n_args++)
            fill_vector(&p, subject->inputs[call.n_args], &args[call.n_args], &arena);
        const char *wanted = run(subject, call, false), *got = run(subject, call, true);
        if (strcmp(wanted, got) != 0)
            fail_msg("seed %llu: %s instead of %s", (unsigned long long)seed, got, wanted);
    }
    arena_done(&arena);
}

static void every_abbreviation_is_found(void **state)
{
    struct tz_offset wanted, got;
    for (uint32_t i = 0; tz_abbrev_nth(i, &wanted); i++) {
        assert_true(tz_abbrev(wanted.abbrev, strlen(wanted.abbrev), &got.seconds, &got.dst));
        assert_int_equal(got.seconds, wanted.seconds);
    }
    assert_false(tz_abbrev("es", 2, &got.seconds, &got.dst));
    assert_false(tz_abbrev("", 0, &got.seconds, &got.dst));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(fast_paths_change_nothing),
        cmocka_unit_test(every_abbreviation_is_found),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
