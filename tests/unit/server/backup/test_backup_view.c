/* Tests that a restore rejects a table definition whose columns, indexes and schema are
 * inconsistent. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "planner/catalog/physical.h"
#include "server/backup/backup_view.h"
#include "types/type/type.h"

#define REFUSED_WITH(field, value)                                                                 \
    do {                                                                                           \
        typeof(field) was = (field);                                                               \
        (field) = (value);                                                                         \
        assert_false(backup_view_is_sound(&r));                                                    \
        (field) = was;                                                                             \
        assert_true(backup_view_is_sound(&r));                                                     \
    } while (0)

static void test_parts_fit(void **state)
{
    struct cat_column columns[] = {{.attnum = 1, .type_oid = TYPE_INT8},
                                   {.attnum = 2, .type_oid = TYPE_TEXT}};
    struct cat_key_part keys[] = {{.attnum = 1}, {.attnum = 2}};
    int32_t include = 1;
    struct cat_index indexes[] = {
        {.primary = true, .n_keys = 1, .keys = keys},
        {.n_keys = 1, .keys = keys + 1, .n_include = 1, .include = &include}};
    struct cat_relation r = {
        .kind = 'r', .n_columns = 2, .columns = columns, .n_indexes = 2, .indexes = indexes};
    struct arena arena;
    arena_init(&arena, NULL);
    r.schema = phys_schema(&r, indexes, CATALOG_STORAGE_FIRST, CATALOG_STORAGE_FIRST, 1, 1, &arena);
    REFUSED_WITH(r.kind, 'v');
    REFUSED_WITH(r.schema, NULL);
    REFUSED_WITH(r.schema->id, CATALOG_COUNTER);
    REFUSED_WITH(r.hidden_rowid, true);
    REFUSED_WITH(columns[1].attnum, 1);
    REFUSED_WITH(columns[1].dropped, true);
    REFUSED_WITH(columns[1].type_oid, 1);
    REFUSED_WITH(keys[0].attnum, 0);
    REFUSED_WITH(keys[1].attnum, 3);
    REFUSED_WITH(indexes[1].n_keys, 0);
    REFUSED_WITH(indexes[1].primary, true);
    REFUSED_WITH(include, 3);
    arena_done(&arena);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_parts_fit)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
