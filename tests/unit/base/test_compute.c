#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/runtime/compute.h"
#include "tests/support/rt_test.h"

/* Somebody who wants the core all the time, and counts how often he gets it. */
struct other {
    bool stop;
    int turns;
};

static void run_other(struct task *task, void *arg)
{
    struct other *o = arg;
    while (!o->stop) {
        o->turns++;
        task_yield(task);
    }
}

static int work(int rounds, struct err *err)
{
    for (int i = 0; i < rounds; i++) {
        int rc = compute_check(1000, err);
        if (rc)
            return rc;
    }
    return 0;
}

static void way_body(struct task *task, void *arg)
{
    struct err err = {0};
    struct other o = {0};
    struct task *other = task_spawn_joinable(task->core, TASK_TXN, "other", run_other, &o);
    task_yield(task);
    int before = o.turns;
    rt_ok(work(100, &err), &err);
    rt_check(o.turns == before); /* nobody said that it may be interrupted */
    bool was = compute_open(task);
    rt_check(!was);
    rt_ok(work(100, &err), &err);
    rt_check(o.turns >= before + 10);
    before = o.turns;
    was = compute_hold(task);
    rt_check(was);
    rt_ok(work(100, &err), &err);
    rt_check(o.turns == before);
    compute_close(task, was);
    compute_tick(10000);
    rt_check(o.turns > before);
    compute_close(task, false);
    o.stop = true;
    task_join(task, other);
}

static void test_gives_way(void **state)
{
    rt_test_run(way_body, NULL);
}

static void cancel_it(struct task *task, void *arg)
{
    task_cancel(arg, ERR_QUERY_CANCELED, "canceling statement due to user request");
}

/* The core's clock stands still while a fiber runs: neither end may depend on it. */
static void end_body(struct task *task, void *arg)
{
    struct err err = {0};
    compute_open(task);
    task_spawn(task->core, TASK_TXN, "cancel", cancel_it, task);
    rt_check(work(1000000000, &err) == ERR_QUERY_CANCELED);
    rt_check(strstr(err.message, "user request") != NULL);
    task_cancel_clear(task);
    task_deadline_set(task, env_mono_ns(task->env) + 3000000, ERR_QUERY_CANCELED,
                      "canceling statement due to statement timeout");
    rt_check(work(1000000000, &err) == ERR_QUERY_CANCELED);
    rt_check(strstr(err.message, "timeout") != NULL);
    task_deadline_set(task, env_mono_ns(task->env) + 3000000, ERR_QUERY_CANCELED, "too late");
    while (!compute_check(0, &err)) /* a check without work of its own answers for the tick */
        compute_tick(1000);
    rt_check(err.code == ERR_QUERY_CANCELED);
    rt_check(compute_over(1000));
    cancel_it(task, task); /* A passed deadline does not hide a cancellation. */
    rt_check(task_check(task, &err) && strstr(err.message, "user request"));
    task_cancel_clear(task);
    task_deadline_set(task, TASK_FOREVER, 0, NULL);
    rt_ok(work(10, &err), &err);
    compute_close(task, false);
}

static void test_ends(void **state)
{
    rt_test_run(end_body, NULL);
}

static void long_job(struct task *task, void *arg)
{
    *(int *)arg = work(2000000000, &(struct err){0});
}

static void short_job(struct task *task, void *arg)
{
    *(int *)arg = work(10, &(struct err){0});
}

static void job_body(struct task *task, void *arg)
{
    int rc = -1;
    job_run_cancelable(task, short_job, &rc);
    rt_check(rc == 0);
    task_spawn(task->core, TASK_TXN, "cancel", cancel_it, task);
    job_run_cancelable(task, long_job, &rc);
    rt_check(rc == ERR_QUERY_CANCELED);
    task_cancel_clear(task);
    task_deadline_set(task, env_mono_ns(task->env) + 3000000, ERR_QUERY_CANCELED, "too late");
    job_run_cancelable(task, long_job, &rc);
    rt_check(rc == ERR_QUERY_CANCELED);
    task_deadline_set(task, TASK_FOREVER, 0, NULL);
    job_run_cancelable(task, short_job, &rc); /* the thread has forgotten it */
    rt_check(rc == 0);
}

static void test_jobs_hear_of_it(void **state)
{
    rt_test_run(job_body, NULL);
}

static void test_outside_of_fibers(void **state)
{
    struct err err = {0};
    assert_int_equal(work(100, &err), 0);
    size_t n = 3 * 1024 * 1024 + 17;
    char *a = malloc(n), *b = calloc(1, n);
    assert_non_null(a);
    assert_non_null(b);
    for (size_t i = 0; i < n; i++)
        a[i] = (char)(i * 31 >> 3);
    compute_copy(b, a, n);
    assert_memory_equal(a, b, n);
    free(a);
    free(b);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_gives_way),
        cmocka_unit_test(test_ends),
        cmocka_unit_test(test_jobs_hear_of_it),
        cmocka_unit_test(test_outside_of_fibers),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
