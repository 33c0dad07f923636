/* greedy.c: statements that would compute for minutes or ask for all memory, and somebody beside
 * them who only wants an answer.
 *
 *   greedy [--only WORD] FILE URL
 *
 * Each line of FILE is `HOW CODES STATEMENT`. HOW: timeout (statement_timeout = 1 s), cancel (after
 * 0.3 s) or alone (it ends by itself). CODES: the SQLSTATEs it may end with, by commas, "ok" for a
 * result. In the statement {{N~SEPARATOR~ITEM}} stands for N items, # in them for their numbers.
 *
 * Meanwhile another session asks SELECT 1 ten times a second. Printed for each statement: when it
 * ended, how long after its time that was, and the other's worst wait. The machine may be busy:
 * only a statement that goes on for half a minute after its time has failed, and a SELECT 1 that
 * waited for five seconds. Ends with "N passed, N failed".
 */
#include <poll.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include <libpq-fe.h>

enum { TIMEOUT_MS = 1000, CANCEL_MS = 300, PATIENCE_MS = 30000 };
enum { ASK_MS = 100, WAIT_MS_MAX = 5000, ASKED_MAX = 100000 };

static double now_ms(void)
{
    struct timespec t;
    clock_gettime(CLOCK_MONOTONIC, &t);
    return (double)t.tv_sec * 1e3 + (double)t.tv_nsec / 1e6;
}

static PGconn *open_session(const char *url)
{
    PGconn *c = PQconnectdb(url);
    if (PQstatus(c) != CONNECTION_OK) {
        printf("no session: %s", PQerrorMessage(c));
        exit(1);
    }
    return c;
}

/* ---- the other session ---- */

struct other {
    const char *url;
    _Atomic bool stop;
    _Atomic int worst_us; /* since it was last taken */
    double waits[ASKED_MAX];
    int n;
    bool broken;
};

static void *ask_on(void *arg)
{
    struct other *o = arg;
    PGconn *c = open_session(o->url);
    while (!o->stop && !o->broken && o->n < ASKED_MAX) {
        double start = now_ms();
        PGresult *r = PQexec(c, "SELECT 1");
        double wait = now_ms() - start;
        o->broken = PQresultStatus(r) != PGRES_TUPLES_OK;
        if (o->broken)
            printf("the other session: %s", PQerrorMessage(c));
        PQclear(r);
        o->waits[o->n++] = wait;
        int worst = o->worst_us;
        while (wait * 1000 > worst &&
               !atomic_compare_exchange_weak(&o->worst_us, &worst, (int)(wait * 1000)))
            ;
        struct timespec rest = {0, ASK_MS * 1000000L};
        if (wait < ASK_MS)
            nanosleep(&rest, NULL);
    }
    PQfinish(c);
    return NULL;
}

static int compare_waits(const void *a, const void *b)
{
    double x = *(const double *)a, y = *(const double *)b;
    return (x > y) - (x < y);
}

/* ---- the statements ---- */

/* {{N~SEPARATOR~ITEM}} written out. */
static void put_many(FILE *out, const char *spec)
{
    long n = strtol(spec, (char **)&spec, 10);
    const char *separator = spec + 1, *item = strchr(separator, '~') + 1;
    for (long i = 1; i <= n; i++) {
        if (i > 1)
            fwrite(separator, 1, (size_t)(item - 1 - separator), out);
        for (const char *p = item; strncmp(p, "}}", 2) != 0; p++) {
            if (*p == '#')
                fprintf(out, "%ld", i);
            else
                fputc(*p, out);
        }
    }
}

static char *write_out(const char *statement)
{
    char *text;
    size_t len;
    FILE *out = open_memstream(&text, &len);
    while (*statement) {
        if (strncmp(statement, "{{", 2) != 0) {
            fputc(*statement++, out);
            continue;
        }
        put_many(out, statement + 2);
        statement = strstr(statement, "}}") + 2;
    }
    fclose(out);
    return text;
}

/* False when nothing came by then. */
static bool wait_for_input(PGconn *c, double until)
{
    struct pollfd p = {.fd = PQsocket(c), .events = POLLIN};
    double left = until - now_ms();
    return left > 0 && poll(&p, 1, (int)left + 1) > 0 && PQconsumeInput(c);
}

struct running {
    PGconn *c;
    double due;
    bool asked; /* to end: by a cancel, or by its own timeout */
};

static void send_cancel(struct running *r)
{
    char trouble[256];
    PGcancel *k = PQgetCancel(r->c);
    PQcancel(k, trouble, sizeof trouble);
    PQfreeCancel(k);
    r->asked = true;
}

/* More has come; false when nothing comes any more. */
static bool wait_on(struct running *r)
{
    while (!wait_for_input(r->c, r->asked ? r->due + PATIENCE_MS : r->due)) {
        if (r->asked || PQstatus(r->c) != CONNECTION_OK)
            return false;
        send_cancel(r);
    }
    return true;
}

static bool take_copied_rows(struct running *r)
{
    char *row;
    for (int n; (n = PQgetCopyData(r->c, &row, 1)) >= 0;) {
        if (n == 0 && !wait_on(r))
            return false;
        if (n)
            PQfreemem(row);
    }
    return true;
}

/* Runs it to its end, rows thrown away. Returns its SQLSTATE or "ok"; *late: how long after its
 * time it ended. */
static const char *run_statement(PGconn *c, const char *text, const char *how, double *late)
{
    static char code[80];
    bool cancel = strcmp(how, "cancel") == 0;
    snprintf(code, sizeof code, "ok");
    PQsendQuery(c, text);
    PQsetSingleRowMode(c);
    /* it has been sent by now */
    struct running r = {c, now_ms() + (cancel ? CANCEL_MS : TIMEOUT_MS), !cancel};
    for (;;) {
        while (PQisBusy(c))
            if (!wait_on(&r))
                return "no answer";
        PGresult *result = PQgetResult(c);
        if (!result)
            break;
        ExecStatusType status = PQresultStatus(result);
        if (status == PGRES_FATAL_ERROR) {
            const char *state = PQresultErrorField(result, PG_DIAG_SQLSTATE);
            snprintf(code, sizeof code, "%s", state ? state : PQresultErrorMessage(result));
        }
        PQclear(result);
        if (status == PGRES_COPY_OUT && !take_copied_rows(&r))
            return "no answer";
    }
    *late = now_ms() - r.due;
    return code;
}

static bool is_among(const char *code, const char *codes)
{
    const char *at = strstr(codes, code);
    return at && (at[strlen(code)] == 0 || at[strlen(code)] == ',');
}

static bool run_line(const char *url, char *line, struct other *other)
{
    char *codes = strchr(line, ' ') + 1, *statement = strchr(codes, ' ') + 1;
    codes[-1] = statement[-1] = 0;
    bool timeout = strcmp(line, "timeout") == 0;
    char *text = write_out(statement);
    PGconn *c = open_session(url);
    PQclear(PQexec(c, timeout ? "SET statement_timeout = '1s'" : "SET statement_timeout = 0"));
    other->worst_us = 0;
    double late = 0;
    const char *code = run_statement(c, text, line, &late);
    bool good = is_among(code, codes);
    printf("%-8s%-6s %6.0f ms late, the other waited %5.0f ms  %.70s\n", line, code,
           late > 0 ? late : 0, other->worst_us / 1e3, statement);
    if (!good)
        printf("FAILED: ended with %s, not %s\n", code, codes);
    fflush(stdout);
    PQfinish(c);
    free(text);
    return good;
}

int main(int argc, char **argv)
{
    const char *only = argc > 2 && strcmp(argv[1], "--only") == 0 ? argv[2] : NULL;
    if (only)
        argv += 2, argc -= 2;
    FILE *f = argc == 3 ? fopen(argv[1], "r") : NULL;
    if (!f) {
        fprintf(stderr, "usage: greedy [--only WORD] FILE URL\n");
        return 2;
    }
    static struct other other;
    other.url = argv[2];
    pthread_t thread;
    pthread_create(&thread, NULL, ask_on, &other);
    char *line = NULL;
    size_t room = 0;
    int passed = 0, failed = 0;
    for (ssize_t n; (n = getline(&line, &room, f)) > 0 && !other.broken;) {
        line[n - 1] = 0;
        if (n < 10 || line[0] == '#' || (only && !strstr(line, only)))
            continue;
        if (run_line(argv[2], line, &other))
            passed++;
        else
            failed++;
    }
    other.stop = true;
    pthread_join(thread, NULL);
    qsort(other.waits, (size_t)other.n, sizeof *other.waits, compare_waits);
    printf("SELECT 1 meanwhile: asked %d times, half within %.1f ms, 99 %% within %.1f, all %.1f\n",
           other.n, other.waits[other.n / 2], other.waits[other.n * 99 / 100],
           other.waits[other.n - 1]);
    failed += other.broken || other.waits[other.n - 1] > WAIT_MS_MAX;
    printf("%d passed, %d failed\n", passed, failed);
    free(line);
    fclose(f);
    return failed != 0;
}
