/* test_mem.c: tests that an allocation either succeeds or aborts the process with a message. */
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cmocka.h>

#include "base/mem.h"

/* By default, a sanitizer ends the process instead of letting an allocation fail. */
#if defined(__SANITIZE_ADDRESS__)
#define SANITIZER_OPTIONS __asan_default_options
#elif defined(__SANITIZE_THREAD__)
#define SANITIZER_OPTIONS __tsan_default_options
#endif
#ifdef SANITIZER_OPTIONS
const char *SANITIZER_OPTIONS(void);
const char *SANITIZER_OPTIONS(void)
{
    return "allocator_may_return_null=1";
}
#endif

static void test_taken(void **state)
{
    uint64_t *a = mem_zalloc(100, sizeof *a);
    for (int i = 0; i < 100; i++)
        assert_int_equal(a[i], 0);
    a[99] = 7;
    a = mem_resize(a, 100000 * sizeof *a);
    assert_int_equal(a[99], 7);
    free(a);

    char *text = mem_strdup("cairn");
    assert_string_equal(text, "cairn");
    free(text);

    uint8_t *apart = mem_zalloc_apart(65);
    assert_int_equal((uintptr_t)apart % 64, 0);
    assert_int_equal(apart[127], 0);
    free(apart);

    void *nothing[] = {mem_alloc(0), mem_zalloc(0, 8), mem_resize(NULL, 0)};
    for (int i = 0; i < 3; i++) {
        assert_non_null(nothing[i]);
        free(nothing[i]);
    }
}

/* Allocates memory in a child process and captures its stderr in `said`. Returns the signal that
 * killed the child, or 0. */
static int run_out(size_t count, size_t bytes, char *said, size_t size)
{
    int ends[2], status = 0;
    assert_int_equal(pipe(ends), 0);
    pid_t child = fork();
    if (child == 0) {
        dup2(ends[1], STDERR_FILENO);
        signal(SIGABRT, SIG_DFL);
        free(mem_zalloc(count, bytes));
        _exit(0);
    }
    close(ends[1]);
    assert_int_equal(waitpid(child, &status, 0), child);
    ssize_t n = read(ends[0], said, size - 1);
    said[n > 0 ? n : 0] = 0;
    close(ends[0]);
    return WIFSIGNALED(status) ? WTERMSIG(status) : 0;
}

static void test_refused(void **state)
{
    char said[1000];
    assert_int_equal(run_out(1, SIZE_MAX / 2, said, sizeof said), SIGABRT);
    assert_non_null(strstr(said, "cairn: out of memory"));
    /* The total size overflows size_t. */
    assert_int_equal(run_out(SIZE_MAX / 4, 8, said, sizeof said), SIGABRT);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_taken),
                                       cmocka_unit_test(test_refused)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
