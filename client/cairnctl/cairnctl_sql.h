/* cairnctl_sql.h: a SQL connection to a node, for the commands that change or copy something.
 *
 * From here an address like 127.0.0.1 may be another cluster's: the caller compares the cluster's
 * id in the first answer.
 */
#ifndef CAIRN_CLIENT_CAIRNCTL_CAIRNCTL_SQL_H
#define CAIRN_CLIENT_CAIRNCTL_CAIRNCTL_SQL_H

#include "client/cairnctl/cairnctl_cluster.h"

/* As $PGUSER to `database` (NULL: $PGDATABASE), both else "cairn". The node has told its SQL
 * address. PQstatus says how it went; the caller calls PQfinish. */
struct pg_conn *ctl_sql_connect(const struct ctl_cluster *c, const struct ctl_node *node,
                                const char *database);

#endif
