/* rule_warning.c: finds likely mistakes in valid login rules. */
#include "server/security/rule_warning.h"

#include <string.h>

#include "base/os/web_request.h"
#include "server/security/auth/ldap_rule.h"
#include "server/security/auth/user_map.h"
#include "server/session/session.h"

static void warn(struct session *s, const struct rule *rule, const char *word, const char *problem)
{
    session_notice(s, "WARNING", ERR_WARNING, "login rule on line %u: \"%.63s\" %s", rule->line,
                   word, problem);
}

/* PostgreSQL gives these words a meaning. Here they would match only a name with that spelling, so
 * that a later rule could admit the clients that this one is meant for. */
static int check_names(const struct rule *rule, const struct rule_word *words, struct err *err)
{
    for (const struct rule_word *w = words; w; w = w->next) {
        bool is_pattern = w->text[0] == '/';
        bool is_samegroup =
            words == rule->databases && !w->is_quoted && strcmp(w->text, "samegroup") == 0;
        if (!is_pattern && !is_samegroup)
            continue;

        err_set(err, ERR_FEATURE_NOT_SUPPORTED, "login rule on line %u: %s not supported",
                rule->line, is_pattern ? "regular expressions are" : "samegroup is");
        return err_hint(err, is_pattern ? "List the names, or use +role." : "Use samerole.");
    }
    return 0;
}

/* Passwords may cross the network in clear only if the rule says so. */
static int check_directory(const struct rule *rule, struct arena *arena, struct err *err)
{
    struct ldap_rule ldap;
    bool is_clear_by_default = rule->method == RULE_LDAP && !rule->options[RULE_OPTION_ldaptls] &&
                               !ldap_rule_read(rule, arena, &ldap) &&
                               ldap.request.security == LDAP_CLEARTEXT;
    for (uint32_t i = 0; is_clear_by_default && i < ldap.n_servers; i++) {
        const char *host = ldap.servers[i].host;
        const char *url =
            arena_printf(arena, strchr(host, ':') ? "http://[%s]" : "http://%s", host);
        if (web_url_classify(url) == WEB_URL_LOOPBACK_HTTP)
            continue;

        err_set(err, ERR_INVALID_PARAMETER_VALUE,
                "login rule on line %u: passwords would reach \"%s\" in clear", rule->line, host);
        return err_hint(err, "Use ldaptls=1 or the scheme ldaps, or accept this with ldaptls=0.");
    }
    return 0;
}

int rule_warning_refuse(const char *rules_text, struct err *err)
{
    struct arena arena;
    struct rule *rules = NULL;
    arena_init(&arena, NULL);
    int rc = hba_parse(rules_text, &arena, &rules, err);
    for (const struct rule *rule = rules; !rc && rule; rule = rule->next)
        if (check_names(rule, rule->databases, err) || check_names(rule, rule->roles, err) ||
            check_directory(rule, &arena, err))
            rc = err->code;
    arena_done(&arena);
    return rc;
}

static void check_options(struct session *s, const struct rule *rule, const struct user_map *maps)
{
    const char *map = rule->options[RULE_OPTION_map];
    const char *password = rule->options[RULE_OPTION_ldapbindpasswd];
    bool has_password = password && *password;
    if (map && !user_map_exists(maps, map))
        warn(s, rule, map, "is not a user name map, so the rule admits nobody until it is one");
    if (rule->options[RULE_OPTION_ldapbinddn] && !has_password)
        warn(s, rule, "ldapbinddn", "has no ldapbindpasswd, so searches are anonymous or fail");
    if (!rule->options[RULE_OPTION_ldapbinddn] && has_password)
        warn(s, rule, "ldapbindpasswd", "has no ldapbinddn, so searches are anonymous");
}

void rule_warning_send(struct session *s, const char *rules_text, const char *maps_text)
{
    struct arena arena;
    struct rule *rules = NULL;
    struct user_map *maps = NULL;
    struct err ignored;
    arena_init(&arena, NULL);
    if (!hba_parse(rules_text, &arena, &rules, &ignored) &&
        !user_map_parse(maps_text, &arena, &maps, &ignored))
        for (const struct rule *rule = rules; rule; rule = rule->next)
            check_options(s, rule, maps);
    arena_done(&arena);
}
