/* hba.h: parses and matches host-based authentication rules in the format of pg_hba.conf. The rules
 * say which roles may log in from which addresses, and with which method.
 *
 *     local                       DATABASE  ROLE           METHOD  [NAME=VALUE]...
 *     host | hostssl | hostnossl  DATABASE  ROLE  ADDRESS  METHOD  [NAME=VALUE]...
 *
 * The first matching line decides, and a connection that matches no line is rejected. rule_line.h
 * describes lists and quotes, rule_option.def lists the options, and authentication.md
 * lists the keywords. The module does no I/O. It resolves no host names and reads no files.
 *
 * Parse errors are reported as INVALID_PARAMETER_VALUE with the line number.
 */
#ifndef CAIRN_SERVER_SECURITY_AUTH_HBA_H
#define CAIRN_SERVER_SECURITY_AUTH_HBA_H

#include "server/security/auth/rule_line.h"

#define RULES_DEFAULT                                                                              \
    "local all all peer-or-scram\n"                                                                \
    "host all all samehost peer-or-scram\n"                                                        \
    "hostssl all all all scram-sha-256\n"

enum rule_kind { RULE_LOCAL, RULE_HOST, RULE_HOSTSSL, RULE_HOSTNOSSL };
enum rule_method {
    RULE_REJECT,
    RULE_TRUST,
    RULE_SCRAM,
    RULE_CERT,
    RULE_PEER,
    RULE_PEER_OR_SCRAM,
    /* The following methods receive the client's secret itself. */
    RULE_PASSWORD,
    RULE_LDAP,
    RULE_OAUTH,
    RULE_JWT, /* The password is a signed token. */
};
enum rule_option {
#define OPTION(name, accepted, required) RULE_OPTION_##name,
#include "server/security/auth/rule_option.def"
#undef OPTION
    RULE_OPTION_COUNT
};
enum rule_place { RULE_ANYWHERE, RULE_SAME_HOST, RULE_NETWORK };
enum rule_cert { RULE_CERT_NONE, RULE_CERT_VALID, RULE_CERT_OF_ROLE };

struct rule {
    struct rule *next;
    uint32_t line;
    enum rule_kind kind;
    struct rule_word *databases, *roles;
    enum rule_place place;
    uint8_t address[16], mask[16]; /* IPv4 is stored as ::ffff:a.b.c.d. */
    enum rule_method method;
    enum rule_cert cert;
    const char *options[RULE_OPTION_COUNT]; /* The values without quotes, or NULL if not given. */
};

struct rule_client {
    const char *role, *database;
    bool is_local; /* True if the client connected through the Unix socket. */
    bool is_here;  /* True if the client runs on this machine. */
    bool has_tls;
    uint8_t address[16];
    /* Returns true if the client's role is the role `of` or a member of it. */
    bool (*is_member)(const void *arg, const char *of);
    const void *arg;
};

/* Parses `text` into a linked list of rules in the arena. Sets *out to the first rule, or to NULL
 * if the text has no rules. */
MUST_CHECK int hba_parse(const char *text, struct arena *arena, struct rule **out, struct err *err);
/* Returns the first rule that matches the client, or NULL if no rule matches. */
const struct rule *hba_match(const struct rule *rules, const struct rule_client *client);
/* Returns true if the rule matches the client in everything but its address. */
bool hba_applies_somewhere(const struct rule *rule, const struct rule_client *client);
/* Returns true if the word is `all`, the client's role, or +ROLE for a role that it belongs to. */
bool hba_matches_role(const struct rule_word *w, const struct rule_client *client);

/* Returns true if a directory or an identity provider vouches for the client. */
static inline bool rule_is_central(const struct rule *rule)
{
    return rule->method == RULE_LDAP || rule->method == RULE_OAUTH || rule->method == RULE_JWT;
}
/* Returns true if the rule's network consists of IPv4 addresses. */
bool rule_is_for_v4(const struct rule *rule);
/* Returns true if no client on another machine matches the rule, whatever its address. */
bool rule_is_for_this_machine(const struct rule *rule);
const char *rule_kind_name(enum rule_kind kind);
const char *rule_method_name(enum rule_method method);
/* Parses a numeric IPv4 or IPv6 address. Returns false if `text` is not one. */
bool rule_address_parse(const char *text, uint8_t out[16]);
enum { RULE_ADDRESS_BYTES = 48 };
/* Formats a result of rule_address_parse in its canonical form. */
void rule_address_text(const uint8_t address[16], char out[RULE_ADDRESS_BYTES]);
/* Formats the rule's address and mask as pg_hba_file_rules shows them. A part that the rule lacks
 * becomes an empty string. */
void rule_address_format(const struct rule *rule, char address[RULE_ADDRESS_BYTES],
                         char mask[RULE_ADDRESS_BYTES]);

#endif
