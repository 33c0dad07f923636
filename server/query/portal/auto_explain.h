/* auto_explain.h: logs the plans of slow statements, as PostgreSQL's module of that name does.
 *
 * While auto_explain.log_min_duration is set, plans are built with EXPLAIN's descriptions, in which
 * constants are hidden. The log therefore shows the plan that ran, and nothing is planned twice.
 */
#ifndef CAIRN_SERVER_QUERY_PORTAL_AUTO_EXPLAIN_H
#define CAIRN_SERVER_QUERY_PORTAL_AUTO_EXPLAIN_H

#include "server/query/portal/portal.h"

/* Returns whether the time of each operator must be measured. */
bool auto_explain_wants_timing(const struct session *s);
/* Calls exec_next for the portal, and adds up the time if its plan may have to be logged. */
MUST_CHECK int auto_explain_next(struct portal *p, uint32_t rows_max, struct batch **out,
                                 struct err *err);
/* Logs the plan of a portal whose execution is about to be closed, if it took long enough. */
void auto_explain_end(struct portal *p);

#endif
