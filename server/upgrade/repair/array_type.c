/* array_type.c: builds the conditions that recognize a wrong element type. */
#include "server/upgrade/repair/array_type.h"

#include "planner/catalog/collation.h"
#include "types/type/array.h"
#include "types/type/collator.h"

/* The element type is the third word of the array's binary format. It is compared with that of a
 * new array, because the OID of an extension's type depends on the database. */
static const char *test_recorded_type(const char *value, struct arena *arena)
{
    return arena_printf(arena,
                        "pg_catalog.cardinality(%s) > 0 AND pg_catalog.substr("
                        "pg_catalog.array_send(%s), 9, 4) <> pg_catalog.substr("
                        "pg_catalog.array_send(ARRAY[%s[1]]), 9, 4)",
                        value, value, value);
}

/* The binary format of text[] and varchar[] always shows the declared type. One that records citext
 * equals both its uppercase and its lowercase form. */
static const char *test_ignores_case(const char *value, struct arena *arena)
{
    value = arena_printf(arena, "%s::text[]", value);
    const char *joined = arena_printf(arena, "pg_catalog.array_to_string(%s, '')", value);
    return arena_printf(arena,
                        "pg_catalog.upper(%s) <> pg_catalog.lower(%s) AND "
                        "%s = pg_catalog.upper(%s::text)::text[] AND "
                        "%s = pg_catalog.lower(%s::text)::text[]",
                        joined, joined, value, value, value, value);
}

const char *array_type_find_wrong(const struct cat_column *column, const char *value,
                                  struct arena *arena)
{
    uint32_t element = column->dropped ? 0 : array_element_type(column->type_oid);
    if (element == TYPE_BPCHAR || type_is_folded_text(element))
        return test_recorded_type(value, arena);

    /* An ICU collation may also ignore case. */
    bool is_text = element == TYPE_TEXT || element == TYPE_VARCHAR;
    return is_text && !collation_is_icu(column->collation) ? test_ignores_case(value, arena) : NULL;
}
