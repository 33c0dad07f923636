/* cairnctl_probe.c: runs queries with a time limit that the client enforces. */
#include "client/cairnctl/cairnctl_probe.h"

#include <poll.h>
#include <stdio.h>
#include <string.h>

#include "client/cairnctl/cairnctl_json.h"
#include "client/cairnctl/cairnctl_sql.h"

enum { SILENCE_MS_MAX = 15000 };

static void keep_first_line(void *out, const char *message)
{
    snprintf(out, CTL_WHY_BYTES, "%.*s", (int)strcspn(message, "\n"), message);
}

void ctl_probe_close(struct ctl_probe *probe)
{
    PQfinish(probe->conn);
    probe->conn = NULL;
}

static void give_up(struct ctl_probe *probe, const char *why)
{
    keep_first_line(probe->why, why);
    ctl_probe_close(probe);
}

/* Returns NULL after the last result, and if the connection had to be closed. */
static PGresult *await_result(struct ctl_probe *probe)
{
    while (probe->conn && PQisBusy(probe->conn)) {
        struct pollfd input = {.fd = PQsocket(probe->conn), .events = POLLIN};
        if (poll(&input, 1, SILENCE_MS_MAX) <= 0)
            give_up(probe, "the node did not answer in time");
        else if (!PQconsumeInput(probe->conn))
            give_up(probe, PQerrorMessage(probe->conn));
    }
    return probe->conn ? PQgetResult(probe->conn) : NULL;
}

PGresult *ctl_probe_query(struct ctl_probe *probe, const char *sql)
{
    PGresult *last = NULL;
    if (probe->conn && !PQsendQuery(probe->conn, sql))
        give_up(probe, PQerrorMessage(probe->conn));
    for (PGresult *next; (next = await_result(probe)); last = next)
        PQclear(last);
    if (probe->conn && PQresultStatus(last) == PGRES_TUPLES_OK)
        return last;
    if (probe->conn)
        keep_first_line(probe->why, PQerrorMessage(probe->conn));
    PQclear(last);
    return NULL;
}

bool ctl_probe_open(struct ctl_probe *probe, const struct ctl_cluster *c,
                    const struct ctl_node *node)
{
    char id[sizeof c->id];
    if (!node || !node->sql[0]) {
        give_up(probe, "the node's SQL address is not known");
        return false;
    }
    probe->conn = ctl_sql_connect_with(
        c, node, NULL, probe->options ? probe->options : TOOL_SESSION_ADMINISTRATIVE);
    if (PQstatus(probe->conn) != CONNECTION_OK) {
        give_up(probe, PQerrorMessage(probe->conn));
        return false;
    }
    PQsetNoticeProcessor(probe->conn, keep_first_line, probe->warning);
    PGresult *result = ctl_probe_query(probe, "SELECT cairn_status()");
    if (!result)
        ctl_probe_close(probe);
    else if (strcmp(json_text(PQgetvalue(result, 0, 0), "cluster", id, sizeof id), c->id) != 0)
        give_up(probe, "from this machine, the node's address leads to another cluster");
    PQclear(result);
    return probe->conn != NULL;
}
