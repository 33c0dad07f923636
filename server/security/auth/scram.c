#include "server/security/auth/scram.h"

#include <assert.h>
#include <openssl/hmac.h>
#include <openssl/sha.h>
#include <stdlib.h>
#include <string.h>
#include <stringprep.h>

#include "base/crypto/base64.h"
#include "base/utf8.h"
#include "server/security/auth/scram_int.h"

static const char prefix[] = SCRAM_PLAIN "$";
static const char binding_header[] = "p=tls-server-end-point,";

/* ---- Base64 ---- */

bool scram_decode(const char *text, size_t len, uint8_t *out, size_t size, size_t *out_len)
{
    struct buf bytes = {0};
    struct err ignored;
    /* The last two conditions rule out white space and padding in the middle. */
    bool is_valid = len && len <= (size + 2) / 3 * 4 &&
                    !base64_decode((const uint8_t *)text, (uint32_t)len, &bytes, &ignored) &&
                    bytes.len <= size && len == (bytes.len + 2) / 3 * 4 &&
                    !memchr(text, '=', len - 2);
    if (is_valid) {
        memcpy(out, bytes.data, bytes.len);
        *out_len = bytes.len;
    }
    OPENSSL_cleanse(bytes.data, bytes.len);
    buf_done(&bytes);
    return is_valid;
}

static bool decode_key(const char *text, size_t len, uint8_t out[SCRAM_KEY_BYTES])
{
    size_t got;
    return scram_decode(text, len, out, SCRAM_KEY_BYTES, &got) && got == SCRAM_KEY_BYTES;
}

/* ---- verifiers ---- */

void scram_sign(const uint8_t *key, size_t key_len, const void *data, size_t len,
                uint8_t out[SCRAM_KEY_BYTES])
{
    const uint8_t *made = HMAC(EVP_sha256(), key, (int)key_len, data, len, out, NULL);
    assert(made);
}

bool scram_verifier_parse(const char *text, struct scram_verifier *out)
{
    struct scram_verifier v = {.is_real = true};
    if (strncmp(text, prefix, strlen(prefix)) != 0)
        return false;
    char *salt;
    long iterations = strtol(text + strlen(prefix), &salt, 10);
    const char *stored = *salt == ':' ? strchr(salt, '$') : NULL;
    const char *server = stored ? strchr(stored, ':') : NULL;
    if (!server || iterations < 1 || iterations > INT32_MAX ||
        !scram_decode(salt + 1, (size_t)(stored - salt - 1), v.salt, sizeof v.salt, &v.salt_len) ||
        !decode_key(stored + 1, (size_t)(server - stored - 1), v.stored_key) ||
        !decode_key(server + 1, strlen(server + 1), v.server_key))
        return false;
    v.iterations = (int)iterations;
    *out = v;
    return true;
}

void scram_verifier_format(const struct scram_verifier *v, struct buf *out)
{
    buf_printf(out, "%s%d:", prefix, v->iterations);
    base64_put(out, v->salt, v->salt_len);
    buf_put_u8(out, '$');
    base64_put(out, v->stored_key, sizeof v->stored_key);
    buf_put_u8(out, ':');
    base64_put(out, v->server_key, sizeof v->server_key);
}

void scram_verifier_parse_former(const char *text, struct scram_verifier *v)
{
    size_t len = 0;
    bool is_valid = text && scram_decode(text, strlen(text), (uint8_t *)v->former_keys,
                                         sizeof v->former_keys, &len);
    v->former_count = is_valid ? len / SCRAM_KEY_BYTES : 0;
}

void scram_verifier_format_former(const struct scram_verifier *old,
                                  const struct scram_verifier *next, struct buf *out)
{
    uint8_t keys[SCRAM_FORMER_KEYS_MAX * SCRAM_KEY_BYTES] = {0};
    size_t len = 0;
    if (old->iterations != next->iterations || old->salt_len != next->salt_len ||
        memcmp(old->salt, next->salt, old->salt_len) != 0)
        return;
    for (size_t i = 0; i <= old->former_count && len < sizeof keys; i++) {
        const uint8_t *key = i ? old->former_keys[i - 1] : old->stored_key;
        if (CRYPTO_memcmp(key, next->stored_key, SCRAM_KEY_BYTES) == 0)
            continue;
        memcpy(keys + len, key, SCRAM_KEY_BYTES);
        len += SCRAM_KEY_BYTES;
    }
    base64_put(out, keys, len);
}

void scram_verifier_mock(const uint8_t secret[16], const char *role, struct scram_verifier *out)
{
    *out = (struct scram_verifier){.iterations = SCRAM_ITERATIONS, .salt_len = SCRAM_SALT_BYTES};
    scram_sign(secret, 16, role, strlen(role), out->salt);
}

/* Normalizes a password with SASLprep (RFC 4013). Returns NULL if SASLprep rejects it. The caller
 * then uses the password unchanged, as libpq does. */
static char *prepare(const char *password)
{
    char *prepared = NULL;
    size_t len = strlen(password);
    if (len > SCRAM_MESSAGE_MAX || utf8_valid_prefix(password, len) != len ||
        stringprep_profile(password, &prepared, "SASLprep", STRINGPREP_NO_UNASSIGNED))
        return NULL;
    if (*prepared)
        return prepared;
    free(prepared);
    return NULL;
}

void scram_derive_keys(const char *password, struct scram_verifier *v,
                       uint8_t client_key[SCRAM_KEY_BYTES])
{
    uint8_t salted[SCRAM_KEY_BYTES];
    char *prepared = prepare(password);
    int ok = PKCS5_PBKDF2_HMAC(prepared ? prepared : password, -1, v->salt, (int)v->salt_len,
                               v->iterations, EVP_sha256(), sizeof salted, salted);
    assert(ok);
    free(prepared);
    scram_sign(salted, sizeof salted, "Client Key", 10, client_key);
    scram_sign(salted, sizeof salted, "Server Key", 10, v->server_key);
    SHA256(client_key, SCRAM_KEY_BYTES, v->stored_key);
    OPENSSL_cleanse(salted, sizeof salted);
}

static void derive_keys(const char *password, struct scram_verifier *v)
{
    uint8_t client_key[SCRAM_KEY_BYTES];
    scram_derive_keys(password, v, client_key);
    OPENSSL_cleanse(client_key, sizeof client_key);
}

void scram_verifier_make(const char *password, const uint8_t salt[SCRAM_SALT_BYTES],
                         struct scram_verifier *out)
{
    *out = (struct scram_verifier){
        .is_real = true, .iterations = SCRAM_ITERATIONS, .salt_len = SCRAM_SALT_BYTES};
    memcpy(out->salt, salt, SCRAM_SALT_BYTES);
    derive_keys(password, out);
}

enum scram_match scram_verifier_match(const struct scram_verifier *v, const char *password)
{
    struct scram_verifier tried = *v;
    bool is_former = false;
    if (v->iterations > SCRAM_TRIED_ITERATIONS_MAX)
        return SCRAM_WRONG;
    derive_keys(password, &tried);
    if (CRYPTO_memcmp(tried.stored_key, v->stored_key, SCRAM_KEY_BYTES) == 0)
        return v->is_real ? SCRAM_RIGHT : SCRAM_FORMER;
    for (size_t i = 0; i < v->former_count; i++)
        is_former |= CRYPTO_memcmp(tried.stored_key, v->former_keys[i], SCRAM_KEY_BYTES) == 0;
    return is_former ? SCRAM_FORMER : SCRAM_WRONG;
}

/* ---- the exchange ---- */

static int refuse(struct err *err, const char *detail)
{
    err_set(err, ERR_PROTOCOL_VIOLATION, "malformed SCRAM message");
    return err_detail(err, "%s", detail);
}

const char *scram_take_attribute(const char **at, char name, size_t *len)
{
    if ((*at)[0] != name || (*at)[1] != '=')
        return NULL;
    const char *value = *at + 2;
    *len = strcspn(value, ",");
    *at = value + *len + (value[*len] == ',');
    return value;
}

static bool copy_message(const char *message, size_t len, char out[SCRAM_MESSAGE_MAX + 1])
{
    if (!len || len > SCRAM_MESSAGE_MAX || memchr(message, 0, len))
        return false;
    memcpy(out, message, len);
    out[len] = 0;
    return true;
}

/* Parses the GS2 header, in which the client states whether it uses channel binding, and advances
 * *at past it. */
static int take_header(struct scram *s, bool plus, const char **at, struct err *err)
{
    const char *text = *at;
    if (text[0] == 'y' && !plus && s->binding_len) {
        err_set(err, ERR_INVALID_AUTHORIZATION_SPECIFICATION,
                "SCRAM channel binding negotiation error");
        return err_detail(err, "The client supports SCRAM channel binding but thinks the server "
                               "does not.  However, this server does support channel binding.");
    }
    bool fits = plus ? strncmp(text, binding_header, strlen(binding_header)) == 0
                     : (text[0] == 'n' || text[0] == 'y') && text[1] == ',';
    if (!fits)
        return refuse(err, "The channel binding flag does not match the selected mechanism.");
    size_t len = plus ? strlen(binding_header) : 2;
    if (text[len] == 'a')
        return err_set(err, ERR_FEATURE_NOT_SUPPORTED,
                       "client uses authorization identity, but it is not supported");
    if (text[len] != ',')
        return refuse(err, "Expected a comma at the end of the header.");
    buf_put(&s->header, text, len + 1);
    if (plus)
        buf_put(&s->header, s->binding, s->binding_len);
    *at = text + len + 1;
    return 0;
}

int scram_first(struct scram *s, const char *mechanism, const char *message, size_t len,
                struct buf *answer, struct err *err)
{
    char text[SCRAM_MESSAGE_MAX + 1];
    const char *at = text;
    bool plus = s->binding_len && strcmp(mechanism, SCRAM_PLUS) == 0;
    if (!plus && strcmp(mechanism, SCRAM_PLAIN) != 0)
        return err_set(err, ERR_PROTOCOL_VIOLATION,
                       "client selected an invalid SASL authentication mechanism");
    if (!copy_message(message, len, text))
        return refuse(err, "The message is empty, is too long, or contains a zero byte.");
    if (take_header(s, plus, &at, err))
        return err->code;
    if (*at == 'm')
        return err_set(err, ERR_FEATURE_NOT_SUPPORTED,
                       "client requires an unsupported SCRAM extension");
    buf_printf(&s->said, "%s,", at);
    size_t n;
    const char *nonce =
        scram_take_attribute(&at, 'n', &n) ? scram_take_attribute(&at, 'r', &n) : NULL;
    if (!nonce || !n)
        return refuse(err, "Expected attributes \"n\" and \"r\".");
    for (size_t i = 0; i < n; i++)
        if (nonce[i] < 0x21 || nonce[i] > 0x7e)
            return err_set(err, ERR_PROTOCOL_VIOLATION, "non-printable characters in SCRAM nonce");
    buf_put(&s->nonces, nonce, n);
    base64_put(&s->nonces, s->nonce, sizeof s->nonce);
    size_t begin = answer->len;
    buf_printf(answer, "r=%s,s=", buf_text(&s->nonces));
    base64_put(answer, s->verifier.salt, s->verifier.salt_len);
    buf_printf(answer, ",i=%d", s->verifier.iterations);
    buf_put(&s->said, answer->data + begin, answer->len - begin);
    buf_put_u8(&s->said, ',');
    return 0;
}

static bool check_proof(const struct scram *s, const uint8_t stored_key[SCRAM_KEY_BYTES],
                        const uint8_t proof[SCRAM_KEY_BYTES])
{
    uint8_t key[SCRAM_KEY_BYTES], stored[SCRAM_KEY_BYTES];
    scram_sign(stored_key, SCRAM_KEY_BYTES, s->said.data, s->said.len, key);
    for (size_t i = 0; i < sizeof key; i++)
        key[i] ^= proof[i];
    SHA256(key, sizeof key, stored);
    OPENSSL_cleanse(key, sizeof key);
    return CRYPTO_memcmp(stored, stored_key, sizeof stored) == 0;
}

static enum scram_match match_proof(const struct scram *s, const uint8_t proof[SCRAM_KEY_BYTES])
{
    const struct scram_verifier *v = &s->verifier;
    bool is_former = false;
    if (check_proof(s, v->stored_key, proof))
        return v->is_real ? SCRAM_RIGHT : SCRAM_FORMER;
    /* Unused keys are checked too, so that the time does not show whether the role exists. */
    for (size_t i = 0; i < SCRAM_FORMER_KEYS_MAX; i++)
        is_former |= check_proof(s, v->former_keys[i], proof) && i < v->former_count;
    return is_former ? SCRAM_FORMER : SCRAM_WRONG;
}

int scram_final(struct scram *s, const char *message, size_t len, bool *proved, struct buf *answer,
                struct err *err)
{
    char text[SCRAM_MESSAGE_MAX + 1];
    uint8_t header[sizeof binding_header + SCRAM_BINDING_MAX], proof[SCRAM_KEY_BYTES];
    const char *at = text;
    size_t n, header_len;
    if (!s->nonces.len || !copy_message(message, len, text))
        return refuse(err, "The message is empty, is too long, or contains a zero byte.");
    const char *value = scram_take_attribute(&at, 'c', &n);
    if (!value || !scram_decode(value, n, header, sizeof header, &header_len))
        return refuse(err, "Expected attribute \"c\".");
    if (header_len != s->header.len || memcmp(header, s->header.data, header_len) != 0)
        return err_set(err, ERR_INVALID_AUTHORIZATION_SPECIFICATION,
                       "SCRAM channel binding check failed");
    value = scram_take_attribute(&at, 'r', &n);
    if (!value || n != s->nonces.len || memcmp(value, s->nonces.data, n) != 0)
        return refuse(err, "Nonce does not match.");
    const char *last = strrchr(text, ',');
    if (!last || strncmp(last, ",p=", 3) != 0 || !decode_key(last + 3, strlen(last + 3), proof))
        return refuse(err, "Malformed proof in client-final-message.");
    buf_put(&s->said, text, (size_t)(last - text));
    s->match = match_proof(s, proof);
    *proved = s->match == SCRAM_RIGHT;
    if (!*proved)
        return 0;
    scram_sign(s->verifier.server_key, SCRAM_KEY_BYTES, s->said.data, s->said.len, proof);
    buf_put_text(answer, "v=");
    base64_put(answer, proof, sizeof proof);
    return 0;
}

void scram_done(struct scram *s)
{
    buf_done(&s->header);
    buf_done(&s->nonces);
    buf_done(&s->said);
}
