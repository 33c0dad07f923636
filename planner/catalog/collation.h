/* collation.h: looks up built-in and user-defined collations (CREATE COLLATION) by name and OID.
 *
 * "default" follows the database's locale (database.h). "C", "POSIX" and "ucs_basic" sort
 * bytewise. Every locale of the ICU library is built in as "<tag>-x-icu". One with a
 * country also has a twin such as "en_US.utf8", which sorts as glibc does. A user-defined
 * collation is an object of CLASS_COLLATION with the attributes "locale", "deterministic", "rules",
 * "libc", "nested" and "version". Its OID encodes its provider (types/type/collator.h).
 */
#ifndef CAIRN_PLANNER_CATALOG_COLLATION_H
#define CAIRN_PLANNER_CATALOG_COLLATION_H

#include "planner/catalog/catalog.h"
#include "types/type/collator.h"

enum {
    COLLATION_DEFAULT = 100,
    COLLATION_C = 950,
    COLLATION_POSIX = 951,
    COLLATION_UCS_BASIC = 12340,
    COLLATION_PG_C_UTF8 = 811,
    COLLATION_PG_UNICODE_FAST = 6411,
    COLLATION_UNICODE = COLLATION_BUILTIN_ICU | 963,
    COLLATION_LIBC = 1 << 28 /* This bit makes the OID of a twin. */
};

struct collation {
    uint32_t oid, namespace_oid, owner;
    char name[64];
    const char *locale; /* The locale, or NULL for the collation "default". */
    /* For a user-defined ICU collation, its version when it was created or refreshed. Otherwise
     * NULL. */
    const char *version;
    char libc[64]; /* The name of the libc locale that an ICU collation stands for, or empty. */
    bool is_deterministic;
    bool has_builtin_provider;
    const struct cat_object *object; /* The catalog object, or NULL for a built-in collation. */
};

static inline bool collation_is_stored(uint32_t oid)
{
    return oid >= CATALOG_OID_FIRST && oid != COLLATION_DATABASE && oid != COLLATION_FIELDS &&
           (oid & COLLATION_BUILTIN_ICU) != COLLATION_BUILTIN_ICU;
}

static inline bool collation_is_libc_twin(uint32_t oid)
{
    return oid & COLLATION_LIBC && (oid & COLLATION_BUILTIN_ICU) == COLLATION_BUILTIN_ICU;
}

/* Returns true for a collation that PostgreSQL added after version 15. It ranks below a
 * user-defined collation of its name. */
bool collation_is_after_15(uint32_t oid);
/* Returns the rules by which a collation of the built-in provider maps case. It does that for "C"
 * and its equivalents too. Returns NULL for others. */
const char *collation_builtin_letters(const struct catalog_view *v, uint32_t oid);
/* Describes the collation `oid` in *out. Returns false if it does not exist. */
bool collation_get(const struct catalog_view *v, uint32_t oid, struct collation *out);
/* Iterates over all collations of this database, and returns false at the end. Set *at to 0 before
 * the first call. */
bool collation_next(const struct catalog_view *v, uint64_t *at, struct collation *out);
/* Returns the OID of a collation, or 0 if there is none. If `schema` is NULL, the search path is
 * used. `name` may also be the marker of a stored expression. */
uint32_t collation_named(const struct catalog_view *v, const char *schema, const char *name);
/* Returns the twin for a name such as "en_US" or "en_US.UTF-8", or 0. */
uint32_t collation_of_libc_locale(const char *name);
/* Looks up a collation like collation_named, but fails with undefined_object (42704) or
 * invalid_schema_name (3F000) if it is not found. */
int collation_find(const struct catalog_view *v, const char *schema, const char *name,
                   uint32_t *oid, struct err *err) MUST_CHECK;
/* Returns the schema with which the collation's name must be qualified, or NULL if it needs no
 * qualification. */
const char *collation_qualifier(const struct catalog_view *v, const struct collation *c);
/* Appends the collation's name, quoted and qualified as needed. Returns false if the collation does
 * not exist. */
bool collation_put_name(const struct catalog_view *v, uint32_t oid, struct buf *out);

/* Returns true if the collation is nondeterministic, so that strings with different bytes can be
 * equal. */
bool collation_is_nondeterministic(const struct catalog_view *v, uint32_t oid);

/* Where a nondeterministic collation decides the equality of rows and the searches of arrays. One
 * from before cluster version 14 does so only in queries, because stored results of comparing bytes
 * must stay valid. The reach of several collations is the bitwise OR. */
enum collation_reach { REACH_NONE = 0, REACH_ALL = 1, REACH_QUERIES = 3 };
enum collation_reach collation_reach_of(const struct catalog_view *v, uint32_t oid);
/* Returns the reach of the collations in a composite type, or in an array of one. */
enum collation_reach collation_reach_of_fields(const struct catalog_view *v, uint32_t type);

/* Writes the string that selects the ICU collator for this collation (collator.h). If the collation
 * no longer exists, the string is empty, which no collator accepts. */
void collation_rules(const struct catalog_view *v, uint32_t oid, char out[COLLATOR_RULES_MAX]);
/* Returns the rules for the stored keys of a type. Those of a row include its fields. */
const char *collation_key_rules(const struct catalog_view *v, uint32_t oid, uint32_t type,
                                struct arena *arena);
/* Returns `rules`, which may be NULL, with the name of the database's ICU library if they need
 * it. */
const char *collation_add_library(const struct catalog_view *v, const char *rules,
                                  struct arena *arena);
/* Returns COLLATION_DATABASE if the database's locale is not bytewise and orders the values that
 * have this type and collation. Otherwise returns `oid`. The strings in jsonb always have the
 * default collation. */
uint32_t collation_of_order(const struct catalog_view *v, uint32_t type, uint32_t oid);
/* Appends the description of a field (collator_nested.h) that has this type and collation. Returns
 * true if it differs from what a missing description means. */
bool collation_put_field(const struct catalog_view *v, uint32_t type, uint32_t oid,
                         struct buf *out);
/* Returns the rules of the locale that orders the bounds of a range or multirange type, or NULL. */
const char *collation_range_rules(const struct catalog_view *v, uint32_t type);
/* Returns the tailoring rules of an ICU collation, or NULL. */
const char *collation_tailoring(const struct collation *c);
/* Gives a new or retyped key of `index` COLLATION_DATABASE if it is to hold the locale's sort
 * keys. */
void collation_resolve_key(const struct catalog_view *v, const struct cat_index *index,
                           struct cat_key_part *key);
/* Returns the collation of an index key as SQL sees it. */
uint32_t collation_of_key(const struct cat_key_part *key);
/* Returns true if an ordered index stores this key part as ICU sort keys. */
bool collation_orders_key(const struct cat_key_part *key);
/* Returns the collation of those sort keys, or 0. */
uint32_t collation_of_sort_keys(const struct cat_key_part *key);

/* Returns an attribute of an object that stores its attributes in its `settings` list, or NULL if
 * the attribute is not set. */
const char *cat_attribute(const struct cat_object *obj, const char *name);
/* Sets an attribute of an object that is still being built. A NULL value removes the attribute. */
void cat_set_attribute(struct cat_object *obj, const char *name, const char *value);

#endif
