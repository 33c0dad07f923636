/* What an operator is told, from what nodes say. */
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "client/cairnctl/cairnctl_cluster.h"
#include "client/cairnctl/cairnctl_json.h"
#include "client/cairnctl/cairnctl_node_name.h"
#include "client/cairnctl/cairnctl_survival.h"

/* One node's answer: who it is, which nodes it believes alive, its replica of group 2. */
static char *answer_of(int node, const char *alive, int leader, int term, int applied,
                       int committed)
{
    char *text;
    int n = asprintf(
        &text,
        "{\"version\":\"0.1\",\"ready\":true,\"node\":%d,\"cluster\":\"c\",\"nodes\":["
        "{\"id\":1,\"votes\":true,\"alive\":%s,\"http\":\"h1:1\"},{\"id\":2,\"votes\":true,"
        "\"alive\":%s},"
        "{\"id\":3,\"votes\":true,\"alive\":%s}],\"groups\":[{\"id\":2,\"leader\":%d,\"term\":%d,"
        "\"applied\":%d,\"committed\":%d,\"quarantined\":false,\"replicas\":[2,3,1],"
        "\"tablets\":[{\"table\":\"a\\\"b\",\"rows\":%d}]}],\"sessions\":[{},{}]}\n",
        node, alive[0] == '1' ? "true" : "false", alive[1] == '1' ? "true" : "false",
        alive[2] == '1' ? "true" : "false", leader, term, applied, committed, node);
    assert_true(n > 0);
    return text;
}

struct scene {
    struct ctl_cluster c;
    char *texts[8];
    int n;
};

static void hear(struct scene *s, char *text)
{
    s->texts[s->n++] = text;
    if (s->n == 1)
        assert_true(cluster_learn(&s->c, text));
    cluster_take(&s->c, text);
}

static void expect(struct scene *s, enum ctl_state state, const char *summary, const char *note)
{
    cluster_judge(&s->c);
    assert_string_equal(s->c.summary, summary);
    assert_int_equal(s->c.state, state);
    assert_string_equal(s->c.groups[0].note, note);
    cluster_done(&s->c);
    for (int i = 0; i < s->n; i++)
        free(s->texts[i]);
    free(s);
}

static void test_all_well(void **state)
{
    struct scene *s = calloc(1, sizeof *s);
    hear(s, answer_of(1, "111", 2, 4, 90, 90));
    hear(s, answer_of(2, "111", 2, 4, 100, 100));
    hear(s, answer_of(3, "111", 2, 4, 95, 99));
    assert_true(cluster_is_behind(&s->c, 1)); /* asked too early: asked again */
    s->c.second_round = true;
    hear(s, answer_of(1, "111", 2, 4, 104, 110));
    hear(s, answer_of(3, "111", 2, 4, 100, 110));
    assert_false(cluster_is_behind(&s->c, 1));
    assert_int_equal(cluster_node(&s->c, 2)->sessions, 2);
    char name[8];
    const char *tablet = json_item(s->c.groups[0].tablets, NULL);
    assert_string_equal(json_text(tablet, "table", name, sizeof name), "a\"b");
    assert_int_equal(json_number(tablet, "rows"), 2); /* the leader's word */
    expect(s, CTL_OK, "healthy: 3 of 3 nodes up, every replica in place", "ok");
}

static void test_one_node_down(void **state)
{
    struct scene *s = calloc(1, sizeof *s);
    hear(s, answer_of(1, "101", 3, 5, 7, 7));
    hear(s, answer_of(3, "101", 3, 5, 7, 7));
    expect(s, CTL_DEGRADED,
           "DEGRADED: 2 of 3 nodes up, 1 of 1 groups miss a replica; everything is served",
           "under-replicated: node 2 is down");
}

static void test_one_node_left(void **state)
{
    struct scene *s = calloc(1, sizeof *s);
    hear(s, answer_of(1, "100", 1, 5, 7, 7)); /* believes that it still leads */
    expect(s, CTL_DOWN, "UNAVAILABLE: 1 of 3 nodes up, 1 of 1 groups serve nothing",
           "no quorum: 1 of 3 replicas");
}

static void test_no_leader_yet(void **state)
{
    struct scene *s = calloc(1, sizeof *s);
    hear(s, answer_of(1, "101", 2, 5, 7, 7));
    hear(s, answer_of(3, "101", 0, 6, 7, 7));
    expect(s, CTL_DOWN, "UNAVAILABLE: 2 of 3 nodes up, 1 of 1 groups serve nothing",
           "no leader yet");
}

static void test_catching_up(void **state)
{
    struct scene *s = calloc(1, sizeof *s);
    hear(s, answer_of(1, "111", 2, 4, 100, 100));
    hear(s, answer_of(2, "111", 2, 4, 100, 100));
    hear(s, answer_of(3, "111", 2, 4, 40, 60));
    expect(s, CTL_DEGRADED,
           "DEGRADED: 3 of 3 nodes up, 1 of 1 groups miss a replica; everything is served",
           "node 3 is 60 entries behind");
}

static void test_killed_a_moment_ago(void **state)
{
    struct scene *s = calloc(1, sizeof *s);
    hear(s, answer_of(1, "111", 2, 4, 100, 100));
    hear(s, answer_of(3, "111", 2, 4, 100, 100)); /* node 2 does not answer, nobody has noticed */
    expect(s, CTL_DEGRADED,
           "DEGRADED: 3 of 3 nodes up (1 silent on the http address), every replica in place",
           "ok");
}

static const char full[] = "{\"node\":%d,\"ready\":true,\"troubles\":[{\"kind\":\"disk_full\"}]}";

/* What a node says keeps it from its work counts; of most of them, for everybody. */
static void test_in_trouble(void **state)
{
    for (int n = 1; n <= 2; n++) {
        struct scene *s = calloc(1, sizeof *s);
        hear(s, answer_of(1, "111", 1, 4, 100, 100));
        hear(s, answer_of(2, "111", 1, 4, 100, 100));
        hear(s, answer_of(3, "111", 1, 4, 100, 100));
        for (int node = 1; node <= n; node++) {
            char *text;
            assert_true(asprintf(&text, full, node) > 0);
            hear(s, text);
        }
        expect(s, n == 1 ? CTL_DEGRADED : CTL_DOWN,
               n == 1 ? "DEGRADED: 3 of 3 nodes up (1 in trouble), every replica in place"
                      : "UNAVAILABLE: 3 of 3 nodes up (2 in trouble), every replica in place",
               "ok");
    }
}

static void test_sql_addresses(void **state)
{
    static const char status[] = "{\"node\":2,\"nodes\":["
                                 "{\"id\":1,\"rpc\":\"[::1]:5\",\"sql\":\"[::]:1\"},"
                                 "{\"id\":2,\"rpc\":\"inner:5\",\"sql\":\"0.0.0.0:2\"},"
                                 "{\"id\":3,\"rpc\":\"inner:6\",\"sql\":\"own:3\"}]}";
    static struct ctl_cluster c = {.url = "http://outer:80/"};
    char address[CTL_ADDRESS_BYTES];
    assert_true(cluster_learn(&c, status));
    assert_string_equal(cluster_sql_address(&c, &c.nodes[0], address), "[::1]:1");
    assert_string_equal(cluster_sql_address(&c, &c.nodes[1], address), "outer:2");
    assert_string_equal(cluster_sql_address(&c, &c.nodes[2], address), "own:3");
}

static void test_survival(void **state)
{
    struct ctl_group group = {.id = 2, .n_replicas = 3, .replicas = {{1}, {2}, {3}}};
    struct ctl_cluster *c = calloc(1, sizeof *c);
    struct ctl_survival survival;
    *c = (struct ctl_cluster){.n_nodes = 4, .n_groups = 1, .groups = &group};
    for (uint32_t i = 0; i < 4; i++)
        c->nodes[i] = (struct ctl_node){.id = i + 1, .answered = true, .votes = i < 3};
    cluster_survival(c, &survival);
    assert_string_equal(survival.text, "survives the loss of any one node");
    c->nodes[0].zone[0] = 'a';
    cluster_survival(c, &survival);
    assert_string_equal(survival.text, "survives the loss of any one node; node 2 has no zone");
    for (int i = 0; i < 4; i++)
        c->nodes[i].zone[0] = "abca"[i];
    cluster_survival(c, &survival);
    assert_true(survival.nodes == 1 && survival.zone);
    c->vote_change_risks_zone = true;
    cluster_survival(c, &survival);
    assert_true(survival.nodes == 1 && !survival.zone);
    assert_non_null(strstr(survival.text, "while the voting nodes change"));
    c->nodes[3].votes = true;
    cluster_survival(c, &survival);
    assert_non_null(strstr(survival.text, "but not of zone a: too few voting nodes"));
    group.replicas[2].node = 4;
    cluster_survival(c, &survival);
    assert_non_null(strstr(survival.text, "but not of zone a: group 2 would lose its quorum"));
    c->nodes[1].answered = false;
    cluster_survival(c, &survival);
    assert_true(survival.nodes == 0 && !survival.zone);
    free(c);
}

/* Nodes 3 to 5 are the largest region, and have one of three votes. */
static void test_majority_of_votes(void **state)
{
    static struct ctl_cluster c = {.n_nodes = 5, .first = 1};
    for (uint32_t i = 0; i < 5; i++)
        c.nodes[i] = (struct ctl_node){.id = i + 1, .alive = i < 2, .votes = i < 3};
    assert_false(cluster_lacks_majority(&c));

    for (int i = 0; i < 5; i++)
        c.nodes[i].alive = i >= 2;
    assert_true(cluster_lacks_majority(&c));
    c.nodes[4].ready = true;
    assert_false(cluster_lacks_majority(&c));

    for (int i = 0; i < 5; i++) {
        c.nodes[i].alive = c.nodes[i].answered = c.nodes[i].ready = true;
        c.nodes[i].troubles = i < 2 ? "[]" : "[{\"kind\":\"majority\"}]";
    }
    cluster_judge(&c);
    assert_int_equal(c.state, CTL_DEGRADED);

    /* A node in trouble can still vote while the others serve. */
    for (int i = 0; i < 5; i++)
        c.nodes[i].troubles = i < 2 ? "[{\"kind\":\"disk_full\"}]" : "[]";
    cluster_judge(&c);
    assert_int_equal(c.state, CTL_DEGRADED);
}

static void test_broken_link(void **state)
{
    struct scene s = {0};
    struct ctl_survival survival;
    for (int node = 1; node <= 3; node++)
        hear(&s, answer_of(node, "111", 2, 1, 10, 10));
    cluster_take(&s.c, "{\"node\":1,\"ready\":true,\"quorum\":true,\"links\":["
                       "{\"peer\":2,\"state\":\"relayed\"},{\"peer\":3,\"state\":\"direct\"}]}");
    cluster_judge(&s.c);
    cluster_survival(&s.c, &survival);
    assert_string_equal(s.c.summary,
                        "DEGRADED: 3 of 3 nodes up, every replica in place; 1 link is broken");
    assert_non_null(strstr(survival.text, "would not survive the loss of node 3"));
    assert_int_equal(survival.nodes, 0);
    cluster_done(&s.c);
    while (s.n)
        free(s.texts[--s.n]);
}

static void test_node_names(void **state)
{
    static const struct ctl_cluster c = {.first = 7,
                                         .n_nodes = 5,
                                         .nodes = {{5, "db-1.east.test:7500", "10.0.0.1:7432"},
                                                   {6, "db-10.east.test:7500"},
                                                   {7, "db-10.west.test:7500"},
                                                   {8, "[fd00::1]:7500", "sql.east.test:7432"},
                                                   {9, "sql:7500"}}};
    static const struct {
        const char *name;
        int count;
        uint32_t id;
    } cases[] = {{"self", 1, 7},     {"DB-1", 1, 5},    {"db-10", 2, 6},  {"db-10.west", 1, 7},
                 {"10.0.0.1", 1, 5}, {"fd00::1", 1, 8}, {"sql", 1, 9},    {"sql:7500", 1, 9},
                 {"db", 0, 0},       {"", 0, 0},        {"10.0.0", 0, 0}, {"sql:1", 0, 0}};
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        uint32_t ids[CTL_NODES_MAX] = {0};
        assert_int_equal(ctl_nodes_named(&c, cases[i].name, ids), cases[i].count);
        assert_int_equal(ids[0], cases[i].id);
    }
}

static void test_largest_cluster(void **state)
{
    char status[RPC_NODES_MAX * 16] = "{\"nodes\":[", *end = strchr(status, 0);
    for (int id = 1; id <= RPC_NODES_MAX; id++)
        end += snprintf(end, 16, "{\"id\":%d}%s", id, id < RPC_NODES_MAX ? "," : "]}");
    struct ctl_cluster *c = calloc(1, sizeof *c);
    cluster_learn(c, status);
    assert_int_equal(c->n_nodes, RPC_NODES_MAX);
    free(c);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_all_well),        cmocka_unit_test(test_one_node_down),
        cmocka_unit_test(test_one_node_left),   cmocka_unit_test(test_no_leader_yet),
        cmocka_unit_test(test_catching_up),     cmocka_unit_test(test_killed_a_moment_ago),
        cmocka_unit_test(test_in_trouble),      cmocka_unit_test(test_sql_addresses),
        cmocka_unit_test(test_survival),        cmocka_unit_test(test_node_names),
        cmocka_unit_test(test_largest_cluster), cmocka_unit_test(test_broken_link),
        cmocka_unit_test(test_majority_of_votes),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
