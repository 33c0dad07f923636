/* console_login.h: the console's sign-in through OpenID Connect, which is the authorization code
 * flow with PKCE (RFC 7636). A login rule with the option client_id names the provider.
 *
 *     console_login_start     makes a state and a verifier, and the provider's URL for the browser
 *     (the browser)           keeps both, visits the provider, and compares the returned state
 *     console_login_redeem    exchanges the code for an ID token, and lists the allowed roles
 *     console_login_accept    checks the ID token again, for the role that the user has chosen
 *
 * Invariants:
 * 1. Nodes keep nothing between the steps, so each step may reach another node.
 * 2. The nonce is a hash of the verifier. An ID token is therefore useless without the verifier,
 *    which appears in no URL.
 * 3. A client may skip the second step, so the third relies on none of its checks.
 * 4. The browser supplies the redirect URI, and the provider checks it against its registered
 *    ones. A node only passes it on. It sends no redirect and does not use the Host header.
 *
 * The functions fail with object_not_in_prerequisite_state (55000) if no rule has a client_id, with
 * protocol_violation (08P01) for a malformed argument, with connection_failure (08006) if the
 * provider is unavailable, and with invalid_authorization_specification (28000) for a refusal.
 * Except for that of 08006, their messages may be shown to the client.
 */
#ifndef CAIRN_SERVER_SECURITY_CONSOLE_LOGIN_H
#define CAIRN_SERVER_SECURITY_CONSOLE_LOGIN_H

#include "server/security/login.h"

/* One step of a sign-in. The results are allocated in the arena. */
struct console_login {
    struct task *task;
    struct sql_node *node;
    struct arena *arena;
    const char *redirect_uri, *verifier, *id_token;
};

/* Returns the issuer through which the console signs in, or NULL. */
const char *console_login_issuer(struct sql_node *node, struct arena *arena);

struct console_start {
    const char *url, *state, *verifier;
    const char *logout_url; /* The provider's sign-out page, or NULL. */
};
/* Needs step->redirect_uri. */
MUST_CHECK int console_login_start(const struct console_login *step, struct console_start *out,
                                   struct err *err);

struct console_choice {
    const char *id_token, *identity;
    const char **roles; /* Sorted, and never empty. */
    uint32_t role_count;
};
/* Needs step->redirect_uri and step->verifier, and `facts` and `database` in *login. */
MUST_CHECK int console_login_redeem(const struct console_login *step, const char *code,
                                    const struct login *login, struct console_choice *out,
                                    struct err *err);

/* Needs step->id_token and step->verifier. Takes the place of the password check after a successful
 * login_begin. */
MUST_CHECK int console_login_accept(const struct console_login *step, struct login *login,
                                    struct err *err);

#endif
