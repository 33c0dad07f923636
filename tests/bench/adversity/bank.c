/* bank.c: clients that continuously transfer money between accounts and record the outcomes
 * (book.h).
 *
 *     bank CLIENTS ACCOUNTS URL...
 *
 * A transfer updates two accounts and adds a row to the ledger. Like a driver with a host list, a
 * client moves to the next node after a failure, and retries its preferred node every few seconds.
 * An additional client sums all balances twice a second. Another thread measures the machine's
 * speed (probe.h) using a temporary file.
 *
 * Standard input accepts the lines "state NAME", "step TEXT" and "majority TEXT". At end of input,
 * the program compares the ledger with the recorded outcomes and the accounts, and prints the
 * results. It exits with 1 for incorrect behavior, but not for slowness.
 */
#include <libpq-fe.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "base/mem.h"
#include "base/prng.h"
#include "tests/bench/adversity/book.h"

enum { ENTRIES_MAX = 1 << 26, HOME_US = 2000000, REST_US = 20000, AUDIT_US = 500000 };
enum { PROBES_MAX = 1 << 20, PROBE_US = 200000 };

static struct bank {
    char **urls;
    int n_urls;
    uint64_t n_accounts, began_us;
    atomic_bool stops;
    atomic_size_t n_entries;
    struct book book;
} bank;

struct client {
    pthread_t thread;
    int home, at;
    PGconn *conn; /* The current connection, or NULL. */
    uint64_t moved_us;
    struct prng prng;
};

static uint64_t clock_us(void)
{
    struct timespec now;
    clock_gettime(CLOCK_MONOTONIC, &now);
    return (uint64_t)now.tv_sec * 1000000 + (uint64_t)now.tv_nsec / 1000 - bank.began_us;
}

static size_t add_entry(void)
{
    size_t id = atomic_fetch_add(&bank.n_entries, 1);
    if (id >= ENTRIES_MAX)
        abort();
    return id;
}

/* ---- connections ---- */

/* Returns true if the command succeeded, and otherwise stores its SQLSTATE in `e`. Only the first
 * result counts, because libpq adds a connection error after a node's shutdown message. */
static bool is_fine(PGconn *conn, bool was_sent, struct entry *e)
{
    PGresult *result = was_sent ? PQgetResult(conn) : NULL;
    const char *sqlstate = PQresultErrorField(result, PG_DIAG_SQLSTATE);
    bool fine = PQresultStatus(result) == PGRES_COMMAND_OK;
    if (!fine)
        snprintf(e->sqlstate, sizeof e->sqlstate, "%s", sqlstate ? sqlstate : "lost");
    if (sqlstate && !strstr("40001 57P01 57P03", sqlstate))
        fprintf(stderr, "bank: %s %s", sqlstate, PQresultErrorMessage(result));
    for (; result; result = PQgetResult(conn))
        PQclear(result);
    return fine;
}

static void keep_quiet(void *arg, const char *notice)
{
}

static PGconn *connect_to(int at)
{
    static const char move[] = "UPDATE accounts SET balance = balance + $2 WHERE id = $1";
    static const char note[] =
        "INSERT INTO ledger (id, giver, taker, amount) VALUES ($1, $2, $3, $4)";
    struct entry ignored;
    PGconn *conn = PQconnectdb(bank.urls[at]);
    PQsetNoticeProcessor(conn, keep_quiet, NULL);
    if (PQstatus(conn) == CONNECTION_OK &&
        is_fine(conn, PQsendPrepare(conn, "move", move, 0, NULL), &ignored) &&
        is_fine(conn, PQsendPrepare(conn, "note", note, 0, NULL), &ignored))
        return conn;
    PQfinish(conn);
    return NULL;
}

static void leave_node(struct client *c)
{
    PQfinish(c->conn);
    c->conn = NULL;
    c->at = (c->at + 1) % bank.n_urls;
    c->moved_us = clock_us();
}

static bool find_node(struct client *c)
{
    if (c->conn && c->at != c->home && clock_us() > c->moved_us + HOME_US) {
        PGconn *home = connect_to(c->home);
        c->moved_us = clock_us();
        if (home) {
            PQfinish(c->conn);
            c->conn = home;
            c->at = c->home;
        }
    }
    if (!c->conn && !(c->conn = connect_to(c->at))) {
        leave_node(c);
        usleep(REST_US);
    }
    return c->conn != NULL;
}

/* ---- clients ---- */

static bool run_prepared(PGconn *conn, const char *name, const long long *numbers, int n,
                         struct entry *e)
{
    char texts[4][24];
    const char *values[4];
    for (int i = 0; i < n; i++) {
        snprintf(texts[i], sizeof texts[i], "%lld", numbers[i]);
        values[i] = texts[i];
    }
    return is_fine(conn, PQsendQueryPrepared(conn, name, n, values, NULL, NULL, 0), e);
}

/* Runs one transfer and returns its outcome. It updates the lower account id first to avoid
 * deadlocks. */
static enum outcome transfer(struct client *c, size_t id, struct entry *e)
{
    long long a = 1 + (long long)prng_below(&c->prng, bank.n_accounts);
    long long b = 1 + (long long)prng_below(&c->prng, bank.n_accounts);
    long long giver = a < b ? a : b, taker = a < b ? b : a;
    long long amount = (long long)prng_below(&c->prng, 201) - 100;
    if (!is_fine(c->conn, PQsendQuery(c->conn, "BEGIN"), e) ||
        !run_prepared(c->conn, "move", (long long[]){giver, -amount}, 2, e) ||
        !run_prepared(c->conn, "move", (long long[]){taker, amount}, 2, e) ||
        !run_prepared(c->conn, "note", (long long[]){(long long)id, giver, taker, amount}, 4, e))
        return OUTCOME_REFUSED;
    if (is_fine(c->conn, PQsendQuery(c->conn, "COMMIT"), e))
        return OUTCOME_COMMITTED;
    return strstr("lost 40003 08007", e->sqlstate) ? OUTCOME_UNKNOWN : OUTCOME_REFUSED;
}

static void *run_client(void *arg)
{
    struct client *c = arg;
    for (uint64_t began_us = clock_us(); !atomic_load(&bank.stops);) {
        if (!find_node(c))
            continue;
        size_t id = add_entry();
        struct entry *e = &bank.book.entries[id], ignored;
        e->began_us = began_us;
        e->outcome = transfer(c, id, e);
        e->ended_us = clock_us();
        if (e->outcome == OUTCOME_COMMITTED)
            began_us = e->ended_us;
        else if (strncmp(e->sqlstate, "40", 2) != 0 ||
                 !is_fine(c->conn, PQsendQuery(c->conn, "ROLLBACK"), &ignored))
            leave_node(c);
    }
    PQfinish(c->conn);
    return NULL;
}

/* Runs a query and returns its result. On failure, returns NULL and moves the client to the next
 * node. */
static PGresult *ask(struct client *c, const char *query)
{
    PGresult *result = find_node(c) ? PQexec(c->conn, query) : NULL;
    if (PQresultStatus(result) == PGRES_TUPLES_OK)
        return result;
    if (c->conn)
        leave_node(c);
    PQclear(result);
    return NULL;
}

static void *run_auditor(void *arg)
{
    struct client *c = arg;
    for (; !atomic_load(&bank.stops); usleep(AUDIT_US)) {
        PGresult *result = ask(c, "SELECT sum(balance), count(*) FROM accounts");
        if (!result)
            continue;
        bool is_kept = strcmp(PQgetvalue(result, 0, 0), "0") == 0 &&
                       strtoull(PQgetvalue(result, 0, 1), NULL, 10) == bank.n_accounts;
        bank.book.entries[add_entry()] = (struct entry){
            .ended_us = clock_us(), .outcome = is_kept ? OUTCOME_AUDITED : OUTCOME_WRONG_SUM};
        PQclear(result);
    }
    return NULL;
}

static void *run_prober(void *arg)
{
    struct book *book = arg;
    FILE *file = tmpfile();
    if (!file)
        abort();
    for (; !atomic_load(&bank.stops) && book->n_probes < PROBES_MAX; usleep(PROBE_US)) {
        struct probe *probe = &book->probes[book->n_probes++];
        probe_take(probe, fileno(file));
        probe->at_us = clock_us();
    }
    fclose(file);
    return NULL;
}

/* ---- final checks ---- */

static PGresult *ask_patiently(struct client *c, const char *query)
{
    for (int tries = 0; tries < 10 * bank.n_urls; tries++) {
        PGresult *result = ask(c, query);
        if (result)
            return result;
    }
    fprintf(stderr, "bank: no node answers %s\n", query);
    exit(1);
}

/* Marks the transfers that are in the ledger. Returns false if the ledger has unknown rows, or if a
 * balance disagrees with it, which would reveal a partial transfer. */
static bool read_ledger(struct client *c)
{
    PGresult *ids = ask_patiently(c, "SELECT id FROM ledger");
    PGresult *odd = ask_patiently(
        c, "SELECT id FROM (SELECT id, balance FROM accounts UNION ALL SELECT giver, amount FROM "
           "ledger UNION ALL SELECT taker, -amount FROM ledger) a GROUP BY id HAVING sum(balance) "
           "<> 0");
    int strangers = 0, unexplained = PQntuples(odd);
    for (int row = 0; row < PQntuples(ids); row++) {
        uint64_t id = strtoull(PQgetvalue(ids, row, 0), NULL, 10);
        if (id < bank.book.n_entries)
            bank.book.entries[id].is_in_ledger = true;
        else
            strangers++;
    }
    if (strangers || unexplained)
        printf("WRONG: %d accounts differ from the ledger, %d of its rows are nobody's\n",
               unexplained, strangers);
    PQclear(ids);
    PQclear(odd);
    return !strangers && !unexplained;
}

static void read_marks(struct book *book)
{
    char line[sizeof book->marks->text];
    size_t room = sizeof book->marks / sizeof *book->marks - 1;
    while (book->n_marks < room && fgets(line, sizeof line, stdin)) {
        struct mark *m = &book->marks[book->n_marks++];
        const char *text = line + strcspn(line, " ") + (strchr(line, ' ') != NULL);
        m->at_us = clock_us();
        m->kind = strncmp(line, "state ", 6) == 0      ? MARK_STATE
                  : strncmp(line, "majority ", 9) == 0 ? MARK_MAJORITY
                                                       : MARK_STEP;
        snprintf(m->text, sizeof m->text, "%.*s", (int)strcspn(text, "\n"), text);
    }
    book->marks[book->n_marks++] = (struct mark){.kind = MARK_STATE, .at_us = clock_us()};
}

int main(int argc, char **argv)
{
    int n_clients = argc > 3 ? (int)strtol(argv[1], NULL, 10) : 0;
    if (n_clients < 1 || !(bank.n_accounts = strtoull(argv[2], NULL, 10))) {
        fprintf(stderr, "usage: bank CLIENTS ACCOUNTS URL...\n");
        return 2;
    }
    struct client *clients = mem_zalloc((size_t)n_clients + 1, sizeof *clients);
    bank.urls = argv + 3;
    bank.n_urls = argc - 3;
    bank.began_us = clock_us();
    /* Untouched pages of this array use no memory. */
    bank.book.entries = mem_zalloc(ENTRIES_MAX, sizeof(struct entry));
    for (int i = 0; i <= n_clients; i++) {
        clients[i].home = clients[i].at = i % bank.n_urls;
        prng_init(&clients[i].prng, (uint64_t)i + 1);
        if (pthread_create(&clients[i].thread, NULL, i ? run_client : run_auditor, &clients[i]))
            abort();
    }
    pthread_t prober;
    bank.book.probes = mem_zalloc(PROBES_MAX, sizeof(struct probe));
    if (pthread_create(&prober, NULL, run_prober, &bank.book))
        abort();
    read_marks(&bank.book);
    atomic_store(&bank.stops, true);
    pthread_join(prober, NULL);
    for (int i = 0; i <= n_clients; i++)
        pthread_join(clients[i].thread, NULL);
    bank.book.n_entries = atomic_load(&bank.n_entries);
    bool is_right = read_ledger(&clients[0]);
    PQfinish(clients[0].conn);
    free(clients);
    return book_report(&bank.book) && is_right ? 0 : 1;
}
