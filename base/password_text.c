/* password_text.c: searches a command for the signs of a password. */
#include "base/password_text.h"

#include <ctype.h>
#include <string.h>
#include <strings.h>

enum { SEARCHED_BYTES_MAX = 256 << 10, GAP_BYTES_MAX = 512 };
enum { LDAP_W_AT = 12 }; /* The position of the letter w in "ldapbindpasswd". */

static bool is_word_byte(char c)
{
    return isalnum((unsigned char)c) || c == '_';
}

static bool starts_with(const char *at, const char *end, const char *prefix)
{
    size_t len = strlen(prefix);
    return (size_t)(end - at) >= len && (*at | ' ') == (*prefix | ' ') &&
           strncasecmp(at, prefix, len) == 0;
}

/* Returns the position after `word`, or NULL if that word is not at `at`. */
static const char *skip_word(const char *at, const char *end, const char *word)
{
    if (!starts_with(at, end, word))
        return NULL;
    at += strlen(word);
    return at == end || !is_word_byte(*at) ? at : NULL;
}

/* Skips white space and comments. The limit keeps a search from taking quadratic time. */
static const char *skip_gap(const char *at, const char *end)
{
    bool is_line_comment = false;
    end = end - at > GAP_BYTES_MAX ? at + GAP_BYTES_MAX : end;
    for (int depth = 0; at < end; at++) {
        if (is_line_comment) {
            is_line_comment = *at != '\n' && *at != '\r';
        } else if (starts_with(at, end, "/*") || (depth && starts_with(at, end, "*/"))) {
            depth += *at++ == '/' ? 1 : -1;
        } else if (!depth && starts_with(at, end, "--")) {
            is_line_comment = true;
        } else if (!depth && !isspace((unsigned char)*at)) {
            break;
        }
    }
    return at;
}

static bool is_string_start(const char *at, const char *end)
{
    return *at == '\'' || (*at == '$' && !(end - at > 1 && isdigit((unsigned char)at[1])));
}

/* `word_end` is the position after the word "password". */
static bool precedes_value(const char *word_end, const char *end)
{
    const char *after = word_end + starts_with(word_end, end, "\"");
    const char *at = skip_gap(after, end);
    if (at == end)
        return false;
    if (at - after == GAP_BYTES_MAX || is_string_start(at, end) || starts_with(at, end, "e'") ||
        starts_with(at, end, "u&") || (at > after && (*at == '%' || *at == '\\')))
        return true;
    if (*at == ':')
        return !starts_with(at, end, "::");
    if (*at != '=')
        return false;
    at = skip_gap(at + 1, end);
    return at < end && (*at != '$' || is_string_start(at, end));
}

static bool is_role_command(const char *at, const char *end)
{
    const char *verb_end = skip_word(at, end, "create");
    verb_end = verb_end ? verb_end : skip_word(at, end, "alter");
    if (!verb_end)
        return false;
    at = skip_gap(verb_end, end);
    return skip_word(at, end, "role") || skip_word(at, end, "user") || skip_word(at, end, "group");
}

/* Only SET and VALID UNTIL take a string, so any other string follows a misspelled PASSWORD. */
static bool has_unexplained_string(const char *at, const char *end)
{
    for (; at && at < end && *at != ';'; at += at != NULL) {
        if (is_string_start(at, end))
            return true;
        if (is_word_byte(*at))
            continue;
        if (skip_word(at + 1, end, "set"))
            return false;
        const char *time = skip_word(at + 1, end, "until");
        time = time ? skip_gap(time, end) : end;
        if (starts_with(time, end, "'"))
            at = memchr(time + 1, '\'', (size_t)(end - time - 1));
    }
    return false;
}

static bool has_uri_password(const char *at, const char *end)
{
    while ((at = memchr(at, '/', (size_t)(end - at)))) {
        if (!starts_with(at++, end, "//"))
            continue;
        bool has_colon = false;
        for (at++; at < end && !strchr("/'\" \t\r\n", *at); at++) {
            if (*at == '@' && has_colon)
                return true;
            has_colon |= *at == ':';
        }
    }
    return false;
}

/* Few statements contain a slash, so the others are not searched for the word. */
static bool has_client_secret(const char *text, size_t len)
{
    return memchr(text, '/', len) && memmem(text, len, "client_secret=", strlen("client_secret="));
}

bool password_text_is_secret(const char *text, size_t len)
{
    if (!len)
        return false;
    const char *end = text + (len < SEARCHED_BYTES_MAX ? len : SEARCHED_BYTES_MAX);
    bool has_word = false;
    /* Every statement passes here, so the search looks for the word's rarest letter. */
    for (const char *letter = "wW"; *letter; letter++)
        for (const char *at = text; (at = memchr(at, *letter, (size_t)(end - at))); at++) {
            const char *word_end = at - text >= 4 ? skip_word(at - 4, end, "password") : NULL;
            if (word_end && precedes_value(word_end, end))
                return true;
            if (at - text >= LDAP_W_AT && starts_with(at - LDAP_W_AT, end, "ldapbindpasswd"))
                return true;
            has_word |= word_end != NULL;
        }
    for (const char *at = text; has_word && at < end; at++)
        if (is_role_command(at, end))
            return true;
    const char *first = skip_gap(text, end);
    return (is_role_command(first, end) && has_unexplained_string(first, end)) ||
           has_uri_password(text, end) || has_client_secret(text, (size_t)(end - text));
}

void password_text_hide(char *text)
{
    const char *end = text + strlen(text);
    for (char *at = text; at < end; at++) {
        bool is_word = skip_word(at, end, "password") != NULL;
        if (!is_word && !is_string_start(at, end) && !starts_with(at, end, "//"))
            continue;
        const char *mark = is_word ? " ?" : "?";
        for (at += is_word ? strlen("password") : 0; at < end && *mark;)
            *at++ = *mark++;
        *at = 0;
        return;
    }
}
