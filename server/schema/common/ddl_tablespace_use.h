/* ddl_tablespace_use.h: puts tables and databases into tablespaces.
 *
 * A transaction that names a tablespace in an object holds ACCESS SHARE on it, and DROP TABLESPACE
 * looks for such objects under ACCESS EXCLUSIVE.
 */
#ifndef CAIRN_SERVER_SCHEMA_COMMON_DDL_TABLESPACE_USE_H
#define CAIRN_SERVER_SCHEMA_COMMON_DDL_TABLESPACE_USE_H

#include "planner/catalog/tablespace.h"
#include "server/schema/common/ddl_int.h"

/* Keeps a tablespace from being dropped. Fails with undefined_object (42704) if it is gone. */
MUST_CHECK int ddl_tablespace_lock(struct ddl *d, uint32_t tablespace, struct err *err);
/* Locks a tablespace, and checks the privilege CREATE unless it is `usual`. */
MUST_CHECK int ddl_tablespace_use(struct ddl *d, uint32_t tablespace, uint32_t usual,
                                  struct err *err);
/* Returns the tablespace of the session's database. */
uint32_t ddl_tablespace_usual(const struct ddl *d);
/* Gives a new table the tablespace `name`. If that is NULL, the table gets the one in the setting
 * default_tablespace, or that of its database. */
MUST_CHECK int ddl_tablespace_assign(struct ddl *d, struct cat_object *table, const char *name,
                                     struct err *err);
/* Checks the TABLESPACE clause of an index, which may be NULL. It warns if the clause names another
 * tablespace than the table's. */
MUST_CHECK int ddl_tablespace_check_index(struct ddl *d, const struct cat_object *table,
                                          const char *name, struct err *err);
/* Warns that the TABLESPACE clause of a temporary table has no effect. */
void ddl_tablespace_warn_temporary(struct ddl *d, const struct cat_object *table);

#endif
