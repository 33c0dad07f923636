/* collation.h: collations by name and OID: those built in, and those of CREATE COLLATION.
 *
 * "default", "C", "POSIX" and "ucs_basic" order bytes. Every locale of the ICU library is built in
 * as "<tag>-x-icu". A stored one is an object of CLASS_COLLATION whose settings are its "locale",
 * "deterministic" and "version"; its OID tells its provider (types/type/collator.h).
 */
#ifndef CAIRN_PLANNER_CATALOG_COLLATION_H
#define CAIRN_PLANNER_CATALOG_COLLATION_H

#include "planner/catalog/catalog.h"
#include "types/type/collator.h"

enum { CLASS_COLLATION = 3456 };
enum {
    COLLATION_DEFAULT = 100,
    COLLATION_C = 950,
    COLLATION_POSIX = 951,
    COLLATION_UCS_BASIC = 12340
};

struct collation {
    uint32_t oid, namespace_oid, owner;
    char name[64];
    const char *locale;  /* NULL: "default" */
    const char *version; /* of a stored one of ICU, when it was made or refreshed; else NULL */
    bool is_deterministic;
    const struct cat_object *object; /* NULL: built in */
};

static inline bool collation_is_stored(uint32_t oid)
{
    return oid >= CATALOG_OID_FIRST && (oid & COLLATION_BUILTIN_ICU) != COLLATION_BUILTIN_ICU;
}

/* False: there is none. */
bool collation_get(const struct catalog_view *v, uint32_t oid, struct collation *out);
/* All of this database; *at starts at 0. */
bool collation_next(const struct catalog_view *v, uint64_t *at, struct collation *out);
/* schema NULL: along the search path, or the mark of bound text. 0 = none. */
uint32_t collation_named(const struct catalog_view *v, const char *schema, const char *name);
/* The same with 42704 and 3F000. */
int collation_find(const struct catalog_view *v, const char *schema, const char *name,
                   uint32_t *oid, struct err *err) MUST_CHECK;
/* The schema to write before its name; NULL: none is needed. */
const char *collation_qualifier(const struct catalog_view *v, const struct collation *c);
/* As SQL would name it; false: there is none. */
bool collation_put_name(const struct catalog_view *v, uint32_t oid, struct buf *out);

/* Can texts of other bytes be equal under it? */
bool collation_is_loose(const struct catalog_view *v, uint32_t oid);
/* Of one of ICU (collator.h). Empty, which no collator takes, if it is gone. */
void collation_rules(const struct catalog_view *v, uint32_t oid, char out[COLLATOR_RULES_MAX]);
/* Does an ordered index hold this key as sort keys? */
bool collation_orders_key(const struct cat_key_part *key);

/* Of an object that keeps its attributes as settings; NULL = none. */
const char *cat_attribute(const struct cat_object *obj, const char *name);
/* In one that is being built. */
void cat_set_attribute(struct cat_object *obj, const char *name, const char *value);

#endif
