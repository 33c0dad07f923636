/* hba.c: parses and matches authentication rules in the format of pg_hba.conf. */
#include "server/security/auth/hba.h"

#include <openssl/x509v3.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/buf.h"

enum { FIELDS_MAX = 8, V4_AT = 12 };
#define BLANKS " \t\r"

static const uint8_t v4_prefix[V4_AT] = {[10] = 0xff, [11] = 0xff};
static const char *const kinds[] = {"local", "host", "hostssl", "hostnossl", NULL};
static const char *const methods[] = {"reject",        "trust", "scram-sha-256", "cert", "peer",
                                      "peer-or-scram", "password", "ldap", "oauth", "jwt", NULL};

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

struct line {
    struct arena *arena;
    uint32_t number, n_fields, at;
    struct rule_word *fields[FIELDS_MAX];
};

static int refuse(const struct line *l, const char *what, const char *word, struct err *err)
{
    return err_set(err, ERR_INVALID_PARAMETER_VALUE, "invalid login rule on line %u: %s%s%.100s%s",
                   l->number, what, word ? " \"" : "", word ? word : "", word ? "\"" : "");
}

/* Reads one word, which may be quoted, and advances *at. Returns NULL if the word is empty or its
 * quote is not closed. */
static struct rule_word *take_word(struct arena *arena, const char **at)
{
    struct rule_word *word = arena_new(arena, struct rule_word);
    word->is_quoted = **at == '"';
    const char *text = *at + word->is_quoted;
    size_t len = strcspn(text, word->is_quoted ? "\"\n" : BLANKS "\n,#\"");
    if (!len || (text[len] == '"') != word->is_quoted)
        return NULL;
    word->text = arena_strndup(arena, text, len);
    *at = text + len + word->is_quoted;
    return word;
}

/* Splits one line into fields, each of which is a comma-separated list of words. Advances *at to
 * the next line. */
static int split_line(struct line *l, const char **at, struct err *err)
{
    /* Where to link the next word after a comma, or NULL if the next word starts a new field. */
    struct rule_word **next = NULL;
    l->n_fields = l->at = 0;
    while (*at += strspn(*at, BLANKS), **at && **at != '\n' && **at != '#') {
        if (!next && l->n_fields == FIELDS_MAX)
            return refuse(l, "too many fields", NULL, err);
        next = next ? next : &l->fields[l->n_fields++];
        *next = take_word(l->arena, at);
        if (!*next)
            return refuse(l, "a field is empty or incorrectly quoted", NULL, err);
        next = **at == ',' ? &(*next)->next : NULL;
        *at += next != NULL;
    }
    *at += strcspn(*at, "\n");
    *at += **at == '\n';
    return 0;
}

/* Returns the next field, which must be a single word. Returns "" if no field is left or the field
 * is a list. */
static const char *take_field(struct line *l)
{
    const struct rule_word *word = l->at < l->n_fields ? l->fields[l->at++] : NULL;
    return word && !word->next ? word->text : "";
}

static int find_name(const char *const *names, const char *word)
{
    for (int i = 0; names[i]; i++)
        if (strcmp(names[i], word) == 0)
            return i;
    return -1;
}

static int take_list(struct line *l, struct rule_word **out, struct err *err)
{
    if (l->at == l->n_fields)
        return refuse(l, "the database or the role is missing", NULL, err);
    *out = l->fields[l->at++];
    for (const struct rule_word *w = *out; w; w = w->next)
        if (!w->is_quoted && (w->text[0] == '@' || w->text[0] == '/'))
            return refuse(l, "files and patterns are not supported:", w->text, err);
    return 0;
}

static int take_address(struct line *l, struct rule *rule, struct err *err)
{
    const char *word = take_field(l), *slash = strchr(word, '/');
    rule->place = strcmp(word, "all") == 0        ? RULE_ANYWHERE
                  : strcmp(word, "samehost") == 0 ? RULE_SAME_HOST
                                                  : RULE_NETWORK;
    if (rule->place != RULE_NETWORK)
        return 0;
    const char *host = arena_strndup(l->arena, word, strcspn(word, "/"));
    if (!rule_address_parse(host, rule->address))
        return refuse(l, "expected all, samehost or a numeric address, not", word, err);
    bool v4 = !strchr(host, ':');
    if (!slash) {
        word = take_field(l);
        if (!rule_address_parse(word, rule->mask) || v4 != !strchr(word, ':'))
            return refuse(l, "invalid IP mask", word, err);
        memset(rule->mask, 0xff, v4 ? V4_AT : 0);
        return 0;
    }
    char *end;
    long bits = strtol(slash + 1, &end, 10);
    if (end == slash + 1 || *end || bits < 0 || bits > (v4 ? 32 : 128))
        return refuse(l, "invalid CIDR mask in address", word, err);
    for (long i = 0; i < bits + (v4 ? V4_AT * 8 : 0); i++)
        rule->mask[i / 8] |= (uint8_t)(0x80 >> i % 8);
    return 0;
}

static int take_method(struct line *l, struct rule *rule, struct err *err)
{
    const char *word = take_field(l);
    /* Treat "md5" as SCRAM. PostgreSQL also uses SCRAM under this method for a role that has a
     * SCRAM verifier. */
    int method = strcmp(word, "md5") == 0 ? RULE_SCRAM : find_name(methods, word);
    if (method < 0 || method > RULE_PEER_OR_SCRAM)
        return refuse(l, "unsupported authentication method", word, err);
    rule->method = (enum rule_method)method;
    while (l->at < l->n_fields) {
        word = take_field(l);
        rule->cert = strcmp(word, "clientcert=verify-full") == 0 ? RULE_CERT_OF_ROLE
                     : strcmp(word, "clientcert=verify-ca") == 0 ? RULE_CERT_VALID
                                                                 : RULE_CERT_NONE;
        if (!rule->cert)
            return refuse(l, "unsupported authentication option", word, err);
    }
    if (method == RULE_CERT)
        rule->cert = RULE_CERT_OF_ROLE;
    if (rule->cert && rule->kind != RULE_HOSTSSL)
        return refuse(l, "certificate authentication requires the connection type", "hostssl", err);
    return 0;
}

static int take_rule(struct line *l, struct rule *rule, struct err *err)
{
    const char *word = take_field(l);
    int kind = find_name(kinds, word);
    if (kind < 0)
        return refuse(l, "invalid connection type", word, err);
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
    struct line l = {.arena = arena};
    struct rule *first = NULL, **next = &first;
    if (strlen(text) > RULES_BYTES_MAX)
        return err_set(err, ERR_INVALID_PARAMETER_VALUE, "login rules are longer than %d bytes",
                       RULES_BYTES_MAX);
    while (*text) {
        l.number++;
        if (split_line(&l, &text, err))
            return err->code;
        if (!l.n_fields)
            continue;
        *next = arena_new(arena, struct rule);
        if (take_rule(&l, *next, err))
            return err->code;
        next = &(*next)->next;
    }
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

static bool matches_role(const struct rule_word *w, const struct rule_client *c)
{
    if (!w->is_quoted && w->text[0] == '+')
        return c->is_member(c->arg, w->text + 1);
    return is_keyword(w, "all") || strcmp(w->text, c->role) == 0;
}

static bool matches_address(const struct rule *rule, const struct rule_client *c)
{
    if ((rule->kind == RULE_LOCAL) != c->is_local || (rule->kind == RULE_HOSTSSL && !c->has_tls) ||
        (rule->kind == RULE_HOSTNOSSL && c->has_tls))
        return false;
    if (rule->place != RULE_NETWORK)
        return rule->place == RULE_ANYWHERE || c->is_here;
    for (int i = 0; i < 16; i++)
        if ((rule->address[i] ^ c->address[i]) & rule->mask[i])
            return false;
    return is_v4(rule->address) == is_v4(c->address);
}

const struct rule *hba_match(const struct rule *rules, const struct rule_client *client)
{
    for (const struct rule *rule = rules; rule; rule = rule->next) {
        const struct rule_word *database = rule->databases, *role = rule->roles;
        if (!matches_address(rule, client))
            continue;
        while (database && !matches_database(database, client))
            database = database->next;
        while (database && role && !matches_role(role, client))
            role = role->next;
        if (database && role)
            return rule;
    }
    return NULL;
}
