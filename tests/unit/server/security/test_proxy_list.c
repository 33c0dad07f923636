/* Tests which peers count as proxies, with addresses that a test cannot connect from. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "server/security/auth/proxy_protocol.h"

struct named_sock {
    struct sock sock;
    const char *peer;
};

static const char *name_peer(const struct sock *sock)
{
    return ((const struct named_sock *)sock)->peer;
}

/* The node's own address is 192.0.2.5. */
static void find_peer(const struct sock *sock, struct local_peer *out)
{
    *out = (struct local_peer){.is_here = strncmp(name_peer(sock), "192.0.2.5:", 10) == 0};
}

static bool is_proxy(const char *text, const char *peer)
{
    static const struct env_ops ops = {.sock_peer = name_peer};
    static const struct env_local local = {.peer = find_peer};
    struct env env = {.ops = &ops};
    struct named_sock named = {{&env}, peer};
    struct proxy_list list = {.local = &local};
    struct err err;
    assert_int_equal(proxy_list_parse(text, &list, &err), 0);
    return proxy_list_has_peer(&list, &named.sock);
}

static void test_networks(void **state)
{
    static const char list[] = "192.0.2.0/28, 2001:db8::/33,198.51.100.7";
    assert_true(is_proxy(list, "192.0.2.15:1"));
    assert_false(is_proxy(list, "192.0.2.16:1"));
    assert_true(is_proxy(list, "198.51.100.7:1"));
    assert_false(is_proxy(list, "198.51.100.6:1"));
    assert_true(is_proxy(list, "[2001:db8:7fff::1]:1"));
    assert_false(is_proxy(list, "[2001:db8:8000::1]:1"));
    assert_false(is_proxy(list, LOCAL_PEER));
}

static void test_own_address(void **state)
{
    assert_true(is_proxy("192.0.2.0/24", "192.0.2.6:1"));
    assert_false(is_proxy("192.0.2.0/24", "192.0.2.5:1"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_networks),
                                       cmocka_unit_test(test_own_address)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
