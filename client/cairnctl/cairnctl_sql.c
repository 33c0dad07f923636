/* cairnctl_sql.c: opens libpq connections to nodes. */
#include "client/cairnctl/cairnctl_sql.h"

#include <libpq-fe.h>
#include <stdio.h>
#include <stdlib.h>

static const char *choose_name(const char *given)
{
    return given && *given ? given : "cairn";
}

struct pg_conn *ctl_sql_connect_with(const struct ctl_cluster *c, const struct ctl_node *node,
                                     const char *database, const char *options)
{
    static const char rest[] = "application_name=cairnctl&connect_timeout=5&keepalives_idle=10&"
                               "keepalives_interval=5";
    char address[CTL_ADDRESS_BYTES], uri[2 * CTL_ADDRESS_BYTES];
    snprintf(uri, sizeof uri, "postgresql://%s?%s%s", cluster_sql_address(c, node, address), rest,
             c->has_tls ? "&sslmode=verify-full" : "");
    /* libpq expands the first dbname as a connection URI, and takes the second literally. */
    const char *keys[] = {"dbname", "dbname", "user", "options", NULL};
    const char *values[] = {uri, choose_name(database ? database : getenv("PGDATABASE")),
                            choose_name(getenv("PGUSER")), options, NULL};
    return PQconnectdbParams(keys, values, true);
}

struct pg_conn *ctl_sql_connect(const struct ctl_cluster *c, const struct ctl_node *node,
                                const char *database)
{
    return ctl_sql_connect_with(c, node, database, TOOL_SESSION_ADMINISTRATIVE);
}
