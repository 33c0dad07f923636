/* tls.h: TLS over any socket of the env.
 *
 * A handshake replaces a socket by one that seals what is written and opens what is read; every
 * call of env_sock.h works on it as before, and whoever uses no TLS pays nothing. OpenSSL never
 * sees a descriptor: it is handed bytes that have arrived, and what it writes is queued.
 *
 * A struct tls is a node's: its certificate, whom it trusts, which tokens it takes. Any core may
 * use it.
 *
 * Invariants
 * 1. No call into OpenSSL waits: it asks for more bytes, and the fiber sleeps outside. So one task
 *    may read while others write, and the thread's queue of errors is never another fiber's.
 * 2. A new certificate serves new handshakes; connections live on with the one they began with.
 * 3. Each port has its protocol's name (ALPN), and a client that lists others alone is refused: no
 *    port can be played against another.
 * 4. Between nodes: TLS 1.3, and a certificate on both sides or a token. Clients: TLS 1.2 and up.
 *    No resumption, renegotiation, compression or early data.
 * 5. A stranger decides neither over memory nor over the core: what he makes OpenSSL answer is
 *    bounded, and tls_accept computes in a class below that of sessions.
 *
 * Fails: CONNECTION_FAILURE with the reason, for handshakes and records alike.
 */
#ifndef CAIRN_BASE_CRYPTO_TLS_H
#define CAIRN_BASE_CRYPTO_TLS_H

#include "base/crypto/cert.h"
#include "base/crypto/token.h"
#include "base/runtime/env.h"

enum { TLS_FIRST_BYTE = 0x16, TLS_BINDING_MAX = 64 }; /* of a client's hello; of a hash */

enum tls_use { TLS_SQL, TLS_HTTP, TLS_NODES };

struct tls;

/* Fills in the key of the token with this name; false: it lets nobody in. On any core. */
typedef bool tls_token_fn(void *arg, struct token *token);

/* It has no certificate yet: tokens alone work. find_token may be NULL. */
struct tls *tls_create(tls_token_fn *find_token, void *arg);
void tls_destroy(struct tls *tls);
/* own->cert: the node's, then those between it and `trusted`, by which it must be valid now. After
 * an error all is as before. */
MUST_CHECK int tls_set_certificate(struct tls *tls, const struct cert_pair *own,
                                   const struct buf *trusted, struct err *err);
bool tls_has_certificate(struct tls *tls);

/* Each replaces *sock, also when it fails: the caller closes what is there then. */

/* `early`: what was read of the client's hello already. */
MUST_CHECK int tls_accept(struct task *task, struct tls *tls, enum tls_use use, const void *early,
                          size_t early_len, struct sock **sock, struct err *err);
/* To a node, whose certificate is a trusted one; whose it is, the caller judges. With a token
 * nothing is known of the other side unless tls_came_by_token says so. PROTOCOL_VIOLATION: it does
 * not speak TLS. */
MUST_CHECK int tls_connect(struct task *task, struct tls *tls, const struct token *token,
                           struct sock **sock, struct err *err);

/* Whether a connection failed because this side refused the peer's certificate. It also recognizes
 * the error after rpc.h has passed it on under another code. */
bool tls_error_is_refused_certificate(const struct err *err);

/* ---- about a socket, after its handshake ---- */

bool tls_is_on(const struct sock *sock);
/* The socket below, or the socket itself. */
const struct sock *tls_carrier(const struct sock *sock);
/* Both sides have proved that they know the token. */
bool tls_came_by_token(const struct sock *sock);

struct tls_facts {
    const char *version, *cipher; /* static */
    int bits;
    bool has_protocol; /* the client has named it */
    bool has_peer;     /* a valid certificate was shown; "" below otherwise */
    char peer_name[64], peer_dn[128], issuer_dn[128], serial[CERT_SERIAL_BYTES];
    char peer_uri[80]; /* the first that begins with "cairn:" */
};
void tls_describe(const struct sock *sock, struct tls_facts *out);
/* Is the host among the alternative names of the other side's certificate? */
bool tls_peer_names(const struct sock *sock, const char *host);
/* RFC 5929's tls-server-end-point, of the certificate this handshake used; 0: it has no hash. */
size_t tls_binding(const struct sock *sock, uint8_t out[TLS_BINDING_MAX]);

#endif
