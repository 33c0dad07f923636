/* system_layout.c: looks up the layouts of system_layout.def. */
#include "planner/catalog/system_layout.h"

#include <string.h>

#include "planner/catalog/system_table.h"

enum { LAYOUT_OID_FIRST = 11900, LAYOUT_OID_LAST = 12499 };

#define COLUMN(number, column_name, type, is_not_null)                                             \
    {.attnum = (number),                                                                           \
     .name = (column_name),                                                                        \
     .type_oid = (type),                                                                           \
     .typmod = -1,                                                                                 \
     .not_null = (is_not_null)},
#define LAYOUT(layout_oid, public_oid, table_name, query, ...)                                     \
    static const struct cat_column columns_##layout_oid[] = {__VA_ARGS__};                         \
    static const struct cat_relation relation_##layout_oid = {                                     \
        .kind = (query) ? 'v' : 'r',                                                               \
        .view_query = (query),                                                                     \
        .system = true,                                                                            \
        .n_columns = sizeof columns_##layout_oid / sizeof(struct cat_column),                      \
        .columns = (struct cat_column *)columns_##layout_oid};
#include "planner/catalog/system_layout.def"
#undef LAYOUT

static const struct layout {
    uint32_t public_oid;
    struct cat_object object;
} layouts[] = {
#define LAYOUT(layout_oid, public_oid, table_name, query, ...)                                     \
    {(public_oid),                                                                                 \
     {.oid = (layout_oid),                                                                         \
      .class_oid = CLASS_RELATION,                                                                 \
      .namespace_oid = (query) ? OID_INFORMATION_SCHEMA : OID_PG_CATALOG,                          \
      .owner = OID_ROLE_CAIRN,                                                                     \
      .name = (table_name),                                                                        \
      .version = 1,                                                                                \
      .relation = (struct cat_relation *)&relation_##layout_oid}},
#include "planner/catalog/system_layout.def"
#undef LAYOUT
};
enum { LAYOUT_COUNT = sizeof layouts / sizeof *layouts };

static const struct layout *find_layout(uint32_t oid)
{
    if (oid < LAYOUT_OID_FIRST || oid > LAYOUT_OID_LAST)
        return NULL;
    for (const struct layout *l = layouts; l < layouts + LAYOUT_COUNT; l++)
        if (l->object.oid == oid)
            return l;
    return NULL;
}

const struct cat_object *system_layout_object(uint32_t oid)
{
    const struct layout *l = find_layout(oid);
    return l ? &l->object : NULL;
}

const struct cat_object *system_layout_in(enum pg_version version, const struct cat_object *table)
{
    if (version < PG_18 || !table || !table->relation || !table->relation->system)
        return table;
    for (const struct layout *l = layouts; l < layouts + LAYOUT_COUNT; l++)
        if (l->public_oid == table->oid)
            return &l->object;
    return table;
}

uint32_t system_layout_public_oid(uint32_t oid)
{
    const struct layout *l = find_layout(oid);
    return l ? l->public_oid : oid;
}

static int32_t find_attnum(const struct cat_object *table, const char *name)
{
    for (uint32_t i = 0; i < table->relation->n_columns; i++)
        if (strcmp(table->relation->columns[i].name, name) == 0)
            return table->relation->columns[i].attnum;
    return 0;
}

int32_t system_layout_public_attnum(const struct cat_object *table, int32_t attnum)
{
    const struct layout *l = find_layout(table->oid);
    if (!l || attnum < 1 || (uint32_t)attnum > table->relation->n_columns)
        return attnum;
    return find_attnum(system_table_object(l->public_oid),
                       table->relation->columns[attnum - 1].name);
}

const struct cat_object *system_layout_added(enum pg_version version, const char *name)
{
    for (const struct layout *l = layouts; version >= PG_18 && l < layouts + LAYOUT_COUNT; l++)
        if (l->public_oid == l->object.oid && strcmp(l->object.name, name) == 0)
            return &l->object;
    return NULL;
}

const struct cat_object *system_layout_next_table(enum pg_version version, uint32_t *at)
{
    uint32_t count = system_table_count();
    if (*at < count)
        return system_table_nth((*at)++);
    while (version >= PG_18 && *at < count + LAYOUT_COUNT) {
        const struct layout *l = &layouts[(*at)++ - count];
        if (l->public_oid == l->object.oid)
            return &l->object;
    }
    return NULL;
}

bool system_layout_knows_column(uint32_t public_oid, const char *column)
{
    const struct cat_object *table = system_table_object(public_oid);
    return find_attnum(table, column) || find_attnum(system_layout_in(PG_18, table), column);
}
