/* login.h: who gets in, at the SQL port and at the HTTP port alike.
 *
 *     login_begin      finds the rule; refuses, lets in, or wants a password
 *     (the port)       asks for it in its own protocol, and checks it against `verifier`
 *     login_conclude   the verdict, after the pause that guessers get
 *
 * Invariants
 * 1. Before every rule: the system user that the node runs as comes in through the Unix socket.
 *    He can read the store's files anyway, and no rule can lock him out.
 * 2. A role that does not exist, has no password, or whose password is past its date is asked for
 *    one like any other, and refused in the same words.
 * 3. Whether the role may log in and the database exists is told afterwards, by the session.
 *
 * Fails: 28000 for what the rules refuse, 28P01 for a wrong password.
 */
#ifndef CAIRN_SERVER_SQL_LOGIN_LOGIN_H
#define CAIRN_SERVER_SQL_LOGIN_LOGIN_H

#include "base/runtime/sync.h"
#include "server/secure/hba.h"
#include "server/secure/join_auth.h"
#include "server/secure/login_throttle.h"
#include "server/secure/scram.h"
#include "server/sql/session/login_facts.h"
#include "server/sql/session/session.h"

/* sql_node.login: of a node that runs without --insecure. */
struct login_node {
    const struct env_local *local;
    struct credentials *credentials;
    const struct admission *admission; /* core 0's */
    struct guesses *guesses;
    struct mutex hashing; /* core 0's: who tries a password that came in the clear */
    struct mutex signing; /* core 0's: who changes the authority for all nodes */
};

struct login {
    struct login_facts *facts;
    const char *role, *database;
    bool wants_password;
    struct scram_verifier verifier;
};

void login_look(const struct sql_node *node, const struct sock *sock, struct login_facts *out);
/* The caller has filled in facts, role and database. The catalog is loaded. */
MUST_CHECK int login_begin(struct task *task, struct sql_node *node, struct login *login,
                           struct err *err);
MUST_CHECK int login_conclude(struct task *task, struct sql_node *node, const struct login *login,
                              bool is_right, struct err *err);
/* In its place, on core 0, where the password itself has come; NULL: none has. It is hashed when
 * its turn has come, and one at a time. */
MUST_CHECK int login_try_password(struct task *task, struct sql_node *node,
                                  const struct login *login, const char *password, struct err *err);

/* The text of the rules in force; lives as long as the catalog. */
const char *login_rules(const struct catalog *catalog);
/* The same of the serial numbers of revoked certificates (cert.h). */
const char *login_revoked(const struct catalog *catalog);
/* For ALTER SYSTEM: 22023 for a text with a fault, and for one that would keep this session out. */
MUST_CHECK int login_check_rules(struct session *s, const char *text, struct err *err);
/* What is stored for PASSWORD 'text', in the arena; NULL: nothing. A verifier is taken as it is. */
MUST_CHECK int login_make_verifier(struct task *task, struct session *s, const char *text,
                                   struct arena *arena, const char **out, struct err *err);

#endif
