/* client.c loads the tables of the soak benchmark and runs its mixed work.
 *
 *     client load ORDERS URL
 *     client run ORDERS INTERVAL_SECONDS URL...
 *
 * `run` starts one client for each URL and ends at SIGTERM. A client whose node is down waits for
 * that node. The output has these lines, where TIME is in seconds since the epoch:
 *
 *     sample TIME TRANSACTIONS_PER_SECOND MEDIAN_MS P99_MS MAX_MS
 *     error TIME KIND SQLSTATE MESSAGE
 *     total KIND TRANSACTIONS ROWS UNKNOWN_OUTCOMES MEAN_MS
 *
 * The orders start with the even keys below 2 * ORDERS. Inserts and deletes choose any key in that
 * range, so the table keeps its size. Payloads are random, so compression does not shrink them. */
#include <arpa/inet.h>
#include <libpq-fe.h>
#include <pthread.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

enum {
    ORDER_BYTES = 1000,
    DOCUMENT_BYTES = 50000,
    ORDERS_PER_ACCOUNT = 10,
    ORDERS_PER_DOCUMENT = 1000,
    COPY_BYTES = 2000000,
    CLIENTS_MAX = 256,
    LATENCIES_MAX = 1 << 20,
    STATEMENTS_MAX = 4,
    PARAMETERS = 5
};

/* Every statement can use the same parameters: an order ($1), two accounts in ascending order ($2
 * and $3), a document ($4) and a payload ($5). */
static const struct kind {
    const char *name;
    uint32_t percent;
    const char *statements[STATEMENTS_MAX];
} kinds[] = {
    {"point", 35, {"SELECT * FROM orders WHERE id = $1"}},
    {"index", 8, {"SELECT * FROM orders WHERE account = $2"}},
    {"page", 5, {"SELECT * FROM orders WHERE id >= $1 ORDER BY id LIMIT 20"}},
    {"transfer",
     12,
     {"BEGIN", "UPDATE accounts SET balance = balance - 7 WHERE id = $2",
      "UPDATE accounts SET balance = balance + 7 WHERE id = $3", "COMMIT"}},
    {"insert", 15, {"INSERT INTO orders VALUES ($1, $2, $5) ON CONFLICT DO NOTHING"}},
    {"delete", 15, {"DELETE FROM orders WHERE id = $1"}},
    {"hot", 8, {"UPDATE hot SET counter = counter + 1 WHERE id = 0"}},
    {"counter", 2, {"UPDATE documents SET counter = counter + 1 WHERE id = $4"}},
};
enum { KINDS = sizeof kinds / sizeof *kinds };

struct total {
    long transactions, rows, unknown;
    double time_ms;
};

struct run {
    uint32_t orders;
    atomic_bool is_stopping;
    pthread_mutex_t lock; /* protects the rest */
    struct total totals[KINDS];
    size_t latency_count;
    double latencies_ms[LATENCIES_MAX];
};

struct client {
    struct run *run;
    const char *url;
    PGconn *connection;
    pthread_t thread;
    uint64_t random;
    bool is_prepared[KINDS][STATEMENTS_MAX];
    uint32_t keys[PARAMETERS - 1]; /* in network byte order */
    char payload[ORDER_BYTES];
};

static double now_ms(void)
{
    struct timespec now;
    clock_gettime(CLOCK_MONOTONIC, &now);
    return (double)now.tv_sec * 1e3 + (double)now.tv_nsec / 1e6;
}

/* Returns the next number of the SplitMix64 generator. */
static uint64_t next_random(uint64_t *state)
{
    uint64_t z = *state += 0x9e3779b97f4a7c15;
    z = (z ^ z >> 30) * 0xbf58476d1ce4e5b9;
    z = (z ^ z >> 27) * 0x94d049bb133111eb;
    return z ^ z >> 31;
}

static uint32_t random_below(uint64_t *state, uint32_t limit)
{
    return (uint32_t)(next_random(state) % limit);
}

static void fill_random(uint64_t *state, char *out, size_t size_bytes)
{
    for (size_t i = 0; i + 8 <= size_bytes; i += 8) {
        uint64_t word = next_random(state);
        memcpy(out + i, &word, 8);
    }
}

/* ---- Loading ---- */

static void require(PGconn *connection, bool is_ok)
{
    if (is_ok)
        return;
    fprintf(stderr, "the load failed: %s", PQerrorMessage(connection));
    exit(1);
}

static void require_status(PGconn *connection, PGresult *take_result, ExecStatusType status)
{
    require(connection, PQresultStatus(take_result) == status);
    PQclear(take_result);
}

static void put(PGconn *connection, const void *data, size_t size_bytes)
{
    require(connection, PQputCopyData(connection, data, (int)size_bytes) == 1);
}

/* Loads rows of a key, a random number below `value_limit`, and a payload, in batches. */
static void copy_rows(PGconn *connection, const char *table, uint32_t count, uint32_t key_step,
                      uint32_t value_limit, uint32_t payload_bytes)
{
    char sql[80], row[DOCUMENT_BYTES + 32] = {0, 3};
    uint64_t random = payload_bytes;
    snprintf(sql, sizeof sql, "COPY %s FROM STDIN (FORMAT binary)", table);
    for (uint32_t i = 0; i < count;) {
        require_status(connection, PQexec(connection, sql), PGRES_COPY_IN);
        put(connection, "PGCOPY\n\377\r\n\0\0\0\0\0\0\0\0\0", 19);
        for (uint32_t end = i + COPY_BYTES / (payload_bytes + 100); i < end && i < count; i++) {
            uint32_t head[] = {htonl(4), htonl(i * key_step), htonl(4),
                               htonl(random_below(&random, value_limit)), htonl(payload_bytes)};
            memcpy(row + 2, head, sizeof head);
            fill_random(&random, row + 2 + sizeof head, payload_bytes);
            put(connection, row, 2 + sizeof head + payload_bytes);
        }
        put(connection, "\377\377", 2);
        require(connection, PQputCopyEnd(connection, NULL) == 1);
        require_status(connection, PQgetResult(connection), PGRES_COMMAND_OK);
    }
}

static void load(uint32_t orders, const char *url)
{
    PGconn *connection = PQconnectdb(url);
    require(connection, PQstatus(connection) == CONNECTION_OK);
    copy_rows(connection, "accounts", orders / ORDERS_PER_ACCOUNT, 1, 1, 16);
    copy_rows(connection, "documents", orders / ORDERS_PER_DOCUMENT, 1, 1, DOCUMENT_BYTES);
    copy_rows(connection, "orders", orders, 2, orders / ORDERS_PER_ACCOUNT, ORDER_BYTES);
    PQfinish(connection);
}

/* ---- Mixed work ---- */

static bool has_succeeded(const PGresult *result)
{
    return PQresultStatus(result) == PGRES_COMMAND_OK || PQresultStatus(result) == PGRES_TUPLES_OK;
}

static void choose_parameters(struct client *client)
{
    uint32_t orders = client->run->orders;
    uint32_t a = random_below(&client->random, orders / ORDERS_PER_ACCOUNT);
    client->keys[0] = htonl(random_below(&client->random, 2 * orders));
    client->keys[1] = htonl(a);
    client->keys[2] = htonl(a + random_below(&client->random, orders / ORDERS_PER_ACCOUNT - a));
    client->keys[3] = htonl(random_below(&client->random, orders / ORDERS_PER_DOCUMENT));
    fill_random(&client->random, client->payload, ORDER_BYTES);
}

static PGresult *execute(struct client *client, int kind, int step)
{
    enum { INT4 = 23, BYTEA = 17 };
    static const Oid types[PARAMETERS] = {INT4, INT4, INT4, INT4, BYTEA};
    static const int lengths[PARAMETERS] = {4, 4, 4, 4, ORDER_BYTES};
    static const int formats[PARAMETERS] = {1, 1, 1, 1, 1};
    const char *sql = kinds[kind].statements[step], *keys = (const char *)client->keys;
    const char *values[PARAMETERS] = {keys, keys + 4, keys + 8, keys + 12, client->payload};
    const char *last = strrchr(sql, '$');
    int count = last ? last[1] - '0' : 0;
    char name[32];
    snprintf(name, sizeof name, "%s%d", kinds[kind].name, step);
    if (!client->is_prepared[kind][step]) {
        PGresult *result = PQprepare(client->connection, name, sql, count, types);
        if (!has_succeeded(result))
            return result;
        PQclear(result);
        client->is_prepared[kind][step] = true;
    }
    return PQexecPrepared(client->connection, name, count, values, lengths, formats, 1);
}

/* Prints an error. Returns true if the transaction may have committed nevertheless. */
static bool report_error(const struct client *client, int kind, const PGresult *result)
{
    const char *state = PQresultErrorField(result, PG_DIAG_SQLSTATE);
    const char *message = PQerrorMessage(client->connection);
    printf("error %ld %s %s %.*s\n", (long)time(NULL), kinds[kind].name, state ? state : "08006",
           (int)strcspn(message, "\n"), message);
    return !state || strcmp(state, "40001") != 0;
}

static bool run_transaction(struct client *client)
{
    struct run *run = client->run;
    int kind = 0;
    uint32_t choice = random_below(&client->random, 100);
    while (kind < KINDS - 1 && choice >= kinds[kind].percent)
        choice -= kinds[kind++].percent;
    choose_parameters(client);
    double began_ms = now_ms();
    PGresult *result = NULL;
    bool is_ok = true;
    for (int step = 0; is_ok && step < STATEMENTS_MAX && kinds[kind].statements[step]; step++) {
        PQclear(result);
        result = execute(client, kind, step);
        is_ok = has_succeeded(result);
    }
    double latency_ms = now_ms() - began_ms;
    pthread_mutex_lock(&run->lock);
    struct total *total = &run->totals[kind];
    if (is_ok) {
        total->transactions++;
        total->rows += strtol(PQcmdTuples(result), NULL, 10);
        total->time_ms += latency_ms;
        run->latencies_ms[run->latency_count++ % LATENCIES_MAX] = latency_ms;
    } else {
        total->unknown += report_error(client, kind, result);
    }
    pthread_mutex_unlock(&run->lock);
    PQclear(result);
    return is_ok;
}

static void *run_client(void *argument)
{
    struct client *client = argument;
    while (!client->run->is_stopping) {
        client->connection = PQconnectdb(client->url);
        memset(client->is_prepared, 0, sizeof client->is_prepared);
        bool is_ok = PQstatus(client->connection) == CONNECTION_OK;
        while (is_ok && !client->run->is_stopping)
            is_ok = run_transaction(client);
        PQfinish(client->connection);
        nanosleep(&(struct timespec){.tv_nsec = 100000000}, NULL);
    }
    return NULL;
}

static int compare_latencies(const void *left, const void *right)
{
    double a = *(const double *)left, b = *(const double *)right;
    return (a > b) - (a < b);
}

static void print_sample(struct run *run, double elapsed_ms)
{
    pthread_mutex_lock(&run->lock);
    size_t count = run->latency_count < LATENCIES_MAX ? run->latency_count : LATENCIES_MAX;
    double *sorted = run->latencies_ms;
    if (!count) /* All clients have waited for the whole interval. */
        sorted[count++] = elapsed_ms;
    qsort(sorted, count, sizeof *sorted, compare_latencies);
    printf("sample %ld %.1f %.2f %.2f %.2f\n", (long)time(NULL),
           (double)run->latency_count * 1e3 / elapsed_ms, sorted[count / 2],
           sorted[count * 99 / 100], sorted[count - 1]);
    run->latency_count = 0;
    pthread_mutex_unlock(&run->lock);
}

static void run_clients(uint32_t orders, long interval_seconds, char **urls, int count)
{
    static struct run run;
    static struct client clients[CLIENTS_MAX];
    sigset_t signals;
    sigemptyset(&signals);
    sigaddset(&signals, SIGTERM);
    pthread_sigmask(SIG_BLOCK, &signals, NULL);
    pthread_mutex_init(&run.lock, NULL);
    run.orders = orders;
    for (int i = 0; i < count; i++) {
        clients[i] = (struct client){.run = &run, .url = urls[i], .random = (uint64_t)i << 32};
        if (pthread_create(&clients[i].thread, NULL, run_client, &clients[i])) {
            fprintf(stderr, "could not start client %d\n", i);
            exit(1);
        }
    }
    double sampled_ms = now_ms();
    while (sigtimedwait(&signals, NULL, &(struct timespec){.tv_sec = interval_seconds}) < 0) {
        double before_ms = sampled_ms;
        sampled_ms = now_ms();
        print_sample(&run, sampled_ms - before_ms);
    }
    run.is_stopping = true;
    for (int i = 0; i < count; i++)
        pthread_join(clients[i].thread, NULL);
    for (int i = 0; i < KINDS; i++) {
        const struct total *total = &run.totals[i];
        printf("total %s %ld %ld %ld %.2f\n", kinds[i].name, total->transactions, total->rows,
               total->unknown,
               total->transactions ? total->time_ms / (double)total->transactions : 0);
    }
}

int main(int argc, char **argv)
{
    long orders = argc > 3 ? strtol(argv[2], NULL, 10) : 0;
    bool is_valid = orders >= ORDERS_PER_DOCUMENT && orders <= INT32_MAX / 2;
    setvbuf(stdout, NULL, _IOLBF, 0);
    if (is_valid && argc == 4 && strcmp(argv[1], "load") == 0) {
        load((uint32_t)orders, argv[3]);
    } else if (is_valid && argc > 4 && argc - 4 <= CLIENTS_MAX && strcmp(argv[1], "run") == 0) {
        run_clients((uint32_t)orders, strtol(argv[3], NULL, 10), argv + 4, argc - 4);
    } else {
        fprintf(stderr, "usage: client load ORDERS URL | run ORDERS INTERVAL_SECONDS URL...\n");
        return 2;
    }
    return 0;
}
