/* cairnctl_role.c: reads the role from a node's status, and changes it over SQL. */
#include "client/cairnctl/cairnctl_role.h"

#include <libpq-fe.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/config/tool_session.h"
#include "client/backup/backup_text.h"
#include "client/cairnctl/cairnctl_arguments.h"
#include "client/cairnctl/cairnctl_contact.h"
#include "client/cairnctl/cairnctl_cost.h"
#include "client/cairnctl/cairnctl_json.h"

enum { TEXT_BYTES = 1200, WORD_BYTES = 32 };

enum ctl_exit ctl_role_refresh(struct ctl_role *r)
{
    r->cluster.n_nodes = 0;
    enum ctl_exit status = ctl_contact(r->url, r->json, &r->cluster, &r->status);
    r->standby = json_member(buf_text(&r->status), "standby");
    if (status || r->standby)
        return status;
    ctl_print_error("this node runs a version without standby clusters",
                    "Upgrade the cluster, and finalize the upgrade.", "0A000", r->json);
    return CTL_REFUSED;
}

void ctl_role_done(struct ctl_role *r)
{
    buf_done(&r->status);
}

static bool has_role(const char *standby, const char *name)
{
    char role[WORD_BYTES];
    return strcmp(json_text(standby, "role", role, sizeof role), name) == 0;
}

bool ctl_role_is(const struct ctl_role *r, const char *name)
{
    return has_role(r->standby, name);
}

uint64_t ctl_role_timestamp(const struct ctl_role *r, const char *name)
{
    char text[WORD_BYTES];
    return strtoull(json_text(r->standby, name, text, sizeof text), NULL, 10);
}

static enum ctl_exit call(struct ctl_role *r, const char *sql)
{
    PGconn *conn = NULL;
    enum ctl_exit status = ctl_connect_node(&r->cluster, r->cluster.first,
                                            TOOL_SESSION_ADMINISTRATIVE, r->json, &conn);
    if (!status) {
        PGresult *result = PQexec(conn, sql);
        status = PQresultStatus(result) == PGRES_COMMAND_OK
                     ? ctl_role_refresh(r)
                     : ctl_report_failure(conn, result, r->json);
        PQclear(result);
    }
    PQfinish(conn);
    return status;
}

enum ctl_exit ctl_role_set(struct ctl_role *r, const char *name)
{
    char sql[TEXT_BYTES];
    snprintf(sql, sizeof sql, "CALL cairn_set_role('%s')", name);
    return call(r, sql);
}

enum ctl_exit ctl_role_hand_over(struct ctl_role *r, uint64_t final_ts, const char *successor)
{
    char sql[TEXT_BYTES];
    int len = (int)strspn(successor, "0123456789abcdef"); /* Another cluster has sent this text. */
    snprintf(sql, sizeof sql, "CALL cairn_set_role('handed over', '%llu', '%.*s')",
             (unsigned long long)final_ts, len, successor);
    return call(r, sql);
}

enum ctl_exit ctl_pass_gate(enum ctl_exit status, struct loss_gate *gate, bool json)
{
    struct err err;
    if (!status && loss_gate_pass(gate, &err)) {
        ctl_print_error(err.message, err.hint, err_sqlstate(err.code), json);
        status = CTL_REFUSED;
    }
    loss_gate_done(gate);
    return status;
}

/* ---- showing ---- */

bool ctl_role_has(const struct ctl_role *r, const char *name)
{
    return json_has(r->standby, name);
}

static void print_text(const char *standby, const char *name, const char *label)
{
    char text[TEXT_BYTES];
    if (json_has(standby, name))
        printf("%-12s%s\n", label, json_text(standby, name, text, sizeof text));
}

static double lag_of(const char *standby)
{
    return strtod(json_member(standby, "lag_seconds"), NULL);
}

void ctl_role_print(const struct ctl_role *r)
{
    const char *s = r->standby;
    if (r->json) {
        printf("%.*s\n", (int)json_length(s), s);
        return;
    }
    print_text(s, "role", "role");
    printf("generation  %llu\n", (unsigned long long)json_number(s, "generation"));
    if (ctl_role_timestamp(r, "final_ts"))
        printf("last write  %.23s UTC or earlier\n",
               backup_text_timestamp(ctl_role_timestamp(r, "final_ts")).s);
    if (ctl_role_is(r, "standby")) {
        print_text(s, "source", "source");
        if (json_has(s, "lag_seconds"))
            printf("applied     %.23s UTC\nlag         %.1f s\n",
                   backup_text_timestamp(ctl_role_timestamp(r, "applied_ts")).s, lag_of(s));
        else
            printf("applied     nothing yet\n");
        if (json_number(s, "delay_seconds"))
            printf("delay       %llu s\n", (unsigned long long)json_number(s, "delay_seconds"));
    }
    print_text(s, "progress", "progress");
    print_text(s, "warning", "warning");
    if (ctl_role_is(r, "primary") && json_has(s, "error")) {
        char error[TEXT_BYTES];
        printf("warning     the old primary may still accept writes, because its archive has no "
               "marker of the promotion: %s\n",
               json_text(s, "error", error, sizeof error));
    }
    print_text(s, "problem", "PROBLEM");
}

void ctl_role_print_line(const char *status)
{
    const char *s = json_member(status, "standby");
    char source[TEXT_BYTES];
    if (has_role(s, "demoted"))
        printf("the cluster is demoted, and accepts no writes\n");
    if (!has_role(s, "standby"))
        return;
    printf("the cluster is a standby of %s, ", json_text(s, "source", source, sizeof source));
    if (json_has(s, "lag_seconds"))
        printf("%.1f s behind%s\n", lag_of(s), json_number(s, "delay_seconds") ? " its delay" : "");
    else
        printf("and has not finished its first load\n");
}

/* ---- commands ---- */

/* Sets the role to `name` unless that is NULL, and prints the state. */
static enum ctl_exit run(const struct ctl_arguments *a, const char *name)
{
    struct ctl_role r = {.url = ctl_argument(a, "--url"), .json = ctl_argument(a, "--json")};
    enum ctl_exit status = ctl_role_refresh(&r);
    if (!status && name && ctl_role_is(&r, "standby")) {
        ctl_print_error("this cluster is a standby", "Give --url the address of its primary.",
                        "55000", r.json);
        status = CTL_REFUSED;
    }
    if (!status && name)
        status = ctl_role_set(&r, name);
    if (!status)
        ctl_role_print(&r);
    if (!status && !name && json_has(r.standby, "problem"))
        status = CTL_NOT_HEALTHY;
    ctl_role_done(&r);
    return status;
}

int ctl_standby_status_main(int argc, char **argv)
{
    struct ctl_arguments a;
    return ctl_arguments_read(argc, argv, 0, 0, &a) ? CTL_WRONG_ARGUMENTS : run(&a, NULL);
}

int ctl_standby_demote_main(int argc, char **argv)
{
    struct ctl_arguments a;
    return ctl_arguments_read(argc, argv, 0, 0, &a) ? CTL_WRONG_ARGUMENTS : run(&a, "replaced");
}

int ctl_standby_cancel_main(int argc, char **argv)
{
    struct ctl_arguments a;
    if (ctl_arguments_read(argc, argv, 0, 0, &a))
        return CTL_WRONG_ARGUMENTS;
    return run(&a, ctl_argument(&a, "--force") ? "reinstated" : "primary");
}
