/* ddl_template.h: CREATE DATABASE ... TEMPLATE: objects under new OIDs, rows as of one moment.
 *
 * It is one transaction, as a restore is. Objects keep their owners and privileges; temporary ones
 * stay behind. Indexes are built anew.
 */
#ifndef CAIRN_SERVER_SQL_DDL_TEMPLATE_H
#define CAIRN_SERVER_SQL_DDL_TEMPLATE_H

#include "server/sql/ddl/common/ddl_int.h"

/* The database that the options name, else template1, locked. *out NULL: there is nothing to copy
 * but a schema "public" as every database begins with. */
int ddl_find_template(struct ddl *d, const struct ast_list *options, const struct cat_object **out,
                      struct err *err) MUST_CHECK;
/* Into a database that this transaction has made. */
int ddl_copy_database(struct ddl *d, uint32_t from_oid, uint32_t to_oid,
                      struct err *err) MUST_CHECK;

#endif
