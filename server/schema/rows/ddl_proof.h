/* ddl_proof.h: proves a condition for all rows of a table from its NOT NULL and valid CHECK
 * constraints, so that a schema change need not read the rows. */
#ifndef CAIRN_SERVER_SCHEMA_ROWS_DDL_PROOF_H
#define CAIRN_SERVER_SCHEMA_ROWS_DDL_PROOF_H

#include "server/schema/common/ddl_int.h"

/* Returns true if the SQL expression `condition` is certain to be true for each row of `table` and
 * of its partitions. False means that no proof was found. */
bool ddl_proof_exists(struct ddl *d, const struct cat_object *table, const char *condition);
/* Acts as ddl_proof_exists for callers that only save a scan, which can be switched off. */
bool ddl_proof_holds(struct ddl *d, const struct cat_object *table, const char *condition);

#endif
