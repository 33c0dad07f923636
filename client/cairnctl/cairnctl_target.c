/* cairnctl_target.c: finds a node and opens a checked SQL connection to it. */
#include "client/cairnctl/cairnctl_target.h"

#include <stdlib.h>

#include "base/mem.h"
#include "client/cairnctl/admin_command.h"
#include "client/cairnctl/cairnctl_contact.h"
#include "client/cairnctl/cairnctl_json.h"
#include "client/cairnctl/cairnctl_sql.h"

static enum ctl_exit connect_first(struct ctl_cluster *c, const char *database, bool may_be_missing,
                                   bool json, PGconn **out)
{
    const struct ctl_node *node = cluster_node(c, c->first);
    if (!node || !*node->sql) {
        ctl_print_error("the node has not joined its cluster yet", "", "57P03", json);
        return CTL_UNAVAILABLE;
    }
    PGconn *conn = ctl_sql_connect_with(c, node, database, TOOL_SESSION_DATA);
    /* libpq does not report the SQLSTATE of a failed connection. */
    if (may_be_missing && PQstatus(conn) != CONNECTION_OK &&
        strstr(PQerrorMessage(conn), "does not exist")) {
        PQfinish(conn);
        conn = ctl_sql_connect_with(c, node, NULL, TOOL_SESSION_DATA);
    }
    PGresult *result =
        PQstatus(conn) == CONNECTION_OK ? PQexec(conn, "SELECT pg_catalog.cairn_status()") : NULL;
    char id[sizeof c->id];
    const char *failure = NULL;
    if (PQntuples(result) != 1)
        failure = PQerrorMessage(conn);
    else if (strcmp(json_text(PQgetvalue(result, 0, 0), "cluster", id, sizeof id), c->id) != 0)
        failure = "from this machine, the node's address leads to another cluster";
    PQclear(result);
    if (failure) {
        ctl_print_error(failure, "", "08006", json);
        PQfinish(conn);
        return CTL_REFUSED;
    }
    *out = conn;
    return CTL_DONE;
}

static enum ctl_exit connect_target(const struct ctl_arguments *a, bool may_be_missing,
                                    PGconn **out)
{
    struct ctl_cluster *c = mem_zalloc(1, sizeof *c);
    struct buf answer = {0};
    bool json = ctl_argument(a, "--json");
    enum ctl_exit status = ctl_contact(ctl_argument(a, "--url"), json, c, &answer);
    if (status == CTL_DONE)
        status = connect_first(c, ctl_argument(a, "--database"), may_be_missing, json, out);
    cluster_done(c);
    buf_done(&answer);
    free(c);
    return status;
}

enum ctl_exit ctl_target_connect(const struct ctl_arguments *a, PGconn **out)
{
    return connect_target(a, false, out);
}

enum ctl_exit ctl_target_connect_or_default(const struct ctl_arguments *a, PGconn **out)
{
    return connect_target(a, true, out);
}
