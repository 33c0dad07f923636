/* Tests the verification of tokens, and the messages of OAUTHBEARER. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "server/security/auth/jwt.h"
#include "server/security/auth/oauth_bearer.h"
#include "tests/support/jwt_signer.h"

#define GOOD "\"iss\":\"https://i\",\"aud\":\"db\",\"exp\":2000,\"scope\":\"sql read\""
#define EDDSA "{\"alg\":\"EdDSA\"}"

struct fixture {
    struct arena arena;
    struct buf token;
    struct err err;
    EVP_PKEY *key;
    const char *key_members;
};

static int set_up(void **state)
{
    struct fixture *f = *state = test_calloc(1, sizeof *f);
    arena_init(&f->arena, NULL);
    f->key = EVP_PKEY_Q_keygen(NULL, NULL, "ED25519");
    f->key_members = "\"kid\":\"k\"";
    return 0;
}

static int tear_down(void **state)
{
    struct fixture *f = *state;
    EVP_PKEY_free(f->key);
    buf_done(&f->token);
    arena_done(&f->arena);
    test_free(f);
    return 0;
}

static void use_key(struct fixture *f, EVP_PKEY *take_key)
{
    EVP_PKEY_free(f->key);
    f->key = take_key;
}

/* Returns "valid" or the reason for the refusal. */
static const char *verify(struct fixture *f, const char *token)
{
    struct buf keys = {0};
    struct jsonb key_set;
    struct jwt jwt;
    struct jwt_policy policy = {"https://i", "db", " read  sql", 1000};
    buf_put_text(&keys, "{\"keys\":[7,{\"kty\":\"oct\",\"kid\":\"k\",\"k\":\"AAAA\"},");
    signer_put_key(&keys, f->key, f->key_members);
    buf_put_text(&keys, "]}");
    assert_true(jwt_parse_object(keys.data, keys.len, &f->arena, &key_set));
    buf_done(&keys);
    if (!jwt_parse(token, &f->arena, &jwt, &f->err) &&
        !jwt_verify(&jwt, key_set, &policy, &f->arena, &f->err))
        return "valid";
    assert_int_equal(f->err.code, ERR_INVALID_AUTHORIZATION_SPECIFICATION);
    return f->err.message;
}

static const char *sign_and_verify(struct fixture *f, const char *algorithm, const char *header,
                                   const char *claims)
{
    return verify(f, signer_sign(f->key, algorithm, header, claims, &f->token));
}

static void check_algorithm(struct fixture *f, const char *name)
{
    const char *header = arena_printf(&f->arena, "{\"alg\":\"%s\",\"kid\":\"k\"}", name);
    assert_string_equal(sign_and_verify(f, name, header, "{" GOOD "}"), "valid");
    const char *signature = arena_strdup(&f->arena, strrchr(buf_text(&f->token), '.'));
    const char *other = signer_sign(f->key, name, header, "{" GOOD ",\"sub\":\"x\"}", &f->token);
    f->token.len = (size_t)(strrchr(other, '.') - other);
    buf_put_text(&f->token, signature);
    assert_string_equal(verify(f, buf_text(&f->token)), "the token's signature is wrong");
}

static void test_algorithms(void **state)
{
    static const char *const rsa[] = {"RS256", "RS384", "RS512", "PS256", "PS384", "PS512"};
    struct fixture *f = *state;
    check_algorithm(f, "EdDSA");
    check_algorithm(f, "Ed25519");
    use_key(f, EVP_PKEY_Q_keygen(NULL, NULL, "ED448"));
    check_algorithm(f, "EdDSA");
    use_key(f, EVP_EC_gen("P-256"));
    check_algorithm(f, "ES256");
    assert_string_equal(sign_and_verify(f, "ES384", "{\"alg\":\"ES384\"}", "{" GOOD "}"),
                        "the issuer has no ES384 key with the ID \"\"");
    use_key(f, EVP_EC_gen("P-384"));
    check_algorithm(f, "ES384");
    use_key(f, EVP_EC_gen("P-521"));
    check_algorithm(f, "ES512");
    use_key(f, EVP_RSA_gen(2048));
    for (size_t i = 0; i < sizeof rsa / sizeof *rsa; i++)
        check_algorithm(f, rsa[i]);
    assert_string_equal(sign_and_verify(f, "PS256", "{\"alg\":\"RS256\"}", "{" GOOD "}"),
                        "the token's signature is wrong");
    use_key(f, EVP_RSA_gen(1024));
    assert_string_equal(sign_and_verify(f, "RS256", "{\"alg\":\"RS256\"}", "{" GOOD "}"),
                        "the issuer's key is malformed, or is not of an accepted size");
}

static void test_headers(void **state)
{
    static const char *const cases[][2] = {
        {"{\"alg\":\"none\"}", "the token is not signed"},
        {"{}", "the token is not signed"},
        {"{\"alg\":\"None\"}", "the token's algorithm \"None\" is not accepted"},
        {"{\"alg\":\"HS256\",\"kid\":\"k\"}", "the token's algorithm \"HS256\" is not accepted"},
        {"{\"alg\":\"RS256\",\"kid\":\"k\"}", "the issuer has no RS256 key with the ID \"k\""},
        {"{\"alg\":\"EdDSA\",\"kid\":\"x\"}", "the issuer has no EdDSA key with the ID \"x\""},
        {"{\"alg\":\"EdDSA\",\"kid\":1}", "the token's key ID is not a string"},
        {"{\"alg\":\"EdDSA\",\"crit\":[\"b64\"]}",
         "the token has a critical header extension, and none is supported"},
        {"[]", "the token is malformed"},
    };
    struct fixture *f = *state;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++)
        assert_string_equal(sign_and_verify(f, "EdDSA", cases[i][0], "{" GOOD "}"), cases[i][1]);
    assert_string_equal(verify(f, "eyJhbGciOiJFZERTQSJ9.e30."), "the token is not signed");
    assert_string_equal(verify(f, ""), "the token is not a signed JSON Web Token");
    assert_string_equal(verify(f, "a.b.c.d.e"), "the token is not a signed JSON Web Token");
}

static void test_key_restrictions(void **state)
{
    static const char *const refused[] = {"\"use\":\"enc\"", "\"alg\":\"ES256\"",
                                          "\"key_ops\":[\"sign\"]"};
    struct fixture *f = *state;
    for (size_t i = 0; i < sizeof refused / sizeof *refused; i++) {
        f->key_members = refused[i];
        assert_string_equal(sign_and_verify(f, "EdDSA", EDDSA, "{" GOOD "}"),
                            "the issuer has no EdDSA key with the ID \"\"");
    }
    f->key_members = "\"use\":\"sig\",\"alg\":\"EdDSA\",\"key_ops\":[\"verify\"]";
    assert_string_equal(sign_and_verify(f, "EdDSA", EDDSA, "{" GOOD "}"), "valid");
}

static void test_claims(void **state)
{
    /* The last of two members with one name counts, as RFC 7519 allows. */
    static const char *const cases[][2] = {
        {GOOD ",\"iss\":\"https://i/\"",
         "the token's issuer is \"https://i/\" instead of \"https://i\""},
        {GOOD ",\"aud\":[\"x\",\"db\"]", "valid"},
        {GOOD ",\"aud\":[\"x\",\"db2\"]", "the token is not meant for the audience \"db\""},
        {GOOD ",\"aud\":\"db\\u0000\"", "the token is malformed"},
        {"\"iss\":\"https://i\",\"exp\":2000", "the token is not meant for the audience \"db\""},
        {GOOD ",\"exp\":971.5", "valid"},
        {GOOD ",\"exp\":970", "the token expired 30 seconds ago"},
        {GOOD ",\"exp\":1E+020", "valid"},
        {GOOD ",\"x\":1e21", "the token is malformed"},
        {GOOD ",\"x\":1e-99", "the token is malformed"},
        {GOOD ",\"x\":1e100000", "the token is malformed"},
        {GOOD ",\"x\":[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]",
         "the token is malformed"},
        {GOOD ",\"exp\":\"2000\"", "the token has no expiration time"},
        {"\"iss\":\"https://i\",\"aud\":\"db\"", "the token has no expiration time"},
        {GOOD ",\"nbf\":1030", "valid"},
        {GOOD ",\"nbf\":1031", "the token is not valid for another 31 seconds"},
        {GOOD ",\"nbf\":null", "the token's claim \"nbf\" is not a number"},
        {GOOD ",\"scope\":\"sqlx read\"", "the token lacks the scope \"sql\""},
        {"\"iss\":\"https://i\",\"aud\":\"db\",\"exp\":2000,\"scp\":[\"sql\",\"read\"]", "valid"},
        {GOOD ",\"cnf\":{}", "the token is bound to a key of the client, which is not supported"},
    };
    struct fixture *f = *state;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++)
        assert_string_equal(
            sign_and_verify(f, "EdDSA", EDDSA, arena_printf(&f->arena, "{%s}", cases[i][0])),
            cases[i][1]);
    const char *large = arena_printf(&f->arena, "{" GOOD ",\"x\":\"%*s\"}", 48000, "");
    assert_string_equal(sign_and_verify(f, "EdDSA", EDDSA, large), "valid");
    large = arena_printf(&f->arena, "{" GOOD ",\"x\":\"%*s\"}", 50000, "");
    assert_string_equal(sign_and_verify(f, "EdDSA", EDDSA, large),
                        "the token is longer than 65535 bytes");
}

static void test_nested_claims(void **state)
{
    static const char text[] = "{\"a\":{\"roles\":[\"x\",1,\"y\"]},\"https://b.c/g\":\"z\"}";
    struct fixture *f = *state;
    struct jsonb claims;
    uint32_t count;
    assert_true(jwt_parse_object(text, strlen(text), &f->arena, &claims));
    assert_string_equal(jwt_strings(claims, "a.roles", &f->arena, &count)[1], "y");
    assert_int_equal(count, 2);
    assert_string_equal(jwt_strings(claims, "https://b.c/g", &f->arena, &count)[0], "z");
    assert_null(jwt_string(claims, "a.roles.x", &f->arena));
}

static void test_oauth_bearer(void **state)
{
    static const char *const cases[][2] = {
        {"n,,|auth=Bearer a.b.c||", "a.b.c"},
        {"y,,|host=h|auth=bEARER   t||", "t"},
        {"n,,|auth=||", "discovery"},
        {"n,,|auth=Basic x||", ""},
        {"n,a=x,|auth=||", "0A000"},
        {"p=x,,|auth=||", "08P01"},
        {"n,,|auth=Bearer t|", "08P01"},
        {"n,,|auth=||x", "08P01"},
        {"n,,|auth=|auth=||", "08P01"},
        {"n,,|host=h||", "08P01"},
        {"n,,|=x|auth=||", "08P01"},
        {"n,,|auth=\177||", "08P01"},
        {"", "08P01"},
    };
    struct fixture *f = *state;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        char *message = arena_strdup(&f->arena, cases[i][0]);
        const char *token = NULL;
        for (char *at = message; (at = strchr(at, '|'));)
            *at = OAUTH_BEARER_SEPARATOR;
        int rc = oauth_bearer_parse(message, strlen(message), &f->arena, &token, &f->err);
        assert_string_equal(rc ? err_sqlstate(rc) : token ? token : "discovery", cases[i][1]);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_algorithms, set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_headers, set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_key_restrictions, set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_claims, set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_nested_claims, set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_oauth_bearer, set_up, tear_down),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
