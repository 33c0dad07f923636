/* Tests the admission queue, in which statements wait for CPU and memory. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/mem.h"
#include "base/runtime/admit_queue.h"
#include "tests/support/rt_test.h"

#define MB (UINT64_C(1) << 20)

struct world {
    struct mem_pool pool;
    struct mem_account top;
    struct admit_queue *queue;
    int admitted_count;
};

/* A statement that requests admission and then runs or sleeps until it is canceled. */
struct client {
    struct world *world;
    double cost_us;
    uint64_t bytes;
    bool sleeps;
    struct task *task;
    struct admit_ticket ticket;
    struct mem_account account;
    int position; /* The position in the order of admission, from 1, or 0 until admitted. */
    int code;
};

static void run_client(struct task *task, void *arg)
{
    struct client *c = arg;
    struct err err;
    c->account.parent = &c->world->top;
    struct admit_statement statement = {&c->account, c->world->pool.limit_bytes, false};
    admit_begin(task, c->world->queue, &c->ticket, &statement);
    c->code = admit_expect(task, c->cost_us, &err);
    if (!c->code)
        c->code = admit_check(task, c->bytes, &err);
    if (!c->code) {
        rt_check(mem_charge(&c->account, c->bytes));
        c->position = ++c->world->admitted_count;
    }
    while (!task_is_cancelled(task)) {
        if (c->sleeps)
            task_park(task, TASK_FOREVER);
        else
            task_yield(task);
    }
    mem_release(&c->account, c->account.used_bytes);
    admit_end(&c->ticket);
}

static void open_world(struct world *world, uint32_t slot_count)
{
    *world = (struct world){.pool.limit_bytes = 100 * MB};
    world->top = mem_pool_account(&world->pool);
    world->queue = admit_queue_create(&world->pool, slot_count);
}

/* Starts a client, and returns once it is admitted or waiting. */
static void start(struct task *task, struct world *world, struct client *c)
{
    c->world = world;
    c->task = task_spawn_joinable(task->core, TASK_TXN, "client", run_client, c);
    while (!c->position && c->ticket.wait == ADMIT_WAIT_NONE)
        task_yield(task);
}

static void await_admission(struct task *task, const struct client *c)
{
    struct err err;
    while (!c->position)
        rt_ok(task_sleep(task, 1000000, &err), &err);
}

static void stop(struct task *task, struct client *c)
{
    task_cancel(c->task, ERR_QUERY_CANCELED, "canceled");
    task_join(task, c->task);
}

static void order_body(struct task *task, void *arg)
{
    struct world world;
    struct client holder = {.cost_us = 2e4}, slow = {.cost_us = 1e9}, quick = {.cost_us = 2e4};
    struct client point = {.cost_us = 10};
    open_world(&world, 1);
    start(task, &world, &holder);
    start(task, &world, &slow);
    start(task, &world, &quick);
    rt_check(slow.ticket.wait == ADMIT_WAIT_CPU && quick.ticket.wait == ADMIT_WAIT_CPU);
    start(task, &world, &point);
    rt_check(point.position == 2 && !point.ticket.has_entered);
    stop(task, &point);
    stop(task, &holder);
    await_admission(task, &quick);
    rt_check(slow.ticket.wait == ADMIT_WAIT_CPU);
    stop(task, &slow);
    rt_check(slow.code == ERR_QUERY_CANCELED && !slow.position);
    stop(task, &quick);
    admit_queue_destroy(world.queue);
}

static void test_short_statements_go_first(void **state)
{
    rt_test_run(order_body, NULL);
}

static void memory_body(struct task *task, void *arg)
{
    struct world world;
    struct client large = {.bytes = 20 * MB}, second = {.bytes = 20 * MB},
                  small = {.bytes = 8 * MB};
    open_world(&world, 1);
    start(task, &world, &large);
    start(task, &world, &second);
    start(task, &world, &small);
    rt_check(second.ticket.wait == ADMIT_WAIT_MEMORY && small.position == 2);
    /* What the small statement holds does not keep the primary from reaching the limit. */
    rt_check(mem_has_room(&large.account, 79 * MB));
    stop(task, &large);
    await_admission(task, &second);
    stop(task, &second);
    stop(task, &small);
    rt_check(mem_pool_used(&world.pool) == 0);
    admit_queue_destroy(world.queue);
}

static void test_memory_is_waited_for(void **state)
{
    rt_test_run(memory_body, NULL);
}

static void blocked_body(struct task *task, void *arg)
{
    struct world world;
    struct client blocked = {.cost_us = 2e4, .bytes = 20 * MB, .sleeps = true};
    struct client needs_slot = {.cost_us = 2e4}, needs_memory = {.bytes = 20 * MB};
    open_world(&world, 1);
    start(task, &world, &blocked);
    start(task, &world, &needs_slot);
    await_admission(task, &needs_slot);
    stop(task, &needs_slot);
    start(task, &world, &needs_memory);
    await_admission(task, &needs_memory);
    rt_check(blocked.account.used_bytes == 20 * MB);
    stop(task, &needs_memory);
    stop(task, &blocked);
    admit_queue_destroy(world.queue);
}

static void test_blocked_statement_is_passed(void **state)
{
    rt_test_run(blocked_body, NULL);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_short_statements_go_first),
        cmocka_unit_test(test_memory_is_waited_for),
        cmocka_unit_test(test_blocked_statement_is_passed),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
