/* dump_warning.h: tells pg_dump and pg_dumpall what the catalogs of version 15 cannot express.
 *
 * Both programs print the warnings that they receive. They are recognized by application_name.
 */
#ifndef CAIRN_SERVER_SQL_BUILTIN_DUMP_WARNING_H
#define CAIRN_SERVER_SQL_BUILTIN_DUMP_WARNING_H

#include "server/sql/session/session.h"

/* Sends the warnings if the session scans a system table that the program reads exactly once. */
void dump_warning_send(struct session *s, uint32_t table_oid);

#endif
