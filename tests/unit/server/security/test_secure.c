/* Tests server/security/auth in isolation: SCRAM, access rules, login throttling, join tokens and
 * certificate renewal. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "server/security/auth/credentials.h"
#include "server/security/auth/hba.h"
#include "server/security/auth/login_throttle.h"
#include "server/security/auth/scram.h"
#include "server/security/ldap_login.h"
#include "server/upgrade/repair/login_syntax.h"
#include "tests/support/rt_test.h"

#define SECOND UINT64_C(1000000000)

/* ---- SCRAM: the example of RFC 7677 ---- */

#define NONCES "rOprNGfwEbeRWgbNEkqO%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0"
#define PROOF "dHzbZapWIk4jUhN+Ute9ytag9zjfMHgsqmmiz7AndVQ="

/* Runs the final step of the RFC's example. Its server nonce is not base64, so the state after the
 * first step is constructed directly. */
static int finish_example(const char *password, bool is_real, const char *final, bool *proved,
                          struct buf *answer)
{
    struct scram s = {0};
    struct err err;
    uint8_t salt[SCRAM_SALT_BYTES];
    size_t len;
    assert_true(scram_decode("W22ZaJ0SNY7soEsUEjb6gQ==", 24, salt, sizeof salt, &len));
    scram_verifier_make(password, salt, &s.verifier);
    s.verifier.is_real = is_real;
    buf_put_text(&s.header, "n,,");
    buf_put_text(&s.nonces, NONCES);
    buf_put_text(&s.said,
                 "n=user,r=rOprNGfwEbeRWgbNEkqO,r=" NONCES ",s=W22ZaJ0SNY7soEsUEjb6gQ==,i=4096,");
    int rc = scram_final(&s, final, strlen(final), proved, answer, &err);
    scram_done(&s);
    return rc;
}

static void test_scram_proof(void **state)
{
    static const char final[] = "c=biws,r=" NONCES ",p=" PROOF;
    struct buf answer = {0};
    bool proved;
    assert_int_equal(finish_example("pencil!", true, final, &proved, &answer), 0);
    assert_false(proved);
    assert_int_equal(finish_example("pencil", false, final, &proved, &answer), 0);
    assert_false(proved);
    assert_int_equal(
        finish_example("pencil", true, "c=eSws,r=" NONCES ",p=" PROOF, &proved, &answer),
        ERR_INVALID_AUTHORIZATION_SPECIFICATION);
    assert_int_equal(finish_example("pencil", true, "c=biws,r=other,p=" PROOF, &proved, &answer),
                     ERR_PROTOCOL_VIOLATION);
    assert_int_equal(finish_example("pencil", true, final, &proved, &answer), 0);
    assert_true(proved);
    assert_string_equal(buf_text(&answer), "v=6rriTRBi23WpRR/wtup+mMhUZUn/dB5nLTJRsjl95G4=");
    buf_done(&answer);
}

static int begin(const char *mechanism, size_t binding_len, const char *first)
{
    struct scram s = {.binding_len = binding_len};
    struct buf answer = {0};
    struct err err;
    scram_verifier_mock((const uint8_t[16]){1}, "ghost", &s.verifier);
    int rc = scram_first(&s, mechanism, first, strlen(first), &answer, &err);
    scram_done(&s);
    buf_done(&answer);
    return rc;
}

static void test_scram_rejects_downgrade(void **state)
{
    assert_int_equal(begin(SCRAM_PLAIN, 0, "y,,n=,r=a"), 0);
    assert_int_equal(begin(SCRAM_PLAIN, 32, "n,,n=,r=a"), 0);
    assert_int_equal(begin(SCRAM_PLUS, 32, "p=tls-server-end-point,,n=,r=a"), 0);
    assert_int_equal(begin(SCRAM_PLAIN, 32, "y,,n=,r=a"), ERR_INVALID_AUTHORIZATION_SPECIFICATION);
    assert_int_equal(begin(SCRAM_PLUS, 32, "n,,n=,r=a"), ERR_PROTOCOL_VIOLATION);
    assert_int_equal(begin(SCRAM_PLUS, 32, "p=tls-unique,,n=,r=a"), ERR_PROTOCOL_VIOLATION);
    assert_int_equal(begin(SCRAM_PLUS, 0, "p=tls-server-end-point,,n=,r=a"),
                     ERR_PROTOCOL_VIOLATION);
}

/* ---- rules ---- */

static bool is_of_staff(const void *role, const char *of)
{
    return strcmp(role, "ann") == 0 && strcmp(of, "staff") == 0;
}

/* Returns the line number of the matching rule, 0 if no rule matches, or -1 if the text does not
 * parse. */
static int line_for(const char *text, const char *role, const char *address, bool has_tls)
{
    struct rule_client client = {.role = role,
                                 .database = "shop",
                                 .has_tls = has_tls,
                                 .is_member = is_of_staff,
                                 .arg = role};
    struct arena arena;
    struct rule *rules = NULL;
    struct err err;
    arena_init(&arena, NULL);
    assert_true(rule_address_parse(address, client.address));
    int rc = hba_parse(text, &arena, &rules, &err);
    const struct rule *rule = hba_match(rules, &client);
    int line = rc ? -1 : rule ? (int)rule->line : 0;
    arena_done(&arena);
    return line;
}

static void test_rules(void **state)
{
    static const char text[] = "# a comment\n"
                               "host all \"all\",\"+staff\" all reject\n"
                               "hostssl other,shop +staff 10.1.0.0/17 cert\n"
                               "hostnossl sameuser all 10.0.0.0 255.0.0.0 trust # too\n"
                               "host all bob, eve ::/0 md5";
    assert_int_equal(line_for(text, "all", "10.1.0.1", true), 2);
    assert_int_equal(line_for(text, "ann", "10.1.127.255", true), 3);
    assert_int_equal(line_for(text, "ann", "10.1.128.0", true), 0);
    assert_int_equal(line_for(text, "ann", "10.1.0.1", false), 0);
    assert_int_equal(line_for(text, "shop", "10.9.9.9", false), 4);
    assert_int_equal(line_for(text, "shop", "10.9.9.9", true), 0);
    assert_int_equal(line_for(text, "eve", "2001:db8::1", true), 5);
    assert_int_equal(line_for(text, "eve", "192.0.2.1", true), 0);
    assert_int_equal(line_for(RULES_DEFAULT, "eve", "192.0.2.1", true), 3);
    assert_int_equal(line_for(RULES_DEFAULT, "eve", "192.0.2.1", false), 0);
    static const char *const faulty[] = {"host all all all",
                                         "host all all db.example trust",
                                         "host all all 1.2.3.4/33 trust",
                                         "host all @file all trust",
                                         "host all all all cert",
                                         "host \"all all all trust",
                                         "local all all trust map=one",
                                         "host all all 1.2.3.4 ffff:: md5"};
    for (size_t i = 0; i < sizeof faulty / sizeof *faulty; i++)
        assert_int_equal(line_for(faulty[i], "eve", "192.0.2.1", true), -1);
}

static void test_rules_of_version_13(void **state)
{
    static const char stored[] = "host \"shop\"\"ann\" all trust\n"
                                 "host \"shop\"bob all trust\n"
                                 "host all \"eve\"10.0.0.0 255.0.0.0 trust\n"
                                 "hostssl all all all \"md5\"clientcert=verify-ca";
    struct arena arena;
    arena_init(&arena, NULL);
    struct cat_setting setting = {.name = "login_rules", .value = stored};
    struct cat_object cluster = {.arena = &arena, .settings = &setting, .n_settings = 1};
    assert_int_equal(line_for(stored, "ann", "10.0.0.1", true), -1);
    assert_true(login_syntax_repair(&cluster));
    assert_false(login_syntax_repair(&cluster));

    const char *text = setting.value;
    assert_int_equal(line_for(text, "ann", "10.0.0.1", true), 1);
    assert_int_equal(line_for(text, "bob", "10.0.0.1", true), 2);
    assert_int_equal(line_for(text, "eve", "10.0.0.1", true), 3);
    assert_int_equal(line_for(text, "eve", "192.0.2.1", true), 4);

    assert_int_equal(line_for("host all \"a\"\"b\" all trust", "a\"b", "10.0.0.1", true), 1);
    assert_int_equal(line_for("host \"shop\"\"ann\" all password", "ann", "10.0.0.1", true), -1);
    arena_done(&arena);
}

/* ---- login throttling ---- */

static uint64_t key_of(const struct guesses *g, const char *role, const char *text)
{
    uint8_t address[16];
    assert_true(rule_address_parse(text, address));
    return login_throttle_key(g, role, address);
}

static void test_guessers_take_turns(void **state)
{
    struct guesses *g = login_throttle_create(7);
    uint64_t key = key_of(g, "ann", "2001:db8::1");
    mono_ns now = 1000 * SECOND;
    for (int i = 0; i < 5; i++)
        assert_int_equal(login_throttle_record(g, key, false, now), now);
    assert_int_equal(login_throttle_record(g, key_of(g, "ann", "2001:db8::2"), false, now),
                     now + SECOND / 10);
    assert_int_equal(login_throttle_record(g, key, false, now), now + SECOND * 3 / 10);
    assert_int_equal(login_throttle_record(g, key_of(g, "ann", "192.0.2.1"), true, now), now);
    assert_int_equal(login_throttle_record(g, key_of(g, "bob", "2001:db8::1"), true, now), now);
    int answered = 0;
    for (int i = 0; i < 1000; i++)
        answered += login_throttle_record(g, key, false, now) != TASK_FOREVER;
    assert_int_equal(answered, 8);
    assert_int_equal(login_throttle_peek(g, key, now), TASK_FOREVER);
    assert_int_equal(login_throttle_peek(g, key_of(g, "ann", "192.0.2.1"), now), now);
    now += 60 * SECOND;
    assert_int_equal(login_throttle_record(g, key, true, now), now + 5 * SECOND);
    assert_int_equal(login_throttle_record(g, key, false, now), now);
    login_throttle_destroy(g);
}

/* ---- tokens and certificates ---- */

static void test_tokens(void **state)
{
    struct buf secret = {0};
    struct token made, read;
    char word[TOKEN_TEXT_BYTES];
    buf_put_text(&secret, "a key");
    token_make(&secret, 1000, &made);
    token_format(&made, word);
    assert_true(token_parse(word, &read));
    memset(read.key, 0, sizeof read.key);
    assert_false(token_complete(&secret, 1000, &read));
    assert_true(token_complete(&secret, 999, &read));
    assert_memory_equal(&made, &read, sizeof made);
    read.name[0]++; /* Changing the token's expiry time changes its key. */
    assert_true(token_complete(&secret, 999, &read));
    assert_memory_not_equal(made.key, read.key, sizeof made.key);
    word[20] = word[20] == '0' ? '1' : '0';
    assert_false(token_parse(word, &read));
    buf_done(&secret);
}

static void test_serials(void **state)
{
    assert_true(cert_serials_are_valid("") && cert_serials_are_valid("0, 12,,-3\n"));
    assert_false(cert_serials_are_valid("012") || cert_serials_are_valid("1F") ||
                 cert_serials_are_valid("-"));
    assert_true(cert_serials_have("123, 45", "45"));
    assert_false(cert_serials_have("123, 45", "12") || cert_serials_have("123,,45", ""));
}

static const struct env_ops *real_ops;
static int64_t shift_days;

static uint64_t shifted_wall_us(struct env *env)
{
    return real_ops->wall_us(env) + (uint64_t)(shift_days * CERT_DAY_S * 1000000);
}

/* Simulates two months of a certificate's life. They start in the past, because OpenSSL uses the
 * real clock. */
static void live_two_months(struct task *task, void *arg)
{
    static struct env_ops shifted;
    struct credentials_config config = {.local = &env_uv_local, .store = ".", .hosts = ""};
    struct credentials *c;
    struct cert_pair authority;
    struct err err;
    real_ops = task->env->ops;
    shifted = *real_ops;
    shifted.wall_us = shifted_wall_us;
    task->env->ops = &shifted;
    shift_days = -61;
    rt_ok(cert_make_authority((int64_t)(env_wall_us(task->env) / 1000000), &authority, &err), &err);
    rt_ok(credentials_open(task, &config, &c, &err), &err);
    rt_check(!tls_has_certificate(credentials_tls(c)));
    rt_ok(credentials_adopt(task, c, &authority, &err), &err);
    shift_days = -2;
    credentials_refresh(task, c);
    rt_check((credentials_time_left(c) + 100) / CERT_DAY_S == CERT_NODE_DAYS - 59);
    shift_days = 0;
    credentials_refresh(task, c);
    rt_check((credentials_time_left(c) + 100) / CERT_DAY_S == CERT_NODE_DAYS);
    credentials_close(c);
    cert_pair_done(&authority);
    task->env->ops = real_ops;
}

static void test_certificate_is_renewed(void **state)
{
    rt_test_run(live_two_months, NULL);
}

static void adopt_mismatched_key(struct task *task, void *arg)
{
    struct credentials_config config = {.local = &env_uv_local, .store = ".", .hosts = ""};
    struct credentials *c;
    struct cert_pair first, second;
    struct err err;
    int64_t now_s = (int64_t)(env_wall_us(task->env) / 1000000);
    rt_ok(cert_make_authority(now_s, &first, &err), &err);
    rt_ok(cert_make_authority(now_s, &second, &err), &err);
    rt_ok(credentials_open(task, &config, &c, &err), &err);
    rt_ok(credentials_adopt(task, c, &first, &err), &err);
    rt_check(credentials_adopt(task, c, &(struct cert_pair){first.cert, second.key}, &err));
    credentials_close(c);
    rt_ok(credentials_open(task, &config, &c, &err), &err);
    credentials_close(c);
    cert_pair_done(&first);
    cert_pair_done(&second);
}

static void test_mismatched_key_is_not_written(void **state)
{
    rt_test_run(adopt_mismatched_key, NULL);
}

struct door {
    struct credentials *credentials;
    struct listener *listener;
    bool took_token;
};

static void accept_connection(struct task *task, void *arg)
{
    struct door *d = arg;
    struct sock *sock;
    struct err err;
    rt_ok(listener_accept(task, d->listener, &sock, &err), &err);
    d->took_token =
        !tls_accept(task, credentials_tls(d->credentials), TLS_NODES, NULL, 0, &sock, &err) &&
        tls_came_by_token(sock);
    sock_close(sock);
}

/* Returns true if a node whose CA is `age_s` seconds old accepts the initial join token. */
static bool takes_first_token(struct task *task, const char *store, int64_t age_s)
{
    struct token token;
    struct credentials_config config = {
        .local = &env_uv_local, .store = store, .hosts = "", .token = &token, .is_forming = true};
    struct door d;
    struct cert_pair authority;
    struct tls *newcomer = tls_create(NULL, NULL);
    struct sock *sock;
    enum fs_result made;
    struct err err;
    token_make_first(&token);
    rt_ok(fs_mkdir(task, store, &made, &err), &err);
    rt_ok(
        cert_make_authority((int64_t)(env_wall_us(task->env) / 1000000) - age_s, &authority, &err),
        &err);
    rt_ok(credentials_open(task, &config, &d.credentials, &err), &err);
    rt_ok(credentials_adopt(task, d.credentials, &authority, &err), &err);
    rt_ok(sock_listen(task, "127.0.0.1", 0, &d.listener, &err), &err);
    struct task *door = task_spawn_joinable(task->core, TASK_TXN, "door", accept_connection, &d);
    rt_ok(sock_connect(task, "127.0.0.1", listener_port(d.listener), &sock, &err), &err);
    rt_ok(tls_connect(task, newcomer, &token, &sock, &err), &err);
    task_join(task, door);
    sock_close(sock);
    listener_close(d.listener);
    credentials_close(d.credentials);
    tls_destroy(newcomer);
    cert_pair_done(&authority);
    return d.took_token;
}

static void come_late(struct task *task, void *arg)
{
    rt_check(takes_first_token(task, "early", TOKEN_LIFE_S / 2));
    rt_check(!takes_first_token(task, "late", TOKEN_LIFE_S + 1));
}

static void test_initial_token_expires_with_ca_age(void **state)
{
    rt_test_run(come_late, NULL);
}

static void test_ldap_names_that_share_a_count(void **state)
{
    assert_false(ldap_login_shares_count("Ada@example.com"));
    assert_true(ldap_login_shares_count("a da"));
    assert_true(ldap_login_shares_count("\uff42ob")); /* A directory reads this name as bob. */
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_scram_proof),
        cmocka_unit_test(test_scram_rejects_downgrade),
        cmocka_unit_test(test_rules),
        cmocka_unit_test(test_rules_of_version_13),
        cmocka_unit_test(test_guessers_take_turns),
        cmocka_unit_test(test_ldap_names_that_share_a_count),
        cmocka_unit_test(test_tokens),
        cmocka_unit_test(test_serials),
        cmocka_unit_test(test_certificate_is_renewed),
        cmocka_unit_test(test_mismatched_key_is_not_written),
        cmocka_unit_test(test_initial_token_expires_with_ca_age),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
