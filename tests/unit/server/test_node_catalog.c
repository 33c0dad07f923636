/* Whose plans a change of the node's catalog ends. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "server/sql/catalog/node_catalog.h"

enum { DB = 16384, MINE = 20001, YOURS = 20002, TABLE = 20003, OTHER_TABLE = 20004 };

/* name NULL: it is dropped. schema 0: it is one. Returns the number before the change. */
static uint64_t change(struct node_catalog *nc, uint32_t oid, uint32_t schema, const char *name)
{
    uint64_t before = node_catalog_number(nc);
    struct cat_object *obj =
        name ? cat_object_create(schema ? CLASS_RELATION : CLASS_NAMESPACE, oid, DB, name) : NULL;
    if (obj && schema) {
        obj->namespace_oid = schema;
        obj->relation = arena_new(obj->arena, struct cat_relation);
    }
    node_catalog_apply(nc, &(struct catalog_change){oid, obj}, 1, before + 1);
    cat_object_unref(obj);
    assert_int_equal(node_catalog_number(nc), before + 1);
    return before;
}

static bool holds(const struct node_catalog *nc, uint64_t since, uint32_t temp_oid)
{
    return node_catalog_is_alike(nc, since, node_catalog_number(nc), temp_oid);
}

static void test_temporary_changes(void **state)
{
    struct node_catalog *nc = node_catalog_create();
    nc->current = catalog_create(0);
    change(nc, OID_PUBLIC, 0, "public");
    uint64_t first = change(nc, MINE, 0, "pg_temp_1");
    change(nc, YOURS, 0, "pg_temp_2");
    uint64_t made = change(nc, TABLE, MINE, "t");
    assert_true(holds(nc, first, 0) && holds(nc, made, YOURS));
    assert_false(holds(nc, made, MINE));
    uint64_t dropped = change(nc, TABLE, MINE, NULL);
    assert_true(holds(nc, first, 0) && holds(nc, made, YOURS));
    assert_false(holds(nc, dropped, MINE));
    uint64_t swept = change(nc, YOURS, 0, NULL);
    assert_true(holds(nc, first, 0) && holds(nc, swept, MINE));
    assert_false(holds(nc, swept, YOURS));
    assert_false(holds(nc, 0, 0) || holds(nc, UINT64_MAX, 0));
    uint64_t shared = change(nc, OTHER_TABLE, OID_PUBLIC, "t");
    assert_false(holds(nc, shared, 0) || holds(nc, shared, MINE));
    node_catalog_destroy(nc);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_temporary_changes)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
