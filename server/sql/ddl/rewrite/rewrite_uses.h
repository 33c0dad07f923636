/* rewrite_uses.h: the types and functions on which the new values of an online rewrite depend.
 *
 * A target is not in the catalog, so ALTER TYPE and ALTER DOMAIN neither convert nor validate its
 * rows. The job must therefore notice changes of these objects itself (online-rewrites.md, A7).
 * A function's body is text, so the search goes by names, and may find more than is used.
 */
#ifndef CAIRN_SERVER_SQL_DDL_REWRITE_REWRITE_USES_H
#define CAIRN_SERVER_SQL_DDL_REWRITE_REWRITE_USES_H

#include "planner/convert_plan.h"
#include "server/sql/ddl/common/ddl_deferral.h"

/* Adds the objects that the conversion uses to `uses`. Returns why it must run in the client's own
 * session and transaction, or NULL if a job can run it. */
const char *rewrite_uses_find(struct ddl *d, const struct conversion *c, struct ddl_oids *uses);
/* Returns a checksum of what these objects accept and compute, as they are committed. */
uint64_t rewrite_uses_fingerprint(const struct catalog *catalog, const struct ddl_oids *uses);

#endif
