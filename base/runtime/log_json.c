/* log_json.c: formats an event of the server log as one JSON object. */
#include "base/runtime/log_json.h"

#include <stdio.h>
#include <string.h>

#include "base/control_character.h"
#include "base/utf8.h"

/* The room for a closing quote and the end of a truncated object. */
enum { RESERVE_BYTES = 24, NUMBER_BYTES = 40 };

struct object {
    char *out;
    size_t len, limit;
    bool is_truncated;
};

static bool has_room(struct object *o, size_t size)
{
    o->is_truncated |= o->len + size > o->limit;
    return !o->is_truncated;
}

/* The caller has checked that there is room. */
static void append(struct object *o, const char *text)
{
    o->len = (size_t)(stpcpy(o->out + o->len, text) - o->out);
}

/* Starts a member if there is room for its key and for `value_size` more bytes. */
static bool begin_member(struct object *o, const char *key, size_t value_size)
{
    if (!has_room(o, strlen(key) + strlen(",\"\":") + value_size))
        return false;
    append(o, o->len > 1 ? ",\"" : "\"");
    append(o, key);
    append(o, "\":");
    return true;
}

/* Encodes the first character of `text` and returns the number of bytes that it has consumed. */
static size_t encode_character(const char *text, size_t len, char out[8])
{
    uint32_t code;
    size_t size;
    if (!utf8_decode_checked(text, len, 0, &code, &size))
        snprintf(out, 8, "\\ufffd");
    else if (code == '"' || code == '\\' || code == '\n')
        snprintf(out, 8, "\\%c", code == '\n' ? 'n' : (char)code);
    else if (!code || control_character_size(text, len))
        snprintf(out, 8, "\\u%04x", (uint8_t)code);
    else
        out[utf8_encode(code, out)] = 0;
    return size;
}

static void put_string(struct object *o, const char *key, const char *text, size_t len)
{
    if (!begin_member(o, key, 2))
        return;
    append(o, "\"");
    for (size_t at = 0; at < len;) {
        char piece[8];
        at += encode_character(text + at, len - at, piece);
        if (!has_room(o, strlen(piece)))
            break;
        append(o, piece);
    }
    append(o, "\"");
}

static void put_text(struct object *o, const char *key, const char *text)
{
    put_string(o, key, text, text ? strlen(text) : 0);
}

static void put_error(struct object *o, const char *key, const struct err *error)
{
    char place[sizeof error->file + NUMBER_BYTES];
    put_text(o, key, err_sqlstate(error->code));
    put_text(o, "message", error->message);
    snprintf(place, sizeof place, "%s:%d", error->file, error->line);
    if (error->file[0])
        put_text(o, "at", place);
}

static void put_field(struct object *o, const struct log_field *f, bool shows_user_data)
{
    char value[NUMBER_BYTES] = "null";
    switch (f->kind) {
    case LOG_KIND_U64:
        snprintf(value, sizeof value, "%llu", (unsigned long long)f->u64);
        break;
    case LOG_KIND_I64:
        snprintf(value, sizeof value, "%lld", (long long)f->i64);
        break;
    case LOG_KIND_TEXT:
        put_text(o, f->key, f->bytes);
        return;
    case LOG_KIND_ERR:
        put_error(o, f->key, f->bytes);
        return;
    case LOG_KIND_USER:
        if (shows_user_data) {
            put_string(o, f->key, f->bytes, f->len);
            return;
        }
        snprintf(value, sizeof value, "\"<redacted %zu bytes>\"", f->len);
        break;
    }
    if (begin_member(o, f->key, strlen(value)))
        append(o, value);
}

static bool has_key(const struct log_field *fields, const char *key)
{
    while (fields->key && strcmp(fields->key, key) != 0)
        fields++;
    return fields->key != NULL;
}

size_t log_json_format(const struct log_field *header, const struct log_field *fields,
                       bool shows_user_data, char *out, size_t size)
{
    struct object o = {.out = out, .len = 1, .limit = size - RESERVE_BYTES};
    out[0] = '{';
    for (const struct log_field *f = header; f->key; f++)
        if (!has_key(fields, f->key)) /* Strict parsers reject a repeated key. */
            put_field(&o, f, shows_user_data);
    for (const struct log_field *f = fields; f->key; f++)
        put_field(&o, f, shows_user_data);
    append(&o, o.is_truncated ? ",\"truncated\":true}\n" : "}\n");
    return o.len;
}
