/* login_facts.h: what the server knows about a session's connection and how it authenticated. */
#ifndef CAIRN_SERVER_SESSION_LOGIN_FACTS_H
#define CAIRN_SERVER_SESSION_LOGIN_FACTS_H

#include "base/crypto/tls.h"
#include "base/runtime/env_local.h"

enum { ADDRESS_TEXT_BYTES = 48 }; /* Room for a numeric IPv4 or IPv6 address. */
enum { LOGIN_IDENTITY_BYTES = 256 };

/* Describes how a session's client is connected (session.login). */
struct login_facts {
    struct local_peer peer;
    bool is_local; /* True if the client connected through the Unix socket. */
    uint8_t address[16];
    char host[ADDRESS_TEXT_BYTES];
    bool has_tls;
    struct tls_connection_info tls;
    const char *method; /* The authentication method that was used or required. A static string. */
    char identity[LOGIN_IDENTITY_BYTES]; /* The name that the method verifies, or empty. */
    bool is_mapped; /* True if a map or a provider has tied `identity` to the role. */
};

/* Returns the person whom the audit log names beside the role, or NULL. `facts` may be NULL. */
static inline const char *login_facts_person(const struct login_facts *facts)
{
    return facts && facts->is_mapped ? facts->identity : NULL;
}

#endif
