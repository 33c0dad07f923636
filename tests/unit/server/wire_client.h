/* wire_client.h: a node in this process and a client of it (tests/support/wire.h), for the tests of
 * this folder. Included once; everything is static. The node runs on its own threads; the test is
 * the main thread and blocks on its socket. */
#ifndef CAIRN_TESTS_UNIT_SERVER_WIRE_CLIENT_H
#define CAIRN_TESTS_UNIT_SERVER_WIRE_CLIENT_H

#include <ftw.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "base/os/env_uv.h"
#include "server/node/node.h"
#include "tests/support/wire.h"

struct test_node {
    struct node node;
    struct runtime *runtime;
    char dir[64], store[80], sql[32], rpc[32], http[32];
    uint16_t port, http_port;
    _Atomic int state; /* 1 ready, 2 failed, 3 ended */
};
static struct test_node server;

static uint16_t free_port(void)
{
    struct sockaddr_in a = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    socklen_t len = sizeof a;
    int fd = socket(AF_INET, SOCK_STREAM, 0);
    assert_int_equal(bind(fd, (struct sockaddr *)&a, sizeof a), 0);
    assert_int_equal(getsockname(fd, (struct sockaddr *)&a, &len), 0);
    close(fd);
    return ntohs(a.sin_port);
}

static void note_ready(void *arg)
{
    atomic_store(&server.state, 1);
}

static void note_fail(void *arg, const struct err *err)
{
    fprintf(stderr, "node: %s\n", err->message);
    atomic_store(&server.state, 2);
}

static void note_fatal(void *arg, const struct err *err)
{
    fprintf(stderr, "node: %s\n", err->message);
    abort();
}

static void note_ended(void *arg)
{
}

static int start_server(void **state)
{
    memset(&server, 0, sizeof server);
    strcpy(server.dir, "/tmp/cairn-test-XXXXXX");
    if (!mkdtemp(server.dir))
        return -1;
    snprintf(server.store, sizeof server.store, "%s/store", server.dir);
    server.port = free_port();
    snprintf(server.sql, sizeof server.sql, "127.0.0.1:%u", server.port);
    snprintf(server.rpc, sizeof server.rpc, "127.0.0.1:%u", free_port());
    server.http_port = free_port();
    snprintf(server.http, sizeof server.http, "127.0.0.1:%u", server.http_port);
    server.node.config = (struct node_config){.store = server.store,
                                              .sql = server.sql,
                                              .rpc = server.rpc,
                                              .http = server.http,
                                              .ready = note_ready,
                                              .fail = note_fail,
                                              .fatal = note_fatal,
                                              .ended = note_ended};
    struct env_uv_config env = {.root = server.dir};
    struct runtime_config runtime = {.core_count = 2};
    struct err err;
    if (env_uv_create(&env, &server.node.env, &err))
        return -1;
    atomic_store(&server.node.env->log->level, LOG_ERROR);
    if (runtime_start(server.node.env, &runtime, node_run, &server.node, &server.runtime, &err))
        return -1;
    while (!atomic_load(&server.state))
        usleep(1000);
    return atomic_load(&server.state) == 1 ? 0 : -1;
}

static int remove_one(const char *path, const struct stat *st, int flag, struct FTW *ftw)
{
    return remove(path);
}

static int stop_server(void **state)
{
    node_stop(&server.node);
    runtime_join(server.runtime);
    env_uv_destroy(server.node.env);
    return nftw(server.dir, remove_one, 16, FTW_DEPTH | FTW_PHYS);
}

/* ---- the client ---- */

static void client_connect_port(struct client *c, uint16_t port)
{
    assert_true(client_reach(c, port));
}

static void client_connect(struct client *c)
{
    client_connect_port(c, server.port);
}

static void client_start(struct client *c)
{
    client_connect(c);
    put_message(c, 0, "isssss", 196608, "user", "cairn", "database", "cairn", "");
    client_flush(c);
    char *said = read_until(c, 'Z');
    assert_non_null(strstr(said, "R S S"));
    assert_non_null(strstr(said, "K Z:I"));
}

/* Sends what was put and a Sync, and compares the answers. */
#define check_sync(c, expected)                                                                    \
    (put_message((c), 'S', ""), client_flush(c),                                                   \
     assert_string_equal(read_until((c), 'Z'), (expected)))
#define check_query(c, sql, expected)                                                              \
    (put_message((c), 'Q', "s", (sql)), client_flush(c),                                           \
     assert_string_equal(read_until((c), 'Z'), (expected)))

#endif
