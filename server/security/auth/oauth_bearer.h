/* oauth_bearer.h: the messages of the SASL mechanism OAUTHBEARER (RFC 7628), as PostgreSQL uses it.
 *
 *     client   n,,^Aauth=Bearer TOKEN^A^A     An empty value of "auth" asks only for discovery.
 *     server   AuthenticationOk, or a challenge that names the discovery document and the scopes
 *     client   ^A                             The server then refuses the login.
 */
#ifndef CAIRN_SERVER_SECURITY_AUTH_OAUTH_BEARER_H
#define CAIRN_SERVER_SECURITY_AUTH_OAUTH_BEARER_H

#include "base/arena.h"
#include "base/buf.h"

#define OAUTH_BEARER_MECHANISM "OAUTHBEARER"
enum { OAUTH_BEARER_SEPARATOR = 1 };

/* Parses the client's first message. Sets *token to NULL if the client asks for discovery, and to
 * an empty string if it uses another scheme than Bearer. Fails with protocol_violation (08P01), or
 * with feature_not_supported (0A000) for an authorization identity. No error quotes the message. */
MUST_CHECK int oauth_bearer_parse(const void *message, size_t len, struct arena *arena,
                                  const char **token, struct err *err);
/* Appends the challenge that tells a client where to obtain a token. */
void oauth_bearer_put_challenge(const char *discovery_url, const char *scope, struct buf *out);

#endif
