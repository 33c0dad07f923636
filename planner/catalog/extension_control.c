/* extension_control.c: reads lines of the form `name = value`, as in postgresql.conf. */
#include "planner/catalog/extension_control.h"

#include <ctype.h>
#include <string.h>

#include "base/utf8.h"
#include "types/charset/charset.h"
#include "types/type/type.h"

enum { NAME_BYTES_MAX = 63 };
#define BLANKS " \t\r"

static int check_part(const char *noun, const char *name, struct err *err)
{
    size_t len = strlen(name);
    const char *rule = !len                                     ? "be empty"
                       : len > NAME_BYTES_MAX                   ? "be longer than 63 bytes"
                       : strstr(name, "--")                     ? "contain \"--\""
                       : name[0] == '-' || name[len - 1] == '-' ? "begin or end with \"-\""
                       : strchr(name, '/') ? "contain directory separator characters"
                                           : NULL;
    if (!rule)
        return 0;
    err_set(err, ERR_INVALID_PARAMETER_VALUE, "invalid %s name: \"%s\"", noun, name);
    return err_detail(err, "The name must not %s.", rule);
}

int extension_control_check_name(const char *name, struct err *err)
{
    return check_part("extension", name, err);
}

int extension_control_check_version(const char *version, struct err *err)
{
    return check_part("extension version", version, err);
}

/* ---- tokens ---- */

static char read_escape(const char **at)
{
    static const char letters[] = "bfnrt", codes[] = "\b\f\n\r\t";
    unsigned code = 0, count = 0;
    for (; count < 3 && **at >= '0' && **at <= '7'; count++)
        code = code * 8 + (unsigned)(*(*at)++ - '0');
    if (count)
        return (char)code;
    const char *letter = strchr(letters, **at), *plain = (*at)++;
    return *(letter ? &codes[letter - letters] : plain);
}

/* Reads the text between two quotes like the one at *at. Returns NULL if the line ends first. */
static const char *read_quoted(const char **at, struct arena *arena)
{
    struct buf text = {0};
    const char *result = NULL;
    char quote = *(*at)++;
    while (!result && **at && **at != '\n') {
        char c = *(*at)++;
        if (c == quote && **at != quote)
            result = arena_strdup(arena, buf_text(&text));
        else if (c == quote)
            ++*at;
        else if (c == '\\' && quote == '\'' && **at && **at != '\n')
            c = read_escape(at);
        buf_put_u8(&text, (uint8_t)c);
    }
    buf_done(&text);
    return result;
}

/* Returns NULL if no word starts at *at. */
static char *read_word(const char **at, struct arena *arena)
{
    const char *start = *at;
    while (**at && (isalnum((unsigned char)**at) || **at & 0x80 || strchr("_-+.:/", **at)))
        ++*at;
    return *at == start ? NULL : arena_strndup(arena, start, (size_t)(*at - start));
}

static const char *read_identifier(const char **at, struct arena *arena)
{
    if (**at == '"')
        return read_quoted(at, arena);
    char *word = read_word(at, arena);
    for (char *c = word; c && *c; c++)
        *c = (char)tolower((unsigned char)*c);
    return word;
}

/* ---- parameters ---- */

struct parameter {
    const char *file_name, *name, *value;
    struct arena *arena;
};

static int refuse_value(const struct parameter *p, const char *expected, struct err *err)
{
    return err_set(err, ERR_INVALID_PARAMETER_VALUE, "parameter \"%s\" in file \"%s\" requires %s",
                   p->name, p->file_name, expected);
}

static int read_list(const struct parameter *p, struct cat_texts *out, struct err *err)
{
    struct cat_texts list = {0, arena_array(p->arena, const char *, strlen(p->value) / 2 + 1)};
    const char *at = p->value + strspn(p->value, BLANKS);
    for (bool has_more = *at; has_more; has_more = *at++ == ',') {
        at += strspn(at, BLANKS);
        const char *name = read_identifier(&at, p->arena);
        at += strspn(at, BLANKS);
        if (!name || (*at && *at != ',') || extension_control_check_name(name, err))
            return refuse_value(p, "a list of extension names", err);
        list.items[list.n++] = name;
    }
    *out = list;
    return 0;
}

static int read_flag(const struct parameter *p, bool *out, struct err *err)
{
    struct datum flag;
    if (type_in(&type_env_default, TYPE_BOOL, -1, p->value, strlen(p->value), p->arena, &flag, err))
        return refuse_value(p, "a Boolean value", err);
    *out = flag.u.b;
    return 0;
}

static bool is_called(const struct parameter *p, const char *name)
{
    return strcmp(p->name, name) == 0;
}

static int set_parameter(const struct parameter *p, struct extension_control *c, struct err *err)
{
    if (p->value[utf8_valid_prefix(p->value, strlen(p->value))])
        return refuse_value(p, "text in UTF-8", err);
    if ((is_called(p, "directory") || is_called(p, "default_version")) &&
        strstr(p->file_name, "--"))
        return err_set(err, ERR_SYNTAX_ERROR,
                       "parameter \"%s\" cannot be set in the secondary control file \"%s\"",
                       p->name, p->file_name);
    if (is_called(p, "relocatable"))
        return read_flag(p, &c->is_relocatable, err);
    if (is_called(p, "superuser"))
        return read_flag(p, &c->needs_superuser, err);
    if (is_called(p, "trusted"))
        return read_flag(p, &c->is_trusted, err);
    if (is_called(p, "requires"))
        return read_list(p, &c->required, err);
    if (is_called(p, "no_relocate"))
        return read_list(p, &c->no_relocate, err);
    if (is_called(p, "default_version"))
        c->default_version = p->value;
    else if (is_called(p, "comment"))
        c->comment = p->value;
    else if (is_called(p, "schema"))
        c->schema = p->value;
    else if (is_called(p, "module_pathname"))
        c->module_pathname = p->value;
    else if (is_called(p, "encoding"))
        c->charset = charset_find(p->value, strlen(p->value));
    else if (!is_called(p, "directory")) /* The client has already collected the scripts. */
        return err_set(err, ERR_SYNTAX_ERROR, "unrecognized parameter \"%s\" in file \"%s\"",
                       p->name, p->file_name);
    if (c->schema && (!*c->schema || strlen(c->schema) > NAME_BYTES_MAX))
        return refuse_value(p, "a name of 1 to 63 bytes", err);
    if (c->charset < 0 || !charset_converts(c->charset))
        return refuse_value(p, "the name of an encoding", err);
    return 0;
}

struct extension_control extension_control_defaults(void)
{
    return (struct extension_control){.charset = CHARSET_UTF8, .needs_superuser = true};
}

int extension_control_parse(const char *file_name, const char *text, struct arena *arena,
                            struct extension_control *control, struct err *err)
{
    struct extension_control c = *control;
    uint32_t line = 1;
    for (const char *at = text; *at; line++) {
        at += strspn(at, BLANKS);
        struct parameter p = {file_name, read_word(&at, arena), NULL, arena};
        if (p.name) {
            at += strspn(at, BLANKS);
            at += *at == '=';
            at += strspn(at, BLANKS);
            p.value = *at == '\'' ? read_quoted(&at, arena) : read_word(&at, arena);
            at += strspn(at, BLANKS);
        }
        if ((p.name && !p.value) || (*at && *at != '#' && *at != '\n'))
            return err_set(err, ERR_SYNTAX_ERROR, "syntax error in file \"%s\" line %u", file_name,
                           line);
        if (p.name && set_parameter(&p, &c, err))
            return err->code;
        at += strcspn(at, "\n");
        at += *at == '\n';
    }
    if (c.is_relocatable && c.schema)
        return err_set(err, ERR_SYNTAX_ERROR,
                       "parameter \"schema\" cannot be specified when \"relocatable\" is true in "
                       "file \"%s\"",
                       file_name);
    *control = c;
    return 0;
}
