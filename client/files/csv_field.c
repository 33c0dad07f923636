/* csv_field.c: quotes fields and disarms formulas. */
#include "client/files/csv_field.h"

static bool is_among(char byte, const char *set)
{
    return byte && strchr(set, byte);
}

bool csv_field_is_formula(const char *text, size_t len)
{
    for (; len && *text == ' '; len--)
        text++;
    /* Some spreadsheets also accept the full-width forms of the four signs. */
    if (len >= 3 && memcmp(text, "\xef\xbc", 2) == 0)
        return is_among(text[2], "\x9d\x8b\x8d\xa0");
    return len && is_among(*text, "=+-@\t\r\n");
}

bool csv_field_needs_quotes(const char *text, size_t len, char delimiter)
{
    bool is_quoted = !len || *text == ' ' || *text == '\\' || text[len - 1] == ' ';
    for (size_t i = 0; i < len && !is_quoted; i++)
        is_quoted = text[i] == delimiter || is_among(text[i], "\",;|\t\r\n");
    return is_quoted;
}

void csv_field_put(struct buf *out, const char *text, size_t len, char delimiter, bool is_guarded)
{
    if (!text)
        return;
    bool is_quoted = csv_field_needs_quotes(text, len, delimiter);
    buf_put(out, "\"", is_quoted);
    buf_put(out, "'", is_guarded && csv_field_is_formula(text, len));
    for (size_t i = 0; i < len; i++) {
        buf_put(out, "\"", text[i] == '"');
        buf_put_u8(out, text[i]);
    }
    buf_put(out, "\"", is_quoted);
}
