/* The HTTP port of a running node: its pages, and what is no request. */
#include "server/http/http_int.h"
#include "tests/unit/server/wire_client.h"

/* The whole answer to `request`; valid until the next call. */
static const char *ask(const char *request, size_t len)
{
    static char answer[1 << 18];
    struct client c;
    size_t got = 0;
    ssize_t n;
    client_connect_port(&c, server.http_port);
    client_send(&c, request, len);
    shutdown(c.fd, SHUT_WR);
    while ((n = recv(c.fd, answer + got, sizeof answer - 1 - got, 0)) > 0)
        got += (size_t)n;
    answer[got] = 0;
    client_close(&c);
    return answer;
}

static const char *get(const char *path)
{
    char request[128];
    return ask(request, (size_t)snprintf(request, sizeof request, "GET %s HTTP/1.1\r\n\r\n", path));
}

static double metric_of(const char *name)
{
    char line[80];
    snprintf(line, sizeof line, "\n%s ", name);
    const char *at = strstr(get("/metrics"), line);
    assert_non_null(at);
    return strtod(at + strlen(line), NULL);
}

static void test_pages(void **state)
{
    assert_non_null(strstr(get("/health"), "HTTP/1.1 200 OK"));
    assert_non_null(strstr(get("/ready"), "\r\n\r\nready\n"));
    assert_non_null(strstr(get("/status"), "\"ready\":true"));
    assert_non_null(strstr(get("/status"), "\"table\":\"catalog objects\""));
    assert_non_null(strstr(get("/nothing"), "HTTP/1.1 404 Not Found"));
}

static void test_metrics(void **state)
{
    double statements = metric_of("cairn_sql_statement_us_count");
    double errors = metric_of("cairn_sql_errors_total");
    double commits = metric_of("cairn_txn_commits_total");
    double synced = metric_of("cairn_log_syncs_total");
    struct client c;
    client_start(&c);
    check_query(&c, "create table t (a int)", "C:CREATE TABLE Z:I");
    check_query(&c, "insert into t values (1)", "C:INSERT 0 1 Z:I");
    check_query(&c, "select 1/0", "T E:22012 Z:I");
    assert_true(metric_of("cairn_sql_sessions") == 1);
    client_close(&c);
    assert_true(metric_of("cairn_sql_statement_us_count") == statements + 3);
    assert_true(metric_of("cairn_sql_errors_total") == errors + 1);
    assert_true(metric_of("cairn_txn_commits_total") == commits + 2);
    assert_true(metric_of("cairn_log_syncs_total") > synced);
    assert_non_null(strstr(get("/metrics"), "\ncairn_group_leads{group=\"1\"} 1\n"));
}

/* A cached plan is made anew once its table is another table: not before, and without being told.
 */
static void test_plans_follow_sizes(void **state)
{
    struct client c;
    const char *name = "cairn_sql_plans_cached_total";
    client_start(&c);
    check_query(&c, "create table g (a int primary key)", "C:CREATE TABLE Z:I");
    check_query(&c, "prepare q as select count(*) from g", "C:PREPARE Z:I");
    check_query(&c, "execute q", "T D:0 C:SELECT 1 Z:I");
    check_query(&c, "insert into g select generate_series(1, 5000)", "C:INSERT 0 5000 Z:I");
    double made = metric_of(name);
    check_query(&c, "execute q", "T D:5000 C:SELECT 1 Z:I");
    for (int i = 0; i < 300 && metric_of(name) == made; i++) {
        usleep(20000);
        check_query(&c, "execute q", "T D:5000 C:SELECT 1 Z:I");
    }
    assert_true(metric_of(name) == made + 1);
    check_query(&c, "explain (costs off) execute q",
                "T D:Aggregate D:  ->  Seq Scan on g C:EXPLAIN Z:I");
    check_query(&c, "drop table g", "C:DROP TABLE Z:I");
    client_close(&c);
}

static void test_garbage(void **state)
{
    static char long_one[20000];
    memset(long_one, 'a', sizeof long_one);
    assert_non_null(strstr(ask("POST /status HTTP/1.1\r\n\r\n", 25), "405 Method Not Allowed"));
    assert_non_null(strstr(ask("\r\n\r\n", 4), "400 Bad Request"));
    ask("\0\377\0\1", 4);
    ask(long_one, sizeof long_one);
    assert_non_null(strstr(get("/health"), "HTTP/1.1 200 OK"));
}

#define POST "POST /api/v1/logout HTTP/1.1\r\nHost: localhost\r\nContent-Type: application/json\r\n"
#define CHUNKED POST "Transfer-Encoding: chunked\r\n\r\n"
#define HEALTH "GET /health HTTP/1.1\r\n"

/* A valid request follows each case, to show whether the connection was kept and stayed in step. */
static void test_framing(void **state)
{
    static const char *const cases[][2] = {
        {HEALTH "\r\n", "200"},
        {HEALTH "Connection: keep-alive\r\n\r\n", "200 200"},
        {HEALTH "Connection: keep-alive\r\nContent-Length: 24\r\n\r\n", "200"},
        {"\r\nGET /health HTTP/1.0\n\n", "200"},
        {"GET http://localhost/api/v1/session HTTP/1.1\r\nHost: other.test\r\n\r\n", "200 200"},
        {"GET /api/v1/session HTTP/1.1\r\nHost: other.test\r\n\r\n", "403 200"},
        {"GET /api/v1/session HTTP/1.1\r\n\r\n", "400 200"},
        {"GET /health HTTP/2.0\r\n\r\n", "505"},
        {"GET /health x HTTP/1.1\r\n\r\n", "400"},
        {HEALTH "Host: a\r\nHost: a\r\n\r\n", "400"},
        {HEALTH "Host: a/b\r\n\r\n", "400"},
        {HEALTH "Name : value\r\n\r\n", "400"},
        {HEALTH "Name: a\r\n b: c\r\n\r\n", "400"},
        {HEALTH "Name: a\rb\r\n\r\n", "400"},
        {HEALTH "Host: other.test\r\n\r\n", "200"},
        {POST "Content-Length: 2\r\n\r\n{}", "200 200"},
        {POST "Content-Length: 2\r\nConnection: TE, Close\r\n\r\n{}", "200"},
        {POST "Content-Length: 2\r\nExpect: 100-continue\r\n\r\n{}", "100 200 200"},
        {POST "Content-Length: 99999999999999999999999\r\nExpect: 100-continue\r\n\r\n", "413"},
        {POST "Content-Length: 100\r\n\r\n{}", "408"},
        {POST "Content-Length: +2\r\n\r\n{}", "400"},
        {POST "Content-Length:\r\n\r\n", "400"},
        {POST "Content-Length: 2\r\nContent-Length: 0\r\n\r\n{}", "400"},
        {POST "Content-Length: 5\r\nTransfer-Encoding: chunked\r\n\r\n0\r\n\r\n", "400"},
        {POST "Transfer-Encoding: chunked, gzip\r\n\r\n", "400"},
        {POST "Transfer-Encoding: gzip, chunked\r\n\r\n", "501"},
        {CHUNKED "1;name=value\r\n{\r\n01\r\n}\r\n0\r\nTrailer: 1\r\n\r\n", "200 200"},
        {CHUNKED "1\r\n{}\r\n0\r\n\r\n", "400"},
        {CHUNKED "2\n{}\n0\n\n", "400"},
        {CHUNKED "0x2\r\n{}\r\n0\r\n\r\n", "400"},
        {CHUNKED "ffffffffffffffff\r\n", "413"},
    };
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        struct buf request = {0}, statuses = {0};
        buf_printf(&request, "%s" HEALTH "\r\n", cases[i][0]);
        for (const char *at = ask(buf_text(&request), request.len); at; at = strchr(at, '\n')) {
            at += *at == '\n';
            if (strncmp(at, "HTTP/1.1 ", 9) == 0)
                buf_printf(&statuses, "%s%.3s", statuses.len ? " " : "", at + 9);
        }
        if (strcmp(buf_text(&statuses), cases[i][1]) != 0)
            fail_msg("got %s instead of %s for %s", buf_text(&statuses), cases[i][1], cases[i][0]);
        buf_done(&request);
        buf_done(&statuses);
    }
}

/* An HTTP port that was opened for metrics must not expose a SQL port that was kept private. */
static void test_private_sql_port(void **state)
{
    assert_false(origin_reaches_sql_port("192.0.2.9:5000", "0.0.0.0", "127.0.0.1:7432"));
    assert_false(origin_reaches_sql_port("[2001:db8::9]:5000", "::", "192.0.2.1:7432"));
    assert_true(origin_reaches_sql_port("[::1]:5000", "::", "127.0.0.1:7432"));
    assert_true(origin_reaches_sql_port("192.0.2.9:5000", "192.0.2.1", "192.0.2.1:7432"));
    assert_true(origin_reaches_sql_port("192.0.2.9:5000", "192.0.2.1", "[::]:7432"));
}

/* Connections that say nothing keep nobody out: the oldest of them makes room. */
static void test_silent_crowd(void **state)
{
    enum { CROWD = 300 };
    static struct client crowd[CROWD];
    for (int i = 0; i < CROWD; i++)
        client_connect_port(&crowd[i], server.http_port);
    assert_non_null(strstr(get("/health"), "HTTP/1.1 200 OK"));
    for (int i = 0; i < CROWD; i++)
        client_close(&crowd[i]);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_pages),
                                       cmocka_unit_test(test_metrics),
                                       cmocka_unit_test(test_plans_follow_sizes),
                                       cmocka_unit_test(test_garbage),
                                       cmocka_unit_test(test_framing),
                                       cmocka_unit_test(test_private_sql_port),
                                       cmocka_unit_test(test_silent_crowd)};
    return cmocka_run_group_tests(tests, start_server, stop_server);
}
