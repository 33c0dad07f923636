/* scram.h: the server side of SCRAM-SHA-256 and SCRAM-SHA-256-PLUS (RFC 5802, RFC 7677), as
 * PostgreSQL clients use them.
 *
 * A password is stored as a verifier in PostgreSQL's format, so that dumps and connection poolers
 * can carry it over. The salt and the keys are in base64:
 *
 *     SCRAM-SHA-256$<iterations>:<salt>$<stored key>:<server key>
 *
 * A login costs the server two HMACs, because the client computes the iterations. The module uses
 * no sockets and no clock.
 *
 * Invariants:
 * 1. The user name inside the exchange is ignored. The name in the startup packet is the one that
 *    is used.
 * 2. For a role without a verifier, the exchange looks normal up to its last message. Its mock salt
 *    is the same on every attempt and on every node.
 * 3. A client that supports channel binding but believes that the server does not is the target of
 *    a downgrade attack, and is refused.
 *
 * A malformed message fails with PROTOCOL_VIOLATION. A wrong password is a normal result, not an
 * error.
 */
#ifndef CAIRN_SERVER_SECURITY_AUTH_SCRAM_H
#define CAIRN_SERVER_SECURITY_AUTH_SCRAM_H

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
    /* The most iterations that the server computes to check a plaintext password. A role can choose
     * its own iteration count, and a worker thread cannot be interrupted while it computes them. */
    SCRAM_TRIED_ITERATIONS_MAX = 16 * SCRAM_ITERATIONS,
    SCRAM_MESSAGE_MAX = 1024,
    SCRAM_FORMER_KEYS_MAX = 4,
};

struct scram_verifier {
    bool is_real; /* False for a mock verifier, which no password matches. */
    int iterations;
    size_t salt_len;
    uint8_t salt[SCRAM_SALT_MAX], stored_key[SCRAM_KEY_BYTES], server_key[SCRAM_KEY_BYTES];
    /* The stored keys of earlier passwords with the same salt, latest first. They admit no client,
     * but tell an outdated password from a guess. */
    size_t former_count;
    uint8_t former_keys[SCRAM_FORMER_KEYS_MAX][SCRAM_KEY_BYTES];
};

enum scram_match { SCRAM_WRONG, SCRAM_FORMER, SCRAM_RIGHT };

bool scram_verifier_parse(const char *text, struct scram_verifier *out);
void scram_verifier_format(const struct scram_verifier *v, struct buf *out);
/* Sets the former keys from `text`, which is their concatenation in base64, or NULL. */
void scram_verifier_parse_former(const char *text, struct scram_verifier *v);
/* Appends the text of the former keys for `next`, which replaces `old`. It is empty unless both
 * have the same salt and iterations. */
void scram_verifier_format_former(const struct scram_verifier *old,
                                  const struct scram_verifier *next, struct buf *out);
/* Builds a mock verifier for a role that has no password. `secret` must be the same on all nodes of
 * the cluster. */
void scram_verifier_mock(const uint8_t secret[16], const char *role, struct scram_verifier *out);
/* Computes the verifier of a password. This takes a millisecond or more, so it must run as a worker
 * job. */
void scram_verifier_make(const char *password, const uint8_t salt[SCRAM_SALT_BYTES],
                         struct scram_verifier *out);
/* Compares `password` with the verifier. Always returns SCRAM_WRONG for a verifier with more
 * than SCRAM_TRIED_ITERATIONS_MAX iterations. This takes a millisecond or more, so it must run as a
 * worker job. */
enum scram_match scram_verifier_match(const struct scram_verifier *v, const char *password);

/* The state of one SCRAM exchange. The caller zeroes it and fills in the verifier, the nonce and
 * the channel binding. */
struct scram {
    struct scram_verifier verifier;
    uint8_t nonce[SCRAM_NONCE_BYTES]; /* The server's nonce, which must be random. */
    uint8_t binding[SCRAM_BINDING_MAX];
    /* The length of the channel binding data, or 0 if SCRAM-SHA-256-PLUS was not offered. */
    size_t binding_len;

    enum scram_match match; /* What the client's final message has proved. */
    struct buf header; /* The GS2 header and channel binding data, which the client must repeat. */
    struct buf nonces;
    struct buf said; /* The part of the AuthMessage that has been exchanged so far. */
};

/* Processes the client's first message and appends the server's first message to `answer`. */
MUST_CHECK int scram_first(struct scram *s, const char *mechanism, const char *message, size_t len,
                           struct buf *answer, struct err *err);
/* Processes the client's final message and sets *proved if its proof is correct. Only in that case
 * is the server's final message appended to `answer`. */
MUST_CHECK int scram_final(struct scram *s, const char *message, size_t len, bool *proved,
                           struct buf *answer, struct err *err);
void scram_done(struct scram *s);

/* Decodes base64 text into `out`. Returns false if the text is not valid base64 or decodes to more
 * than `size` bytes. */
bool scram_decode(const char *text, size_t len, uint8_t *out, size_t size, size_t *out_len);

#endif
