/* cairnctl_job.c: lists, controls and waits for jobs through the view cairn_jobs. */
#include "client/cairnctl/cairnctl_job.h"

#include <libpq-fe.h>
#include <stdio.h>
#include <stdlib.h>
#include <time.h>
#include <unistd.h>

#include "base/mem.h"
#include "client/backup/backup_env.h"
#include "client/backup/backup_text.h"
#include "client/cairnctl/cairnctl_contact.h"
#include "client/cairnctl/cairnctl_cost.h"
#include "client/cairnctl/cairnctl_listing.h"
#include "client/cairnctl/cairnctl_sql.h"

enum { POLL_MS_MAX = 500, OUTAGE_S_MAX = 300, DIGITS_MAX = 18 };

#define JOB_COLUMNS "*, extract(epoch FROM time_remaining)::bigint AS seconds_remaining"

/* ---- the connection ---- */

static bool has_sqlstate(const PGresult *r, const char *prefix)
{
    const char *sqlstate = PQresultErrorField(r, PG_DIAG_SQLSTATE);
    return sqlstate && strncmp(sqlstate, prefix, strlen(prefix)) == 0;
}

/* The system identifier is made of the first eight bytes of the cluster ID. A node that cannot tell
 * it has no jobs either. */
static bool is_other_cluster(const struct ctl_job_link *link)
{
    char first[17];
    (void)snprintf(first, sizeof first, "%.16s", link->cluster->id);
    PGresult *r = PQexec(link->conn, "SELECT system_identifier FROM pg_control_system()");
    bool is_other = PQntuples(r) == 1 && strtoull(PQgetvalue(r, 0, 0), NULL, 10) !=
                                             __builtin_bswap64(strtoull(first, NULL, 16)) >> 1;
    PQclear(r);
    return is_other;
}

/* Returns true if trying another node is pointless. */
static bool try_node(struct ctl_job_link *link, const struct ctl_node *node)
{
    if (!*node->sql)
        return false;
    PQfinish(link->conn);
    link->node = node;
    link->conn = ctl_sql_connect_with(link->cluster, node, link->database,
                                      TOOL_SESSION_ADMINISTRATIVE " -c role=none");
    if (PQstatus(link->conn) != CONNECTION_OK)
        return strstr(PQerrorMessage(link->conn), "authentication failed") != NULL;
    if (!is_other_cluster(link))
        return true;
    PQfinish(link->conn);
    link->conn = NULL;
    return false;
}

static void reconnect(struct ctl_job_link *link)
{
    const struct ctl_cluster *c = link->cluster;
    for (int pass = 0; pass < 2; pass++)
        for (int i = 0; i < c->n_nodes; i++)
            if ((c->nodes[i].id == c->first) == !pass && try_node(link, &c->nodes[i]))
                return;
}

static enum ctl_exit fail(const struct ctl_job_link *link, const PGresult *r)
{
    backup_progress_clear();
    if (!link->conn) {
        ctl_print_error("from this machine, no node's SQL address leads to the cluster", "",
                        "08006", link->json);
        return CTL_UNAVAILABLE;
    }
    if (PQresultStatus(r) == PGRES_TUPLES_OK)
        ctl_print_error("there is no such job, or it belongs to another role",
                        "List the jobs with \"cairnctl job ls\".", "42704", link->json);
    else if (has_sqlstate(r, "42P01") || has_sqlstate(r, "42883"))
        ctl_print_error("this node runs a version without jobs", "Upgrade the cluster.", "0A000",
                        link->json);
    else
        return ctl_report_failure(link->conn, r, link->json);
    return CTL_REFUSED;
}

/* Runs a query that must return a row if it has the parameter `id`. While the cluster is
 * unavailable, it tries again until `retry_until`. The caller clears *out after a success. */
static enum ctl_exit ask(struct ctl_job_link *link, const char *sql, const char *id,
                         time_t retry_until, PGresult **out)
{
    for (;; ctl_sleep_ms(POLL_MS_MAX)) {
        if (PQstatus(link->conn) != CONNECTION_OK)
            reconnect(link);
        PGresult *r = PQstatus(link->conn) == CONNECTION_OK
                          ? PQexecParams(link->conn, sql, id != NULL, NULL, &id, NULL, NULL, 0)
                          : NULL;
        if (PQresultStatus(r) == PGRES_TUPLES_OK && (!id || PQntuples(r))) {
            *out = r;
            return CTL_DONE;
        }
        bool may_pass = PQstatus(link->conn) != CONNECTION_OK || has_sqlstate(r, "40") ||
                        has_sqlstate(r, "57P") || has_sqlstate(r, "58");
        enum ctl_exit status = may_pass && time(NULL) < retry_until ? CTL_DONE : fail(link, r);
        PQclear(r);
        if (status != CTL_DONE)
            return status;
    }
}

static const char *get_field(const PGresult *r, const char *name)
{
    return PQgetvalue(r, 0, PQfnumber(r, name));
}

/* Selects the columns of one job, with the rest of its error if the node's release has that
 * view. */
static enum ctl_exit ask_for_details(struct ctl_job_link *link, const char *columns, const char *id,
                                     PGresult **out)
{
    PGresult *r = NULL;
    struct buf sql = {0};
    enum ctl_exit status =
        ask(link, "SELECT to_regclass('pg_catalog.cairn_stat_job_errors')", NULL, 0, &r);
    if (status != CTL_DONE)
        return status;
    buf_printf(
        &sql,
        "SELECT %s FROM (SELECT * FROM (SELECT " JOB_COLUMNS ", CASE WHEN kind <> 'check'"
        " THEN NULL WHEN current_setting('is_superuser')::bool OR pg_has_role(usename, 'USAGE')"
        " THEN cairn_job_result(id) END AS result FROM cairn_jobs WHERE id = $1) j%s) j",
        columns, PQgetisnull(r, 0, 0) ? "" : " LEFT JOIN cairn_stat_job_errors USING (id)");
    PQclear(r);
    status = ask(link, buf_text(&sql), id, 0, out);
    buf_done(&sql);
    return status;
}

/* Prints what follows the message of a job's error. Standard output keeps its single line. */
static void print_error_details(struct ctl_job_link *link, const char *id)
{
    static const char *const fields[] = {"DETAIL", "HINT", "CONTEXT"};
    PGresult *r = NULL;
    (void)fflush(stdout);
    if (link->json || ask_for_details(link, "*", id, &r) != CTL_DONE)
        return;
    for (size_t i = 0; i < sizeof fields / sizeof *fields; i++)
        if (PQfnumber(r, fields[i]) >= 0 && *get_field(r, fields[i]))
            fprintf(stderr, "%s:  %s\n", fields[i], get_field(r, fields[i]));
    PQclear(r);
}

/* ---- waiting ---- */

static void show_progress(struct backup_bar *bar, const PGresult *r)
{
    const char *phase = get_field(r, "phase"), *remaining = get_field(r, "time_remaining");
    bar->done = strtoull(get_field(r, "work_done"), NULL, 10);
    bar->total = strtoull(get_field(r, "work_total"), NULL, 10);
    /* Only a terminal gets the bar, which has the percentage. */
    const char *percent = isatty(STDERR_FILENO) ? "" : get_field(r, "percent_done");
    backup_progress_bar(bar, "job %s: %s%s%s%s%s", get_field(r, "id"), percent,
                        *percent ? "%, " : "", *phase ? phase : get_field(r, "state"),
                        *remaining ? ", time remaining " : "", remaining);
}

/* Sets *row to the job's row when it has finished, `deadline` has passed, or *stop is set. */
static enum ctl_exit poll_job(struct ctl_job_link *link, const char *id, time_t deadline,
                              const volatile sig_atomic_t *stop, PGresult **row)
{
    struct backup_bar bar = {0};
    for (uint32_t ms = 5;; ms += ms < POLL_MS_MAX ? ms / 2 : 0) {
        time_t retry_until = !link->conn ? 0 : deadline ? deadline : time(NULL) + OUTAGE_S_MAX;
        PGresult *r = NULL;
        enum ctl_exit status =
            ask(link, "SELECT * FROM cairn_jobs WHERE id = $1", id, retry_until, &r);
        if (status != CTL_DONE || *get_field(r, "finished") || (stop && *stop) ||
            (deadline && time(NULL) >= deadline)) {
            backup_progress_clear();
            *row = r;
            return status;
        }
        if (!link->quiet && ms >= POLL_MS_MAX)
            show_progress(&bar, r);
        PQclear(r);
        ctl_sleep_ms(ms);
    }
}

enum ctl_exit ctl_job_follow(struct ctl_job_link *link, uint64_t id, struct buf *result)
{
    static volatile sig_atomic_t stop;
    PGresult *row = NULL, *answer = NULL;
    char text[24];
    (void)snprintf(text, sizeof text, "%llu", (unsigned long long)id);
    backup_catch_stop(&stop);
    enum ctl_exit status = poll_job(link, text, 0, &stop, &row);
    if (status == CTL_DONE)
        status = stop ? ask(link, "SELECT cairn_job_cancel($1)", text, 0, &answer)
                      : ask(link, "SELECT cairn_job_result($1)", text, time(NULL) + OUTAGE_S_MAX,
                            &answer);
    if (status == CTL_DONE && (stop || *get_field(row, "sqlstate"))) {
        ctl_print_error(stop ? "the job was canceled" : get_field(row, "error"), "",
                        stop ? "57014" : get_field(row, "sqlstate"), link->json);
        print_error_details(link, text);
        status = CTL_REFUSED;
    } else if (status == CTL_DONE) {
        buf_put_text(result, PQgetvalue(answer, 0, 0));
    }
    PQclear(row);
    PQclear(answer);
    return status;
}

/* ---- the commands ---- */

static enum ctl_exit print_value(struct ctl_job_link *link, const char *sql, const char *id)
{
    PGresult *r = NULL;
    enum ctl_exit status = ask(link, sql, id, 0, &r);
    if (status == CTL_DONE)
        printf("%s\n", PQgetvalue(r, 0, 0));
    PQclear(r);
    return status;
}

static enum ctl_exit list_jobs(struct ctl_job_link *link, const struct ctl_arguments *a)
{
    static const char *const headers[] = {"id",        "kind",    "state",    "done",
                                          "remaining", "started", "database", "description"};
    enum { COLUMNS = sizeof headers / sizeof *headers };
    PGresult *r = NULL;
    if (link->json)
        return print_value(link,
                           "SELECT '{\"jobs\":[' || coalesce(string_agg(to_json(j)::text, ',' "
                           "ORDER BY id), '') || ']}' FROM (SELECT " JOB_COLUMNS
                           " FROM cairn_jobs) j",
                           NULL);
    enum ctl_exit status =
        ask(link,
            "SELECT id, kind, state, percent_done || '%', time_remaining, date_trunc('second', "
            "started), datname, CASE WHEN length(line) > 80 THEN left(line, 77) || '...' ELSE line "
            "END FROM "
            "cairn_jobs, regexp_replace(description, '\\s+', ' ', 'g') line ORDER BY finished IS "
            "NULL, id",
            NULL, 0, &r);
    if (status != CTL_DONE)
        return status;
    const char **cells = mem_zalloc((size_t)PQntuples(r) * COLUMNS + 1, sizeof *cells);
    for (int i = 0; i < PQntuples(r) * COLUMNS; i++)
        cells[i] = PQgetvalue(r, i / COLUMNS, i % COLUMNS);
    ctl_listing_print(a, "jobs", headers, COLUMNS, cells, PQntuples(r));
    free(cells);
    PQclear(r);
    return CTL_DONE;
}

static enum ctl_exit show_job(struct ctl_job_link *link, const char *id)
{
    PGresult *r = NULL;
    enum ctl_exit status = ask_for_details(link, link->json ? "to_json(j)" : "*", id, &r);
    if (status == CTL_DONE && link->json)
        printf("%s\n", PQgetvalue(r, 0, 0));
    for (int i = 0; !link->json && i < PQnfields(r); i++)
        if (!PQgetisnull(r, 0, i) && i != PQfnumber(r, "seconds_remaining"))
            printf("%-15s %s\n", PQfname(r, i), PQgetvalue(r, 0, i));
    PQclear(r);
    return status;
}

static enum ctl_exit wait_for_job(struct ctl_job_link *link, const char *id, const char *timeout)
{
    PGresult *r = NULL;
    enum ctl_exit status =
        poll_job(link, id, timeout ? time(NULL) + strtoll(timeout, NULL, 10) : 0, NULL, &r);
    if (status != CTL_DONE)
        return status;
    const char *error = get_field(r, "error");
    if (link->json)
        status = show_job(link, id);
    else
        printf("job %s: %s%s%s\n", id, get_field(r, "state"), *error ? ": " : "", error);
    if (*error)
        print_error_details(link, id);
    if (status == CTL_DONE)
        status = !*get_field(r, "finished")  ? CTL_NOT_YET
                 : *get_field(r, "sqlstate") ? CTL_NOT_HEALTHY
                                             : CTL_DONE;
    PQclear(r);
    return status;
}

static enum ctl_exit control_job(struct ctl_job_link *link, const char *verb, const char *id)
{
    char sql[64];
    PGresult *r = NULL;
    (void)snprintf(sql, sizeof sql, "SELECT $1::bigint, cairn_job_%s($1)", verb);
    enum ctl_exit status = ask(link, sql, id, 0, &r);
    if (status == CTL_DONE)
        printf(link->json ? "{\"id\":%s,\"state\":\"%s\"}\n" : "job %s: %s\n", PQgetvalue(r, 0, 0),
               PQgetvalue(r, 0, 1));
    PQclear(r);
    return status;
}

static bool is_number(const char *text)
{
    return *text && strlen(text) <= DIGITS_MAX && !text[strspn(text, "0123456789")];
}

int ctl_job_main(int argc, char **argv)
{
    struct ctl_arguments a;
    const char *words[2];
    ctl_arguments_words(argc, argv, words);
    bool is_list = strcmp(words[1], "ls") == 0;
    enum ctl_exit status = ctl_arguments_read(argc, argv, !is_list, !is_list, &a);
    if (status != CTL_DONE)
        return status;
    const char *id = a.operands[0], *timeout = ctl_argument(&a, "--timeout");
    if (!is_list && !is_number(id))
        return ctl_arguments_refuse(&a, "\"%s\" is not the ID of a job", id);
    if (timeout && !is_number(timeout))
        return ctl_arguments_refuse(&a, "--timeout needs a whole number of seconds");
    struct ctl_cluster *cluster = mem_zalloc(1, sizeof *cluster);
    struct ctl_job_link link = {cluster, .json = ctl_argument(&a, "--json") != NULL,
                                .quiet = ctl_argument(&a, "--quiet") != NULL};
    struct buf answer = {0};
    status = ctl_contact(ctl_argument(&a, "--url"), link.json, cluster, &answer);
    if (status == CTL_DONE)
        status = is_list                         ? list_jobs(&link, &a)
                 : strcmp(words[1], "show") == 0 ? show_job(&link, id)
                 : strcmp(words[1], "wait") == 0 ? wait_for_job(&link, id, timeout)
                                                 : control_job(&link, words[1], id);
    PQfinish(link.conn);
    buf_done(&answer);
    cluster_done(cluster);
    free(cluster);
    return status;
}
