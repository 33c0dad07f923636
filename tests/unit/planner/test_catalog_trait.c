/* Tests the lookups that visit only the objects with a trait, or with a name in one schema. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "planner/catalog/catalog_lookup.h"
#include "planner/catalog/catalog_trait.h"
#include "planner/catalog/collation.h"
#include "planner/catalog/distribution.h"
#include "planner/catalog/index_kind.h"

enum { FIRST = 20000, TABLES = 1000, DB = 5 };

static struct cat_object *make_table(uint32_t number)
{
    struct cat_object *obj = cat_object_create(CLASS_RELATION, FIRST + number, DB, "t");
    struct cat_relation *r = obj->relation = arena_new(obj->arena, struct cat_relation);
    r->kind = 'r';
    r->schema = arena_new(obj->arena, struct kv_schema);
    r->schema->id = (uint64_t)number << 30;
    r->n_indexes = 1;
    r->indexes = arena_new(obj->arena, struct cat_index);
    r->indexes[0] = (struct cat_index){.name = "i", .form = INDEX_ORDERED, .n_keys = 1};
    r->indexes[0].keys = arena_new(obj->arena, struct cat_key_part);
    return obj;
}

static void put_object(struct catalog **catalog, uint32_t oid, struct cat_object *take_object)
{
    struct catalog *next =
        catalog_apply(*catalog, &(struct catalog_change){oid, take_object}, 1, 1);
    cat_object_unref(take_object);
    catalog_unref(*catalog);
    *catalog = next;
}

/* Every table has sort keys of one of two versions. A few have other traits. */
static struct catalog *make_catalog(void)
{
    struct catalog *catalog = catalog_create(1);
    for (uint32_t i = 0; i < TABLES; i++) {
        struct cat_object *table = make_table(i);
        struct cat_relation *r = table->relation;
        r->indexes[0].keys[0].collation = COLLATION_DATABASE;
        r->indexes[0].keys[0].sort_version = 1 + i % 2;
        if (i % 400 == 7)
            r->indexes[0].form = INDEX_VECTOR;
        if (i % 250 == 0) {
            r->distribution_column = 1;
            r->colocated_with = i ? FIRST : 0;
        }
        put_object(&catalog, table->oid, table);
    }
    return catalog;
}

static uint32_t count_values(struct catalog *catalog, enum catalog_trait trait)
{
    uint32_t count = 0;
    for (uint64_t at = 0; catalog_next_by_trait(catalog, trait, &at);)
        count++;
    return count;
}

static void test_lookups_follow_changes(void **state)
{
    struct catalog *catalog = make_catalog();
    assert_int_equal(count_values(catalog, TRAIT_STORAGE), TABLES);
    assert_int_equal(count_values(catalog, TRAIT_SORT_KEYS), 2);
    assert_int_equal(count_values(catalog, TRAIT_PG_SCHEMA), 0);
    assert_int_equal(count_values(catalog, TRAIT_VECTOR_INDEX), 3);
    put_object(&catalog, FIRST + 7, make_table(7));
    put_object(&catalog, FIRST + 407, NULL);
    assert_int_equal(catalog_next_by_trait(catalog, TRAIT_VECTOR_INDEX, &(uint64_t){0})->oid,
                     FIRST + 807);
    uint64_t storage = UINT64_C(12) << 30;
    assert_int_equal(catalog_next_by_trait(catalog, TRAIT_STORAGE, &storage)->oid, FIRST + 12);

    struct catalog_view view = {.catalog = catalog, .db_oid = DB};
    const struct cat_object *root = catalog_find(catalog, FIRST);
    uint64_t at = 0;
    for (uint32_t i = 250; i < TABLES; i += 250)
        assert_int_equal(distribution_next_member(&view, root, &at)->oid, FIRST + i);
    assert_null(distribution_next_member(&view, root, &at));
    catalog_unref(catalog);
}

static void test_a_name_is_found_in_one_schema(void **state)
{
    enum { SCHEMA = 17000, SCHEMAS = 7 };
    struct catalog *catalog = catalog_create(1);
    for (uint32_t i = 0; i < TABLES; i++) {
        struct cat_object *table = make_table(i);
        table->namespace_oid = SCHEMA + i / 3 % SCHEMAS;
        table->relation->indexes[0].name = i % 5 ? "i" : "rare";
        put_object(&catalog, table->oid, table);
    }
    struct catalog_view view = {.catalog = catalog, .db_oid = DB};
    for (uint32_t schema = SCHEMA; schema <= SCHEMA + SCHEMAS; schema++) {
        uint64_t at = 0;
        for (uint32_t i = 0; i < TABLES; i += 5)
            if (SCHEMA + i / 3 % SCHEMAS == schema)
                assert_int_equal(catalog_view_next_called_in(&view, schema, "rare", &at)->oid,
                                 FIRST + i);
        assert_null(catalog_view_next_called_in(&view, schema, "rare", &at));
    }
    catalog_unref(catalog);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_lookups_follow_changes),
                                       cmocka_unit_test(test_a_name_is_found_in_one_schema)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
