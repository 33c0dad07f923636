#include "base/json_writer.h"

#include <assert.h>
#include <string.h>

#include "base/control_character.h"
#include "base/utf8.h"

void json_string_put(struct buf *out, const char *text, size_t len)
{
    bool is_utf8 = utf8_valid_prefix(text, len) == len;
    buf_put_u8(out, '"');
    for (const unsigned char *c = (const unsigned char *)text, *end = c + len; c < end; c++) {
        size_t control_size = control_character_size(c, (size_t)(end - c));
        c += control_size > 1;
        if (*c == '"' || *c == '\\')
            buf_printf(out, "\\%c", *c);
        else if (control_size || (*c > '~' && !is_utf8))
            buf_printf(out, "\\u%04x", *c);
        else
            buf_put_u8(out, *c);
    }
    buf_put_u8(out, '"');
}

/* Appends the conversion at the start of `format`, and returns its length. */
static size_t put_conversion(struct buf *out, const char *format, va_list *args)
{
    char spec[16] = "";
    size_t len = strcspn(format, "cdfgsux") + 1;
    assert(len < sizeof spec && format[len - 1]);
    memcpy(spec, format, len);
    int precision = strchr(spec, '*') ? va_arg(*args, int) : -1;
    /* The compiler has checked the format at the call of json_printf. */
#pragma GCC diagnostic push
#pragma GCC diagnostic ignored "-Wformat-nonliteral"
    /* NOLINTBEGIN(bugprone-branch-clone): each branch takes an argument of another type */
    if (strchr(spec, 's'))
        buf_printf(out, "%.*s", precision, va_arg(*args, const char *));
    else if (strchr(spec, '*'))
        buf_printf(out, spec, precision, va_arg(*args, double));
    else if (strpbrk(spec, "fg"))
        buf_printf(out, spec, va_arg(*args, double));
    else if (strpbrk(spec, "lz"))
        buf_printf(out, spec, va_arg(*args, uint64_t));
    else
        buf_printf(out, spec, va_arg(*args, int));
    /* NOLINTEND(bugprone-branch-clone) */
#pragma GCC diagnostic pop
    return len;
}

void json_vprintf(struct buf *out, const char *format, va_list args)
{
    static const char quoted[] = "\"%s\"";
    va_list rest;
    va_copy(rest, args);
    while (*format) {
        if (*format == '"' && strncmp(format, quoted, strlen(quoted)) == 0) {
            const char *text = va_arg(rest, const char *);
            if (text)
                json_string_put(out, text, strlen(text));
            else
                buf_put_text(out, "null");
            format += strlen(quoted);
        } else if (*format == '%') {
            format += put_conversion(out, format, &rest);
        } else {
            buf_put_u8(out, (uint8_t)*format++);
        }
    }
    va_end(rest);
}

void json_printf(struct buf *out, const char *format, ...)
{
    va_list args;
    va_start(args, format);
    json_vprintf(out, format, args);
    va_end(args);
}

void json_put_member(struct buf *out, const char *name, const char *text)
{
    bool is_first = !out->len || out->data[out->len - 1] == '{';
    if (text)
        json_printf(out, "%s\"%s\":\"%s\"", is_first ? "" : ",", name, text);
}
