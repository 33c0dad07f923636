/* source_json.c: splits JSON Lines, or one array of objects, into the members of each object.
 *
 * Values are passed on as they are written, because a parser that builds a tree would round
 * numbers to 64 bits. The server validates nested values.
 */

#include <ctype.h>
#include <inttypes.h>
#include <stdlib.h>

#include "base/mem.h"
#include "base/quote.h"
#include "base/utf8.h"
#include "client/files/source.h"
#include "client/files/spelling.h"

struct json_lines {
    uint64_t next_line;
    bool has_begun, is_in_array;
    struct buf key;
};

static const char *skip_space(const char *at, const char *end)
{
    while (at < end && isspace((uint8_t)*at))
        at++;
    return at;
}

const char *source_json_skip_value(const char *at, const char *end)
{
    size_t depth = 0;
    if (at < end && *at != '"' && *at != '{' && *at != '[') {
        const char *start = at;
        while (at < end && (isalnum((uint8_t)*at) || *at == '-' || *at == '+' || *at == '.'))
            at++;
        return at > start ? at : NULL;
    }
    for (bool is_string = false; at < end; at++) {
        if (*at == '"')
            is_string = !is_string;
        else if (is_string)
            at += *at == '\\' && at + 1 < end;
        else
            depth += (*at == '{' || *at == '[') - (*at == '}' || *at == ']');
        if (!is_string && !depth)
            return at + 1;
    }
    return NULL;
}

/* Returns the code unit of a Unicode escape, or 0. */
static uint32_t take_unit(const char **at, const char *end)
{
    char digits[5] = "";
    if (end - *at < 6 || memcmp(*at, "\\u", 2) != 0)
        return 0;
    memcpy(digits, *at + 2, 4);
    *at += 6;
    return strspn(digits, "0123456789abcdefABCDEF") == 4 ? strtoul(digits, NULL, 16) : 0;
}

bool source_json_unquote(struct field f, struct buf *out)
{
    static const char letters[] = "\"\\/bfnrt", meanings[] = "\"\\/\b\f\n\r\t";
    const char *at = f.text + 1, *end = f.text + f.len - 1;
    for (const char *escape; at < end && (escape = memchr(at, '\\', end - at));) {
        const char *letter = memchr(letters, escape[1], sizeof letters - 1);
        buf_put(out, at, escape - at);
        at = escape;
        if (letter) {
            buf_put_u8(out, meanings[letter - letters]);
            at += 2;
            continue;
        }
        uint32_t code = take_unit(&at, end);
        if ((code & 0xfc00) == 0xd800) {
            uint32_t low = take_unit(&at, end);
            code = (low & 0xfc00) == 0xdc00 ? 0x10000 + ((code & 0x3ff) << 10) + (low & 0x3ff) : 0;
        }
        char bytes[4];
        size_t len = code ? utf8_encode(code, bytes) : 0;
        if (!len)
            return false;
        buf_put(out, bytes, len);
    }
    buf_put(out, at, end - at);
    return true;
}

bool source_json_array_of_json(struct field f, struct buf *out)
{
    if (f.len < 2 || *f.text != '[' || f.text[f.len - 1] != ']')
        return false;
    buf_put_u8(out, '{');
    for (const char *at = f.text + 1, *end = f.text + f.len, *next; at < end - 1; at = next) {
        bool is_separator = strchr(", \t\r\n", *at) != NULL;
        next = is_separator ? at + 1 : source_json_skip_value(at, end);
        if (!next || next == at)
            return false;
        if (is_separator || (next - at == 4 && memcmp(at, "null", 4) == 0))
            buf_put(out, at, next - at);
        else
            quote_put(out, at, next - at, '"', '\\');
    }
    buf_put_u8(out, '}');
    return true;
}

bool source_json_array(struct field f, struct buf *out)
{
    struct buf item = {0};
    bool is_valid = true;
    for (const char *at = f.text, *end = at + f.len, *next; is_valid && at < end; at = next) {
        next = *at == '"' ? source_json_skip_value(at, end) : at + 1;
        if (*at != '"') {
            is_valid = *at != '{';
            buf_put_u8(out, *at == '[' ? '{' : *at == ']' ? '}' : *at);
            continue;
        }
        buf_reset(&item);
        is_valid = next && source_json_unquote((struct field){at, next - at}, &item);
        quote_put(out, buf_text(&item), item.len, '"', '\\');
    }
    buf_done(&item);
    return is_valid;
}

/* Stores the value of a key. The search starts at *column, as keys recur in order. */
static int store_member(struct source *s, struct buf *name, struct field value, int *column,
                        struct err *err)
{
    const char *key = buf_text(name);
    int tries = 0, count = s->column_count;
    while (tries < count && strcmp(s->columns[(*column + tries) % count].name, key) != 0)
        tries++;
    if (tries == count && s->is_loading) {
        err_set(err, ERR_BAD_COPY_FILE_FORMAT,
                "line %" PRIu64 ": the key \"%s\" does not occur in the first rows", s->line, key);
        return err_hint(err, "Give --scan-all to find the columns in the whole file.");
    }
    if (tries == count && source_add_column(s, key, name->len, err))
        return err->code;
    *column = tries == count ? count : (*column + tries) % count;
    if (s->fields[*column].text)
        snprintf(s->problem, sizeof s->problem, "the key \"%.100s\" occurs twice", key);
    if (!spelling_is_one_of(value, "null|") ||
        (value.text[-1] == ':' &&
         strncmp(value.text, SOURCE_JSON_NULL, strlen(SOURCE_JSON_NULL)) == 0))
        s->fields[*column] = value;
    ++*column;
    return 0;
}

int source_json_split(struct source *s, struct field object, struct buf *name, struct err *err)
{
    const char *at = object.text, *end = at + object.len;
    memset(s->fields, 0, s->column_count * sizeof *s->fields);
    *s->problem = 0;
    for (int column = 0, opener = '{'; at < end && *at == opener; opener = ',') {
        const char *key = skip_space(at + 1, end), *stop = source_json_skip_value(key, end);
        buf_reset(name);
        if (*key == '}')
            at = key;
        if (!stop || *key != '"' || !source_json_unquote((struct field){key, stop - key}, name))
            break;
        const char *colon = skip_space(stop, end);
        const char *text = colon < end && *colon == ':' ? skip_space(colon + 1, end) : end;
        stop = source_json_skip_value(text, end);
        if (!stop)
            break;
        struct field value = {text, stop - text, .is_quoted = *text == '"'};
        if (isalpha((uint8_t)*text) && !spelling_is_one_of(value, "true|false|null|nan|infinity|"))
            break;
        if (store_member(s, name, value, &column, err))
            return err->code;
        at = skip_space(stop, end);
    }
    if (at == object.text || at == end || *at != '}' || skip_space(at + 1, end) != end)
        snprintf(s->problem, sizeof s->problem, "expected one valid JSON object, but found: %.*s",
                 object.len < 80 ? (int)object.len : 80, object.text);
    return 0;
}

static int next_json(struct source *s, struct err *err)
{
    struct json_lines *j = s->state;
    struct input *in = &s->input;
    for (;;) {
        const char *at = (char *)in->window.data + in->at, *stop = at;
        const char *end = (char *)in->window.data + in->window.len;
        bool is_bracket = j->is_in_array ? *at == ']' : *at == '[' && !j->has_begun;
        bool is_row = !is_bracket && !isspace((uint8_t)*at) && !(j->is_in_array && *at == ',');
        if (!is_row)
            stop++;
        else if (j->is_in_array)
            stop = source_json_skip_value(at, end);
        else
            while (stop < end && *stop != '\n' && *stop != '\r')
                stop++;
        if (!in->is_at_end && (!stop || stop == end)) {
            if (input_fill(in, err))
                return err->code;
            continue;
        }
        s->line = j->next_line;
        if (!stop)
            return err_set(err, ERR_BAD_COPY_FILE_FORMAT,
                           "line %" PRIu64 ": the JSON array is invalid or incomplete", s->line);
        s->has_row = at < end;
        if (!s->has_row)
            return 0;
        s->raw = (struct field){at, stop - at};
        in->at += s->raw.len;
        for (; (!is_row || j->is_in_array) && at < stop; at++)
            j->next_line += *at == '\n' || (*at == '\r' && at[1] != '\n');
        j->is_in_array ^= is_bracket;
        j->has_begun |= is_row || is_bracket;
        if (is_row && !source_skips_line(s))
            return source_json_split(s, s->raw, &j->key, err);
    }
}

static int rewind_json(struct source *s, struct err *err)
{
    struct json_lines *j = s->state;
    *j = (struct json_lines){.next_line = 1, .key = j->key};
    return source_rewind_text(s, err);
}

static void close_json(struct source *s)
{
    buf_done(&((struct json_lines *)s->state)->key);
}

void source_json_open(struct source *s)
{
    s->state = mem_zalloc(1, sizeof(struct json_lines));
    s->is_json = s->has_decimal_points = true;
    s->rewind = rewind_json;
    s->next = next_json;
    s->close = close_json;
    source_note(s, "Reading JSON objects.");
}
