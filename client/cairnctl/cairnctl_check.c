/* cairnctl_check.c: checks the tables of a cluster and prints the findings. */
#include "client/cairnctl/cairnctl_check.h"

#include <libpq-fe.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/control_character.h"
#include "base/mem.h"
#include "client/backup/backup_text.h"
#include "client/cairnctl/cairnctl_arguments.h"
#include "client/cairnctl/cairnctl_contact.h"
#include "client/cairnctl/cairnctl_cost.h"
#include "client/cairnctl/cairnctl_job.h"
#include "client/cairnctl/cairnctl_json.h"
#include "client/cairnctl/cairnctl_sql.h"

enum { TABLES, ROWS, INDEXES, CONSTRAINTS, TABLETS, COUNTER_COUNT };
static const char *const counter_names[] = {"tables", "rows", "indexes", "constraints", "tablets"};

/* A node of an older version applies the role and the isolation level that a database's owner has
 * stored. Under that role, the check would leave out the catalog and the tables of other owners. */
static const char check_options[] =
    TOOL_SESSION_ADMINISTRATIVE " -c role=none -c default_transaction_isolation=read\\ committed";

struct checking {
    const char *url, *database;
    bool json, plain, quiet, detach;
    const char **tables;
    int table_count;

    struct ctl_cluster cluster;
    const struct ctl_node *node;
    PGconn *conn;
    const PGresult *selection; /* The tables of the job that checks a database, or NULL. */
    uint64_t counters[COUNTER_COUNT];
    uint64_t finding_count, skipped_count;
    /* For --json, the elements of the "findings" and "skipped" arrays collected so far. */
    struct buf findings, skipped;
    struct buf jobs; /* The IDs of the detached jobs, separated by commas. */
    struct backup_bar bar;
};

/* ---- output ---- */

/* Replaces control characters with '?'. Table owners choose the names that are printed, and must
 * not be able to send control sequences to the administrator's terminal. */
static void make_printable(char *text)
{
    for (; *text; text++)
        memset(text, '?', control_character_size(text, 2));
}

/* Returns the end of the JSON string or flat object that begins at `at`. *has_control tells whether
 * a control character occurs in it. */
static const char *find_end(const char *at, bool *has_control)
{
    bool is_object = *at == '{', in_string = !is_object;
    for (at++; *at && (in_string ? is_object || *at != '"' : *at != '}'); at++) {
        *has_control |= control_character_size(at, 2) || (*at == '\\' && !strchr("\"\\/", at[1]));
        in_string ^= *at == '"';
        at += *at == '\\' && at[1];
    }
    return at + (*at != 0);
}

static void print_member(const char *before, const char *entry, const char *name)
{
    bool has_control = false;
    const char *value = json_member(entry, name);
    size_t size = value ? (size_t)(find_end(value, &has_control) - value) + 1 : 1;
    char *text = mem_alloc(size);
    json_text(entry, name, text, size);
    make_printable(text);
    /* Do not print an altered repair command, because it could refer to a different object. */
    if (has_control && strcmp(name, "repair") == 0)
        printf("%s-- the command contains control characters: take it from --json", before);
    else
        printf("%s%s", before, text);
    free(text);
}

static void print_entry(const struct checking *c, const char *entry, bool is_finding)
{
    if (is_finding)
        print_member("", entry, "kind");
    else
        printf("skipped");
    print_member(c->plain ? "\t" : ": database ", entry, "database");
    if (c->plain || strncmp(json_member(entry, "table"), "\"\"", 2) != 0)
        print_member(c->plain ? "\t" : ", table ", entry, "table");
    if (c->plain || !is_finding)
        print_member(c->plain ? "\t" : ", ", entry, "object");
    if (!c->plain || !is_finding)
        print_member(c->plain ? "\t" : ": ", entry, "text");
    if (is_finding)
        print_member(c->plain ? "\t" : "\n  repair: ", entry, "repair");
    printf("\n");
}

static void take_entry(struct checking *c, const char *entry, bool is_finding)
{
    struct buf *kept = is_finding ? &c->findings : &c->skipped;
    bool has_control = false;
    ++*(is_finding ? &c->finding_count : &c->skipped_count);
    if (c->json) {
        buf_put_text(kept, kept->len ? "," : "");
        buf_put(kept, entry, (size_t)(find_end(entry, &has_control) - entry));
    } else {
        backup_progress_clear();
        print_entry(c, entry, is_finding);
    }
}

/* Returns the position of the entry's table in c->selection, or -1. */
static int find_position(const struct checking *c, const char *entry)
{
    char table[300];
    int position = PQntuples(c->selection) - 1;
    json_text(entry, "table", table, sizeof table);
    while (position >= 0 && strcmp(PQgetvalue(c->selection, position, 1), table) != 0)
        position--;
    return position;
}

/* Prints table by table, first the findings and then what was skipped. */
static void take_result(struct checking *c, const char *result)
{
    const char *findings = json_member(result, "findings"), *finding = json_item(findings, NULL);
    const char *skips = json_member(result, "skipped"), *skip = json_item(skips, NULL);
    for (int i = 0; i < COUNTER_COUNT; i++)
        c->counters[i] += json_number(result, counter_names[i]);
    while (finding || skip) {
        if (finding && (!skip || find_position(c, finding) <= find_position(c, skip))) {
            take_entry(c, finding, true);
            finding = json_item(findings, finding);
        } else {
            take_entry(c, skip, false);
            skip = json_item(skips, skip);
        }
    }
    (void)fflush(stdout);
}

static void print_summary(struct checking *c)
{
    bool is_ok = !c->finding_count && !c->skipped_count;
    if (c->json) {
        print_json("{\"ok\":%s", is_ok ? "true" : "false");
        for (int i = 0; i < COUNTER_COUNT; i++)
            print_json(",\"%s\":%llu", counter_names[i], (unsigned long long)c->counters[i]);
        print_json(",\"findings\":[%s],", buf_text(&c->findings));
        print_json("\"skipped\":[%s],\"cluster\":\"%s\"}\n", buf_text(&c->skipped), c->cluster.id);
    } else if (!c->plain) {
        printf("findings: %llu, skipped: %llu (checked", (unsigned long long)c->finding_count,
               (unsigned long long)c->skipped_count);
        for (int i = 0; i < COUNTER_COUNT; i++)
            printf("%s %s: %llu", i ? "," : "", counter_names[i],
                   (unsigned long long)c->counters[i]);
        printf(")\n");
    }
}

static void show_progress(struct checking *c, const char *text)
{
    char line[300];
    (void)snprintf(line, sizeof line, "%s", text);
    make_printable(line);
    if (!c->quiet)
        backup_progress_bar(&c->bar, "%s", line);
}

static void take_notice(void *c, const PGresult *notice)
{
    const char *text = PQresultErrorField(notice, PG_DIAG_MESSAGE_PRIMARY);
    if (text && strncmp(text, "checking ", strlen("checking ")) == 0)
        show_progress(c, text);
}

/* ---- running the checks ---- */

static enum ctl_exit report_failure(struct checking *c, PGresult *take_result)
{
    const char *sqlstate = PQresultErrorField(take_result, PG_DIAG_SQLSTATE);
    enum ctl_exit status = CTL_REFUSED;
    backup_progress_clear();
    if (sqlstate && strcmp(sqlstate, "42883") == 0)
        ctl_print_error("this node runs a version without cairn_check()",
                        "Upgrade the node, or specify an upgraded node with --url.", "0A000",
                        c->json);
    else
        status = ctl_report_failure(c->conn, take_result, c->json);
    PQclear(take_result);
    return status;
}

/* Runs a query with at most one parameter. Retries after a serialization failure or a deadlock. */
static enum ctl_exit ask(struct checking *c, const char *sql, const char *value, PGresult **out)
{
    enum { ATTEMPTS = 5 };
    for (int attempt = 1;; attempt++) {
        PGresult *r = PQexecParams(c->conn, sql, value != NULL, NULL, &value, NULL, NULL, 0);
        const char *sqlstate = PQresultErrorField(r, PG_DIAG_SQLSTATE);
        if (PQresultStatus(r) == PGRES_TUPLES_OK) {
            *out = r;
            return CTL_DONE;
        }
        if (attempt == ATTEMPTS || !sqlstate || strncmp(sqlstate, "40", 2) != 0)
            return report_failure(c, r);
        PQclear(r);
    }
}

static enum ctl_exit take_job(struct checking *c, uint64_t id)
{
    char database[64];
    struct ctl_job_link link = {&c->cluster, database, c->json, c->quiet, c->conn};
    struct buf result = {0};
    if (c->detach) {
        buf_printf(&c->jobs, "%s%llu", c->jobs.len ? "," : "", (unsigned long long)id);
        if (!c->json)
            printf("%llu\n", (unsigned long long)id);
        return CTL_DONE;
    }
    (void)snprintf(database, sizeof database, "%s", PQdb(c->conn));
    enum ctl_exit status = ctl_job_follow(&link, id, &result);
    c->conn = link.conn;
    c->node = link.node ? link.node : c->node;
    if (status == CTL_DONE)
        take_result(c, buf_text(&result));
    buf_done(&result);
    return status;
}

/* Handles the answer of a check function, which is either the result or the ID of a job. */
static enum ctl_exit take_answer(struct checking *c, const PGresult *r)
{
    enum ctl_exit status = CTL_DONE;
    const char *result = PQntuples(r) ? PQgetvalue(r, 0, 0) : NULL;
    char id[sizeof c->cluster.id];
    if (*json_text(result, "cluster", id, sizeof id) && strcmp(id, c->cluster.id) != 0) {
        ctl_print_error("from this machine, that node's address leads to another cluster", "",
                        "08006", c->json);
        status = CTL_UNAVAILABLE;
    } else if (json_member(result, "job")) {
        status = take_job(c, json_number(result, "job"));
    } else if (c->detach && *id) {
        ctl_print_error("the cluster cannot run the check as a job",
                        "Finalize the upgrade, or leave out --detach.", "0A000", c->json);
        status = CTL_REFUSED;
    } else if (result) {
        take_result(c, result);
    }
    return status;
}

/* A node of an older version refuses the setting, and then runs the check in the statement. */
static void ask_for_jobs(struct checking *c)
{
    PQclear(PQexec(c->conn, "SET detach_jobs = on"));
}

static enum ctl_exit run_check(struct checking *c, const char *sql, const char *value)
{
    PGresult *r = NULL;
    ask_for_jobs(c);
    enum ctl_exit status = ask(c, sql, value, &r);
    if (status == CTL_DONE)
        status = take_answer(c, r);
    PQclear(r);
    return status;
}

static enum ctl_exit connect_database(struct checking *c, const char *database, const char *options)
{
    PQfinish(c->conn);
    c->conn = ctl_sql_connect_with(&c->cluster, c->node, database, options);
    if (PQstatus(c->conn) != CONNECTION_OK) {
        (void)report_failure(c, NULL);
        return strstr(PQerrorMessage(c->conn), "FATAL:") ? CTL_REFUSED : CTL_UNAVAILABLE;
    }
    PQsetNoticeReceiver(c->conn, take_notice, c);
    return CTL_DONE;
}

/* Checks the catalog and the tables in one job. Returns false if the cluster cannot start one. */
static bool check_in_job(struct checking *c, const PGresult *tables, enum ctl_exit *status)
{
    struct buf sql = {0};
    buf_put_text(&sql, "SELECT cairn_check_selection('{");
    for (int i = 0; i < PQntuples(tables); i++)
        buf_printf(&sql, "%s%s", i ? "," : "", PQgetvalue(tables, i, 0));
    buf_put_text(&sql, "}')");
    ask_for_jobs(c);
    PGresult *r = PQexec(c->conn, buf_text(&sql));
    const char *sqlstate = PQresultErrorField(r, PG_DIAG_SQLSTATE);
    bool has_jobs = !sqlstate || !strstr("42883 0A000 53100", sqlstate);
    c->selection = tables;
    if (has_jobs)
        *status = PQntuples(r) ? take_answer(c, r) : ctl_report_failure(c->conn, r, c->json);
    c->selection = NULL;
    PQclear(r);
    buf_done(&sql);
    return has_jobs;
}

static enum ctl_exit check_database(struct checking *c, const char *database)
{
    static const char list[] =
        "SELECT c.oid, c.oid::regclass::text FROM pg_class c "
        "WHERE relkind IN ('r', 'm') AND relpersistence <> 't' AND c.oid >= 16384 "
        "AND pg_has_role(relowner, 'USAGE') ORDER BY 2";
    /* This query returns no row if the table was dropped after it was listed. */
    static const char one[] = "SELECT cairn_check(oid::regclass) FROM pg_class WHERE oid = $1";
    PGresult *tables = NULL;
    enum ctl_exit status = connect_database(c, database, check_options);
    if (status == CTL_DONE)
        status = ask(c, list, NULL, &tables);
    if (status == CTL_DONE && !c->quiet) {
        char name[80];
        (void)snprintf(name, sizeof name, "%s", database);
        make_printable(name);
        backup_progress_clear();
        (void)fprintf(stderr, "checking database %s (tables: %d)\n", name, PQntuples(tables));
    }
    if (status != CTL_DONE || check_in_job(c, tables, &status)) {
        PQclear(tables);
        return status;
    }
    status = run_check(c, "SELECT cairn_check_catalog()", NULL);
    for (int i = 0; status == CTL_DONE && i < PQntuples(tables); i++) {
        char text[300];
        (void)snprintf(text, sizeof text, "database %s, table %d of %d: %s", database, i + 1,
                       PQntuples(tables), PQgetvalue(tables, i, 1));
        c->bar.done = (uint64_t)i;
        c->bar.total = (uint64_t)PQntuples(tables);
        show_progress(c, text);
        status = run_check(c, one, PQgetvalue(tables, i, 0));
    }
    PQclear(tables);
    return status;
}

static enum ctl_exit check_cluster(struct checking *c)
{
    static const char list[] = "SELECT datname, datallowconn FROM pg_database "
                               "WHERE datname <> 'template0' "
                               "AND has_database_privilege(oid, 'CONNECT') ORDER BY 1";
    PGresult *databases = NULL;
    enum ctl_exit status = connect_database(c, NULL, check_options);
    if (status == CTL_DONE)
        status = ask(c, list, NULL, &databases);
    for (int i = 0; status == CTL_DONE && i < PQntuples(databases); i++) {
        const char *name = PQgetvalue(databases, i, 0);
        status = *PQgetvalue(databases, i, 1) == 't'
                     ? check_database(c, name)
                     : run_check(c,
                                 "SELECT json_build_object('skipped', json_build_array("
                                 "json_build_object('database', $1::text, 'table', '', 'object', "
                                 "$1::text, 'text', 'the database does not allow connections')))",
                                 name);
    }
    PQclear(databases);
    return status;
}

static enum ctl_exit check_named_tables(struct checking *c)
{
    char (*oids)[16] = mem_zalloc((size_t)c->table_count, sizeof *oids);
    enum ctl_exit status = connect_database(c, c->database, TOOL_SESSION_DATA);
    for (int i = 0; status == CTL_DONE && i < c->table_count; i++) {
        PGresult *r = NULL;
        status = ask(c, "SELECT $1::pg_catalog.regclass::pg_catalog.oid", c->tables[i], &r);
        if (status == CTL_DONE)
            (void)snprintf(oids[i], sizeof oids[i], "%s", PQgetvalue(r, 0, 0));
        PQclear(r);
    }
    if (status == CTL_DONE)
        status = connect_database(c, c->database, check_options);
    for (int i = 0; status == CTL_DONE && i < c->table_count; i++) {
        char text[300];
        (void)snprintf(text, sizeof text, "table %d of %d: %s", i + 1, c->table_count,
                       c->tables[i]);
        c->bar.done = (uint64_t)i;
        c->bar.total = (uint64_t)c->table_count;
        show_progress(c, text);
        status = run_check(c, "SELECT cairn_check($1::oid::regclass)", oids[i]);
    }
    free(oids);
    return status;
}

/* Sets c->node to the first node among the given addresses that answers and has joined its cluster.
 */
static enum ctl_exit find_node(struct checking *c)
{
    struct buf in = {0};
    enum ctl_exit status = ctl_contact(c->url, c->json, &c->cluster, &in);
    buf_done(&in);
    c->node = cluster_node(&c->cluster, c->cluster.first);
    if (status != CTL_DONE || (c->node && *c->node->sql))
        return status;
    ctl_print_error("the node has not joined its cluster yet", "", "57P03", c->json);
    return CTL_UNAVAILABLE;
}

/* ---- the command line ---- */

static enum ctl_exit complain(const char *what, const char *of)
{
    (void)fprintf(stderr, "cairnctl: %s \"%s\"\nTry \"cairnctl check --help\".\n", what, of);
    return CTL_WRONG_ARGUMENTS;
}

static enum ctl_exit read_arguments(int argc, char **argv, struct checking *c)
{
    struct ctl_arguments a;
    const char *wrong = ctl_arguments_scan(argc, argv, "", c->tables, argc, &a);
    if (wrong) {
        bool lacks_value = strcmp(wrong, "--url") == 0 || strcmp(wrong, "--database") == 0;
        return complain(lacks_value ? "a value is missing after" : "unknown option", wrong);
    }

    /* The first word is the command. */
    c->table_count = a.operand_count - 1;
    memmove(c->tables, c->tables + 1, c->table_count * sizeof *c->tables);
    c->url = ctl_argument(&a, "--url");
    c->database = ctl_argument(&a, "--database");
    c->json = ctl_argument(&a, "--json");
    c->plain = ctl_argument(&a, "--plain");
    c->quiet = ctl_argument(&a, "--quiet");
    c->detach = ctl_argument(&a, "--detach");

    if (c->url && !*c->url)
        return complain("a value is missing after", "--url");
    if (c->database && !*c->database)
        return complain("a value is missing after", "--database");
    return c->json && c->plain ? complain("--json cannot be combined with", "--plain") : CTL_DONE;
}

static enum ctl_exit run(struct checking *c)
{
    enum ctl_exit status = find_node(c);
    if (status != CTL_DONE)
        return status;
    status = c->table_count ? check_named_tables(c)
             : c->database  ? check_database(c, c->database)
                            : check_cluster(c);
    backup_progress_clear();
    if (status != CTL_DONE)
        return status;
    if (!c->detach)
        print_summary(c);
    else if (c->json)
        printf("{\"jobs\":[%s],\"skipped\":[%s]}\n", buf_text(&c->jobs), buf_text(&c->skipped));
    return c->finding_count ? CTL_NOT_HEALTHY : c->skipped_count ? CTL_NOT_YET : CTL_DONE;
}

int ctl_check_main(int argc, char **argv)
{
    struct checking *c = mem_zalloc(1, sizeof *c);
    c->tables = mem_zalloc((size_t)argc, sizeof *c->tables);
    enum ctl_exit status = read_arguments(argc, argv, c);
    if (status == CTL_DONE)
        status = run(c);
    PQfinish(c->conn);
    cluster_done(&c->cluster);
    buf_done(&c->findings);
    buf_done(&c->skipped);
    buf_done(&c->jobs);
    free(c->tables);
    free(c);
    return status;
}
