/* database.h: the attributes of a database that CREATE DATABASE and ALTER DATABASE set.
 *
 * They are stored among the database's settings, with its own OID as their db_oid. Ordinary
 * settings of a database have 0 there, so older versions keep the attributes and never apply them.
 */
#ifndef CAIRN_PLANNER_CATALOG_DATABASE_H
#define CAIRN_PLANNER_CATALOG_DATABASE_H

#include "planner/catalog/catalog.h"
#include "types/type/locale_name.h"

/* The tables whose changes go to the journal. Replication slots set this, and it is stored. A
 * statement that starts after a new level is committed follows it. */
enum capture_level { CAPTURE_NONE, CAPTURE_PUBLISHED, CAPTURE_ALL };

struct database_attributes {
    bool is_template;
    bool allows_connections;
    int32_t connection_limit; /* The maximum number of connections, or -1 for no limit. */
    enum capture_level capture;
    uint32_t tablespace; /* It is 0 for pg_default. */
    /* The public OID of the tablespace in which advisory locks are still taken too, or 0. */
    uint32_t former_tablespace;
};

struct database_attributes database_attributes_get(const struct cat_object *database);
/* Sets the attributes of a database object that is being built. Only values that differ from the
 * defaults are stored. */
void database_attributes_set(struct cat_object *database, struct database_attributes attributes);

/* The locale of a database, of which only the version and the library can change. The names and
 * rules are NULL for the default locale. */
struct database_locale {
    const char *collate, *ctype, *icu_locale; /* The names that pg_database shows. */
    /* The rules are stored too, so that a later version may map the names differently. */
    struct locale_rules rules;
    const char *builtin; /* The locale of the built-in provider, if that was chosen. */
    const char *version; /* The version of the order when it was last recorded. */
    /* The ICU library of all collations in the database, or NULL for each node's default. */
    const char *library;
    /* COLLATOR_ASCII if text search follows the locale C. It is NULL in other locales, and in a
     * database from before cluster version 14, whose stored vectors must keep matching. */
    const char *search;
    /* DATABASE_LIBC if a collation name such as "en_US" means glibc's order. It is NULL in a
     * database from before cluster version 16, whose columns have ICU's order under that name. */
    const char *libc;
};

#define DATABASE_LIBC "glibc"
#define DATABASE_LOCALE_DEFAULT "C.UTF-8"

/* Returns the locale of `database`, or the default locale if `database` is NULL. */
struct database_locale database_locale_get(const struct cat_object *database);
/* Returns the locale of the view's database. */
struct database_locale database_locale_of(const struct catalog_view *view);
/* Stores the locale in a new or copied database object. */
void database_locale_set(struct cat_object *database, const struct database_locale *locale);
/* Returns the version that the locale's library gives to its order, or NULL. */
const char *database_locale_actual_version(const struct database_locale *locale,
                                           struct arena *arena);
/* Returns true if ICU provides the order or the case mapping of the locale. */
bool database_locale_uses_icu(const struct database_locale *locale);
/* Returns the value of the option ICU_RULES, or NULL. */
const char *database_locale_tailoring(const struct database_locale *locale);
/* Returns true if two locales sort text and map case by the same rules. */
bool database_locale_is_alike(const struct database_locale *a, const struct database_locale *b);

#endif
