/* jwt.h: parses and verifies signed JSON Web Tokens (RFC 7515, 7517, 7518, 7519 and 8037).
 *
 * The accepted algorithms are RS256, RS384, RS512, PS256, PS384, PS512, ES256, ES384, ES512 and
 * EdDSA. The module does no I/O, and oidc.h obtains the keys.
 *
 * Invariants:
 * 1. Keys come only from the caller's key set. The headers jwk, jku, x5c and x5u are never read.
 * 2. The algorithm must fit the type, curve, use and algorithm of the key.
 * 3. A token that is not acceptable fails with invalid_authorization_specification (28000). The
 *    message is meant for the server log. It may quote a claim, but never the token.
 */
#ifndef CAIRN_SERVER_SECURITY_AUTH_JWT_H
#define CAIRN_SERVER_SECURITY_AUTH_JWT_H

#include "base/arena.h"
#include "types/type/jsonb.h"

enum {
    JWT_BYTES_MAX = 65535, /* This is PostgreSQL's limit for an authentication message. */
    JWT_CLOCK_SKEW_S = 30, /* The issuer's clock may differ from the node's by this much. */
};

struct jwt {
    struct jsonb claims; /* They prove nothing until jwt_verify has succeeded. */
    const char *key_id;  /* NULL if the header names no key. */
    const struct jwt_algorithm *algorithm;
    const uint8_t *signed_part, *signature;
    size_t signed_len, signature_len;
};

struct jwt_policy {
    const char *issuer, *audience;
    const char *scope; /* The required scopes, separated by spaces, or NULL. */
    int64_t now_s;     /* Seconds since 1970. */
};

/* Returns true if `text` has the outward form of a token. */
bool jwt_has_form(const char *text);
/* Decodes a token into the arena without verifying it. */
MUST_CHECK int jwt_parse(const char *text, struct arena *arena, struct jwt *out, struct err *err);
/* Returns true if the JSON Web Key Set has a key that may have signed the token. */
bool jwt_has_key(const struct jwt *jwt, struct jsonb key_set);
/* Checks the signature and the claims iss, aud, exp, nbf and scope (or scp). */
MUST_CHECK int jwt_verify(const struct jwt *jwt, struct jsonb key_set,
                          const struct jwt_policy *policy, struct arena *arena, struct err *err);

/* Parses untrusted text that must be a JSON object. Returns false if it is not one. */
bool jwt_parse_object(const void *text, size_t len, struct arena *arena, struct jsonb *out);
/* Finds a member of an object. If no member has this exact name, periods in the name lead into
 * nested objects, as in "realm_access.roles". */
bool jwt_member(struct jsonb object, const char *name, struct jsonb *out);
/* Returns a copy of a member that is a string, or NULL if there is no such string. */
const char *jwt_string(struct jsonb object, const char *name, struct arena *arena);
/* Returns the strings of a member that is a string or an array, and sets *count. */
const char **jwt_strings(struct jsonb object, const char *name, struct arena *arena,
                         uint32_t *count);
/* Reads a member that is a number, rounded down. Returns false if there is no such number. */
bool jwt_seconds(struct jsonb object, const char *name, int64_t *out);

#endif
