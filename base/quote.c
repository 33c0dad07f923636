#include "base/quote.h"

void quote_put(struct buf *out, const void *text, size_t len, char mark, char escape)
{
    const char *bytes = text;
    buf_put_u8(out, (uint8_t)mark);
    for (size_t i = 0; i < len; i++) {
        if (bytes[i] == mark || bytes[i] == escape)
            buf_put_u8(out, (uint8_t)escape);
        buf_put_u8(out, (uint8_t)bytes[i]);
    }
    buf_put_u8(out, (uint8_t)mark);
}
