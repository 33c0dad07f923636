/* ddl_foreign_truncate.h: the part of TRUNCATE that runs on foreign servers. */
#ifndef CAIRN_SERVER_SCHEMA_FOREIGN_DDL_FOREIGN_TRUNCATE_H
#define CAIRN_SERVER_SCHEMA_FOREIGN_DDL_FOREIGN_TRUNCATE_H

#include "server/schema/common/ddl_int.h"

/* Truncates the foreign tables among the locked tables `oids`, with one request to each server. */
int ddl_foreign_truncate(struct ddl *d, const struct ast_truncate_stmt *stmt, const uint32_t *oids,
                         uint32_t count, struct err *err) MUST_CHECK;

#endif
