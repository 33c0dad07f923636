/* catalog_type.h: enums, domains and composite types in the catalog.
 *
 * An enum or a domain is an object of CLASS_TYPE. A composite type is a relation of kind 'c', and
 * its row type is derived from that relation as it is for a table or view. Row types and array
 * types have no catalog objects. Their OIDs are derived (types/type/user_type.h), and so are the
 * names of array types.
 *
 * A *declared* type may be a domain or an array of a domain. The type of a value is never either.
 */
#ifndef CAIRN_PLANNER_CATALOG_CATALOG_TYPE_H
#define CAIRN_PLANNER_CATALOG_CATALOG_TYPE_H

#include "planner/catalog/catalog.h"
#include "types/type/user_type.h"

struct cat_type {
    char kind; /* pg_type.typtype: 'e' (enum), 'd' (domain), 'r' (range) or 'm' (multirange). */
    struct user_labels labels; /* The labels of an enum. */
    /* For a domain, its base type, collation, NOT NULL flag and default, in the form of a column.
     * For a range, its subtype and collation. */
    struct cat_column base;
    uint32_t n_constraints;
    /* The check constraints, sorted by name, which is the order of evaluation. */
    struct cat_constraint *constraints;
};

static inline uint32_t cat_column_declared(const struct cat_column *c)
{
    return c->domain_oid ? c->domain_oid : c->type_oid;
}

/* Returns the OID of the type that `obj` defines: the type itself, or the row type of a relation.
 * Returns 0 if it defines no type. */
uint32_t cat_object_type(const struct cat_object *obj);
/* Returns the catalog object that defines `type` or its element type. Returns NULL if the type is
 * built in or does not exist. */
const struct cat_object *catalog_type_object(const struct catalog_view *v, uint32_t type);
/* Looks up a user-defined or extension type by its name in pg_type or by its marker.
 * Returns 0 if there is none. */
uint32_t catalog_type_named(const struct catalog_view *v, const char *schema, const char *name);
/* Returns the user-defined type that precedes the built-in type `name` on the search path
 * (search_path.h), or 0 if there is none. */
uint32_t catalog_type_ahead(const struct catalog_view *v, const char *name);
/* Returns the pg_type name of `type`, which `obj` defines: for example "mood", or "_mood" for its
 * array type, with more underscores if that name is taken. `out` holds an array's name. */
const char *catalog_type_name(const struct catalog_view *v, const struct cat_object *obj,
                              uint32_t type, char out[64]);
/* Returns true if the user-defined type is found by its unqualified name. */
bool catalog_type_is_visible(const struct catalog_view *v, uint32_t type);
/* Appends the SQL name of any declared type, as type_format does for built-in types. Returns false
 * if the type does not exist. */
bool catalog_type_format(const struct catalog_view *v, uint32_t type, int32_t typmod,
                         struct buf *out);
/* Copies `text` to `out`, replacing the OID markers that type_format writes for user-defined types
 * with the types' names. */
void catalog_type_name_marks(const struct catalog_view *v, const char *text, struct buf *out);
/* Replaces the OID markers of user-defined types in the error's message, detail and hint with the
 * types' names. */
void catalog_type_name_error(const struct catalog_view *v, struct err *err);

/* Returns the domain if `declared` is a domain or an array of a domain, and NULL otherwise. */
const struct cat_object *catalog_domain(const struct catalog_view *v, uint32_t declared);
/* Returns the type of the values of `declared`, resolving a domain to its base type. Sets *typmod
 * only for a domain. `typmod` may be NULL. */
uint32_t catalog_type_base(const struct catalog_view *v, uint32_t declared, int32_t *typmod);
/* Sets the type, typmod, domain and default collation of column `c` from the type that it is
 * declared with. */
void catalog_type_declare(const struct catalog_view *v, uint32_t declared, int32_t typmod,
                          struct cat_column *c);
/* Returns the domain that has the constraint `oid` and stores the constraint in *out. Returns NULL
 * if there is none. */
const struct cat_object *catalog_domain_constraint(const struct catalog_view *v, uint32_t oid,
                                                   const struct cat_constraint **out);

/* Returns true if values of the type can be compared. A composite type is comparable only if all
 * its fields are, at every nesting level. */
bool catalog_type_is_ordered(const struct catalog_view *v, uint32_t type);
/* Stores in *out the domains and relations whose values contain the type of `obj` at any nesting
 * level, and returns their number. The list starts with `obj` and has no duplicates. */
uint32_t catalog_type_holders(const struct catalog_view *v, const struct cat_object *obj,
                              struct arena *arena, const struct cat_object ***out);
/* Returns true if the declared type of column `c` is defined by one of the `n` objects in
 * `holders`. */
bool catalog_column_holds(const struct cat_column *c, const struct cat_object *const *holders,
                          uint32_t n);

/* The callbacks for type_env.names when names_ctx is a catalog_view. They do not check domain
 * constraints. */
extern const struct type_names catalog_type_names;

#endif
