/* jwt.c: decodes tokens and keys, and lets OpenSSL check the signatures. */
#include "server/security/auth/jwt.h"

#include <math.h>
#include <openssl/core_names.h>
#include <openssl/ec.h>
#include <openssl/err.h>
#include <openssl/evp.h>
#include <openssl/param_build.h>
#include <openssl/rsa.h>
#include <stdlib.h>
#include <string.h>

#include "types/type/scalar/text.h"

#define REFUSE(err, ...) err_set((err), ERR_INVALID_AUTHORIZATION_SPECIFICATION, __VA_ARGS__)

static const char ALPHABET[] = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_";

/* The upper limits bound the time that an unauthenticated client can cost. */
enum { RSA_BITS_MIN = 2048, RSA_BITS_MAX = 8192, EXPONENT_BYTES_MAX = 8, KEYS_TRIED_MAX = 4 };
enum { NESTING_MAX = 32, DECIMAL_EXPONENT_MAX = 20 };
enum { COORDINATE_BYTES_MAX = 66 };

enum family { FAMILY_PKCS1, FAMILY_PSS, FAMILY_ECDSA, FAMILY_EDDSA };

struct jwt_algorithm {
    const char *name, *key_type, *digest, *curve;
    enum family family;
    uint32_t coordinate_bytes;
};

static const struct jwt_algorithm algorithms[] = {
    {"RS256", "RSA", "SHA256", NULL, FAMILY_PKCS1, 0},
    {"RS384", "RSA", "SHA384", NULL, FAMILY_PKCS1, 0},
    {"RS512", "RSA", "SHA512", NULL, FAMILY_PKCS1, 0},
    {"PS256", "RSA", "SHA256", NULL, FAMILY_PSS, 0},
    {"PS384", "RSA", "SHA384", NULL, FAMILY_PSS, 0},
    {"PS512", "RSA", "SHA512", NULL, FAMILY_PSS, 0},
    {"ES256", "EC", "SHA256", "P-256", FAMILY_ECDSA, 32},
    {"ES384", "EC", "SHA384", "P-384", FAMILY_ECDSA, 48},
    {"ES512", "EC", "SHA512", "P-521", FAMILY_ECDSA, COORDINATE_BYTES_MAX},
    {"EdDSA", "OKP", NULL, NULL, FAMILY_EDDSA, 0},
    {"Ed25519", "OKP", NULL, "Ed25519", FAMILY_EDDSA, 0},
};

struct octets {
    const uint8_t *data;
    size_t len;
};

/* ---- JSON ---- */

static bool has_large_exponent(const struct json_reader *reader)
{
    size_t len = (size_t)(reader->token_end - reader->token);
    const uint8_t *mark = memchr(reader->token, 'e', len);
    mark = mark ? mark : memchr(reader->token, 'E', len);
    int exponent = 0;
    for (; mark && mark < reader->token_end && exponent <= DECIMAL_EXPONENT_MAX; mark++)
        if (*mark >= '0' && *mark <= '9')
            exponent = exponent * 10 + (*mark - '0');
    return exponent > DECIMAL_EXPONENT_MAX;
}

/* Deep nesting and large exponents would make a short text expensive to convert. */
static bool is_plain_json(const void *text, size_t len)
{
    struct json_reader reader;
    struct err ignored;
    bool is_plain;
    json_open(&reader, text, len, false);
    do
        is_plain = !json_next(&reader, &ignored) && json_depth(&reader) <= NESTING_MAX &&
                   (reader.event != JSON_NUMBER || !has_large_exponent(&reader));
    while (is_plain && reader.event != JSON_DONE);
    json_close(&reader);
    return is_plain;
}

bool jwt_parse_object(const void *text, size_t len, struct arena *arena, struct jsonb *out)
{
    struct err ignored; /* Its message would quote the text. */
    struct datum value;
    struct arena scratch;
    if (!len || text_check(text, len, &ignored) || !is_plain_json(text, len))
        return false;
    arena_init(&scratch, NULL);
    bool is_parsed = !jsonb_in(text, len, &scratch, &value, &ignored);
    if (is_parsed) {
        out->len = value.u.bytes.len;
        out->at = arena_memdup(arena, view_data(&value.u.bytes), out->len);
    }
    arena_done(&scratch);
    return is_parsed && jsonb_kind(*out) == JSON_OBJECT;
}

static bool find_member(struct jsonb object, const char *name, size_t len, struct jsonb *out)
{
    uint32_t at;
    if (jsonb_kind(object) != JSON_OBJECT || !jsonb_find(object, name, (uint32_t)len, &at))
        return false;
    *out = jsonb_item(object, at);
    return true;
}

bool jwt_member(struct jsonb object, const char *name, struct jsonb *out)
{
    while (!find_member(object, name, strlen(name), out)) {
        size_t len = strcspn(name, ".");
        if (!name[len] || !find_member(object, name, len, &object))
            return false;
        name += len + 1;
    }
    return true;
}

/* The characters of a string follow the first byte of its node. */
static const char *copy_string(struct jsonb value, struct arena *arena)
{
    if (jsonb_kind(value) != JSON_STRING)
        return NULL;
    return arena_strndup(arena, (const char *)value.at + 1, value.len - 1);
}

const char *jwt_string(struct jsonb object, const char *name, struct arena *arena)
{
    struct jsonb value;
    return jwt_member(object, name, &value) ? copy_string(value, arena) : NULL;
}

const char **jwt_strings(struct jsonb object, const char *name, struct arena *arena,
                         uint32_t *count)
{
    struct jsonb value;
    *count = 0;
    if (!jwt_member(object, name, &value))
        return NULL;
    bool is_array = jsonb_kind(value) == JSON_ARRAY;
    uint32_t item_count = is_array ? jsonb_count(value) : 1;
    const char **strings = arena_array(arena, const char *, item_count + 1);
    for (uint32_t i = 0; i < item_count; i++) {
        strings[*count] = copy_string(is_array ? jsonb_item(value, i) : value, arena);
        *count += strings[*count] != NULL;
    }
    return strings;
}

bool jwt_seconds(struct jsonb object, const char *name, int64_t *out)
{
    struct jsonb value;
    struct buf text = {0};
    struct err ignored;
    if (!jwt_member(object, name, &value) || jsonb_kind(value) != JSON_NUMBER)
        return false;
    bool is_printed = !jsonb_put_text(value, &text, &ignored);
    if (is_printed) /* The limits leave room for a conversion to microseconds. */
        *out = (int64_t)floor(fmax(-1e12, fmin(1e12, strtod(buf_text(&text), NULL))));
    buf_done(&text);
    return is_printed;
}

static bool is_string(struct jsonb value, const char *expected)
{
    return jsonb_kind(value) == JSON_STRING && value.len - 1 == strlen(expected) &&
           memcmp(value.at + 1, expected, value.len - 1) == 0;
}

/* Returns true if the member is this string, or an array that contains it. */
static bool has_string(struct jsonb object, const char *name, const char *expected)
{
    struct jsonb value;
    if (!jwt_member(object, name, &value))
        return false;
    for (uint32_t i = 0; jsonb_kind(value) == JSON_ARRAY && i < jsonb_count(value); i++)
        if (is_string(jsonb_item(value, i), expected))
            return true;
    return is_string(value, expected);
}

static bool has_member(struct jsonb object, const char *name)
{
    struct jsonb value;
    return jwt_member(object, name, &value);
}

/* ---- the token ---- */

/* Decodes base64url without padding. Unused bits must be zero, so that bytes have one encoding. */
static bool decode(const char *text, size_t len, struct arena *arena, struct octets *out)
{
    uint8_t *data = arena_alloc(arena, len / 4 * 3 + 3);
    uint32_t bits = 0, bit_count = 0;
    *out = (struct octets){data, 0};
    for (size_t i = 0; i < len; i++) {
        const char *digit = memchr(ALPHABET, text[i], sizeof ALPHABET - 1);
        if (!digit)
            return false;
        bits = bits << 6 | (uint32_t)(digit - ALPHABET);
        bit_count += 6;
        if (bit_count >= 8) {
            bit_count -= 8;
            data[out->len++] = (uint8_t)(bits >> bit_count);
            bits &= (1U << bit_count) - 1;
        }
    }
    return bit_count < 6 && !bits;
}

static bool decode_object(const char *text, const char *end, struct arena *arena, struct jsonb *out)
{
    struct octets json;
    return decode(text, (size_t)(end - text), arena, &json) &&
           jwt_parse_object(json.data, json.len, arena, out);
}

bool jwt_has_form(const char *text)
{
    for (int part = 0; part < 2; part++) {
        size_t len = strspn(text, ALPHABET);
        if (!len || text[len] != '.')
            return false;
        text += len + 1;
    }
    return !text[strspn(text, ALPHABET)];
}

static int read_header(struct jsonb header, struct arena *arena, struct jwt *jwt, struct err *err)
{
    const char *name = jwt_string(header, "alg", arena);
    if (!name || strcmp(name, "none") == 0 || !jwt->signature_len)
        return REFUSE(err, "the token is not signed");
    for (size_t i = 0; i < sizeof algorithms / sizeof *algorithms; i++)
        if (strcmp(algorithms[i].name, name) == 0)
            jwt->algorithm = &algorithms[i];
    if (!jwt->algorithm)
        return REFUSE(err, "the token's algorithm \"%.20s\" is not accepted", name);
    if (has_member(header, "crit"))
        return REFUSE(err, "the token has a critical header extension, and none is supported");
    jwt->key_id = jwt_string(header, "kid", arena);
    if (!jwt->key_id && has_member(header, "kid"))
        return REFUSE(err, "the token's key ID is not a string");
    return 0;
}

int jwt_parse(const char *text, struct arena *arena, struct jwt *out, struct err *err)
{
    if (strlen(text) > JWT_BYTES_MAX)
        return REFUSE(err, "the token is longer than %d bytes", JWT_BYTES_MAX);
    if (!jwt_has_form(text))
        return REFUSE(err, "the token is not a signed JSON Web Token");
    const char *first = strchr(text, '.'), *second = strrchr(text, '.');
    struct jwt jwt = {.signed_len = (size_t)(second - text)};
    struct jsonb header;
    struct octets signature;
    if (!decode_object(text, first, arena, &header) ||
        !decode_object(first + 1, second, arena, &jwt.claims) ||
        !decode(second + 1, strlen(second + 1), arena, &signature))
        return REFUSE(err, "the token is malformed");
    jwt.signed_part = arena_memdup(arena, text, jwt.signed_len);
    jwt.signature = signature.data;
    jwt.signature_len = signature.len;
    if (read_header(header, arena, &jwt, err))
        return err->code;
    *out = jwt;
    return 0;
}

/* ---- keys ---- */

static bool allows(struct jsonb key, const char *name, const char *expected)
{
    return !has_member(key, name) || has_string(key, name, expected);
}

static bool is_candidate(const struct jwt *jwt, struct jsonb key)
{
    const struct jwt_algorithm *algorithm = jwt->algorithm;
    return (!jwt->key_id || has_string(key, "kid", jwt->key_id)) &&
           has_string(key, "kty", algorithm->key_type) &&
           (!algorithm->curve || has_string(key, "crv", algorithm->curve)) &&
           allows(key, "alg", algorithm->name) && allows(key, "use", "sig") &&
           allows(key, "key_ops", "verify");
}

/* Finds the next key at or after *position that may have signed the token. */
static bool next_key(const struct jwt *jwt, struct jsonb key_set, uint32_t *position,
                     struct jsonb *out)
{
    struct jsonb keys;
    if (!jwt_member(key_set, "keys", &keys) || jsonb_kind(keys) != JSON_ARRAY)
        return false;
    while (*position < jsonb_count(keys)) {
        *out = jsonb_item(keys, (*position)++);
        if (is_candidate(jwt, *out))
            return true;
    }
    return false;
}

bool jwt_has_key(const struct jwt *jwt, struct jsonb key_set)
{
    uint32_t position = 0;
    struct jsonb key;
    return next_key(jwt, key_set, &position, &key);
}

/* Some providers pad the numbers of their keys, although RFC 7515 forbids it. */
static bool read_octets(struct jsonb key, const char *name, struct arena *arena, struct octets *out)
{
    const char *text = jwt_string(key, name, arena);
    return text && decode(text, strcspn(text, "="), arena, out) && out->len;
}

static EVP_PKEY *import_key(const char *type, OSSL_PARAM *params)
{
    EVP_PKEY *key = NULL;
    EVP_PKEY_CTX *context = EVP_PKEY_CTX_new_from_name(NULL, type, NULL);
    bool is_imported = params && context && EVP_PKEY_fromdata_init(context) == 1 &&
                       EVP_PKEY_fromdata(context, &key, EVP_PKEY_PUBLIC_KEY, params) == 1;
    EVP_PKEY_CTX_free(context);
    return is_imported ? key : NULL;
}

static EVP_PKEY *import_rsa(struct jsonb key, struct arena *arena)
{
    struct octets n, e;
    if (!read_octets(key, "n", arena, &n) || !read_octets(key, "e", arena, &e) ||
        e.len > EXPONENT_BYTES_MAX)
        return NULL;
    BIGNUM *modulus = BN_bin2bn(n.data, (int)n.len, NULL);
    BIGNUM *exponent = BN_bin2bn(e.data, (int)e.len, NULL);
    OSSL_PARAM_BLD *builder = OSSL_PARAM_BLD_new();
    bool is_valid = modulus && exponent && builder && BN_num_bits(modulus) >= RSA_BITS_MIN &&
                    BN_num_bits(modulus) <= RSA_BITS_MAX && BN_is_odd(exponent) &&
                    !BN_is_one(exponent) &&
                    OSSL_PARAM_BLD_push_BN(builder, OSSL_PKEY_PARAM_RSA_N, modulus) &&
                    OSSL_PARAM_BLD_push_BN(builder, OSSL_PKEY_PARAM_RSA_E, exponent);
    OSSL_PARAM *params = is_valid ? OSSL_PARAM_BLD_to_param(builder) : NULL;
    EVP_PKEY *imported = import_key("RSA", params);
    OSSL_PARAM_free(params);
    OSSL_PARAM_BLD_free(builder);
    BN_free(exponent);
    BN_free(modulus);
    return imported;
}

/* OpenSSL refuses a point that is not on the curve. */
static EVP_PKEY *import_ec(const struct jwt_algorithm *algorithm, struct jsonb key,
                           struct arena *arena)
{
    struct octets x, y;
    size_t size = algorithm->coordinate_bytes;
    uint8_t point[1 + 2 * COORDINATE_BYTES_MAX] = {POINT_CONVERSION_UNCOMPRESSED};
    if (!read_octets(key, "x", arena, &x) || !read_octets(key, "y", arena, &y) || x.len > size ||
        y.len > size)
        return NULL;
    memcpy(point + 1 + size - x.len, x.data, x.len);
    memcpy(point + 1 + 2 * size - y.len, y.data, y.len);
    OSSL_PARAM params[] = {
        OSSL_PARAM_construct_utf8_string(OSSL_PKEY_PARAM_GROUP_NAME,
                                         arena_strdup(arena, algorithm->curve), 0),
        OSSL_PARAM_construct_octet_string(OSSL_PKEY_PARAM_PUB_KEY, point, 1 + 2 * size),
        OSSL_PARAM_construct_end()};
    return import_key("EC", params);
}

static EVP_PKEY *import_edwards(struct jsonb key, struct arena *arena)
{
    struct octets x;
    bool is_ed448 = has_string(key, "crv", "Ed448");
    if (!(is_ed448 || has_string(key, "crv", "Ed25519")) || !read_octets(key, "x", arena, &x))
        return NULL;
    return EVP_PKEY_new_raw_public_key(is_ed448 ? EVP_PKEY_ED448 : EVP_PKEY_ED25519, NULL, x.data,
                                       x.len);
}

/* ---- the signature ---- */

/* A token has the two numbers of an ECDSA signature side by side, and OpenSSL expects DER. */
static struct octets encode_ecdsa(const struct jwt *jwt, struct arena *arena)
{
    struct octets der = {0};
    int size = (int)jwt->algorithm->coordinate_bytes;
    if (jwt->signature_len != 2 * (size_t)size)
        return der;
    ECDSA_SIG *signature = ECDSA_SIG_new();
    BIGNUM *r = BN_bin2bn(jwt->signature, size, NULL);
    BIGNUM *s = BN_bin2bn(jwt->signature + size, size, NULL);
    if (signature && r && s && ECDSA_SIG_set0(signature, r, s)) {
        uint8_t *bytes = NULL;
        int len = i2d_ECDSA_SIG(signature, &bytes);
        if (len > 0)
            der = (struct octets){arena_memdup(arena, bytes, (size_t)len), (size_t)len};
        OPENSSL_free(bytes);
    } else {
        BN_free(r);
        BN_free(s);
    }
    ECDSA_SIG_free(signature);
    return der;
}

static bool is_signed_by(const struct jwt *jwt, EVP_PKEY *key, struct arena *arena)
{
    const struct jwt_algorithm *algorithm = jwt->algorithm;
    struct octets signature = algorithm->family == FAMILY_ECDSA
                                  ? encode_ecdsa(jwt, arena)
                                  : (struct octets){jwt->signature, jwt->signature_len};
    EVP_MD_CTX *context = EVP_MD_CTX_new();
    EVP_PKEY_CTX *options = NULL;
    bool is_valid =
        context && signature.len &&
        EVP_DigestVerifyInit_ex(context, &options, algorithm->digest, NULL, NULL, key, NULL) == 1;
    if (is_valid && algorithm->family == FAMILY_PSS)
        is_valid = EVP_PKEY_CTX_set_rsa_padding(options, RSA_PKCS1_PSS_PADDING) > 0 &&
                   EVP_PKEY_CTX_set_rsa_pss_saltlen(options, RSA_PSS_SALTLEN_DIGEST) > 0;
    is_valid = is_valid && EVP_DigestVerify(context, signature.data, signature.len,
                                            jwt->signed_part, jwt->signed_len) == 1;
    EVP_MD_CTX_free(context);
    return is_valid;
}

static int check_signature(const struct jwt *jwt, struct jsonb key_set, struct arena *arena,
                           struct err *err)
{
    enum family family = jwt->algorithm->family;
    uint32_t position = 0, tried = 0;
    bool is_valid = false, has_usable_key = false;
    struct jsonb found;
    while (!is_valid && tried < KEYS_TRIED_MAX && next_key(jwt, key_set, &position, &found)) {
        EVP_PKEY *key = family == FAMILY_ECDSA   ? import_ec(jwt->algorithm, found, arena)
                        : family == FAMILY_EDDSA ? import_edwards(found, arena)
                                                 : import_rsa(found, arena);
        tried++;
        has_usable_key |= key != NULL;
        is_valid = key && is_signed_by(jwt, key, arena);
        EVP_PKEY_free(key);
    }
    ERR_clear_error(); /* The TLS connections of this thread read the same queue. */
    if (!tried)
        return REFUSE(err, "the issuer has no %s key with the ID \"%.80s\"", jwt->algorithm->name,
                      jwt->key_id ? jwt->key_id : "");
    if (!has_usable_key)
        return REFUSE(err, "the issuer's key is malformed, or is not of an accepted size");
    return is_valid ? 0 : REFUSE(err, "the token's signature is wrong");
}

/* ---- claims ---- */

static bool has_word(const char *list, const char *word, size_t word_len)
{
    for (size_t len; *list; list += len + (list[len] == ' ')) {
        len = strcspn(list, " ");
        if (len == word_len && memcmp(list, word, len) == 0)
            return true;
    }
    return false;
}

/* Entra ID and Okta name the claim "scp", and Okta sends an array. */
static int check_scope(struct jsonb claims, const char *required, struct arena *arena,
                       struct err *err)
{
    uint32_t count;
    const char *name = has_member(claims, "scope") ? "scope" : "scp";
    const char **granted = jwt_strings(claims, name, arena, &count);
    for (size_t len; *required; required += len + (required[len] == ' ')) {
        len = strcspn(required, " ");
        bool is_granted = !len;
        for (uint32_t i = 0; !is_granted && i < count; i++)
            is_granted = has_word(granted[i], required, len);
        if (!is_granted)
            return REFUSE(err, "the token lacks the scope \"%.*s\"", (int)len, required);
    }
    return 0;
}

static int check_times(struct jsonb claims, int64_t now_s, struct err *err)
{
    int64_t end_s, start_s = now_s;
    if (!jwt_seconds(claims, "exp", &end_s))
        return REFUSE(err, "the token has no expiration time");
    if (now_s >= end_s + JWT_CLOCK_SKEW_S)
        return REFUSE(err, "the token expired %lld seconds ago", (long long)(now_s - end_s));
    if (has_member(claims, "nbf") && !jwt_seconds(claims, "nbf", &start_s))
        return REFUSE(err, "the token's claim \"nbf\" is not a number");
    if (now_s < start_s - JWT_CLOCK_SKEW_S)
        return REFUSE(err, "the token is not valid for another %lld seconds",
                      (long long)(start_s - now_s));
    return 0;
}

int jwt_verify(const struct jwt *jwt, struct jsonb key_set, const struct jwt_policy *policy,
               struct arena *arena, struct err *err)
{
    const char *issuer = jwt_string(jwt->claims, "iss", arena);
    if (!issuer || strcmp(issuer, policy->issuer) != 0)
        return REFUSE(err, "the token's issuer is \"%.150s\" instead of \"%.150s\"",
                      issuer ? issuer : "", policy->issuer);
    if (check_signature(jwt, key_set, arena, err))
        return err->code;
    if (!has_string(jwt->claims, "aud", policy->audience))
        return REFUSE(err, "the token is not meant for the audience \"%.200s\"", policy->audience);
    if (check_times(jwt->claims, policy->now_s, err))
        return err->code;
    /* Such a token is valid only together with a proof of its holder's key (RFC 7800). */
    if (has_member(jwt->claims, "cnf"))
        return REFUSE(err, "the token is bound to a key of the client, which is not supported");
    return policy->scope ? check_scope(jwt->claims, policy->scope, arena, err) : 0;
}
