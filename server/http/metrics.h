/* metrics.h: GET /metrics: what Prometheus scrapes of a node.
 *
 * The counters of metric.def, what the log and the tablets count themselves, and the state of each
 * local group. Names end with their unit, counters with _total.
 */
#ifndef CAIRN_SERVER_HTTP_METRICS_H
#define CAIRN_SERVER_HTTP_METRICS_H

#include "server/statement/statement.h"

/* Appends the whole page. Visits the cores of the local groups. */
void metrics_page(struct task *task, struct sql_node *node, struct buf *out);

#endif
