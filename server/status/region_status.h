/* region_status.h: reports the regions, the policies of tablespaces, and what each tablespace would
 * survive. It needs no quorum. While replicas move, the JSON and the metrics ask their nodes. */
#ifndef CAIRN_SERVER_STATUS_REGION_STATUS_H
#define CAIRN_SERVER_STATUS_REGION_STATUS_H

#include "server/session/session.h"

typedef void region_problem_fn(void *arg, const char *text);

/* Calls `report` for each tablespace whose replicas are not where its policy demands. */
void region_status_list_problems(struct task *task, struct sql_node *node,
                                 region_problem_fn *report, void *arg);
/* If any node has a region, appends the member "tablespaces" to an open JSON object. With several
 * regions, the member "region_loss" says in a sentence what the loss of one would stop, and
 * "region_loss_streams" says whether that includes backups and replication slots. */
void region_status_put_json(struct task *task, struct sql_node *node, struct buf *out);
void region_status_put_metrics(struct task *task, struct sql_node *node, struct buf *out);

#endif
