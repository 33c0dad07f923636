/* standby_status.h: reports the cluster's role and a standby's lag, from this node's catalog. The
 * lag is the age of the data, less the configured delay. Any core may call these functions. */
#ifndef CAIRN_SERVER_STATUS_STANDBY_STATUS_H
#define CAIRN_SERVER_STATUS_STANDBY_STATUS_H

#include "server/session/session.h"

struct view;

/* Returns true, with a description, if the standby has stopped or lags, or if the cluster has been
 * demoted and follows nothing. */
bool standby_status_has_problem(struct sql_node *node, char *text, size_t size);
/* Appends the member "standby" to an open JSON object. */
void standby_status_put_json(struct sql_node *node, struct buf *out);
void standby_status_put_metrics(struct sql_node *node, struct buf *out);
/* Adds the one row of cairn_stat_standby. */
int standby_status_view(struct view *v, struct err *err) MUST_CHECK;

#endif
