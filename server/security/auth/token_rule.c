/* token_rule.c: checks the options of token rules, and supplies their defaults. */
#include "server/security/auth/token_rule.h"

#include <string.h>

static const char *check_client(const char *const *options)
{
    const char *id = options[RULE_OPTION_client_id], *secret = options[RULE_OPTION_client_secret];
    if (!id)
        return secret || options[RULE_OPTION_client_scope]
                   ? "client_secret or client_scope requires the option client_id"
                   : NULL;
    if (!*id || (secret && !*secret))
        return "client_id and client_secret cannot be empty";
    if (strcmp(id, options[RULE_OPTION_audience]) == 0)
        return "client_id must differ from audience, or else ID tokens would pass as access tokens";
    return NULL;
}

const char *token_rule_check_same_client(const struct rule *first, const struct rule *rule)
{
    static const enum rule_option shared[] = {RULE_OPTION_issuer, RULE_OPTION_ca_file,
                                              RULE_OPTION_client_id, RULE_OPTION_client_secret,
                                              RULE_OPTION_client_scope};
    if (!rule->options[RULE_OPTION_client_id])
        return NULL;
    while (!first->options[RULE_OPTION_client_id])
        first = first->next;
    for (size_t i = 0; i < sizeof shared / sizeof *shared; i++) {
        const char *a = first->options[shared[i]], *b = rule->options[shared[i]];
        if (a && b ? strcmp(a, b) != 0 : a != b)
            return "all rules with a client_id must have the same issuer, ca_file, client_id, "
                   "client_secret and client_scope";
    }
    return NULL;
}

const char *token_rule_check(const struct rule *rule)
{
    const char *const *options = rule->options;
    const char *validator = options[RULE_OPTION_validator];
    const char *delegate = options[RULE_OPTION_delegate_ident_mapping];
    const char *ca_file = options[RULE_OPTION_ca_file];
    if (!oidc_is_valid_issuer(options[RULE_OPTION_issuer]))
        return "issuer must be an HTTPS URL without a user name, query or fragment, or such an "
               "HTTP URL of a loopback address";
    if (!*options[RULE_OPTION_audience] || !*token_rule_user_claim(rule) ||
        !*token_rule_groups_claim(rule))
        return "audience, user_claim and groups_claim cannot be empty";
    if (validator && strcmp(validator, "jwt") != 0)
        return "the only validator is \"jwt\", which is built in";
    if (delegate && strcmp(delegate, "0") != 0 && strcmp(delegate, "1") != 0)
        return "delegate_ident_mapping must be 0 or 1";
    if (token_rule_delegates(rule) && options[RULE_OPTION_map])
        return "map cannot be used in combination with delegate_ident_mapping";
    return ca_file && *ca_file != '/' ? "ca_file must be an absolute path" : check_client(options);
}

struct oidc_issuer token_rule_issuer(const struct rule *rule)
{
    return (struct oidc_issuer){rule->options[RULE_OPTION_issuer],
                                rule->options[RULE_OPTION_ca_file]};
}

/* The scopes of OpenID Connect ask for claims or for a refresh token. Many providers leave them out
 * of access tokens. */
static bool is_openid_scope(const char *scope, size_t len)
{
    static const char *const names[] = {"openid",  "profile", "email",
                                        "address", "phone",   "offline_access"};
    for (size_t i = 0; i < sizeof names / sizeof *names; i++)
        if (strlen(names[i]) == len && memcmp(names[i], scope, len) == 0)
            return true;
    return false;
}

const char *token_rule_required_scope(const struct rule *rule, struct arena *arena)
{
    const char *requested = rule->options[RULE_OPTION_scope];
    if (rule->options[RULE_OPTION_required_scope])
        return rule->options[RULE_OPTION_required_scope];
    char *required = arena_strdup(arena, requested ? requested : "");
    for (char *at = required; *at; at += strspn(at, " ")) {
        size_t len = strcspn(at, " ");
        if (is_openid_scope(at, len))
            memset(at, ' ', len);
        at += len;
    }
    return required;
}

const char *token_rule_user_claim(const struct rule *rule)
{
    const char *name = rule->options[RULE_OPTION_user_claim];
    return name ? name : "sub";
}

const char *token_rule_groups_claim(const struct rule *rule)
{
    const char *name = rule->options[RULE_OPTION_groups_claim];
    return name ? name : "groups";
}

bool token_rule_delegates(const struct rule *rule)
{
    const char *value = rule->options[RULE_OPTION_delegate_ident_mapping];
    return value && strcmp(value, "1") == 0;
}
