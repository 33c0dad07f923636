/* not_null.h: NOT NULL constraints as named objects, which PostgreSQL has from version 18 on.
 *
 * A column or domain has at most one, so it is stored in the column. cat_column.not_null means
 * that no row is null, and the planner may rely on it. cat_column.null_constraint has the rest:
 *
 *     not_valid    new rows are checked, but old ones may be null; not_null is then false
 *     no_inherit   child tables do not get the constraint
 *     inherited    the table has the constraint only because a parent has one
 *     is_explicit  it was declared with syntax that PostgreSQL 15 lacks
 *     is_derived   the name is not stored, because the object is older than cluster version 13
 *
 * In a catalog, every constraint of a table or domain has a name that is unique in its object. If
 * a constraint of another kind takes that name, the NOT NULL constraint gets a new one.
 */
#ifndef CAIRN_PLANNER_CATALOG_NOT_NULL_H
#define CAIRN_PLANNER_CATALOG_NOT_NULL_H

#include "planner/catalog/catalog.h"

static inline bool not_null_is_enforced(const struct cat_column *c)
{
    return c && !c->dropped && (c->not_null || c->null_constraint.not_valid);
}

static inline bool not_null_is_inheritable(const struct cat_column *c)
{
    return not_null_is_enforced(c) && !c->null_constraint.no_inherit;
}

/* Iterates over the constrained columns of a table or domain. `previous` starts as NULL. */
struct cat_column *not_null_next(const struct cat_object *obj, const struct cat_column *previous);
/* Returns the column whose constraint is called `name`, or NULL. */
struct cat_column *not_null_named(const struct cat_object *obj, const char *name);
/* The same for a name in a statement. Version 15 sees only explicit constraints, so that its
 * DROP CONSTRAINT IF EXISTS never removes a NOT NULL by accident. */
struct cat_column *not_null_visible(const struct catalog_view *view, const struct cat_object *obj,
                                    const char *name);
/* Returns the number of parents from which the column inherits its constraint. */
uint32_t not_null_count_parents(const struct catalog_view *view, const struct cat_object *table,
                                const struct cat_column *c);
/* Names the constraints that lack a unique name. With a `view`, a new name is unique in the schema.
 * Without one, it depends only on the object and is marked as derived. */
void not_null_assign_names(struct cat_object *obj, const struct catalog_view *view);

/* Returns the constraint as the system catalogs show it, with the kind 'n' and a computed OID. */
struct cat_constraint not_null_describe(const struct cat_object *obj, const struct cat_column *c);
/* Returns the object and column of the constraint `oid`, or NULL if the view shows none. */
const struct cat_object *not_null_find(const struct catalog_view *view, uint32_t oid,
                                       const struct cat_column **column);

#endif
