/* portal_measure.h: connects portals to the statistics (monitor/measurement.h).
 *
 * The query ID and the outline are kept with the plan, so a statement with a cached plan computes
 * neither of them again. */
#ifndef CAIRN_SERVER_QUERY_PORTAL_PORTAL_MEASURE_H
#define CAIRN_SERVER_QUERY_PORTAL_PORTAL_MEASURE_H

#include "server/query/portal/portal.h"

/* Returns true if the caller must call portal_measure_stop after it has run the portal. */
bool portal_measure_start(struct session *s, struct portal *p, const struct row_target *target);
void portal_measure_stop(struct session *s, struct portal *p, const struct row_target *target,
                         int code);
/* Is called when the portal has its plan and the session's catalog view is fresh. */
void portal_measure_plan(struct session *s, struct portal *p);
/* Stops the portal's execution and counts its work. The caller must close the execution next. */
void portal_measure_execution(struct task *task, struct portal *p);
/* Records a call that failed or whose rows were not all fetched. */
void portal_measure_finish(struct session *s, struct portal *p);

#endif
