/* digits.h: the prefixes 0x, 0o and 0b of integers, and underscores between digits. */
#ifndef CAIRN_TYPES_TYPE_SCALAR_DIGITS_H
#define CAIRN_TYPES_TYPE_SCALAR_DIGITS_H

#include <stddef.h>

/* Returns the value of a hexadecimal digit, or 16 for any other character. */
static inline int digits_value(char c)
{
    return c >= '0' && c <= '9'                 ? c - '0'
           : (c | 32) >= 'a' && (c | 32) <= 'f' ? (c | 32) - 'a' + 10
                                                : 16;
}

/* Returns the base that the two characters at `p` select, or 10 if they are no prefix. */
static inline int digits_base(const char *p, const char *end)
{
    int letter = end - p >= 2 && *p == '0' ? p[1] | 32 : 0;
    return letter == 'x' ? 16 : letter == 'o' ? 8 : letter == 'b' ? 2 : 10;
}

/* Consumes one digit, and an underscore before it if `may_separate` is set. Returns its value, or
 * -1 without moving *at if no digit of the base follows. */
static inline int digits_take(const char **at, const char *end, int base, bool may_separate)
{
    const char *p = *at + (may_separate && *at < end && **at == '_');
    if (p == end || digits_value(*p) >= base)
        return -1;
    *at = p + 1;
    return digits_value(*p);
}

/* Returns true if the text of a number has an underscore or a prefix. */
static inline bool digits_have_new_form(const char *text, size_t len)
{
    for (size_t i = 0; i < len; i++)
        if (text[i] > '9' && (text[i] == '_' || (i && digits_base(text + i - 1, text + len) != 10)))
            return true;
    return false;
}

#endif
