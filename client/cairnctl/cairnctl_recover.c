/* cairnctl_recover.c: shows and confirms the plan of cairn_group_recover(). */
#include "client/cairnctl/cairnctl_recover.h"

#include <libpq-fe.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "client/cairnctl/cairnctl_json.h"
#include "client/cairnctl/cairnctl_sql.h"

enum { SYSTEM_GROUP = 1, ASK_AGAIN_MS = 250, MISSES_MAX = 40, NAME_BYTES = 400 };

static const char risks[] =
    "What may be lost:\n"
    "  - Commits that reached only the nodes that are down. A replica that was in contact with\n"
    "    its leader until they failed lacks at most the commits of the last moment.\n"
    "  - Parts of transactions that span several groups. Their writes in other groups may remain,\n"
    "    so indexes and foreign keys may be inconsistent. Run \"cairnctl check\" afterwards.\n"
    "  - All rows in these groups, even old and unchanged ones, of a table that was created,\n"
    "    rewritten or resharded after the replica last heard from its leader. Large tables are\n"
    "    resharded automatically.\n"
    "  - Parts of prepared transactions. These transactions can then only be rolled back.\n"
    "  - All replication slots. Their consumers must copy their data again.\n"
    "If the nodes that are down return later, their replicas of these groups are deleted. If you\n"
    "can start them now, do that instead, and nothing is lost.\n";

/* The function's JSON result, or an error. */
struct answer {
    char *json;
    char message[400], hint[300], sqlstate[6];
};

static void set_error(struct answer *a, const char *sqlstate, const char *message, const char *hint)
{
    (void)snprintf(a->sqlstate, sizeof a->sqlstate, "%s", sqlstate);
    (void)snprintf(a->message, sizeof a->message, "%.*s", (int)strcspn(message, "\n"), message);
    (void)snprintf(a->hint, sizeof a->hint, "%s", hint ? hint : "");
}

static bool is_refusal(const struct answer *a)
{
    return strcmp(a->sqlstate, "55000") == 0 || strncmp(a->sqlstate, "42", 2) == 0 ||
           strncmp(a->sqlstate, "22", 2) == 0;
}

/* A plan's ID depends on the cluster's, so no other cluster accepts a confirmation. */
static void ask_node(const struct ctl_cluster *c, const struct ctl_node *node,
                     const struct ctl_command *order, struct answer *a)
{
    static const char sql[] = "SELECT pg_catalog.cairn_group_recover($1::int, $2::text, $3::bool)";
    char group[16];
    char id[sizeof c->id];
    (void)snprintf(group, sizeof group, "%u", order->node);
    const char *values[] = {group, order->confirm ? order->confirm : "", order->empty ? "t" : "f"};
    PGconn *conn = ctl_sql_connect(c, node, NULL);
    PGresult *result = PQstatus(conn) == CONNECTION_OK
                           ? PQexecParams(conn, sql, 3, NULL, values, NULL, NULL, 0)
                           : NULL;
    const char *state = PQresultErrorField(result, PG_DIAG_SQLSTATE);
    if (state && strcmp(state, "42883") == 0)
        set_error(a, state, "a node runs an older version of Cairn: upgrade it first", NULL);
    else if (state)
        set_error(a, state, PQresultErrorField(result, PG_DIAG_MESSAGE_PRIMARY),
                  PQresultErrorField(result, PG_DIAG_MESSAGE_HINT));
    else if (PQresultStatus(result) != PGRES_TUPLES_OK)
        set_error(a, "08006", PQerrorMessage(conn), NULL);
    else if (strcmp(json_text(PQgetvalue(result, 0, 0), "cluster", id, sizeof id), c->id) != 0)
        set_error(a, "08006", "from this machine, a node's address leads to another cluster", NULL);
    else
        a->json = strdup(PQgetvalue(result, 0, 0));
    PQclear(result);
    PQfinish(conn);
}

static void ask_any(const struct ctl_cluster *c, const struct ctl_command *order, struct answer *a)
{
    free(a->json);
    a->json = NULL;
    set_error(a, "08006", "no node is up", NULL);
    for (int i = 0; i < c->n_nodes && !a->json && !is_refusal(a); i++)
        if (c->nodes[i].alive && *c->nodes[i].sql)
            ask_node(c, &c->nodes[i], order, a);
}

static void print_tables(const char *tables)
{
    char name[NAME_BYTES];
    const char *first = json_item(tables, NULL);
    printf("  tables:%s", first ? "" : " none");
    for (const char *t = first; t; t = json_item(tables, t))
        printf("%s %s", t == first ? "" : ",", json_text(t, "name", name, sizeof name));
    printf("\n");
}

static void print_replica(const char *group)
{
    printf("  It continues from the replica on node %u, whose log ends at entry %llu.\n",
           (unsigned)json_number(group, "node"),
           (unsigned long long)json_number(group, "last_index"));
    if (json_member(group, "last_contact_ms"))
        printf("  That replica was last in contact with a leader, or led, %llu s ago.\n",
               (unsigned long long)json_number(group, "last_contact_ms") / 1000);
    else
        printf("  That replica has had no contact with a leader since its node started.\n");
    if (json_true(group, "corrupt_log"))
        printf("  Its log is corrupt, and the entries after that one are lost.\n");
}

static void print_no_replica(const char *group)
{
    char obstacle[20], tablespace[NAME_BYTES];
    json_text(group, "obstacle", obstacle, sizeof obstacle);
    json_text(group, "tablespace", tablespace, sizeof tablespace);

    printf("  No replica survives, so it is left as it is.");
    if (!*obstacle)
        printf(" With --empty, it would be created empty.\n");
    else if (strcmp(obstacle, "regions") == 0)
        printf("\n  No node is up in the regions of tablespace \"%s\". To create the group empty,\n"
               "  SET other regions or RESET the policy with ALTER TABLESPACE, and then use "
               "--empty.\n",
               tablespace);
    else
        printf("\n  Every node that may hold it is full, joining or leaving. To create the group "
               "empty,\n"
               "  make room on one of them, and then use --empty.\n");
}

static void print_group(const char *group)
{
    char action[20];
    const char *down = json_member(group, "down");
    const char *first = json_item(down, NULL);
    json_text(group, "action", action, sizeof action);
    bool is_running = strcmp(action, "in_progress") == 0;
    printf("group %u %s", (unsigned)json_number(group, "id"),
           is_running ? "is being recovered" : "has lost its majority");
    for (const char *node = first; node; node = json_item(down, node))
        printf("%s%lu", node == first ? "; nodes down: " : ", ", strtoul(node, NULL, 10));
    printf("\n");
    print_tables(json_member(group, "tables"));
    if (strcmp(action, "use_replica") == 0)
        print_replica(group);
    else if (strcmp(action, "create_empty") == 0)
        printf("  No replica survives. It is created empty, and ALL ITS ROWS ARE LOST.\n");
    else if (!is_running)
        print_no_replica(group);
}

static void print_plan(const struct ctl_command *order, const char *answer)
{
    char plan[20];
    char group[16] = "";
    const char *groups = json_member(answer, "groups");
    for (const char *g = json_item(groups, NULL); g; g = json_item(groups, g))
        print_group(g);
    if (order->confirm || !*json_text(answer, "plan", plan, sizeof plan))
        return;
    if (order->node)
        (void)snprintf(group, sizeof group, " %u", order->node);
    printf("\n%s\nNothing has been changed yet. To recover, run:\n"
           "  cairnctl group recover%s%s --confirm %s --wait\n",
           risks, group, order->empty ? " --empty" : "", plan);
}

static void wait_until_done(const struct ctl_cluster *c, uint64_t until_ms, struct answer *a)
{
    const struct ctl_command look = {0};
    for (int misses = 0; misses < MISSES_MAX && ctl_clock_ms() < until_ms;) {
        ctl_sleep_ms(ASK_AGAIN_MS);
        ask_any(c, &look, a);
        if (a->json && json_true(a->json, "done"))
            return;
        misses = a->json ? 0 : misses + 1;
    }
}

enum ctl_exit ctl_group_recover(const struct ctl_cluster *c, const struct ctl_command *order)
{
    struct answer a = {0};
    char text[400];
    ask_any(c, order, &a);
    if (a.json && !order->json)
        print_plan(order, a.json);
    bool shows_plan = a.json && !order->confirm && json_true(a.json, "changed");
    if (a.json && !shows_plan && order->wait && !json_true(a.json, "done")) {
        (void)fflush(stdout);
        wait_until_done(c, order->until_ms, &a);
    }
    if (!a.json) {
        ctl_print_error(a.message, a.hint, a.sqlstate, order->json);
        return is_refusal(&a) ? CTL_REFUSED : CTL_UNAVAILABLE;
    }
    if (order->json || !shows_plan)
        puts(order->json ? a.json : json_text(a.json, "text", text, sizeof text));
    bool is_done = shows_plan || json_true(a.json, "done");
    free(a.json);
    return is_done ? CTL_DONE : CTL_NOT_YET;
}

void ctl_print_lost_groups(const struct ctl_cluster *c)
{
    bool has_lost = false;
    bool has_dead_node = false;
    for (int i = 0; i < c->n_nodes; i++)
        has_dead_node |= !c->nodes[i].alive;
    for (const struct ctl_group *g = c->groups; g < c->groups + c->n_groups; g++) {
        if (g->state != CTL_DOWN)
            continue;
        if (g->id == SYSTEM_GROUP || !has_dead_node)
            return;
        printf("group %u is unavailable (%s)\n", g->id, g->note);
        if (g->tables)
            print_tables(g->tables);
        has_lost = true;
    }
    if (has_lost)
        printf("start the nodes that are down; if they are permanently lost, run: cairnctl group "
               "recover\n\n");
}
