/* ldap_rule.h: turns the options of an `ldap` rule and a user name into a request to a directory.
 *
 * A name with a character that has a meaning in a filter or a DN is refused, so names need no
 * escaping. The module does no I/O.
 */
#ifndef CAIRN_SERVER_SECURITY_AUTH_LDAP_RULE_H
#define CAIRN_SERVER_SECURITY_AUTH_LDAP_RULE_H

#include "base/os/ldap_client.h"
#include "server/security/auth/hba.h"

enum { LDAP_SERVERS_MAX = 8 };

struct ldap_rule {
    struct ldap_address servers[LDAP_SERVERS_MAX];
    uint32_t n_servers;
    const char *prefix, *suffix;
    /* It lacks the user's DN and password, and its filters still contain $username. */
    struct ldap_request request;
};

/* Interprets the rule's options. Returns NULL, or a static text that says what is wrong. */
const char *ldap_rule_read(const struct rule *rule, struct arena *arena, struct ldap_rule *out);
/* Completes the request for a user. Returns false if the name is not safe to use. */
bool ldap_rule_request(const struct ldap_rule *rule, const char *name, struct arena *arena,
                       struct ldap_request *out);

#endif
