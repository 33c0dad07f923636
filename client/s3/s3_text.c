/* s3_text.c: escapes URLs, and parses XML responses and credentials files. */
#include "client/s3/s3_text.h"

#include <ctype.h>
#include <stdio.h>
#include <string.h>

void s3_put_escaped(struct buf *out, const char *text, bool is_path)
{
    for (const unsigned char *p = (const unsigned char *)text; *p; p++) {
        if (isalnum(*p) || strchr("-._~", *p) || (is_path && *p == '/'))
            buf_put_u8(out, *p);
        else
            buf_printf(out, "%%%02X", *p);
    }
}

/* ---- XML responses ---- */

/* Advances `in` past the next occurrence of `text`, and sets *before to the bytes that preceded it.
 * Returns false if `text` does not occur. */
static bool skip_past(struct buf_reader *in, const char *text, struct buf_reader *before)
{
    size_t left = buf_reader_left(in), len = strlen(text);
    const uint8_t *found = left ? memmem(in->at, left, text, len) : NULL;
    if (!found)
        return false;
    *before = buf_reader_of(in->at, (size_t)(found - in->at));
    in->at = found + len;
    return true;
}

bool s3_xml_next(struct buf_reader *in, const char *name, struct buf_reader *content)
{
    char start[64], end[64];
    snprintf(start, sizeof start, "<%s>", name);
    snprintf(end, sizeof end, "</%s>", name);
    return skip_past(in, start, content) && skip_past(in, end, content);
}

static char take_character(struct buf_reader *in)
{
    static const struct {
        const char *entity;
        char is;
    } entities[] = {{"&amp;", '&'},   {"&lt;", '<'},  {"&gt;", '>'},  {"&quot;", '"'},
                    {"&apos;", '\''}, {"&#34;", '"'}, {"&#39;", '\''}};
    for (size_t i = 0; *in->at == '&' && i < sizeof entities / sizeof *entities; i++) {
        size_t len = strlen(entities[i].entity);
        if (buf_reader_left(in) >= len && memcmp(in->at, entities[i].entity, len) == 0) {
            in->at += len;
            return entities[i].is;
        }
    }
    uint8_t byte = buf_take_u8(in);
    /* Replace control characters, because the text may be printed. */
    return (char)(byte < ' ' ? ' ' : byte);
}

bool s3_xml_text(struct buf_reader in, const char *name, char *out, size_t size)
{
    struct buf_reader content;
    size_t len = 0;
    bool found = s3_xml_next(&in, name, &content);
    while (found && buf_reader_left(&content) && len + 1 < size)
        out[len++] = take_character(&content);
    found = found && !buf_reader_left(&content);
    out[found ? len : 0] = 0;
    return found;
}

/* ---- credentials ---- */

static void copy_trimmed(struct buf_reader in, char *out, size_t size)
{
    while (buf_reader_left(&in) && isspace(*in.at))
        in.at++;
    size_t len = buf_reader_left(&in);
    while (len && isspace(in.at[len - 1]))
        len--;
    snprintf(out, size, "%.*s", len < size ? (int)len : 0, len ? (const char *)in.at : "");
}

bool s3_credentials_parse(struct buf_reader in, const char *profile, struct s3_credentials *out)
{
    bool is_meant = false;
    memset(out, 0, sizeof *out);
    while (buf_reader_left(&in)) {
        struct buf_reader line, part;
        char name[128];
        if (!skip_past(&in, "\n", &line)) {
            line = in;
            in.at += buf_reader_left(&in);
        }
        if (buf_reader_left(&line) && *line.at == '[' && skip_past(&line, "]", &part)) {
            part.at++;
            copy_trimmed(part, name, sizeof name);
            is_meant = strcmp(name, profile) == 0;
        } else if (is_meant && skip_past(&line, "=", &part)) {
            copy_trimmed(part, name, sizeof name);
            if (strcmp(name, "aws_access_key_id") == 0)
                copy_trimmed(line, out->key_id, sizeof out->key_id);
            else if (strcmp(name, "aws_secret_access_key") == 0)
                copy_trimmed(line, out->secret, sizeof out->secret);
            else if (strcmp(name, "aws_session_token") == 0)
                copy_trimmed(line, out->token, sizeof out->token);
        }
    }
    return *out->key_id && *out->secret;
}
