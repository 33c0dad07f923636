/* test_range_plan.c: where tablets split and merge, and which of them leave a group. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/encoding/key.h"
#include "storage/placement/end_plan.h"
#include "storage/placement/group_plan.h"

enum { FULL = 1000, COLUMN_LEN = 5, TREES_MAX = 64 };

static struct arena arena;
static struct range_trees trees;

static int set_up(void **state)
{
    arena_init(&arena, NULL);
    trees = (struct range_trees){.items = arena_array(&arena, struct range_tree, TREES_MAX)};
    return 0;
}

static int tear_down(void **state)
{
    arena_done(&arena);
    return 0;
}

/* Returns the key with the columns number / 100 and number % 100. */
static const uint8_t *key_of(uint32_t number)
{
    const uint8_t key[] = {2, 0x80, 0, 0, (uint8_t)(number / 100),
                           2, 0x80, 0, 0, (uint8_t)(number % 100)};
    return arena_memdup(&arena, key, sizeof key);
}

/* Adds a tree of full tablets, which each cover `step` keys. Its ID is its position from 1. */
static struct kv_range_stats *add_tree(uint32_t table, uint32_t count, uint32_t step)
{
    static struct kv_column columns[] = {{.kind = PHYS_INT32}, {.kind = PHYS_INT32}};
    static struct kv_key_part key[] = {{.column = 0}, {.column = 1}};
    struct kv_schema *schema = arena_new(&arena, struct kv_schema);
    *schema = (struct kv_schema){.id = trees.count + 1,
                                 .home = table,
                                 .n_shards = 1,
                                 .n_key = 2,
                                 .columns = columns,
                                 .key = key};

    struct kv_range_stats *tablets = arena_array(&arena, struct kv_range_stats, count);
    for (uint32_t i = 0; i < count; i++) {
        bool is_last = i + 1 == count;
        struct kv_span span = {key_of(i * step), is_last ? NULL : key_of((i + 1) * step),
                               i ? 2 * COLUMN_LEN : 0, is_last ? 0 : 2 * COLUMN_LEN};
        tablets[i] =
            (struct kv_range_stats){.range = {.storage = schema->id, .span = span}, .bytes = FULL};
    }

    trees.items[trees.count++] = (struct range_tree){.schema = schema,
                                                     .tablets = tablets,
                                                     .tablet_count = count,
                                                     .bytes = (uint64_t)count * FULL,
                                                     .family = table,
                                                     .has_family_key = table == schema->id};
    trees.bytes += (uint64_t)count * FULL;
    return tablets;
}

static struct range_cut cut_into(enum range_cause cause, uint32_t part_count)
{
    return range_cut_make(&trees, (struct range_goal){cause, part_count}, &arena);
}

static bool has_key(const struct kv_span *span, const uint8_t *key)
{
    const uint32_t len = 2 * COLUMN_LEN;
    return key_compare(span->start, span->start_len, key, len) <= 0 &&
           (!span->end || key_compare(key, len, span->end, span->end_len) < 0);
}

/* Returns the part that takes the key, counted from 1, or 0 if it stays. */
static uint32_t part_of(struct range_cut cut, storage_id storage, uint32_t number)
{
    uint32_t found = 0;
    for (uint32_t i = 0; i < cut.count; i++) {
        for (uint32_t k = 0; k < cut.parts[i].ranges.count; k++) {
            const struct kv_range *range = &cut.parts[i].ranges.items[k];
            if (range->storage != storage || !has_key(&range->span, key_of(number)))
                continue;
            assert_int_equal(found, 0);
            found = i + 1;
        }
    }
    return found;
}

static struct kv_ranges halve(uint32_t step)
{
    struct kv_range samples[8];
    const struct kv_range_stats *tablets = add_tree(1, 8, step);
    for (uint32_t i = 0; i < 8; i++)
        samples[i] = tablets[i].range;
    return range_plan_split(trees.items[0].schema, (struct kv_ranges){samples, 8}, 2, &arena);
}

static void test_only_a_large_tenant_is_divided(void **state)
{
    assert_int_equal(range_plan_count_parts(FULL, FULL), 1);
    assert_int_equal(range_plan_count_parts(FULL + 1, FULL), 2);

    struct kv_ranges parts = halve(130);
    assert_true(parts.count == 2 && !parts.items[0].span.start_len && !parts.items[1].span.end);
    assert_int_equal(parts.items[0].span.end_len, COLUMN_LEN);
    assert_int_equal(parts.items[1].span.start_len, COLUMN_LEN);
    assert_int_equal(halve(10).items[0].span.end_len, 2 * COLUMN_LEN);
}

static void test_small_neighbors_merge(void **state)
{
    static const uint64_t sizes[] = {0, 0, 700, 500, 200, 200, 0, 990};
    struct kv_range_stats *tablets = add_tree(1, 8, 10);
    for (uint32_t i = 0; i < 8; i++)
        tablets[i].bytes = sizes[i];
    tablets[6].range.span.start = key_of(65); /* Another group has the keys from 60. */

    struct kv_ranges merged = range_plan_merge(trees.items, FULL, &arena);
    assert_int_equal(merged.count, 2);
    assert_ptr_equal(merged.items[0].span.end, tablets[2].range.span.end);
    assert_ptr_equal(merged.items[1].span.start, tablets[4].range.span.start);
    assert_ptr_equal(merged.items[1].span.end, tablets[5].range.span.end);
}

static void test_what_inserts_write_stays(void **state)
{
    add_tree(1, 20, 50);
    add_tree(1, 5, 200)[4].writes = 9;
    add_tree(1, 4, 250)[1].writes = 9;
    add_tree(4, 1, 0);

    struct range_cut cut = cut_into(RANGE_CAUSE_SIZE, 3);
    assert_int_equal(cut.count, 2);
    for (uint32_t key = 0; key < 1000; key++) {
        assert_int_equal(part_of(cut, 1, key), (1 + key / 400) % 3);
        assert_int_equal(part_of(cut, 2, key), part_of(cut, 1, key));
        assert_int_equal(part_of(cut, 3, key) + part_of(cut, 4, key), 0);
    }
}

static void test_scattered_index_leaves_only_a_full_group(void **state)
{
    add_tree(1, 1, 0);
    add_tree(1, 17, 10);
    assert_int_equal(cut_into(RANGE_CAUSE_SHARE, 2).count, 0);

    struct range_cut cut = cut_into(RANGE_CAUSE_SIZE, 2);
    assert_true(cut.count == 1 && cut.parts[0].ranges.count == 9 && !part_of(cut, 1, 0));
}

static void test_family_is_cut_at_the_same_keys(void **state)
{
    add_tree(1, 1, 0);
    add_tree(2, 3, 730);
    add_tree(3, 20, 110);
    trees.items[1].family = trees.items[2].family = 1;

    struct range_cut cut = cut_into(RANGE_CAUSE_SHARE, 4);
    assert_int_equal(cut.count, 3);
    for (uint32_t key = 0; key < 2200; key++) {
        assert_int_equal(part_of(cut, 1, key), part_of(cut, 2, key));
        assert_int_equal(part_of(cut, 1, key), part_of(cut, 3, (key / 100 * 100) + 99));
    }
}

static void test_small_tables_leave_with_their_indexes(void **state)
{
    for (uint32_t table = 1; table < 20; table += 2) {
        add_tree(table, 1, 0)->reads = table == 3;
        add_tree(table, 1, 0);
    }
    trees.items[0].is_fixed = true;

    struct range_cut cut = cut_into(RANGE_CAUSE_SIZE, 2);
    assert_true(cut.parts[0].ranges.count == 10 && !part_of(cut, 1, 0) && !part_of(cut, 3, 0));
    for (uint32_t table = 1; table < 20; table += 2)
        assert_int_equal(part_of(cut, table, 0), part_of(cut, table + 1, 0));
}

static void test_load_is_halved_but_not_passed_on(void **state)
{
    struct kv_range_stats *tablets = add_tree(1, 8, 10);
    trees.load = tablets[1].reads = 100;
    assert_int_equal(cut_into(RANGE_CAUSE_LOAD, 2).count, 0);

    trees.load += tablets[2].reads = 100;
    struct range_cut cut = cut_into(RANGE_CAUSE_LOAD, 2);
    assert_true(part_of(cut, 1, 15) && !part_of(cut, 1, 25));
}

static void test_group_rules(void **state)
{
    struct group_facts groups[3];
    for (uint32_t i = 0; i < 3; i++)
        groups[i] = (struct group_facts){.id = 2 + i, .leader = 1 + i, .holders = node_set_upto(3)};
    struct group_view view = {.groups = groups,
                              .count = 3,
                              .node_count = 3,
                              .core_count = 3,
                              .tablet_bytes_max = FULL,
                              .group_bytes_max = 16000};

    view.bytes = groups[0].bytes = 16000;
    assert_int_equal(group_plan_split(&view, groups).part_count, 1);
    view.node_count = 6;
    assert_int_equal(group_plan_split(&view, groups).part_count, 6);
    view.bytes = groups[0].bytes = 3000;
    assert_int_equal(group_plan_split(&view, groups).part_count, 1);

    /* A busy group splits only while other cores are idle and lack a loaded group. */
    view.node_count = 3;
    groups[0].is_busy = true;
    groups[0].load = 900;
    groups[0].pressure = view.mean_pressure = 0.9;
    assert_int_equal(group_plan_split(&view, groups).part_count, 1);
    view.mean_pressure = 0.5;
    assert_int_equal(group_plan_split(&view, groups).part_count, 2);
    groups[1].load = groups[2].load = 300;
    assert_int_equal(group_plan_split(&view, groups).part_count, 1);
    assert_null(group_plan_take_spare(&view, groups));

    assert_false(group_plan_may_merge(&view, &groups[1], groups, 5000));
    groups[1].load = 0;
    assert_true(group_plan_may_merge(&view, &groups[1], groups, 5000));
    assert_false(group_plan_may_merge(&view, &groups[1], groups, 5001));
}

static void test_unrelated_ends_are_separated(void **state)
{
    struct kv_range_stats *ends[3];
    for (uint32_t i = 0; i < 3; i++) {
        ends[i] = &add_tree(i + 1, 2, 10)[1];
        ends[i]->writes = i == 2 ? 200 : 100;
        ends[i]->grows_at_end = true;
    }
    trees.load = 400;
    assert_int_equal(end_plan_find_busiest(&trees), 3);
    assert_int_equal(end_plan_separate(&trees, 2, &arena).count, 0);

    trees.items[2].set = 1;
    struct range_cut cut = end_plan_separate(&trees, 2, &arena);
    assert_true(part_of(cut, 1, 15) && part_of(cut, 2, 15) && !part_of(cut, 3, 15));

    trees.items[0].is_fixed = true;
    cut = end_plan_separate(&trees, 2, &arena);
    assert_true(!part_of(cut, 1, 15) && !part_of(cut, 2, 15) && part_of(cut, 3, 15));

    /* An end with most of the load would only make another group busy. */
    ends[2]->writes = 800;
    trees.load = 1000;
    assert_int_equal(end_plan_separate(&trees, 2, &arena).count, 0);

    trees.load = 10000;
    assert_int_equal(end_plan_find_busiest(&trees), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_only_a_large_tenant_is_divided, set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_small_neighbors_merge, set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_what_inserts_write_stays, set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_scattered_index_leaves_only_a_full_group, set_up,
                                        tear_down),
        cmocka_unit_test_setup_teardown(test_family_is_cut_at_the_same_keys, set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_small_tables_leave_with_their_indexes, set_up,
                                        tear_down),
        cmocka_unit_test_setup_teardown(test_load_is_halved_but_not_passed_on, set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_unrelated_ends_are_separated, set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_group_rules, set_up, tear_down),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
