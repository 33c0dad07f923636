#include "tests/sql/rand_command.h"

#include <assert.h>
#include <poll.h>
#include <stdlib.h>
#include <string.h>

static void drop_notice(void *arg, const char *message)
{
    (void)arg;
    (void)message;
}

static PGconn *open_session(const struct side *side, int index, const char *timeout)
{
    /* The second dbname replaces the database of the URL unless it is empty. */
    const char *const keys[] = {"dbname", "dbname", NULL};
    const char *const values[] = {side->urls[index], side->database, NULL};
    PGconn *conn = PQconnectdbParams(keys, values, 1);
    if (PQstatus(conn) != CONNECTION_OK) {
        fprintf(stderr, "rand: %s", PQerrorMessage(conn));
        exit(2);
    }
    PQsetNoticeProcessor(conn, drop_notice, NULL);
    PQclear(PQexec(conn, timeout));
    if (side->setting)
        PQclear(PQexec(conn, side->setting));
    return conn;
}

void rand_connect(struct side *side)
{
    for (int i = 0; i < side->n_conns; i++) {
        PQfinish(side->conns[i]);
        side->conns[i] = open_session(side, i, "SET statement_timeout = 5000");
    }
}

/* Prints the answers to the statements that were sent last. */
static void print_answers(PGconn *conn, FILE *out)
{
    for (PGresult *res; (res = PQgetResult(conn)); PQclear(res)) {
        const char *state = PQresultErrorField(res, PG_DIAG_SQLSTATE);
        if (PQresultStatus(res) == PGRES_TUPLES_OK)
            rand_print_rows(res, true, false, out);
        if (PQresultStatus(res) == PGRES_FATAL_ERROR)
            fprintf(out, "ERROR %s\n", state ? state : "08006");
        else
            fprintf(out, "%s\n", PQcmdStatus(res));
    }
}

/* ---- databases ---- */

static void use_database(struct side *side, const char *name)
{
    snprintf(side->database, sizeof side->database, "%s", name);
    rand_connect(side);
}

/* Runs a statement without a time limit. If it fails, prints the error and returns false. */
static bool administer(struct side *side, const char *verb, const char *name, const char *rest,
                       FILE *out)
{
    char sql[256];
    snprintf(sql, sizeof sql, "%s \"%s\" %s", verb, name, rest);
    PQclear(PQexec(side->conns[0], "SET statement_timeout = 0"));
    PGresult *res = PQexec(side->conns[0], sql);
    bool is_done = PQresultStatus(res) == PGRES_COMMAND_OK;
    if (!is_done)
        fprintf(out, "%s: %s", sql, PQresultErrorMessage(res));
    PQclear(res);
    return is_done;
}

/* The databases are named after that of the URL, with _a and _b in turn. */
static void replace_database(struct side *side, bool is_copy, FILE *out)
{
    char old[sizeof side->database], name[sizeof old], source[sizeof old + 16] = "";
    memcpy(old, side->database, sizeof old);
    use_database(side, "");
    snprintf(name, sizeof name, "%.60s_a", PQdb(side->conns[0]));
    if (strcmp(name, old) == 0)
        name[strlen(name) - 1] = 'b';
    if (is_copy)
        snprintf(source, sizeof source, "TEMPLATE \"%s\"", old);
    administer(side, "DROP DATABASE IF EXISTS", name, "WITH (FORCE)", out);
    bool is_created = administer(side, "CREATE DATABASE", name, source, is_copy ? out : stderr);
    if (!is_created && !is_copy)
        exit(2);
    if (is_created && *old)
        administer(side, "DROP DATABASE", old, "WITH (FORCE)", out);
    use_database(side, is_created ? name : old);
}

void rand_drop_database(struct side *side)
{
    char old[sizeof side->database];
    if (!*side->database)
        return;
    memcpy(old, side->database, sizeof old);
    use_database(side, "");
    administer(side, "DROP DATABASE", old, "WITH (FORCE)", stderr);
}

/* ---- schedules ---- */

static bool has_answer(PGconn *conn, int wait_ms)
{
    struct pollfd input = {.fd = PQsocket(conn), .events = POLLIN};
    if (PQisBusy(conn) && poll(&input, 1, wait_ms) > 0 && !PQconsumeInput(conn))
        return true;
    return !PQisBusy(conn);
}

/* The observer is another session of the same node. */
static void wait_until_blocked(PGconn *conn, PGconn *observer)
{
    char sql[128];
    snprintf(sql, sizeof sql,
             "SELECT FROM pg_stat_activity WHERE pid = %d AND wait_event_type = 'Lock'",
             PQbackendPID(conn));
    for (bool is_blocked = false; !is_blocked && !has_answer(conn, 3);) {
        PGresult *res = PQexec(observer, sql);
        is_blocked = PQntuples(res) > 0;
        PQclear(res);
    }
}

static void repeat_query(PGconn *conn, const char *sql, PGconn *other, FILE *out)
{
    char *previous = NULL;
    for (bool is_last = false; !is_last;) {
        char *answer = NULL;
        size_t size;
        FILE *stream = open_memstream(&answer, &size);
        is_last = has_answer(other, 0);
        PQsendQuery(conn, sql);
        print_answers(conn, stream);
        fclose(stream);
        if (!previous || strcmp(previous, answer) != 0)
            fputs(answer, out);
        free(previous);
        previous = answer;
    }
    free(previous);
}

static void run_schedule(struct side *side, char *lines, FILE *out)
{
    int nodes[2] = {side->at, (side->at + 1) % side->n_conns};
    /* A timeout within a schedule counts as a difference, so only a hang may reach it. */
    static const char timeout[] = "SET statement_timeout = '2min'";
    PGconn *sessions[2] = {open_session(side, nodes[0], timeout),
                           open_session(side, nodes[1], timeout)};
    char *rest;
    for (char *line = strtok_r(lines, "\n", &rest); line; line = strtok_r(NULL, "\n", &rest)) {
        int who = line[0] == 'b';
        char sign = line[1];
        assert(sign && strchr("><!&*", sign));
        fprintf(out, "%.24s\n", line);
        if (strchr(">!&", sign) && !PQsendQuery(sessions[who], line + 2))
            fputs(PQerrorMessage(sessions[who]), out);
        if (sign == '&')
            wait_until_blocked(sessions[who], side->conns[nodes[who]]);
        else if (sign == '*')
            repeat_query(sessions[who], line + 2, sessions[!who], out);
        else if (sign != '!')
            print_answers(sessions[who], out);
    }
    PQfinish(sessions[0]);
    PQfinish(sessions[1]);
}

void rand_command(struct side *side, char *text, FILE *out)
{
    static const char schedule[] = "\\schedule\n";
    if (strncmp(text, schedule, strlen(schedule)) == 0) {
        run_schedule(side, text + strlen(schedule), out);
    } else if (strcmp(text, "\\new_database") == 0) {
        replace_database(side, false, out);
    } else if (strcmp(text, "\\copy_database") == 0) {
        if (side->cairn)
            replace_database(side, true, out);
    } else {
        assert(strcmp(text, "\\reopen") == 0);
        /* NOLINTNEXTLINE(cert-env33-c): the option is a shell command. */
        /* NOLINTNEXTLINE(bugprone-command-processor): the test supplies a shell command. */
        if (side->reopen && system(side->reopen) != 0)
            fputs("The command of --reopen has failed.\n", out);
        rand_connect(side);
    }
}
