/* login.h: client authentication for both the SQL port and the HTTP port.
 *
 *     login_begin      finds the matching rule, then rejects, accepts or requires a password
 *     (the caller)     asks for the password in its protocol and checks it against `verifier`
 *     login_conclude   returns the result, after any delay from login throttling
 *     login_done       frees the rule
 *
 * A caller that receives the password itself calls login_try_password instead of login_conclude.
 *
 * Invariants:
 * 1. The operating system user that runs the node can always log in through the Unix socket, and no
 *    rule can lock that user out. That user can read the store's files anyway.
 * 2. A role that does not exist, has no password, or has an expired password is asked for a
 *    password like any other role, and is refused with the same message.
 * 3. The session checks later whether the role may log in and whether the database exists.
 * 4. A client on another machine is asked for a password or a token in clear only under TLS.
 *
 * A login fails with invalid_authorization_specification (28000) if the rules refuse it, and with
 * invalid_password (28P01) for a wrong password.
 */
#ifndef CAIRN_SERVER_SECURITY_LOGIN_H
#define CAIRN_SERVER_SECURITY_LOGIN_H

#include "base/runtime/sync.h"
#include "server/security/auth/hba.h"
#include "server/security/auth/join_auth.h"
#include "server/security/auth/jwt.h"
#include "server/security/auth/login_throttle.h"
#include "server/security/auth/scram.h"
#include "server/security/auth/user_map.h"
#include "server/session/login_facts.h"
#include "server/session/session.h"

/* The authentication state of a node (sql_node.login). A node that runs with --insecure has none.
 */
struct login_node {
    const struct env_local *local;
    struct credentials *credentials;
    const struct admission *admission; /* Used only on core 0. */
    struct guesses *guesses;
    struct ldap_client *ldap;
    struct oidc *oidc;
    struct mutex hashing; /* Held on core 0 while a plaintext password is checked. */
    /* Held on core 0 while the certificate authority is changed on all nodes. */
    struct mutex signing;
};

struct login {
    struct login_facts *facts;
    const char *role, *database;
    /* True if the client must still prove itself, with a password or a token as `rule` says. */
    bool wants_password;
    const struct rule *rule; /* The matching rule, or NULL if the client is exempt or refused. */
    /* The name that the client claims in an LDAP directory. The caller may set it for a client that
     * has logged in before. */
    const char *person;
    /* A hash of the rule's method and options and of the user name maps. What a directory or a
     * provider has proved stays valid only under the same policy. */
    uint64_t policy;
    uint64_t life_s;    /* How long the accepted token stays valid, or 0 for other methods. */
    struct arena arena; /* It lasts until login_done. */
    struct scram_verifier verifier;
    uint64_t password_changes; /* See struct cat_role. */
};

/* Fills *out with the connection's peer address, operating system user and TLS state. */
void login_facts_collect(const struct sql_node *node, const struct sock *sock,
                         struct login_facts *out);
/* Applies the authentication rules, and sets login->wants_password if a password is required. The
 * caller must have filled in `facts`, `role` and `database`, and the catalog must be loaded.
 * Under an `ldap` rule with a map, the name PERSON/ROLE is split, and `role` then points to its
 * second part. */
MUST_CHECK int login_begin(struct task *task, struct sql_node *node, struct login *login,
                           struct err *err);
/* Frees what login_begin has allocated, whether it failed or not. */
void login_done(struct login *login);

/* Records the identity for system_user and the audit log, and checks that it may log in as
 * login->role. The rule's user name map decides, and without a map the names must be equal. Fails
 * with invalid_authorization_specification (28000). */
MUST_CHECK int login_accept_identity(struct task *task, struct sql_node *node, struct login *login,
                                     const struct login_identity *identity, struct err *err);
/* Records the result of a password check and waits if logins are being throttled. Fails unless
 * the password is right. */
MUST_CHECK int login_conclude(struct task *task, struct sql_node *node, const struct login *login,
                              enum scram_match match, struct err *err);
/* Replaces login_conclude when the client has sent a plaintext password, and checks it with the
 * rule's method. `password` is NULL if the client sent none. Passwords are hashed one at a time,
 * and only if the throttle has room. Fails with cannot_connect_now (57P03) if no LDAP server
 * answers. */
MUST_CHECK int login_try_password(struct task *task, struct sql_node *node, struct login *login,
                                  const char *password, struct err *err);

/* Returns the text of the current authentication rules. The text stays valid as long as the catalog
 * does. */
const char *login_rules(const struct catalog *catalog);
/* Returns the text of the user name maps, which stays valid as long as the catalog does. */
const char *login_maps(const struct catalog *catalog);
/* Returns the list of revoked certificate serial numbers (see cert.h). The text stays valid as long
 * as the catalog does. */
const char *login_revoked(const struct catalog *catalog);
/* Returns true if the role `member` exists and belongs to the role `of`, as a rule's +ROLE asks. */
bool login_is_member(const struct catalog_view *view, const char *member, const char *of);
/* Validates a new pair of authentication rules and user name maps for ALTER SYSTEM. Fails with
 * invalid_parameter_value (22023) if a text is malformed or they would lock the current session
 * out, and like kv_level_known if they need a newer cluster version. */
MUST_CHECK int login_check_rules(struct session *s, const char *rules, const char *maps,
                                 struct err *err);
/* Acts as login_check_rules, but accepts rules that lock the current session out. The node's own
 * user can always log in. */
MUST_CHECK int login_check_restored_rules(struct session *s, const char *rules, const char *maps,
                                          struct err *err);
/* Applies PASSWORD 'text' to a role that is being built. An empty password removes the verifier,
 * and a text that already is a verifier is stored unchanged. Otherwise the role keeps its salt,
 * because only then can a SCRAM exchange recognize its former passwords. */
MUST_CHECK int login_set_password(struct task *task, struct session *s, struct cat_object *role,
                                  const char *text, struct err *err);

/* ---- signed tokens ---- */

/* token_login.c: the methods oauth and jwt. */

/* Verifies an access token under login->rule, and accepts its identity. It logs the reason for a
 * refusal, and fails like token_login_refuse. If the provider's keys cannot be obtained, it fails
 * with cannot_connect_now (57P03). `token` may be NULL. */
MUST_CHECK int token_login_verify(struct task *task, struct sql_node *node, struct login *login,
                                  const char *token, struct err *err);
/* Sets the error that a client gets for every refused token, and returns its code. */
int token_login_refuse(const struct login *login, struct err *err);
/* Reads the user and the groups that the rule selects from verified claims. */
MUST_CHECK int token_login_identity(const struct rule *rule, struct jsonb claims,
                                    struct arena *arena, struct login_identity *out,
                                    struct err *err);
/* Acts as login_accept_identity for verified claims, obeys delegate_ident_mapping, and sets
 * life_s. */
MUST_CHECK int token_login_accept(struct task *task, struct sql_node *node, struct login *login,
                                  struct jsonb claims, struct err *err);
/* Writes the user name of an unverified token, as the first rule for its issuer would read it, or
 * an empty string. It serves as the role of a client that has named none. It may wait for the
 * discovery documents of providers. */
void token_login_guess_role(struct task *task, struct sql_node *node, const char *token, char *out,
                            size_t size);

/* ---- connection limits ---- */

/* connection_limit.c: the limits on client sessions, for both the SQL port and the HTTP port. */

/* Checks a new session against superuser_reserved_connections and the limits of its role and its
 * database. Fails with too_many_connections (53300), or with object_not_in_prerequisite_state
 * (55000) if the database accepts no connections. */
MUST_CHECK int connection_limit_check(struct task *task, const struct session *s, struct err *err);

/* ---- revoked certificates ---- */

/* revocation.c: checks that a list of revoked certificates is safe to apply.
 *
 * A list that disconnects a majority of the nodes could not be undone, because ALTER SYSTEM needs a
 * quorum. Each node is therefore asked which certificate it would present now. The certificates of
 * its open connections do not matter, because it reconnects. A node that does not answer does not
 * count toward the quorum, whatever its certificate.
 */

/* Registers the RPC handler that reports this node's certificate serial number. Call it before the
 * node listens. */
void revocation_serve(struct rpc *rpc, struct sql_node *node);
/* Validates the complete list of revoked serial numbers (see cert.h) for ALTER SYSTEM. Fails with
 * invalid_parameter_value (22023) if the list is malformed or contains the certificate of this node
 * or session. Fails with object_not_in_prerequisite_state (55000) if the cluster or one of its Raft
 * groups would lose its quorum. */
MUST_CHECK int revocation_check(struct task *task, struct session *s, const char *serials,
                                struct err *err);

#endif
