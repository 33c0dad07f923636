/* Fuzzes the parsers of token logins. The first byte selects what the rest of the input is: a
 * token, its header, its claims, a key set, a message of OAUTHBEARER, or a URL. Headers and claims
 * are signed after their mutation, so that they reach the checks behind the signature. */
#include <stdlib.h>

#include "server/security/auth/oauth_bearer.h"
#include "server/security/auth/oidc.h"
#include "tests/fuzz/fuzz_main.h"
#include "tests/support/jwt_signer.h"

enum input { INPUT_TOKEN, INPUT_HEADER, INPUT_CLAIMS, INPUT_KEYS, INPUT_SASL, INPUT_URL, INPUTS };

static const char HEADER[] = "{\"alg\":\"EdDSA\",\"kid\":\"k\",\"typ\":\"at+jwt\"}";
static const char CLAIMS[] = "{\"iss\":\"i\",\"aud\":[\"a\",\"b\"],\"exp\":2e3,\"nbf\":5,"
                             "\"scp\":[\"s t\"],\"r\":{\"groups\":[\"g\",null]}}";

static EVP_PKEY *create_key(void)
{
    static const uint8_t secret[32] = {1};
    return EVP_PKEY_new_raw_private_key(EVP_PKEY_ED25519, NULL, secret, sizeof secret);
}

/* The first two keys are well formed, but have signed nothing. */
static void put_key_set(EVP_PKEY *key, struct buf *out)
{
    uint8_t modulus[256];
    memset(modulus, 0xc5, sizeof modulus);
    buf_put_text(out, "{\"keys\":[{\"kty\":\"EC\",\"crv\":\"P-256\","
                      "\"x\":\"axfR8uEsQkf4vOblY6RA8ncDfYEt6zOg9KE5RdiYwpY\","
                      "\"y\":\"T-NC4v4af5uO5-tKfA-eFivOM1drMV7Oy7ZAaDe_UfU\"},"
                      "{\"kty\":\"RSA\",\"e\":\"AQAB\",\"n\":\"");
    signer_put_base64url(out, modulus, sizeof modulus);
    buf_put_text(out, "\"},");
    signer_put_key(out, key, "\"kid\":\"k\"");
    buf_put_text(out, "]}");
}

static bool is_accepted(const char *token, const char *keys, struct arena *arena)
{
    struct jwt_policy policy = {.issuer = "i", .audience = "b", .scope = "t", .now_s = 1000};
    struct jsonb key_set;
    struct jwt jwt;
    struct err err;
    uint32_t count;
    if (!jwt_parse_object(keys, strlen(keys), arena, &key_set) ||
        jwt_parse(token, arena, &jwt, &err))
        return false;
    jwt_strings(jwt.claims, "r.groups", arena, &count);
    int rc = jwt_verify(&jwt, key_set, &policy, arena, &err);
    assert(rc ? rc == ERR_INVALID_AUTHORIZATION_SPECIFICATION : jwt_has_key(&jwt, key_set));
    return !rc;
}

static void try_token(enum input kind, const char *text, struct arena *arena)
{
    static const char *const forged[] = {"{\"alg\":\"RS256\"}", "{\"alg\":\"PS384\"}",
                                         "{\"alg\":\"ES256\"}"};
    struct buf token = {0}, keys = {0};
    EVP_PKEY *key = create_key();
    put_key_set(key, &keys);
    const char *key_set = kind == INPUT_KEYS ? text : buf_text(&keys);
    signer_sign(key, "EdDSA", kind == INPUT_HEADER ? text : HEADER,
                kind == INPUT_CLAIMS ? text : CLAIMS, &token);
    bool is_valid = is_accepted(kind == INPUT_TOKEN ? text : buf_text(&token), key_set, arena);
    assert(kind != INPUT_TOKEN || is_valid == (strcmp(text, buf_text(&token)) == 0));
    for (size_t i = 0; kind == INPUT_KEYS && i < sizeof forged / sizeof *forged; i++) {
        is_valid = is_accepted(signer_sign(key, "EdDSA", forged[i], CLAIMS, &token), text, arena);
        assert(!is_valid);
    }
    EVP_PKEY_free(key);
    buf_done(&keys);
    buf_done(&token);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct arena arena;
    struct err err;
    const char *token = NULL;
    if (!size)
        return 0;
    enum input kind = data[0] % INPUTS;
    char *text = strndup((const char *)data + 1, size - 1);
    assert(text);
    arena_init(&arena, NULL);
    if (kind < INPUT_SASL)
        try_token(kind, text, &arena);
    if (kind == INPUT_SASL && !oauth_bearer_parse(data + 1, size - 1, &arena, &token, &err))
        assert(!token || (strstr(text, token) && !strchr(token, OAUTH_BEARER_SEPARATOR)));
    if (kind == INPUT_URL && oidc_is_valid_issuer(text))
        oidc_is_issuer(oidc_discovery_url(text, &arena), text, &arena);
    arena_done(&arena);
    free(text);
    return 0;
}

void fuzz_draw(struct prng *prng, struct buf *out)
{
    static const char *const samples[INPUTS] = {
        [INPUT_HEADER] = HEADER,
        [INPUT_CLAIMS] = CLAIMS,
        [INPUT_SASL] = "n,,\1host=h\1auth=Bearer e30.e30.AA\1\1",
        [INPUT_URL] = "http://127.0.0.1:80/.well-known/oauth-authorization-server/t"};
    enum input kind = (enum input)prng_below(prng, INPUTS);
    EVP_PKEY *key = create_key();
    struct buf token = {0};
    buf_put_u8(out, (uint8_t)kind);
    if (kind == INPUT_KEYS)
        put_key_set(key, out);
    else
        buf_put_text(out, samples[kind] ? samples[kind]
                                        : signer_sign(key, "EdDSA", HEADER, CLAIMS, &token));
    buf_done(&token);
    EVP_PKEY_free(key);
}
