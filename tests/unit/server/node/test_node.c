/* A node's life where the tests of the program do not reach: asked to stop before its main fiber
 * runs, as by a SIGTERM that comes while the process starts. */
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

struct seen {
    _Atomic int ready, failed, ended;
};

static void note_ready(void *arg)
{
    atomic_fetch_add(&((struct seen *)arg)->ready, 1);
}

static void note_fail(void *arg, const struct err *err)
{
    fprintf(stderr, "node: %s\n", err->message);
    atomic_fetch_add(&((struct seen *)arg)->failed, 1);
}

static void note_fatal(void *arg, const struct err *err)
{
    fprintf(stderr, "node: %s\n", err->message);
    abort();
}

static void note_ended(void *arg)
{
    atomic_fetch_add(&((struct seen *)arg)->ended, 1);
}

static int remove_one(const char *path, const struct stat *st, int flag, struct FTW *ftw)
{
    return remove(path);
}

static void test_stop_before_start(void **state)
{
    static struct node node;
    struct seen seen = {0};
    char dir[] = "/tmp/cairn-test-XXXXXX", store[64];
    assert_non_null(mkdtemp(dir));
    snprintf(store, sizeof store, "%s/store", dir);
    node.config = (struct node_config){.store = store,
                                       .sql = "127.0.0.1:0",
                                       .rpc = "127.0.0.1:0",
                                       .ready = note_ready,
                                       .fail = note_fail,
                                       .fatal = note_fatal,
                                       .ended = note_ended,
                                       .arg = &seen};
    struct env_uv_config env = {.root = dir};
    struct runtime_config config = {.core_count = 2};
    struct runtime *runtime;
    struct err err;
    assert_int_equal(env_uv_create(&env, &node.env, &err), 0);
    node_stop(&node);
    assert_int_equal(runtime_start(node.env, &config, node_run, &node, &runtime, &err), 0);
    runtime_join(runtime);
    env_uv_destroy(node.env);
    assert_int_equal(atomic_load(&seen.ready), 0);
    assert_int_equal(atomic_load(&seen.failed), 0); /* to be stopped is no failure */
    assert_int_equal(atomic_load(&seen.ended), 1);
    assert_int_equal(nftw(dir, remove_one, 16, FTW_DEPTH | FTW_PHYS), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_stop_before_start)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
