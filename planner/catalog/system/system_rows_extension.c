/* system_rows_extension.c: the system catalogs for extensions and text search. */
#include "planner/catalog/catalog_extension.h"
#include "planner/catalog/collation.h"
#include "planner/catalog/system/system_rows_int.h"
#include "planner/catalog/text_search.h"
#include "types/func/func.h"
#include "types/index/index_class.h"
#include "types/type/module/language.h"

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

/* Generates pg_available_extensions or pg_available_extension_versions. The functions of the same
 * names share this code, but only the views have a column for the installed state. */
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
            if (cat_column_named(rows->relation, "installed"))
                system_row_bool(rows, "installed", installed);
            system_row_bool(rows, "superuser", true);
            system_row_bool(rows, "trusted", true);
            system_row_bool(rows, "relocatable", i < n);
            system_row_text(rows, "schema", i < n ? NULL : "pg_catalog");
        } else if (cat_column_named(rows->relation, "installed_version")) {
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

/* Adds the pg_depend row that marks an object as a member of an installed extension. pg_dump skips
 * such objects. */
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
        add_member(rows, CLASS_OPFAMILY, classes[i].family);
    }
    add_member(rows, CLASS_TS_DICT, OID_UNACCENT_DICTIONARY);
    add_member(rows, CLASS_TS_TEMPLATE, TEMPLATE_UNACCENT);
    const struct item_class *items = item_class_table(&n);
    for (uint32_t i = 0; i < n; i++) {
        add_member(rows, CLASS_OPCLASS, items[i].oid);
        add_member(rows, CLASS_OPFAMILY, items[i].family);
    }
}

/* ---- text search ----------------------------------------------------------------------------- */

/* Called for each text search configuration or dictionary. `obj` is NULL for a built-in one. */
typedef void search_visitor(struct system_rows *rows, uint32_t oid, const struct cat_object *obj);

static void visit_all(struct system_rows *rows, uint32_t class_oid, search_visitor *visit)
{
    const struct cat_object *obj;
    for (const struct language *l = languages; l < languages + LANGUAGE_COUNT; l++)
        visit(rows, class_oid == CLASS_TS_CONFIG ? l->config : l->dictionary, NULL);
    if (search_name(rows->view, class_oid, OID_UNACCENT_DICTIONARY))
        visit(rows, OID_UNACCENT_DICTIONARY, NULL);
    for (uint64_t at = 0; !rows->rc && (obj = catalog_view_next(rows->view, class_oid, &at));)
        visit(rows, obj->oid, obj);
}

static void add_config(struct system_rows *rows, uint32_t oid, const struct cat_object *obj)
{
    system_row_begin(rows);
    system_row_int(rows, "oid", oid);
    system_row_text(rows, "cfgname", search_name(rows->view, CLASS_TS_CONFIG, oid));
    system_row_int(rows, "cfgnamespace", obj ? obj->namespace_oid : OID_PG_CATALOG);
    system_row_int(rows, "cfgowner", obj ? obj->owner : OID_ROLE_CAIRN);
    system_row_int(rows, "cfgparser", TOKENIZER_OID);
}

void make_pg_ts_config(struct system_rows *rows)
{
    visit_all(rows, CLASS_TS_CONFIG, add_config);
}

static void add_map(struct system_rows *rows, uint32_t oid, const struct cat_object *obj)
{
    struct search_map map;
    (void)search_map_get(rows->view, oid, &map);
    for (enum token_kind kind = TOKEN_ASCII_WORD; kind < TOKEN_COUNT; kind++) {
        for (uint32_t i = 0; i < map.n[kind]; i++) {
            system_row_begin(rows);
            system_row_int(rows, "mapcfg", oid);
            system_row_int(rows, "maptokentype", kind);
            system_row_int(rows, "mapseqno", i + 1);
            system_row_int(rows, "mapdict", map.dictionaries[kind][i]);
        }
    }
}

void make_pg_ts_config_map(struct system_rows *rows)
{
    visit_all(rows, CLASS_TS_CONFIG, add_map);
}

/* Formats the options of a dictionary for pg_ts_dict. The values need no escaping, because DDL
 * accepts only known words, none of which contains a quote. */
static const char *list_options(struct system_rows *rows, const struct cat_object *obj)
{
    const char *all = NULL;
    for (const struct cat_setting *o = obj->settings; o < obj->settings + obj->n_settings; o++)
        if (strcmp(o->name, "template") != 0)
            all = arena_printf(rows->arena, "%s%s%s = '%s'", all ? all : "", all ? ", " : "",
                               o->name, o->value);
    return all;
}

static void add_dictionary(struct system_rows *rows, uint32_t oid, const struct cat_object *obj)
{
    const struct language *l = language_of(oid);
    const char *options = NULL;
    uint32_t template = TEMPLATE_SIMPLE;
    if (obj) {
        template = search_template(cat_attribute(obj, "template"));
        options = list_options(rows, obj);
    } else if (!l) {
        template = TEMPLATE_UNACCENT;
        options = "rules = 'unaccent'";
    } else if (l->id != LANGUAGE_simple) {
        template = TEMPLATE_SNOWBALL;
        options = arena_printf(rows->arena, "language = '%s'", l->name);
    }
    system_row_begin(rows);
    system_row_int(rows, "oid", oid);
    system_row_text(rows, "dictname", search_name(rows->view, CLASS_TS_DICT, oid));
    system_row_int(rows, "dictnamespace",
                   obj ? obj->namespace_oid : catalog_builtin_schema(rows->view, oid));
    system_row_int(rows, "dictowner", obj ? obj->owner : OID_ROLE_CAIRN);
    system_row_int(rows, "dicttemplate", template);
    system_row_text(rows, "dictinitoption", options);
}

void make_pg_ts_dict(struct system_rows *rows)
{
    visit_all(rows, CLASS_TS_DICT, add_dictionary);
}

void make_pg_ts_parser(struct system_rows *rows)
{
    system_row_begin(rows);
    system_row_int(rows, "oid", TOKENIZER_OID);
    system_row_text(rows, "prsname", "default");
    system_row_int(rows, "prsnamespace", OID_PG_CATALOG);
}

void make_pg_ts_template(struct system_rows *rows)
{
    static const char *const names[] = {"simple", "snowball", "unaccent"};
    for (size_t i = 0; i < sizeof names / sizeof *names; i++) {
        uint32_t oid = search_template(names[i]), schema = catalog_builtin_schema(rows->view, oid);
        if (!schema)
            continue;
        system_row_begin(rows);
        system_row_int(rows, "oid", oid);
        system_row_text(rows, "tmplname", names[i]);
        system_row_int(rows, "tmplnamespace", schema);
    }
}
