#include "base/json/json.h"

#include <stdio.h>

#include "base/hex.h"
#include "base/runtime/compute.h"
#include "base/utf8.h"

/* What may come next. */
enum state {
    AT_VALUE,        /* a value: at the start, behind a colon, behind an array's comma */
    AT_ARRAY_FIRST,  /* a value or ] */
    AT_OBJECT_FIRST, /* a key or } */
    AT_KEY,          /* a key: behind an object's comma */
    AT_COLON,
    AT_NEXT, /* a comma, the container's end, or the end of the text */
};

/* What the scanner found; single characters stand for themselves. */
enum token { TOKEN_END = 0, TOKEN_WORD = 1, TOKEN_NUMBER, TOKEN_STRING };

void json_open(struct json_reader *r, const void *text, size_t len, bool unescape)
{
    *r = (struct json_reader){.text = text, .unescape = unescape};
    r->end = r->text + len;
    r->token = r->token_end = r->text;
}

void json_close(struct json_reader *r)
{
    buf_done(&r->value);
    buf_done(&r->levels);
}

/* ---- errors -------------------------------------------------------------------------------- */

enum { EXCERPT_MAX = 50 };

static size_t char_len(const uint8_t *at, const uint8_t *end)
{
    return utf8_size(*at) < (size_t)(end - at) ? utf8_size(*at) : (size_t)(end - at);
}

/* PostgreSQL quotes the line up to the place, its last 50 bytes at most. */
static void add_context(struct json_reader *r, bool at_end, struct err *err)
{
    const uint8_t *line = r->text, *stop = r->token_end;
    int number = 1;
    for (const uint8_t *p = r->text; p < (r->token < stop ? r->token : stop); p++) {
        if (*p == '\n') {
            number++;
            line = p + 1;
        }
    }
    const uint8_t *start = line;
    while (stop - start >= EXCERPT_MAX)
        start += char_len(start, r->end);
    if (start - line <= 3)
        start = line;
    bool more = !at_end && stop < r->end && *stop != '\n' && *stop != '\r';
    snprintf(err->where, sizeof err->where, "JSON data, line %d: %s%.*s%s", number,
             start > line ? "..." : "", (int)(stop - start), start, more ? "..." : "");
}

static int invalid(struct json_reader *r, const char *detail, struct err *err)
{
    err_set(err, ERR_INVALID_TEXT_REPRESENTATION, "invalid input syntax for type json");
    err_detail(err, detail, (int)(r->token_end - r->token), r->token);
    add_context(r, false, err);
    return err->code;
}

static int ended_early(struct json_reader *r, struct err *err)
{
    err_set(err, ERR_INVALID_TEXT_REPRESENTATION, "invalid input syntax for type json");
    err_detail(err, "The input string ended unexpectedly.");
    add_context(r, true, err);
    return err->code;
}

static int bad_token(struct json_reader *r, const uint8_t *end, struct err *err)
{
    r->token_end = end;
    return invalid(r, "Token \"%.*s\" is invalid.", err);
}

static int unexpected(struct json_reader *r, uint8_t token, struct err *err)
{
    static const char *const details[] = {
        [AT_VALUE] = "Expected JSON value, but found \"%.*s\".",
        [AT_ARRAY_FIRST] = "Expected JSON value, but found \"%.*s\".",
        [AT_OBJECT_FIRST] = "Expected string or \"}\", but found \"%.*s\".",
        [AT_KEY] = "Expected string, but found \"%.*s\".",
        [AT_COLON] = "Expected \":\", but found \"%.*s\".",
    };
    if (token == TOKEN_END)
        return ended_early(r, err);
    if (r->state != AT_NEXT)
        return invalid(r, details[r->state], err);
    if (r->levels.len == 0)
        return invalid(r, "Expected end of input, but found \"%.*s\".", err);
    return invalid(r,
                   r->levels.data[r->levels.len - 1] == '['
                       ? "Expected \",\" or \"]\", but found \"%.*s\"."
                       : "Expected \",\" or \"}\", but found \"%.*s\".",
                   err);
}

/* ---- scanning ------------------------------------------------------------------------------ */

static int bad_surrogate(struct json_reader *r, const uint8_t *end, bool high, struct err *err)
{
    r->token_end = end;
    return invalid(r,
                   high ? "Unicode high surrogate must not follow a high surrogate."
                        : "Unicode low surrogate must follow a high surrogate.",
                   err);
}

/* A character from an escape that ends at `end`, pairs of surrogates put together. *high: one that
 * waits for its other half. */
static int put_unit(struct json_reader *r, const uint8_t *end, uint32_t unit, uint32_t *high,
                    struct err *err)
{
    bool is_high = unit >= 0xd800 && unit < 0xdc00, is_low = unit >= 0xdc00 && unit < 0xe000;
    if (is_high && *high)
        return bad_surrogate(r, end, true, err);
    if (!is_high && is_low != (*high != 0))
        return bad_surrogate(r, end, false, err);
    if (is_high) {
        *high = unit;
        return 0;
    }
    if (is_low)
        unit = 0x10000 + ((*high & 0x3ff) << 10 | (unit & 0x3ff));
    *high = 0;
    if (unit == 0) {
        err_set(err, ERR_UNTRANSLATABLE_CHARACTER, "unsupported Unicode escape sequence");
        err_detail(err, "\\u0000 cannot be converted to text.");
        r->token_end = end;
        add_context(r, false, err);
        return err->code;
    }
    char bytes[4];
    buf_put(&r->value, bytes, utf8_encode(unit, bytes));
    return 0;
}

/* *at is behind \u; moves behind the digits. */
static int scan_unit(struct json_reader *r, const uint8_t **at, uint32_t *unit, struct err *err)
{
    *unit = 0;
    for (int i = 0; i < 4; i++, (*at)++) {
        if (*at == r->end)
            return bad_token(r, r->end, err);
        int digit = hex_value(**at);
        if (digit < 0) {
            r->token_end = *at + char_len(*at, r->end);
            return invalid(r, "\"\\u\" must be followed by four hexadecimal digits.", err);
        }
        *unit = *unit << 4 | (uint32_t)digit;
    }
    return 0;
}

/* *at is behind the backslash; moves behind the escape. */
static int scan_escape(struct json_reader *r, const uint8_t **at, uint32_t *high, struct err *err)
{
    static const char from[] = "\"\\/bfnrt", to[] = "\"\\/\b\f\n\r\t";
    if (*at == r->end)
        return bad_token(r, r->end, err);
    uint8_t c = **at;
    if (c == 'u') {
        uint32_t unit;
        (*at)++;
        int rc = scan_unit(r, at, &unit, err);
        return rc || !r->unescape ? rc : put_unit(r, *at, unit, high, err);
    }
    if (*high)
        return bad_surrogate(r, *at + char_len(*at, r->end), false, err);
    const char *found = c ? strchr(from, c) : NULL;
    if (!found) {
        r->token = *at;
        r->token_end = *at + char_len(*at, r->end);
        return invalid(r, "Escape sequence \"\\%.*s\" is invalid.", err);
    }
    if (r->unescape)
        buf_put_u8(&r->value, (uint8_t)to[found - from]);
    (*at)++;
    return 0;
}

static int scan_string(struct json_reader *r, struct err *err)
{
    const uint8_t *p = r->token + 1;
    uint32_t high = 0;
    buf_reset(&r->value);
    for (;;) {
        const uint8_t *plain = p;
        while (p < r->end && *p != '"' && *p != '\\' && *p >= ' ')
            if (compute_byte((size_t)(++p - plain)))
                return compute_check(0, err);
        if (p > plain && high)
            return bad_surrogate(r, plain + char_len(plain, r->end), false, err);
        if (r->unescape)
            buf_put(&r->value, plain, (size_t)(p - plain));
        if (p == r->end)
            return bad_token(r, p, err);
        if (*p == '"')
            break;
        if (*p < ' ') {
            r->token_end = p;
            char detail[64];
            snprintf(detail, sizeof detail, "Character with value 0x%02x must be escaped.", *p);
            return invalid(r, detail, err);
        }
        p++;
        int rc = scan_escape(r, &p, &high, err);
        if (rc || (rc = compute_check(1, err)))
            return rc;
    }
    if (high)
        return bad_surrogate(r, p + 1, false, err);
    r->token_end = p + 1;
    return 0;
}

bool json_unquote(const char *text, size_t len, struct buf *out)
{
    struct json_reader r;
    json_open(&r, text + 1, len - 2, true);
    r.value = *out;

    struct err ignored;
    const uint8_t *at = r.text, *escape;
    uint32_t high = 0;
    bool is_valid = true;
    while (is_valid && (escape = memchr(at, '\\', (size_t)(r.end - at)))) {
        bool splits_pair = high && escape > at;
        buf_put(&r.value, at, (size_t)(escape - at));
        at = escape + 1;
        is_valid = !splits_pair && !scan_escape(&r, &at, &high, &ignored);
    }

    *out = r.value;
    buf_put(out, at, (size_t)(r.end - at));
    return is_valid && !high;
}

/* Letters, digits and all beyond ASCII: what an unknown word is made of in a message. */
static bool is_word(uint8_t c)
{
    return hex_value(c) >= 0 || ((c | 32) >= 'a' && (c | 32) <= 'z') || c == '_' || c >= 0x80;
}

static bool skip_digits(const uint8_t **p, const uint8_t *end)
{
    const uint8_t *start = *p;
    while (*p < end && **p >= '0' && **p <= '9' && !compute_byte((size_t)(*p - start)))
        ++*p;
    return *p > start;
}

static int scan_number(struct json_reader *r, struct err *err)
{
    const uint8_t *p = r->token + (*r->token == '-'), *end = r->end;
    bool good;
    if (p < end && *p == '0') {
        p++;
        good = true;
    } else {
        good = skip_digits(&p, end);
    }
    if (p < end && *p == '.') {
        p++;
        good &= skip_digits(&p, end);
    }
    if (p < end && (*p | 32) == 'e') {
        p++;
        p += p < end && (*p == '+' || *p == '-');
        good &= skip_digits(&p, end);
    }
    for (; p < end && is_word(*p) && !compute_byte((size_t)(end - p)); p++)
        good = false;
    r->token_end = p;
    int late = compute_check(0, err);
    return late ? late : good ? 0 : bad_token(r, p, err);
}

static int scan_word(struct json_reader *r, struct err *err)
{
    const uint8_t *p = r->token;
    while (p < r->end && is_word(*p) && !compute_byte((size_t)(p - r->token)))
        p++;
    size_t len = (size_t)(p - r->token);
    if (len == 0)
        return bad_token(r, p + 1, err);
    r->token_end = p;
    if (len == 4 && memcmp(r->token, "null", 4) == 0)
        r->event = JSON_NULL;
    else if (len == 4 && memcmp(r->token, "true", 4) == 0)
        r->event = JSON_TRUE;
    else if (len == 5 && memcmp(r->token, "false", 5) == 0)
        r->event = JSON_FALSE;
    else
        return bad_token(r, p, err);
    return 0;
}

static int scan(struct json_reader *r, uint8_t *token, struct err *err)
{
    const uint8_t *p = r->token_end;
    while (p < r->end && (*p == ' ' || *p == '\t' || *p == '\n' || *p == '\r'))
        if (compute_byte((size_t)(++p - r->token_end)))
            return compute_check(0, err);
    r->token = p;
    if (p == r->end) {
        r->token_end = p;
        *token = TOKEN_END;
        return 0;
    }
    switch (*p) {
    case '{':
    case '}':
    case '[':
    case ']':
    case ',':
    case ':':
        *token = *p;
        r->token_end = p + 1;
        return 0;
    case '"':
        *token = TOKEN_STRING;
        return scan_string(r, err);
    default:
        if (*p == '-' || (*p >= '0' && *p <= '9')) {
            *token = TOKEN_NUMBER;
            return scan_number(r, err);
        }
        *token = TOKEN_WORD;
        return scan_word(r, err);
    }
}

/* ---- the grammar --------------------------------------------------------------------------- */

static int begin_container(struct json_reader *r, uint8_t token, struct err *err)
{
    if (r->levels.len == JSON_DEPTH_MAX) {
        err_set(err, ERR_STATEMENT_TOO_COMPLEX, "stack depth limit exceeded");
        return err_hint(err, "JSON may be nested %d levels deep.", JSON_DEPTH_MAX);
    }
    buf_put_u8(&r->levels, token);
    r->event = token == '[' ? JSON_ARRAY : JSON_OBJECT;
    r->state = token == '[' ? AT_ARRAY_FIRST : AT_OBJECT_FIRST;
    return 0;
}

static int take_value(struct json_reader *r, uint8_t token, struct err *err)
{
    if (token == '[' || token == '{')
        return begin_container(r, token, err);
    if (token != TOKEN_STRING && token != TOKEN_NUMBER && token != TOKEN_WORD)
        return unexpected(r, token, err);
    if (token != TOKEN_WORD) /* a word has set its event */
        r->event = token == TOKEN_STRING ? JSON_STRING : JSON_NUMBER;
    r->state = AT_NEXT;
    return 0;
}

static void end_container(struct json_reader *r)
{
    r->event = r->levels.data[--r->levels.len] == '[' ? JSON_ARRAY_END : JSON_OBJECT_END;
    r->state = AT_NEXT;
}

/* Is the token what closes the innermost container? */
static bool closes(const struct json_reader *r, uint8_t token)
{
    return r->levels.len && token == (r->levels.data[r->levels.len - 1] == '[' ? ']' : '}');
}

int json_next(struct json_reader *r, struct err *err)
{
    int late = compute_check(1, err);
    if (late)
        return late;
    for (;;) {
        uint8_t token = 0;
        int rc = scan(r, &token, err);
        if (rc)
            return rc;
        switch ((enum state)r->state) {
        case AT_ARRAY_FIRST:
        case AT_VALUE:
            if (r->state == AT_VALUE || token != ']')
                return take_value(r, token, err);
            end_container(r);
            return 0;
        case AT_OBJECT_FIRST:
        case AT_KEY:
            if (token == TOKEN_STRING) {
                r->event = JSON_KEY;
                r->state = AT_COLON;
                return 0;
            }
            if (r->state == AT_KEY || token != '}')
                return unexpected(r, token, err);
            end_container(r);
            return 0;
        case AT_COLON:
            if (token != ':')
                return unexpected(r, token, err);
            r->state = AT_VALUE;
            break;
        case AT_NEXT:
            if (closes(r, token)) {
                end_container(r);
                return 0;
            }
            if (r->levels.len == 0 && token == TOKEN_END) {
                r->event = JSON_DONE;
                return 0;
            }
            if (r->levels.len == 0 || token != ',')
                return unexpected(r, token, err);
            r->state = r->levels.data[r->levels.len - 1] == '[' ? AT_VALUE : AT_KEY;
            break;
        }
    }
}

int json_skip(struct json_reader *r, struct err *err)
{
    if (r->event != JSON_ARRAY && r->event != JSON_OBJECT)
        return 0;
    uint32_t depth = json_depth(r);
    while (json_depth(r) >= depth) {
        int rc = json_next(r, err);
        if (rc)
            return rc;
    }
    return 0;
}

int json_check(const void *text, size_t len, struct err *err)
{
    struct json_reader r;
    json_open(&r, text, len, false);
    int rc;
    do
        rc = json_next(&r, err);
    while (rc == 0 && r.event != JSON_DONE);
    json_close(&r);
    return rc;
}

/* ---- writing ------------------------------------------------------------------------------- */

void json_put_string(const void *text, size_t len, struct buf *out)
{
    static const char from[] = "\"\\\b\f\n\r\t", to[] = "\"\\bfnrt";
    static const char digits[] = "0123456789abcdef";
    const uint8_t *p = text, *end = p + len;
    buf_put_u8(out, '"');
    while (p < end) {
        const uint8_t *plain = p;
        while (p < end && *p >= ' ' && *p != '"' && *p != '\\')
            if (compute_byte((size_t)(++p - plain)))
                return; /* nobody will read it */
        buf_put(out, plain, (size_t)(p - plain));
        if (p == end || compute_over(1))
            break;
        const char *found = *p ? strchr(from, *p) : NULL;
        char escape[] = {'\\', 'u', '0', '0', digits[*p >> 4], digits[*p & 15]};
        if (found)
            escape[1] = to[found - from];
        buf_put(out, escape, found ? 2 : sizeof escape);
        p++;
    }
    buf_put_u8(out, '"');
}

const char *json_event_name(enum json_event event)
{
    switch (event) {
    case JSON_NULL:
        return "null";
    case JSON_FALSE:
    case JSON_TRUE:
        return "boolean";
    case JSON_NUMBER:
        return "number";
    case JSON_STRING:
        return "string";
    case JSON_ARRAY:
        return "array";
    default:
        return "object";
    }
}
