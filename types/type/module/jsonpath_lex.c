/* The lexer for jsonpath expressions. */
#include "types/type/module/jsonpath_lex.h"

#include "base/hex.h"
#include "base/runtime/compute.h"
#include "types/type/scalar/digits.h"
#include "types/type/scalar/text.h"
#include "types/type/type_module.h"

int path_lex_error(const struct path_lexer *l, const char *what, struct err *err)
{
    if (l->start == l->end)
        return err_set(err, ERR_SYNTAX_ERROR, "%s at end of jsonpath input", what);
    return err_set(err, ERR_SYNTAX_ERROR, "%s at or near \"%.*s\" of jsonpath input", what,
                   err_shown((size_t)(l->at - l->start)), l->start);
}

static bool take(struct path_lexer *l, const char *text)
{
    size_t len = strlen(text);
    bool found = (size_t)(l->end - l->at) >= len && memcmp(l->at, text, len) == 0;
    l->at += found ? len : 0;
    return found;
}

static bool is_at_word(const struct path_lexer *l)
{
    return l->at < l->end && !strchr("?%$.[]{}()|&!=<>@#,*:-+/\" \t\n\r\f", *l->at);
}

/* Consumes up to `most` hexadecimal digits and returns their value, or -1 if there are fewer than
 * `least`. */
static int32_t take_hex(struct path_lexer *l, int least, int most)
{
    int32_t value = 0;
    int n = 0;
    for (; n < most && l->at < l->end && hex_value(*l->at) >= 0; n++)
        value = value << 4 | hex_value(*l->at++);
    return n < least ? -1 : value;
}

/* Parses the XXXX or {X...} that follows "\u". Returns the code point, or -1 if it is malformed. */
static int32_t take_code(struct path_lexer *l)
{
    if (!take(l, "{"))
        return take_hex(l, 4, 4);
    int32_t code = take_hex(l, 1, 6);
    return take(l, "}") ? code : -1;
}

static int read_code(struct path_lexer *l, bool is_byte, struct err *err)
{
    int32_t code = is_byte ? take_hex(l, 2, 2) : take_code(l);
    if (code < 0)
        return path_lex_error(
            l, is_byte ? "invalid hex character sequence" : "invalid unicode sequence", err);
    if (code >= 0xd800 && code < 0xe000) {
        int32_t low = code < 0xdc00 && take(l, "\\u") ? take_code(l) : -1;
        if (low < 0xdc00 || low >= 0xe000) {
            err_set(err, ERR_INVALID_TEXT_REPRESENTATION, "invalid input syntax for type jsonpath");
            return err_detail(err, "Unicode low surrogate must follow a high surrogate.");
        }
        code = 0x10000 + ((code & 0x3ff) << 10) + (low & 0x3ff);
    }
    if (code == 0) {
        err_set(err, ERR_UNTRANSLATABLE_CHARACTER, "unsupported Unicode escape sequence");
        return err_detail(err, "\\u0000 cannot be converted to text.");
    }
    if (code > 0x10ffff)
        return err_set(err, ERR_SYNTAX_ERROR, "invalid Unicode code point");
    uint8_t bytes[4];
    buf_put(&l->value, bytes, text_encode((uint32_t)code, bytes));
    return 0;
}

static int read_characters(struct path_lexer *l, bool quoted, struct err *err)
{
    static const char letters[] = "bfnrtv", meanings[] = "\b\f\n\r\t\v";
    for (size_t i = 0; quoted ? !take(l, "\"") : is_at_word(l); i++) {
        bool escaped = take(l, "\\");
        if (l->at == l->end) {
            l->start = l->end;
            return path_lex_error(
                l, escaped ? "unexpected end after backslash" : "unexpected end of quoted string",
                err);
        }
        char c = *l->at++;
        const char *letter = escaped ? strchr(letters, c) : NULL;
        int rc = compute_byte(i) ? compute_check(1, err) : 0;
        if (!rc && escaped && (c == 'u' || c == 'x'))
            rc = read_code(l, c == 'x', err);
        else
            buf_put_u8(&l->value, (uint8_t)(letter ? meanings[letter - letters] : c));
        if (rc)
            return rc;
    }
    return 0;
}

static bool take_digits(struct path_lexer *l, int base)
{
    size_t count = 0;
    while (!compute_byte(count) && digits_take(&l->at, l->end, base, count > 0) >= 0)
        count++;
    return count > 0;
}

static int read_number(struct path_lexer *l, struct err *err)
{
    int base = digits_base(l->at, l->end);
    if (base != 10) {
        l->at += 2;
        if (!take_digits(l, base))
            return path_lex_error(l, "trailing junk after numeric literal", err);
    } else if (!take(l, "0")) {
        take_digits(l, base);
    }
    if (base == 10 && take(l, "."))
        take_digits(l, base);
    if (base == 10 && (take(l, "e") || take(l, "E"))) {
        bool has_sign = take(l, "+") || take(l, "-");
        if (!take_digits(l, base))
            return path_lex_error(
                l, has_sign ? "invalid numeric literal" : "trailing junk after numeric literal",
                err);
    }
    if (is_at_word(l)) {
        l->at += text_char_len((const uint8_t *)l->at, (const uint8_t *)l->end);
        return path_lex_error(l, "trailing junk after numeric literal", err);
    }
    buf_put(&l->value, l->start, (size_t)(l->at - l->start));
    return 0;
}

static int skip_blanks(struct path_lexer *l, struct err *err)
{
    for (;;) {
        l->at = form_skip_spaces(l->at, l->end);
        if (!take(l, "/*"))
            return compute_check(1, err);
        for (; !take(l, "*/"); l->at++) {
            l->start = l->at;
            if (l->at == l->end || compute_byte((size_t)(l->end - l->at)))
                return path_lex_error(l, "unexpected end of comment", err);
        }
    }
}

int path_lex(struct path_lexer *l, struct err *err)
{
    static const char *const pairs[] = {"&&", "||", "**", "<=", ">=", "==", "!=", "<>"};
    int rc = skip_blanks(l, err);
    const char *p = l->start = l->at;
    buf_reset(&l->value);
    l->token = PATH_END;
    if (rc || p == l->end)
        return rc;
    l->token = PATH_NUMBER;
    if (form_is_digit(*p) || (*p == '.' && p + 1 < l->end && form_is_digit(p[1])))
        return read_number(l, err);
    bool named = take(l, "$"), quoted = take(l, "\"");
    l->token = named ? PATH_NAMED : quoted ? PATH_STRING : PATH_WORD;
    if (quoted || is_at_word(l))
        return read_characters(l, quoted, err);
    l->token = PATH_SIGN;
    for (size_t i = 0; l->at == p && i < sizeof pairs / sizeof *pairs; i++)
        take(l, pairs[i]);
    l->at += l->at == p;
    bool is_unequal = l->at - p == 2 && memcmp(p, "<>", 2) == 0;
    buf_put(&l->value, is_unequal ? "!=" : p, (size_t)(l->at - p));
    return 0;
}
