/* oidc.h: a node's client of OpenID Connect and OAuth providers.
 *
 * The node fetches an issuer's discovery document and key set at first use, and caches them on
 * core 0. The functions may be called on any core.
 *
 * Invariants:
 * 1. At most one fetch runs for an issuer, and all logins that need its result wait for it. Every
 *    request has its own thread and a time limit, so a hanging provider delays only those logins.
 * 2. Documents older than `fresh_ms` are used while they are fetched again in the background.
 *    Documents older than `usable_ms` are not used.
 * 3. A token with an unknown key causes a fetch. After such a fetch, and after a failed one, there
 *    is no other for `pause_ms`.
 * 4. An issuer that is reached through HTTPS cannot direct the node to plain HTTP.
 *
 * A provider that cannot be reached or gives an invalid answer causes connection_failure (08006).
 * All messages are meant for the server log.
 */
#ifndef CAIRN_SERVER_SECURITY_AUTH_OIDC_H
#define CAIRN_SERVER_SECURITY_AUTH_OIDC_H

#include "base/runtime/task.h"
#include "server/security/auth/jwt.h"

struct oidc;

/* These are limits that the manual promises, and they decide which logins succeed. They therefore
 * are not in optimization.def, whose values change no result. Tests pass shorter ones. */
struct oidc_times {
    uint32_t request_ms, fresh_ms, usable_ms, pause_ms;
};
#define OIDC_TIMES_DEFAULT ((struct oidc_times){10000, 5 * 60000, 60 * 60000, 5000})

struct oidc_issuer {
    const char *url;     /* The issuer identifier, or the URL of its discovery document. */
    const char *ca_file; /* The trusted certificates, or NULL for those of the system. */
};

/* Both run on core 0. No other call may be running when the client is destroyed. */
struct oidc *oidc_create(struct task *task, struct oidc_times times);
void oidc_destroy(struct task *task, struct oidc *oidc);

/* Returns true if a configured issuer is a URL that the node may fetch. */
bool oidc_is_valid_issuer(const char *url);
/* Returns the URL of the issuer's discovery document. */
const char *oidc_discovery_url(const char *issuer_url, struct arena *arena);
/* Returns true if `identifier` names the configured issuer, apart from a final slash. */
bool oidc_is_issuer(const char *issuer_url, const char *identifier, struct arena *arena);

/* Sets *out to a URL of the discovery document, such as "authorization_endpoint". */
MUST_CHECK int oidc_endpoint(struct task *task, struct oidc *oidc, const struct oidc_issuer *issuer,
                             const char *name, struct arena *arena, const char **out,
                             struct err *err);

/* Returns the index of an issuer whose discovery document names `identifier` as the issuer of its
 * access tokens, or `count`. An issuer that does not answer delays only the result `count`. */
uint32_t oidc_find_issuer(struct task *task, struct oidc *oidc, const struct oidc_issuer *issuers,
                          uint32_t count, const char *identifier);

struct oidc_check {
    const char *token, *audience;
    const char *scope; /* The required scopes, separated by spaces, or NULL. */
    bool is_id_token;
};

/* Verifies a token of the issuer as jwt_verify does, and sets *claims. */
MUST_CHECK int oidc_verify(struct task *task, struct oidc *oidc, const struct oidc_issuer *issuer,
                           const struct oidc_check *check, struct arena *arena,
                           struct jsonb *claims, struct err *err);

struct oidc_grant {
    const char *form; /* The body, already in the format application/x-www-form-urlencoded. */
    const char *authorization; /* The value of the Authorization header, or NULL. */
};

/* Posts to the issuer's token endpoint, and sets *answer to the JSON object of a successful answer.
 * A refusal fails with invalid_authorization_specification (28000). If 16 posts to the issuer are
 * already running, the call fails at once. */
MUST_CHECK int oidc_request_token(struct task *task, struct oidc *oidc,
                                  const struct oidc_issuer *issuer, const struct oidc_grant *grant,
                                  struct arena *arena, struct jsonb *answer, struct err *err);

#endif
