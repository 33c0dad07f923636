/* database.c: reads and writes the attributes of a database. */
#include "planner/catalog/database.h"

#include <stdlib.h>
#include <string.h>

enum { OID_TEMPLATE1 = 1, ATTRIBUTE_COUNT = 6, LOCALE_PART_COUNT = 10 };

static const char *const locale_parts[LOCALE_PART_COUNT] = {
    "locale.collate", "locale.ctype",   "locale.icu",     "locale.order",  "locale.letters",
    "locale.builtin", "locale.version", "locale.library", "locale.search", "locale.libc"};

static bool is_locale_part(const struct cat_setting *setting)
{
    return setting->db_oid && strncmp(setting->name, "locale.", strlen("locale.")) == 0;
}

static int32_t get_attribute(const struct cat_object *database, const char *name, int32_t absent)
{
    for (uint32_t i = 0; i < database->n_settings; i++)
        if (database->settings[i].db_oid && strcmp(database->settings[i].name, name) == 0)
            return (int32_t)strtol(database->settings[i].value, NULL, 10);
    return absent;
}

struct database_attributes database_attributes_get(const struct cat_object *database)
{
    return (struct database_attributes){
        .is_template = get_attribute(database, "is_template", database->oid == OID_TEMPLATE1),
        .allows_connections = get_attribute(database, "allow_connections", true),
        .capture = (enum capture_level)get_attribute(database, "capture", CAPTURE_NONE),
        .tablespace = (uint32_t)get_attribute(database, "tablespace", 0),
        .former_tablespace = (uint32_t)get_attribute(database, "former_tablespace", 0),
        .connection_limit = get_attribute(database, "connection_limit", -1)};
}

static void add_attribute(struct cat_object *database, const char *name, int32_t value)
{
    database->settings[database->n_settings++] =
        (struct cat_setting){database->oid, name, arena_printf(database->arena, "%d", value)};
}

void database_attributes_set(struct cat_object *database, struct database_attributes attributes)
{
    const struct cat_setting *old = database->settings;
    uint32_t n_old = database->n_settings;
    database->settings = arena_array(database->arena, struct cat_setting, n_old + ATTRIBUTE_COUNT);
    database->n_settings = 0;
    for (uint32_t i = 0; i < n_old; i++)
        if (!old[i].db_oid || is_locale_part(&old[i]))
            database->settings[database->n_settings++] = old[i];
    struct database_attributes defaults = database_attributes_get(database);
    if (attributes.is_template != defaults.is_template)
        add_attribute(database, "is_template", attributes.is_template);
    if (attributes.allows_connections != defaults.allows_connections)
        add_attribute(database, "allow_connections", attributes.allows_connections);
    if (attributes.connection_limit != defaults.connection_limit)
        add_attribute(database, "connection_limit", attributes.connection_limit);
    if (attributes.capture != defaults.capture)
        add_attribute(database, "capture", (int32_t)attributes.capture);
    if (attributes.tablespace != defaults.tablespace)
        add_attribute(database, "tablespace", (int32_t)attributes.tablespace);
    if (attributes.former_tablespace != defaults.former_tablespace)
        add_attribute(database, "former_tablespace", (int32_t)attributes.former_tablespace);
}

struct database_locale database_locale_get(const struct cat_object *database)
{
    const char *parts[LOCALE_PART_COUNT] = {0};
    for (uint32_t i = 0; database && i < database->n_settings; i++)
        for (int k = 0; database->settings[i].db_oid && k < LOCALE_PART_COUNT; k++)
            if (strcmp(database->settings[i].name, locale_parts[k]) == 0)
                parts[k] = database->settings[i].value;
    return (struct database_locale){parts[0], parts[1], parts[2], {parts[3], parts[4]},
                                    parts[5], parts[6], parts[7], parts[8],
                                    parts[9]};
}

struct database_locale database_locale_of(const struct catalog_view *view)
{
    return database_locale_get(view && view->catalog ? catalog_view_object(view, view->db_oid)
                                                     : NULL);
}

void database_locale_set(struct cat_object *database, const struct database_locale *locale)
{
    const char *parts[] = {locale->collate,     locale->ctype,         locale->icu_locale,
                           locale->rules.order, locale->rules.letters, locale->builtin,
                           locale->version,     locale->library,       locale->search,
                           locale->libc};
    struct cat_setting *all =
        arena_array(database->arena, struct cat_setting, database->n_settings + LOCALE_PART_COUNT);
    uint32_t kept = 0;
    for (uint32_t i = 0; i < database->n_settings; i++)
        if (!is_locale_part(&database->settings[i]))
            all[kept++] = database->settings[i];
    database->n_settings = kept;
    for (int k = 0; k < LOCALE_PART_COUNT; k++)
        if (parts[k])
            all[database->n_settings++] = (struct cat_setting){
                database->oid, locale_parts[k], arena_strdup(database->arena, parts[k])};
    database->settings = all;
}

const char *database_locale_actual_version(const struct database_locale *locale,
                                           struct arena *arena)
{
    char rules[COLLATOR_RULES_MAX];
    if (!locale->rules.order)
        return locale->builtin ? "1" : NULL;
    collator_add_library(locale->rules.order, locale->library, rules);
    return collator_version_text(collator_version(rules), arena);
}

bool database_locale_uses_icu(const struct database_locale *locale)
{
    const char *letters = locale->rules.letters;
    return locale->rules.order || (letters && strcmp(letters, COLLATOR_ASCII) != 0);
}

const char *database_locale_tailoring(const struct database_locale *locale)
{
    const char *separator =
        locale->icu_locale && locale->rules.order ? strchr(locale->rules.order, '\n') : NULL;
    return separator ? separator + 1 : NULL;
}

static bool are_same_rules(const char *a, const char *b)
{
    return a && b ? strcmp(a, b) == 0 : a == b;
}

bool database_locale_is_alike(const struct database_locale *a, const struct database_locale *b)
{
    return are_same_rules(a->rules.order, b->rules.order) &&
           are_same_rules(a->rules.letters, b->rules.letters) &&
           (!a->library || !b->library || strcmp(a->library, b->library) == 0);
}
