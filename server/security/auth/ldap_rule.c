/* ldap_rule.c: the options of the method `ldap`. */
#include "server/security/auth/ldap_rule.h"

#include <ctype.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "base/buf.h"
#include "base/utf8.h"

enum { PORT_PLAIN = 389, PORT_TLS = 636, TIMEOUT_S = 5, TIMEOUT_S_MAX = 60, NAME_BYTES_MAX = 255 };
#define USER_NAME "$username"
#define VALUE(name) (options[RULE_OPTION_##name])

/* Returns 0 unless `text` is a number from 1 to `max`. */
static uint32_t parse_number(const char *text, uint32_t max)
{
    char *end;
    unsigned long n = strtoul(text, &end, 10);
    return isdigit((unsigned char)*text) && !*end && n <= max ? (uint32_t)n : 0;
}

/* ---- ldapurl ---- */

/* Decodes the part of a URL up to `stop`, and moves *at past `stop`. An empty part leaves *out
 * unchanged. Returns false for a malformed escape. */
static bool take_url_part(const char **at, char stop, struct arena *arena, const char **out)
{
    size_t len = strcspn(*at, (char[]){stop, 0}), n = 0;
    const char *from = *at, *end = from + len;
    char *part = arena_strndup(arena, from, len);
    *at = end + (*end != 0);
    for (; from < end; from++) {
        part[n] = *from;
        if (*from == '%') {
            if (!isxdigit((unsigned char)from[1]) || !isxdigit((unsigned char)from[2]))
                return false;
            part[n] = (char)strtol((char[]){from[1], from[2], 0}, NULL, 16);
            from += 2;
        }
        if (!part[n++])
            return false;
    }
    part[n] = 0;
    if (n)
        *out = part;
    return true;
}

/* Reads SCHEME://HOST[:PORT][/BASE[?ATTRIBUTES[?SCOPE[?FILTER]]]] as RFC 4516 defines it. */
static const char *read_url(const char *at, struct arena *arena, const char **options,
                            enum ldap_scope *scope)
{
    const char *host = strstr(at, "://"), *scope_name = "base";
    if (!host)
        return "ldapurl must begin with ldap:// or ldaps://";
    VALUE(ldapscheme) = arena_strndup(arena, at, (size_t)(host - at));
    at = host + strlen("://");
    if (!take_url_part(&at, '/', arena, &VALUE(ldapserver)) ||
        !take_url_part(&at, '?', arena, &VALUE(ldapbasedn)) ||
        !take_url_part(&at, '?', arena, &VALUE(ldapsearchattribute)) ||
        !take_url_part(&at, '?', arena, &scope_name) ||
        !take_url_part(&at, '?', arena, &VALUE(ldapsearchfilter)))
        return "ldapurl has an invalid percent escape";
    if (*at)
        return "extensions in ldapurl are not supported";
    const char *list = VALUE(ldapsearchattribute);
    if (list) /* PostgreSQL uses only the first attribute too. */
        VALUE(ldapsearchattribute) = arena_strndup(arena, list, strcspn(list, ","));
    static const char *const scopes[] = {"base", "one", "sub"};
    for (*scope = LDAP_IN_BASE; *scope <= LDAP_IN_SUBTREE; ++*scope)
        if (strcasecmp(scope_name, scopes[*scope]) == 0)
            return NULL;
    return "the scope in ldapurl must be base, one or sub";
}

/* ---- the connection ---- */

/* Reads HOST, HOST:PORT, [ADDRESS], [ADDRESS]:PORT or an IPv6 address. It changes `text`. */
static bool read_server(char *text, uint32_t port, struct ldap_address *out)
{
    char *colon = strchr(text, ':');
    if (*text == '[') {
        char *end = strchr(++text, ']');
        if (!end || (end[1] && end[1] != ':'))
            return false;
        *end = 0;
        colon = end[1] ? end + 1 : NULL;
    } else if (colon != strrchr(text, ':')) {
        colon = NULL;
    }
    if (colon) {
        *colon = 0;
        port = parse_number(colon + 1, UINT16_MAX);
    }
    *out = (struct ldap_address){text, (uint16_t)port};
    for (const char *at = text; *at; at++)
        if (!isalnum((unsigned char)*at) && !strchr(".-_:", *at))
            return false;
    return *text && port;
}

static const char *read_servers(const char **options, struct arena *arena, struct ldap_rule *out)
{
    uint32_t port = VALUE(ldapport) ? parse_number(VALUE(ldapport), UINT16_MAX)
                    : out->request.security == LDAP_OVER_TLS ? PORT_TLS
                                                             : PORT_PLAIN;
    if (!port)
        return "ldapport must be a number from 1 to 65535";
    for (const char *at = VALUE(ldapserver); at && *(at += strspn(at, " "));) {
        size_t len = strcspn(at, " ");
        if (out->n_servers == LDAP_SERVERS_MAX)
            return "ldapserver can name at most 8 servers";
        if (!read_server(arena_strndup(arena, at, len), port, &out->servers[out->n_servers++]))
            return "LDAP servers must be given as HOST or HOST:PORT, separated by spaces";
        at += len;
    }
    return out->n_servers ? NULL
                          : "the method ldap requires a server in ldapserver or ldapurl, because "
                            "DNS SRV records are not supported";
}

static const char *read_connection(const char **options, struct ldap_request *out)
{
    const char *scheme = VALUE(ldapscheme) ? VALUE(ldapscheme) : "ldap";
    const char *tls = VALUE(ldaptls) ? VALUE(ldaptls) : "0";
    bool is_ldaps = strcasecmp(scheme, "ldaps") == 0, starts_tls = strcmp(tls, "1") == 0;
    if (!is_ldaps && strcasecmp(scheme, "ldap") != 0)
        return "the LDAP scheme must be ldap or ldaps";
    if (!starts_tls && strcmp(tls, "0") != 0)
        return "ldaptls must be 0 or 1";
    if (is_ldaps && starts_tls)
        return "cannot use ldaptls with the scheme ldaps";
    out->security = is_ldaps ? LDAP_OVER_TLS : starts_tls ? LDAP_START_TLS : LDAP_CLEARTEXT;
    out->ca_file = VALUE(ldapcafile);
    if (out->ca_file && out->security == LDAP_CLEARTEXT)
        return "ldapcafile requires ldaptls=1 or the scheme ldaps";
    if (out->ca_file && *out->ca_file != '/')
        return "ldapcafile must be an absolute path";
    out->timeout_s =
        VALUE(ldaptimeout) ? parse_number(VALUE(ldaptimeout), TIMEOUT_S_MAX) : TIMEOUT_S;
    return out->timeout_s ? NULL : "ldaptimeout must be a number of seconds from 1 to 60";
}

/* ---- the user's entry and groups ---- */

/* Finds the usual mistake in a filter. The library parses the rest at each login. */
static bool is_balanced(const char *filter)
{
    int depth = 0;
    for (const char *at = filter; *at && depth >= 0; at += *at == '\\' && at[1] ? 2 : 1)
        depth += (*at == '(') - (*at == ')');
    return depth == 0;
}

static const char *read_user(const char **options, struct arena *arena, struct ldap_rule *out)
{
    struct ldap_request *r = &out->request;
    const char *attribute = VALUE(ldapsearchattribute);
    r->base = VALUE(ldapbasedn);
    r->filter = VALUE(ldapsearchfilter);
    r->search_dn = VALUE(ldapbinddn);
    r->search_password = VALUE(ldapbindpasswd);
    out->prefix = VALUE(ldapprefix) ? VALUE(ldapprefix) : "";
    out->suffix = VALUE(ldapsuffix) ? VALUE(ldapsuffix) : "";
    if (VALUE(ldapprefix) || VALUE(ldapsuffix))
        return r->base || r->filter || r->search_dn || r->search_password || attribute
                   ? "cannot mix options for simple bind and search+bind modes"
                   : NULL;
    if (!r->base)
        return "authentication method \"ldap\" requires argument \"ldapbasedn\", \"ldapprefix\", "
               "or \"ldapsuffix\" to be set";
    if (attribute && r->filter)
        return "cannot use ldapsearchattribute together with ldapsearchfilter";
    if (r->filter && !strstr(r->filter, USER_NAME))
        return "ldapsearchfilter must contain $username";
    if (r->filter && !is_balanced(r->filter))
        return "the parentheses in ldapsearchfilter are not balanced";
    if (!r->filter)
        r->filter = arena_printf(arena, "(%s=" USER_NAME ")", attribute ? attribute : "uid");
    return NULL;
}

static const char *read_groups(const char **options, struct ldap_request *out)
{
    const char *filter = VALUE(ldapgroupfilter);
    out->group_attribute = VALUE(ldapgroupattribute);
    out->group_base = VALUE(ldapgroupbasedn);
    out->group_filter = filter ? filter : "(member=" LDAP_USER_DN ")";
    if ((out->group_attribute || out->group_base) && !VALUE(map))
        return "LDAP groups require the option map";
    if (filter && !out->group_base)
        return "ldapgroupfilter requires ldapgroupbasedn";
    if (filter && !strstr(filter, USER_NAME) && !strstr(filter, LDAP_USER_DN))
        return "ldapgroupfilter must contain $dn or $username";
    if (filter && !is_balanced(filter))
        return "the parentheses in ldapgroupfilter are not balanced";
    return NULL;
}

const char *ldap_rule_read(const struct rule *rule, struct arena *arena, struct ldap_rule *out)
{
    const char *options[RULE_OPTION_COUNT] = {0}, *url = rule->options[RULE_OPTION_ldapurl];
    *out = (struct ldap_rule){.request.scope = LDAP_IN_SUBTREE};
    const char *problem = url ? read_url(url, arena, options, &out->request.scope) : NULL;
    for (int i = 0; i < RULE_OPTION_COUNT; i++)
        options[i] = rule->options[i] ? rule->options[i] : options[i];
    problem = problem ? problem : read_connection(options, &out->request);
    problem = problem ? problem : read_servers(options, arena, out);
    problem = problem ? problem : read_user(options, arena, out);
    return problem ? problem : read_groups(options, &out->request);
}

/* ---- the request ---- */

static bool is_safe_name(const char *name)
{
    size_t len = strlen(name);
    for (const char *at = name; *at; at++)
        if (iscntrl((unsigned char)*at) || strchr("*()\\/,+\"<>;=#", *at))
            return false;
    return len && len <= NAME_BYTES_MAX && name[0] != ' ' && name[len - 1] != ' ' &&
           utf8_valid_prefix(name, len) == len;
}

/* A dollar sign in the name is escaped, so that it cannot become a placeholder. */
static const char *fill_filter(const char *filter, const char *name, struct arena *arena)
{
    struct buf text = {0};
    for (const char *at; (at = strstr(filter, USER_NAME)); filter = at + strlen(USER_NAME)) {
        buf_printf(&text, "%.*s", (int)(at - filter), filter);
        for (const char *c = name; *c; c++)
            buf_printf(&text, *c == '$' ? "\\%02x" : "%c", *c);
    }
    const char *filled = arena_printf(arena, "%s%s", buf_text(&text), filter);
    buf_done(&text);
    return filled;
}

bool ldap_rule_request(const struct ldap_rule *rule, const char *name, struct arena *arena,
                       struct ldap_request *out)
{
    if (!is_safe_name(name))
        return false;
    *out = rule->request;
    if (out->base)
        out->filter = fill_filter(out->filter, name, arena);
    else
        out->user_dn = arena_printf(arena, "%s%s%s", rule->prefix, name, rule->suffix);
    out->group_filter = fill_filter(out->group_filter, name, arena);
    return true;
}
