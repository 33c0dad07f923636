/* redact.c: hides constants in statement text. */
#include "parser/redact.h"

#include <ctype.h>
#include <string.h>

#include "base/utf8.h"
#include "parser/redact_int.h"

static const char *skip_word(const char *at, const char *end, bool is_number)
{
    for (at++; at < end && (is_word_byte(*at) || *at == (is_number ? '.' : '$'));)
        at++;
    return at;
}

static bool follows_escape_prefix(const char *text, const char *quote)
{
    return quote > text && (quote[-1] | ' ') == 'e' &&
           (quote == text + 1 || !(is_word_byte(quote[-2]) || quote[-2] == '$'));
}

/* Appends a token, truncated to 128 bytes. The lexer uses only the first 63 bytes of a name, and
 * escaped quotes can double that length. */
static void put_token(const char *at, size_t len, struct buf *out)
{
    enum { TOKEN_BYTES_MAX = 128 };
    size_t kept = utf8_cut(at, len, TOKEN_BYTES_MAX);
    buf_put(out, at, kept);
    buf_put_text(out, kept < len && *at == '"' ? "\"" : "");
}

bool redact_constants(const char *text, size_t len, size_t out_max, struct buf *out)
{
    bool has_gap = false;
    for (const char *at = text, *end = text + len, *next; at < end; at = next) {
        bool is_constant = true;
        next = isspace((unsigned char)*at) ? at + 1 : skip_comment(at, end);
        if (next != at) {
            has_gap = out->len > 0;
            continue;
        }
        if (*at == '\'') {
            next = skip_quoted(at, end, follows_escape_prefix(text, at));
        } else if (*at != '$' || (next = skip_dollars(at, end)) == at) {
            is_constant = isdigit((unsigned char)*at);
            next = *at == '"'                        ? skip_quoted(at, end, false)
                   : is_word_byte(*at) || *at == '$' ? skip_word(at, end, is_constant)
                                                     : at + 1;
        }
        size_t before = out->len;
        buf_put_text(out, has_gap ? " " : "");
        put_token(is_constant ? "?" : at, is_constant ? 1 : (size_t)(next - at), out);
        has_gap = false;
        if (out->len > out_max) {
            out->len = before;
            return false;
        }
    }
    return true;
}
