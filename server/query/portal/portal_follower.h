/* portal_follower.h: decides which statements may read an older snapshot
 * (transactions.md, F1 to F9). */
#ifndef CAIRN_SERVER_QUERY_PORTAL_PORTAL_FOLLOWER_H
#define CAIRN_SERVER_QUERY_PORTAL_PORTAL_FOLLOWER_H

#include "server/query/portal/portal.h"

/* Acts as portal_plan, but accepts a catalog that is as old as max_read_staleness allows. The plan
 * may only describe the statement, which is planned again when it runs. */
int portal_plan_for_description(struct task *task, struct session *s, struct prepared *pr,
                                struct cached_plan **out, struct err *err) MUST_CHECK;
/* Sets p->stale for the portal's plan. Returns true if the statement will read an older
 * snapshot under max_read_staleness. */
bool portal_choose_stale(struct task *task, struct session *s, struct portal *p);
/* Calls `plan` and then portal_choose_stale. Only a stale read without volatile functions may keep
 * a plan that was made without the catalog lease. For any other, `plan` is called again. */
int portal_plan_and_choose_stale(struct task *task, struct session *s, struct portal *p,
                                 int (*plan)(struct task *, struct session *, struct portal *,
                                             struct err *),
                                 struct err *err) MUST_CHECK;

#endif
