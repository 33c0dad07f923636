/* catalog_type.h: enums, domains and row types in the catalog.
 *
 * An enum or a domain is an object of CLASS_TYPE. A composite type is a relation of kind 'c', and
 * its row type comes from it as a table's or a view's does. Row types and array types have no
 * objects: their OIDs are derived (types/type/user_type.h), and so are the arrays' names.
 *
 * A *declared* type may be a domain or the array of one; a value's type never is.
 */
#ifndef CAIRN_PLANNER_CATALOG_CATALOG_TYPE_H
#define CAIRN_PLANNER_CATALOG_CATALOG_TYPE_H

#include "planner/catalog/catalog.h"
#include "types/type/user_type.h"

/* VALUE in the bound text of a domain's check. */
#define CAT_DOMAIN_VALUE "\x01v"

struct cat_type {
    char kind;                 /* typtype: 'e' enum, 'd' domain, 'r' range, 'm' multirange */
    struct user_labels labels; /* of an enum */
    /* Of a domain: its type, collation, NOT NULL and default, as a column would have them.
     * Of a range: its subtype and collation. */
    struct cat_column base;
    uint32_t n_constraints;
    struct cat_constraint *constraints; /* checks, by name: the order they are tested in */
};

static inline uint32_t cat_column_declared(const struct cat_column *c)
{
    return c->domain_oid ? c->domain_oid : c->type_oid;
}

/* The type that an object is or brings with it; 0 = none. */
uint32_t cat_object_type(const struct cat_object *obj);
/* The other way, for its array too. NULL: built in, or there is none. */
const struct cat_object *catalog_type_object(const struct catalog_view *v, uint32_t type);
/* A stored type by its name in pg_type or as "\x01<oid>"; 0 = none. */
uint32_t catalog_type_named(const struct catalog_view *v, const char *schema, const char *name);
/* One that hides the built-in type of that name (search_path.h); 0 = none. */
uint32_t catalog_type_ahead(const struct catalog_view *v, const char *name);
/* Its name in pg_type: "mood", "_mood". */
const char *catalog_type_name(const struct cat_object *obj, uint32_t type, char out[64]);
/* Is it found by its name alone? */
bool catalog_type_is_visible(const struct catalog_view *v, uint32_t type);
/* type_format for any declared type. False: there is none. */
bool catalog_type_format(const struct catalog_view *v, uint32_t type, int32_t typmod,
                         struct buf *out);
/* Puts names in place of the marks that type_format leaves in a text, or in an error's. */
void catalog_type_name_marks(const struct catalog_view *v, const char *text, struct buf *out);
void catalog_type_name_error(const struct catalog_view *v, struct err *err);

/* The domain that a declared type is, or is the array of; NULL = neither. */
const struct cat_object *catalog_domain(const struct catalog_view *v, uint32_t declared);
/* The type of its values; *typmod (may be NULL) is set for a domain alone. */
uint32_t catalog_type_base(const struct catalog_view *v, uint32_t declared, int32_t *typmod);
/* Gives a column its type, typmod, domain and the collation that these have. */
void catalog_type_declare(const struct catalog_view *v, uint32_t declared, int32_t typmod,
                          struct cat_column *c);
/* The domain that has a constraint with this OID; NULL = none. */
const struct cat_object *catalog_domain_constraint(const struct catalog_view *v, uint32_t oid,
                                                   const struct cat_constraint **out);

/* Can its values be compared? Not rows with a field, however deep within, that cannot. */
bool catalog_type_is_ordered(const struct catalog_view *v, uint32_t type);
/* The domains and relations whose values hold one of the object's type, however deep within: the
 * object first, each once. Returns how many. */
uint32_t catalog_type_holders(const struct catalog_view *v, const struct cat_object *obj,
                              struct arena *arena, const struct cat_object ***out);
bool catalog_column_holds(const struct cat_column *c, const struct cat_object *const *holders,
                          uint32_t n);

/* For type_env.names, where names_ctx is a catalog_view: it checks no domains. */
extern const struct type_names catalog_type_names;

#endif
