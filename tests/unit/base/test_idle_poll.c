/* Tests when an idle core polls for the next request instead of sleeping. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/runtime/idle_poll.h"

#define US UINT64_C(1000)
#define SECOND (1000 * 1000 * US)

/* Simulates n statements of 20 us, each after a pause. Returns the time at which the last one
 * ended. */
static mono_ns serve(struct idle_poll *idle, mono_ns now, int n, uint64_t pause_ns)
{
    for (int i = 0; i < n; i++) {
        idle_poll_note_work(idle, now + pause_ns, now + pause_ns + 20 * US);
        now += pause_ns + 20 * US;
    }
    return now;
}

static void test_few_requests_find_it_asleep(void **state)
{
    struct idle_poll idle = {0};
    mono_ns now = SECOND;
    assert_false(idle_poll_is_worthwhile(&idle, now));
    for (int i = 0; i < 100; i++) { /* Each request takes two event loop iterations. */
        now = serve(&idle, serve(&idle, now, 1, 1000 * US), 1, 10 * US);
        assert_false(idle_poll_is_worthwhile(&idle, now));
    }
}

static void test_it_follows_a_quick_client(void **state)
{
    struct idle_poll idle = {0};
    mono_ns now = serve(&idle, SECOND, 10, 60 * US);
    assert_true(idle_poll_is_worthwhile(&idle, now + IDLE_POLL_NS - 1));
    assert_false(idle_poll_is_worthwhile(&idle, now + IDLE_POLL_NS));
    for (int i = 0; i < 100; i++) { /* Simulate transactions with a slow WAL sync. */
        now = serve(&idle, serve(&idle, now, 6, 60 * US), 1, 5000 * US);
        assert_true(idle_poll_is_worthwhile(&idle, now));
    }
    now = serve(&idle, now, 3, 5000 * US);
    assert_false(idle_poll_is_worthwhile(&idle, now));
}

static void test_it_leaves_the_cpu_to_others(void **state)
{
    struct idle_poll idle = {0};
    mono_ns now = serve(&idle, SECOND, 10, 80 * US);
    idle_poll_note_offer(&idle, now, now + US);
    assert_true(idle_poll_is_worthwhile(&idle, now + US));

    idle_poll_note_offer(&idle, now, now + 1000 * US);
    now = serve(&idle, now + 1000 * US, 10 * IDLE_POLL_SHORT_TIMES - 1, 80 * US);
    assert_false(idle_poll_is_worthwhile(&idle, now));
    now = serve(&idle, now, 1, 80 * US);
    assert_true(idle_poll_is_worthwhile(&idle, now));

    /* Simulate a process that was suspended for an hour. */
    idle_poll_note_offer(&idle, now, now + 3600 * SECOND);
    now = serve(&idle, now + 3601 * SECOND, 10, 80 * US);
    assert_true(idle_poll_is_worthwhile(&idle, now));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_few_requests_find_it_asleep),
        cmocka_unit_test(test_it_follows_a_quick_client),
        cmocka_unit_test(test_it_leaves_the_cpu_to_others),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
