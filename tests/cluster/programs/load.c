/* load.c: clients that write all the time, and the book of what they were told.
 *
 *     load write --url U,U,... --book FILE [--writers N]      until SIGTERM
 *     load next  --book FILE --since NS [--wait S]            first write sent after NS: how late?
 *     load check --url U,U,... --book FILE [--allow CODE,..]  is the book true on every node?
 *
 * Writer i has its home at URL i mod n and moves on when a connection fails. Writers with an even
 * number insert one row into `acked` (one group, one log entry); the others insert the row into
 * `acked` and `spread` and count it in a row of `tally` that they share, all in one transaction,
 * which makes several groups commit together when `spread` has several tablets. Every attempt has
 * an id of its own and is never repeated.
 *
 * A line of the book: outcome, id, sent and answered (ns of the wall clock), node, how many tables
 * the row goes to, SQLSTATE.
 *   A  acknowledged: the row must be there for ever
 *   R  refused by the server: the row must never be there
 *   U  no answer, or one that says nobody knows: either, but in both tables alike
 * check asks each node itself, and fails for an SQLSTATE that --allow does not name (a prefix will
 * do; "lost" is a connection that broke).
 *
 * Exit status: 0 fine, 1 not, 2 wrong usage.
 */
#include <errno.h>
#include <fcntl.h>
#include <libpq-fe.h>
#include <pthread.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

enum { TALLIES = 2, URLS_MAX = 16, WRITERS_MAX = 64, COMPLAINTS_MAX = 10, STUCK_S = 60 };

struct options {
    char *urls[URLS_MAX];
    int n_urls, writers, wait_s;
    const char *book, *allow;
    int64_t since_ns;
};

struct entry {
    char outcome;
    int64_t id, sent_ns, done_ns;
    int node, tables;
    char state[8];
};

static int64_t now_ns(void)
{
    struct timespec t;
    clock_gettime(CLOCK_REALTIME, &t);
    return (int64_t)t.tv_sec * 1000000000 + t.tv_nsec;
}

static void sleep_ms(long ms)
{
    struct timespec t = {ms / 1000, ms % 1000 * 1000000};
    nanosleep(&t, NULL);
}

/* ---- the book ---- */

static bool read_entry(FILE *f, struct entry *e)
{
    char line[160];
    long long id, sent, done;
    if (!fgets(line, sizeof line, f) || !strchr(line, '\n') ||
        sscanf(line, "%c %lld %lld %lld %d %d %7s", &e->outcome, &id, &sent, &done, &e->node,
               &e->tables, e->state) != 7)
        return false;
    e->id = id;
    e->sent_ns = sent;
    e->done_ns = done;
    return true;
}

/* The largest id so far, so that a book can be continued. */
static int64_t last_id(const char *book)
{
    FILE *f = fopen(book, "r");
    struct entry e;
    int64_t last = 0;
    while (f && read_entry(f, &e))
        last = e.id > last ? e.id : last;
    if (f)
        fclose(f);
    return last;
}

/* ---- write ---- */

struct load {
    const struct options *o;
    int fd;
    atomic_llong next_id;
    atomic_bool stop;
};

struct writer {
    pthread_t thread;
    struct load *load;
    int index, node;           /* node: from 0 */
    char farewell[8];          /* what its node said when it left */
    atomic_llong id, since_ns; /* what it waits for; since 0 = nothing */
};

static void note(struct writer *w, char outcome, int64_t id, int64_t sent_ns, const char *state)
{
    char line[160];
    int n = snprintf(line, sizeof line, "%c %lld %lld %lld %d %d %s\n", outcome, (long long)id,
                     (long long)sent_ns, (long long)now_ns(), w->node + 1, w->index % 2 + 1, state);
    if (write(w->load->fd, line, (size_t)n) != n) { /* one write a line: appended as a whole */
        perror("load: the book cannot be written");
        _exit(1);
    }
}

/* Errors after which nobody knows whether the transaction is there. */
static bool is_unknown(const char *state)
{
    return strcmp(state, "lost") == 0 || strncmp(state, "08", 2) == 0 ||
           strncmp(state, "57P", 3) == 0 || strcmp(state, "40003") == 0;
}

/* libpq hands an error that comes between two statements, as a node's farewell may, to the receiver
 * of notices. */
static void keep_farewell(void *arg, const PGresult *notice)
{
    const char *code = PQresultErrorField(notice, PG_DIAG_SQLSTATE);
    const char *severity = PQresultErrorField(notice, PG_DIAG_SEVERITY_NONLOCALIZED);
    if (code && severity && strcmp(severity, "FATAL") == 0)
        snprintf(((struct writer *)arg)->farewell, sizeof((struct writer *)arg)->farewell, "%s",
                 code);
}

/* Runs it to the end; `state` is the first SQLSTATE the server gave, "lost" when the connection
 * broke without a word. (PQexec would return the last result, which after FATAL is the broken
 * connection.) */
static bool run_sql(struct writer *w, PGconn *conn, const char *sql, char state[8])
{
    state[0] = 0;
    bool ok = PQsendQuery(conn, sql) == 1;
    for (PGresult *res; (res = PQgetResult(conn)); PQclear(res)) {
        const char *code = PQresultErrorField(res, PG_DIAG_SQLSTATE);
        ok = ok && PQresultStatus(res) == PGRES_COMMAND_OK;
        if (code && !state[0])
            snprintf(state, 8, "%s", code);
    }
    if (ok)
        strcpy(state, "00000");
    else if (!state[0])
        strcpy(state, w->farewell[0] ? w->farewell : "lost");
    return ok;
}

/* False when the connection is of no use any more. */
static bool write_once(struct writer *w, PGconn *conn)
{
    char sql[300];
    int64_t id = atomic_fetch_add(&w->load->next_id, 1), sent = now_ns();
    int n =
        snprintf(sql, sizeof sql, "INSERT INTO acked VALUES (%lld, %d)", (long long)id, w->index);
    if (w->index % 2)
        snprintf(sql + n, sizeof sql - (size_t)n,
                 "; INSERT INTO spread VALUES (%lld, %d); UPDATE tally SET n = n + 1 WHERE id = %d",
                 (long long)id, w->index, w->index / 2 % TALLIES);
    atomic_store(&w->id, id);
    atomic_store(&w->since_ns, sent);
    char state[8];
    bool ok = run_sql(w, conn, sql, state);
    atomic_store(&w->since_ns, 0);
    note(w, ok ? 'A' : is_unknown(state) ? 'U' : 'R', id, sent, state);
    return PQstatus(conn) == CONNECTION_OK;
}

static void *run_writer(void *arg)
{
    struct writer *w = arg;
    const struct options *o = w->load->o;
    while (!atomic_load(&w->load->stop)) {
        PGconn *conn = PQconnectdb(o->urls[w->node]);
        PQsetNoticeReceiver(conn, keep_farewell, w);
        w->farewell[0] = 0;
        if (PQstatus(conn) == CONNECTION_OK) {
            while (!atomic_load(&w->load->stop) && write_once(w, conn))
                ;
        } else {
            sleep_ms(5);
        }
        PQfinish(conn);
        if (!atomic_load(&w->load->stop))
            w->node = (w->node + 1) % o->n_urls;
    }
    return NULL;
}

/* A statement that is never answered is a fault of the server's, not of this program's patience. */
static int join_writers(struct writer *writers, int n)
{
    int stuck = 0;
    struct timespec end;
    clock_gettime(CLOCK_REALTIME, &end);
    end.tv_sec += STUCK_S;
    for (int i = 0; i < n; i++) {
        struct writer *w = &writers[i];
        if (pthread_timedjoin_np(w->thread, NULL, &end) == 0)
            continue;
        stuck++;
        printf("writer %d has waited %lld ms for node %d to answer about row %lld\n", i,
               (long long)((now_ns() - atomic_load(&w->since_ns)) / 1000000), w->node + 1,
               (long long)atomic_load(&w->id));
    }
    return stuck;
}

static int run_write(const struct options *o)
{
    static struct load load;
    static struct writer writers[WRITERS_MAX];
    sigset_t stop;
    sigemptyset(&stop);
    sigaddset(&stop, SIGTERM);
    pthread_sigmask(SIG_BLOCK, &stop, NULL);
    load.o = o;
    load.fd = open(o->book, O_WRONLY | O_CREAT | O_APPEND, 0600);
    atomic_store(&load.next_id, last_id(o->book) + 1);
    if (load.fd < 0) {
        perror(o->book);
        return 1;
    }
    for (int i = 0; i < o->writers; i++) {
        writers[i] = (struct writer){.load = &load, .index = i, .node = i % o->n_urls};
        if (pthread_create(&writers[i].thread, NULL, run_writer, &writers[i]))
            abort();
    }
    int signal;
    sigwait(&stop, &signal);
    atomic_store(&load.stop, true);
    int stuck = join_writers(writers, o->writers);
    fflush(stdout);
    _exit(stuck ? 1 : 0); /* a stuck thread still uses what exit would free */
}

/* ---- next ---- */

static int run_next(const struct options *o)
{
    int64_t give_up = now_ns() + (int64_t)o->wait_s * 1000000000;
    FILE *f = fopen(o->book, "r");
    if (!f) {
        perror(o->book);
        return 1;
    }
    while (now_ns() < give_up) {
        struct entry e;
        long at = ftell(f);
        if (!read_entry(f, &e)) { /* not written yet, or half of it */
            clearerr(f);
            fseek(f, at, SEEK_SET);
            sleep_ms(2);
        } else if (e.outcome == 'A' && e.sent_ns > o->since_ns) {
            printf("%lld\n", (long long)((e.done_ns - o->since_ns) / 1000000));
            fclose(f);
            return 0;
        }
    }
    fclose(f);
    fprintf(stderr, "load: no write was acknowledged for %d s\n", o->wait_s);
    return 1;
}

/* ---- check ---- */

struct book {
    struct entry *entries; /* by id: entries[id]; outcome 0 = no such id */
    int64_t n;             /* ids are below */
    int64_t acked, faults;
};

static int read_book(const struct options *o, struct book *b)
{
    b->n = last_id(o->book) + 1;
    b->entries = calloc((size_t)b->n, sizeof *b->entries);
    FILE *f = fopen(o->book, "r");
    struct entry e;
    if (!f || !b->entries) {
        perror(o->book);
        return 1;
    }
    while (read_entry(f, &e)) {
        b->entries[e.id] = e;
        b->acked += e.outcome == 'A';
    }
    fclose(f);
    return 0;
}

static void complain(struct book *b, const struct entry *e, int node, const char *what)
{
    if (b->faults++ < COMPLAINTS_MAX)
        printf("node %d: row %lld %s (told %c %s by node %d, sent %lld, answered %lld)\n", node,
               (long long)e->id, what, e->outcome, e->state, e->node, (long long)e->sent_ns,
               (long long)e->done_ns);
}

/* Marks seen[id] with `bit` and finds rows nobody wrote, or that are there twice. */
static int read_table(PGconn *conn, const char *table, struct book *b, unsigned char *seen, int bit)
{
    char sql[100];
    snprintf(sql, sizeof sql, "SELECT id FROM %s", table);
    PGresult *res = PQexec(conn, sql);
    bool ok = PQresultStatus(res) == PGRES_TUPLES_OK;
    if (!ok)
        printf("%s cannot be read: %s", table, PQerrorMessage(conn));
    for (int i = 0; ok && i < PQntuples(res); i++) {
        int64_t id = atoll(PQgetvalue(res, i, 0));
        if (id < 1 || id >= b->n || (seen[id] & bit)) {
            printf("%s: row %lld is there %s\n", table, (long long)id,
                   id < 1 || id >= b->n ? "and nobody wrote it" : "twice");
            b->faults++;
        } else {
            seen[id] |= (unsigned char)bit;
        }
    }
    PQclear(res);
    return ok ? 0 : 1;
}

/* Rows of `spread` and the count kept beside them: an update that was lost, or done twice? */
static int check_tally(PGconn *conn, struct book *b, int node)
{
    char sql[300];
    snprintf(
        sql, sizeof sql,
        "SELECT id, n, rows FROM tally JOIN (SELECT writer / 2 %% %d AS part, count(*) AS rows "
        "FROM spread GROUP BY 1) s ON part = id WHERE n <> rows",
        TALLIES);
    PGresult *res = PQexec(conn, sql);
    bool ok = PQresultStatus(res) == PGRES_TUPLES_OK;
    if (!ok)
        printf("tally cannot be read: %s", PQerrorMessage(conn));
    for (int i = 0; ok && i < PQntuples(res); i++, b->faults++)
        printf("node %d: tally %s is %s, but there are %s rows\n", node, PQgetvalue(res, i, 0),
               PQgetvalue(res, i, 1), PQgetvalue(res, i, 2));
    PQclear(res);
    return ok ? 0 : 1;
}

static int check_node(const struct options *o, struct book *b, int node)
{
    enum { ACKED = 1, SPREAD = 2 };
    unsigned char *seen = calloc((size_t)b->n, 1);
    PGconn *conn = PQconnectdb(o->urls[node]);
    int rc = PQstatus(conn) != CONNECTION_OK;
    if (rc)
        printf("node %d: %s", node + 1, PQerrorMessage(conn));
    rc = rc || read_table(conn, "acked", b, seen, ACKED) ||
         read_table(conn, "spread", b, seen, SPREAD) || check_tally(conn, b, node + 1);
    for (int64_t id = 1; !rc && id < b->n; id++) {
        const struct entry *e = &b->entries[id];
        if (e->outcome == 'A' && !(seen[id] & ACKED))
            complain(b, e, node + 1, "was acknowledged and is LOST");
        if (e->outcome == 'R' && seen[id])
            complain(b, e, node + 1, "was refused and is there");
        if (seen[id] && seen[id] != (e->tables == 2 ? ACKED | SPREAD : ACKED))
            complain(b, e, node + 1, "is there by half");
    }
    PQfinish(conn);
    free(seen);
    return rc;
}

/* Is the code, or a prefix of it, in the comma-separated list? */
static bool is_allowed(const char *list, const char *state)
{
    for (const char *p = list; *p; p += strcspn(p, ","), p += *p == ',')
        if (strncmp(p, state, strcspn(p, ",")) == 0)
            return true;
    return false;
}

static int run_check(const struct options *o)
{
    struct book b = {0};
    int rc = read_book(o, &b);
    for (int64_t id = 1; !rc && o->allow && id < b.n; id++)
        if (b.entries[id].outcome && b.entries[id].outcome != 'A' &&
            !is_allowed(o->allow, b.entries[id].state))
            complain(&b, &b.entries[id], b.entries[id].node, "failed for no good reason");
    for (int node = 0; !rc && node < o->n_urls; node++)
        rc = check_node(o, &b, node);
    if (!rc)
        printf("%lld acknowledged, %lld tried, %lld faults\n", (long long)b.acked,
               (long long)b.n - 1, (long long)b.faults);
    free(b.entries);
    return rc || b.faults ? 1 : 0;
}

/* ---- options ---- */

static bool parse_options(struct options *o, int argc, char **argv)
{
    *o = (struct options){.writers = 8, .wait_s = 60};
    for (int i = 2; i + 1 < argc; i += 2) {
        const char *name = argv[i];
        char *value = argv[i + 1], *at = NULL;
        if (strcmp(name, "--url") == 0) {
            for (char *u = strtok_r(value, ",", &at); u && o->n_urls < URLS_MAX;
                 u = strtok_r(NULL, ",", &at))
                o->urls[o->n_urls++] = u;
        } else if (strcmp(name, "--book") == 0) {
            o->book = value;
        } else if (strcmp(name, "--allow") == 0) {
            o->allow = value;
        } else if (strcmp(name, "--writers") == 0) {
            o->writers = atoi(value);
        } else if (strcmp(name, "--since") == 0) {
            o->since_ns = atoll(value);
        } else if (strcmp(name, "--wait") == 0) {
            o->wait_s = atoi(value);
        } else {
            return false;
        }
    }
    return argc > 2 && argc % 2 == 0 && o->book && o->writers > 0 && o->writers <= WRITERS_MAX;
}

int main(int argc, char **argv)
{
    struct options o;
    if (parse_options(&o, argc, argv)) {
        if (strcmp(argv[1], "next") == 0)
            return run_next(&o);
        if (strcmp(argv[1], "write") == 0 && o.n_urls)
            return run_write(&o);
        if (strcmp(argv[1], "check") == 0 && o.n_urls)
            return run_check(&o);
    }
    fprintf(stderr, "usage: load write|next|check --book FILE ... (see the head of load.c)\n");
    return 2;
}
