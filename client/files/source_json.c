/* source_json.c: splits JSON Lines, or one array of objects, into the members of each object.
 *
 * Values are passed on as they are written, because a parser that builds a tree would round
 * numbers to 64 bits. The server validates nested values.
 */

#include <ctype.h>
#include <inttypes.h>

#include "base/json/json.h"
#include "base/mem.h"
#include "base/quote.h"
#include "client/files/source.h"
#include "client/files/spelling.h"

struct json_lines {
    uint64_t next_line;
    bool has_begun, is_in_array;
    struct buf key;
};

struct json_split source_json_items(struct field f, char bracket)
{
    return json_split_open(f.text, f.text ? f.text + f.len : NULL, bracket);
}

bool source_json_take(struct json_split *items, struct field *out)
{
    if (!json_split_next(items))
        return false;
    *out = (struct field){items->item, items->len, .is_quoted = *items->item == '"'};
    return true;
}

bool source_json_array_of_json(struct field f, struct buf *out)
{
    struct json_split items = source_json_items(f, '[');
    buf_put_u8(out, '{');
    while (json_split_next(&items)) {
        buf_put(out, ",", items.count > 1);
        if (items.len == 4 && memcmp(items.item, "null", 4) == 0)
            buf_put_text(out, "null");
        else
            quote_put(out, items.item, items.len, '"', '\\');
    }
    buf_put_u8(out, '}');
    return !items.is_bad;
}

bool source_json_array(struct field f, struct buf *out)
{
    struct buf item = {0};
    bool is_valid = true;
    for (const char *at = f.text, *end = at + f.len, *next; is_valid && at < end; at = next) {
        next = *at == '"' ? json_value_end(at, end) : at + 1;
        if (*at != '"') {
            is_valid = *at != '{';
            buf_put_u8(out, *at == '[' ? '{' : *at == ']' ? '}' : *at);
            continue;
        }
        buf_reset(&item);
        is_valid = next && json_unquote(at, next - at, &item);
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
    memset(s->fields, 0, s->column_count * sizeof *s->fields);
    *s->problem = 0;

    struct json_split members = source_json_items(object, '{');
    members.allows_final_comma = true;
    struct field key, value;
    int column = 0;
    bool is_valid = true;
    while (is_valid && source_json_take(&members, &key) && source_json_take(&members, &value)) {
        bool is_unknown_word = isalpha((uint8_t)*value.text) &&
                               !spelling_is_one_of(value, "true|false|null|nan|infinity|");
        buf_reset(name);
        is_valid = !is_unknown_word && json_unquote(key.text, key.len, name);
        if (is_valid && store_member(s, name, value, &column, err))
            return err->code;
    }

    if (!is_valid || members.is_bad)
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
            stop = json_value_end(at, end);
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
