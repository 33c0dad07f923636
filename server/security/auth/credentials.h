/* credentials.h: a node's TLS certificate and the certificate authorities (CAs) that it trusts.
 *
 * The files are stored in the store's certs/ directory, unless --certs names another directory:
 *
 *     ca.crt               The CA certificates. All of them are trusted.
 *     ca.key               The first key signs. A second key is the next one in a rotation.
 *                          In an encrypted store the file holds "CAIRNKEY", followed by
 *                          this text as an encrypted record (keyring.h).
 *     node.crt, node.key   An externally issued certificate. May be named tls.crt, tls.key.
 *
 * The store's certs/revoked file is a copy of the catalog's list of revoked certificates. It is
 * needed because a node connects to other nodes before it can read the catalog.
 *
 * A node without an externally issued certificate issues its own with ca.key. It does so at every
 * start, when it is assigned its node ID, and when two thirds of the certificate's lifetime have
 * passed. That certificate exists only in memory. No other node is involved, so a cluster that has
 * been shut down for a year can still start.
 *
 * Invariants:
 * 1. The files are authoritative. Changes are detected by comparing their contents, and invalid
 *    files leave the current certificate in use.
 * 2. ca.key is written before ca.crt, and each is replaced atomically, so a crash always leaves a
 *    key that matches a certificate.
 * 3. A store that has ever had credentials has a certs/ directory.
 *
 * Functions that take a task must run on core 0. The others can run on any core.
 */
#ifndef CAIRN_SERVER_SECURITY_AUTH_CREDENTIALS_H
#define CAIRN_SERVER_SECURITY_AUTH_CREDENTIALS_H

#include "base/crypto/tls.h"
#include "base/runtime/env_local.h"

struct credentials;

struct credentials_config {
    const struct env_local *local;
    const char *store;
    const char *certs; /* The certificate directory, or NULL for certs/ in the store. */
    /* Comma-separated host names for the certificate, in addition to those of this machine. */
    const char *hosts;
    const struct token *token; /* The join token that the node was started with, or NULL. */
    bool is_forming;           /* True if the store does not belong to a cluster yet. */
    bool is_demo; /* True for a demo node, whose token stays valid for as long as it runs. */
};

/* Loads the credentials from their files. Also succeeds if the store has no such files yet, in
 * which case tls_has_certificate returns false. */
MUST_CHECK int credentials_open(struct task *task, const struct credentials_config *config,
                                struct credentials **out, struct err *err);
void credentials_close(struct credentials *c);
struct tls *credentials_tls(struct credentials *c);

/* Reloads the certificate files, renews the node's certificate if it is due, and writes the outcome
 * to the server log. */
void credentials_refresh(struct task *task, struct credentials *c);
/* Reissues the node's certificate with `uri` (see rpc_guard_uri) as its identity. Called once the
 * node has been assigned its ID. */
MUST_CHECK int credentials_name(struct task *task, struct credentials *c, const char *uri,
                                struct err *err);
/* Stores the given CA and uses it from now on. If the CA is unusable, the call fails and changes
 * nothing. */
MUST_CHECK int credentials_adopt(struct task *task, struct credentials *c,
                                 const struct cert_pair *authority, struct err *err);
/* Copies the CA certificates and keys into *out. A part that the node does not have is left empty.
 */
void credentials_authority(struct credentials *c, struct cert_pair *out);
/* Copies the node's current certificate into *out, which is left empty if there is none. */
void credentials_certificate(struct credentials *c, struct buf *out);
/* Returns the number of seconds until the node's certificate, or the CA that signs it, expires. */
int64_t credentials_time_left(struct credentials *c);

/* Replaces the list of revoked serial numbers (see cert.h for the format). The new list takes
 * effect even if writing it to disk fails. Calls must not overlap. */
MUST_CHECK int credentials_revoke(struct task *task, struct credentials *c, const char *serials,
                                  bool *changed, struct err *err);
bool credentials_is_revoked(struct credentials *c, const char *serial);

/* Sets the join token that is accepted from nodes that form a new cluster with this node. */
void credentials_set_token(struct credentials *c, const struct token *token);
/* Sets the token of the join secret, which is accepted without a time limit, or none if NULL. */
void credentials_set_secret(struct credentials *c, const struct token *token);

#endif
