/* command_parse.c: scans and parses replication commands. As in PostgreSQL, keywords must be in
 * uppercase. */
#include "server/replication/command_parse.h"

#include <stdlib.h>

#define SPACES " \t\n\r\f\v"
enum { TEXT_BYTES_MAX = 256 * 1024, IDENTIFIER_BYTES_MAX = 63 };

/* After an error, the functions return harmless values, so `is_bad` is checked only at the end. */
struct scanner {
    const char *at;
    struct arena *arena;
    bool is_bad;
};

static bool is_word_byte(char byte)
{
    return (byte >= 'a' && byte <= 'z') || (byte >= 'A' && byte <= 'Z') ||
           (byte >= '0' && byte <= '9') || byte == '_' || byte == '$' || (byte & 0x80);
}

static char peek(struct scanner *in)
{
    in->at += strspn(in->at, SPACES);
    return *in->at;
}

static bool accept_token(struct scanner *in, const char *token)
{
    size_t len = strlen(token);
    if (!peek(in) || strncmp(in->at, token, len) != 0 ||
        (is_word_byte(*token) && is_word_byte(in->at[len])))
        return false;
    in->at += len;
    return true;
}

static void expect(struct scanner *in, const char *token)
{
    in->is_bad |= !accept_token(in, token);
}

static char *take_quoted(struct scanner *in)
{
    char quote = *in->at++;
    struct buf text = {0};
    for (; *in->at && (*in->at != quote || in->at[1] == quote); in->at += 1 + (*in->at == quote))
        buf_put_u8(&text, (uint8_t)*in->at);
    in->is_bad |= !*in->at;
    in->at += *in->at != 0;
    return arena_take_text(in->arena, &text);
}

static char *take_lowercase(struct scanner *in, size_t len)
{
    char *word = arena_strndup(in->arena, in->at, len);
    for (size_t i = 0; i < len; i++)
        if (word[i] >= 'A' && word[i] <= 'Z')
            word[i] += 'a' - 'A';
    in->is_bad |= !len;
    in->at += len;
    return word;
}

static const char *truncate_name(char *name)
{
    size_t len = strnlen(name, IDENTIFIER_BYTES_MAX);
    while (len && (name[len] & 0xc0) == 0x80)
        len--;
    name[len] = 0;
    return name;
}

static const char *take_name(struct scanner *in)
{
    size_t len = 0;
    if (peek(in) == '"')
        return truncate_name(take_quoted(in));
    while (is_word_byte(in->at[len]))
        len++;
    return truncate_name(take_lowercase(in, len));
}

static uint64_t take_lsn_part(struct scanner *in)
{
    size_t len = peek(in) ? strspn(in->at, "0123456789abcdefABCDEF") : 0;
    uint64_t part = strtoull(take_lowercase(in, len), NULL, 16);
    in->is_bad |= part > UINT32_MAX;
    return part;
}

static void take_options(struct scanner *in, struct plugin_option **tail)
{
    if (!accept_token(in, "("))
        return;
    do {
        struct plugin_option *option = *tail = arena_new(in->arena, struct plugin_option);
        option->name = take_name(in);
        if (peek(in) != ',' && peek(in) != ')')
            option->value = peek(in) == '\'' ? take_quoted(in) : take_name(in);
        tail = &option->next;
    } while (!in->is_bad && accept_token(in, ","));
    expect(in, ")");
}

static struct plugin_option *take_old_option(struct scanner *in)
{
    static const struct {
        const char *keyword;
        struct plugin_option option;
    } forms[] = {{"EXPORT_SNAPSHOT", {"snapshot", "export"}},
                 {"NOEXPORT_SNAPSHOT", {"snapshot", "nothing"}},
                 {"USE_SNAPSHOT", {"snapshot", "use"}},
                 {"TWO_PHASE", {"two_phase"}}};
    for (size_t i = 0; i < sizeof forms / sizeof *forms; i++)
        if (accept_token(in, forms[i].keyword))
            return arena_memdup(in->arena, &forms[i].option, sizeof forms[i].option);
    return NULL;
}

/* Returns false for a command of physical replication. */
static bool take_arguments(struct scanner *in, struct command *out)
{
    switch (out->kind) {
    case COMMAND_IDENTIFY:
        return true;
    case COMMAND_DROP_SLOT:
        out->slot = take_name(in);
        out->waits = accept_token(in, "WAIT");
        return true;
    case COMMAND_ALTER_SLOT:
        out->slot = take_name(in);
        in->is_bad |= peek(in) != '(';
        break;
    case COMMAND_CREATE_SLOT:
        out->slot = take_name(in);
        out->is_temporary = accept_token(in, "TEMPORARY");
        if (accept_token(in, "PHYSICAL"))
            return false;
        expect(in, "LOGICAL");
        out->plugin = take_name(in);
        for (struct plugin_option **tail = &out->options; (*tail = take_old_option(in));)
            tail = &(*tail)->next;
        break;
    case COMMAND_START:
        out->slot = accept_token(in, "SLOT") ? take_name(in) : NULL;
        if (!accept_token(in, "LOGICAL"))
            return false;
        in->is_bad |= !out->slot;
        out->lsn = take_lsn_part(in) << 32;
        expect(in, "/");
        out->lsn |= take_lsn_part(in);
        break;
    default:
        return false;
    }
    if (!out->options)
        take_options(in, &out->options);
    return true;
}

int command_parse(const char *text, struct arena *arena, struct command *out, struct err *err)
{
    static const char *const tags[COMMAND_SQL + 1] = {
        "IDENTIFY_SYSTEM",       "CREATE_REPLICATION_SLOT",
        "DROP_REPLICATION_SLOT", "ALTER_REPLICATION_SLOT",
        "START_REPLICATION",     "READ_REPLICATION_SLOT",
        "TIMELINE_HISTORY",      "BASE_BACKUP",
        "UPLOAD_MANIFEST"};
    struct scanner in = {text, arena};
    *out = (struct command){0};
    while (out->kind < COMMAND_SQL && !accept_token(&in, tags[out->kind]))
        out->kind++;
    out->tag = tags[out->kind];
    if (out->kind == COMMAND_SQL)
        return 0;
    if (strlen(text) > TEXT_BYTES_MAX)
        return err_set(err, ERR_PROGRAM_LIMIT_EXCEEDED, "replication command is too long");
    if (!take_arguments(&in, out))
        return session_unsupported(err, "physical replication");
    accept_token(&in, ";");
    return in.is_bad || peek(&in) ? err_set(err, ERR_SYNTAX_ERROR, "syntax error") : 0;
}

bool command_parse_names(const char *text, struct arena *arena, struct plugin_option **out)
{
    struct scanner in = {text, arena, strlen(text) > TEXT_BYTES_MAX};
    for (bool has_more = peek(&in); has_more && !in.is_bad; has_more = accept_token(&in, ",")) {
        *out = arena_new(arena, struct plugin_option);
        (*out)->name = truncate_name(
            peek(&in) == '"' ? take_quoted(&in) : take_lowercase(&in, strcspn(in.at, "," SPACES)));
        out = &(*out)->next;
    }
    return !in.is_bad && !peek(&in);
}

int command_check_repeated(const struct plugin_option *all, const struct plugin_option *option,
                           struct err *err)
{
    for (; all && all != option; all = all->next)
        if (plugin_option_is(all, option->name))
            return err_set(err, ERR_SYNTAX_ERROR, "conflicting or redundant options");
    return 0;
}
