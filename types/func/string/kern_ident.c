/* Names and characters as SQL writes them: parse_ident(), unistr(). */
#include "base/hex.h"
#include "types/func/kern.h"
#include "types/type/array.h"
#include "types/type/scalar/text.h"

/* ---- parse_ident --------------------------------------------------------------------------- */

struct ident_scan {
    const uint8_t *p, *end;
    const char *detail;
};

static bool starts_ident(uint8_t c)
{
    return c == '_' || c >= 0x80 || ((c | 32) >= 'a' && (c | 32) <= 'z');
}

static void skip_blanks(struct ident_scan *s)
{
    while (s->p < s->end && strchr(" \t\n\r\f\v", *s->p) && *s->p)
        s->p++;
}

/* One part of a name; false: there is none, `detail` may say why. */
static bool take_part(struct ident_scan *s, bool after_dot, struct buf *out)
{
    if (s->p < s->end && *s->p == '"') {
        for (s->p++; s->p < s->end; s->p++) {
            if (*s->p == '"' && (s->p + 1 == s->end || s->p[1] != '"'))
                break;
            s->p += *s->p == '"';
            buf_put_u8(out, *s->p);
        }
        s->detail = s->p == s->end ? "String has unclosed double quotes."
                                   : "Quoted identifier must not be empty.";
        return s->p++ < s->end && out->len > 0;
    }
    while (s->p < s->end &&
           (starts_ident(*s->p) || (out->len && (*s->p == '$' || (*s->p >= '0' && *s->p <= '9')))))
        buf_put_u8(out, *s->p >= 'A' && *s->p <= 'Z' ? *s->p++ | 32 : *s->p++);
    s->detail = s->p < s->end && *s->p == '.' ? "No valid identifier before \".\"."
                : after_dot                   ? "No valid identifier after \".\"."
                                              : NULL;
    return out->len > 0;
}

static bool parse_parts(struct ident_scan *s, bool strict, struct array_builder *parts)
{
    struct buf part = compute_buf();
    bool good = true;
    for (bool after_dot = false; good; after_dot = true) {
        buf_reset(&part);
        skip_blanks(s);
        good = take_part(s, after_dot, &part);
        if (!good)
            break;
        struct datum d = datum_bytes(part.data, (uint32_t)part.len);
        array_add(parts, &d);
        s->detail = NULL;
        skip_blanks(s);
        if (s->p == s->end || *s->p != '.') {
            good = s->p == s->end || !strict;
            break;
        }
        s->p++;
    }
    buf_done(&part);
    return good;
}

KERNEL(parse_ident)
{
    for (uint32_t i = 0; i < call->n; i++) {
        uint32_t row = call_row(call, i);
        const struct bytes_view *v = arg_bytes(call, 0, row);
        struct ident_scan s = {.p = view_data(v), .end = view_data(v) + v->len};
        struct array_builder parts;
        array_begin(&parts, TYPE_TEXT);
        if (!parse_parts(&s, arg_bool(call, 1, row), &parts)) {
            array_abandon(&parts);
            err_set(err, ERR_INVALID_PARAMETER_VALUE, "string is not a valid identifier: \"%.*s\"",
                    err_shown(v->len), (const char *)view_data(v));
            if (s.detail)
                err_detail(err, "%s", s.detail);
            return fail_row(call, i, err->code);
        }
        out_view(call, row, array_end(&parts, call->arena).u.bytes);
    }
    return 0;
}

/* ---- unistr -------------------------------------------------------------------------------- */

/* \XXXX, \+XXXXXX, \uXXXX or \UXXXXXXXX at *p, behind the backslash; -1: none of these. */
static int64_t take_escape(const uint8_t **p, const uint8_t *end)
{
    const uint8_t *at = *p;
    size_t n = 4;
    if (at < end && (*at == '+' || *at == 'u' || *at == 'U')) {
        n = *at == '+' ? 6 : *at == 'u' ? 4 : 8;
        at++;
    }
    int64_t c = 0;
    if ((size_t)(end - at) < n)
        return -1;
    for (size_t i = 0; i < n; i++, at++) {
        if (hex_value(*at) < 0)
            return -1;
        c = c * 16 + hex_value(*at);
    }
    *p = at;
    return c;
}

static int bad_pair(struct err *err)
{
    return err_set(err, ERR_SYNTAX_ERROR, "invalid Unicode surrogate pair");
}

static int unescape(const uint8_t *p, const uint8_t *end, struct buf *out, struct err *err)
{
    int64_t first = 0; /* half of a surrogate pair */
    while (p < end) {
        bool escaped = *p == '\\' && !(p + 1 < end && p[1] == '\\');
        if (!escaped) {
            if (first)
                return bad_pair(err);
            p += *p == '\\';
            buf_put_u8(out, *p++);
            continue;
        }
        p++;
        int64_t c = take_escape(&p, end);
        if (c < 0) {
            err_set(err, ERR_SYNTAX_ERROR, "invalid Unicode escape");
            return err_hint(err, "Unicode escapes must be \\XXXX, \\+XXXXXX, \\uXXXX, or "
                                 "\\UXXXXXXXX.");
        }
        if (c == 0 || c > 0x10ffff)
            return err_set(err, ERR_INVALID_PARAMETER_VALUE, "invalid Unicode code point: %04X",
                           (unsigned)c);
        bool low = c >= 0xdc00 && c < 0xe000;
        if (low != (first != 0))
            return bad_pair(err);
        if (c >= 0xd800 && c < 0xdc00) {
            first = c;
            continue;
        }
        if (low)
            c = 0x10000 + ((first - 0xd800) << 10) + (c - 0xdc00);
        first = 0;
        uint8_t utf8[4];
        buf_put(out, utf8, text_encode((uint32_t)c, utf8));
    }
    return first ? bad_pair(err) : 0;
}

static int write_unescaped(struct func_call *call, uint32_t row, struct buf *text, struct err *err)
{
    const struct bytes_view *v = arg_bytes(call, 0, row);
    return unescape(view_data(v), view_data(v) + v->len, text, err);
}

KERNEL(unistr)
{
    return kern_write_texts(call, write_unescaped, err);
}
