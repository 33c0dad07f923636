/* hba.c: parses and matches authentication rules in the format of pg_hba.conf. */
#include "server/security/auth/hba.h"

#include <openssl/x509v3.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/buf.h"
#include "server/security/auth/rule_options.h"
#include "server/security/auth/token_rule.h"

enum { V4_AT = 12 };

static const uint8_t v4_prefix[V4_AT] = {[10] = 0xff, [11] = 0xff};
static const char *const kinds[] = {"local", "host", "hostssl", "hostnossl", NULL};
static const char *const methods[] = {
    "reject",   "trust", "scram-sha-256", "cert", "peer", "peer-or-scram",
    "password", "ldap",  "oauth",         "jwt",  NULL};

const char *rule_kind_name(enum rule_kind kind)
{
    return kinds[kind];
}

const char *rule_method_name(enum rule_method method)
{
    return methods[method];
}

/* ---- addresses ---- */

static bool is_v4(const uint8_t address[16])
{
    return memcmp(address, v4_prefix, V4_AT) == 0;
}

bool rule_is_for_v4(const struct rule *rule)
{
    return is_v4(rule->address);
}

bool rule_address_parse(const char *text, uint8_t out[16])
{
    bool is_numeric = !text[strspn(text, "0123456789abcdefABCDEF.:")];
    ASN1_OCTET_STRING *bytes = is_numeric ? a2i_IPADDRESS(text) : NULL;
    if (!bytes)
        return false;
    size_t len = (size_t)ASN1_STRING_length(bytes);
    memcpy(out, v4_prefix, V4_AT);
    memcpy(out + 16 - len, ASN1_STRING_get0_data(bytes), len);
    ASN1_OCTET_STRING_free(bytes);
    return true;
}

/* Formats an IPv6 address. As RFC 5952 requires, the first of the longest runs of two or more zero
 * groups is written as "::". */
static void format_v6(const uint8_t *a, char out[RULE_ADDRESS_BYTES])
{
    size_t gap = 8, gap_len = 1, n = 0;
    for (size_t i = 0, run = 0; i < 8; i++) {
        run = load_be16(a + 2 * i) ? 0 : run + 1;
        if (run > gap_len) {
            gap_len = run;
            gap = i + 1 - run;
        }
    }
    for (size_t i = 0; i < 8; i += i == gap ? gap_len : 1)
        n +=
            (size_t)(i == gap ? snprintf(out + n, RULE_ADDRESS_BYTES - n, "::")
                              : snprintf(out + n, RULE_ADDRESS_BYTES - n, "%s%x",
                                         i && i != gap + gap_len ? ":" : "", load_be16(a + 2 * i)));
}

static void format_address(const uint8_t *a, bool v4, char out[RULE_ADDRESS_BYTES])
{
    if (v4)
        snprintf(out, RULE_ADDRESS_BYTES, "%u.%u.%u.%u", a[12], a[13], a[14], a[15]);
    else
        format_v6(a, out);
}

void rule_address_text(const uint8_t address[16], char out[RULE_ADDRESS_BYTES])
{
    format_address(address, is_v4(address), out);
}

void rule_address_format(const struct rule *rule, char address[RULE_ADDRESS_BYTES],
                         char mask[RULE_ADDRESS_BYTES])
{
    address[0] = mask[0] = 0;
    if (rule->place == RULE_NETWORK) {
        format_address(rule->address, is_v4(rule->address), address);
        format_address(rule->mask, is_v4(rule->address), mask);
    } else if (rule->kind != RULE_LOCAL) {
        snprintf(address, RULE_ADDRESS_BYTES, rule->place == RULE_SAME_HOST ? "samehost" : "all");
    }
}

/* ---- parsing ---- */

static int find_name(const char *const *names, const char *word)
{
    for (int i = 0; names[i]; i++)
        if (strcmp(names[i], word) == 0)
            return i;
    return -1;
}

static int take_list(struct rule_line *l, struct rule_word **out, struct err *err)
{
    if (l->at == l->n_fields)
        return rule_line_refuse(l, "the database or the role is missing", NULL, err);
    *out = l->fields[l->at++];
    for (const struct rule_word *w = *out; w; w = w->next)
        if (!w->is_quoted && (w->text[0] == '@' || w->text[0] == '/'))
            return rule_line_refuse(l, "files and patterns are not supported:", w->text, err);
    return 0;
}

static int take_address(struct rule_line *l, struct rule *rule, struct err *err)
{
    const char *word = rule_line_take(l), *slash = strchr(word, '/');
    rule->place = strcmp(word, "all") == 0        ? RULE_ANYWHERE
                  : strcmp(word, "samehost") == 0 ? RULE_SAME_HOST
                                                  : RULE_NETWORK;
    if (rule->place != RULE_NETWORK)
        return 0;
    const char *host = arena_strndup(l->arena, word, strcspn(word, "/"));
    if (!rule_address_parse(host, rule->address))
        return rule_line_refuse(l, "expected all, samehost or a numeric address, not", word, err);
    bool v4 = !strchr(host, ':');
    if (!slash) {
        word = rule_line_take(l);
        if (!rule_address_parse(word, rule->mask) || v4 != !strchr(word, ':'))
            return rule_line_refuse(l, "invalid IP mask", word, err);
        memset(rule->mask, 0xff, v4 ? V4_AT : 0);
        return 0;
    }
    char *end;
    long bits = strtol(slash + 1, &end, 10);
    if (end == slash + 1 || *end || bits < 0 || bits > (v4 ? 32 : 128))
        return rule_line_refuse(l, "invalid CIDR mask in address", word, err);
    for (long i = 0; i < bits + (v4 ? V4_AT * 8 : 0); i++)
        rule->mask[i / 8] |= (uint8_t)(0x80 >> i % 8);
    return 0;
}

static int take_method(struct rule_line *l, struct rule *rule, struct err *err)
{
    const char *word = rule_line_take(l);
    /* Treat "md5" as SCRAM. PostgreSQL also uses SCRAM under this method for a role that has a
     * SCRAM verifier. */
    int method = strcmp(word, "md5") == 0 ? RULE_SCRAM : find_name(methods, word);
    if (method < 0) {
        rule_line_refuse(l, "unsupported authentication method", word, err);
        return err_hint(err, "The methods are scram-sha-256, password, cert, peer, peer-or-scram, "
                             "ldap, oauth, jwt, trust and reject.");
    }
    rule->method = (enum rule_method)method;
    return rule_options_take(l, rule, err);
}

static int take_rule(struct rule_line *l, struct rule *rule, struct err *err)
{
    const char *word = rule_line_take(l);
    int kind = find_name(kinds, word);
    if (rule_line_is_include(l))
        return rule_line_refuse(l, "files are not supported:", word, err);
    if (kind < 0)
        return rule_line_refuse(l, "invalid connection type", word, err);
    rule->line = l->number;
    rule->kind = (enum rule_kind)kind;
    int rc = take_list(l, &rule->databases, err);
    if (!rc)
        rc = take_list(l, &rule->roles, err);
    if (!rc && kind != RULE_LOCAL)
        rc = take_address(l, rule, err);
    return rc ? rc : take_method(l, rule, err);
}

int hba_parse(const char *text, struct arena *arena, struct rule **out, struct err *err)
{
    struct rule_line l = {.arena = arena, .noun = "login rule", .rest = text};
    struct rule *first = NULL, **next = &first;
    int rc;
    while (!(rc = rule_line_next(&l, err)) && l.n_fields) {
        *next = arena_new(l.arena, struct rule);
        rc = take_rule(&l, *next, err);
        /* Stored rules with the older methods may have such characters in names. */
        if (l.has_lookalike && (rc || rule_is_central(*next)))
            return rule_line_refuse_lookalike(&l, err);
        if (rc)
            return rc;
        const char *problem = token_rule_check_same_client(first, *next);
        if (problem)
            return rule_line_refuse(&l, problem, NULL, err);
        next = &(*next)->next;
    }
    if (rc)
        return rc;
    *out = first;
    return 0;
}

/* ---- matching ---- */

static bool is_keyword(const struct rule_word *w, const char *keyword)
{
    return !w->is_quoted && strcmp(w->text, keyword) == 0;
}

static bool matches_database(const struct rule_word *w, const struct rule_client *c)
{
    if (is_keyword(w, "sameuser"))
        return strcmp(c->database, c->role) == 0;
    if (is_keyword(w, "samerole"))
        return c->is_member(c->arg, c->database);
    return is_keyword(w, "all") ||
           (!is_keyword(w, "replication") && strcmp(w->text, c->database) == 0);
}

bool hba_matches_role(const struct rule_word *w, const struct rule_client *client)
{
    if (!w->is_quoted && w->text[0] == '+')
        return client->is_member(client->arg, w->text + 1);
    return is_keyword(w, "all") || strcmp(w->text, client->role) == 0;
}

static bool is_for_loopback(const struct rule *rule)
{
    static const uint8_t loopback_v6[16] = {[15] = 1};
    return is_v4(rule->address)
               ? rule->address[V4_AT] == 127 && rule->mask[V4_AT] == 0xff
               : memcmp(rule->address, loopback_v6, sizeof loopback_v6) == 0 && rule->mask[15];
}

bool rule_is_for_this_machine(const struct rule *rule)
{
    /* A proxy may name a loopback address, but the trust is meant for this machine. */
    return rule->place == RULE_SAME_HOST ||
           (rule->place == RULE_NETWORK && rule->method == RULE_TRUST && is_for_loopback(rule));
}

static bool matches_address(const struct rule *rule, const struct rule_client *c)
{
    if (!c->is_here && rule_is_for_this_machine(rule))
        return false;
    if (rule->place != RULE_NETWORK)
        return true;
    for (int i = 0; i < 16; i++)
        if ((rule->address[i] ^ c->address[i]) & rule->mask[i])
            return false;
    return is_v4(rule->address) == is_v4(c->address);
}

bool hba_applies_somewhere(const struct rule *rule, const struct rule_client *client)
{
    bool has_other_tls = rule->kind == (client->has_tls ? RULE_HOSTNOSSL : RULE_HOSTSSL);
    if ((rule->kind == RULE_LOCAL) != client->is_local || has_other_tls)
        return false;

    const struct rule_word *database = rule->databases, *role = rule->roles;
    while (database && !matches_database(database, client))
        database = database->next;
    while (database && role && !hba_matches_role(role, client))
        role = role->next;
    return database && role;
}

const struct rule *hba_match(const struct rule *rules, const struct rule_client *client)
{
    for (const struct rule *rule = rules; rule; rule = rule->next)
        if (matches_address(rule, client) && hba_applies_somewhere(rule, client))
            return rule;
    return NULL;
}
