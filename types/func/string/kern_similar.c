/* kern_similar.c: SQL's SIMILAR TO patterns as regular expressions. */
#include "types/func/kern.h"
#include "types/func/string/regex_matches.h"
#include "types/type/collator_tag.h"
#include "types/type/scalar/text.h"

/* The escape character's bytes; none: nothing escapes. */
struct escape {
    const uint8_t *bytes;
    uint32_t len;
};

static int read_escape(const struct bytes_view *given, struct escape *out, struct err *err)
{
    *out = (struct escape){(const uint8_t *)"\\", 1};
    if (!given)
        return 0;
    *out = (struct escape){view_data(given), given->len};
    if (text_chars(out->bytes, out->len) <= 1)
        return 0;
    err_set(err, ERR_INVALID_ESCAPE_SEQUENCE, "invalid escape string");
    return err_hint(err, "Escape string must be empty or one character.");
}

/* The character behind an escape. Escaped double quotes divide the pattern in three, the middle of
 * which substring wants: the first part takes as little as it can, the others match as a whole. */
static int put_escaped(const uint8_t *c, uint32_t len, bool in_set, int *quotes, struct buf *out,
                       struct err *err)
{
    if (*c != '"' || in_set) {
        buf_put_u8(out, '\\');
        buf_put(out, c, len);
        return 0;
    }
    if (*quotes == 2)
        return err_set(err, ERR_INVALID_USE_OF_ESCAPE_CHARACTER,
                       "SQL regular expression may not contain more than two escape-double-quote "
                       "separators");
    buf_put_text(out, (*quotes)++ ? "){1,1}(?:" : "){1,1}?(");
    return 0;
}

static void put_plain(uint8_t c, bool *in_set, struct buf *out)
{
    if (*in_set) {
        if (c == '\\')
            buf_put_u8(out, '\\');
        *in_set = c != ']';
    } else if (c == '%') {
        buf_put_u8(out, '.');
        c = '*';
    } else if (c == '_') {
        c = '.';
    } else if (c == '(') {
        buf_put_text(out, "(?");
        c = ':';
    } else if (c == '\\' || c == '.' || c == '^' || c == '$') {
        buf_put_u8(out, '\\');
    } else {
        *in_set = c == '[';
    }
    buf_put_u8(out, c);
}

int regex_of_similar(const struct bytes_view *pattern, const struct bytes_view *escape,
                     struct buf *out, struct err *err)
{
    const uint8_t *p = view_data(pattern), *end = p + pattern->len;
    bool in_set = false;
    int quotes = 0;
    struct escape e;
    int rc = read_escape(escape, &e, err);
    uint32_t tag_len = collator_tag_length(p, pattern->len);
    buf_put(out, p, tag_len);
    p += tag_len;
    buf_put_text(out, "^(?:");
    while (p < end && rc == 0) {
        if (e.len && (size_t)(end - p) >= e.len && memcmp(p, e.bytes, e.len) == 0) {
            p += e.len;
            if (p == end)
                break;
            uint32_t len = text_char_len(p, end);
            rc = put_escaped(p, len, in_set, &quotes, out, err);
            p += len;
        } else {
            put_plain(*p++, &in_set, out);
        }
    }
    buf_put_text(out, ")$");
    return rc;
}

static int write_regex(struct func_call *call, uint32_t row, struct buf *text, struct err *err)
{
    if (arg_null(call, 0, row)) {
        out_null(call, row);
        return 0;
    }
    bool given = call->n_args > 1 && !arg_null(call, 1, row);
    return regex_of_similar(arg_bytes(call, 0, row), given ? arg_bytes(call, 1, row) : NULL, text,
                            err);
}

KERNEL(similar_to_escape_1)
{
    return kern_write_texts(call, write_regex, err);
}
KERNEL(similar_to_escape_2)
{
    return kern_write_texts(call, write_regex, err);
}
KERNEL(similar_escape)
{
    return kern_write_texts(call, write_regex, err);
}
