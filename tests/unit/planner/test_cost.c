/* Formulas of the cost model, and statistics built from samples of skewed columns. */
#include <math.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>

#include <cmocka.h>

#include "base/buf.h"
#include "base/prng.h"
#include "planner/cost/cost.h"
#include "planner/stat/stat.h"
#include "types/type/type.h"

/* ---- formulas ---- */

static double price(uint16_t kind, const struct plan_work *w, const struct cost_rows *r)
{
    struct cost_time run, build;
    cost_op(&(struct plan_machine){0}, kind, w, r, &run, &build);
    assert_true(run.cpu >= 0 && run.storage >= 0 && run.network >= 0);
    assert_true(build.cpu >= 0 && build.storage >= 0 && build.network >= 0);
    assert_true(isfinite(cost_sum(&run)) && isfinite(cost_sum(&build)));
    return cost_sum(&run) + cost_sum(&build);
}

static struct plan_work some_work(struct prng *p)
{
    return (struct plan_work){.width = (float)prng_below(p, 500),
                              .cold = (float)prng_below(p, 100),
                              .terms = (uint16_t)prng_below(p, 10),
                              .keys = (uint16_t)prng_below(p, 5),
                              .calls = (uint16_t)prng_below(p, 5),
                              .columns = (uint16_t)prng_below(p, 20),
                              .tests = (uint16_t)prng_below(p, 3),
                              .spans = (uint16_t)prng_below(p, 100),
                              .tablets = (uint16_t)(1 + prng_below(p, 16)),
                              .storage = {(float)prng_below(p, 1 << 24),
                                          (float)prng_below(p, 3) / 2},
                              .flags = (uint16_t)prng_below(p, 16)};
}

static void test_more_never_costs_less(void **state)
{
    struct prng p;
    prng_init(&p, 1);
    for (int i = 0; i < 20000; i++) {
        uint16_t kind = (uint16_t)(i % PLAN_OP_COUNT);
        struct plan_work w = some_work(&p), wider = w;
        double scale = pow(10, (double)prng_below(&p, 8));
        struct cost_rows r = {.in = {scale * (double)prng_below(&p, 9), scale},
                              .in_width = {8, 40},
                              .scanned = scale * 3,
                              .sifted = scale,
                              .asked = scale,
                              .out = scale * (double)prng_below(&p, 3),
                              .loops = 1};
        struct cost_rows more = r;
        double *const rows[] = {&more.in[0], &more.in[1],       &more.scanned,    &more.out,
                                &more.loops, &more.in_width[0], &more.in_width[1],
                                &more.sifted, &more.asked};
        double before = price(kind, &w, &r);
        *rows[prng_below(&p, 9)] *= 1 + (double)prng_below(&p, 100) / 10;
        assert_true(price(kind, &w, &more) >= before * (1 - 1e-12));
        wider.width *= 2;
        wider.terms++;
        wider.columns++;
        assert_true(price(kind, &wider, &r) >= before * (1 - 1e-12));
    }
}

/* What the choices between operators hang on. */
static void test_choices(void **state)
{
    struct plan_work w = {.width = 40, .keys = 1, .columns = 4, .tablets = 1}, top = w;
    struct cost_rows few = {.in = {100, 1e6}, .in_width = {40, 40}, .scanned = 100, .out = 100};
    struct cost_rows many = {.in = {1e6, 1e6}, .in_width = {40, 40}, .scanned = 1e6, .out = 1e6};
    struct cost_rows scan = {.scanned = 1e6, .asked = 1e6, .out = 1e6, .loops = 1};
    few.asked = few.in[0];
    many.asked = many.in[0];
    double whole = price(PLAN_OP_SCAN, &w, &scan);
    assert_true(price(PLAN_OP_LOOKUP_JOIN, &w, &few) < price(PLAN_OP_HASH_JOIN, &w, &few) + whole);
    assert_true(price(PLAN_OP_LOOKUP_JOIN, &w, &many) >
                price(PLAN_OP_HASH_JOIN, &w, &many) + whole);
    struct cost_rows ten = {.in = {1e6}, .in_width = {40}, .out = 10};
    top.flags = PLAN_WORK_TOP_N;
    assert_true(price(PLAN_OP_SORT, &top, &ten) < price(PLAN_OP_SORT, &w, &many) / 2);
}

static void test_memtables_and_machines(void **state)
{
    struct plan_work filed = {.columns = 2, .stored = 20}, fresh = filed;
    struct cost_rows scan = {.scanned = 1e5, .asked = 1e5, .out = 1e5};
    struct cost_time run, build;
    fresh.storage.unflushed = 1;
    double us = price(PLAN_OP_SCAN, &filed, &scan);
    assert_true(price(PLAN_OP_SCAN, &fresh, &scan) > 3 * us);
    cost_op(&(struct plan_machine){{1, 1, 1}}, PLAN_OP_SCAN, &filed, &scan, &run, &build);
    assert_true(fabs(run.cpu - 2 * us) < 1e-6);
}

/* ---- statistics ---- */

enum { ROWS = 200000, SAMPLE = 3000, VALUES = 2000 };

struct column {
    struct arena arena;
    int32_t *values; /* -1 = null */
    struct stat_column stat;
};

/* Value v with a share of about 1 / v: a few are everywhere, most are rare. One row in ten null. */
static void make_column(struct column *c)
{
    struct prng p;
    prng_init(&p, 7);
    arena_init(&c->arena, NULL);
    c->values = arena_array(&c->arena, int32_t, ROWS);
    for (int i = 0; i < ROWS; i++)
        c->values[i] = prng_below(&p, 10) == 0
                           ? -1
                           : (int32_t)exp((double)prng_below(&p, 1000000) / 1e6 * log(VALUES));
    struct stat_sample s = {.attnum = 1,
                            .type = TYPE_INT4,
                            .n = SAMPLE,
                            .keeps_rows = true,
                            .values = arena_array(&c->arena, struct datum, SAMPLE)};
    for (int i = 0; i < SAMPLE; i++) {
        int32_t v = c->values[prng_below(&p, ROWS)];
        s.values[i] = (struct datum){
            .kind = PHYS_INT32, .null = v < 0, .dec_scale = -1, .u.i32 = v < 0 ? 0 : v};
    }
    stat_build(&s, ROWS, &c->arena, &c->stat);
}

static double true_share(const struct column *c, int32_t low, int32_t high)
{
    int n = 0;
    for (int i = 0; i < ROWS; i++)
        n += c->values[i] >= low && c->values[i] <= high;
    return (double)n / ROWS;
}

static struct datum int4(int32_t v)
{
    return (struct datum){.kind = PHYS_INT32, .dec_scale = -1, .u.i32 = v};
}

static void test_skewed_column(void **state)
{
    struct column c;
    make_column(&c);
    assert_true(fabs(c.stat.null_frac - 0.1) < 0.02);
    assert_true(c.stat.n_common > 5 && c.stat.n_bounds > 10);
    for (int32_t v = 1; v < VALUES; v = v * 3 / 2 + 1) {
        struct datum d = int4(v);
        double truth = true_share(&c, v, v), got = stat_equal(&c.stat, ROWS, &d);
        assert_true(fabs(got - truth) < 0.3 * truth + 0.002);
        truth = true_share(&c, 0, v);
        got = stat_less(&c.stat, &d, true);
        assert_true(fabs(got - truth) < 0.03);
        assert_true(stat_less(&c.stat, &d, false) <= got);
    }
    double distinct = stat_distinct(&c.stat, ROWS, ROWS);
    assert_true(distinct > VALUES / 4 && distinct < VALUES * 2);
    assert_true(stat_distinct(&c.stat, ROWS, 100) <= 100);
    arena_done(&c.arena);
}

static void test_unique_column(void **state)
{
    struct arena arena;
    arena_init(&arena, NULL);
    struct stat_sample s = {
        .type = TYPE_INT4, .n = SAMPLE, .values = arena_array(&arena, struct datum, SAMPLE)};
    for (int i = 0; i < SAMPLE; i++)
        s.values[i] = int4(i * 7);
    struct stat_column c;
    stat_build(&s, ROWS, &arena, &c);
    assert_int_equal(c.n_common, 0);
    assert_true(c.distinct < -0.9); /* grows with the table */
    assert_true(stat_equal(&c, 10 * ROWS, NULL) < 2.0 / (10 * ROWS));
    arena_done(&arena);
}

/* Each value fills `length` rows that lie side by side; the sample is 60 parts of neighbours. */
static void test_clustered_column(void **state)
{
    enum { PART = SAMPLE / 60 };
    static const int lengths[] = {1, 4, 19, 300};
    for (size_t k = 0; k < sizeof lengths / sizeof *lengths; k++) {
        struct arena arena;
        struct stat_column c;
        struct datum values[SAMPLE];
        bool starts[SAMPLE];
        arena_init(&arena, NULL);
        for (int i = 0; i < SAMPLE; i++) {
            values[i] = int4((i / PART * (ROWS / 60) + i % PART) / lengths[k]);
            starts[i] = i % PART == 0;
        }
        struct stat_sample s = {.type = TYPE_INT4, .n = SAMPLE, .values = values, .starts = starts};
        stat_build(&s, ROWS, &arena, &c);
        double off = stat_distinct(&c, ROWS, ROWS) * lengths[k] / ROWS;
        assert_true(off > 0.5 && off < 2);
        assert_int_equal(c.n_common, 0);
        arena_done(&arena);
    }
}

/* Sizes: one in ten is ten times as large, at either end. */
static void test_long_tail(void **state)
{
    for (int sign = -1; sign <= 1; sign += 2) {
        struct arena arena;
        struct stat_column c;
        struct datum values[SAMPLE], far = int4(sign * 500000);
        arena_init(&arena, NULL);
        for (int i = 0; i < SAMPLE; i++)
            values[i] = int4(sign * 1000 * SAMPLE / (i + 1));
        stat_build(&(struct stat_sample){.type = TYPE_INT4, .n = SAMPLE, .values = values}, ROWS,
                   &arena, &c);
        double beyond = sign < 0 ? stat_less(&c, &far, false) : 1 - stat_less(&c, &far, false);
        assert_true(beyond > 0.001 && beyond < 0.004);
        arena_done(&arena);
    }
}

static void test_empty_and_constant(void **state)
{
    struct arena arena;
    struct stat_column c;
    struct datum values[40], seven = int4(7);
    arena_init(&arena, NULL);
    for (int i = 0; i < 40; i++)
        values[i] = datum_null(PHYS_INT32);
    struct stat_sample s = {.type = TYPE_INT4, .n = 40, .values = values};
    stat_build(&s, 40, &arena, &c);
    assert_true(c.null_frac == 1 && stat_equal(&c, 40, &seven) == 0);
    for (int i = 0; i < 40; i++)
        values[i] = int4(7);
    stat_build(&s, 40, &arena, &c);
    assert_true(c.n_common == 1 && stat_equal(&c, 40, &seven) == 1);
    assert_true(stat_less(&c, &seven, false) == 0 && stat_less(&c, &seven, true) == 1);
    arena_done(&arena);
}

static void test_stored_form(void **state)
{
    struct column c;
    struct buf bytes = {0}, again = {0};
    make_column(&c);
    struct stat_table t = {.rows = ROWS, .sampled = SAMPLE, .n_columns = 1, .columns = &c.stat};
    stat_encode(&t, &bytes);
    struct stat_table *back = stat_decode(bytes.data, bytes.len, &c.arena);
    assert_non_null(back);
    stat_encode(back, &again);
    assert_int_equal(bytes.len, again.len);
    assert_memory_equal(bytes.data, again.data, bytes.len);
    size_t without_classes = bytes.len - 4 - c.stat.n_classes; /* as earlier versions wrote it */
    for (size_t len = 0; len < bytes.len; len++)
        assert_int_equal(stat_decode(bytes.data, len, &c.arena) != NULL, len == without_classes);
    buf_done(&bytes);
    buf_done(&again);
    arena_done(&c.arena);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_more_never_costs_less), cmocka_unit_test(test_choices),
        cmocka_unit_test(test_skewed_column),         cmocka_unit_test(test_unique_column),
        cmocka_unit_test(test_empty_and_constant),    cmocka_unit_test(test_stored_form),
        cmocka_unit_test(test_clustered_column),
        cmocka_unit_test(test_memtables_and_machines), cmocka_unit_test(test_long_tail)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
