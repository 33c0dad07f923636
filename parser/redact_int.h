/* redact_int.h: finds the ends of quotes and comments in text that need not be valid SQL. */
#ifndef CAIRN_PARSER_REDACT_INT_H
#define CAIRN_PARSER_REDACT_INT_H

#include <ctype.h>
#include <string.h>

static inline bool is_word_byte(char c)
{
    return isalnum((unsigned char)c) || c == '_' || (unsigned char)c > 127;
}

/* Returns the position after the quoted token that starts at `at`, or `end` if the quote is not
 * closed. */
static inline const char *skip_quoted(const char *at, const char *end, bool escapes)
{
    char quote = *at++;
    for (; at < end; at++) {
        if ((escapes && *at == '\\') || (*at == quote && at + 1 < end && at[1] == quote))
            at++;
        else if (*at == quote)
            return at + 1;
    }
    return end;
}

/* Returns the position after a dollar-quoted string ($tag$ ... $tag$), or `at` if none starts
 * there. */
static inline const char *skip_dollars(const char *at, const char *end)
{
    const char *tag_end = at + 1;
    while (tag_end < end && is_word_byte(*tag_end))
        tag_end++;
    if (tag_end == end || *tag_end != '$' || isdigit((unsigned char)at[1]))
        return at;
    size_t len = (size_t)(++tag_end - at);
    const char *closing = memmem(tag_end, (size_t)(end - tag_end), at, len);
    return closing ? closing + len : end;
}

/* Returns the position after the comment that starts at `at`, or `at` if none starts there. */
static inline const char *skip_comment(const char *at, const char *end)
{
    if (end - at > 1 && at[0] == '-' && at[1] == '-') {
        while (at < end && *at != '\n' && *at != '\r')
            at++;
        return at;
    }
    for (int depth = 0; end - at > 1;) {
        int step = (at[0] == '/' && at[1] == '*') - (depth && at[0] == '*' && at[1] == '/');
        depth += step;
        at += step ? 2 : depth > 0;
        if (!depth)
            return at;
        if (end - at < 2)
            return end;
    }
    return at;
}

#endif
