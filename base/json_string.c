#include "base/json_string.h"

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
