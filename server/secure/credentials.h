/* credentials.h: what a node proves itself with, and whom it trusts.
 *
 * They lie in a directory, certs/ in the store unless --certs names another:
 *
 *     ca.crt               the authorities; all of them are trusted
 *     ca.key               the first key in it signs; a second one waits for its turn. In an
 *                          encrypted store: "CAIRNKEY", and that text as a record of keyring.h
 *     node.crt, node.key   or tls.crt, tls.key: a certificate that somebody else has made
 *
 * The store's certs/revoked is a copy of the catalog's list of revoked certificates: a node meets
 * others before it can read the catalog.
 *
 * A node without a certificate of the last kind makes its own with ca.key: at every start, when it
 * gets its number, and when two thirds of its time are over. That one is in memory alone. Nobody
 * has to be asked, so a cluster that was switched off for a year starts.
 *
 * Invariants
 * 1. The files are the truth: they are read again by content, and what is wrong with them leaves
 *    the certificate in use as it is.
 * 2. ca.key is written before ca.crt, each as a whole: a crash leaves a key that fits.
 * 3. A store that has had credentials has a directory certs/.
 *
 * Calls that take a task are for core 0, the others for any core.
 */
#ifndef CAIRN_SERVER_SECURE_CREDENTIALS_H
#define CAIRN_SERVER_SECURE_CREDENTIALS_H

#include "base/crypto/tls.h"
#include "base/runtime/env_local.h"

struct credentials;

struct credentials_config {
    const struct env_local *local;
    const char *store;
    const char *certs;         /* NULL: the store's */
    const char *hosts;         /* what the certificate is to name beside this machine; commas */
    const struct token *token; /* the node was started with it; NULL: none */
    bool is_forming;           /* the store belongs to no cluster yet */
    bool is_demo;              /* its token is good for as long as it runs */
};

/* Without files it succeeds, and tls_has_certificate is false. */
MUST_CHECK int credentials_open(struct task *task, const struct credentials_config *config,
                                struct credentials **out, struct err *err);
void credentials_close(struct credentials *c);
struct tls *credentials_tls(struct credentials *c);

/* Reads the files again and renews what is due; says in the log what came of it. */
void credentials_refresh(struct task *task, struct credentials *c);
/* The node has its number (rpc_guard_uri). */
MUST_CHECK int credentials_name(struct task *task, struct credentials *c, const char *uri,
                                struct err *err);
/* Keeps and uses this authority from now on. One that it cannot use changes nothing. */
MUST_CHECK int credentials_adopt(struct task *task, struct credentials *c,
                                 const struct cert_pair *authority, struct err *err);
/* Copies; empty where there is none. */
void credentials_authority(struct credentials *c, struct cert_pair *out);
void credentials_certificate(struct credentials *c, struct buf *out);
/* Seconds until the node's certificate, or the authority that signs it, runs out. */
int64_t credentials_time_left(struct credentials *c);

/* The whole list (cert.h); one caller at a time. It holds even if it could not be written. */
MUST_CHECK int credentials_revoke(struct task *task, struct credentials *c, const char *serials,
                                  bool *changed, struct err *err);
bool credentials_is_revoked(struct credentials *c, const char *serial);

/* Takes this one from nodes that are to form a cluster with us. */
void credentials_set_token(struct credentials *c, const struct token *token);

#endif
