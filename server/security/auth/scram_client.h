/* scram_client.h: the client side of SCRAM-SHA-256 and SCRAM-SHA-256-PLUS. */
#ifndef CAIRN_SERVER_SECURITY_AUTH_SCRAM_CLIENT_H
#define CAIRN_SERVER_SECURITY_AUTH_SCRAM_CLIENT_H

#include "base/runtime/env.h"
#include "server/security/auth/scram.h"

/* The caller zeroes it and fills in the first four fields. */
struct scram_client {
    const char *password;
    bool may_bind; /* The client would use channel binding if the server offered it. */
    uint8_t binding[SCRAM_BINDING_MAX];
    size_t binding_len;

    char nonce[SCRAM_NONCE_BYTES / 3 * 4 + 1];
    struct scram_verifier verifier;
    uint8_t client_key[SCRAM_KEY_BYTES], server_signature[SCRAM_KEY_BYTES];
};

/* Appends the client's first message. */
void scram_client_first(struct env *env, struct scram_client *c, struct buf *out);
/* Answers the server's first message. `out` must be empty. */
MUST_CHECK int scram_client_final(struct task *task, struct scram_client *c,
                                  struct buf_reader message, struct buf *out, struct err *err);
/* Returns true if the server's final message proves that it knows the password's verifier. */
bool scram_client_is_proved(const struct scram_client *c, struct buf_reader message);

#endif
