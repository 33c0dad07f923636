/* cairnctl_cost.c: shows, trains, promotes and rolls back a node's cost model. */
#include "client/cairnctl/cairnctl_cost.h"

#include <libpq-fe.h>
#include <stdio.h>
#include <string.h>

#include "client/backup/backup_text.h"
#include "client/cairnctl/cairnctl_json.h"
#include "client/cairnctl/cairnctl_sql.h"

static const char *choose_statement(const char *verb)
{
    return strcmp(verb, "show") == 0      ? "SHOW COST MODELS"
           : strcmp(verb, "train") == 0   ? "TRAIN COST MODEL"
           : strcmp(verb, "promote") == 0 ? "PROMOTE COST MODEL"
                                          : "ROLLBACK COST MODEL";
}

static void print_models_as_json(const PGresult *r, const char *done)
{
    print_json("{\"text\":\"%s\"", done);
    print_json(",\"models\":[");
    for (int row = 0; row < PQntuples(r); row++) {
        for (int c = 0; c < PQnfields(r); c++) {
            print_json("%s\"%s\":", c ? "," : row ? ",{" : "{", PQfname(r, c));
            if (c < 2)
                print_json("\"%s\"", PQgetvalue(r, row, c));
            else
                fputs(PQgetisnull(r, row, c) ? "null" : PQgetvalue(r, row, c), stdout);
        }
        printf("}");
    }
    printf("]}\n");
}

/* Prints the result as a table. Column 1, the model's state, is printed last because it is long. */
static void print_table(const PGresult *r)
{
    for (int row = -1; row < PQntuples(r); row++) {
        for (int c = 0; c < PQnfields(r); c++)
            if (c != 1)
                printf("%-11s", row < 0 ? PQfname(r, c) : PQgetvalue(r, row, c));
        printf("%s\n", row < 0 ? PQfname(r, 1) : PQgetvalue(r, row, 1));
    }
}

enum ctl_exit ctl_report_failure(PGconn *conn, const PGresult *r, bool json)
{
    const char *sqlstate = PQresultErrorField(r, PG_DIAG_SQLSTATE);
    const char *hint = PQresultErrorField(r, PG_DIAG_MESSAGE_HINT);
    ctl_print_error(sqlstate ? PQresultErrorField(r, PG_DIAG_MESSAGE_PRIMARY)
                             : PQerrorMessage(conn),
                    hint ? hint : "", sqlstate ? sqlstate : "08006", json);
    return sqlstate ? CTL_REFUSED : CTL_UNAVAILABLE;
}

static bool is_denied(const PGresult *r)
{
    const char *sqlstate = PQresultErrorField(r, PG_DIAG_SQLSTATE);
    return sqlstate && strcmp(sqlstate, "42501") == 0;
}

/* Two functions tell the cluster's ID, and a role may have the right to call either. */
static enum ctl_exit check_cluster(PGconn *conn, const struct ctl_cluster *c, bool json)
{
    char id[sizeof c->id];
    PGresult *r = PQexec(conn, "SELECT pg_catalog.cairn_upgrade_check()");
    if (is_denied(r)) {
        PQclear(r);
        r = PQexec(conn, "SELECT pg_catalog.cairn_status()");
    }
    if (is_denied(r)) {
        PQclear(r);
        ctl_print_error("permission denied to administer the cluster",
                        "Log in as a superuser, or as a member of pg_monitor that has the "
                        "privileges for this command.",
                        "42501", json);
        return CTL_REFUSED;
    }
    enum ctl_exit status = PQntuples(r) == 1 ? CTL_DONE : ctl_report_failure(conn, r, json);
    if (status == CTL_DONE &&
        strcmp(json_text(PQgetvalue(r, 0, 0), "cluster", id, sizeof id), c->id) != 0) {
        ctl_print_error("from this machine, that node's address leads to another cluster", "",
                        "08006", json);
        status = CTL_UNAVAILABLE;
    }
    PQclear(r);
    return status;
}

static enum ctl_exit send_statement(PGconn *conn, const struct ctl_command *order)
{
    const char *sql = choose_statement(order->verb);
    char done[64];
    snprintf(done, sizeof done, "node %u%s: %s", order->node, order->dry_run ? " would run" : "",
             sql);
    PGresult *r = order->dry_run ? PQmakeEmptyPGresult(conn, PGRES_COMMAND_OK) : PQexec(conn, sql);
    enum ctl_exit status = CTL_DONE;
    if (PQresultStatus(r) != PGRES_COMMAND_OK && PQresultStatus(r) != PGRES_TUPLES_OK)
        status = ctl_report_failure(conn, r, order->json);
    else if (order->json)
        print_models_as_json(r, done);
    else if (PQntuples(r))
        print_table(r);
    else
        printf("%s\n", done);
    PQclear(r);
    return status;
}

enum ctl_exit ctl_connect_node(const struct ctl_cluster *c, uint32_t id, const char *options,
                               bool json, PGconn **conn)
{
    const struct ctl_node *node = cluster_node(c, id);
    *conn = NULL;
    if (!node) {
        ctl_print_error("the cluster has no such node", "", "42704", json);
        return CTL_REFUSED;
    }
    if (!node->alive || !*node->sql) {
        ctl_print_error("that node is down", "", "08006", json);
        return CTL_UNAVAILABLE;
    }
    *conn = ctl_sql_connect_with(c, node, NULL, options);
    return PQstatus(*conn) == CONNECTION_OK ? check_cluster(*conn, c, json)
                                            : ctl_report_failure(*conn, NULL, json);
}

enum ctl_exit ctl_cost_model(const struct ctl_cluster *c, const struct ctl_command *order)
{
    PGconn *conn;
    enum ctl_exit status =
        ctl_connect_node(c, order->node, TOOL_SESSION_ADMINISTRATIVE, order->json, &conn);
    if (status == CTL_DONE)
        status = send_statement(conn, order);
    PQfinish(conn);
    return status;
}
