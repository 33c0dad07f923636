/* Host name lookups. This program replaces getaddrinfo, so no name server is asked. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <arpa/inet.h>
#include <cmocka.h>
#include <netdb.h>
#include <unistd.h>

#include "base/os/env_uv_int.h"
#include "tests/support/rt_test.h"

#define MS UINT64_C(1000000)

/* Names that start with "slow" block while `is_blocked` is set. Every name resolves to `address`,
 * or fails if that is 0. */
static _Atomic bool is_blocked;
static _Atomic uint32_t address;
static _Atomic int blocked_count;

/* NOLINTNEXTLINE(readability-inconsistent-declaration-parameter-name) */
int getaddrinfo(const char *host, const char *service, const struct addrinfo *hints,
                struct addrinfo **out)
{
    if (strncmp(host, "slow", 4) == 0) {
        blocked_count++;
        while (is_blocked)
            usleep(1000);
        blocked_count--;
    }
    if (!address)
        return EAI_AGAIN;
    struct addrinfo *info = calloc(1, sizeof *info + sizeof(struct sockaddr_in));
    struct sockaddr_in *in = (struct sockaddr_in *)(info + 1);
    in->sin_family = AF_INET;
    in->sin_addr.s_addr = htonl(address);
    *info = (struct addrinfo){
        .ai_family = AF_INET, .ai_addrlen = sizeof *in, .ai_addr = (struct sockaddr *)in};
    *out = info;
    return 0;
}

/* NOLINTNEXTLINE(readability-inconsistent-declaration-parameter-name) */
void freeaddrinfo(struct addrinfo *list)
{
    free(list);
}

/* Returns the address of a name, or 0 if the lookup fails or does not end within the timeout. */
static uint32_t resolve(struct task *task, const char *host, uint64_t timeout_ms)
{
    struct uv_addresses found;
    struct err err;
    task_deadline_set(task, env_mono_ns(task->env) + timeout_ms * MS, ERR_QUERY_CANCELED, "late");
    int code = uv_resolve(task, host, 7500, &found, &err);
    task_deadline_set(task, TASK_FOREVER, ERR_OK, NULL);
    if (code)
        return 0;
    const struct sockaddr_in *in = (const struct sockaddr_in *)&found.list[0];
    rt_check(found.n == 1 && ntohs(in->sin_port) == 7500);
    return ntohl(in->sin_addr.s_addr);
}

static void await_blocked(struct task *task, int count)
{
    struct err err;
    while (count ? blocked_count < count : blocked_count > 0)
        rt_ok(task_sleep(task, MS, &err), &err);
}

static void run_slow_names(struct task *task, void *arg)
{
    const char *names[] = {"slow1.test", "slow2.test", "slow3.test"};
    address = 1;
    is_blocked = true;
    for (int i = 0; i < 15; i++)
        rt_check(resolve(task, names[i % 3], 2) == 0);
    rt_check(resolve(task, "fast.test", 20000) == 1);
    await_blocked(task, 3);
    rt_check(blocked_count == 3);
    is_blocked = false;
    await_blocked(task, 0);
}

static void test_slow_names_do_not_delay_others(void **state)
{
    rt_test_run(run_slow_names, NULL);
}

static void run_last_good_address(struct task *task, void *arg)
{
    address = 0;
    rt_check(resolve(task, "slow.test", 20000) == 0);
    address = 1;
    rt_check(resolve(task, "slow.test", 20000) == 1);
    address = 0;
    rt_check(resolve(task, "slow.test", 20000) == 1);
    is_blocked = true;
    rt_check(resolve(task, "slow.test", 20000) == 1);
    address = 2;
    is_blocked = false;
    struct err err;
    for (int tries = 0; resolve(task, "slow.test", 20000) != 2; tries++) {
        rt_check(tries < 20000);
        rt_ok(task_sleep(task, MS, &err), &err);
    }
}

static void test_last_good_address(void **state)
{
    rt_test_run(run_last_good_address, NULL);
}

static void run_many_names(struct task *task, void *arg)
{
    char host[32];
    address = 1;
    for (int i = 0; i < 300; i++) {
        (void)snprintf(host, sizeof host, "name%d.test", i);
        rt_check(resolve(task, host, 20000) == 1);
    }
    address = 0;
    rt_check(resolve(task, "name299.test", 20000) == 1);
    rt_check(resolve(task, "name0.test", 20000) == 0);
}

static void test_old_names_are_evicted(void **state)
{
    rt_test_run(run_many_names, NULL);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_slow_names_do_not_delay_others),
        cmocka_unit_test(test_last_good_address),
        cmocka_unit_test(test_old_names_are_evicted),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
