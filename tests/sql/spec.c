/* spec.c runs specifications in the format of PostgreSQL's isolation tests and compares the output.
 *
 *     spec [--out DIR] --url URL[,URL...] FILE.spec...
 *
 * In a PostgreSQL source tree, src/test/isolation/specs/NAME.spec passes if its output matches one
 * of ../expected/NAME.out, NAME_1.out and so on, ignoring whitespace. Each file runs in its own
 * database. --out saves the output. The program prints the number of matching permutations for each
 * file, and ends with "N passed, N failed".
 *
 * A file defines sessions and their steps, and then lists permutations of the steps. If it lists
 * none, all permutations run. PostgreSQL's README for these tests describes the format. Session i
 * connects to URL i, modulo the number of URLs. A step counts as blocked when pg_stat_activity
 * shows a lock wait. Markers in parentheses delay the report of a step's completion.
 */
#include <ctype.h>
#include <libpq-fe.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

enum { MANY = 100, MARKS_MAX = 4, POLL_MS = 20, WAITS_SEEN = 3, PATIENCE_MS = 20000 };

struct step {
    char *name, *sql;
    int session;
};

struct mark {
    char *step; /* The name of the step to wait for, or NULL for the marker "*". */
    int notices, target;
};

/* One occurrence of a step in a permutation, with its markers. */
struct use {
    const struct step *step;
    struct mark marks[MARKS_MAX];
    int n_marks;
};

struct session {
    char *name, *setup, *teardown;
    int first_step, n_steps;
    PGconn *conn;
    const struct use *active;
    int notices;
};

struct spec {
    char *setups[MANY], *teardown;
    int n_setups, n_sessions, n_steps;
    struct session sessions[MANY];
    struct step steps[MANY];
    PGconn *control;
    FILE *out;
    bool given_up;
};

static const char *urls[MANY];
static int n_urls;

static void stop(const char *what, const char *why)
{
    fprintf(stderr, "spec: %s: %s\n", what, why);
    exit(2);
}

/* ---- reading -------------------------------------------------------------------------------- */

/* Consumes and returns the next token, or NULL at the end of the input. A token is a name, a
 * number, one of "(),*", or the text of a block without its braces. */
static char *take(char **rest)
{
    char *p = *rest;
    for (; isspace((unsigned char)*p) || *p == '#'; p++)
        if (*p == '#')
            p += strcspn(p, "\n") - 1;
    if (!*p)
        return NULL;
    char *from = p;
    size_t len;
    if (*p == '{' || *p == '"') {
        from = p + 1;
        from += *p == '{' ? strspn(from, " \t") : 0;
        p = strchr(from, *p == '{' ? '}' : '"');
        if (!p)
            stop("a block has no end", from);
        *rest = p + 1;
        while (*p == '}' && p > from && (p[-1] == ' ' || p[-1] == '\t'))
            p--;
        len = (size_t)(p - from);
    } else {
        len = strcspn(p, " \t\r\n(),*{#");
        len += !len;
        *rest = p + len;
    }
    return strndup(from, len);
}

static bool take_word(char **rest, const char *word)
{
    char *after = *rest, *next = take(&after);
    bool is = next && strcmp(next, word) == 0;
    if (is)
        *rest = after;
    free(next);
    return is;
}

static void read_session(struct spec *spec, char **rest)
{
    struct session *s = &spec->sessions[spec->n_sessions];
    *s = (struct session){.name = take(rest), .first_step = spec->n_steps};
    if (take_word(rest, "setup"))
        s->setup = take(rest);
    while (take_word(rest, "step")) {
        char *name = take(rest);
        spec->steps[spec->n_steps++] = (struct step){name, take(rest), spec->n_sessions};
        s->n_steps++;
    }
    if (take_word(rest, "teardown"))
        s->teardown = take(rest);
    spec->n_sessions++;
}

/* Parses everything that precedes the permutations. */
static void read_head(struct spec *spec, char **rest)
{
    while (take_word(rest, "setup"))
        spec->setups[spec->n_setups++] = take(rest);
    if (take_word(rest, "teardown"))
        spec->teardown = take(rest);
    while (spec->n_sessions < MANY && take_word(rest, "session"))
        read_session(spec, rest);
}

static const struct step *find_step(const struct spec *spec, const char *name)
{
    for (int i = 0; name && i < spec->n_steps; i++)
        if (strcmp(spec->steps[i].name, name) == 0)
            return &spec->steps[i];
    stop("no such step", name ? name : "");
    return NULL;
}

static void read_marks(struct use *use, char **rest)
{
    while (use->n_marks < MARKS_MAX && !take_word(rest, ")")) {
        struct mark *m = &use->marks[use->n_marks++];
        char *name = take(rest);
        *m = (struct mark){.step = name && strcmp(name, "*") != 0 ? name : NULL};
        if (take_word(rest, "notices"))
            m->notices = (int)strtol(take(rest), NULL, 10);
        (void)!take_word(rest, ",");
    }
}

static int read_permutation(const struct spec *spec, char **rest, struct use *uses)
{
    int n = 0;
    for (char *p = *rest, *name; (name = take(&p)) && strcmp(name, "permutation") != 0; *rest = p) {
        uses[n] = (struct use){.step = find_step(spec, name)};
        if (take_word(&p, "("))
            read_marks(&uses[n], &p);
        if (++n == MANY)
            stop("too many steps", name);
    }
    return n;
}

/* ---- playing -------------------------------------------------------------------------------- */

static long now_ms(void)
{
    struct timespec t;
    clock_gettime(CLOCK_MONOTONIC, &t);
    return t.tv_sec * 1000 + t.tv_nsec / 1000000;
}

static void print_result(const PGresult *res, FILE *out)
{
    const char *message = PQresultErrorField(res, PG_DIAG_MESSAGE_PRIMARY);
    if (PQresultStatus(res) == PGRES_TUPLES_OK)
        PQprint(out, res, &(PQprintOpt){.header = 1, .align = 1, .fieldSep = (char[]){"|"}});
    else if (message)
        fprintf(out, "%s:  %s\n", PQresultErrorField(res, PG_DIAG_SEVERITY), message);
    else if (PQresultStatus(res) == PGRES_FATAL_ERROR)
        fputs(PQresultErrorMessage(res), out);
}

/* Runs a setup or teardown block and prints its result. Returns false if it fails. */
static bool run(struct spec *spec, PGconn *conn, const char *sql, const char *what)
{
    PGresult *res = PQexec(conn, sql);
    bool ok = PQresultStatus(res) == PGRES_TUPLES_OK || PQresultStatus(res) == PGRES_COMMAND_OK;
    if (ok)
        print_result(res, spec->out);
    else
        fprintf(spec->out, "%s failed: %s", what, PQerrorMessage(conn));
    PQclear(res);
    return ok;
}

static bool is_waiting(struct spec *spec, const struct session *s)
{
    char sql[200];
    snprintf(sql, sizeof sql, "SELECT wait_event_type = 'Lock' FROM pg_stat_activity WHERE pid=%d",
             PQbackendPID(s->conn));
    PGresult *res = PQexec(spec->control, sql);
    bool waits = PQntuples(res) == 1 && PQgetvalue(res, 0, 0)[0] == 't';
    PQclear(res);
    return waits;
}

static void cancel(PGconn *conn)
{
    char why[256];
    PGcancel *c = PQgetCancel(conn);
    PQcancel(c, why, sizeof why);
    PQfreeCancel(c);
}

/* Waits for the step's result and returns true. If `may_wait` is set, returns false as soon as the
 * step is seen to be blocked on a lock. */
static bool is_answered(struct spec *spec, const struct use *use, bool may_wait)
{
    struct session *s = &spec->sessions[use->step->session];
    int waits = 0;
    bool canceled = false;
    for (long until = now_ms() + PATIENCE_MS; PQisBusy(s->conn);) {
        struct pollfd p = {.fd = PQsocket(s->conn), .events = POLLIN};
        if (poll(&p, 1, POLL_MS) > 0) {
            if (!PQconsumeInput(s->conn))
                return true;
            continue;
        }
        waits = may_wait && is_waiting(spec, s) ? waits + 1 : 0;
        if (waits == WAITS_SEEN && PQconsumeInput(s->conn) && PQisBusy(s->conn))
            return false;
        if (now_ms() > until && !canceled) {
            fprintf(spec->out, "step %s: no answer\n", use->step->name);
            spec->given_up = canceled = true;
            cancel(s->conn);
        }
    }
    return true;
}

static bool is_held_back(const struct spec *spec, const struct use *use)
{
    for (int i = 0; i < use->n_marks; i++) {
        const struct mark *m = &use->marks[i];
        if (!m->step)
            continue;
        const struct step *other = find_step(spec, m->step);
        const struct session *s = &spec->sessions[other->session];
        if (m->notices ? s->notices < m->target : s->active && s->active->step == other)
            return true;
    }
    return false;
}

static void print_notifications(struct spec *spec, const struct session *s)
{
    PQconsumeInput(s->conn);
    for (PGnotify *n; (n = PQnotifies(s->conn)); PQfreemem(n)) {
        const char *sender = "another";
        for (int i = 0; i < spec->n_sessions; i++)
            if (PQbackendPID(spec->sessions[i].conn) == n->be_pid)
                sender = spec->sessions[i].name;
        fprintf(spec->out, "%s: NOTIFY \"%s\" with payload \"%s\" from %s\n", s->name, n->relname,
                n->extra, sender);
    }
}

/* Tries to complete a step. Returns true if the step has finished and its result was printed. */
static bool finish(struct spec *spec, const struct use *use, bool is_new, bool may_wait)
{
    struct session *s = &spec->sessions[use->step->session];
    bool waits = false;
    for (int i = 0; i < use->n_marks; i++)
        waits |= is_new && !use->marks[i].step;
    if (waits || !is_answered(spec, use, may_wait) || is_held_back(spec, use)) {
        if (is_new)
            fprintf(spec->out, "step %s: %s <waiting ...>\n", use->step->name, use->step->sql);
        return false;
    }
    fprintf(spec->out, is_new ? "step %s: %s\n" : "step %s: <... completed>\n", use->step->name,
            use->step->sql);
    for (PGresult *res; (res = PQgetResult(s->conn)); PQclear(res))
        print_result(res, spec->out);
    print_notifications(spec, s);
    s->active = NULL;
    return true;
}

/* Tries to complete the blocked steps in order, and repeats until no more of them finish. */
static void finish_others(struct spec *spec, const struct use **waiting, int *n, bool may_wait)
{
    for (bool again = true; again;) {
        again = false;
        for (int i = 0; i < *n;) {
            if (!finish(spec, waiting[i], false, may_wait)) {
                i++;
                continue;
            }
            --*n;
            memmove(waiting + i, waiting + i + 1, (size_t)(*n - i) * sizeof(void *));
            for (int k = 0; k < *n; k++)
                again |= waiting[k]->n_marks > 0;
        }
    }
}

static void start_step(struct spec *spec, struct use *use)
{
    struct session *s = &spec->sessions[use->step->session];
    if (!PQsendQuery(s->conn, use->step->sql))
        stop(use->step->name, PQerrorMessage(s->conn));
    s->active = use;
    for (int i = 0; i < use->n_marks; i++) {
        struct mark *m = &use->marks[i];
        if (m->notices)
            m->target = m->notices + spec->sessions[find_step(spec, m->step)->session].notices;
    }
}

static void play_steps(struct spec *spec, struct use *uses, int n_uses)
{
    const struct use *waiting[MANY];
    int n = 0;
    for (int i = 0; i < n_uses && !spec->given_up; i++) {
        const struct session *s = &spec->sessions[uses[i].step->session];
        for (long until = now_ms() + PATIENCE_MS; s->active && now_ms() < until;)
            for (int w = 0; w < n && s->active; w++)
                if (waiting[w] == s->active && is_answered(spec, s->active, false))
                    finish_others(spec, waiting, &n, true);
        if (s->active)
            break;
        start_step(spec, &uses[i]);
        bool ended = finish(spec, &uses[i], true, true);
        finish_others(spec, waiting, &n, true);
        if (!ended)
            waiting[n++] = &uses[i];
    }
    finish_others(spec, waiting, &n, false);
    if (n) {
        fprintf(spec->out, "steps wait for each other\n");
        spec->given_up = true;
    }
}

static void play(struct spec *spec, struct use *uses, int n)
{
    if (spec->given_up)
        return;
    fprintf(spec->out, "\nstarting permutation:");
    for (int i = 0; i < n; i++)
        fprintf(spec->out, " %s", uses[i].step->name);
    fprintf(spec->out, "\n");
    bool ok = true;
    for (int i = 0; i < spec->n_setups && ok; i++)
        ok = run(spec, spec->control, spec->setups[i], "setup");
    for (int i = 0; i < spec->n_sessions && ok; i++)
        if (spec->sessions[i].setup)
            ok = run(spec, spec->sessions[i].conn, spec->sessions[i].setup, "setup");
    spec->given_up = !ok;
    if (ok)
        play_steps(spec, uses, n);
    for (int i = 0; i < spec->n_sessions && !spec->given_up; i++)
        if (spec->sessions[i].teardown)
            run(spec, spec->sessions[i].conn, spec->sessions[i].teardown, "teardown");
    if (spec->teardown && !spec->given_up)
        run(spec, spec->control, spec->teardown, "teardown");
}

/* Runs every interleaving that preserves the order of the steps within each session. */
static void play_all(struct spec *spec, int *taken, struct use *uses, int n)
{
    if (n == spec->n_steps)
        play(spec, uses, n);
    for (int i = 0; i < spec->n_sessions; i++) {
        const struct session *s = &spec->sessions[i];
        if (taken[i] == s->n_steps)
            continue;
        uses[n] = (struct use){.step = &spec->steps[s->first_step + taken[i]++]};
        play_all(spec, taken, uses, n + 1);
        taken[i]--;
    }
}

/* ---- comparing ------------------------------------------------------------------------------ */

static char *read_file(const char *path)
{
    FILE *f = fopen(path, "r");
    char *data = NULL;
    size_t cap = 0;
    if (f && getdelim(&data, &cap, 0, f) < 0)
        data = NULL;
    if (f)
        fclose(f);
    return data;
}

/* Consumes the output up to the next "starting permutation" and returns it without whitespace. */
static char *take_part(char **rest)
{
    static const char head[] = "\nstarting permutation:";
    char *from = *rest, *next = from ? strstr(from + 1, head) : NULL, *to = from;
    for (char *p = from; p && *p && p != next; p++)
        if (!isspace((unsigned char)*p))
            *to++ = *p;
    *rest = next;
    return from ? strndup(from, (size_t)(to - from)) : NULL;
}

/* Returns the number of permutations whose output matches the expected file `path`, or -1 if that
 * file does not exist. */
static int compare(const char *path, const char *got, int *total)
{
    char *want = read_file(path), *text = strdup(got), *w = want, *g = strstr(text, "\nstarting");
    int same = 0;
    if (!want)
        return -1;
    *total = 0;
    free(take_part(&w)); /* Skip the text before the first permutation. */
    for (char *a; (a = take_part(&w)); ++*total) {
        char *b = take_part(&g);
        same += b && strcmp(a, b) == 0;
        free(a);
        free(b);
    }
    free(want);
    free(text);
    return same;
}

/* ---- files ---------------------------------------------------------------------------------- */

static void take_notice(void *arg, const char *message)
{
    struct session *s = ((void **)arg)[0];
    struct spec *spec = ((void **)arg)[1];
    fprintf(spec->out, "%s: %s", s->name, message);
    s->notices++;
}

static void drop_notice(void *arg, const char *message)
{
    (void)arg;
    (void)message;
}

static PGconn *connect_to(const char *url, const char *database, const char *file,
                          const char *session)
{
    char name[200];
    snprintf(name, sizeof name, "isolation/%s/%s", file, session);
    const char *keys[] = {"dbname", "application_name", database ? "dbname" : NULL, NULL};
    const char *values[] = {url, name, database, NULL};
    PGconn *conn = PQconnectdbParams(keys, values, 1);
    if (PQstatus(conn) != CONNECTION_OK)
        stop(url, PQerrorMessage(conn));
    PQsetNoticeProcessor(conn, drop_notice, NULL);
    return conn;
}

static void play_file(struct spec *spec, char *text, const char *name)
{
    void *notice_args[MANY][2];
    struct use uses[MANY];
    int taken[MANY] = {0};
    read_head(spec, &text);
    spec->control = connect_to(urls[0], "iso_spec", name, "control connection");
    for (int i = 0; i < spec->n_sessions; i++) {
        struct session *s = &spec->sessions[i];
        s->conn = connect_to(urls[i % n_urls], "iso_spec", name, s->name);
        notice_args[i][0] = s;
        notice_args[i][1] = spec;
        PQsetNoticeProcessor(s->conn, take_notice, notice_args[i]);
    }
    fprintf(spec->out, "Parsed test spec with %d sessions\n", spec->n_sessions);
    if (!take_word(&text, "permutation"))
        play_all(spec, taken, uses, 0);
    else
        do
            play(spec, uses, read_permutation(spec, &text, uses));
        while (take_word(&text, "permutation"));
    for (int i = 0; i < spec->n_sessions; i++)
        PQfinish(spec->sessions[i].conn);
    PQfinish(spec->control);
}

static char *play_in_database(const char *path, const char *name)
{
    static struct spec spec;
    char *text = read_file(path), *out = NULL;
    size_t size;
    if (!text)
        stop(path, "cannot be read");
    spec = (struct spec){.out = open_memstream(&out, &size)};
    PGconn *conn = connect_to(urls[0], NULL, name, "database");
    PQclear(PQexec(conn, "DROP DATABASE IF EXISTS iso_spec WITH (FORCE)"));
    PGresult *res = PQexec(conn, "CREATE DATABASE iso_spec");
    if (PQresultStatus(res) != PGRES_COMMAND_OK)
        stop("CREATE DATABASE iso_spec", PQerrorMessage(conn));
    PQclear(res);
    play_file(&spec, text, name);
    PQclear(PQexec(conn, "DROP DATABASE iso_spec WITH (FORCE)"));
    PQfinish(conn);
    fclose(spec.out);
    free(text);
    return out;
}

static bool check_file(const char *path, const char *out_dir)
{
    const char *base = strrchr(path, '/');
    char name[200], expected[1200];
    int dir = base ? (int)(base - path) : 1, best = -1, total = 0;
    snprintf(name, sizeof name, "%s", base ? base + 1 : path);
    name[strcspn(name, ".")] = 0;
    char *got = play_in_database(path, name);
    for (int i = 0; i < 4; i++) {
        char variant[8] = "";
        if (i)
            snprintf(variant, sizeof variant, "_%d", i);
        snprintf(expected, sizeof expected, "%.*s/../expected/%s%s.out", dir, base ? path : ".",
                 name, variant);
        int same = compare(expected, got, &total);
        best = same > best ? same : best;
    }
    if (out_dir) {
        snprintf(expected, sizeof expected, "%s/%s.out", out_dir, name);
        FILE *f = fopen(expected, "w");
        if (!f || fputs(got, f) < 0 || fclose(f))
            stop(expected, "cannot be written");
    }
    free(got);
    printf("%s %s: %d of %d\n", best == total ? "ok  " : "FAIL", name, best, total);
    fflush(stdout);
    return best == total;
}

int main(int argc, char **argv)
{
    const char *out_dir = NULL;
    int i = 1, passed = 0, failed = 0;
    for (; i + 1 < argc && argv[i][0] == '-'; i += 2) {
        if (strcmp(argv[i], "--out") == 0)
            out_dir = argv[i + 1];
        else if (strcmp(argv[i], "--url") == 0)
            for (char *u = strtok(argv[i + 1], ","); u && n_urls < MANY; u = strtok(NULL, ","))
                urls[n_urls++] = u;
    }
    if (!n_urls || i >= argc) {
        fprintf(stderr, "usage: spec [--out DIR] --url URL[,URL...] FILE.spec...\n");
        return 2;
    }
    for (; i < argc; i++) {
        bool ok = check_file(argv[i], out_dir);
        passed += ok;
        failed += !ok;
    }
    printf("%d passed, %d failed\n", passed, failed);
    return failed != 0;
}
