/* Compares every kernel table that the processor supports with the scalar one, on seeded random
 * input. Inputs end at an inaccessible page, and outputs are compared beyond their end. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/mman.h>

#include <cmocka.h>

#include "base/config/optimization.h"
#include "base/prng.h"
#include "base/simd/simd.h"

enum { SEEDS = 1000, ROWS_MAX = 300, SUM_ROWS_MAX = 65536, AREA_BYTES = SUM_ROWS_MAX * 8 };

struct trial {
    const struct simd_kernels *tables[2]; /* The scalar table and the tested one. */
    struct prng random;
    size_t n;
    uint8_t *area_ends[2];
    const struct simd_kernels *kernels;
    void *out;
    uint64_t results[2][ROWS_MAX + 16];
};

static uint64_t pick(struct trial *t, uint64_t bound)
{
    return prng_below(&t->random, bound);
}

/* Returns integers of a random magnitude, among which may be one next to a power of two. */
static void *make_integers(struct trial *t, int area, size_t n, size_t width)
{
    uint8_t *values = t->area_ends[area] - n * width;
    uint64_t shift = 63 - pick(t, 8 * width), outlier = pick(t, 2 * n + 1);
    for (size_t i = 0; i < n; i++) {
        uint64_t value = (uint64_t)((int64_t)prng_next(&t->random) >> shift);
        if (i == outlier)
            value = ((pick(t, 2) ? 1 : UINT64_MAX) << pick(t, 8 * width)) - pick(t, 2);
        memcpy(values + i * width, &value, width);
    }
    return values;
}

static uint8_t *make_text(struct trial *t, int area, size_t len, const char *alphabet)
{
    uint8_t *text = t->area_ends[area] - len;
    for (size_t i = 0; i < len; i++)
        text[i] = (uint8_t)alphabet[pick(t, strlen(alphabet))];
    return text;
}

static struct simd_operand make_operand(struct trial *t, int area, size_t width)
{
    bool is_constant = !pick(t, 3);
    return (struct simd_operand){make_integers(t, area, is_constant ? 1 : t->n, width),
                                 is_constant};
}

/* Controls a loop that runs once for each table, as t->kernels. It then compares what the two runs
 * wrote to t->out. */
static bool next_table(struct trial *t)
{
    if (t->kernels == t->tables[1]) {
        assert_true(memcmp(t->results[0], t->results[1], sizeof t->results[0]) == 0);
        t->kernels = NULL;
        return false;
    }
    int side = t->kernels != NULL;
    t->kernels = t->tables[side];
    t->out = memset(t->results[side], 0x5a, sizeof t->results[side]);
    return true;
}

static void check_arithmetic(struct trial *t)
{
    size_t size = pick(t, 3), width = (size_t)2 << size, n = t->n;
    struct simd_operand x = make_operand(t, 0, width), y = make_operand(t, 1, width);
    for (unsigned outcomes = 1; outcomes < 7; outcomes++)
        while (next_table(t))
            t->kernels->integers[size]->compare(outcomes, x, y, n, t->out);
    for (enum simd_operator op = SIMD_ADD; op <= SIMD_MULTIPLY; op++)
        while (next_table(t)) {
            if (!t->kernels->integers[size]->calculate(op, x, y, n, t->out))
                memset(t->out, 1, n * width + 1);
        }
}

static void check_sums(struct trial *t)
{
    size_t size = pick(t, 3), width = (size_t)2 << size, n = t->n;
    uint8_t *values = make_integers(t, 0, n, width);
    if (!pick(t, 50)) { /* The longest input, with the type's minimum or maximum. */
        uint64_t extreme = (UINT64_C(1) << (8 * width - 1)) - pick(t, 2);
        n = SUM_ROWS_MAX;
        values = t->area_ends[0] - n * width;
        for (size_t i = 0; i < n; i++)
            memcpy(values + i * width, &extreme, width);
    }
    assert_true(t->tables[0]->integers[size]->sum(values, n) ==
                t->tables[1]->integers[size]->sum(values, n));
    int64_t wanted = prng_range(&t->random, -100, 100);
    while (next_table(t))
        *(bool *)t->out = t->kernels->integers[size]->contains(values, n, wanted);
    while (next_table(t)) {
        int64_t *bounds = t->out;
        bounds[1] = -5;
        t->kernels->integers[size]->extend_bounds(values, n, &bounds[0], &bounds[1]);
    }
}

static void check_decoding(struct trial *t)
{
    size_t size = pick(t, 3), n = t->n;
    uint32_t bits = 1 + (uint32_t)pick(t, 32), limit = (uint32_t)pick(t, 65536);
    int64_t base = prng_range(&t->random, INT16_MIN, INT16_MAX);
    const void *values = make_integers(t, 0, (size_t)bits * 16, 1);
    while (next_table(t))
        t->kernels->unpack(values, bits, t->out);
    values = make_integers(t, 0, n, 4);
    while (next_table(t))
        t->kernels->integers[size]->add_base(values, n, base * base * base, t->out);
    values = make_integers(t, 0, n, (size_t)2 << size);
    while (next_table(t))
        t->kernels->integers[size]->subtract_base(values, n, base, limit, t->out);
    while (next_table(t))
        t->kernels->integers[size]->convert(values, n, 4, t->out);
    while (next_table(t))
        t->kernels->integers[size]->convert(values, n, 8, t->out);
}

static void check_filters(struct trial *t)
{
    enum { BITMAP_WORDS = 9 };
    size_t n = t->n;
    uint32_t *values = make_integers(t, 0, n, 4), stride = 1 + (uint32_t)pick(t, 2);
    uint32_t low = n ? values[pick(t, n)] : 0, high = n ? values[pick(t, n)] : 0;
    while (next_table(t))
        t->kernels->mask_range(values, n, low, high - low, t->out);
    const uint32_t *bitmap = make_integers(t, 1, (size_t)BITMAP_WORDS * stride, 4);
    for (size_t i = 0; i < n; i++)
        values[i] %= BITMAP_WORDS * 32;
    while (next_table(t))
        t->kernels->mask_members(values, n, bitmap, stride, t->out);
    const uint8_t *bytes = make_integers(t, 0, n, 1);
    while (next_table(t))
        t->kernels->mask_nonzero(bytes, n, t->out);
    const uint64_t *mask = make_integers(t, 0, (n + 63) / 64, 8);
    while (next_table(t)) {
        size_t count = t->kernels->select_marked(mask, n, t->out);
        assert_true(count == t->kernels->count_marked(mask, n));
        memset((uint16_t *)t->out + count, 0xff, (n - count) * sizeof(uint16_t));
    }
}

static void check_hashing(struct trial *t)
{
    const uint64_t *words = make_integers(t, 0, t->n, 8);
    while (next_table(t))
        t->kernels->hash_words(words, t->n, t->out);
}

static void check_strings(struct trial *t)
{
    size_t n = t->n, len = 1 + pick(t, 20), spaces = pick(t, n + 1);
    uint8_t *text = make_text(t, 0, n, "aaaaa\xbf"), *needle = make_text(t, 1, len, "aaaaa\xbf");
    for (int side = 0; side < 2; side++)
        assert_true(t->tables[side]->find(text, n, needle, len) == memmem(text, n, needle, len));
    text = make_text(t, 0, n, "a \x7f\x80\xbf\xc0\xff");
    while (next_table(t))
        *(size_t *)t->out = t->kernels->count_characters(text, n);
    memset(text + n - spaces, ' ', spaces);
    while (next_table(t))
        *(size_t *)t->out = t->kernels->trim_spaces(text, n);

    text = make_text(t, 0, 100, "aaaaaaaaaaaaaaaaaaab");
    struct bytes_view *strings = make_integers(t, 1, 2 * n, 8);
    struct bytes_view other = view_of(text, (uint32_t)len - 1);
    for (size_t i = 0; i < n; i++)
        strings[i] = view_of(text + pick(t, 70), other.len + !pick(t, 4));
    while (next_table(t))
        t->kernels->mask_equal_strings(strings, n, &other, t->out);
}

static void test_tables_agree(void **state)
{
    const struct simd_kernels *tables[SIMD_TABLES_MAX];
    size_t table_count = simd_list_supported(tables), area = AREA_BYTES;
    uint8_t *memory = mmap(NULL, 4 * area, PROT_NONE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
    assert_true(memory != MAP_FAILED && !mprotect(memory, area, PROT_READ | PROT_WRITE) &&
                !mprotect(memory + 2 * area, area, PROT_READ | PROT_WRITE));
    for (size_t i = 1; i < table_count; i++) {
        struct trial t = {.tables = {tables[0], tables[i]},
                          .area_ends = {memory + area, memory + 3 * area}};
        print_message("comparing the %s kernels\n", tables[i]->name);
        for (uint64_t seed = 0; seed < SEEDS; seed++) {
            prng_init(&t.random, seed);
            t.n = seed % (ROWS_MAX + 1);
            check_arithmetic(&t);
            check_sums(&t);
            check_decoding(&t);
            check_filters(&t);
            check_hashing(&t);
            check_strings(&t);
        }
    }
    munmap(memory, 4 * area);
}

static void test_table_can_be_forced(void **state)
{
    const struct simd_kernels *tables[SIMD_TABLES_MAX];
    size_t count = simd_list_supported(tables);
    struct err err;
    assert_true(!optimization_configure("vector_kernels=off", &err) && simd() == tables[0]);
    assert_true(!optimization_configure("vector_register_bits=128", &err) &&
                simd() == tables[count > 1]);
    assert_true(!optimization_configure("normal", &err) && simd() == tables[count - 1]);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_tables_agree),
        cmocka_unit_test(test_table_can_be_forced),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
