/* http.h: the node's HTTP port, which serves health checks, metrics, the status report, the web
 * console and SQL over HTTP. A secure node accepts both TLS and plain HTTP on this port.
 *
 * All connections belong to the core that called http_listen. The routes are listed in route.c.
 */
#ifndef CAIRN_SERVER_HTTP_HTTP_H
#define CAIRN_SERVER_HTTP_HTTP_H

#include "server/statement/statement.h"

struct http;
struct proxy_list;

/* Starts to serve on `address`, which has the form host:port. `proxies` may be NULL. Must run on
 * core 0. */
int http_listen(struct task *task, struct sql_node *node, const char *address,
                const struct proxy_list *proxies, struct http **out, struct err *err) MUST_CHECK;
/* Registers the RPC methods that the HTTP ports of other nodes call. Must precede rpc_listen. */
void http_serve_nodes(struct sql_node *node);
/* Closes the port and cancels all requests. It does not wait for them, because a commit may end
 * only later in the shutdown. Each open connection counts in sql_core.n_connections, and the last
 * one frees `http`. */
void http_stop(struct task *task, struct http *http);

#endif
