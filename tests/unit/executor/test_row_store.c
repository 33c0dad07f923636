/* test_row_store.c: rows that are added to a row store in batches come back unchanged. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>

#include <cmocka.h>

#include "base/buf.h"
#include "base/prng.h"
#include "executor/rows/row_store.h"
#include "types/type/type.h"

enum { NULL_ROW = -1, ROWS_MAX = 4 * BATCH_ROWS };

static struct datum text_of(int64_t number, char text[40])
{
    int length = snprintf(text, 40, "%d%s", (int)number, number % 2 ? " with a long tail" : "");
    return datum_bytes(text, (uint32_t)length);
}

/* Adds a batch with a number and its text, of which a selection drops some rows. Appends the
 * numbers of the remaining rows to `expected`. */
static void add_batch(struct row_store *store, struct prng *prng, uint32_t row_count,
                      double null_share, int64_t *expected)
{
    struct batch *b = batch_create(2, NULL);
    uint16_t selection[BATCH_ROWS];
    bool has_selection = prng_chance(prng, 0.5);
    b->n_rows = row_count;
    b->sel = has_selection ? selection : NULL;
    vec_alloc(&b->cols[0], PHYS_BYTES, row_count, b->arena);
    vec_alloc(&b->cols[1], PHYS_INT64, row_count, b->arena);
    for (uint32_t row = 0; row < row_count; row++) {
        char text[40];
        int64_t number = (int64_t)prng_below(prng, 1000000);
        struct datum values[] = {text_of(number, text), datum_i64(number)};
        bool is_null = prng_chance(prng, null_share);
        for (int c = 0; c < 2; c++) {
            vec_put(&b->cols[c], row, &values[c], b->arena);
            if (is_null)
                vec_set_null(&b->cols[c], row, b->arena);
        }
        if (has_selection && prng_chance(prng, 0.2))
            continue;
        expected[store->n + b->n_sel] = is_null ? NULL_ROW : number;
        selection[b->n_sel++] = (uint16_t)row;
    }
    row_store_add(store, b, (const uint32_t[]){1, 0});
    batch_destroy(b);
}

static void check_batch(struct batch *take_batch, const int64_t *expected, uint32_t count)
{
    assert_int_equal(batch_count(take_batch), count);
    for (uint32_t i = 0; i < count; i++) {
        char text[40];
        struct datum number = vec_datum(&take_batch->cols[0], i);
        struct datum got = vec_datum(&take_batch->cols[1], i), wanted = text_of(expected[i], text);
        assert_int_equal(number.null ? NULL_ROW : number.u.i64, expected[i]);
        assert_int_equal(got.null, number.null);
        assert_true(got.null || view_equal(&got.u.bytes, &wanted.u.bytes));
    }
    batch_destroy(take_batch);
}

/* Batches without NULLs, with some and with only NULLs follow each other in random order. */
static void test_rows_come_back(void **state)
{
    static const uint32_t sizes[] = {1, 63, 1, 64, BATCH_ROWS - 1, BATCH_ROWS, BATCH_ROWS};
    static const double null_shares[] = {0, 0.2, 1};
    static int64_t expected[ROWS_MAX];
    struct mem_account account = {0};
    struct row_store store;
    row_store_init(&store, 2, &account);
    for (uint64_t seed = 1; seed <= 20; seed++) {
        struct prng prng;
        prng_init(&prng, seed);
        for (size_t i = 0; i < sizeof sizes / sizeof *sizes; i++)
            add_batch(&store, &prng, sizes[i], null_shares[prng_below(&prng, 3)], expected);
        assert_true(store.n > 2 * BATCH_ROWS);
        assert_int_equal(account.used_bytes, row_store_bytes(&store));
        for (uint32_t first = 0, count = 0; first < store.n; first += count) {
            count = (uint32_t)prng_range(&prng, 1, BATCH_ROWS);
            count = count < store.n - first ? count : store.n - first;
            check_batch(row_store_batch(&store, first, count, false, NULL), &expected[first],
                        count);
        }
        struct batch *copy = row_store_batch(&store, 1, BATCH_ROWS, true, NULL);
        row_store_clear(&store);
        check_batch(copy, &expected[1], BATCH_ROWS);
        assert_int_equal(account.used_bytes, 0);
    }
}

/* Adds the numerics 10000, 10001 and so on, divided by 10 to the power of `scale`. */
static void add_decimals(struct row_store *store, uint32_t count, int16_t scale)
{
    struct batch *b = batch_create(1, NULL);
    b->n_rows = count;
    vec_alloc(&b->cols[0], PHYS_INT64, count, b->arena);
    b->cols[0].dec_scale = scale;
    for (uint32_t i = 0; i < count; i++)
        ((int64_t *)b->cols[0].data)[i] = 10000 + store->n + i;
    row_store_add(store, b, NULL);
    batch_destroy(b);
}

static void test_numerics_keep_their_scales(void **state)
{
    struct row_store store;
    struct buf text;
    buf_init(&text);
    row_store_init(&store, 1, NULL);
    add_decimals(&store, BATCH_ROWS, 1);
    add_decimals(&store, 1, 1);
    add_decimals(&store, 5, 2);
    for (uint32_t row = 0; row < store.n; row++) {
        char expected[40];
        uint32_t digits = 10000 + row;
        if (row <= BATCH_ROWS)
            snprintf(expected, sizeof expected, "%u.%u", digits / 10, digits % 10);
        else
            snprintf(expected, sizeof expected, "%u.%02u", digits / 100, digits % 100);
        struct datum value = vec_datum(&store.cols[0].values, row);
        buf_reset(&text);
        assert_int_equal(type_out(&type_env_default, TYPE_NUMERIC, &value, &text, NULL), 0);
        assert_string_equal(buf_text(&text), expected);
    }
    assert_int_equal(store.n, BATCH_ROWS + 6);
    row_store_clear(&store);
    buf_done(&text);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_rows_come_back),
                                       cmocka_unit_test(test_numerics_keep_their_scales)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
