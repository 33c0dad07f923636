/* token_rule.h: interprets the options of the login methods oauth and jwt. */
#ifndef CAIRN_SERVER_SECURITY_AUTH_TOKEN_RULE_H
#define CAIRN_SERVER_SECURITY_AUTH_TOKEN_RULE_H

#include "server/security/auth/hba.h"
#include "server/security/auth/oidc.h"

static inline bool token_rule_applies(const struct rule *rule)
{
    return rule && (rule->method == RULE_OAUTH || rule->method == RULE_JWT);
}

/* Checks the values of a rule's options. Returns NULL, or a description of the mistake. */
const char *token_rule_check(const struct rule *rule);
/* Does the same for the demand that the console has only one provider. `rule` must be in the list
 * that begins at `first`. */
const char *token_rule_check_same_client(const struct rule *first, const struct rule *rule);
struct oidc_issuer token_rule_issuer(const struct rule *rule);
/* Returns the scopes that an access token must have, separated by spaces. */
const char *token_rule_required_scope(const struct rule *rule, struct arena *arena);
/* Returns the names of the claims that hold the user and the groups. */
const char *token_rule_user_claim(const struct rule *rule);
const char *token_rule_groups_claim(const struct rule *rule);
/* Returns true if the token's groups are themselves the roles that its holder may log in as. */
bool token_rule_delegates(const struct rule *rule);

#endif
