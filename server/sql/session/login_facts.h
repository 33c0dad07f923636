/* login_facts.h: what the server knows about a session's connection and how it authenticated. */
#ifndef CAIRN_SERVER_SQL_SESSION_LOGIN_FACTS_H
#define CAIRN_SERVER_SQL_SESSION_LOGIN_FACTS_H

#include "base/crypto/tls.h"
#include "base/runtime/env_local.h"
#include "server/secure/hba.h"

/* session.login: how its client is connected. */
struct login_facts {
    struct local_peer peer;
    bool is_local; /* through the Unix socket */
    uint8_t address[16];
    char host[RULE_ADDRESS_BYTES];
    bool has_tls;
    struct tls_facts tls;
    const char *method; /* static; by which it came in, or was asked to */
};

#endif
