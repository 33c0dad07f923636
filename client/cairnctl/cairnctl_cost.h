/* cairnctl_cost.h: `cairnctl cost-model VERB N` sends node N the statement of that verb. */
#ifndef CAIRN_CLIENT_CAIRNCTL_CAIRNCTL_COST_H
#define CAIRN_CLIENT_CAIRNCTL_CAIRNCTL_COST_H

#include "client/cairnctl/admin_command.h"

enum ctl_exit ctl_cost_model(const struct ctl_cluster *c, const struct ctl_order *order);

/* Both tell the user what went wrong. The caller calls PQfinish, whatever the result. */
struct pg_conn;
struct pg_result;
enum ctl_exit ctl_connect_node(const struct ctl_cluster *c, uint32_t id, bool json,
                               struct pg_conn **conn);
enum ctl_exit ctl_report_failure(struct pg_conn *conn, const struct pg_result *r, bool json);

#endif
