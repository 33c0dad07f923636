/* ddl_template.h: CREATE DATABASE ... TEMPLATE. It copies the template's objects under new OIDs,
 * and its rows as of one snapshot.
 *
 * Like a restore, the copy runs in a single transaction. Objects keep their owners and privileges.
 * Temporary objects are not copied, and indexes are rebuilt.
 */
#ifndef CAIRN_SERVER_SCHEMA_DDL_TEMPLATE_H
#define CAIRN_SERVER_SCHEMA_DDL_TEMPLATE_H

#include "server/schema/common/ddl_int.h"

/* Finds and locks the template database named in `options`, or template1 by default. Sets *out to
 * NULL if there is nothing to copy except the empty schema "public" that every database starts
 * with. */
int ddl_find_template(struct ddl *d, const struct ast_list *options, const struct cat_object **out,
                      struct err *err) MUST_CHECK;
/* Copies all objects and rows of the database `from_oid` into the database `to_oid`, which this
 * transaction must have created. */
int ddl_copy_database(struct ddl *d, uint32_t from_oid, uint32_t to_oid,
                      struct err *err) MUST_CHECK;

#endif
