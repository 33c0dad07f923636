/* storage_status.h: reports the state of compaction in /metrics and /status, by the same names. */
#ifndef CAIRN_SERVER_STATUS_STORAGE_STATUS_H
#define CAIRN_SERVER_STATUS_STORAGE_STATUS_H

#include "server/session/session.h"

void storage_status_put_metrics(struct task *task, const struct sql_node *node, struct buf *out);
/* Appends a comma and the member "storage" to a JSON object. */
void storage_status_put_json(struct task *task, const struct sql_node *node, struct buf *out);

#endif
