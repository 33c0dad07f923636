/* subscription_view.h: the catalogs and statistics of subscriptions. */
#ifndef CAIRN_SERVER_SUBSCRIPTION_SUBSCRIPTION_VIEW_H
#define CAIRN_SERVER_SUBSCRIPTION_SUBSCRIPTION_VIEW_H

#include "server/monitor/view.h"

/* These make pg_subscription, pg_subscription_rel and pg_stat_subscription. */
int subscription_view_definitions(struct view *v, struct err *err) MUST_CHECK;
int subscription_view_tables(struct view *v, struct err *err) MUST_CHECK;
int subscription_view_workers(struct view *v, struct err *err) MUST_CHECK;
/* Makes pg_stat_subscription_stats and cairn_stat_subscriptions. */
int subscription_view_errors(struct view *v, struct err *err) MUST_CHECK;
/* Resets the counters and the last error of one subscription, or of all if `oid` is 0. */
int subscription_view_reset(struct task *task, struct session *s, uint32_t oid,
                            struct err *err) MUST_CHECK;

#endif
