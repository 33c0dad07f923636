/* scram_client.c: writes the client's messages and checks the server's. */
#include "server/security/auth/scram_client.h"

#include <openssl/crypto.h>
#include <stdlib.h>

#include "base/crypto/base64.h"
#include "server/security/auth/scram_int.h"

/* The computation cannot be interrupted. */
enum { ITERATIONS_MAX = 1000000 };

static const char *get_header(const struct scram_client *c)
{
    return c->binding_len ? "p=tls-server-end-point,," : c->may_bind ? "y,," : "n,,";
}

void scram_client_first(struct env *env, struct scram_client *c, struct buf *out)
{
    uint8_t nonce[SCRAM_NONCE_BYTES];
    env_random(env, nonce, sizeof nonce);
    buf_printf(out, "%sn=,r=", get_header(c));
    size_t start = out->len;
    base64_put(out, nonce, sizeof nonce);
    memcpy(c->nonce, out->data + start, sizeof c->nonce - 1);
}

static void derive_keys(struct task *task, void *arg)
{
    struct scram_client *c = arg;
    scram_derive_keys(c->password, &c->verifier, c->client_key);
}

static void put_proof(struct scram_client *c, const char *server_first, struct buf *out)
{
    uint8_t proof[SCRAM_KEY_BYTES];
    struct buf said = {0};
    buf_printf(&said, "n=,r=%s,%s,%s", c->nonce, server_first, buf_text(out));
    scram_sign(c->verifier.stored_key, SCRAM_KEY_BYTES, said.data, said.len, proof);
    scram_sign(c->verifier.server_key, SCRAM_KEY_BYTES, said.data, said.len, c->server_signature);
    for (size_t i = 0; i < sizeof proof; i++)
        proof[i] ^= c->client_key[i];
    OPENSSL_cleanse(c->client_key, sizeof c->client_key);
    buf_put_text(out, ",p=");
    base64_put(out, proof, sizeof proof);
    buf_done(&said);
}

int scram_client_final(struct task *task, struct scram_client *c, struct buf_reader message,
                       struct buf *out, struct err *err)
{
    struct scram_verifier *v = &c->verifier;
    char text[SCRAM_MESSAGE_MAX] = "";
    size_t nonce_len = 0, salt_len = 0, len = buf_reader_left(&message);
    memcpy(text, message.at, len < sizeof text ? len : 0);
    const char *at = text;
    const char *nonce = scram_take_attribute(&at, 'r', &nonce_len);
    const char *salt = scram_take_attribute(&at, 's', &salt_len);
    const char *count = scram_take_attribute(&at, 'i', &len);
    long iterations = count ? strtol(count, NULL, 10) : 0;
    if (!nonce || !salt || iterations < 1 || strncmp(nonce, c->nonce, strlen(c->nonce)) != 0 ||
        !scram_decode(salt, salt_len, v->salt, sizeof v->salt, &v->salt_len))
        return err_set(err, ERR_PROTOCOL_VIOLATION, "malformed SCRAM message");
    if (iterations > ITERATIONS_MAX)
        return err_set(err, ERR_PROGRAM_LIMIT_EXCEEDED,
                       "the server asks for more than %d SCRAM iterations", ITERATIONS_MAX);
    v->iterations = (int)iterations;
    job_run(task, derive_keys, c);
    struct buf binding = {0};
    buf_put_text(&binding, get_header(c));
    buf_put(&binding, c->binding, c->binding_len);
    buf_put_text(out, "c=");
    base64_put(out, binding.data, binding.len);
    buf_printf(out, ",r=%.*s", (int)nonce_len, nonce);
    buf_done(&binding);
    put_proof(c, text, out);
    return 0;
}

bool scram_client_is_proved(const struct scram_client *c, struct buf_reader message)
{
    uint8_t signature[SCRAM_KEY_BYTES];
    size_t len = 0;
    const uint8_t *name = buf_take(&message, 2);
    return name && memcmp(name, "v=", 2) == 0 &&
           scram_decode((const char *)message.at, buf_reader_left(&message), signature,
                        sizeof signature, &len) &&
           len == sizeof signature && CRYPTO_memcmp(signature, c->server_signature, len) == 0;
}
