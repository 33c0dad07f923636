/* bearer_token.h: the tokens that a node has issued for logins at its HTTP port.
 *
 * A token is 256 random bits. It exists only in the memory of the node that issued it. When a role
 * or the node has too many tokens, the one that has been unused longest is revoked.
 */
#ifndef CAIRN_SERVER_HTTP_BEARER_TOKEN_H
#define CAIRN_SERVER_HTTP_BEARER_TOKEN_H

#include "base/runtime/env.h"
#include "server/security/auth/scram.h"
#include "server/session/login_facts.h"

enum { BEARER_TOKEN_LIFE_S = 12 * 3600 };
/* A directory or a provider is not asked again, so a lost group or account shows only at expiry. */
enum { BEARER_TOKEN_CENTRAL_LIFE_S = 3600 };

/* What the holder of a token proved at login. */
struct bearer_grant {
    char role[64], database[64];
    uint32_t role_oid;
    bool has_password;
    uint8_t stored_key[SCRAM_KEY_BYTES]; /* Identifies the password that was proved. */
    uint64_t password_changes;           /* Setting the same password again ends the token too. */
    /* The person for whom a directory or a provider has vouched, or "", and login.policy then. */
    char identity[LOGIN_IDENTITY_BYTES];
    uint64_t policy;
    char person[LOGIN_IDENTITY_BYTES]; /* See struct login. A client certificate must match it. */
    uint64_t life_s;                   /* A shorter life than BEARER_TOKEN_LIFE_S, or 0. */
};

struct bearer_tokens {
    struct list list; /* The most recently used token is first. */
};

static inline uint32_t bearer_token_life_s(const struct bearer_grant *grant)
{
    bool is_shorter = grant->life_s && grant->life_s < BEARER_TOKEN_LIFE_S;
    return is_shorter ? (uint32_t)grant->life_s : BEARER_TOKEN_LIFE_S;
}

void bearer_tokens_init(struct bearer_tokens *tokens);
void bearer_tokens_done(struct bearer_tokens *tokens);
/* Returns the text of a new token, which stays valid until the next call on `tokens`. */
const char *bearer_token_issue(struct bearer_tokens *tokens, struct env *env,
                               const struct bearer_grant *grant);
/* Returns false if the token is unknown or has expired. */
bool bearer_token_find(struct bearer_tokens *tokens, struct env *env, const char *text,
                       struct bearer_grant *out);
void bearer_token_revoke(struct bearer_tokens *tokens, const char *text);

#endif
