/* token_login.c: the login methods oauth and jwt, which accept a provider's signed access token.
 *
 * A client learns only that its token was refused, and the server log has the reason. Failures are
 * not throttled, because a signature cannot be guessed.
 */
#include <stdio.h>
#include <string.h>

#include "base/runtime/log.h"
#include "server/catalog/node_catalog.h"
#include "server/security/auth/token_rule.h"
#include "server/security/login.h"

int token_login_identity(const struct rule *rule, struct jsonb claims, struct arena *arena,
                         struct login_identity *out, struct err *err)
{
    const char *claim = token_rule_user_claim(rule);
    struct login_identity identity = {.name = jwt_string(claims, claim, arena)};
    struct jsonb verified;
    if (!identity.name || !*identity.name)
        return err_set(err, ERR_INVALID_AUTHORIZATION_SPECIFICATION,
                       "the token has no name in the claim \"%.100s\"", claim);
    /* Some providers let users enter any address. Amazon Cognito sends the flag as a string. */
    if (strcmp(claim, "email") == 0 && jwt_member(claims, "email_verified", &verified) &&
        jsonb_kind(verified) != JSON_TRUE) {
        const char *text = jwt_string(claims, "email_verified", arena);
        if (!text || strcmp(text, "true") != 0)
            return err_set(err, ERR_INVALID_AUTHORIZATION_SPECIFICATION,
                           "the provider has not verified the token's email address");
    }
    identity.groups = jwt_strings(claims, token_rule_groups_claim(rule), arena, &identity.n_groups);
    *out = identity;
    return 0;
}

static int accept_delegated(struct login *login, const struct login_identity *identity,
                            struct err *err)
{
    struct login_facts *facts = login->facts;
    if (strlen(identity->name) >= sizeof facts->identity)
        return err_set(err, ERR_INVALID_AUTHORIZATION_SPECIFICATION,
                       "the authenticated name is longer than %zu bytes",
                       sizeof facts->identity - 1);
    snprintf(facts->identity, sizeof facts->identity, "%s", identity->name);
    facts->is_mapped = true;
    for (uint32_t i = 0; i < identity->n_groups; i++)
        if (strcmp(identity->groups[i], login->role) == 0)
            return 0;
    return err_set(err, ERR_INVALID_AUTHORIZATION_SPECIFICATION,
                   "the token's claim \"%.100s\" does not list the role \"%.63s\"",
                   token_rule_groups_claim(login->rule), login->role);
}

int token_login_accept(struct task *task, struct sql_node *node, struct login *login,
                       struct jsonb claims, struct err *err)
{
    struct login_identity identity = {.name = ""};
    if (token_login_identity(login->rule, claims, &login->arena, &identity, err))
        return err->code;
    int64_t end_s = 0;
    jwt_seconds(claims, "exp", &end_s);
    int64_t life_s = end_s - (int64_t)(env_wall_us(node->env) / 1000000);
    login->life_s = life_s > 1 ? (uint64_t)life_s : 1;
    return token_rule_delegates(login->rule)
               ? accept_delegated(login, &identity, err)
               : login_accept_identity(task, node, login, &identity, err);
}

int token_login_refuse(const struct login *login, struct err *err)
{
    if (login->rule->method == RULE_OAUTH)
        return err_set(err, ERR_INVALID_AUTHORIZATION_SPECIFICATION,
                       "OAuth bearer authentication failed for user \"%.63s\"", login->role);
    return err_set(err, ERR_INVALID_PASSWORD, "token authentication failed for user \"%.63s\"",
                   login->role);
}

static int check_token(struct task *task, struct sql_node *node, struct login *login,
                       const char *token, struct err *err)
{
    const struct rule *rule = login->rule;
    struct oidc_issuer issuer = token_rule_issuer(rule);
    struct oidc_check check = {.token = token,
                               .audience = rule->options[RULE_OPTION_audience],
                               .scope = token_rule_required_scope(rule, &login->arena)};
    struct jsonb claims;
    struct arena arena; /* A refused client can keep the login's arena until its time is over. */
    arena_init(&arena, NULL);
    int rc = oidc_verify(task, node->login->oidc, &issuer, &check, &arena, &claims, err);
    if (!rc)
        rc = token_login_accept(task, node, login, claims, err);
    arena_done(&arena);
    return rc;
}

int token_login_verify(struct task *task, struct sql_node *node, struct login *login,
                       const char *token, struct err *err)
{
    struct err reason;
    if (!check_token(task, node, login, token ? token : "", &reason))
        return 0;
    if (task_check(task, err))
        return err->code;
    log_event(node->log, LOG_INFO, "token_refused",
              LOG_TEXT("user", arena_printf(&login->arena, "%.63s", login->role)),
              LOG_U64("line", login->rule->line), LOG_TEXT("reason", reason.message));
    if (reason.code == ERR_INVALID_AUTHORIZATION_SPECIFICATION)
        return token_login_refuse(login, err);
    err_set(err, ERR_CANNOT_CONNECT_NOW, "could not check the token with the identity provider");
    return err_hint(err, "The event token_refused in the server log gives the reason.");
}

static const char *claimed_user(const struct rule *rule, struct jsonb claims, struct arena *arena)
{
    return token_rule_applies(rule) ? jwt_string(claims, token_rule_user_claim(rule), arena) : NULL;
}

/* Returns the user name of a token whose issuer no rule names, or NULL. Only the discovery
 * documents tell whose token it is, so they are read if the rules disagree about the name. */
static const char *guess_by_discovery(struct task *task, struct sql_node *node,
                                      const struct rule *rules, struct jsonb claims,
                                      struct arena *arena)
{
    uint32_t rule_count = 0, count = 0;
    for (const struct rule *rule = rules; rule; rule = rule->next)
        rule_count++;

    const char **names = arena_array(arena, const char *, rule_count);
    struct oidc_issuer *issuers = arena_array(arena, struct oidc_issuer, rule_count);
    bool is_ambiguous = false;
    for (const struct rule *rule = rules; rule; rule = rule->next) {
        const char *name = claimed_user(rule, claims, arena);
        if (!name)
            continue;
        names[count] = name;
        issuers[count++] = token_rule_issuer(rule);
        is_ambiguous |= strcmp(name, names[0]) != 0;
    }
    if (!is_ambiguous)
        return count ? names[0] : NULL;

    const char *identifier = jwt_string(claims, "iss", arena);
    uint32_t found = oidc_find_issuer(task, node->login->oidc, issuers, count, identifier);
    return names[found < count ? found : 0];
}

void token_login_guess_role(struct task *task, struct sql_node *node, const char *token, char *out,
                            size_t size)
{
    struct catalog *catalog = node_catalog_get(node->catalog, NULL);
    struct rule *rules = NULL;
    struct arena arena;
    struct jwt jwt;
    struct err ignored;
    const char *issuer = NULL, *name = NULL;
    arena_init(&arena, NULL);
    if (!hba_parse(login_rules(catalog), &arena, &rules, &ignored) &&
        !jwt_parse(token, &arena, &jwt, &ignored))
        issuer = jwt_string(jwt.claims, "iss", &arena);
    for (const struct rule *rule = rules; issuer && rule && !name; rule = rule->next)
        if (token_rule_applies(rule) && oidc_is_issuer(token_rule_issuer(rule).url, issuer, &arena))
            name = claimed_user(rule, jwt.claims, &arena);

    /* The tokens of some providers name another issuer than the rule does. */
    if (issuer && !name)
        name = guess_by_discovery(task, node, rules, jwt.claims, &arena);

    snprintf(out, size, "%s", name && strlen(name) < size ? name : "");
    arena_done(&arena);
    catalog_unref(catalog);
}
