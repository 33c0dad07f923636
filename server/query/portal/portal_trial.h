/* portal_trial.h: chooses between a statement's first plan and its fallback for each call, and
 * records the call's times (planner/cost/plan_memory.h). */
#ifndef CAIRN_SERVER_QUERY_PORTAL_PORTAL_TRIAL_H
#define CAIRN_SERVER_QUERY_PORTAL_PORTAL_TRIAL_H

#include "server/query/portal/portal.h"

/* Replaces the portal's first plan by the fallback if the call should run that. The caller must
 * then lock the objects of the new plan. */
int portal_trial_choose(struct task *task, struct session *s, struct portal *p,
                        struct err *err) MUST_CHECK;
/* Works like portal_run for a portal that was just opened. If a query overruns its limit or
 * its budget, this may ask for a retry, which gets another plan. */
int portal_trial_run(struct task *task, struct session *s, struct portal *p,
                     struct row_target *target, struct err *err) MUST_CHECK;
/* Gives a cursor that has no rows yet the budget of its plan. Returns false if it gets none. */
bool portal_trial_start_cursor(const struct session *s, struct portal *p);
/* Ends that budget after an attempt to fetch, whose result is *rc. Returns true if the cursor now
 * has a better plan at the same snapshot, and the attempt must be repeated. */
bool portal_trial_restart_cursor(struct task *task, struct portal *p, int *rc, struct err *err);
/* Records the time and the row counts of an execution that has returned all rows, or has failed
 * with `failure`. This may stop the execution. */
void portal_trial_note(struct task *task, struct portal *p, const struct err *failure);

#endif
