/* system_rows_extension.c: rows about extensions. */
#include "planner/catalog/catalog_extension.h"
#include "planner/catalog/system_rows_int.h"
#include "planner/catalog/text_search.h"
#include "types/func/func.h"
#include "types/index/index_class.h"

static const struct extension plpgsql = {0, "plpgsql", "1.0", "PL/pgSQL procedural language"};

static void add_extension(struct system_rows *rows, const struct extension *x,
                          const struct cat_object *obj)
{
    system_row_begin(rows);
    system_row_int(rows, "oid", obj ? obj->oid : OID_PLPGSQL);
    system_row_text(rows, "extname", x->name);
    system_row_int(rows, "extowner", obj ? obj->owner : OID_ROLE_CAIRN);
    system_row_int(rows, "extnamespace", obj ? obj->namespace_oid : OID_PG_CATALOG);
    system_row_bool(rows, "extrelocatable", obj != NULL);
    system_row_text(rows, "extversion", x->version);
}

void make_pg_extension(struct system_rows *rows)
{
    const struct cat_object *obj;
    add_extension(rows, &plpgsql, NULL);
    for (uint64_t at = 0; (obj = catalog_view_next(rows->view, CLASS_EXTENSION, &at));)
        if (extension_named(obj->name))
            add_extension(rows, extension_named(obj->name), obj);
}

static void add_available(struct system_rows *rows, bool as_versions)
{
    uint32_t n;
    const struct extension *all = extension_table(&n);
    for (uint32_t i = 0; i <= n; i++) {
        const struct extension *x = i < n ? &all[i] : &plpgsql;
        bool installed = i == n || catalog_extension(rows->view, x->number);
        system_row_begin(rows);
        system_row_text(rows, "name", x->name);
        system_row_text(rows, as_versions ? "version" : "default_version", x->version);
        if (as_versions) {
            system_row_bool(rows, "installed", installed);
            system_row_bool(rows, "superuser", true);
            system_row_bool(rows, "trusted", true);
            system_row_bool(rows, "relocatable", i < n);
            system_row_text(rows, "schema", i < n ? NULL : "pg_catalog");
        } else {
            system_row_text(rows, "installed_version", installed ? x->version : NULL);
        }
        system_row_text(rows, "comment", x->comment);
    }
}

void make_pg_available_extensions(struct system_rows *rows)
{
    add_available(rows, false);
}

void make_pg_available_extension_versions(struct system_rows *rows)
{
    add_available(rows, true);
}

/* pg_dump leaves out what has such a row. */
static void add_member(struct system_rows *rows, uint32_t class_oid, uint32_t oid)
{
    const struct cat_object *obj = extension_has(oid) ? catalog_extension(rows->view, oid) : NULL;
    if (!obj)
        return;
    system_row_begin(rows);
    system_row_int(rows, "classid", class_oid);
    system_row_int(rows, "objid", oid);
    system_row_int(rows, "refclassid", CLASS_EXTENSION);
    system_row_int(rows, "refobjid", obj->oid);
    system_row_char(rows, "deptype", 'e');
}

void add_extension_members(struct system_rows *rows)
{
    enum { CLASS_CAST = 2605, CLASS_OPCLASS = 2616, CLASS_FAMILY = 2753 };
    uint32_t n;
    const struct type_info *types = type_table(&n);
    for (uint32_t i = 0; i < n; i++)
        add_member(rows, CLASS_TYPE, types[i].oid);
    const struct func_info *funcs = func_table(&n);
    for (uint32_t i = 0; i < n; i++)
        add_member(rows, CLASS_PROC, funcs[i].oid);
    const struct oper_info *opers = oper_table(&n);
    for (uint32_t i = 0; i < n; i++)
        add_member(rows, CLASS_OPERATOR, opers[i].oid);
    const struct cast_info *casts = cast_table(&n);
    for (uint32_t i = 0; i < n; i++)
        add_member(rows, CLASS_CAST, casts[i].oid);
    const struct opclass_info *classes = opclass_table(&n);
    for (uint32_t i = 0; i < n; i++) {
        add_member(rows, CLASS_OPCLASS, classes[i].oid);
        add_member(rows, CLASS_FAMILY, classes[i].family);
    }
    add_member(rows, CLASS_TS_DICT, OID_UNACCENT_DICTIONARY);
    add_member(rows, CLASS_TS_TEMPLATE, TEMPLATE_UNACCENT);
    const struct item_class *items = item_class_table(&n);
    for (uint32_t i = 0; i < n; i++) {
        add_member(rows, CLASS_OPCLASS, items[i].oid);
        add_member(rows, CLASS_FAMILY, items[i].family);
    }
}
