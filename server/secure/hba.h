/* hba.h: who may log in from where, and how he proves it: lines as in pg_hba.conf.
 *
 *     local                       DATABASE  ROLE           METHOD  [OPTION]
 *     host | hostssl | hostnossl  DATABASE  ROLE  ADDRESS  METHOD  [OPTION]
 *
 * The first line that fits decides; none means no. Lists are parted by commas, and double quotes
 * take a word's special meaning away. authentication.md has the words. No name of a host is
 * resolved, and no file is read. Pure.
 *
 * Fails: INVALID_PARAMETER_VALUE with the number of the line.
 */
#ifndef CAIRN_SERVER_SECURE_HBA_H
#define CAIRN_SERVER_SECURE_HBA_H

#include "base/arena.h"
#include "base/err.h"

#define RULES_DEFAULT                                                                              \
    "local all all peer-or-scram\n"                                                                \
    "host all all samehost peer-or-scram\n"                                                        \
    "hostssl all all all scram-sha-256\n"

enum { RULES_BYTES_MAX = 64 * 1024 };

enum rule_kind { RULE_LOCAL, RULE_HOST, RULE_HOSTSSL, RULE_HOSTNOSSL };
enum rule_method { RULE_REJECT, RULE_TRUST, RULE_SCRAM, RULE_CERT, RULE_PEER, RULE_PEER_OR_SCRAM };
enum rule_place { RULE_ANYWHERE, RULE_SAME_HOST, RULE_NETWORK };
enum rule_cert { RULE_CERT_NONE, RULE_CERT_VALID, RULE_CERT_OF_ROLE };

struct rule_word {
    struct rule_word *next;
    const char *text;
    bool is_quoted;
};

struct rule {
    struct rule *next;
    uint32_t line;
    enum rule_kind kind;
    struct rule_word *databases, *roles;
    enum rule_place place;
    uint8_t address[16], mask[16]; /* IPv4 as ::ffff:a.b.c.d */
    enum rule_method method;
    enum rule_cert cert;
};

struct rule_client {
    const char *role, *database;
    bool is_local; /* through the Unix socket */
    bool is_here;  /* on this machine */
    bool has_tls;
    uint8_t address[16];
    /* Is the role this one, or a member of it? */
    bool (*is_member)(const void *arg, const char *of);
    const void *arg;
};

/* *out: the first, in the arena; NULL for a text without any. */
MUST_CHECK int rules_parse(const char *text, struct arena *arena, struct rule **out,
                           struct err *err);
/* NULL: none fits. */
const struct rule *rules_match(const struct rule *rules, const struct rule_client *client);

const char *rule_kind_name(enum rule_kind kind);
const char *rule_method_name(enum rule_method method);
/* Of a numeric address; false: it is none. */
bool rule_address_parse(const char *text, uint8_t out[16]);
enum { RULE_ADDRESS_BYTES = 48 };
/* As pg_hba_file_rules shows them; "" where there is none. */
void rule_address_format(const struct rule *rule, char address[RULE_ADDRESS_BYTES],
                         char mask[RULE_ADDRESS_BYTES]);

#endif
