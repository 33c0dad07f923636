/* test_fan_out.c: parallel calls, and how errors and cancellation reach them. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/runtime/fan_out.h"
#include "tests/support/rt_test.h"

enum { CALLS = 5, ALL_CALLS = (1 << CALLS) - 1 };

struct calls {
    uint32_t started, canceled; /* Each is a mask of indexes. */
    uint32_t failing;
};

/* Ends only when all calls have started, which they cannot do one after the other. */
static int wait_for_all(struct task *task, void *arg, uint32_t index, struct err *err)
{
    struct calls *calls = arg;
    int rc = 0;
    calls->started |= 1U << index;
    do
        rc = task_sleep(task, 1000, err);
    while (!rc && calls->started != ALL_CALLS);
    return rc;
}

static int fail_or_wait(struct task *task, void *arg, uint32_t index, struct err *err)
{
    struct calls *calls = arg;
    if (index == calls->failing)
        return err_set(err, ERR_LOCK_NOT_AVAILABLE, "refused");
    int rc = task_sleep_until(task, TASK_FOREVER, err);
    calls->canceled |= rc ? 1U << index : 0;
    return rc;
}

enum { MANY_CALLS = 3 * FAN_OUT_FIBERS_MAX + 1 };

struct many_calls {
    uint32_t running, running_max;
    uint8_t counts[MANY_CALLS];
};

static int count_call(struct task *task, void *arg, uint32_t index, struct err *err)
{
    struct many_calls *calls = arg;
    calls->counts[index]++;
    if (++calls->running > calls->running_max)
        calls->running_max = calls->running;
    task_yield(task);
    calls->running--;
    return 0;
}

static void check_many_calls(struct task *task)
{
    struct err err;
    struct many_calls calls = {0};
    rt_check(!fan_out(task, "test", MANY_CALLS, count_call, &calls, &err));
    rt_check(calls.running_max == FAN_OUT_FIBERS_MAX);
    for (uint32_t i = 0; i < MANY_CALLS; i++)
        rt_check(calls.counts[i] == 1);
}

static void run_calls(struct task *task, void *arg)
{
    struct err err;
    struct calls calls = {0};
    rt_check(!fan_out(task, "test", 0, wait_for_all, &calls, &err) && !calls.started);
    rt_check(!fan_out(task, "test", CALLS, wait_for_all, &calls, &err));
    rt_check(calls.started == ALL_CALLS);

    calls = (struct calls){.failing = 2};
    rt_check(fan_out(task, "test", CALLS, fail_or_wait, &calls, &err) == ERR_LOCK_NOT_AVAILABLE);
    rt_check(calls.canceled == (ALL_CALLS & ~(1U << 2)));

    calls = (struct calls){.failing = CALLS};
    task_cancel(task, ERR_ADMIN_SHUTDOWN, "stop");
    rt_check(fan_out(task, "test", CALLS, fail_or_wait, &calls, &err) == ERR_ADMIN_SHUTDOWN);
    rt_check(calls.canceled == ALL_CALLS);

    calls = (struct calls){0};
    task_mask(task);
    rt_check(!fan_out(task, "test", CALLS, wait_for_all, &calls, &err));
    task_unmask(task);
    task_cancel_clear(task);

    check_many_calls(task);
}

static void test_fan_out(void **state)
{
    rt_test_run(run_calls, NULL);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_fan_out)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
