/* system_keys.c: the columns by which system tables are looked up, and the catalog objects that a
 * key leads to. */
#include <string.h>

#include "planner/catalog/catalog_lookup.h"
#include "planner/catalog/catalog_type.h"
#include "planner/catalog/not_null.h"
#include "planner/catalog/role_predefined.h"
#include "planner/catalog/system/system_rows_int.h"
#include "planner/catalog/system_layout.h"

#define OWNER(column) {column, SYSTEM_KEY_OBJECT, SYSTEM_LINK_OWNER, false}
#define OWNER_OR_ZERO(column) {column, SYSTEM_KEY_OBJECT, SYSTEM_LINK_OWNER, true}
#define PARENT(column) {column, SYSTEM_KEY_OBJECT, SYSTEM_LINK_PARENT, false}
#define USED(column) {column, SYSTEM_KEY_OBJECT, SYSTEM_LINK_USED, false}
#define REFERENCED(column) {column, SYSTEM_KEY_OBJECT, SYSTEM_LINK_REFERENCED, true}
#define NAME(column) {column, SYSTEM_KEY_NAME, SYSTEM_LINK_OWNER, false}
#define SCHEMA(column) {column, SYSTEM_KEY_SCHEMA, SYSTEM_LINK_OWNER, false}
#define TABLE_COUNTERS OWNER("relid"), NAME("relname"), SCHEMA("schemaname")
#define INDEX_COUNTERS TABLE_COUNTERS, OWNER("indexrelid"), NAME("indexrelname")

enum { KEY_COLUMNS_MAX = 5 };
enum {
    PARTS = 1,   /* The table has several rows for one object. */
    GATHERED = 2 /* Each scan asks all nodes, so it should not be repeated for each key. */
};

static const struct keyed_table {
    uint32_t oid, flags;
    struct system_key_column columns[KEY_COLUMNS_MAX];
} keyed_tables[] = {
    {1214, 0, {OWNER("objid")}},
    {1247, 0, {OWNER("oid"), OWNER_OR_ZERO("typrelid"), NAME("typname"), SCHEMA("typnamespace")}},
    {1249, PARTS, {OWNER("attrelid")}},
    {1255, 0, {OWNER("oid"), NAME("proname"), SCHEMA("pronamespace")}},
    {1259, 0, {OWNER("oid"), OWNER_OR_ZERO("reltype"), NAME("relname"), SCHEMA("relnamespace")}},
    {2224, 0, {OWNER("seqrelid")}},
    {2396, 0, {OWNER("objoid")}},
    {2600, 0, {OWNER("aggfnoid")}},
    {2601, 0, {OWNER("oid")}},
    {2604, PARTS, {OWNER("oid"), OWNER("adrelid")}},
    {2606,
     PARTS,
     {OWNER("oid"), OWNER_OR_ZERO("conrelid"), OWNER_OR_ZERO("contypid"), REFERENCED("confrelid"),
      NAME("conname")}},
    {2608, PARTS, {OWNER("objid"), USED("refobjid")}},
    {2609, 0, {OWNER("objoid")}},
    {2610, PARTS, {OWNER("indrelid"), OWNER("indexrelid")}},
    {2611, 0, {OWNER("inhrelid"), USED("inhparent")}},
    {2615, 0, {OWNER("oid"), NAME("nspname")}},
    {2616, 0, {OWNER("oid")}},
    {2617, 0, {OWNER("oid"), NAME("oprname")}},
    {2618, 0, {OWNER("oid"), PARENT("ev_class")}},
    {2619, PARTS, {OWNER("starelid")}},
    {2620, 0, {OWNER("oid"), PARENT("tgrelid"), NAME("tgname")}},
    {3256, 0, {OWNER("oid"), PARENT("polrelid"), NAME("polname")}},
    {3350, 0, {OWNER("partrelid")}},
    {3381, 0, {OWNER("oid"), PARENT("stxrelid"), NAME("stxname")}},
    {3456, 0, {OWNER("oid"), NAME("collname")}},
    {3501, PARTS, {OWNER("enumtypid")}},
    {12018, 0, {NAME("tablename")}},
    {12023, 0, {NAME("tablename")}},
    {12028, 0, {NAME("viewname"), SCHEMA("schemaname")}},
    {12033, 0, {NAME("tablename"), SCHEMA("schemaname")}},
    {12038, 0, {NAME("matviewname"), SCHEMA("schemaname")}},
    {12043, PARTS, {NAME("tablename"), NAME("indexname"), SCHEMA("schemaname")}},
    {12053, PARTS, {NAME("tablename"), SCHEMA("schemaname")}},
    {12142, GATHERED, {TABLE_COUNTERS}},
    {12147, GATHERED, {TABLE_COUNTERS}},
    {12161, GATHERED, {TABLE_COUNTERS}},
    {12166, GATHERED, {TABLE_COUNTERS}},
    {12170, GATHERED, {TABLE_COUNTERS}},
    {12179, GATHERED, {TABLE_COUNTERS}},
    {12183, GATHERED | PARTS, {INDEX_COUNTERS}},
    {12192, GATHERED | PARTS, {INDEX_COUNTERS}},
    {12196, GATHERED | PARTS, {INDEX_COUNTERS}},
    {12205, GATHERED | PARTS, {INDEX_COUNTERS}},
};

static const struct keyed_table *find_table(uint32_t table_oid)
{
    table_oid = system_layout_public_oid(table_oid);
    for (size_t i = 0; i < sizeof keyed_tables / sizeof *keyed_tables; i++)
        if (keyed_tables[i].oid == table_oid)
            return &keyed_tables[i];
    return NULL;
}

const struct system_key_column *system_key_column(uint32_t table_oid, int32_t attnum)
{
    const struct keyed_table *table = find_table(table_oid);
    const struct cat_column *c =
        table ? cat_column_at(system_table_object(table_oid)->relation, attnum) : NULL;
    for (int i = 0; c && i < KEY_COLUMNS_MAX && table->columns[i].name; i++)
        if (strcmp(table->columns[i].name, c->name) == 0)
            return &table->columns[i];
    return NULL;
}

enum system_key system_table_key(uint32_t table_oid, int32_t attnum)
{
    const struct system_key_column *column = system_key_column(table_oid, attnum);
    return column ? column->key : SYSTEM_KEY_NONE;
}

bool system_table_has_keys(uint32_t table_oid)
{
    const struct keyed_table *table = find_table(table_oid);
    return table && !(table->flags & GATHERED);
}

bool system_table_lists_parts(uint32_t table_oid)
{
    const struct keyed_table *table = find_table(table_oid);
    return table && table->flags & PARTS;
}

/* ---- from keys to objects ---- */

bool system_rows_want_name(const struct system_rows *rows, const char *name)
{
    if (rows->prefix)
        return strncmp(rows->prefix, name, strlen(rows->prefix)) == 0;
    return !rows->name || strcmp(rows->name, name) == 0;
}

static bool may_have_name(const struct system_rows *rows, const struct cat_object *obj)
{
    const struct cat_relation *r = obj->relation;
    if (system_rows_want_name(rows, obj->name) || (obj->type && obj->type->n_constraints))
        return true;
    for (uint32_t i = 0; r && i < r->n_indexes; i++)
        if (system_rows_want_name(rows, r->indexes[i].name))
            return true;
    for (uint32_t i = 0; r && i < r->n_constraints; i++)
        if (system_rows_want_name(rows, r->constraints[i].name))
            return true;
    for (const struct cat_column *c = NULL; (c = not_null_next(obj, c));)
        if (rows->view->pg_version >= PG_18 && system_rows_want_name(rows, c->null_constraint.name))
            return true;
    return false;
}

/* Returns the stored object that has the OID or defines the type with that OID, or NULL. */
static const struct cat_object *find_stored(const struct catalog_view *view, uint32_t oid)
{
    const struct cat_object *obj = catalog_view_object(view, oid);
    obj = obj ? obj : catalog_type_object(view, oid);
    return !obj || (obj->relation && obj->relation->system) || role_predefined(oid) ? NULL : obj;
}

/* Returns the object that rows->object names, and then the objects that are linked to it. */
static const struct cat_object *next_linked(const struct system_rows *rows, uint64_t *at)
{
    const struct cat_object *obj;
    uint32_t position;
    if (rows->link == SYSTEM_LINK_REFERENCED)
        return catalog_view_next_referencing(rows->view, rows->object, at);
    if (rows->link == SYSTEM_LINK_USED) {
        obj = catalog_view_index_by_oid(rows->view, rows->object, &position);
        const struct cat_constraint *constraint;
        obj = obj ? obj : catalog_view_constraint(rows->view, rows->object, &constraint);
        return catalog_view_next_dependant(rows->view, obj ? obj->oid : rows->object, at);
    }
    if (*at == 0 && (obj = find_stored(rows->view, rows->object))) {
        *at = 1;
        return obj;
    }
    return rows->link == SYSTEM_LINK_PARENT
               ? catalog_view_next_attached(rows->view, rows->object, at)
               : catalog_view_next_with_part(rows->view, rows->object, at);
}

const struct cat_object *system_rows_next(const struct system_rows *rows, uint32_t class_oid,
                                          uint64_t *at)
{
    if (!rows->object && rows->name && rows->schema && class_oid)
        return catalog_view_next_named(rows->view, class_oid, rows->schema, rows->name, at);
    const struct cat_object *obj;
    do
        obj = rows->object   ? next_linked(rows, at)
              : rows->name   ? catalog_view_next_called(rows->view, rows->name, at)
              : rows->schema ? catalog_view_next_dependant(rows->view, rows->schema, at)
                             : catalog_view_next(rows->view, class_oid, at);
    while (obj && ((class_oid && obj->class_oid != class_oid) ||
                   (rows->prefix && !may_have_name(rows, obj))));
    return obj;
}
