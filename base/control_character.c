/* control_character.c: finds and escapes terminal control characters in UTF-8 text. */
#include "base/control_character.h"

size_t control_character_size(const void *text, size_t len)
{
    const uint8_t *bytes = text;
    if (len > 0 && (bytes[0] < 0x20 || bytes[0] == 0x7f))
        return 1;
    return len > 1 && bytes[0] == 0xc2 && bytes[1] >= 0x80 && bytes[1] <= 0x9f ? 2 : 0;
}

void control_character_escape(const char *text, size_t len, struct buf *out)
{
    for (size_t at = 0; at < len;) {
        bool is_layout = text[at] == '\t' || text[at] == '\n';
        size_t size = is_layout ? 0 : control_character_size(text + at, len - at);
        if (size)
            buf_printf(out, "\\u%04x", (uint8_t)text[at + size - 1]);
        else
            buf_put_u8(out, (uint8_t)text[at]);
        at += size ? size : 1;
    }
}
