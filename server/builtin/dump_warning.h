/* dump_warning.h: tells pg_dump and pg_dumpall what the catalogs of version 15 cannot express.
 *
 * pg_dumpall prints warnings, but pg_dump does so only with --verbose. It therefore gets an error
 * if the restored database would behave differently. Both are recognized by their queries.
 */
#ifndef CAIRN_SERVER_BUILTIN_DUMP_WARNING_H
#define CAIRN_SERVER_BUILTIN_DUMP_WARNING_H

#include "server/session/session.h"

/* Sends the warnings if the session scans a system table that the program reads exactly once.
 * Fails with feature_not_supported (0A000) in place of a warning that must not be missed. */
int dump_warning_send(struct session *s, uint32_t table_oid, struct err *err) MUST_CHECK;

struct system_rows;

/* Adds the rows of pg_db_role_setting that only pg_dumpall sees (dumped_grant.h). */
void dump_warning_add_settings(struct session *s, struct system_rows *rows);

#endif
