/* admin_command.c: calls the SQL function of an administrative command and prints its result. */
#include "client/cairnctl/admin_command.h"

#include <libpq-fe.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "client/backup/backup_env.h"
#include "client/backup/backup_text.h"
#include "client/cairnctl/cairnctl_ask.h"
#include "client/cairnctl/cairnctl_json.h"
#include "client/cairnctl/cairnctl_rebalance.h"
#include "client/cairnctl/cairnctl_sql.h"

enum { ANSWER_MAX = 40000, ASK_AGAIN_MS = 250, MISSES_MAX = 8, BAR_EVERY_US = 1000000 };

/* The SQL function's JSON result, or the message, hint and SQLSTATE of an error. */
struct answer {
    char text[ANSWER_MAX], hint[300], sqlstate[6];
};

uint64_t ctl_clock_ms(void)
{
    return backup_clock_us() / 1000;
}

void ctl_sleep_ms(uint32_t ms)
{
    nanosleep(&(struct timespec){ms / 1000, ms % 1000 * 1000000L}, NULL);
}

void ctl_print_error(const char *message, const char *hint, const char *sqlstate, bool json)
{
    fprintf(stderr, "cairnctl: %s\n%s%s", message, hint, *hint ? "\n" : "");
    if (!json)
        return;
    print_json("{\"error\":\"%s\"", message);
    print_json(",\"hint\":\"%s\"", hint);
    print_json(",\"sqlstate\":\"%s\"}\n", sqlstate);
}

static enum ctl_exit fail(struct answer *a, const char *sqlstate, const char *message)
{
    snprintf(a->text, sizeof a->text, "%.*s", (int)strcspn(message, "\n"), message);
    snprintf(a->sqlstate, sizeof a->sqlstate, "%s", sqlstate);
    a->hint[0] = 0;
    bool is_refusal = strcmp(sqlstate, "55000") == 0 || strncmp(sqlstate, "42", 2) == 0;
    return is_refusal ? CTL_REFUSED : CTL_UNAVAILABLE;
}

static enum ctl_exit call(PGconn *conn, const struct ctl_command *order, bool dry_run,
                          struct answer *a)
{
    char sql[120], node[16] = "";
    const char *last = order->is_read_only ? "" : dry_run ? "true" : "false";
    if (order->has_node)
        snprintf(node, sizeof node, "%u, ", order->node);
    snprintf(sql, sizeof sql, "SELECT pg_catalog.cairn_%s_%s(%s%s)", order->noun, order->verb, node,
             last);
    PGresult *result = PQstatus(conn) == CONNECTION_OK ? PQexec(conn, sql) : NULL;
    const char *state = PQresultErrorField(result, PG_DIAG_SQLSTATE);
    const char *hint = PQresultErrorField(result, PG_DIAG_MESSAGE_HINT);
    enum ctl_exit status;
    if (PQresultStatus(result) == PGRES_TUPLES_OK) {
        snprintf(a->text, sizeof a->text, "%s", PQgetvalue(result, 0, 0));
        status = json_true(a->text, "done") ? CTL_DONE : CTL_NOT_YET;
    } else if (state && strcmp(state, "42883") == 0) {
        status = fail(a, state, "a node runs an older version of Cairn: upgrade it first");
    } else if (state) {
        status = fail(a, state, PQresultErrorField(result, PG_DIAG_MESSAGE_PRIMARY));
        snprintf(a->hint, sizeof a->hint, "%s", hint ? hint : "");
    } else {
        status = fail(a, "08006", PQerrorMessage(conn));
    }
    PQclear(result);
    return status;
}

static bool is_answer(enum ctl_exit status)
{
    return status == CTL_DONE || status == CTL_NOT_YET;
}

/* Runs the command on one node. A dry run comes first to check the cluster ID, because an address
 * such as 127.0.0.1 may lead to a different cluster from this machine. */
static enum ctl_exit ask_node(const struct ctl_cluster *c, const struct ctl_node *node,
                              const struct ctl_command *order, bool dry_run, struct answer *a)
{
    char id[sizeof c->id], why[200];
    PGconn *conn = ctl_sql_connect(c, node, NULL);
    enum ctl_exit status = call(conn, order, true, a);
    if (is_answer(status) && strcmp(json_text(a->text, "cluster", id, sizeof id), c->id) != 0) {
        snprintf(why, sizeof why,
                 "from this machine, address %s leads to a node of another cluster", node->sql);
        status = fail(a, "08006", why);
    }
    if (is_answer(status) && !dry_run && !order->is_read_only)
        status = call(conn, order, false, a);
    PQfinish(conn);
    return status;
}

static bool lacks_function(enum ctl_exit status, const struct answer *a)
{
    return status == CTL_REFUSED && strcmp(a->sqlstate, "42883") == 0;
}

/* Tries the live nodes until one answers. The node that the command targets is tried last, because
 * it may be leaving the cluster. */
static enum ctl_exit ask_any(const struct ctl_cluster *c, const struct ctl_command *order,
                             bool dry_run, struct answer *a)
{
    enum ctl_exit status = fail(a, "08006", "no node is up");
    for (int i = 0; i < 2 * c->n_nodes && (status == CTL_UNAVAILABLE || lacks_function(status, a));
         i++) {
        const struct ctl_node *node = &c->nodes[i % c->n_nodes];
        if (node->alive && *node->sql && (node->id == order->node) == (i >= c->n_nodes))
            status = ask_node(c, node, order, dry_run, a);
    }
    return status;
}

static void print_levels(const char *answer)
{
    const char *nodes = json_member(answer, "nodes");
    printf("the cluster has level %u", (unsigned)json_number(answer, "level"));
    for (const char *n = json_item(nodes, NULL); n; n = json_item(nodes, n)) {
        printf("; node %u ", (unsigned)json_number(n, "id"));
        if (json_true(n, "alive"))
            printf("knows %u", (unsigned)json_number(n, "level"));
        else
            printf("is down");
    }
    printf("\n");
}

static void print_keys(const char *nodes)
{
    printf("node  key   files   plain   older  log\n");
    for (const char *n = json_item(nodes, NULL); n; n = json_item(nodes, n)) {
        printf("%4u  ", (unsigned)json_number(n, "id"));
        if (!json_true(n, "on")) {
            puts(json_true(n, "answered") ? "off" : "did not answer");
            continue;
        }
        printf("%3u  %6u  %6u  %6u  %s%s%s\n", (unsigned)json_number(n, "key"),
               (unsigned)json_number(n, "files"), (unsigned)json_number(n, "plain"),
               (unsigned)json_number(n, "older"), json_true(n, "log_renewed") ? "renewed" : "older",
               json_true(n, "rewriting") ? "  rewriting" : "",
               json_number(n, "unread") ? "  has files that cannot be read" : "");
    }
}

/* Prints the result as text, unless its status text equals `last`, the one printed before. */
static void print_text(const struct ctl_command *order, const char *answer, char last[ANSWER_MAX])
{
    char text[ANSWER_MAX];
    if (order->json || strcmp(json_text(answer, "text", text, sizeof text), last) == 0)
        return;
    backup_progress_clear();
    if (order->is_read_only && json_member(answer, "level"))
        print_levels(answer);
    if (order->is_read_only && json_member(answer, "encryption"))
        print_keys(json_member(answer, "encryption"));
    if (json_member(answer, "data_groups"))
        ctl_rebalance_print(answer);
    printf("%s%s\n", order->dry_run && json_true(answer, "changed") ? "dry run: " : "", text);
    fflush(stdout);
    memcpy(last, text, ANSWER_MAX);
}

/* Counts the groups that the node in `status` leads and of which `holder` has a replica. */
static uint64_t count_led(const char *status, uint32_t holder)
{
    const char *groups = json_member(status, "groups");
    uint32_t leader = cluster_answer_of(status);
    uint64_t count = 0;
    for (const char *g = json_item(groups, NULL); g; g = json_item(groups, g)) {
        const char *list = json_number(g, "leader") == leader ? json_member(g, "replicas") : NULL;
        for (const char *r = json_item(list, NULL); r; r = json_item(list, r))
            count += strtoul(r, NULL, 10) == holder;
    }
    return count;
}

/* Asks the leaders, because the placement plan drops a replica before its copy is complete. */
static const char *count_groups(const struct ctl_cluster *c, const struct ctl_command *order,
                                uint64_t *left)
{
    bool is_drain = strcmp(order->verb, "drain") == 0, is_complete = true;
    struct buf in = {0};
    for (const struct ctl_node *n = c->nodes; is_complete && n < c->nodes + c->n_nodes; n++) {
        char path[48];
        if (!n->alive || (is_drain && n->id != order->node))
            continue;
        snprintf(path, sizeof path, "/status/of?%u&summary", n->id);
        const char *status =
            ctl_ask(c->url, &(struct ctl_question){.path = path, .has_tls = c->has_tls}, &in);
        is_complete = status != NULL;
        *left += count_led(status, order->node);
    }
    buf_done(&in);
    return !is_complete ? NULL : is_drain ? "leaderships" : "replicas";
}

/* Counts the work that remains into *left. Returns its unit, or NULL if it cannot be counted. */
static const char *count_work(const struct ctl_cluster *c, const struct ctl_command *order,
                              const char *answer, uint64_t *left)
{
    const char *list = json_member(answer, "encryption");
    struct ctl_command plan = {"rebalance", "plan", .is_read_only = true};
    struct answer a;
    unsigned done, total;
    for (const char *n = json_item(list, NULL); n; n = json_item(list, n))
        *left += json_number(n, "plain") + json_number(n, "older");
    if (list)
        return "files";
    if (json_member(answer, "replication_factor") &&
        /* NOLINTNEXTLINE(bugprone-unchecked-string-to-number-conversion) */
        sscanf(json_text(answer, "text", a.text, sizeof a.text), "%*[^:]: %u of %u", &done,
               &total) == 2) {
        *left = total - done;
        return "groups";
    }
    if (strcmp(order->noun, "node") == 0)
        return count_groups(c, order, left);
    if (strcmp(order->noun, "rebalance") != 0 || !is_answer(ask_any(c, &plan, true, &a)))
        return NULL;
    list = json_member(a.text, "steps");
    for (const char *step = json_item(list, NULL); step; step = json_item(list, step))
        ++*left;
    return "moves";
}

static void show_bar(const struct ctl_cluster *c, const struct ctl_command *order,
                     const char *answer, struct backup_bar *bar)
{
    uint64_t left = 0;
    if (!isatty(STDERR_FILENO) || backup_clock_us() - bar->shown_us < BAR_EVERY_US)
        return;
    const char *unit = count_work(c, order, answer, &left);
    bar->total = left > bar->total ? left : bar->total;
    bar->done = bar->total - left;
    if (unit && bar->total)
        backup_progress_bar(bar, "%s left: %llu", unit, (unsigned long long)left);
    bar->shown_us = backup_clock_us();
}

/* Polls until the command is complete or the deadline passes. It polls with dry runs, so that it
 * does not reissue a command that an operator has canceled meanwhile. */
static enum ctl_exit wait_until_done(const struct ctl_cluster *c, const struct ctl_command *order,
                                     struct answer *a, char last[ANSWER_MAX])
{
    enum ctl_exit status = CTL_NOT_YET;
    struct backup_bar bar = {0};
    for (int misses = 0; misses < MISSES_MAX && ctl_clock_ms() < order->until_ms;) {
        if (status == CTL_NOT_YET)
            show_bar(c, order, a->text, &bar);
        ctl_sleep_ms(ASK_AGAIN_MS);
        status = ask_any(c, order, true, a);
        if (is_answer(status) && json_true(a->text, "changed")) {
            char why[80];
            snprintf(why, sizeof why, "node %u was recommissioned or restarted in the meantime",
                     order->node);
            bool is_of_node = strcmp(order->noun, "node") == 0;
            return fail(a, "55000",
                        is_of_node ? why : "the operation was canceled in the meantime");
        }
        if (is_answer(status))
            print_text(order, a->text, last);
        if (status == CTL_DONE || status == CTL_REFUSED)
            return status;
        misses = status == CTL_UNAVAILABLE ? misses + 1 : 0;
    }
    return status;
}

enum ctl_exit ctl_command_run(const struct ctl_cluster *c, const struct ctl_command *order)
{
    struct answer a;
    char last[ANSWER_MAX] = "";
    enum ctl_exit status = ask_any(c, order, order->dry_run, &a);
    if (is_answer(status))
        print_text(order, a.text, last);
    if (status == CTL_NOT_YET && order->dry_run && !order->is_read_only)
        status = CTL_DONE;
    if (status == CTL_NOT_YET && order->wait)
        status = wait_until_done(c, order, &a, last);
    backup_progress_clear();
    if (!is_answer(status))
        ctl_print_error(a.text, a.hint, a.sqlstate, order->json);
    else if (order->json)
        puts(a.text);
    return status;
}
