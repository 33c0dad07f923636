#include "client/cairnctl_node.h"

#include <libpq-fe.h>
#include <stdio.h>
#include <string.h>
#include <time.h>

#include "client/cairnctl_json.h"
#include "client/cairnctl_sql.h"

enum { ANSWER_MAX = 1000, ASK_AGAIN_MS = 250, MISSES_MAX = 8 };

bool ctl_is_node_verb(const char *word)
{
    return strcmp(word, "drain") == 0 || strcmp(word, "decommission") == 0 ||
           strcmp(word, "replace") == 0 || strcmp(word, "recommission") == 0;
}

/* answer: the function's, or why there is none. */
static enum ctl_exit call(PGconn *conn, const struct ctl_order *order, bool dry_run,
                          char answer[ANSWER_MAX])
{
    char sql[120];
    snprintf(sql, sizeof sql, "SELECT pg_catalog.cairn_node_%s(%u, %s)", order->verb, order->node,
             dry_run ? "true" : "false");
    PGresult *result = PQstatus(conn) == CONNECTION_OK ? PQexec(conn, sql) : NULL;
    const char *state = PQresultErrorField(result, PG_DIAG_SQLSTATE);
    const char *hint = PQresultErrorField(result, PG_DIAG_MESSAGE_HINT);
    enum ctl_exit status = CTL_UNAVAILABLE;
    if (PQresultStatus(result) == PGRES_TUPLES_OK) {
        snprintf(answer, ANSWER_MAX, "%s", PQgetvalue(result, 0, 0));
        status = json_true(answer, "done") ? CTL_DONE : CTL_NOT_YET;
    } else if (state && strcmp(state, "42883") == 0) {
        snprintf(answer, ANSWER_MAX, "a node runs an older version of Cairn: upgrade it first\n");
        status = CTL_REFUSED;
    } else if (state) {
        snprintf(answer, ANSWER_MAX, "%s\n%s%s",
                 PQresultErrorField(result, PG_DIAG_MESSAGE_PRIMARY), hint ? hint : "",
                 hint ? "\n" : "");
        if (strcmp(state, "55000") == 0 || strcmp(state, "42704") == 0)
            status = CTL_REFUSED;
    } else {
        snprintf(answer, ANSWER_MAX, "%s", PQerrorMessage(conn));
    }
    PQclear(result);
    return status;
}

static bool is_answer(enum ctl_exit status)
{
    return status == CTL_DONE || status == CTL_NOT_YET;
}

/* A dry run first: from here an address like 127.0.0.1 may be that of another cluster. */
static enum ctl_exit ask_node(const struct ctl_cluster *c, const struct ctl_node *node,
                              const struct ctl_order *order, bool dry_run, char answer[ANSWER_MAX])
{
    char id[sizeof c->id];
    PGconn *conn = ctl_sql_connect(c, node, NULL);
    enum ctl_exit status = call(conn, order, true, answer);
    if (is_answer(status) && strcmp(json_text(answer, "cluster", id, sizeof id), c->id) != 0) {
        snprintf(answer, ANSWER_MAX, "%s is a node of another cluster from here\n", node->sql);
        status = CTL_UNAVAILABLE;
    }
    if (is_answer(status) && !dry_run)
        status = call(conn, order, false, answer);
    PQfinish(conn);
    return status;
}

/* The node it is about last: that one may be going. */
static enum ctl_exit ask_any(const struct ctl_cluster *c, const struct ctl_order *order,
                             bool dry_run, char answer[ANSWER_MAX])
{
    enum ctl_exit status = CTL_UNAVAILABLE;
    snprintf(answer, ANSWER_MAX, "no node is up\n");
    for (int i = 0; i < 2 * c->n_nodes && status == CTL_UNAVAILABLE; i++) {
        const struct ctl_node *node = &c->nodes[i % c->n_nodes];
        if (node->alive && *node->sql && (node->id == order->node) == (i >= c->n_nodes))
            status = ask_node(c, node, order, dry_run, answer);
    }
    return status;
}

/* Each state once. */
static void print_text(const struct ctl_order *order, const char *answer, char last[ANSWER_MAX])
{
    char text[ANSWER_MAX];
    if (order->json || strcmp(json_text(answer, "text", text, sizeof text), last) == 0)
        return;
    printf("%s%s\n", order->dry_run && json_true(answer, "changed") ? "dry run: " : "", text);
    fflush(stdout);
    memcpy(last, text, ANSWER_MAX);
}

/* By dry runs, so that it does not order again what somebody has taken back. */
static enum ctl_exit wait_until_done(const struct ctl_cluster *c, const struct ctl_order *order,
                                     char answer[ANSWER_MAX], char last[ANSWER_MAX])
{
    for (int misses = 0; misses < MISSES_MAX;) {
        nanosleep(&(struct timespec){.tv_nsec = ASK_AGAIN_MS * 1000000L}, NULL);
        enum ctl_exit status = ask_any(c, order, true, answer);
        if (is_answer(status) && json_true(answer, "changed")) {
            snprintf(answer, ANSWER_MAX, "node %u was recommissioned or restarted meanwhile\n",
                     order->node);
            return CTL_REFUSED;
        }
        if (is_answer(status))
            print_text(order, answer, last);
        if (status == CTL_DONE || status == CTL_REFUSED)
            return status;
        misses = status == CTL_UNAVAILABLE ? misses + 1 : 0;
    }
    return CTL_UNAVAILABLE;
}

enum ctl_exit ctl_node_order(const struct ctl_cluster *c, const struct ctl_order *order)
{
    char answer[ANSWER_MAX], last[ANSWER_MAX] = "";
    enum ctl_exit status = ask_any(c, order, order->dry_run, answer);
    if (is_answer(status))
        print_text(order, answer, last);
    if (status == CTL_NOT_YET && order->dry_run)
        status = CTL_DONE;
    if (status == CTL_NOT_YET && order->wait)
        status = wait_until_done(c, order, answer, last);
    if (!is_answer(status))
        fprintf(stderr, "cairnctl: %s", answer);
    else if (order->json)
        puts(answer);
    return status;
}
