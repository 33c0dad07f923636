/* Calls of helper processes from a plain thread, as simulators make them. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <unistd.h>

#include <cmocka.h>

#include "base/os/helper_process.h"

enum { LARGE_BYTES = 3 << 20, LIMIT_BYTES = 64 << 20 };

static void echo(struct buf_reader *request, struct buf *response)
{
    buf_put(response, request->at, buf_reader_left(request));
    buf_put_u8(response, helper_process_is_self());
}

static void crash(struct buf_reader *request, struct buf *response)
{
    abort();
}

static void hoard(struct buf_reader *request, struct buf *response)
{
    size_t bytes = (size_t)2 * LIMIT_BYTES;
    memset(buf_extend(response, bytes), 1, bytes);
    pause();
}

/* Returns the code of the call. A response must be that of `echo`. */
static int call(helper_fn *fn, size_t len)
{
    struct mem_account account = {.limit_bytes = LIMIT_BYTES};
    struct arena arena;
    arena_init(&arena, &account);
    uint8_t *data = arena_alloc(&arena, len);
    for (size_t i = 0; i < len; i++)
        data[i] = (uint8_t)(i % 251);

    struct buf_reader response;
    struct err err;
    int rc =
        helper_process_call(&(struct helper_request){"f", fn, data, len}, &arena, &response, &err);
    if (!rc) {
        assert_int_equal(buf_reader_left(&response), len + 1);
        assert_memory_equal(response.at, data, len);
        assert_true(response.at[len]);
    }

    arena_done(&arena);
    assert_int_equal(account.used_bytes, 0);
    return rc;
}

static void messages_of_any_size_arrive(void **state)
{
    assert_int_equal(call(echo, LARGE_BYTES), 0);
    for (size_t len = 0; len < LARGE_BYTES; len = 3 * len + 1)
        assert_int_equal(call(echo, len), 0);
}

static void a_crash_fails_one_call(void **state)
{
    assert_int_equal(call(crash, 1), ERR_EXTERNAL_ROUTINE_INVOCATION_EXCEPTION);
    assert_int_equal(call(echo, 1), 0);
}

static void memory_is_limited(void **state)
{
    assert_int_equal(call(hoard, 1), ERR_OUT_OF_MEMORY);
    assert_int_equal(call(echo, 1), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(messages_of_any_size_arrive),
                                       cmocka_unit_test(a_crash_fails_one_call),
                                       cmocka_unit_test(memory_is_limited)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
