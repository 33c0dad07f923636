/* system_rows_search.c: rows about text search. */
#include <string.h>

#include "planner/catalog/catalog_extension.h"
#include "planner/catalog/collation.h"
#include "planner/catalog/system_rows_int.h"
#include "planner/catalog/text_search.h"
#include "types/type/language.h"

/* obj NULL: it is built in. */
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

/* Their values are words that DDL knew: none has a quote. */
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
