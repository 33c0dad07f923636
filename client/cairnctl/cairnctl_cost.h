/* cairnctl_cost.h: the command `cairnctl cost-model SUBCOMMAND N`, which runs the corresponding
 * COST MODEL statement on node N. */
#ifndef CAIRN_CLIENT_CAIRNCTL_CAIRNCTL_COST_H
#define CAIRN_CLIENT_CAIRNCTL_CAIRNCTL_COST_H

#include "client/cairnctl/admin_command.h"

enum ctl_exit ctl_cost_model(const struct ctl_cluster *c, const struct ctl_command *order);

struct pg_conn;
struct pg_result;
/* Connects to the node with the given ID and checks that it belongs to the cluster. Prints an error
 * on failure. The caller must call PQfinish on *conn whatever the result.
 * `options` selects the kind of session (base/config/tool_session.h). */
enum ctl_exit ctl_connect_node(const struct ctl_cluster *c, uint32_t id, const char *options,
                               bool json, struct pg_conn **conn);
/* Prints the error of result `r`, or that of the connection if `r` has none. Returns the
 * corresponding exit status. */
enum ctl_exit ctl_report_failure(struct pg_conn *conn, const struct pg_result *r, bool json);

#endif
