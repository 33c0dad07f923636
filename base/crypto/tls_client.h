/* tls_client.h: the client side of TLS toward a SQL server outside the cluster. */
#ifndef CAIRN_BASE_CRYPTO_TLS_CLIENT_H
#define CAIRN_BASE_CRYPTO_TLS_CLIENT_H

#include "base/crypto/tls.h"

struct tls_client {
    /* The server's certificate is verified if there are trusted certificates of either kind. */
    struct buf trusted;
    bool has_system_roots;
    const char *host;
    bool is_host_checked;
    struct cert_pair own; /* It may be empty. */
};

/* Acts as tls_connect. `tls` must be new, and serves only this connection. */
MUST_CHECK int tls_client_connect(struct task *task, struct tls *tls,
                                  const struct tls_client *options, struct sock **sock,
                                  struct err *err);

#endif
