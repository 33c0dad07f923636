/* portal_access.h: privilege checks, auditing and the hiding of error details for a plan that is
 * being run. */
#ifndef CAIRN_SERVER_QUERY_PORTAL_PORTAL_ACCESS_H
#define CAIRN_SERVER_QUERY_PORTAL_PORTAL_ACCESS_H

#include "server/query/portal/portal.h"

/* Call this before running a portal. It fails if planning found that a privilege is missing.
 * Otherwise it writes the statement to the audit log, if reads or writes are audited. */
int portal_admit(struct session *s, const struct portal *p, struct err *err) MUST_CHECK;
/* Removes the DETAIL of a constraint violation if the role may not read the table's rows, because
 * the detail shows a row. */
void portal_cut_detail(const struct session *s, const struct cached_plan *plan, struct err *err);
/* Removes the DETAIL of a deferred constraint's violation if the role may not read the rows of
 * `table`, because the detail shows a key. */
void portal_cut_detail_of(const struct session *s, const struct cat_object *table, struct err *err);

#endif
