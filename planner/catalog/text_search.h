/* text_search.h: built-in and user-defined text search configurations and dictionaries.
 *
 * User-defined ones store their properties as attributes (cat_attribute):
 *
 * - A dictionary has "template" and the options that it was created with: "language", "stopwords",
 *   "accept" and "rules".
 * - A configuration has one attribute for each mapped token type, named by the token type's alias.
 *   The value lists the dictionaries as comma-separated markers (types/stored/stored_name.h).
 */
#ifndef CAIRN_PLANNER_CATALOG_TEXT_SEARCH_H
#define CAIRN_PLANNER_CATALOG_TEXT_SEARCH_H

#include "planner/catalog/catalog.h"
#include "types/search/chain.h"
#include "types/type/extension.h"

enum {
    TEMPLATE_SIMPLE = 3727,
    TEMPLATE_SNOWBALL = 13150,
    TEMPLATE_UNACCENT = OID_UNACCENT_DICTIONARY + 1
};

/* Returns the catalog class that a regconfig or regdictionary value refers to, or 0 for any other
 * type. */
uint32_t search_class_of(uint32_t type);
/* Returns the OID of a configuration or dictionary, or 0 if there is none. If `schema` is NULL, the
 * search path is used. */
uint32_t search_named(const struct catalog_view *v, uint32_t class_oid, const char *schema,
                      const char *name);
/* Looks up a configuration or dictionary like search_named, but fails with undefined_object (42704)
 * or invalid_schema_name (3F000) if it is not found. */
int search_find(const struct catalog_view *v, uint32_t class_oid, const char *schema,
                const char *name, uint32_t *oid, struct err *err) MUST_CHECK;
/* Returns the unqualified name of a configuration or dictionary, or NULL if it does not exist. */
const char *search_name(const struct catalog_view *v, uint32_t class_oid, uint32_t oid);
/* Appends the name of a configuration or dictionary, quoted and qualified as needed. Returns false
 * if it does not exist. */
bool search_put_name(const struct catalog_view *v, uint32_t class_oid, uint32_t oid,
                     struct buf *out);
/* Returns the text of a constant of any type. It is qualified if it names a built-in configuration
 * or dictionary, and a schema that precedes pg_catalog has one of the same name. */
const char *search_qualify_constant(const struct catalog_view *v, uint32_t type, const char *text,
                                    struct arena *arena);

/* The mapping of a configuration: the list of dictionaries for each token type. */
struct search_map {
    uint32_t n[TOKEN_COUNT];
    uint32_t dictionaries[TOKEN_COUNT][CHAIN_STEPS_MAX];
};
/* Reads the mapping of a configuration into *out. Returns false if the configuration does not
 * exist. */
bool search_map_get(const struct catalog_view *v, uint32_t config, struct search_map *out);
/* Stores `map` in a configuration object that is being built, and records the dictionaries as its
 * dependencies. */
void search_map_put(struct cat_object *config, const struct search_map *map);

/* Returns the ID of the language `name`, ignoring case, or LANGUAGE_COUNT if there is none. */
uint32_t search_language(const char *name);
/* Returns the OID of the dictionary template `name`, or 0 if Cairn does not support it. */
uint32_t search_template(const char *name);
/* Appends a struct chain_step for each dictionary of the configuration `oid`, or a single one if
 * `oid` is a dictionary. Returns false if the object or one of its dictionaries does not exist. */
bool search_put_steps(const struct catalog_view *v, uint32_t oid, struct buf *out);

#endif
