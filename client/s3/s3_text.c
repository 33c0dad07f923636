/* s3_text.c: escapes URLs, and parses credentials. */
#include "client/s3/s3_text.h"

#include <ctype.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "base/json/json.h"
#include "base/json/json_split.h"
#include "client/s3/s3_xml.h"

bool s3_url_has_domain(const char *url, const char *domain)
{
    const char *host = strstr(url, "://") + strlen("://");
    size_t len = strcspn(host, ":/"), domain_len = strlen(domain);
    return len > domain_len && strncasecmp(host + len - domain_len, domain, domain_len) == 0;
}

bool s3_url_is_endpoint(const char *url)
{
    return url && !strpbrk(url, "?#@") &&
           (strncmp(url, "http://", 7) == 0 || strncmp(url, "https://", 8) == 0);
}

void s3_put_escaped(struct buf *out, const char *text, bool is_path)
{
    for (const unsigned char *p = (const unsigned char *)text; *p; p++) {
        if (isalnum(*p) || strchr("-._~", *p) || (is_path && *p == '/'))
            buf_put_u8(out, *p);
        else
            buf_printf(out, "%%%02X", *p);
    }
}

/* ---- credentials ---- */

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

static void copy_trimmed(struct buf_reader in, char *out, size_t size)
{
    while (buf_reader_left(&in) && isspace(*in.at))
        in.at++;
    size_t len = buf_reader_left(&in);
    while (len && isspace(in.at[len - 1]))
        len--;
    snprintf(out, size, "%.*s", len < size ? (int)len : 0, len ? (const char *)in.at : "");
}

bool s3_profile_value(struct buf_reader in, const char *profile, const char *name, char *out,
                      size_t size)
{
    bool is_meant = false;
    *out = 0;
    while (buf_reader_left(&in)) {
        struct buf_reader line, part;
        char word[300];
        if (!skip_past(&in, "\n", &line)) {
            line = in;
            in.at += buf_reader_left(&in);
        }
        if (buf_reader_left(&line) && *line.at == '[' && skip_past(&line, "]", &part)) {
            part.at++;
            copy_trimmed(part, word, sizeof word);
            is_meant = strcmp(word, profile) == 0;
        } else if (is_meant && skip_past(&line, "=", &part)) {
            copy_trimmed(part, word, sizeof word);
            if (strcmp(word, name) == 0)
                copy_trimmed(line, out, size);
        }
    }
    return *out;
}

bool s3_credentials_parse(struct buf_reader in, const char *profile, struct s3_credentials *out)
{
    memset(out, 0, sizeof *out);
    s3_profile_value(in, profile, "aws_session_token", out->token, sizeof out->token);
    return s3_profile_value(in, profile, "aws_access_key_id", out->key_id, sizeof out->key_id) &&
           s3_profile_value(in, profile, "aws_secret_access_key", out->secret, sizeof out->secret);
}

/* ---- temporary credentials ---- */

/* A value that is wanted from a response. */
struct field {
    const char *name;
    char *text;
    size_t size;
};

/* Sets `out` to the text of the current item. It is empty for null, an array or an object. */
static bool read_json_item(const struct json_split *object, struct buf *out)
{
    buf_reset(out);
    if (*object->item == '"')
        return json_unquote(object->item, object->len, out);

    bool is_null = object->len == strlen("null") && memcmp(object->item, "null", object->len) == 0;
    if (!is_null && !strchr("[{", *object->item))
        buf_put(out, object->item, object->len);
    return true;
}

static bool read_json_fields(struct buf_reader in, const struct field *fields, size_t count)
{
    struct json_split object = json_split_open((const char *)in.at, (const char *)in.end, '{');
    struct buf text = {0};
    bool is_valid = true;
    while (is_valid && json_split_next(&object)) {
        size_t i = read_json_item(&object, &text) ? 0 : count;
        while (i < count && strcmp(buf_text(&text), fields[i].name) != 0)
            i++;
        if (!json_split_next(&object) || i == count)
            continue;

        is_valid = read_json_item(&object, &text);
        snprintf(fields[i].text, fields[i].size, "%s", buf_text(&text));
        is_valid &= strlen(fields[i].text) == text.len;
    }
    buf_done(&text);
    return is_valid && !object.is_bad;
}

/* Parses a time as in RFC 3339. Returns 0 if it is malformed. */
static time_t parse_time(const char *text)
{
    struct tm tm = {0};
    const char *rest = strptime(text, "%Y-%m-%dT%H:%M:%S", &tm);
    if (rest && *rest == '.')
        rest += 1 + strspn(rest + 1, "0123456789");
    rest = rest ? strptime(rest, "%z", &tm) : NULL;
    long offset_s = tm.tm_gmtoff;
    return rest && !*rest ? timegm(&tm) - offset_s : 0;
}

bool s3_issued_parse(struct buf_reader in, enum s3_issued format, struct s3_credentials *out)
{
    char expiration[64] = "", version[16] = "";
    const struct field fields[] = {{"AccessKeyId", out->key_id, sizeof out->key_id},
                                   {"SecretAccessKey", out->secret, sizeof out->secret},
                                   {format == S3_ISSUED_BY_CONTAINER ? "Token" : "SessionToken",
                                    out->token, sizeof out->token},
                                   {"Expiration", expiration, sizeof expiration},
                                   {"Version", version, sizeof version}};
    size_t count = sizeof fields / sizeof *fields - (format != S3_ISSUED_BY_PROCESS);
    memset(out, 0, sizeof *out);
    bool is_valid = format == S3_ISSUED_BY_STS || read_json_fields(in, fields, count);
    for (const struct field *f = fields; is_valid && f < fields + count; f++) {
        is_valid = format != S3_ISSUED_BY_STS || s3_xml_answer_text(in, f->name, f->text, f->size);
        for (const char *c = f->text; *c; c++)
            is_valid &= *c > ' ' && *c <= '~';
    }
    out->expires_at_s = parse_time(expiration);
    return is_valid && *out->key_id && *out->secret && (!*expiration || out->expires_at_s) &&
           (format != S3_ISSUED_BY_PROCESS || strcmp(version, "1") == 0);
}
