/* ddl_retype.h: what ALTER COLUMN ... TYPE shares with other changes of a column's values. */
#ifndef CAIRN_SERVER_SCHEMA_DDL_RETYPE_H
#define CAIRN_SERVER_SCHEMA_DDL_RETYPE_H

#include "server/schema/common/ddl_int.h"

/* Locks the tables at the other ends of the column's foreign keys, which will be checked again. */
MUST_CHECK int ddl_lock_other_ends(struct ddl *d, const struct cat_object *table, int32_t attnum,
                                   struct err *err);
/* Returns the value of a column that gets another type, as struct conversion has it. `using` may be
 * NULL. */
const char *ddl_retype_value(struct ddl *d, const struct cat_column *column,
                             const struct ast_node *using);

#endif
