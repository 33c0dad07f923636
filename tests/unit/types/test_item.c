/* The keys of an inverted index are stored on disk and are recomputed to delete them, so they must
 * never change. This table pins their checksums. */
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

#include <cmocka.h>

#include "base/hash.h"
#include "base/prng.h"
#include "extensions/cube/cube.h"
#include "extensions/ltree/ltree.h"
#include "extensions/postgis/shape/shape.h"
#include "types/index/grid.h"
#include "types/index/index_class.h"

extern const struct item_support item_support_cube, item_support_ltree, item_support_trigram,
    item_support_geometry, item_support_geography;

static const struct pinned {
    const struct item_support *way;
    uint32_t type;
    const char *value;
    uint32_t n_items;
    uint64_t sum;
} pinned[] = {
    {&item_support_scalar, TYPE_NUMERIC, "-12.50", 1, 0x222f1fac4bb2ac7e},
    {&item_support_array, TYPE_INT4_ARRAY, "{{1,-2},{1,NULL}}", 2, 0x41e2467009d2c932},
    {&item_support_array, TYPE_TEXT_ARRAY,
     "{\"\",0123456789012345678901234567890123456789012345678901234567890123456789}", 2,
     0xf94ddb5a339ab653},
    {&item_support_array, TYPE_TEXT_ARRAY, "{}", 1, 0xb6e238e31c1a15d7},
    {&item_support_jsonb, TYPE_JSONB, "{\"a\": [1, 1.0, {\"b\": null}], \"c\": \"d\", \"e\": {}}",
     6, 0xc2d13be6fd543d26},
    {&item_support_jsonb_path, TYPE_JSONB, "[true, \"x\", {\"k\": \"x\"}]", 3, 0xfe0393307a1c1f1a},
    {&item_support_range, TYPE_TSRANGE, "[2024-01-01 10:00,2024-01-01 11:00)", 1,
     0x1be7bd811c1225f3},
    {&item_support_range, TYPE_NUMRANGE, "(1.5,1.6]", 1, 0x132facac22412692},
    {&item_support_inet, TYPE_INET, "10.1.2.3/21", 1, 0xd16abc9dfaae53d1},
    {&item_support_tsvector, TYPE_TSVECTOR, "cat:1A fat:2,3", 2, 0x2056d74d08e03b4e},
    {&item_support_trigram, TYPE_TEXT, "Größe 12", 9, 0x779b0f5339ec437b},
    {&item_support_cube, TYPE_CUBE, "(1,-2),(1.5,-2)", 3, 0xcc46ad32ec51ab2f},
    {&item_support_ltree, TYPE_LTREE, "top.science", 1, 0x884dac721f339119},
    {&item_support_shape, TYPE_CIRCLE, "<(-10.5,20.5),0.25>", 1, 0x15fb8c90737dbfc2},
    {&item_support_shape_on_grid, TYPE_CIRCLE, "<(-10.5,20.5),0.25>", 1, 0xe1935e094a0719c9},
    {&item_support_shape_on_grid, TYPE_BOX, "(-1,-1),(1,1)", 4, 0x2e663e663b08e23b},
    {&item_support_geometry, TYPE_GEOMETRY, "POINT(13.4 -3e12)", 1, 0x0986dcfb8389c1e7},
    {&item_support_geometry, TYPE_GEOMETRY, "POINT EMPTY", 1, 0xabaa0b272b6a339c},
    {&item_support_geography, TYPE_GEOGRAPHY, "POINT(13.4 52.5)", 1, 0x0c2dd975dd795e52},
    {&item_support_geography, TYPE_GEOGRAPHY, "POLYGON((-170 80,-50 80,70 81,-170 80))", 8,
     0x1cc2f5ca9c2e0677},
};

static void test_items_stay(void **state)
{
    uint32_t changed = 0;
    for (const struct pinned *p = pinned; p < pinned + sizeof pinned / sizeof *pinned; p++) {
        struct arena arena;
        struct datum value;
        struct err err = {0};
        uint64_t sum = 0;
        arena_init(&arena, NULL);
        struct item_list list = {.arena = &arena};
        assert_int_equal(type_in(&type_env_default, p->type, -1, p->value, strlen(p->value), &arena,
                                 &value, &err),
                         0);
        assert_int_equal(p->way->items(p->type, &value, &list, &err), 0);
        item_list_sort(&list);
        assert_int_equal(list.n, p->n_items);
        for (uint32_t i = 0; i < list.n; i++)
            sum = hash_bytes(view_data(&list.items[i]), list.items[i].len, sum);
        if (sum != p->sum)
            fprintf(stderr, "0x%016llx: %s\n", (unsigned long long)sum, p->value);
        changed += sum != p->sum;
        arena_done(&arena);
    }
    assert_int_equal(changed, 0);
}

/* A condition that the index cannot evaluate makes an OR match all rows, and makes an AND inexact.
 */
static void test_unknown_parts(void **state)
{
    struct arena arena;
    arena_init(&arena, NULL);
    for (int kind = ITEM_AND; kind <= ITEM_OR; kind++) {
        struct item_search *parts[] = {item_search_one(&arena, 'a', "b", 1),
                                       item_search_every(&arena)};
        assert_true(parts[0]->exact);
        struct item_search *s = item_search_join(&arena, (enum item_search_kind)kind, parts, 2);
        assert_int_equal(s->kind, kind == ITEM_AND ? ITEM_ONE : ITEM_EVERY);
        assert_false(s->exact);
    }
    arena_done(&arena);
}

/* Random bytes decode without harm, and the key of a point of any size gives a box around it. */
static void test_grid_keys(void **state)
{
    const struct grid_space *plane = item_support_geometry.space;
    struct prng prng;
    struct arena arena;
    prng_init(&prng, 1);
    arena_init(&arena, NULL);
    for (uint32_t round = 0; round < 20000; round++) {
        uint64_t bits[4] = {prng_next(&prng), prng_next(&prng), prng_next(&prng), prng_next(&prng)};
        (void)grid_key_box(round % 2 ? plane : item_support_geography.space, (const uint8_t *)bits,
                           round % sizeof bits);
        struct grid_box point = {0};
        memcpy(point.low, bits, 2 * sizeof(double));
        point.low[1] = (double)(int64_t)bits[1] / (double)(UINT64_C(1) << round % 64);
        memcpy(point.high, point.low, sizeof point.high);
        struct datum value = datum_bytes(point.low, 2 * sizeof(double));
        struct item_list list = {.arena = &arena};
        struct err err = {0};
        assert_int_equal(item_support_shape_on_grid.items(TYPE_POINT, &value, &list, &err), 0);
        assert_int_equal(list.n, 1);
        struct grid_box box = grid_key_box(plane, view_data(list.items), list.items->len);
        for (int i = 0; i < 2; i++)
            assert_false(point.low[i] < box.low[i] || point.low[i] > box.high[i]);
        arena_reset(&arena);
    }
    arena_done(&arena);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_items_stay),
        cmocka_unit_test(test_unknown_parts),
        cmocka_unit_test(test_grid_keys),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
