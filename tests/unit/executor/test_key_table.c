/* test_key_table.c: the hash table of keys, compared with an array that the keys index directly. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>

#include <cmocka.h>

#include "base/prng.h"
#include "executor/rows/key_table.h"
#include "types/type/type.h"

/* A key has two parts below PART_NULL. The value PART_NULL stands for NULL. */
enum { PART_NULL = 60, PART_COUNT = PART_NULL + 1 };

struct keys {
    struct batch *batch;
    uint16_t parts[2][BATCH_ROWS];
};

static const uint32_t columns[] = {0, 1};

static void put_part(struct vec *v, uint32_t row, uint32_t part, struct arena *arena)
{
    char text[40];
    struct datum value = {.kind = v->kind, .dec_scale = -1};
    if (v->kind == PHYS_INT32) {
        value.u.i32 = (int32_t)part - 30;
    } else if (v->kind == PHYS_INT64) {
        value.u.i64 = (int64_t)part << 40;
    } else if (v->kind == PHYS_FLOAT64) { /* 0 and -0 are the same key. */
        value.u.f64 = part == 0 && row % 2 ? -0.0 : (double)part;
    } else { /* The long texts differ only after their prefix. */
        int length = snprintf(text, sizeof text, "%s%u", part % 2 ? "a common prefix " : "", part);
        value = datum_bytes(text, (uint32_t)length);
    }
    vec_put(v, row, &value, arena);
}

/* Makes a column of random parts. The data under a NULL is that of a random other value. */
static void fill_column(struct prng *prng, struct keys *keys, uint32_t column, uint32_t type,
                        bool is_dictionary)
{
    struct batch *b = keys->batch;
    struct vec *v = &b->cols[column];
    enum phys_kind kind = (enum phys_kind)type_info(type)->phys;
    struct vec *dictionary = arena_new(b->arena, struct vec);
    uint16_t *codes = arena_array(b->arena, uint16_t, b->n_rows);
    vec_alloc(v, kind, b->n_rows, b->arena);
    vec_alloc(dictionary, kind, PART_NULL, b->arena);
    for (uint32_t part = 0; part < PART_NULL; part++)
        put_part(dictionary, part, part, b->arena);
    bool has_nulls = prng_chance(prng, 0.5);
    for (uint32_t row = 0; row < b->n_rows; row++) {
        codes[row] = keys->parts[column][row] = (uint16_t)prng_below(prng, PART_NULL);
        put_part(v, row, codes[row], b->arena);
        if (has_nulls && prng_chance(prng, 0.1)) {
            keys->parts[column][row] = PART_NULL;
            vec_set_null(v, row, b->arena);
        }
    }
    if (is_dictionary) {
        v->form = VEC_DICT;
        v->data = NULL;
        v->dict = dictionary;
        v->codes = codes;
    }
}

/* The batch has flat or dictionary vectors, with or without a selection. */
static void make_keys(struct prng *prng, const uint32_t *types, uint32_t row_count,
                      struct keys *keys)
{
    struct batch *b = keys->batch = batch_create(2, NULL);
    bool is_dictionary = prng_chance(prng, 0.5);
    b->n_rows = row_count;
    for (uint32_t column = 0; column < 2; column++)
        fill_column(prng, keys, column, types[column], is_dictionary);
    if (prng_chance(prng, 0.5))
        return;
    uint16_t *selection = arena_array(b->arena, uint16_t, row_count);
    for (uint32_t row = 0; row < row_count; row++)
        if (row == 0 || prng_chance(prng, 0.7))
            selection[b->n_sel++] = (uint16_t)row;
    b->sel = selection;
}

/* The reference implementation. `numbers` has each key's entry plus 1, or 0 for an absent key. */
struct reference {
    bool nulls_equal;
    uint32_t key_count, entry_count;
    uint32_t numbers[PART_COUNT][PART_COUNT];
};

static uint32_t reference_entry(struct reference *r, const struct keys *keys, uint32_t row,
                                bool adds)
{
    uint32_t first = keys->parts[0][row], second = r->key_count > 1 ? keys->parts[1][row] : 0;
    if (!r->nulls_equal && (first == PART_NULL || second == PART_NULL))
        return KEY_NONE;
    if (adds && !r->numbers[first][second])
        r->numbers[first][second] = ++r->entry_count;
    return r->numbers[first][second] ? r->numbers[first][second] - 1 : KEY_NONE;
}

static void check_find_and_add(struct key_table *table, struct reference *r, struct keys *keys)
{
    struct batch *b = keys->batch;
    uint32_t entries[BATCH_ROWS];
    struct key_rows rows;
    struct err err = {0};
    assert_int_equal(key_rows_of(table->codec, b, columns, &rows, &err), 0);
    key_table_find(table, &rows, entries);
    for (uint32_t i = 0; i < batch_count(b); i++)
        assert_int_equal(entries[i], reference_entry(r, keys, batch_row(b, i), false));
    assert_int_equal(key_table_add_batch(table, b, columns, entries, &err), 0);
    for (uint32_t i = 0; i < batch_count(b); i++)
        assert_int_equal(entries[i], reference_entry(r, keys, batch_row(b, i), true));
}

static void check_keep_new(struct key_table *table, struct reference *r, struct keys *keys)
{
    struct batch *b = keys->batch;
    uint32_t new_rows[BATCH_ROWS], new_count = 0;
    struct err err = {0};
    for (uint32_t i = 0; i < batch_count(b); i++) {
        uint32_t next_entry = r->entry_count;
        if (reference_entry(r, keys, batch_row(b, i), true) == next_entry)
            new_rows[new_count++] = batch_row(b, i);
    }
    assert_int_equal(key_table_keep_new(table, b, columns, &err), 0);
    assert_int_equal(batch_count(b), new_count);
    for (uint32_t i = 0; i < new_count; i++)
        assert_int_equal(batch_row(b, i), new_rows[i]);
}

static void check_table(const uint32_t *types, uint32_t key_count, bool nulls_equal, uint64_t seed)
{
    static const uint32_t sizes[] = {1, 17, 65, BATCH_ROWS - 1, BATCH_ROWS, BATCH_ROWS};
    struct reference r = {.nulls_equal = nulls_equal, .key_count = key_count};
    struct mem_account account = {0};
    struct arena arena;
    struct key_codec codec;
    struct key_table table;
    struct prng prng;
    prng_init(&prng, seed);
    arena_init(&arena, NULL);
    key_codec_init(&codec, types, key_count, nulls_equal, &arena);
    key_table_init(&table, &codec, &account);
    for (size_t i = 0; i < sizeof sizes / sizeof *sizes; i++) {
        struct keys keys;
        make_keys(&prng, types, sizes[i], &keys);
        if (nulls_equal && prng_chance(&prng, 0.3))
            check_keep_new(&table, &r, &keys);
        else
            check_find_and_add(&table, &r, &keys);
        assert_int_equal(table.n, r.entry_count);
        batch_destroy(keys.batch);
    }
    assert_true(account.used_bytes > 0);
    key_table_clear(&table);
    assert_int_equal(table.n, 0);
    assert_int_equal(account.used_bytes, 0);
    arena_done(&arena);
}

static void check_all_types(bool nulls_equal)
{
    static const uint32_t types[] = {TYPE_INT4, TYPE_INT8, TYPE_FLOAT8, TYPE_TEXT};
    for (uint32_t i = 0; i < 16; i++) {
        uint32_t pair[] = {types[i / 4], types[i % 4]};
        check_table(pair, 1, nulls_equal, i);
        check_table(pair, 2, nulls_equal, 16 + i);
    }
}

static void test_null_equals_null(void **state)
{
    check_all_types(true);
}

static void test_null_equals_nothing(void **state)
{
    check_all_types(false);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_null_equals_null),
                                       cmocka_unit_test(test_null_equals_nothing)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
