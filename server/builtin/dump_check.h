/* dump_check.h: stops a dump that would lose what the catalogs of version 15 cannot express.
 *
 * pg_dump and pg_dumpall are recognized by a query that each of them sends exactly once.
 */
#ifndef CAIRN_SERVER_BUILTIN_DUMP_CHECK_H
#define CAIRN_SERVER_BUILTIN_DUMP_CHECK_H

#include "server/session/session.h"

/* Is called when the session scans a system table. Fails with feature_not_supported (0A000) if the
 * scan belongs to a dump whose restored objects would behave differently. */
int dump_check_scan(struct session *s, uint32_t table_oid, struct err *err) MUST_CHECK;

#endif
