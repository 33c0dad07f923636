/* tls_int.h: the definitions shared by tls.c (contexts and handshakes) and tls_sock.c (the
 * encrypted stream). */
#ifndef CAIRN_BASE_CRYPTO_TLS_INT_H
#define CAIRN_BASE_CRYPTO_TLS_INT_H

#include <openssl/ssl.h>

#include "base/crypto/tls.h"
#include "base/runtime/core.h"

struct tls_sock {
    struct sock sock;
    /* A stub I/O environment that directs the operations on `sock` to tls_sock.c. */
    struct env env;
    struct sock *below;
    struct core *core;
    SSL *ssl;
    const uint8_t *fresh; /* Received bytes that OpenSSL has not consumed yet. */
    size_t fresh_len;
    uint8_t *kept;   /* The allocation that holds the `fresh` bytes between two reads. */
    bool has_failed; /* The connection has failed or was shut down, so nothing more is sent. */
    bool has_heard;
    uint64_t queued_bytes; /* The total number of bytes that OpenSSL has written. */
    /* The bytes that OpenSSL wrote on its own during reads since the application's last write. */
    uint64_t unasked_bytes;
    sock_ready_fn *ready_fn;
    void *ready_arg;
    struct core_timer ready_timer;
    /* The remaining fields are used by OpenSSL's callbacks during the handshake. */
    struct tls *tls;
    const struct token *token;
    uint8_t use; /* The kind of port, as an enum tls_use. */
};

/* Creates the BIO method through which OpenSSL reads from and writes to a tls_sock. */
BIO_METHOD *tls_sock_method(void);
struct tls_sock *tls_sock_create(struct core *core, const BIO_METHOD *method, SSL *take_ssl,
                                 struct sock *take_below);
MUST_CHECK int tls_sock_handshake(struct task *task, struct tls_sock *s, const void *early,
                                  size_t early_len, struct err *err);

#endif
