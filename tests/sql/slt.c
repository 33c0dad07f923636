/* slt.c: runs sqllogictest-style files against one or more servers of one cluster.
 *
 *   slt [--tablets N] [--mode MODE] [--record] --url URL[,URL...] FILE...
 *
 * Each statement goes through the next server in turn, unless a transaction block is open: then it
 * stays. SET and RESET outside of one go to every server, as a setting is its session's own.
 * --tablets N appends WITH (tablets = N) to every plain CREATE TABLE. --record writes the answers
 * of the server (PostgreSQL) into the files.
 *
 * A file is a list of records separated by blank lines; lines starting with # are comments. The
 * record `stay` keeps the rest of the file in one session, and its tables in one tablet: for what
 * is a session's own, or comes in the order of the rows.
 *
 *   statement ok            | statement error SQLSTATE
 *   SQL ...                 |  SQL ...
 *
 *   query [rowsort] [message] [plan]
 *   SQL ...
 *   ----
 *   value|value             one line a row; NULL for null, (empty) for an empty string
 *
 * --mode names the servers' debug_optimizations. A query with the option `plan` shows the plan or
 * an order that only the plan decides, and is not compared in any mode. The record `skip MODE` ends
 * a file whose data is too large for that mode, or skips to the record `resume` if there is one.
 *
 * A query that fails has the line "ERROR SQLSTATE" as its answer; with `message` its text, detail,
 * hint and context follow. Ends with "N passed, N failed": a record counts as one.
 */
#include <libpq-fe.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "tests/sql/slt_file.h"

enum { URLS_MAX = 16 };

struct runner {
    PGconn *conns[URLS_MAX];
    int n_conns, at;
    bool stay, skips;
    const char *mode; /* NULL: normal */
    int tablets;
    bool record;
    int passed, failed;
    const char *file;
    FILE *out;
};

struct text {
    char *data;
    size_t len, cap;
};

static void add(struct text *t, const char *s, size_t n)
{
    if (t->len + n + 1 > t->cap) {
        t->cap = (t->len + n + 1) * 2;
        t->data = realloc(t->data, t->cap);
    }
    memcpy(t->data + t->len, s, n);
    t->len += n;
    t->data[t->len] = 0;
}

static PGconn *next_connection(struct runner *r)
{
    PGconn *c = r->conns[r->at];
    PGTransactionStatusType s = PQtransactionStatus(c);
    if (r->stay || s == PQTRANS_INTRANS || s == PQTRANS_INERROR)
        return c;
    r->at = (r->at + 1) % r->n_conns;
    return r->conns[r->at];
}

static int compare_lines(const void *a, const void *b)
{
    return strcmp(*(char *const *)a, *(char *const *)b);
}

static void print_message(const PGresult *res, struct text *out)
{
    static const struct {
        int code;
        const char *label;
    } fields[] = {{PG_DIAG_MESSAGE_PRIMARY, ""},
                  {PG_DIAG_MESSAGE_DETAIL, "DETAIL: "},
                  {PG_DIAG_MESSAGE_HINT, "HINT: "},
                  {PG_DIAG_CONTEXT, "CONTEXT: "}};
    for (size_t i = 0; i < sizeof fields / sizeof *fields; i++) {
        const char *text = PQresultErrorField(res, fields[i].code);
        if (!text)
            continue;
        add(out, fields[i].label, strlen(fields[i].label));
        add(out, text, strlen(text));
        add(out, "\n", 1);
    }
}

static void print_result(PGresult *res, const char *options, struct text *out)
{
    bool sort = strstr(options, "rowsort") != NULL;
    ExecStatusType status = PQresultStatus(res);
    if (status != PGRES_TUPLES_OK && status != PGRES_COMMAND_OK) {
        const char *state = PQresultErrorField(res, PG_DIAG_SQLSTATE);
        add(out, "ERROR ", 6);
        add(out, state ? state : "?????", 5);
        add(out, "\n", 1);
        if (strstr(options, "message"))
            print_message(res, out);
        return;
    }
    int rows = PQntuples(res);
    char **lines = calloc((size_t)rows + 1, sizeof *lines);
    for (int i = 0; i < rows; i++) {
        struct text line = {0};
        add(&line, "", 0);
        for (int c = 0; c < PQnfields(res); c++) {
            const char *v = PQgetisnull(res, i, c) ? "NULL" : PQgetvalue(res, i, c);
            if (c)
                add(&line, "|", 1);
            add(&line, *v ? v : "(empty)", strlen(*v ? v : "(empty)"));
        }
        add(&line, "\n", 1);
        lines[i] = line.data;
    }
    if (sort)
        qsort(lines, (size_t)rows, sizeof *lines, compare_lines);
    for (int i = 0; i < rows; i++) {
        add(out, lines[i], strlen(lines[i]));
        free(lines[i]);
    }
    free(lines);
}

static void report(struct runner *r, const char *sql, const char *want, const char *got,
                   const char *message)
{
    r->failed++;
    printf("%s:\n%s\n  expected:\n%s  got:\n%s", r->file, sql, want, got);
    if (message && *message)
        printf("  %s", message);
    printf("\n");
}

/* A setting is its session's own: the other sessions are told as well. */
static void set_elsewhere(struct runner *r, const PGconn *done, const char *sql)
{
    if (!slt_is_setting(sql) || PQtransactionStatus(done) != PQTRANS_IDLE)
        return;
    for (int i = 0; i < r->n_conns; i++)
        if (r->conns[i] != done)
            PQclear(PQexec(r->conns[i], sql));
}

static void run_statement(struct runner *r, const char *expect, const char *sql)
{
    PGconn *c = next_connection(r);
    PGresult *res = PQexec(c, sql);
    set_elsewhere(r, c, sql);
    ExecStatusType s = PQresultStatus(res);
    bool ok = s == PGRES_COMMAND_OK || s == PGRES_TUPLES_OK;
    const char *state = ok ? "ok" : PQresultErrorField(res, PG_DIAG_SQLSTATE);
    if (!state)
        state = "08006";
    const char *want = strncmp(expect, "error ", 6) == 0 ? expect + 6 : "ok";
    if (r->record && r->out)
        fprintf(r->out, ok ? "statement ok\n%s\n" : "statement error %s\n%s\n", ok ? sql : state,
                sql);
    else if (strcmp(want, state) == 0)
        r->passed++;
    else
        report(r, sql, want, state, PQresultErrorMessage(res));
    PQclear(res);
}

static void run_query(struct runner *r, const char *options, const char *sql, const char *want)
{
    struct text got = {0};
    add(&got, "", 0);
    PGresult *res = PQexec(next_connection(r), sql);
    print_result(res, options, &got);
    if (r->record && r->out)
        fprintf(r->out, "query%s%s\n%s\n----\n%s", *options ? " " : "", options, sql, got.data);
    else if (r->mode && strstr(options, "plan") && PQresultStatus(res) == PGRES_TUPLES_OK)
        printf("%s: not compared in this mode: %.50s\n", r->file, sql);
    else if (strcmp(got.data, want) == 0)
        r->passed++;
    else
        report(r, sql, want, got.data, PQresultErrorMessage(res));
    PQclear(res);
    free(got.data);
}

static void run_record(struct runner *r, const struct slt_record *record)
{
    if (r->skips && record->kind != SLT_RESUME && record->kind != SLT_TEXT)
        return;
    switch (record->kind) {
    case SLT_STATEMENT:
        run_statement(r, record->options, record->sql);
        return;
    case SLT_QUERY:
        run_query(r, record->options, record->sql, record->answer);
        return;
    case SLT_UNKNOWN:
        report(r, record->head, "statement, query or stay", "\n", NULL);
        return;
    case SLT_STAY:
        r->stay = true;
        break;
    case SLT_SKIP:
        r->skips = r->mode && (strstr(r->mode, record->options) || strstr(r->mode, "seed="));
        break;
    case SLT_RESUME:
        r->skips = false;
        break;
    case SLT_TEXT:
        break;
    }
    if (r->out)
        fprintf(r->out, "%s\n", record->head);
}

static void run_file(struct runner *r, const char *path)
{
    struct slt_file file;
    if (!slt_file_read(path, r->tablets, &file)) {
        printf("%s: cannot be read\n", path);
        r->failed++;
        return;
    }
    r->file = path;
    r->stay = r->skips = false;
    r->out = r->record ? fopen(path, "w") : NULL;
    for (size_t i = 0; i < file.count; i++)
        run_record(r, &file.records[i]);
    if (r->out)
        fclose(r->out);
    slt_file_done(&file);
}

/* A session keeps its temporary schema, which the catalog queries of the next file would see. */
static void leave_temporary_schemas(struct runner *r)
{
    for (int c = 0; c < r->n_conns; c++) {
        PGresult *found = PQexec(r->conns[c], "SELECT WHERE pg_catalog.pg_my_temp_schema() <> 0");
        if (PQntuples(found))
            PQreset(r->conns[c]);
        PQclear(found);
    }
}

static void drop_notice(void *arg, const char *message)
{
    (void)arg;
    (void)message;
}

static void connect_all(struct runner *r, char *urls)
{
    for (char *u = strtok(urls, ","); u && r->n_conns < URLS_MAX; u = strtok(NULL, ",")) {
        PGconn *c = PQconnectdb(u);
        if (PQstatus(c) != CONNECTION_OK) {
            fprintf(stderr, "slt: %s", PQerrorMessage(c));
            exit(2);
        }
        PQsetNoticeProcessor(c, drop_notice, NULL);
        r->conns[r->n_conns++] = c;
    }
}

int main(int argc, char **argv)
{
    struct runner r = {0};
    int i = 1;
    for (; i < argc && strncmp(argv[i], "--", 2) == 0; i++) {
        if (strcmp(argv[i], "--record") == 0)
            r.record = true;
        else if (strcmp(argv[i], "--tablets") == 0 && i + 1 < argc)
            r.tablets = atoi(argv[++i]);
        else if (strcmp(argv[i], "--mode") == 0 && i + 1 < argc)
            r.mode = argv[++i];
        else if (strcmp(argv[i], "--url") == 0 && i + 1 < argc)
            connect_all(&r, argv[++i]);
    }
    if (r.n_conns == 0 || i == argc) {
        fprintf(stderr,
                "usage: slt [--tablets N] [--mode MODE] [--record] --url URL[,URL...] FILE...\n");
        return 2;
    }
    for (; i < argc; i++) {
        run_file(&r, argv[i]);
        if (i + 1 < argc)
            leave_temporary_schemas(&r);
    }
    for (int c = 0; c < r.n_conns; c++)
        PQfinish(r.conns[c]);
    printf("%d passed, %d failed\n", r.passed, r.failed);
    return r.failed != 0;
}
