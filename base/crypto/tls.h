/* tls.h: TLS on top of any socket of the env.
 *
 * A handshake replaces a socket with a wrapper that encrypts writes and decrypts reads. All
 * functions of env_sock.h work on the wrapper, and connections without TLS have no overhead.
 * OpenSSL never sees a file descriptor. It is given the bytes that have arrived, and its output is
 * queued on the underlying socket.
 *
 * A struct tls holds a node's certificate, its trusted certificate authorities, and the callback
 * that checks join tokens. Any core may use it.
 *
 * Invariants:
 * 1. No call into OpenSSL blocks. When OpenSSL needs more input, it returns and the fiber waits
 *    outside it. One task can therefore read while others write, and a fiber never sees another
 *    fiber's entries in the thread's OpenSSL error queue.
 * 2. A new certificate applies to new handshakes. Existing connections keep their certificate.
 * 3. Each port has an ALPN protocol name, and a client that offers only other protocols is
 *    rejected. This prevents cross-protocol attacks between ports.
 * 4. Connections between nodes use TLS 1.3, with either certificates on both sides or a join token.
 *    Clients may use TLS 1.2 or later. Resumption, renegotiation, compression and early data are
 *    disabled.
 * 5. An unauthenticated peer cannot exhaust memory or CPU. The responses that it can make OpenSSL
 *    send are bounded, and tls_accept runs in a lower scheduling class than sessions.
 *
 * Failed handshakes, reads and writes report connection_failure (08006) with the reason.
 */
#ifndef CAIRN_BASE_CRYPTO_TLS_H
#define CAIRN_BASE_CRYPTO_TLS_H

#include "base/crypto/cert.h"
#include "base/crypto/token.h"
#include "base/runtime/env.h"

/* The first byte of a ClientHello record, and the maximum size of a channel binding hash. */
enum { TLS_FIRST_BYTE = 0x16, TLS_BINDING_MAX = 64 };

enum tls_use { TLS_SQL, TLS_HTTP, TLS_NODES };

struct tls;

/* A callback that fills in token->key for the join token named token->name. It returns false if the
 * token is not valid. It may be called on any core. */
typedef bool tls_token_fn(void *arg, struct token *token);

/* Creates a TLS context without a certificate, so that only token authentication works until
 * tls_set_certificate is called. `find_token` may be NULL. */
struct tls *tls_create(tls_token_fn *find_token, void *arg);
void tls_destroy(struct tls *tls);
/* Installs the node's certificate and the trusted certificate authorities. own->cert has the node's
 * certificate, followed by any intermediate certificates. The chain must currently be valid under
 * `trusted`. On failure, the previous configuration stays in effect. */
MUST_CHECK int tls_set_certificate(struct tls *tls, const struct cert_pair *own,
                                   const struct buf *trusted, struct err *err);
bool tls_has_certificate(struct tls *tls);

/* tls_accept and tls_connect replace *sock even when they fail. The caller must then close the new
 * *sock. */

/* Runs the server side of a handshake. `early` has the bytes of the ClientHello that the caller has
 * already read. */
MUST_CHECK int tls_accept(struct task *task, struct tls *tls, enum tls_use use, const void *early,
                          size_t early_len, struct sock **sock, struct err *err);
/* Runs the client side of a handshake with another node. Without a token, the peer must present a
 * trusted certificate, and the caller checks whom it identifies. With a token, the peer is
 * authenticated only if tls_came_by_token returns true. Fails with protocol_violation (08P01) if
 * the peer does not speak TLS. */
MUST_CHECK int tls_connect(struct task *task, struct tls *tls, const struct token *token,
                           struct sock **sock, struct err *err);

/* Whether a connection failed because this side refused the peer's certificate. It also recognizes
 * the error after rpc.h has passed it on under another code. */
bool tls_error_is_refused_certificate(const struct err *err);

/* ---- properties of a socket after its handshake ---- */

bool tls_is_on(const struct sock *sock);
/* Returns the socket underneath a TLS socket, or `sock` itself if it does not use TLS. */
const struct sock *tls_underlying_sock(const struct sock *sock);
/* Returns true if the handshake used a join token, which proves that both sides know the token. */
bool tls_came_by_token(const struct sock *sock);

struct tls_connection_info {
    const char *version, *cipher; /* The protocol version and cipher name, as static strings. */
    int bits;
    bool has_protocol; /* The client named the application protocol with ALPN. */
    bool has_peer; /* The peer presented a valid certificate. If not, the fields below are empty. */
    char peer_name[64], peer_dn[128], issuer_dn[128], serial[CERT_SERIAL_BYTES];
    char peer_uri[80]; /* The certificate's first URI that begins with "cairn:". */
};
void tls_describe(const struct sock *sock, struct tls_connection_info *out);
/* Returns true if `host` is among the subject alternative names of the peer's certificate. */
bool tls_peer_names(const struct sock *sock, const char *host);
/* Computes the tls-server-end-point channel binding (RFC 5929) of the certificate that this
 * handshake used. Returns its length, or 0 if the certificate's signature algorithm has no hash. */
size_t tls_binding(const struct sock *sock, uint8_t out[TLS_BINDING_MAX]);

#endif
