/* train_client.c: repeats one transaction on several connections, for the training of a release.
 *
 *     train_client FILE prepared|extended|simple CLIENTS TRANSACTIONS_OF_EACH URL...
 *
 * Each line of the file is a statement or a comment. These placeholders become parameters, or
 * literals in the simple protocol:
 *
 *     :key    a random key that no other client draws
 *     :same   the last such key
 *     :end    that key plus 99
 *     :few    a number from 1 to 100, for which the clients compete
 *     :text   a random string
 *
 * A client reconnects and starts another transaction after a failure, because a busy machine can
 * cost a leader its lease. It gives up at once if the statement or the server has a bug.
 */
#include <libpq-fe.h>
#include <limits.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/prng.h"

enum {
    KEY_COUNT = 20000, /* It must match workloads/tables.sql. */
    CLIENTS_MAX = 64,
    LINES_MAX = 64,
    LINE_BYTES = 512,
    VALUES_MAX = 8,
    VALUE_BYTES = 64,
    FAILURES_MAX = 120,
};

struct workload {
    char lines[LINES_MAX][LINE_BYTES];
    int line_count, client_count, transaction_count;
    bool is_simple, is_prepared;
};

struct client {
    const struct workload *workload;
    const char *url;
    pthread_t thread;
    PGconn *connection;
    struct prng prng;
    int index, key, prepared_count;
};

struct statement {
    char text[LINE_BYTES + VALUES_MAX * VALUE_BYTES];
    char values[VALUES_MAX][VALUE_BYTES];
    int value_count;
};

[[noreturn]] static void fail(const char *message, const char *subject)
{
    fprintf(stderr, "train_client: %s: %s\n", message, subject);
    _exit(EXIT_FAILURE);
}

/* ---- statements ---- */

static bool skip_word(const char **at, const char *word)
{
    bool is_found = strncmp(*at, word, strlen(word)) == 0;
    if (is_found)
        *at += strlen(word);
    return is_found;
}

/* Consumes a placeholder and writes its value. Returns the quote that its literal needs. */
static const char *draw_value(struct client *c, const char **at, char *out)
{
    if (skip_word(at, ":text")) {
        unsigned long long bits = prng_next(&c->prng);
        snprintf(out, VALUE_BYTES, "%llu-%llx-%llu", bits, ~bits, bits >> (bits % 64));
        return "'";
    }

    int number, stride = c->workload->client_count;
    if (skip_word(at, ":key"))
        number = c->key = 1 + c->index + stride * (int)prng_below(&c->prng, KEY_COUNT / stride);
    else if (skip_word(at, ":same"))
        number = c->key;
    else if (skip_word(at, ":end"))
        number = c->key + 99;
    else if (skip_word(at, ":few"))
        number = 1 + (int)prng_below(&c->prng, 100);
    else
        fail("unknown placeholder", *at);
    snprintf(out, VALUE_BYTES, "%d", number);
    return "";
}

static void expand_line(struct client *c, const char *line, struct statement *out)
{
    char *end = out->text;
    out->value_count = 0;
    for (const char *at = line; *at;) {
        if (*at != ':') {
            *end++ = *at++;
            continue;
        }

        if (out->value_count == VALUES_MAX)
            fail("too many placeholders", line);
        char value[VALUE_BYTES] = "";
        const char *quote = draw_value(c, &at, value);
        memcpy(out->values[out->value_count++], value, sizeof value);
        end += c->workload->is_simple ? sprintf(end, "%s%s%s", quote, value, quote)
                                      : sprintf(end, "$%d", out->value_count);
    }
    *end = 0;
}

/* Returns whether the statement succeeded. Exits if another attempt could not succeed either. */
static bool check_result(PGresult *take_result)
{
    static const char *const permanent_classes[] = {"0A", "22", "42", "XX"};
    const char *state = PQresultErrorField(take_result, PG_DIAG_SQLSTATE);
    for (size_t i = 0; state && i < sizeof permanent_classes / sizeof *permanent_classes; i++)
        if (strncmp(state, permanent_classes[i], 2) == 0)
            fail("a statement failed", PQresultErrorMessage(take_result));

    ExecStatusType status = PQresultStatus(take_result);
    PQclear(take_result);
    return status == PGRES_COMMAND_OK || status == PGRES_TUPLES_OK;
}

static bool run_statement(struct client *c, int index)
{
    struct statement s;
    expand_line(c, c->workload->lines[index], &s);
    if (c->workload->is_simple)
        return check_result(PQexec(c->connection, s.text));

    const char *values[VALUES_MAX] = {0};
    for (int i = 0; i < s.value_count; i++)
        values[i] = s.values[i];
    int format = c->index % 4 == 2; /* Some drivers ask for binary results. */
    if (!c->workload->is_prepared)
        return check_result(
            PQexecParams(c->connection, s.text, s.value_count, NULL, values, NULL, NULL, format));

    char name[16];
    snprintf(name, sizeof name, "s%d", index);
    if (index == c->prepared_count) {
        if (!check_result(PQprepare(c->connection, name, s.text, 0, NULL)))
            return false;
        c->prepared_count++;
    }
    return check_result(
        PQexecPrepared(c->connection, name, s.value_count, values, NULL, NULL, format));
}

/* ---- clients ---- */

static bool run_transaction(struct client *c)
{
    bool is_ok = PQstatus(c->connection) == CONNECTION_OK;
    for (int i = 0; is_ok && i < c->workload->line_count; i++)
        is_ok = run_statement(c, i);
    return is_ok;
}

static void *run_client(void *arg)
{
    struct client *c = arg;
    c->connection = PQconnectdb(c->url);
    for (int i = 0; i < c->workload->transaction_count; i++) {
        for (int failure_count = 1; !run_transaction(c); failure_count++) {
            if (failure_count == FAILURES_MAX)
                fail("a transaction keeps failing", PQerrorMessage(c->connection));
            if (failure_count == 1)
                fprintf(stderr, "train_client: retrying after %s", PQerrorMessage(c->connection));

            PQfinish(c->connection);
            sleep(1);
            c->connection = PQconnectdb(c->url);
            c->prepared_count = 0;
        }
    }
    PQfinish(c->connection);
    return NULL;
}

static void read_lines(const char *path, struct workload *w)
{
    FILE *file = fopen(path, "re");
    if (!file)
        fail("could not open file", path);

    while (fgets(w->lines[w->line_count], LINE_BYTES, file)) {
        char *line = w->lines[w->line_count], *end = strchr(line, '\n');
        if (!end)
            fail("a line is too long", line);
        *end = 0;

        bool is_statement = *line && *line != '-';
        if (is_statement && ++w->line_count == LINES_MAX)
            fail("too many statements", path);
    }
    fclose(file);
}

static int parse_count(const char *text)
{
    char *end;
    long count = strtol(text, &end, 10);
    if (end == text || *end || count < 0 || count > INT_MAX)
        fail("invalid number", text);
    return (int)count;
}

int main(int argc, char **argv)
{
    enum { FIRST_URL = 5 };
    if (argc <= FIRST_URL)
        fail("usage", "FILE prepared|extended|simple CLIENTS TRANSACTIONS_OF_EACH URL...");
    struct workload w = {.is_simple = strcmp(argv[2], "simple") == 0,
                         .is_prepared = strcmp(argv[2], "prepared") == 0,
                         .client_count = parse_count(argv[3]),
                         .transaction_count = parse_count(argv[4])};
    if (!w.is_simple && !w.is_prepared && strcmp(argv[2], "extended") != 0)
        fail("unknown protocol", argv[2]);
    if (w.client_count < 1 || w.client_count > CLIENTS_MAX)
        fail("invalid number of clients", argv[3]);
    read_lines(argv[1], &w);

    struct client clients[CLIENTS_MAX];
    for (int i = 0; i < w.client_count; i++) {
        const char *url = argv[FIRST_URL + i % (argc - FIRST_URL)];
        clients[i] = (struct client){.workload = &w, .url = url, .index = i};
        prng_init(&clients[i].prng, (uint64_t)w.transaction_count * CLIENTS_MAX + i);
        int rc = pthread_create(&clients[i].thread, NULL, run_client, &clients[i]);
        if (rc)
            fail("could not start a client", strerror(rc));
    }

    for (int i = 0; i < w.client_count; i++)
        pthread_join(clients[i].thread, NULL);
    return 0;
}
