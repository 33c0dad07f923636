/* transfers.c: moves money between the accounts of transfers.sql beside readers of every kind.
 *
 *     transfers healthy|faults URL...
 *
 * Each URL gets writers and a reader, all under READ COMMITTED. They run until SIGTERM has arrived
 * and each reader has completed every kind of read. Every total must be zero, and a read must see
 * the transfers that were acknowledged before it. At the end, the journal must hold every
 * acknowledged transfer and no failed one, and must explain every balance.
 *
 * In the mode "healthy", every error is a failure. In the mode "faults", the errors of an
 * unavailable node or group are expected. The exit status is 0 if there was no failure.
 * TRANSFERS_PAUSE_MS sets a client's pause between transactions. By default there is none.
 */
#include <libpq-fe.h>
#include <poll.h>
#include <pthread.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/buf.h"

/* Transfers stay among the first accounts or among the others, so both sets add up to zero. */
enum { ACCOUNTS = 300, HOT_ACCOUNTS = 12 };
enum { NODES_MAX = 8, WRITERS_PER_NODE = 2, ROUNDS_MIN = 2, REPORTS_MAX = 20, TEXT_MAX = 512 };
enum fate { FAILED, ACKNOWLEDGED, UNKNOWN, FATES };

/* The first column of the rows that the text returns must add up to zero. */
static const struct reading {
    const char *name;
    long rows;
    const char *text;
    bool has_row_limit; /* The rows are fetched by Execute messages with a limit. */
} readings[] = {
    {"large result", ACCOUNTS, "SELECT balance, note FROM account", false},
    {"small result", HOT_ACCOUNTS, "SELECT balance FROM account WHERE id <= 12", false},
    {"ordered result", ACCOUNTS, "SELECT balance, note FROM account ORDER BY id", false},
    {"aggregate", 1, "SELECT sum(balance) FROM account", false},
    {"join", ACCOUNTS,
     "SELECT b.balance, a.note FROM account a JOIN account b ON b.id = 301 - a.id", false},
    {"co-located join", ACCOUNTS,
     "SELECT b.balance, a.note FROM account a JOIN account b USING (id)", false},
    {"subquery", ACCOUNTS,
     "SELECT (SELECT balance FROM account b WHERE b.id = 301 - a.id), note FROM account a", false},
    {"volatile function", ACCOUNTS, "SELECT balance, note, random() FROM account", false},
    {"cursor", ACCOUNTS,
     "BEGIN; DECLARE c CURSOR FOR SELECT balance FROM account; FETCH 10 c; FETCH ALL c; COMMIT",
     false},
    {"held cursor", ACCOUNTS,
     "BEGIN; DECLARE h CURSOR WITH HOLD FOR SELECT balance FROM account; FETCH h; COMMIT;"
     "FETCH ALL h; CLOSE h",
     false},
    {"large portal", ACCOUNTS, "SELECT balance, note FROM account", true},
    {"small portal", HOT_ACCOUNTS, "SELECT balance FROM account WHERE id <= 12", true},
    {"COPY", ACCOUNTS, "COPY account (balance, note) TO STDOUT", false},
    {"loop", 1, "CALL loop_total(0)", false},
    {"STABLE function", 1, "SELECT sum(balance_of(g)) FROM generate_series(1, 12) g", false},
    {"STABLE with scans", 1, "SELECT sum(part_total(g)) FROM generate_series(0, 2) g", false},
    {"STABLE beside scan", HOT_ACCOUNTS,
     "SELECT abs(balance - balance_of(id)) FROM account WHERE id <= 12", false},
    {"STABLE in PL/pgSQL", 1, "SELECT expression_total()", false},
};
enum { READINGS = sizeof readings / sizeof *readings, RECENT_TRANSFER = READINGS, KINDS };

struct client {
    pthread_t thread;
    const char *url;
    PGconn *connection;
    unsigned number, seed;
    long rows, total;        /* The result of the last text. */
    char error[TEXT_MAX];    /* Its SQLSTATE and message, or empty. */
    struct buf fates;        /* An enum fate for each transfer of a writer. */
    atomic_long last_number; /* The last acknowledged transfer, counted from 1. */
};

static struct client writers[NODES_MAX * WRITERS_PER_NODE], readers[NODES_MAX];
static unsigned writer_count;
static bool has_faults;
static int pause_ms;
static atomic_bool readers_stop, writers_stop;
static atomic_long failures;
static struct {
    atomic_long right, wrong, errors;
} counts[KINDS];

static void report(const struct client *c, const char *what, const char *problem)
{
    if (failures++ < REPORTS_MAX)
        printf("FAILED: %s through %s: %s\n", what, c->url, problem);
}

/* ---- running statements ---- */

static void set_error(struct client *c, const char *sqlstate, const char *message)
{
    if (!c->error[0])
        snprintf(c->error, sizeof c->error, "%s %.*s", sqlstate ? sqlstate : "08006",
                 (int)strcspn(message, "\n"), message);
}

static void add_row(struct client *c, const char *value)
{
    c->rows++;
    c->total += strtol(value, NULL, 10);
}

static bool begin_request(struct client *c)
{
    c->rows = c->total = 0;
    c->error[0] = '\0';
    if (!c->connection)
        c->connection = PQconnectdb(c->url);
    if (PQstatus(c->connection) != CONNECTION_OK)
        set_error(c, NULL, PQerrorMessage(c->connection));
    return !c->error[0];
}

/* Returns whether the request succeeded. After an error, the client starts a new session. */
static bool end_request(struct client *c, const char *what)
{
    if (!c->error[0])
        return true;
    char sqlstate[6] = "";
    memcpy(sqlstate, c->error, 5);
    if (!has_faults || !strstr("08003 08006 40001 40003 57P01 57P03 58000", sqlstate))
        report(c, what, c->error);
    PQfinish(c->connection);
    c->connection = NULL;
    usleep(50000);
    return false;
}

static bool run(struct client *c, const char *what, const char *text)
{
    if (begin_request(c) && !PQsendQuery(c->connection, text))
        set_error(c, NULL, PQerrorMessage(c->connection));
    for (PGresult *result; !c->error[0] && (result = PQgetResult(c->connection)); PQclear(result)) {
        ExecStatusType status = PQresultStatus(result);
        char *line;
        int len = 0;
        for (int row = 0; row < PQntuples(result); row++)
            add_row(c, PQgetvalue(result, row, 0));
        while (status == PGRES_COPY_OUT && (len = PQgetCopyData(c->connection, &line, 0)) > 0) {
            add_row(c, line);
            PQfreemem(line);
        }
        if (status == PGRES_FATAL_ERROR || len == -2)
            set_error(c, PQresultErrorField(result, PG_DIAG_SQLSTATE),
                      PQerrorMessage(c->connection));
    }
    return end_request(c, what);
}

/* ---- portals with a row limit, which libpq does not offer ---- */

static bool move_bytes(struct client *c, void *bytes, size_t len, bool sends)
{
    struct pollfd socket = {.fd = PQsocket(c->connection), .events = sends ? POLLOUT : POLLIN};
    for (size_t done = 0; done < len && !c->error[0];) {
        char *at = (char *)bytes + done;
        poll(&socket, 1, -1);
        ssize_t n = sends ? send(socket.fd, at, len - done, MSG_NOSIGNAL)
                          : recv(socket.fd, at, len - done, 0);
        if (n <= 0)
            set_error(c, NULL, "the connection was lost");
        else
            done += (size_t)n;
    }
    return !c->error[0];
}

static void send_message(struct client *c, char type, const void *body, size_t len)
{
    uint8_t message[TEXT_MAX + 5] = {(uint8_t)type};
    store_be32(message + 1, (uint32_t)len + 4);
    memcpy(message + 5, body, len);
    move_bytes(c, message, len + 5, true);
}

static void take_error(struct client *c, const char *field)
{
    const char *sqlstate = "XX000", *message = "";
    for (; *field; field += strlen(field) + 1) {
        sqlstate = *field == 'C' ? field + 1 : sqlstate;
        message = *field == 'M' ? field + 1 : message;
    }
    set_error(c, sqlstate, message);
}

/* Reads one message and returns its type, or 0 after an error. */
static int take_message(struct client *c)
{
    enum { FIRST_VALUE_OFFSET = 6 };
    uint8_t head[5] = {0};
    char body[4096] = "";
    if (!move_bytes(c, head, sizeof head, false))
        return 0;
    size_t len = load_be32(head + 1) - 4;
    if (len >= sizeof body)
        set_error(c, "08P01", "a message is too long");
    if (!move_bytes(c, body, len, false))
        return 0;
    if (head[0] == 'D') /* The length of the next value begins with a zero byte. */
        add_row(c, body + FIRST_VALUE_OFFSET);
    if (head[0] == 'E')
        take_error(c, body);
    return head[0];
}

static bool run_with_row_limit(struct client *c, const char *what, const char *text)
{
    static const char bind[8] = "", execute[5] = {0, 0, 0, 0, 7};
    char parse[TEXT_MAX] = "";
    snprintf(parse + 1, sizeof parse - 1, "%s", text);
    begin_request(c);
    send_message(c, 'P', parse, strlen(text) + 4);
    send_message(c, 'B', bind, sizeof bind);
    for (int type = 's'; type && type != 'Z'; type = take_message(c)) {
        if (type == 's') { /* PortalSuspended */
            send_message(c, 'E', execute, sizeof execute);
            send_message(c, 'H', "", 0);
        } else if (type == 'C') {
            send_message(c, 'S', "", 0);
        }
    }
    return end_request(c, what);
}

/* ---- the clients ---- */

static int draw(struct client *c, int bound)
{
    return rand_r(&c->seed) % bound;
}

static void pause_client(void)
{
    if (pause_ms > 0 && !readers_stop)
        poll(NULL, 0, pause_ms);
}

static enum fate transfer(struct client *c, long number)
{
    bool is_hot = draw(c, 2);
    int first = is_hot ? 1 : HOT_ACCOUNTS + 1, last = is_hot ? HOT_ACCOUNTS : ACCOUNTS;
    /* The rows are locked in the order of their keys, which rules out deadlocks. */
    int source = first + draw(c, last - first), target = source + 1 + draw(c, last - source);
    int amount = 1 + draw(c, 100);
    char text[TEXT_MAX];
    snprintf(text, sizeof text,
             "BEGIN; UPDATE account SET balance = balance - %d WHERE id = %d;"
             "UPDATE account SET balance = balance + %d WHERE id = %d;"
             "INSERT INTO journal VALUES (%u, %ld, %d, %d, %d)",
             amount, source, amount, target, c->number, number, source, target, amount);
    if (!run(c, "a transfer", text))
        return FAILED;
    if (run(c, "COMMIT", "COMMIT"))
        return ACKNOWLEDGED;
    return strncmp(c->error, "40001", 5) == 0 ? FAILED : UNKNOWN;
}

static void *run_writer(void *client)
{
    struct client *c = client;
    for (long number = 1; !writers_stop; number++) {
        enum fate fate = transfer(c, number);
        buf_put_u8(&c->fates, (uint8_t)fate);
        if (fate == ACKNOWLEDGED)
            c->last_number = number;
        pause_client();
    }
    return NULL;
}

/* Returns false if the read ended with an error. */
static bool check_read(struct client *c, int kind, const struct reading *r)
{
    if (!(r->has_row_limit ? run_with_row_limit : run)(c, r->name, r->text)) {
        counts[kind].errors++;
        return false;
    }
    if (c->rows == r->rows && !c->total) {
        counts[kind].right++;
        return true;
    }
    char problem[TEXT_MAX];
    snprintf(problem, sizeof problem, "%ld of %ld rows, total %ld", c->rows, r->rows, c->total);
    report(c, r->name, problem);
    counts[kind].wrong++;
    return true;
}

/* Looks for a transfer that has just been acknowledged, with a query or with a cursor. */
static void check_recent_transfer(struct client *c)
{
    int writer = draw(c, (int)writer_count);
    long number = writers[writer].last_number;
    bool uses_cursor = draw(c, 2);
    char text[TEXT_MAX];
    snprintf(text, sizeof text, "%s SELECT 0 FROM journal WHERE writer = %d AND number = %ld; %s",
             uses_cursor ? "DECLARE r CURSOR FOR" : "", writer, number,
             uses_cursor ? "FETCH ALL r" : "");
    if (number)
        check_read(c, RECENT_TRANSFER, &(struct reading){"recent transfer", 1, text, false});
}

static void *run_reader(void *client)
{
    struct client *c = client;
    for (int rounds = 0; !readers_stop || (rounds < ROUNDS_MIN && !failures);) {
        bool is_complete = true;
        for (int kind = 0; kind < READINGS; kind++) {
            is_complete &= check_read(c, kind, &readings[kind]);
            check_recent_transfer(c);
            pause_client();
        }
        rounds += is_complete;
    }
    return NULL;
}

/* ---- the final checks ---- */

static void check_journal(struct client *c, const struct client *writer)
{
    char text[TEXT_MAX];
    snprintf(text, sizeof text, "SELECT number FROM journal WHERE writer = %u ORDER BY 1",
             writer->number);
    PGresult *result = PQexec(c->connection, text);
    if (PQresultStatus(result) != PGRES_TUPLES_OK)
        report(c, "the journal", PQerrorMessage(c->connection));
    int row = 0;
    for (size_t i = 0; i < writer->fates.len; i++) {
        bool exists =
            row < PQntuples(result) && strtoul(PQgetvalue(result, row, 0), NULL, 10) == i + 1;
        row += exists;
        if (writer->fates.data[i] == (exists ? FAILED : ACKNOWLEDGED))
            report(c, "the journal", exists ? "a failed transfer exists" : "a transfer is lost");
    }
    PQclear(result);
}

static void check_end_state(struct client *c)
{
    PQfinish(c->connection); /* Its node may have been killed since the last read. */
    c->connection = NULL;
    if (!run(c, "the balances",
             "SELECT id FROM (SELECT id, balance FROM account UNION ALL SELECT source, amount "
             "FROM journal UNION ALL SELECT target, -amount FROM journal) entry "
             "GROUP BY id HAVING sum(balance) <> 0"))
        return;
    if (c->rows)
        report(c, "the balances", "they differ from the journal");
    for (unsigned i = 0; i < writer_count; i++)
        check_journal(c, &writers[i]);
}

static void print_counts(void)
{
    long fates[FATES] = {0};
    for (unsigned i = 0; i < writer_count; i++)
        for (size_t at = 0; at < writers[i].fates.len; at++)
            fates[writers[i].fates.data[at]]++;
    if (!fates[ACKNOWLEDGED])
        report(writers, "the transfers", "none was acknowledged");
    for (int kind = 0; kind < KINDS; kind++)
        printf("%-20s %7ld right, %ld wrong, %ld errors\n",
               kind < READINGS ? readings[kind].name : "recent transfer", counts[kind].right,
               counts[kind].wrong, counts[kind].errors);
    printf("transfers: %ld acknowledged, %ld refused, %ld unknown\n", fates[ACKNOWLEDGED],
           fates[FAILED], fates[UNKNOWN]);
}

static void start_client(struct client *c, unsigned number, const char *url, void *(*body)(void *))
{
    c->number = c->seed = number;
    c->url = url;
    if (pthread_create(&c->thread, NULL, body, c))
        abort();
}

int main(int argc, char **argv)
{
    has_faults = argc > 1 && strcmp(argv[1], "faults") == 0;
    if (argc < 3 || argc > 2 + NODES_MAX || (!has_faults && strcmp(argv[1], "healthy") != 0)) {
        fprintf(stderr, "usage: transfers healthy|faults URL...\n");
        return 2;
    }
    const char *pause_text = getenv("TRANSFERS_PAUSE_MS");
    pause_ms = pause_text ? (int)strtol(pause_text, NULL, 10) : 0;

    unsigned node_count = (unsigned)argc - 2;
    sigset_t signals;
    int received;
    sigemptyset(&signals);
    sigaddset(&signals, SIGTERM);
    pthread_sigmask(SIG_BLOCK, &signals, NULL);
    writer_count = node_count * WRITERS_PER_NODE;
    for (unsigned i = 0; i < writer_count; i++)
        start_client(&writers[i], i, argv[2 + i % node_count], run_writer);
    for (unsigned i = 0; i < node_count; i++)
        start_client(&readers[i], i, argv[2 + i], run_reader);
    sigwait(&signals, &received);
    readers_stop = true;
    for (unsigned i = 0; i < node_count; i++)
        pthread_join(readers[i].thread, NULL);
    writers_stop = true;
    for (unsigned i = 0; i < writer_count; i++)
        pthread_join(writers[i].thread, NULL);
    has_faults = false;
    for (unsigned i = 0; i < node_count; i++)
        check_end_state(&readers[i]);
    print_counts();
    return failures != 0;
}
