/* text_search.c: looks up text search configurations and dictionaries. */
#include "planner/catalog/text_search.h"

#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "planner/catalog/catalog_extension.h"
#include "planner/catalog/collation.h"
#include "planner/catalog/dependency.h"
#include "planner/catalog/object_class.h"
#include "planner/catalog/search_path.h"
#include "types/search/dictionary.h"
#include "types/stored/stored_name.h"
#include "types/stored/stored_text.h"
#include "types/type/scalar/text.h"

/* ---- names ---- */

uint32_t search_class_of(uint32_t type)
{
    return type == TYPE_REGCONFIG       ? CLASS_TS_CONFIG
           : type == TYPE_REGDICTIONARY ? CLASS_TS_DICT
                                        : 0;
}

uint32_t search_named(const struct catalog_view *v, uint32_t class_oid, const char *schema,
                      const char *name)
{
    bool is_config = class_oid == CLASS_TS_CONFIG;
    for (const struct language *l = languages; l < languages + LANGUAGE_COUNT; l++)
        if ((!schema || strcmp(schema, "pg_catalog") == 0) &&
            strcmp(name, is_config ? l->name : l->dictionary_name) == 0)
            return is_config ? l->config : l->dictionary;
    if (!is_config && strcmp(name, "unaccent") == 0 &&
        catalog_builtin_is_in(v, OID_UNACCENT_DICTIONARY, schema))
        return OID_UNACCENT_DICTIONARY;
    const struct cat_object *obj = catalog_view_on_path(v, class_oid, schema, name);
    return obj ? obj->oid : 0;
}

int search_find(const struct catalog_view *v, uint32_t class_oid, const char *schema,
                const char *name, uint32_t *oid, struct err *err)
{
    *oid = search_named(v, class_oid, schema, name);
    if (*oid)
        return 0;
    if (schema && !catalog_view_namespace(v, schema))
        return err_set(err, ERR_INVALID_SCHEMA_NAME, "schema \"%s\" does not exist", schema);
    return err_set(err, ERR_UNDEFINED_OBJECT, "%s \"%s%s%s\" does not exist",
                   object_class_find(class_oid)->noun, schema ? schema : "", schema ? "." : "",
                   name);
}

static const struct cat_object *find_stored(const struct catalog_view *v, uint32_t class_oid,
                                            uint32_t oid)
{
    const struct cat_object *obj = catalog_view_object(v, oid);
    return obj && obj->class_oid == class_oid ? obj : NULL;
}

const char *search_name(const struct catalog_view *v, uint32_t class_oid, uint32_t oid)
{
    const struct language *l = language_of(oid);
    const struct cat_object *obj = find_stored(v, class_oid, oid);
    if (class_oid == CLASS_TS_CONFIG)
        return obj ? obj->name : l && l->config == oid ? l->name : NULL;
    if (oid == OID_UNACCENT_DICTIONARY)
        return catalog_extension(v, oid) ? "unaccent" : NULL;
    return obj ? obj->name : l && l->dictionary == oid ? l->dictionary_name : NULL;
}

bool search_put_name(const struct catalog_view *v, uint32_t class_oid, uint32_t oid,
                     struct buf *out)
{
    const char *name = search_name(v, class_oid, oid);
    const struct cat_object *obj = find_stored(v, class_oid, oid);
    if (!name)
        return false;
    const char *schema =
        catalog_view_namespace_name(v, obj ? obj->namespace_oid : catalog_builtin_schema(v, oid));
    if (schema && search_named(v, class_oid, NULL, name) != oid) {
        text_quote_ident(schema, strlen(schema), out);
        buf_put_u8(out, '.');
    }
    text_quote_ident(name, strlen(name), out);
    return true;
}

const char *search_qualify_constant(const struct catalog_view *v, uint32_t type, const char *text,
                                    struct arena *arena)
{
    uint32_t class_oid = search_class_of(type);
    bool is_hidden = class_oid && search_named(v, class_oid, "pg_catalog", text) &&
                     search_path_hides(v, class_oid, text);
    return is_hidden ? arena_printf(arena, "pg_catalog.%s", text) : text;
}

/* ---- configurations ---- */

bool search_map_get(const struct catalog_view *v, uint32_t config, struct search_map *out)
{
    const struct cat_object *obj = find_stored(v, CLASS_TS_CONFIG, config);
    const struct language *l = language_of(config);
    *out = (struct search_map){0};
    if (!obj && (!l || l->config != config))
        return false;
    for (enum token_kind kind = TOKEN_ASCII_WORD; kind < TOKEN_COUNT; kind++) {
        const char *at = obj ? cat_attribute(obj, token_infos[kind].alias) : NULL;
        const struct language *own = obj ? NULL : dictionary_for(l, kind);
        if (own)
            out->dictionaries[kind][out->n[kind]++] = own->dictionary;
        for (struct stored_ref ref = stored_text_refs(at);
             out->n[kind] < CHAIN_STEPS_MAX && stored_text_next(&ref);)
            out->dictionaries[kind][out->n[kind]++] = ref.oid;
    }
    return true;
}

void search_map_put(struct cat_object *config, const struct search_map *map)
{
    struct buf marks = {0};
    config->n_settings = config->n_uses = 0;
    for (enum token_kind kind = TOKEN_ASCII_WORD; kind < TOKEN_COUNT; kind++) {
        buf_reset(&marks);
        for (uint32_t i = 0; i < map->n[kind]; i++) {
            buf_put_text(&marks, i ? "," : "");
            stored_name_put(&marks, map->dictionaries[kind][i]);
            cat_uses_add(config, map->dictionaries[kind][i]);
        }
        if (marks.len)
            cat_set_attribute(config, token_infos[kind].alias, buf_text(&marks));
    }
    buf_done(&marks);
}

/* ---- dictionaries ---- */

uint32_t search_language(const char *name)
{
    uint32_t id = 0;
    while (id < LANGUAGE_COUNT && strcasecmp(languages[id].name, name) != 0)
        id++;
    return id;
}

uint32_t search_template(const char *name)
{
    return strcmp(name, "simple") == 0     ? TEMPLATE_SIMPLE
           : strcmp(name, "snowball") == 0 ? TEMPLATE_SNOWBALL
           : strcmp(name, "unaccent") == 0 ? TEMPLATE_UNACCENT
                                           : 0;
}

static uint8_t language_in(const struct cat_object *dictionary, const char *option)
{
    const char *name = cat_attribute(dictionary, option);
    uint32_t id = name ? search_language(name) : LANGUAGE_COUNT;
    return (uint8_t)(id < LANGUAGE_COUNT ? id : LANGUAGE_simple);
}

static bool put_step(const struct catalog_view *v, uint32_t oid, enum token_kind kind,
                     struct buf *out)
{
    const struct cat_object *obj = find_stored(v, CLASS_TS_DICT, oid);
    const struct language *l = language_of(oid);
    struct chain_step step = {.dictionary = oid, .kind = (uint8_t)kind};
    if (oid == OID_UNACCENT_DICTIONARY || (obj && cat_attribute(obj, "rules"))) {
        step.manner = CHAIN_UNACCENTS;
    } else if (obj) {
        const char *accept = cat_attribute(obj, "accept");
        step.stemmer = language_in(obj, "language");
        step.stop_words = language_in(obj, "stopwords");
        step.manner = accept && strcmp(accept, "false") == 0 ? CHAIN_SCREENS : CHAIN_ACCEPTS;
    } else if (l) {
        step.stemmer = step.stop_words = (uint8_t)l->id;
    } else {
        return false;
    }
    buf_put(out, &step, sizeof step);
    return true;
}

bool search_put_steps(const struct catalog_view *v, uint32_t oid, struct buf *out)
{
    struct search_map map;
    bool is_whole = true;
    if (!search_map_get(v, oid, &map))
        return put_step(v, oid, TOKEN_NONE, out);
    for (enum token_kind kind = TOKEN_ASCII_WORD; kind < TOKEN_COUNT; kind++)
        for (uint32_t i = 0; i < map.n[kind]; i++)
            is_whole &= put_step(v, map.dictionaries[kind][i], kind, out);
    return is_whole;
}
