/* rule_options.c: the options of a login rule. */
#include "server/security/auth/rule_options.h"

#include <string.h>

#include "server/security/auth/ldap_rule.h"
#include "server/security/auth/token_rule.h"

#define FOR(method) (1U << RULE_##method)
#define FOR_TOKENS (FOR(OAUTH) | FOR(JWT))
#define FOR_ALL UINT32_MAX

static const struct {
    const char *name;
    uint32_t accepted, required; /* Bit sets of enum rule_method. */
} options[] = {
#define OPTION(name, accepted, required) {#name, accepted, required},
#include "server/security/auth/rule_option.def"
#undef OPTION
};

const char *rule_option_name(enum rule_option option)
{
    return options[option].name;
}

static int take_option(struct rule_line *l, const char *word, struct rule *rule, struct err *err)
{
    size_t len = strcspn(word, "=");
    if (!word[len]) { /* The word is not shown, because it may be the second half of a password. */
        rule_line_refuse(l, "an authentication option is not in name=value format", NULL, err);
        return err_hint(err, "Put a value that contains spaces or commas in double quotes.");
    }
    for (int i = 0; i < RULE_OPTION_COUNT; i++) {
        if (strlen(options[i].name) != len || memcmp(options[i].name, word, len) != 0)
            continue;
        if (!(options[i].accepted & 1U << rule->method))
            return rule_line_refuse(l, "the method does not accept the option", word, err);
        rule->options[i] = word + len + 1;
        return 0;
    }
    rule_line_refuse(l, "unsupported authentication option", word, err);
    return err_hint(err, "Check its spelling, and put a value that contains spaces or commas in "
                         "double quotes.");
}

static int check_certificate(const struct rule_line *l, struct rule *rule, struct err *err)
{
    const char *cert = rule->options[RULE_OPTION_clientcert];
    const char *name = rule->options[RULE_OPTION_clientname];
    if (cert && strcmp(cert, "verify-full") != 0 && strcmp(cert, "verify-ca") != 0)
        return rule_line_refuse(l, "invalid value for clientcert:", cert, err);
    if (name && strcmp(name, "CN") != 0 && strcmp(name, "DN") != 0)
        return rule_line_refuse(l, "invalid value for clientname:", name, err);
    if (rule->method == RULE_CERT)
        rule->options[RULE_OPTION_clientcert] = cert = "verify-full";
    if (cert)
        rule->cert = strcmp(cert, "verify-ca") == 0 ? RULE_CERT_VALID : RULE_CERT_OF_ROLE;
    if ((cert || name) && rule->kind != RULE_HOSTSSL)
        return rule_line_refuse(l, "certificate authentication requires the connection type",
                                "hostssl", err);
    return 0;
}

static int check_options(const struct rule_line *l, struct rule *rule, struct err *err)
{
    for (int i = 0; i < RULE_OPTION_COUNT; i++)
        if (options[i].required & 1U << rule->method && !rule->options[i])
            return rule_line_refuse(l, "the method requires the option", options[i].name, err);
    if (rule->options[RULE_OPTION_map] && !*rule->options[RULE_OPTION_map])
        return rule_line_refuse(l, "no value is given for the option", "map", err);
    struct ldap_rule ldap;
    const char *problem = rule->method == RULE_LDAP ? ldap_rule_read(rule, l->arena, &ldap) : NULL;
    if (token_rule_applies(rule))
        problem = token_rule_check(rule);
    return problem ? rule_line_refuse(l, problem, NULL, err) : check_certificate(l, rule, err);
}

int rule_options_take(struct rule_line *l, struct rule *rule, struct err *err)
{
    for (; l->at < l->n_fields; l->at++) {
        for (const struct rule_word *w = l->fields[l->at]; w; w = w->next)
            if (take_option(l, w->text, rule, err))
                return err->code;
    }
    return check_options(l, rule, err);
}
