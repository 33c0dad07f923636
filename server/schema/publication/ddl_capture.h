/* ddl_capture.h: captures the changes of rows that no writing operator sees. */
#ifndef CAIRN_SERVER_SCHEMA_PUBLICATION_DDL_CAPTURE_H
#define CAIRN_SERVER_SCHEMA_PUBLICATION_DDL_CAPTURE_H

#include "server/schema/common/ddl_int.h"

/* Appends one truncate record for those of the locked tables that are captured. */
int ddl_capture_truncate(struct ddl *d, const struct ast_truncate_stmt *stmt,
                         const uint32_t *tables, uint32_t count, struct err *err) MUST_CHECK;
/* Captures all rows of a restored table as inserts. No publication lists it by name yet. */
int ddl_capture_restored(struct ddl *d, uint32_t table_oid, struct err *err) MUST_CHECK;

#endif
