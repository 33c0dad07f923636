/* http.h: the node's HTTP port: GET /health, /ready, /metrics, /status.
 *
 * HTTP/1.1 with one answer a connection; requests of at most 8 KiB. /health: the process answers.
 * /ready: 200 when statements are served, else 503 and what is in the way (trouble.h). /metrics:
 * Prometheus' text form. /status: JSON: this node, the cluster's nodes, groups and tablets,
 * sessions.
 *
 * A secure node speaks TLS on the same port, shows strangers /health and /ready alone (access.c),
 * and takes cairnctl's orders about tokens and certificates (manage.c).
 */
#ifndef CAIRN_SERVER_HTTP_HTTP_H
#define CAIRN_SERVER_HTTP_HTTP_H

#include "server/sql/statement/sql.h"

struct http;

/* Serves on host:port, on the running core. node must outlive http_stop. */
int http_listen(struct task *task, struct sql_node *node, const char *address, struct http **out,
                struct err *err) MUST_CHECK;
/* What it asks of other nodes' ports, they ask of it; before rpc_listen. */
void http_serve_nodes(struct sql_node *node);
/* Ends the answers under way, frees. */
void http_stop(struct task *task, struct http *http);

#endif
