/* scram.h: SCRAM-SHA-256 and its -PLUS (RFC 5802, 7677) as PostgreSQL's clients speak them.
 *
 * A password is kept as a verifier, in PostgreSQL's form, so that dumps and poolers carry it over:
 *
 *     SCRAM-SHA-256$<iterations>:<salt>$<stored key>:<server key>          in base 64
 *
 * A login costs the server two HMACs; the iterations are the client's. Pure: no sockets, no clock.
 *
 * Invariants
 * 1. The name inside the exchange is ignored: the startup packet's counts.
 * 2. For a role without a verifier the exchange is the same to its last message, with a salt that
 *    is the same every time and on every node.
 * 3. A client that could bind the channel and believes that we cannot is being deceived: refused.
 *
 * Fails: PROTOCOL_VIOLATION for a malformed message; a wrong password is a result.
 */
#ifndef CAIRN_SERVER_SECURE_SCRAM_H
#define CAIRN_SERVER_SECURE_SCRAM_H

#include "base/buf.h"
#include "base/err.h"

#define SCRAM_PLAIN "SCRAM-SHA-256"
#define SCRAM_PLUS "SCRAM-SHA-256-PLUS"

enum {
    SCRAM_KEY_BYTES = 32,
    SCRAM_SALT_BYTES = 16,
    SCRAM_SALT_MAX = 96,
    SCRAM_NONCE_BYTES = 18,
    SCRAM_BINDING_MAX = 64,
    SCRAM_ITERATIONS = 4096,
    /* A role chooses its own rounds, and a worker cannot be called back from them. */
    SCRAM_TRIED_ITERATIONS_MAX = 16 * SCRAM_ITERATIONS,
    SCRAM_MESSAGE_MAX = 1024,
};

struct scram_verifier {
    bool is_real; /* false: no password fits */
    int iterations;
    size_t salt_len;
    uint8_t salt[SCRAM_SALT_MAX], stored_key[SCRAM_KEY_BYTES], server_key[SCRAM_KEY_BYTES];
};

bool scram_verifier_parse(const char *text, struct scram_verifier *out);
void scram_verifier_format(const struct scram_verifier *v, struct buf *out);
/* For a role that has none; `secret` is the cluster's. */
void scram_verifier_feign(const uint8_t secret[16], const char *role, struct scram_verifier *out);
/* Both compute for a millisecond or more: for a worker job. */
void scram_verifier_make(const char *password, const uint8_t salt[SCRAM_SALT_BYTES],
                         struct scram_verifier *out);
/* No password fits one of more than SCRAM_TRIED_ITERATIONS_MAX rounds. */
bool scram_verifier_fits(const struct scram_verifier *v, const char *password);

/* One login. The caller zeroes it and fills in the first block. */
struct scram {
    struct scram_verifier verifier;
    uint8_t nonce[SCRAM_NONCE_BYTES]; /* random */
    uint8_t binding[SCRAM_BINDING_MAX];
    size_t binding_len; /* 0: PLUS was not offered */

    struct buf header; /* what the client must repeat, the binding included */
    struct buf nonces;
    struct buf said; /* the AuthMessage so far */
};

/* Each takes the client's message and appends our answer. */
MUST_CHECK int scram_first(struct scram *s, const char *mechanism, const char *message, size_t len,
                           struct buf *answer, struct err *err);
/* No answer unless *proved. */
MUST_CHECK int scram_final(struct scram *s, const char *message, size_t len, bool *proved,
                           struct buf *answer, struct err *err);
void scram_done(struct scram *s);

/* The bytes of a base 64 text; false: it is none, or they are more than `size`. */
bool scram_decode(const char *text, size_t len, uint8_t *out, size_t size, size_t *out_len);

#endif
