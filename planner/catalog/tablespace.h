/* tablespace.h: tablespaces in the catalog.
 *
 * A tablespace is a set of Raft groups with a placement policy. Its object is shared by all
 * databases, and stores its options as attributes (cat_attribute). Its OID also identifies it in
 * the membership record. pg_default is the number 0 everywhere except in SQL.
 *
 * Invariants:
 * 1. cat_relation.tablespace names the tablespace of all groups of the table and of its indexes.
 *    Unlike pg_class.reltablespace, it does not depend on the database's tablespace.
 * 2. It is 0 for temporary tables and for relations without rows.
 * 3. A tablespace exists as long as a table or a database names it.
 */
#ifndef CAIRN_PLANNER_CATALOG_TABLESPACE_H
#define CAIRN_PLANNER_CATALOG_TABLESPACE_H

#include "planner/catalog/catalog.h"

enum { OID_TABLESPACE_DEFAULT = 1663, OID_TABLESPACE_GLOBAL = 1664 };

/* Returns the OID under which SQL shows a tablespace. */
static inline uint32_t tablespace_public_oid(uint32_t tablespace)
{
    return tablespace ? tablespace : OID_TABLESPACE_DEFAULT;
}

/* Returns the public OID of a tablespace, or 0 if there is none of that name. */
uint32_t tablespace_named(const struct catalog_view *view, const char *name);
/* Finds a tablespace that can hold tables. Fails with undefined_object (42704) if there is none of
 * that name, and with invalid_parameter_value (22023) for pg_global. */
MUST_CHECK int tablespace_find(const struct catalog_view *view, const char *name,
                               uint32_t *tablespace, struct err *err);
/* Returns the name for a public OID or for 0, or NULL if there is no such tablespace. */
const char *tablespace_name(const struct catalog_view *view, uint32_t oid);
/* Returns the tablespace in which the tables of `database` are created. It may be NULL. */
uint32_t tablespace_of_database(const struct cat_object *database);
/* Returns pg_class.reltablespace for a relation and its indexes. */
uint32_t tablespace_shown(const struct catalog_view *view, const struct cat_object *relation);
/* Returns `database` or one of its tables if that is in the tablespace, and otherwise NULL. */
const struct cat_object *tablespace_find_user(const struct catalog_view *view,
                                              const struct cat_object *database,
                                              uint32_t tablespace);

/* Returns whether the option of a tablespace is part of its placement policy. */
bool tablespace_is_policy_option(const char *name);
/* Removes the placement policy from a tablespace object that is being built. */
void tablespace_clear_policy(struct cat_object *tablespace);

#endif
