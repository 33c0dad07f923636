#include "client/cairnsql/cairnsql_args.h"

#include <ctype.h>
#include <pwd.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/mem.h"

static char escape_of(char c)
{
    static const char from[] = "nrtbf";
    static const char to[] = "\n\r\t\b\f";
    const char *found = c ? strchr(from, c) : NULL;
    return found ? to[found - from] : c;
}

/* 'text' with backslash escapes, or "text" kept with its quotes, into out. */
static void take_quoted(struct cairnsql_args *args, struct buf *out)
{
    char quote = args->line[args->at++];
    if (quote == '"')
        buf_put(out, &quote, 1);
    while (args->line[args->at]) {
        char c = args->line[args->at++];
        if (c == quote && args->line[args->at] == quote) {
            args->at++;
            if (quote == '"')
                buf_put(out, &quote, 1);
        } else if (c == quote) {
            if (quote == '"')
                buf_put(out, &quote, 1);
            return;
        } else if (c == '\\' && quote == '\'' && args->line[args->at]) {
            c = escape_of(args->line[args->at++]);
        }
        buf_put(out, &c, 1);
    }
}

/* `command`: what it prints, without the last line end. */
static void take_command(struct cairnsql_args *args, struct buf *out)
{
    const char *from = args->line + args->at + 1, *end = strchr(from, '`');
    size_t len = end ? (size_t)(end - from) : strlen(from);
    char *command = strndup(from, len);
    args->at += 1 + len + (end != NULL);
    fflush(stdout);
    FILE *pipe = popen(command, "r");
    size_t before = out->len;
    for (int c; pipe && (c = getc(pipe)) != EOF;)
        buf_put_u8(out, (uint8_t)c);
    if (!pipe || pclose(pipe) != 0) {
        cairnsql_error(args->shell, "%s: command failed", command);
        out->len = before;
    }
    if (out->len > before && out->data[out->len - 1] == '\n')
        out->len--;
    free(command);
}

static char *take_next(struct cairnsql_args *args, bool is_name)
{
    while (isspace((unsigned char)args->line[args->at]))
        args->at++;
    if (!args->line[args->at] || args->line[args->at] == '\\')
        return NULL;
    struct buf out;
    bool quoted = false;
    size_t quoted_len = 0; /* semicolons up to here are meant */
    buf_init(&out);
    while (args->line[args->at] && !isspace((unsigned char)args->line[args->at]) &&
           args->line[args->at] != '\\') {
        char c = args->line[args->at];
        size_t taken = 0;
        if (c == '\'' || c == '"') {
            take_quoted(args, &out);
        } else if (c == '`') {
            take_command(args, &out);
        } else if (c == ':' && (taken = cairnsql_variable_at(&args->shell->vars, args->line,
                                                             args->at, &out)) > 0) {
            args->at += taken;
        } else {
            buf_put(&out, &c, 1);
            args->at++;
            continue;
        }
        quoted = true;
        quoted_len = out.len;
    }
    while (is_name && out.len > quoted_len && out.data[out.len - 1] == ';')
        out.len--;
    char *text = out.len || quoted ? strdup(buf_text(&out)) : NULL;
    buf_done(&out);
    return text;
}

char *cairnsql_take_arg(struct cairnsql_args *args)
{
    return take_next(args, false);
}

char *cairnsql_take_name(struct cairnsql_args *args)
{
    return take_next(args, true);
}

/* Everything to the end of the line, malloc'ed. */
char *cairnsql_take_rest(struct cairnsql_args *args)
{
    while (isspace((unsigned char)args->line[args->at]))
        args->at++;
    char *text = mem_strdup(args->line + args->at);
    args->at += strlen(text);
    size_t len = strlen(text);
    while (len && isspace((unsigned char)text[len - 1]))
        text[--len] = 0;
    return text;
}

static char *unquote(char *text, bool folds_case)
{
    bool is_quoted = false;
    char *to = text;
    for (const char *at = text; *at; at++) {
        if (*at == '"' && is_quoted && at[1] == '"')
            *to++ = *at++;
        else if (*at == '"')
            is_quoted = !is_quoted;
        else
            *to++ = (char)(is_quoted || !folds_case ? *at : tolower((unsigned char)*at));
    }
    *to = 0;
    return text;
}

/* A name without the double quotes that mark it as one. */
char *cairnsql_unquoted(char *text)
{
    size_t len = text ? strlen(text) : 0;
    return len >= 2 && text[0] == '"' && text[len - 1] == '"' ? unquote(text, false) : text;
}

char *cairnsql_take_identifier(struct cairnsql_args *args)
{
    char *name = cairnsql_take_name(args);
    return name ? unquote(name, true) : NULL;
}
char *cairnsql_expand_home(char *text)
{
    if (!text || *text != '~')
        return text;
    size_t name = strcspn(text, "/");
    char user[64];
    snprintf(user, sizeof user, "%.*s", (int)name - 1, text + 1);
    struct passwd *entry = *user ? getpwnam(user) : getpwuid(geteuid());
    const char *home = !*user && getenv("HOME") ? getenv("HOME") : entry ? entry->pw_dir : NULL;
    if (!home)
        return text;
    struct buf out;
    buf_init(&out);
    buf_put_text(&out, home);
    buf_put_text(&out, text + name);
    free(text);
    text = strdup(buf_text(&out));
    buf_done(&out);
    return text;
}
