/* tls_int.h: what tls.c (contexts, handshakes, facts) and tls_sock.c (the stream) share. */
#ifndef CAIRN_BASE_CRYPTO_TLS_INT_H
#define CAIRN_BASE_CRYPTO_TLS_INT_H

#include <openssl/ssl.h>

#include "base/crypto/tls.h"
#include "base/runtime/core.h"

struct tls_sock {
    struct sock sock;
    struct env env; /* sock.env: has the calls of tls_sock.c */
    struct sock *below;
    struct core *core;
    SSL *ssl;
    const uint8_t *fresh; /* has arrived, and OpenSSL has not taken it yet */
    size_t fresh_len;
    uint8_t *kept;   /* where `fresh` lies between two reads */
    bool has_failed; /* nothing more is said over it */
    bool has_heard;
    uint64_t queued_bytes;  /* all that OpenSSL has written */
    uint64_t unasked_bytes; /* of them: while it was reading, since the last write from above */
    sock_ready_fn *ready_fn;
    void *ready_arg;
    struct core_timer ready_timer;
    /* For OpenSSL's callbacks during the handshake. */
    struct tls *tls;
    const struct token *token;
    uint8_t use; /* enum tls_use */
};

/* How OpenSSL reads from and writes to a tls_sock. */
BIO_METHOD *tls_sock_method(void);
struct tls_sock *tls_sock_create(struct core *core, const BIO_METHOD *method, SSL *take_ssl,
                                 struct sock *take_below);
MUST_CHECK int tls_sock_handshake(struct task *task, struct tls_sock *s, const void *early,
                                  size_t early_len, struct err *err);

#endif
