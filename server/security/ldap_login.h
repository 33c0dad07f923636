/* ldap_login.h: asks the servers of an `ldap` rule about a password, for login.c. */
#ifndef CAIRN_SERVER_SECURITY_LDAP_LOGIN_H
#define CAIRN_SERVER_SECURITY_LDAP_LOGIN_H

#include "server/security/login.h"

/* Asks the servers in the rule's order until one answers. Sets *is_right, and *identity in the
 * login's arena if the password is right. The reason for a refusal goes only to the server log.
 * Fails with cannot_connect_now (57P03) if no server answers. */
MUST_CHECK int ldap_login_verify(struct task *task, struct sql_node *node, struct login *login,
                                 const char *password, bool *is_right,
                                 struct login_identity *identity, struct err *err);
/* Returns in `out` the name under which a person's failed logins are counted. Directories ignore
 * case and extra spaces and normalize Unicode, so other spellings must not bring more guesses. All
 * names with characters outside ASCII therefore share one count. */
void ldap_login_fold(const char *name, char *out, size_t size);
/* Returns true if the name may be counted together with another person's. Its right password must
 * then not clear the count, or one person could guess the other's password without delay. */
bool ldap_login_shares_count(const char *name);

#endif
