/* Tests the cache of providers' documents against an HTTP server inside the process. The tests
 * advance the clock themselves, so no result depends on the speed of the machine. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/os/web_request.h"
#include "base/runtime/sync.h"
#include "server/security/auth/oidc.h"
#include "tests/support/jwt_signer.h"
#include "tests/support/rt_test.h"

enum { HOUR_MS = 3600 * 1000, WAITERS = 20 };

struct server {
    struct oidc *oidc;
    struct listener *listener;
    struct task_group tasks;
    struct cond changed;
    char url[40];
    EVP_PKEY *key;
    const char *key_id, *extra_members;
    const char *rule_url, *claimed_issuer; /* If they are NULL, `url` is used. */
    bool is_id_token;
    int status, padding;
    bool is_hanging;
    uint32_t fetch_count, waiter_count, valid_count;
    struct err err; /* The error of the last login. */
};

static struct env_ops shifted_ops;
static uint64_t (*real_mono_ns)(struct env *env);
static _Atomic uint64_t shift_ns;

static uint64_t read_shifted_clock(struct env *env)
{
    return real_mono_ns(env) + shift_ns;
}

static void shift_clock(struct env *env)
{
    shifted_ops = *env->ops;
    real_mono_ns = shifted_ops.mono_ns;
    shifted_ops.mono_ns = read_shifted_clock;
    env->ops = &shifted_ops;
}

static void pass_hours(uint64_t hours)
{
    shift_ns += hours * HOUR_MS * 1000000;
}

static void answer(struct task *task, struct server *s, struct sock *sock)
{
    char head[2048] = "";
    struct buf text = {0};
    struct err err;
    size_t len = 0, got = 1;
    while (got && !strstr(head, "\r\n\r\n") &&
           !sock_read(task, sock, head + len, sizeof head - 1 - len, &got, &err))
        len += got;
    bool is_discovery = strstr(head, "GET /.well-known/openid-configuration ") == head;
    s->fetch_count += is_discovery;
    cond_broadcast(&s->changed);
    while (s->is_hanging && cond_wait(task, &s->changed, TASK_FOREVER) != PARK_CANCELED)
        continue;
    buf_printf(&text, "HTTP/1.0 %d X\r\n\r\n%*s", s->status, s->padding, "");
    if (is_discovery) {
        buf_printf(&text, "{\"issuer\":\"%s\",\"jwks_uri\":\"%s/keys\"%s}", s->url, s->url,
                   s->extra_members);
    } else {
        char members[40];
        snprintf(members, sizeof members, "\"kid\":\"%s\"", s->key_id);
        buf_put_text(&text, "{\"keys\":[");
        signer_put_key(&text, s->key, members);
        buf_put_text(&text, "]}");
    }
    if (!sock_write(task, sock, text.data, text.len, &err))
        sock_shutdown(sock);
    while (got && !sock_read(task, sock, head, sizeof head, &got, &err))
        continue;
    buf_done(&text);
}

static void serve(struct task *task, void *arg)
{
    struct server *s = arg;
    struct sock *sock;
    struct err err;
    while (!listener_accept(task, s->listener, &sock, &err)) {
        answer(task, s, sock);
        sock_close(sock);
    }
}

static struct oidc *create_client(struct task *task, uint32_t request_ms)
{
    return oidc_create(task, (struct oidc_times){request_ms, 5 * HOUR_MS, 60 * HOUR_MS, HOUR_MS});
}

static void server_open(struct task *task, struct server *s, struct oidc *oidc)
{
    *s = (struct server){.oidc = oidc, .key_id = "a", .extra_members = "", .status = 200};
    s->key = EVP_PKEY_Q_keygen(NULL, NULL, "ED25519");
    rt_ok(sock_listen(task, "127.0.0.1", 0, &s->listener, &s->err), &s->err);
    snprintf(s->url, sizeof s->url, "http://127.0.0.1:%u", listener_port(s->listener));
    cond_init(&s->changed);
    task_group_init(&s->tasks, task->core);
    task_group_spawn(&s->tasks, TASK_TXN, "provider", serve, s);
}

static void server_close(struct task *task, struct server *s)
{
    task_group_cancel(&s->tasks, ERR_QUERY_CANCELED, "the test is over");
    rt_ok(task_group_wait(task, &s->tasks, &s->err), &s->err);
    listener_close(s->listener);
    EVP_PKEY_free(s->key);
}

static int log_in(struct task *task, struct server *s, const char *key_id)
{
    struct arena arena;
    struct buf token = {0};
    struct jsonb claims;
    arena_init(&arena, NULL);
    signer_sign(s->key, "EdDSA", arena_printf(&arena, "{\"alg\":\"EdDSA\",\"kid\":\"%s\"}", key_id),
                arena_printf(&arena, "{\"iss\":\"%s\",\"aud\":\"db\",\"exp\":1e11}",
                             s->claimed_issuer ? s->claimed_issuer : s->url),
                &token);
    struct oidc_check check = {
        .token = buf_text(&token), .audience = "db", .is_id_token = s->is_id_token};
    struct oidc_issuer issuer = {.url = s->rule_url ? s->rule_url : s->url};
    int rc = oidc_verify(task, s->oidc, &issuer, &check, &arena, &claims, &s->err);
    buf_done(&token);
    arena_done(&arena);
    return rc;
}

static void wait_for_login(struct task *task, void *arg)
{
    struct server *s = arg;
    s->waiter_count++;
    bool is_valid = !log_in(task, s, "a");
    s->valid_count += is_valid;
    cond_broadcast(&s->changed);
}

static void await_count(struct task *task, struct server *s, const uint32_t *count, uint32_t wanted)
{
    while (*count < wanted)
        cond_wait(task, &s->changed, TASK_FOREVER);
}

static void run_hanging(struct task *task, void *arg)
{
    struct oidc *oidc = create_client(task, HOUR_MS);
    struct server slow, quick;
    server_open(task, &slow, oidc);
    server_open(task, &quick, oidc);
    slow.is_hanging = true;
    struct task *first = task_group_spawn(&slow.tasks, TASK_TXN, "login", wait_for_login, &slow);
    await_count(task, &slow, &slow.fetch_count, 1);
    for (int i = 0; i < WAITERS; i++)
        task_group_spawn(&slow.tasks, TASK_TXN, "login", wait_for_login, &slow);
    while (slow.waiter_count <= WAITERS)
        task_yield(task);
    task_cancel(first, ERR_QUERY_CANCELED, "the login that began the fetch has timed out");
    rt_check(!log_in(task, &quick, "a") && slow.valid_count == 0);
    slow.is_hanging = false;
    cond_broadcast(&slow.changed);
    await_count(task, &slow, &slow.valid_count, WAITERS);
    rt_check(slow.fetch_count == 1);

    /* Old keys serve while the provider hangs, and the node can stop meanwhile. */
    slow.is_hanging = true;
    pass_hours(6);
    rt_check(!log_in(task, &slow, "a"));
    await_count(task, &slow, &slow.fetch_count, 2);
    rt_check(!log_in(task, &slow, "a"));
    oidc_destroy(task, oidc);

    slow.oidc = create_client(task, 50);
    rt_check(log_in(task, &slow, "a") == ERR_CONNECTION_FAILURE);
    oidc_destroy(task, slow.oidc);
    server_close(task, &slow);
    server_close(task, &quick);
}

static void run_rotation(struct task *task, void *arg)
{
    struct server s;
    server_open(task, &s, create_client(task, HOUR_MS));
    rt_check(!log_in(task, &s, "a") && !log_in(task, &s, "a") && s.fetch_count == 1);
    s.key_id = "b";
    rt_check(!log_in(task, &s, "b") && s.fetch_count == 2);
    for (int i = 0; i < 10; i++)
        rt_check(log_in(task, &s, "a") == ERR_INVALID_AUTHORIZATION_SPECIFICATION);
    rt_check(s.fetch_count == 2);

    pass_hours(2);
    s.status = 500;
    rt_check(log_in(task, &s, "c") == ERR_CONNECTION_FAILURE && s.fetch_count == 3);
    rt_check(!log_in(task, &s, "b"));
    pass_hours(60);
    rt_check(log_in(task, &s, "b") == ERR_CONNECTION_FAILURE);
    rt_check(log_in(task, &s, "b") == ERR_CONNECTION_FAILURE && s.fetch_count == 4);
    s.status = 200;
    pass_hours(2);
    rt_check(!log_in(task, &s, "b") && s.fetch_count == 5);
    oidc_destroy(task, s.oidc);
    server_close(task, &s);
}

static void run_bad_answers(struct task *task, void *arg)
{
    static const struct {
        int status, padding;
        const char *extra_members, *reason;
    } cases[] = {
        {302, 0, "", "HTTP status 302"},
        {200, 300000, "", "larger than 262144 bytes"},
        {200, 0, ",", "not with a JSON object"},
        {200, 0, ",\"issuer\":\"http://127.0.0.1\"", "describes another issuer"},
        {200, 0, ",\"jwks_uri\":\"file:///keys\"", "no HTTPS URL in \"jwks_uri\""},
    };
    struct server s;
    server_open(task, &s, create_client(task, HOUR_MS));
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        s.status = cases[i].status;
        s.padding = cases[i].padding;
        s.extra_members = cases[i].extra_members;
        rt_check(log_in(task, &s, "a") == ERR_CONNECTION_FAILURE);
        rt_check(strstr(s.err.message, cases[i].reason));
        pass_hours(2);
    }
    oidc_destroy(task, s.oidc);
    server_close(task, &s);
}

static void run_other_issuers(struct task *task, void *arg)
{
    struct server s;
    server_open(task, &s, create_client(task, HOUR_MS));
    s.extra_members = ",\"access_token_issuer\":\"urn:trust\"";
    s.claimed_issuer = "urn:trust";
    rt_check(!log_in(task, &s, "a"));
    s.is_id_token = true;
    rt_check(log_in(task, &s, "a") == ERR_INVALID_AUTHORIZATION_SPECIFICATION);
    s.is_id_token = false;
    s.claimed_issuer = "urn:stranger";
    rt_check(log_in(task, &s, "b") == ERR_INVALID_AUTHORIZATION_SPECIFICATION);
    rt_check(s.fetch_count == 1);

    char document[100];
    snprintf(document, sizeof document, "%s/.well-known/openid-configuration", s.url);
    s.rule_url = document;
    s.extra_members = ",\"issuer\":\"urn:tenant\"";
    s.claimed_issuer = "urn:tenant";
    rt_check(!log_in(task, &s, "a"));
    s.claimed_issuer = NULL;
    rt_check(log_in(task, &s, "a") == ERR_INVALID_AUTHORIZATION_SPECIFICATION);
    oidc_destroy(task, s.oidc);
    server_close(task, &s);
}

static void test_document_names_the_issuers(void **state)
{
    rt_test_run_env(shift_clock, 1, run_other_issuers, NULL);
}

static void test_hanging_provider_delays_only_its_logins(void **state)
{
    rt_test_run_env(shift_clock, 1, run_hanging, NULL);
}

static void test_keys_rotate_and_expire(void **state)
{
    rt_test_run_env(shift_clock, 1, run_rotation, NULL);
}

static void test_bad_answers(void **state)
{
    rt_test_run_env(shift_clock, 1, run_bad_answers, NULL);
}

/* These functions only read the text of a URL. */
static void test_urls(void **state)
{
    static const char *const refused[] = {"http://a.example",           "http://127.0.0.1.example",
                                          "http://127.0.0.1@a.example", "http://localhost.example",
                                          "http://[::1].example",       "http://127.0.0.1:80x",
                                          "https://a.example/\r\n",     "https://u@a.example",
                                          "https:///a.example",         "file:///a",
                                          "http://128.0.0.1",           ""};
    struct arena arena;
    for (size_t i = 0; i < sizeof refused / sizeof *refused; i++)
        assert_int_equal(web_url_classify(refused[i]), WEB_URL_REFUSED);
    assert_int_equal(web_url_classify("http://[::1]:80/a"), WEB_URL_LOOPBACK_HTTP);
    assert_int_equal(web_url_classify("http://localhost"), WEB_URL_LOOPBACK_HTTP);
    assert_int_equal(web_url_classify("https://a.example/b?c=@"), WEB_URL_HTTPS);
    arena_init(&arena, NULL);
    assert_string_equal(oidc_discovery_url("https://a/t/", &arena),
                        "https://a/t/.well-known/openid-configuration");
    assert_true(oidc_is_issuer("https://a/t/.well-known/x", "https://a/t", &arena));
    assert_true(oidc_is_issuer("https://a/.well-known/x/t", "https://a/t", &arena));
    assert_false(oidc_is_issuer("https://a/.well-known/x/t", "https://a", &arena));
    arena_done(&arena);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_hanging_provider_delays_only_its_logins),
        cmocka_unit_test(test_keys_rotate_and_expire),
        cmocka_unit_test(test_bad_answers),
        cmocka_unit_test(test_document_names_the_issuers),
        cmocka_unit_test(test_urls),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
