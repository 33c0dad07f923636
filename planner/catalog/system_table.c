#include "planner/catalog/system_table.h"

#include <string.h>

#include "planner/catalog/system_layout.h"

#define COLUMN(num, col_name, type, mod, is_not_null)                                              \
    {.attnum = (num),                                                                              \
     .name = (col_name),                                                                           \
     .type_oid = (type),                                                                           \
     .typmod = (mod),                                                                              \
     .not_null = (is_not_null)},

#define TABLE(table_oid, table_name, since, relkind, n, table_columns)                             \
    static const struct cat_column columns_##table_oid[] = {table_columns};
#include "planner/catalog/system_table.def"
#undef TABLE
#define VIEW(view_oid, view_name, since, n, view_columns, query)                                   \
    static const struct cat_column columns_##view_oid[] = {view_columns};
#include "planner/catalog/information_schema.def"
#undef VIEW
#define FUNCTION(function_oid, function_name, since, n, function_columns)                          \
    static const struct cat_column columns_##function_oid[] = {function_columns};
#include "planner/catalog/system_function.def"
#undef FUNCTION

enum table_place {
#define TABLE(table_oid, table_name, since, relkind, n, table_columns) PLACE_##table_oid,
#include "planner/catalog/system_table.def"
#undef TABLE
#define VIEW(view_oid, view_name, since, n, view_columns, query) PLACE_##view_oid,
#include "planner/catalog/information_schema.def"
#undef VIEW
    LISTED_COUNT,
    LISTED_LAST = LISTED_COUNT - 1,
#define FUNCTION(function_oid, function_name, since, n, function_columns) PLACE_##function_oid,
#include "planner/catalog/system_function.def"
#undef FUNCTION
    TABLE_COUNT
};

/* The one view whose rows must be waited for. */
enum { PG_SEQUENCES = 12048 };
static const char sequences_query[] =
    "SELECT n.nspname, c.relname, pg_catalog.pg_get_userbyid(c.relowner), "
    "s.seqtypid::pg_catalog.regtype, s.seqstart, s.seqmin, s.seqmax, s.seqincrement, s.seqcycle, "
    "s.seqcache, CASE WHEN pg_catalog.has_sequence_privilege(c.oid, 'SELECT, USAGE') "
    "THEN pg_catalog.pg_sequence_last_value(c.oid::pg_catalog.regclass) END "
    "FROM pg_catalog.pg_sequence s JOIN pg_catalog.pg_class c ON c.oid = s.seqrelid "
    "JOIN pg_catalog.pg_namespace n ON n.oid = c.relnamespace";

static const struct cat_relation relations[] = {
#define TABLE(table_oid, table_name, since, relkind, n, table_columns)                             \
    {.kind = (table_oid) != PG_SEQUENCES && (relkind) == 'v' ? 'r' : (relkind),                    \
     .view_query = (table_oid) == PG_SEQUENCES ? sequences_query : NULL,                           \
     .system = true,                                                                               \
     .n_columns = (n),                                                                             \
     .columns = (struct cat_column *)columns_##table_oid},
#include "planner/catalog/system_table.def"
#undef TABLE
/* One without a query is a table that never has rows. */
#define VIEW(view_oid, view_name, since, n, view_columns, query)                                   \
    {.kind = (query) ? 'v' : 'r',                                                                  \
     .system = true,                                                                               \
     .n_columns = (n),                                                                             \
     .columns = (struct cat_column *)columns_##view_oid,                                           \
     .view_query = (query)},
#include "planner/catalog/information_schema.def"
#undef VIEW
#define FUNCTION(function_oid, function_name, since, n, function_columns)                          \
    {.kind = 'r',                                                                                  \
     .system = true,                                                                               \
     .n_columns = (n),                                                                             \
     .columns = (struct cat_column *)columns_##function_oid},
#include "planner/catalog/system_function.def"
#undef FUNCTION
};

/* In OID order, as the .def files are. */
static const struct cat_object objects[] = {
#define TABLE(table_oid, table_name, since, relkind, n, table_columns)                             \
    {.oid = (table_oid),                                                                           \
     .class_oid = CLASS_RELATION,                                                                  \
     .namespace_oid = OID_PG_CATALOG,                                                              \
     .owner = OID_ROLE_CAIRN,                                                                      \
     .name = (table_name),                                                                         \
     .version = 1,                                                                                 \
     .relation = (struct cat_relation *)&relations[PLACE_##table_oid]},
#include "planner/catalog/system_table.def"
#undef TABLE
#define VIEW(view_oid, view_name, since, n, view_columns, query)                                   \
    {.oid = (view_oid),                                                                            \
     .class_oid = CLASS_RELATION,                                                                  \
     .namespace_oid = OID_INFORMATION_SCHEMA,                                                      \
     .owner = OID_ROLE_CAIRN,                                                                      \
     .name = (view_name),                                                                          \
     .version = 1,                                                                                 \
     .relation = (struct cat_relation *)&relations[PLACE_##view_oid]},
#include "planner/catalog/information_schema.def"
#undef VIEW
#define FUNCTION(function_oid, function_name, since, n, function_columns)                          \
    {.oid = (function_oid),                                                                        \
     .class_oid = CLASS_RELATION,                                                                  \
     .namespace_oid = OID_PG_CATALOG,                                                              \
     .owner = OID_ROLE_CAIRN,                                                                      \
     .name = (function_name),                                                                      \
     .version = 1,                                                                                 \
     .relation = (struct cat_relation *)&relations[PLACE_##function_oid]},
#include "planner/catalog/system_function.def"
#undef FUNCTION
};

uint32_t system_table_version(const struct cat_object *table)
{
    static const uint8_t versions[] = {
#define TABLE(table_oid, table_name, since, ...) [PLACE_##table_oid] = (since),
#define VIEW TABLE
#define FUNCTION TABLE
#include "planner/catalog/information_schema.def"
#include "planner/catalog/system_function.def"
#include "planner/catalog/system_table.def"
#undef FUNCTION
#undef VIEW
#undef TABLE
    };
    enum { LAYOUTS_VERSION = 13 };
    if (system_layout_object(table->oid))
        return LAYOUTS_VERSION;
    return versions[system_table_object(table->oid) - objects];
}

uint32_t system_table_count(void)
{
    return LISTED_COUNT;
}

const struct cat_object *system_table_nth(uint32_t i)
{
    return &objects[i];
}

const struct cat_object *system_table_object(uint32_t oid)
{
    uint32_t lo = 0, hi = TABLE_COUNT;
    while (lo < hi) {
        uint32_t mid = (lo + hi) / 2;
        if (objects[mid].oid < oid)
            lo = mid + 1;
        else
            hi = mid;
    }
    return lo < TABLE_COUNT && objects[lo].oid == oid ? &objects[lo] : system_layout_object(oid);
}

const struct cat_object *system_table_named(uint32_t namespace_oid, const char *name)
{
    if (namespace_oid != OID_PG_CATALOG && namespace_oid != OID_INFORMATION_SCHEMA)
        return NULL;
    size_t at = strnlen(name, strlen("pg_")); /* No table has a name shorter than that prefix. */
    for (uint32_t i = 0; i < LISTED_COUNT; i++)
        if (objects[i].namespace_oid == namespace_oid && objects[i].name[at] == name[at] &&
            strcmp(objects[i].name, name) == 0)
            return &objects[i];
    return NULL;
}

const struct cat_object *system_table_function(const char *name)
{
    /* In PostgreSQL, each of these views selects everything from the function. */
    static const struct {
        const char *function, *view;
    } views[] = {{"pg_show_all_settings", "pg_settings"},
                 {"pg_show_all_file_settings", "pg_file_settings"},
                 {"pg_lock_status", "pg_locks"},
                 {"pg_cursor", "pg_cursors"},
                 {"pg_prepared_statement", "pg_prepared_statements"},
                 {"pg_config", "pg_config"},
                 {"pg_hba_file_rules", "pg_hba_file_rules"},
                 {"pg_ident_file_mappings", "pg_ident_file_mappings"},
                 {"pg_get_backend_memory_contexts", "pg_backend_memory_contexts"},
                 {"pg_get_shmem_allocations", "pg_shmem_allocations"}};
    for (size_t i = 0; i < sizeof views / sizeof *views; i++)
        if (strcmp(views[i].function, name) == 0)
            return system_table_named(OID_PG_CATALOG, views[i].view);
    for (uint32_t i = LISTED_COUNT; i < TABLE_COUNT; i++)
        if (strcmp(objects[i].name, name) == 0)
            return &objects[i];
    return NULL;
}
