/* text_search.h: configurations and dictionaries of text search, built in or stored.
 *
 * Both kinds of stored ones keep their attributes as settings (cat_attribute):
 *
 *     dictionary      "template", and its options as they were given: "language", "stopwords",
 *                     "accept", "rules"
 *     configuration   for each kind of token that has any, by its alias: its dictionaries, as the
 *                     marks of bound text with commas between them
 */
#ifndef CAIRN_PLANNER_CATALOG_TEXT_SEARCH_H
#define CAIRN_PLANNER_CATALOG_TEXT_SEARCH_H

#include "planner/catalog/catalog.h"
#include "types/search/chain.h"
#include "types/type/extension.h"

enum { CLASS_TS_DICT = 3600, CLASS_TS_CONFIG = 3602, CLASS_TS_TEMPLATE = 3764 };
enum {
    TEMPLATE_SIMPLE = 3727,
    TEMPLATE_SNOWBALL = 13150,
    TEMPLATE_UNACCENT = OID_UNACCENT_DICTIONARY + 1
};

/* Of regconfig and regdictionary; else 0. */
uint32_t search_class_of(uint32_t type);
/* "text search dictionary" */
const char *search_noun(uint32_t class_oid);
/* schema NULL: along the search path. 0 = none. */
uint32_t search_named(const struct catalog_view *v, uint32_t class_oid, const char *schema,
                      const char *name);
/* The same with 42704 and 3F000. */
int search_find(const struct catalog_view *v, uint32_t class_oid, const char *schema,
                const char *name, uint32_t *oid, struct err *err) MUST_CHECK;
/* Without its schema; NULL: there is none. */
const char *search_name(const struct catalog_view *v, uint32_t class_oid, uint32_t oid);
/* As SQL would name it; false: there is none. */
bool search_put_name(const struct catalog_view *v, uint32_t class_oid, uint32_t oid,
                     struct buf *out);

/* The dictionaries of each kind of token. */
struct search_map {
    uint32_t n[TOKEN_COUNT];
    uint32_t dictionaries[TOKEN_COUNT][CHAIN_STEPS_MAX];
};
/* False: there is no such configuration. */
bool search_map_get(const struct catalog_view *v, uint32_t config, struct search_map *out);
/* Into one that is being built, with what it uses. */
void search_map_put(struct cat_object *config, const struct search_map *map);

/* By its name, in any case; LANGUAGE_COUNT = none. */
uint32_t search_language(const char *name);
/* By its name; 0 = none that works here. */
uint32_t search_template(const char *name);
/* Appends the struct chain_steps of a configuration or dictionary; false: there is none. */
bool search_put_steps(const struct catalog_view *v, uint32_t oid, struct buf *out);

#endif
