/* memory_report.h: shows the accounts of the node's memory budget, and the resident memory that
 * none of them explains, as metrics, in the status and in the view cairn_memory. */
#ifndef CAIRN_SERVER_MONITOR_MEMORY_REPORT_H
#define CAIRN_SERVER_MONITOR_MEMORY_REPORT_H

#include "server/session/session.h"

enum { MEMORY_VIEW_OID = 13045 };

/* Registers the RPC handler. It must be called before rpc_listen. */
void memory_report_serve(struct sql_node *node);
void memory_report_put_metrics(struct buf *out);
/* Appends a comma and the member "memory" of the status. */
void memory_report_put_json(struct buf *out);
/* Adds the rows of all nodes, and warns of those that do not answer. Fails with
 * insufficient_privilege (42501) unless the session may read all statistics. */
MUST_CHECK int memory_report_add_rows(struct task *task, struct session *s,
                                      struct system_rows *rows, struct err *err);

#endif
