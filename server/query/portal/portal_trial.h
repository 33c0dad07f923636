/* portal_trial.h: measures executions for plan trials (plan/plan_guard.h), and abandons
 * those that overrun the known plan's time. */
#ifndef CAIRN_SERVER_QUERY_PORTAL_PORTAL_TRIAL_H
#define CAIRN_SERVER_QUERY_PORTAL_PORTAL_TRIAL_H

#include "server/query/portal/portal.h"

/* Works like portal_run for a portal that was just opened. If a query overruns the time of its
 * known plan or its budget, this may ask for a retry, which gets another plan. */
int portal_trial_run(struct task *task, struct session *s, struct portal *p,
                     struct row_target *target, struct err *err) MUST_CHECK;
/* Records the time and the row counts of an execution that has returned all rows, or has failed
 * with `failure`. This may stop the execution. */
void portal_trial_note(struct task *task, struct portal *p, const struct err *failure);

#endif
