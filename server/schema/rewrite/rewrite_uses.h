/* rewrite_uses.h: the objects on which the new rows of an online rewrite depend.
 *
 * A target is not in the catalog, so ALTER TYPE and ALTER DOMAIN neither convert nor validate its
 * rows. The job must therefore notice changes of these objects itself (online-rewrites.md, A7).
 * A function's body is text, so the search goes by names, and may find more than is used.
 */
#ifndef CAIRN_SERVER_SCHEMA_REWRITE_REWRITE_USES_H
#define CAIRN_SERVER_SCHEMA_REWRITE_REWRITE_USES_H

#include "planner/convert_plan.h"
#include "server/schema/common/ddl_deferral.h"

/* What the conversions of a statement need besides types and functions. */
struct rewrite_needs {
    const char *refusal;   /* If not NULL, it says why only the client's session can run them. */
    struct ddl_oids reads; /* The relations that STABLE functions of the new values may read. */
    bool reads_tables;     /* Some function may read a table. */
    bool uses_sequences;
};

/* Adds the types and functions that the conversion uses to `uses`, and the rest to `needs`. */
void rewrite_uses_find(struct ddl *d, const struct conversion *c, struct ddl_oids *uses,
                       struct rewrite_needs *needs);
/* Returns a checksum of what these objects accept and compute, as they are committed. */
uint64_t rewrite_uses_fingerprint(const struct catalog *catalog, const struct ddl_oids *uses);
/* Returns a checksum that differs after DDL has changed what these relations contain. */
uint64_t rewrite_reads_fingerprint(const struct catalog_view *view, const struct ddl_oids *reads);

#endif
