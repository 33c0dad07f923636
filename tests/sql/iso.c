/* iso.c: transcripts of concurrent sessions, as PostgreSQL answers them.
 *
 *   iso --url URL[,URL...] FILE...      compares; ends with "N passed, N failed"
 *   iso --tablets N --url ... FILE...   compares on sharded, updated tables (iso_spread.c)
 *   iso --record --url URL FILE...      writes the answers (of a PostgreSQL) into FILE
 *   iso --random A..B --url URL[,URL...] --against URL      random steps on both; they must agree
 *   iso --conflicts A..B [--tablets N] --url ... --against URL      the same for iso_conflict.c
 *   iso --schedules A..B [--tablets N] --url ... --against URL      the same for iso_schedule.c
 *
 * Session a goes through the first URL, b through the second, and so on. A transcript reads like
 * the conversation it is; blank lines and # comments are kept:
 *
 *   a> UPDATE t SET v = 1 WHERE k = 1
 *   UPDATE 1
 *   b> UPDATE t SET v = 2 WHERE k = 1
 *   waits
 *   a> COMMIT
 *   COMMIT
 *   b<
 *   UPDATE 1
 *
 * After a COPY ... FROM STDIN, "a+ 1..2000" sends these numbers, a line each, and "a+ end" ends it.
 *
 * A line "! pause 3" is an order to the nodes: the command of --nodes gets it
 * (test_scenes.sh). Where more than one answer is right, they stand below each other
 * with "or" in between.
 */
#include "tests/sql/iso.h"

#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

/* ---- sessions ---- */

void iso_server_init(struct iso_server *s, char *list)
{
    *s = (struct iso_server){0};
    for (char *u = strtok(list, ","); u && s->n_urls < ISO_SESSIONS_MAX; u = strtok(NULL, ","))
        s->urls[s->n_urls++] = u;
}

static void drop_notice(void *arg, const char *message)
{
    (void)arg;
    (void)message;
}

static PGconn *open_session(struct iso_server *s, int session)
{
    if (s->sessions[session])
        return s->sessions[session];
    PGconn *c = PQconnectdb(s->urls[session % s->n_urls]);
    if (PQstatus(c) != CONNECTION_OK) {
        fprintf(stderr, "iso: %s", PQerrorMessage(c));
        exit(2);
    }
    PQsetNoticeProcessor(c, drop_notice, NULL);
    return s->sessions[session] = c;
}

void iso_send(struct iso_server *s, int session, const char *sql)
{
    PGconn *c = open_session(s, session);
    if (!PQsendQuery(c, sql)) {
        fprintf(stderr, "iso: session %c: %s", 'a' + session, PQerrorMessage(c));
        exit(2);
    }
    s->busy[session] = true;
}

static long now_ms(void)
{
    struct timespec t;
    clock_gettime(CLOCK_MONOTONIC, &t);
    return t.tv_sec * 1000 + t.tv_nsec / 1000000;
}

static void print_rows(const PGresult *res, FILE *out)
{
    for (int i = 0; i < PQntuples(res); i++)
        for (int c = 0; c < PQnfields(res); c++)
            fprintf(out, "%s%s", PQgetisnull(res, i, c) ? "NULL" : PQgetvalue(res, i, c),
                    c + 1 < PQnfields(res) ? "|" : "\n");
}

static void print_result(PGresult *res, FILE *out)
{
    ExecStatusType status = PQresultStatus(res);
    const char *state = PQresultErrorField(res, PG_DIAG_SQLSTATE);
    if (status == PGRES_TUPLES_OK)
        print_rows(res, out);
    if (status == PGRES_TUPLES_OK || status == PGRES_COMMAND_OK)
        fprintf(out, "%s\n", PQcmdStatus(res));
    else if (status == PGRES_COPY_IN)
        fprintf(out, "copies\n");
    else
        fprintf(out, "ERROR %s\n", state ? state : "08006");
}

char *iso_answer(struct iso_server *s, int session, int ms)
{
    PGconn *c = s->sessions[session];
    for (long until = now_ms() + ms; PQisBusy(c);) {
        struct pollfd p = {.fd = PQsocket(c), .events = POLLIN};
        long left = until - now_ms();
        if (left <= 0)
            return NULL;
        if (poll(&p, 1, (int)left) > 0 && !PQconsumeInput(c))
            break;
    }
    char *text = NULL;
    size_t size;
    FILE *out = open_memstream(&text, &size);
    bool more = true;
    for (PGresult *res; more && (res = PQgetResult(c)); PQclear(res)) {
        print_result(res, out);
        more = PQresultStatus(res) != PGRES_COPY_IN;
    }
    fclose(out);
    s->busy[session] = false;
    return text;
}

/* Data of a COPY. True: that was all, and an answer comes. */
static bool send_rows(struct iso_server *s, int session, const char *what)
{
    PGconn *c = s->sessions[session];
    int from, to;
    if (sscanf(what, "%d..%d", &from, &to) != 2)
        return s->busy[session] = PQputCopyEnd(c, NULL) == 1;
    for (char row[16]; from <= to; from++)
        PQputCopyData(c, row, snprintf(row, sizeof row, "%d\n", from));
    PQflush(c);
    return false;
}

/* A statement that waits would go on without its client and perhaps commit. */
static void cancel(struct iso_server *s, int session)
{
    char message[256];
    PGcancel *c = PQgetCancel(s->sessions[session]);
    PQcancel(c, message, sizeof message);
    PQfreeCancel(c);
    free(iso_answer(s, session, ISO_PATIENCE_MS));
}

void iso_server_close(struct iso_server *s)
{
    for (int i = 0; i < ISO_SESSIONS_MAX; i++)
        if (s->busy[i])
            cancel(s, i);
    for (int i = 0; i < ISO_SESSIONS_MAX; i++) {
        if (s->sessions[i])
            PQfinish(s->sessions[i]);
        s->sessions[i] = NULL;
    }
}

/* ---- transcripts ---- */

struct runner {
    struct iso_server server;
    bool record, runs_conflicts, runs_schedules;
    const char *nodes; /* whom orders to the nodes are given */
    int tablet_count;
    bool is_spread;                      /* --tablets applies to the current file. */
    bool is_unordered[ISO_SESSIONS_MAX]; /* The session's rows may come in any order. */
    long scattered_rows;
    int passed, failed;
    const char *file;
    FILE *out;
};

static bool is_step(const char *line, const char *marks)
{
    return line[0] >= 'a' && line[0] < 'a' + ISO_SESSIONS_MAX && line[1] && strchr(marks, line[1]);
}

/* One of the answers in `want`, which "or" divides. */
static bool is_right(const char *want, const char *got)
{
    size_t len = strlen(got);
    for (const char *next; want; want = next) {
        next = strstr(want, "\nor\n");
        size_t n = next ? (size_t)(next + 1 - want) : strlen(want);
        if (n == len && memcmp(want, got, len) == 0)
            return true;
        next = next ? next + strlen("\nor\n") : NULL;
    }
    return false;
}

static void compare(struct runner *r, const char *step, const char *want, const char *got)
{
    if (is_right(want, got) || (r->is_unordered[step[0] - 'a'] && iso_has_same_lines(want, got))) {
        r->passed++;
        return;
    }
    r->failed++;
    printf("%s: %s\n  expected:\n%s  got:\n%s\n", r->file, step, want, got);
}

/* Answers that came meanwhile to statements that waited. */
static void record_late(struct runner *r, int but)
{
    for (int i = 0; i < ISO_SESSIONS_MAX; i++) {
        char *late = r->server.busy[i] && i != but ? iso_answer(&r->server, i, ISO_WAITS_MS) : NULL;
        if (late)
            fprintf(r->out, "%c<\n%s", 'a' + i, late);
        free(late);
    }
}

/* Returns whether the server reports that the session's statement waits for something other than a
 * processor, a disk or another node. */
static bool is_blocked(const struct iso_server *s, int session)
{
    char sql[200];
    snprintf(sql, sizeof sql,
             "SELECT FROM pg_stat_activity WHERE pid = %d AND (wait_event_type IN "
             "('Lock', 'Timeout') OR pg_blocking_pids(pid) <> '{}')",
             PQbackendPID(s->sessions[session]));
    PGconn *c = PQconnectdb(s->urls[session % s->n_urls]);
    PGresult *res = PQexec(c, sql);
    bool blocked = PQntuples(res) > 0;
    PQclear(res);
    PQfinish(c);
    return blocked;
}

/* Returns the answer of a statement that should wait, or NULL. On a busy machine, silence does not
 * show that it has reached its wait. Nodes that a transcript may have paused are not asked. */
static char *await_block(struct runner *r, int session)
{
    enum { ROUNDS_MAX = 10 };
    for (int round = 1;; round++) {
        char *got = iso_answer(&r->server, session, ISO_WAITS_MS);
        if (got || r->nodes || round == ROUNDS_MAX || is_blocked(&r->server, session))
            return got;
    }
}

static void run_step(struct runner *r, const char *line, const char *want)
{
    int session = line[0] - 'a';
    bool sends = line[1] != '<', waits = sends && strcmp(want, "waits\n") == 0;
    const char *text = line + 2 + strspn(line + 2, " ");
    if (r->record && !sends)
        return; /* written where it comes */
    if (sends && r->server.busy[session]) {
        compare(r, line, want, "(the session still waits)\n");
        return;
    }
    if (line[1] == '+' && !send_rows(&r->server, session, text)) {
        if (r->record)
            fprintf(r->out, "%s\n", line);
        return;
    }
    if (line[1] == '>') {
        char *sql = iso_add_tablets(text, r->is_spread ? r->tablet_count : 0);
        r->is_unordered[session] = r->is_spread && !strstr(sql, "ORDER BY") &&
                                   !strstr(sql, "FETCH") && !strchr(sql, ';');
        iso_send(&r->server, session, sql);
        free(sql);
    } else if (!r->server.busy[session]) {
        compare(r, line, want, "(answered before)\n");
        return;
    }
    char *got = r->record || waits ? await_block(r, session)
                                   : iso_answer(&r->server, session, ISO_PATIENCE_MS);
    if (r->record) {
        fprintf(r->out, "%s\n%s", line, got ? got : "waits\n");
        record_late(r, got ? -1 : session);
    } else {
        compare(r, line, want, got ? got : "waits\n");
    }
    if (r->is_spread && got && !strstr(got, "ERROR "))
        r->scattered_rows += iso_scatter_updates(&r->server, text);
    free(got);
}

static void order_nodes(struct runner *r, const char *order)
{
    char command[500];
    int len = snprintf(command, sizeof command, "%s %s", r->nodes ? r->nodes : "", order);
    if (!r->nodes || len >= (int)sizeof command || system(command) != 0) {
        fprintf(stderr, "iso: %s: \"%s\" failed: %s\n", r->file, order,
                r->nodes ? command : "there is no --nodes");
        exit(2);
    }
}

static char *read_file(const char *path)
{
    FILE *f = fopen(path, "r");
    char *data = NULL;
    size_t cap = 0;
    if (!f || getdelim(&data, &cap, 0, f) < 0) {
        fprintf(stderr, "iso: %s cannot be read\n", path);
        exit(2);
    }
    fclose(f);
    return data;
}

/* The answer written below a step: up to the next step, comment or blank line. */
static char *take_answer(char **rest)
{
    char *from = *rest, *p = from;
    while (p && *p && !strchr("\n#!", *p) && !is_step(p, "><+")) {
        char *end = strchr(p, '\n');
        p = end ? end + 1 : p + strlen(p);
    }
    *rest = p;
    return strndup(from, (size_t)(p - from));
}

static void run_file(struct runner *r, const char *path)
{
    char *data = read_file(path), *rest = data;
    r->file = path;
    r->is_spread = r->tablet_count && !strstr(data, "\n# Fresh tables: ");
    r->out = r->record ? fopen(path, "w") : NULL;
    while (*rest) {
        char *line = rest, *end = strchr(rest, '\n');
        rest = end ? end + 1 : rest + strlen(rest);
        if (end)
            *end = 0;
        if (is_step(line, "><+")) {
            char *want = take_answer(&rest);
            run_step(r, line, want);
            free(want);
        } else if (line[0] == '!' && !r->record) {
            order_nodes(r, line + 1 + strspn(line + 1, " "));
        } else if (r->out) {
            fprintf(r->out, "%s\n", line);
        }
    }
    if (r->out)
        fclose(r->out);
    iso_server_close(&r->server);
    free(data);
}

/* ---- command line ---- */

static int run_random(struct runner *r, char *against, const char *range, bool verbose)
{
    struct iso_server other;
    unsigned from = 1, to = 1;
    iso_server_init(&other, against);
    if (sscanf(range, "%u..%u", &from, &to) == 1)
        to = from;
    if (r->runs_conflicts) {
        int waited = 0;
        void (*set_up)(struct iso_server *, int) =
            r->runs_schedules ? iso_schedule_set_up : iso_conflict_set_up;
        set_up(&r->server, r->tablet_count);
        set_up(&other, 0);
        for (unsigned seed = from; seed <= to; seed++)
            r->failed += r->runs_schedules
                             ? iso_schedule_run(&r->server, &other, seed, &r->passed, &waited)
                             : iso_conflict_run(&r->server, &other, seed, &r->passed, &waited);
        printf("waited: %d\n", waited);
        iso_server_close(&r->server);
    }
    for (unsigned seed = from; !r->runs_conflicts && seed <= to; seed++) {
        bool same = iso_random(&r->server, &other, seed, verbose);
        r->passed += same;
        r->failed += !same;
    }
    iso_server_close(&other);
    return 0;
}

int main(int argc, char **argv)
{
    struct runner r = {0};
    char *url = NULL, *against = NULL;
    const char *random = NULL;
    bool verbose = false;
    int i = 1;
    for (; i < argc && argv[i][0] == '-'; i++) {
        bool is_schedules = strcmp(argv[i], "--schedules") == 0;
        r.runs_schedules |= is_schedules;
        bool is_conflicts = is_schedules || strcmp(argv[i], "--conflicts") == 0;
        r.runs_conflicts |= is_conflicts;
        if (strcmp(argv[i], "--record") == 0)
            r.record = true;
        else if (strcmp(argv[i], "--verbose") == 0)
            verbose = true;
        else if (strcmp(argv[i], "--url") == 0 && i + 1 < argc)
            url = argv[++i];
        else if (strcmp(argv[i], "--against") == 0 && i + 1 < argc)
            against = argv[++i];
        else if (strcmp(argv[i], "--nodes") == 0 && i + 1 < argc)
            r.nodes = argv[++i];
        else if (strcmp(argv[i], "--tablets") == 0 && i + 1 < argc)
            r.tablet_count = atoi(argv[++i]);
        else if ((is_conflicts || strcmp(argv[i], "--random") == 0) && i + 1 < argc)
            random = argv[++i];
    }
    if (!url || (random ? !against : i >= argc)) {
        fprintf(stderr, "usage: iso [--record | --tablets N] [--nodes COMMAND] "
                        "--url URL[,URL...] FILE...\n"
                        "       iso --conflicts A..B [--tablets N] --url URL --against URL\n"
                        "       iso --schedules A..B [--tablets N] --url URL --against URL\n"
                        "       iso --random A..B --url URL[,URL...] --against URL [--verbose]\n");
        return 2;
    }
    iso_server_init(&r.server, url);
    if (random)
        run_random(&r, against, random, verbose);
    for (; i < argc; i++)
        run_file(&r, argv[i]);
    if (r.tablet_count && !random)
        printf("scattered updates: %ld\n", r.scattered_rows);
    printf("%d passed, %d failed\n", r.passed, r.failed);
    return r.failed != 0;
}
