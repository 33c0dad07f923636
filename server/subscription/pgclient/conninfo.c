/* conninfo.c: splits a connection string into its options. */
#include "server/subscription/pgclient/conninfo.h"

#include <ctype.h>
#include <stdlib.h>

#include "base/buf.h"

#define SYNTAX "invalid connection string syntax: "
#define BLANKS " \t\n\r\f\v"
#define FIELD(name) #name, offsetof(struct conninfo, name)

enum { TEXT_BYTES_MAX = 16384 };

static const struct keyword {
    const char *name;
    size_t offset;
    bool is_number;
    const char *choices; /* The number is the position in this list. */
} keywords[] = {
    {FIELD(host)},
    {FIELD(hostaddr)},
    {FIELD(port)},
    {FIELD(dbname)},
    {FIELD(user)},
    {FIELD(password)},
    {FIELD(application_name)},
    {FIELD(options)},
    {FIELD(sslrootcert)},
    {FIELD(sslcert)},
    {FIELD(sslkey)},
    {FIELD(sslmode), true, "disable allow prefer require verify-ca verify-full "},
    {FIELD(channel_binding), true, "disable prefer require "},
    {FIELD(connect_timeout), true},
    {FIELD(keepalives_idle), true},
    {FIELD(keepalives_interval), true},
    {FIELD(keepalives_count), true},
    {FIELD(tcp_user_timeout), true},
};

/* These describe what the client does anyway. */
static const char fixed_settings[] =
    "keepalives=1 target_session_attrs=any gssencmode=disable sslsni=1 sslcompression=0 "
    "sslnegotiation=postgres ssl_min_protocol_version=TLSv1.2 load_balance_hosts=disable "
    "replication=database client_encoding=UTF8 ";
static const char unsupported[] =
    "keepalives target_session_attrs gssencmode sslsni sslcompression sslnegotiation service "
    "passfile "
    "ssl_min_protocol_version ssl_max_protocol_version load_balance_hosts replication "
    "client_encoding "
    "fallback_application_name sslpassword sslcertmode sslcrl sslcrldir requirepeer require_auth "
    "requiressl krbsrvname gsslib gssdelegation min_protocol_version max_protocol_version "
    "sslkeylogfile scram_client_key scram_server_key oauth_issuer oauth_client_id "
    "oauth_client_secret oauth_scope ";

struct parser {
    struct arena *arena;
    struct conninfo info;
};

/* Returns the position of a word in a list in which a space follows each word, or -1. */
static int find_word(const char *list, const char *word)
{
    for (int i = 0; *list; i++) {
        size_t len = strcspn(list, " ");
        if (strlen(word) == len && memcmp(list, word, len) == 0)
            return i;
        list += len + 1;
    }
    return -1;
}

static int set_field(struct parser *p, const struct keyword *k, const char *value, struct err *err)
{
    void *field = (char *)&p->info + k->offset;
    char *end = NULL;
    if (!k->is_number) {
        *(const char **)field = *value ? arena_strdup(p->arena, value) : NULL;
        return 0;
    }
    long number = k->choices ? find_word(k->choices, value) : strtol(value, &end, 10);
    if (number < 0 || number > INT32_MAX || (end && *end))
        return err_set(err, ERR_SYNTAX_ERROR, SYNTAX "invalid %s value: \"%s\"", k->name, value);
    *(int *)field = (int)number;
    return 0;
}

static int set_option(struct parser *p, const char *name, const char *value, struct err *err)
{
    for (size_t i = 0; i < sizeof keywords / sizeof *keywords; i++)
        if (strcmp(keywords[i].name, name) == 0)
            return set_field(p, &keywords[i], value, err);
    if (find_word(unsupported, name) < 0)
        return err_set(err, ERR_SYNTAX_ERROR, SYNTAX "invalid connection option \"%s\"", name);
    if (find_word(fixed_settings, arena_printf(p->arena, "%s=%s", name, value)) >= 0)
        return 0;
    return err_set(err, ERR_FEATURE_NOT_SUPPORTED, "connection option \"%s\" is not supported",
                   name);
}

static int parse_keywords(struct parser *p, char *at, struct err *err)
{
    for (at += strspn(at, BLANKS); *at; at += strspn(at, BLANKS)) {
        size_t len = strcspn(at, "=" BLANKS);
        const char *name = arena_strndup(p->arena, at, len);
        at += len + strspn(at + len, BLANKS);
        if (*at++ != '=')
            return err_set(err, ERR_SYNTAX_ERROR,
                           SYNTAX "missing \"=\" after \"%s\" in connection info string", name);
        at += strspn(at, BLANKS);
        bool is_quoted = *at == '\'';
        char *value = at, *end = at;
        for (at += is_quoted; !strchr(is_quoted ? "'" : BLANKS, *at); *end++ = *at++)
            at += *at == '\\' && at[1];
        if (is_quoted && !*at)
            return err_set(err, ERR_SYNTAX_ERROR,
                           SYNTAX "unterminated quoted string in connection info string");
        at += *at != 0;
        *end = 0;
        if (set_option(p, name, value, err))
            return err->code;
    }
    return 0;
}

/* Ends `text` at a separator. Returns what follows, which is empty if there is no separator. */
static char *split(char *text, const char *separator)
{
    char *rest = text + strcspn(text, separator);
    if (*rest)
        *rest++ = 0;
    return rest;
}

static int set_encoded(struct parser *p, const char *name, const char *at, struct err *err)
{
    char *value = arena_strdup(p->arena, at), *end = value;
    for (; *at; end++) {
        if ((*end = *at++) != '%')
            continue;
        if (!isxdigit((unsigned char)at[0]) || !isxdigit((unsigned char)at[1]) ||
            strncmp(at, "00", 2) == 0)
            return err_set(err, ERR_SYNTAX_ERROR, SYNTAX "invalid percent-encoded token");
        *end = (char)strtol((char[]){at[0], at[1], 0}, NULL, 16);
        at += 2;
    }
    *end = 0;
    return set_option(p, name, value, err);
}

static int parse_uri_hosts(struct parser *p, char *at, struct err *err)
{
    struct buf hosts = {0}, ports = {0};
    for (const char *comma = ""; *at; comma = ",") {
        char *host = at;
        at = split(at, ",");
        const char *port = split(*host == '[' ? split(++host, "]") : host, ":");
        buf_printf(&hosts, "%s%s", comma, host);
        buf_printf(&ports, "%s%s", comma, port);
    }
    int rc = set_encoded(p, "host", buf_text(&hosts), err);
    rc = rc ? rc : set_encoded(p, "port", buf_text(&ports), err);
    buf_done(&hosts);
    buf_done(&ports);
    return rc;
}

static int parse_uri(struct parser *p, char *at, struct err *err)
{
    if (at[strcspn(at, "@/")] == '@') {
        char *user = at;
        at = split(at, "@");
        if (set_encoded(p, "password", split(user, ":"), err) || set_encoded(p, "user", user, err))
            return err->code;
    }
    char *query = split(at, "?");
    if (set_encoded(p, "dbname", split(at, "/"), err) || parse_uri_hosts(p, at, err))
        return err->code;
    while (*query) {
        char *name = query;
        query = split(query, "&");
        if (!strchr(name, '='))
            return err_set(err, ERR_SYNTAX_ERROR,
                           SYNTAX "missing key/value separator \"=\" in URI query parameter");
        if (set_encoded(p, name, split(name, "="), err))
            return err->code;
    }
    return 0;
}

void conninfo_init(struct conninfo *info)
{
    *info = (struct conninfo){.sslmode = -1,
                              .channel_binding = CHANNEL_BINDING_PREFER,
                              .connect_timeout = 30,
                              .keepalives_idle = 30,
                              .keepalives_interval = 10,
                              .keepalives_count = 3};
}

int conninfo_set(struct conninfo *info, const char *name, const char *value, struct arena *arena,
                 struct err *err)
{
    struct parser p = {arena, *info};
    if (strlen(value) > TEXT_BYTES_MAX)
        return err_set(err, ERR_PROGRAM_LIMIT_EXCEEDED, "the value of \"%s\" is too long", name);
    if (set_option(&p, name, value, err))
        return err->code;
    *info = p.info;
    return 0;
}

int conninfo_finish(struct conninfo *info, struct err *err)
{
    bool has_system_roots = info->sslrootcert && strcmp(info->sslrootcert, "system") == 0;
    if (info->sslmode < 0)
        info->sslmode = has_system_roots ? SSLMODE_VERIFY_FULL : SSLMODE_PREFER;
    if (has_system_roots && info->sslmode != SSLMODE_VERIFY_FULL)
        return err_set(err, ERR_SYNTAX_ERROR,
                       SYNTAX "sslrootcert=system requires sslmode=verify-full");
    return 0;
}

bool conninfo_is_keyword(const char *name)
{
    for (size_t i = 0; i < sizeof keywords / sizeof *keywords; i++)
        if (strcmp(keywords[i].name, name) == 0)
            return true;
    return find_word(unsupported, name) >= 0;
}

int conninfo_parse(const char *text, struct arena *arena, struct conninfo *out, struct err *err)
{
    struct parser p = {arena};
    conninfo_init(&p.info);
    p.info.is_replication = true;
    if (strlen(text) > TEXT_BYTES_MAX)
        return err_set(err, ERR_PROGRAM_LIMIT_EXCEEDED, "the connection string is too long");
    char *copy = arena_strdup(arena, text);
    bool is_uri = strncmp(text, "postgresql://", 13) == 0 || strncmp(text, "postgres://", 11) == 0;
    if (is_uri ? parse_uri(&p, split(copy, "/") + 1, err) : parse_keywords(&p, copy, err))
        return err->code;
    if (conninfo_finish(&p.info, err))
        return err->code;
    *out = p.info;
    return 0;
}
