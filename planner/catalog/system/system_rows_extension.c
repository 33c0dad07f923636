/* system_rows_extension.c: the system catalogs for extensions and text search. */
#include <stdlib.h>
#include <string.h>

#include "planner/catalog/catalog_extension.h"
#include "planner/catalog/collation.h"
#include "planner/catalog/extension_bundled.h"
#include "planner/catalog/extension_file.h"
#include "planner/catalog/extension_member.h"
#include "planner/catalog/public_type.h"
#include "planner/catalog/system/system_rows_int.h"
#include "planner/catalog/text_search.h"
#include "types/func/func.h"
#include "types/index/index_class.h"
#include "types/type/array.h"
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
    system_row_bool(rows, "extrelocatable", obj && extension_is_relocatable(obj));
    system_row_text(rows, "extversion", extension_version_in(x, rows->view->pg_version));
}

static int compare_positions(const void *a, const void *b)
{
    uint64_t x = extension_membership_position(*(const struct cat_object *const *)a);
    uint64_t y = extension_membership_position(*(const struct cat_object *const *)b);
    return (x > y) - (x < y);
}

static void put_config_tables(struct system_rows *rows, uint32_t oid)
{
    const size_t size_bytes = sizeof(const struct cat_object *);
    const struct cat_object *membership;
    struct buf found = {0};
    for (uint64_t at = 0; (membership = extension_membership_next(rows->view, oid, &at));)
        if (cat_attribute(membership, "condition"))
            buf_put(&found, &membership, size_bytes);
    if (!found.data)
        return;
    uint32_t count = (uint32_t)(found.len / size_bytes);
    const struct cat_object **sorted = (void *)found.data;
    int64_t *tables = arena_array(rows->arena, int64_t, count);
    const char **conditions = arena_array(rows->arena, const char *, count);
    qsort(sorted, count, size_bytes, compare_positions);
    for (uint32_t i = 0; i < count; i++) {
        tables[i] = sorted[i]->parent_oid;
        conditions[i] = cat_attribute(sorted[i], "condition");
    }
    system_row_ints(rows, "extconfig", TYPE_OID_ARRAY, tables, count);
    system_row_texts(rows, "extcondition", conditions, count);
    buf_done(&found);
}

void make_pg_extension(struct system_rows *rows)
{
    const struct cat_object *obj;
    add_extension(rows, &plpgsql, NULL);
    for (uint64_t at = 0; (obj = catalog_view_next(rows->view, CLASS_EXTENSION, &at));) {
        struct extension scripted = {0, obj->name, extension_script_version(obj)};
        const struct extension *x = scripted.version ? &scripted : extension_named(obj->name);
        if (!x)
            continue;
        add_extension(rows, x, obj);
        if (system_row_wants(rows, "extconfig") || system_row_wants(rows, "extcondition"))
            put_config_tables(rows, obj->oid);
    }
}

static bool read_control(struct system_rows *rows, const char *name, const char *version,
                         struct extension_control *out)
{
    if (!rows->rc)
        rows->rc = extension_file_control(rows->view, name, version, rows->arena, out, rows->err);
    return !rows->rc;
}

static void put_required(struct system_rows *rows, const struct cat_texts *required)
{
    struct array_builder list;
    array_begin(&list, TYPE_NAME);
    for (uint32_t i = 0; i < required->n; i++) {
        struct datum name = datum_bytes(required->items[i], (uint32_t)strlen(required->items[i]));
        array_add(&list, &name);
    }
    struct datum all = array_end(&list, rows->arena);
    system_row_datum(rows, "requires", &all);
}

/* Adds the versions that can be created. An update changes neither the schema nor the comment. */
static void add_versions(struct system_rows *rows, const char *name, const char *current)
{
    struct extension_version *all = extension_file_versions(rows->view, name, rows->arena);
    for (const struct extension_version *v = all; v; v = v->next) {
        struct cat_texts path = extension_file_path(all, NULL, v->name, rows->arena);
        struct extension_control first, own;
        if (!path.n || !read_control(rows, name, path.items[0], &first) ||
            !read_control(rows, name, v->name, &own))
            continue;
        system_row_begin(rows);
        system_row_text(rows, "name", name);
        system_row_text(rows, "version", v->name);
        if (cat_column_named(rows->relation, "installed"))
            system_row_bool(rows, "installed", current && strcmp(current, v->name) == 0);
        system_row_bool(rows, "superuser", own.needs_superuser);
        system_row_bool(rows, "trusted", own.is_trusted);
        system_row_bool(rows, "relocatable", own.is_relocatable);
        system_row_text(rows, "schema", first.schema);
        if (own.required.n)
            put_required(rows, &own.required);
        system_row_text(rows, "comment", first.comment);
    }
}

static void add_available_file(struct system_rows *rows, const struct cat_object *file,
                               bool as_versions)
{
    struct extension_control control;
    if (!file->signature || strcmp(file->signature, ".control") != 0)
        return;
    const struct cat_object *created = catalog_extension_named(rows->view, file->name);
    const char *current = created ? extension_script_version(created) : NULL;
    if (as_versions) {
        add_versions(rows, file->name, current);
    } else if (read_control(rows, file->name, NULL, &control)) {
        system_row_begin(rows);
        system_row_text(rows, "name", file->name);
        system_row_text(rows, "default_version", control.default_version);
        if (cat_column_named(rows->relation, "installed_version"))
            system_row_text(rows, "installed_version", current);
        system_row_text(rows, "comment", control.comment);
    }
}

static void add_available_files(struct system_rows *rows, bool as_versions)
{
    const struct cat_object *file;
    for (uint64_t at = 0; (file = catalog_view_next(rows->view, CLASS_EXTENSION_FILE, &at));)
        add_available_file(rows, file, as_versions);
    for (uint64_t at = 0; (file = extension_bundled_next(NULL, &at));)
        if (!extension_file_is_installed(rows->view, file->name))
            add_available_file(rows, file, as_versions);
}

/* Generates pg_available_extensions or pg_available_extension_versions. The functions of the same
 * names share this code, but only the views have a column for the installed state. */
static void add_available(struct system_rows *rows, bool as_versions)
{
    uint32_t n;
    const struct extension *all = extension_table(&n);
    for (uint32_t i = 0; i <= n; i++) {
        const struct extension *x = i < n ? &all[i] : &plpgsql;
        if (!extension_is_built_in(rows->view, x->name))
            continue;
        const char *version = extension_version_in(x, rows->view->pg_version);
        bool installed = i == n || catalog_extension(rows->view, x->number);
        system_row_begin(rows);
        system_row_text(rows, "name", x->name);
        system_row_text(rows, as_versions ? "version" : "default_version", version);
        if (as_versions) {
            if (cat_column_named(rows->relation, "installed"))
                system_row_bool(rows, "installed", installed);
            system_row_bool(rows, "superuser", true);
            system_row_bool(rows, "trusted", true);
            system_row_bool(rows, "relocatable", i < n && !extension_is_bundled(x->name));
            system_row_text(rows, "schema", i < n ? NULL : "pg_catalog");
        } else if (cat_column_named(rows->relation, "installed_version")) {
            system_row_text(rows, "installed_version", installed ? version : NULL);
        }
        system_row_text(rows, "comment", x->comment);
    }
    add_available_files(rows, as_versions);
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
    system_row_int(rows, "objid", class_oid == CLASS_TYPE ? public_type_oid(rows->view, oid) : oid);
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
        uint32_t first = 0;
        while (classes[first].family != classes[i].family)
            first++;
        if (first == i)
            add_member(rows, CLASS_OPFAMILY, classes[i].family);
    }
    const struct index_method_info *methods = index_method_table(&n);
    for (uint32_t i = 0; i < n; i++)
        add_member(rows, CLASS_ACCESS_METHOD, methods[i].oid);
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
