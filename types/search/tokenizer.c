/* The default text search parser, which splits a text into tokens. */
#include "types/search/tokenizer.h"

#include <strings.h>

#include "base/runtime/compute.h"
#include "types/func/kern.h"
#include "types/type/scalar/text.h"
#include "types/type/type_module.h"

const struct token_info token_infos[TOKEN_COUNT] = {
    {0},
#define TOKEN(NAME, alias, description, fate) {alias, description, FATE_##fate},
#include "types/search/token.def"
#undef TOKEN
};

/* ---- characters ------------------------------------------------------------------------------ */

enum {
    ASCII = 1,
    DIGIT = 2,
    FOREIGN = 4, /* A letter outside ASCII. */
    MARK = 8,    /* A combining mark, such as an accent, that belongs to the preceding letter. */
    SPACE = 16,
    OTHER = 32,
    LETTER = ASCII | FOREIGN,
    ALNUM = LETTER | DIGIT,
};

static bool is_mark(uint32_t c)
{
    static const uint32_t ranges[][2] = {
        {0x300, 0x36f},   {0x483, 0x489},   {0x591, 0x5bd},   {0x900, 0x963},   {0x981, 0x9e3},
        {0xa01, 0xdf3},   {0xe47, 0xe4e},   {0x1ab0, 0x1aff}, {0x1dc0, 0x1dff}, {0x20d0, 0x20ff},
        {0x3099, 0x309a}, {0xfe00, 0xfe0f}, {0xfe20, 0xfe2f}};
    for (size_t i = 0; i < sizeof ranges / sizeof *ranges; i++)
        if (c >= ranges[i][0] && c <= ranges[i][1])
            return true;
    return false;
}

static uint32_t class_of_foreign(const struct tokenizer *t, const uint8_t *p)
{
    uint32_t len, c = text_decode(p, t->end, &len);
    return t->has_c_locale || text_is_alnum_char(c) ? FOREIGN : is_mark(c) ? MARK : OTHER;
}

/* Returns the class of the character at p, or 0 at the end of the text. */
static inline uint32_t class_at(const struct tokenizer *t, const uint8_t *p)
{
    if (p >= t->end)
        return 0;
    return (*p | 32) >= 'a' && (*p | 32) <= 'z' ? ASCII
           : *p >= 0x80                         ? class_of_foreign(t, p)
           : form_is_digit(*p)                  ? DIGIT
           : form_is_space(*p)                  ? SPACE
                                                : OTHER;
}

static inline const uint8_t *next_char(const struct tokenizer *t, const uint8_t *p)
{
    return p + (*p < 0x80 ? 1 : text_char_len(p, t->end));
}

/* Returns true if the character at p belongs to one of `classes` or appears in `signs`. */
static inline bool is_at(const struct tokenizer *t, const uint8_t *p, uint32_t classes,
                         const char *signs)
{
    return p < t->end && ((class_at(t, p) & classes) || (*signs && *p && strchr(signs, *p)));
}

static const uint8_t *skip(const struct tokenizer *t, const uint8_t *p, uint32_t classes,
                           const char *signs)
{
    for (size_t i = 0; is_at(t, p, classes, signs) && !compute_byte(i); i++)
        p = next_char(t, p);
    return p;
}

static inline bool has_text(const struct tokenizer *t, const uint8_t *p, const char *text)
{
    size_t len = strlen(text);
    return (size_t)(t->end - p) >= len && (*p | 32) == (*text | 32) &&
           strncasecmp((const char *)p, text, len) == 0;
}

/* A candidate token that starts at t->at. */
struct found {
    const uint8_t *end; /* The end of the token, or NULL if there is no match. */
    enum token_kind kind;
};

/* ---- markup ---------------------------------------------------------------------------------- */

static const uint8_t *read_entity(const struct tokenizer *t, const uint8_t *p)
{
    const uint8_t *name = p + (has_text(t, p, "#x") ? 2 : has_text(t, p, "#")), *end = name;
    if (name > p)
        end = skip(t, name, DIGIT, name == p + 2 ? "abcdefABCDEF" : "");
    else if (is_at(t, p, ASCII, ":_"))
        end = skip(t, p, ALNUM, ":_.-");
    return end > name && has_text(t, end, ";") ? end + 1 : NULL;
}

static const uint8_t *read_attributes(const struct tokenizer *t, const uint8_t *p)
{
    for (;; p++) {
        p = skip(t, p, ASCII | DIGIT | SPACE, "=-_#/:.&?%~");
        if (!is_at(t, p, 0, "'\""))
            return has_text(t, p, ">") ? p + 1 : NULL;
        const uint8_t *quote = p++;
        for (size_t i = 0; p < t->end && *p != *quote && !compute_byte(i); i++)
            p += *p == '\\' && p + 1 < t->end ? 2 : 1;
        if (compute_over(COMPUTE_BYTES(p - quote)) || p == t->end)
            return NULL;
    }
}

/* Reads an XML or HTML tag or comment. p points just after the "<". Returns the end of the tag, or
 * NULL if there is no valid tag. */
static const uint8_t *read_tag(struct tokenizer *t, const uint8_t *p)
{
    if (has_text(t, p, "!--")) {
        const uint8_t *end = kern_find(p + 3, t->end, "-->", 3);
        compute_tick(COMPUTE_BYTES((end ? end : t->end) - p));
        return end ? end + 3 : NULL;
    }
    if (has_text(t, p, "!d") || (has_text(t, p, "?x") && p[1] == 'x'))
        return read_attributes(t, p + 2);
    bool closes = has_text(t, p, "/");
    const uint8_t *name = p + closes;
    if (!is_at(t, name, ASCII, closes ? "" : ":_"))
        return NULL;
    p = skip(t, name, ALNUM, ":_.-");
    if (!is_at(t, p, SPACE, ">"))
        return has_text(t, p, "/>") ? p + 2 : NULL;
    if (has_text(t, name, p - name == 6 ? "script" : "style") && p - name <= 6)
        t->in_script = !closes;
    return read_attributes(t, p);
}

/* ---- hosts, addresses, paths ----------------------------------------------------------------- */

/* Scans labels separated by ".", "-" or "_", and returns the end of the host name, or NULL if there
 * is none. A host name ends with a dot and two or more letters, optionally followed by a port. Sets
 * *stop to the end of the labels. */
static const uint8_t *read_host(const struct tokenizer *t, const uint8_t *p, const uint8_t **stop)
{
    const uint8_t *host = NULL;
    for (p = skip(t, p, ASCII | DIGIT, "");
         is_at(t, p, 0, ".-_") && is_at(t, p + 1, ASCII | DIGIT, "") && !compute_over(1);) {
        const uint8_t *letters = skip(t, p + 1, ASCII, "");
        if (*p == '.' && letters - p > 2 && !is_at(t, letters, DIGIT, ""))
            host = letters;
        p = skip(t, letters, ASCII | DIGIT, "");
    }
    *stop = p;
    return host && has_text(t, host, ":") && is_at(t, host + 1, DIGIT, "")
               ? skip(t, host + 1, DIGIT, "")
               : host;
}

/* Reads the "@host" part of an email address at p. The result has no end if it is missing. */
static struct found read_email(const struct tokenizer *t, const uint8_t *p)
{
    const uint8_t *stop;
    bool may = has_text(t, p, "@") && is_at(t, p + 1, ASCII | DIGIT, "");
    return (struct found){may ? read_host(t, p + 1, &stop) : NULL, TOKEN_EMAIL};
}

/* Reads a host name, a URL or an email address at t->at. */
static struct found read_address(struct tokenizer *t)
{
    if (t->at < t->no_host_before)
        return (struct found){0};
    const uint8_t *stop, *host = read_host(t, t->at, &stop);
    struct found email = read_email(t, stop);
    if (email.end)
        return email;
    if (!host)
        t->no_host_before = stop;
    if (!host || !has_text(t, host, "/"))
        return (struct found){host, TOKEN_HOST};
    const uint8_t *end = skip(t, host + 1, ASCII | DIGIT, "!#$%&'()*+,-./:;=?@[]_~");
    if (end == host + 1)
        return (struct found){host, TOKEN_HOST};
    t->path = host;
    t->path_end = end;
    return (struct found){end, TOKEN_URL};
}

/* Reads a file path. p points to a "/", "~" or "." that leads to a name, possibly through more such
 * characters. */
static struct found read_file(const struct tokenizer *t, const uint8_t *p, bool after_name)
{
    const uint8_t *end = NULL;
    for (bool after_slash = false; p < t->end && !compute_over(1);) {
        bool is_slash = *p == '/', name_next = is_at(t, p + 1, ASCII | DIGIT, "_");
        if (name_next && (is_slash || (*p == '~' && !after_name) ||
                          (*p == '.' && (after_name || after_slash)))) {
            end = p = skip(t, p + 1, ASCII | DIGIT, "_-");
            after_name = true;
            continue;
        }
        bool is_parent = has_text(t, p, "..");
        if (is_slash ? !is_at(t, p + 1, 0, ".~") : after_name || !is_at(t, p, 0, ".~"))
            break;
        p += 1 + is_parent;
        if (is_parent && (p == t->end || is_at(t, p, SPACE, "/")))
            end = p;
        if (!is_slash && !has_text(t, p, "/"))
            break;
        after_slash = is_slash;
        after_name = false;
    }
    return (struct found){end, TOKEN_FILE};
}

/* ---- numbers --------------------------------------------------------------------------------- */

static bool has_fraction(const struct tokenizer *t, const uint8_t *p)
{
    return has_text(t, p, ".") && is_at(t, p + 1, DIGIT, "");
}

static struct found read_exponent(const struct tokenizer *t, const uint8_t *p)
{
    if (!has_text(t, p, "e"))
        return (struct found){0};
    p += 1 + is_at(t, p + 1, 0, "+-");
    return (struct found){is_at(t, p, DIGIT, "") ? skip(t, p, DIGIT, "") : NULL, TOKEN_SCIENTIFIC};
}

/* Reads the rest of a number or version. p points just after the leading digits. */
static struct found read_number(const struct tokenizer *t, const uint8_t *p, enum token_kind whole)
{
    uint32_t fractions = 0;
    for (; has_fraction(t, p) && !compute_over(1); fractions++)
        p = skip(t, p + 1, DIGIT, "");
    if (fractions > 1) /* A version number cannot have a sign. */
        return whole == TOKEN_SIGNED ? (struct found){t->at + 1, TOKEN_BLANK}
                                     : (struct found){p, TOKEN_VERSION};
    struct found f = read_exponent(t, p);
    return f.end ? f : (struct found){p, fractions ? TOKEN_DECIMAL : whole};
}

/* ---- words ----------------------------------------------------------------------------------- */

/* Skips letters, combining marks and digits, adds their classes to *seen, and returns the end. */
static const uint8_t *read_letters(const struct tokenizer *t, const uint8_t *p, uint32_t *seen)
{
    uint32_t class;
    for (size_t i = 0; ((class = class_at(t, p)) & (ALNUM | MARK)) && !compute_byte(i); i++) {
        *seen |= class;
        p = next_char(t, p);
    }
    return p;
}

/* Returns true if a part of a hyphenated word starts at p. A part cannot consist only of digits. */
static bool is_part(const struct tokenizer *t, const uint8_t *p)
{
    return is_at(t, p, ALNUM, "") && is_at(t, skip(t, p, DIGIT, ""), LETTER | MARK, "");
}

static enum token_kind by_letters(uint32_t seen, enum token_kind ascii, enum token_kind letters,
                                  enum token_kind with_digits)
{
    return seen & DIGIT ? with_digits : seen == ASCII ? ascii : letters;
}

/* Tries the tokens that contain more than a word, in their order of precedence. The leading letters
 * and digits stop at `end`, and `seen` has their classes. The result has no end if none matches. */
static struct found read_structured(struct tokenizer *t, const uint8_t *end, uint32_t seen)
{
    bool continues = end < t->end && *end != ' ';
    struct found f = {0};
    if (form_is_digit(*t->at))
        f = read_exponent(t, skip(t, t->at, DIGIT, ""));

    bool may_be_address = *t->at < 0x80 && (continues || seen & (FOREIGN | MARK));
    if (!f.end && may_be_address)
        f = read_address(t);
    if (f.end || !continues)
        return f;

    if (seen & DIGIT)
        f = read_email(t, end);
    else if (seen == ASCII && has_text(t, end, "://"))
        f = (struct found){end + 3, TOKEN_PROTOCOL};
    if (f.end)
        return f;

    /* After digits alone, a period belongs to a number. */
    bool may_be_file = seen == DIGIT ? *end == '/' : seen == ASCII || seen & DIGIT;
    return may_be_file ? read_file(t, end, true) : f;
}

/* Returns whether the text ends at `p`, or has a space there or after one ASCII character. */
static bool is_word_break(const struct tokenizer *t, const uint8_t *p)
{
    if (p >= t->end || *p == ' ')
        return true;
    return *p < 0x80 && p + 1 < t->end && p[1] == ' ';
}

/* Reads a token that begins with a letter or a digit. */
static struct found read_word(struct tokenizer *t)
{
    uint32_t seen = 0;
    const uint8_t *end = read_letters(t, t->at, &seen);
    if (seen == ASCII && is_word_break(t, end))
        return (struct found){end, TOKEN_ASCII_WORD};

    struct found structured = read_structured(t, end, seen);
    if (structured.end)
        return structured;
    if (seen == DIGIT)
        return read_number(t, end, TOKEN_UNSIGNED);

    while (has_text(t, end, "-") && is_part(t, end + 1) && !compute_over(1)) {
        end = read_letters(t, end + 1, &seen);
        t->in_compound = true;
    }
    return (struct found){
        end, t->in_compound
                 ? by_letters(seen, TOKEN_ASCII_COMPOUND, TOKEN_COMPOUND, TOKEN_NUM_COMPOUND)
                 : by_letters(seen, TOKEN_ASCII_WORD, TOKEN_WORD, TOKEN_NUM_WORD)};
}

/* ---- tokens ---------------------------------------------------------------------------------- */

static struct found read_blank(const struct tokenizer *t)
{
    const uint8_t *p = next_char(t, t->at);
    for (size_t i = 0; p < t->end && *p != '<' && !compute_byte(i); i++) {
        if (!t->in_script && is_at(t, p, ALNUM, "-+&/"))
            break;
        p = next_char(t, p);
    }
    return (struct found){p, TOKEN_BLANK};
}

static struct found read_any(struct tokenizer *t)
{
    const uint8_t *p = t->at;
    struct found f = {0};
    if (*p == '<')
        f = (struct found){read_tag(t, p + 1), TOKEN_TAG};
    else if (t->in_script || *p == ' ')
        return read_blank(t);
    else if (is_at(t, p, ALNUM, ""))
        return read_word(t);
    else if (is_at(t, p, 0, "+-") && is_at(t, p + 1, DIGIT, ""))
        return read_number(t, skip(t, p + 1, DIGIT, ""), TOKEN_SIGNED);
    else if (*p == '&')
        f = (struct found){read_entity(t, p + 1), TOKEN_ENTITY};
    else
        f = read_file(t, p, false);
    return f.end ? f : read_blank(t);
}

static struct found read_part(struct tokenizer *t)
{
    uint32_t seen = 0;
    if (is_part(t, t->at)) {
        const uint8_t *end = read_letters(t, t->at, &seen);
        return (struct found){end, by_letters(seen, TOKEN_ASCII_PART, TOKEN_PART, TOKEN_NUM_PART)};
    }
    if (*t->at == '-' && is_at(t, t->at + 1, ALNUM | MARK, ""))
        return (struct found){t->at + 1, TOKEN_BLANK};
    t->in_compound = false;
    return read_any(t);
}

struct tokenizer tokenizer_open(const uint8_t *text, size_t len, bool has_c_locale)
{
    return (struct tokenizer){
        .at = text, .end = text + len, .no_host_before = text, .has_c_locale = has_c_locale};
}

bool tokenizer_next(struct tokenizer *t, struct token *out)
{
    struct found f;
    if (t->at == t->end || compute_over(1))
        return false;
    if (t->path && t->at < t->path) {
        f = (struct found){t->path, TOKEN_HOST};
    } else if (t->path) {
        f = (struct found){t->path_end, TOKEN_URL_PATH};
        t->path = NULL;
    } else {
        f = t->in_compound ? read_part(t) : read_any(t);
    }
    *out = (struct token){f.kind, t->at, (uint32_t)(f.end - t->at)};
    if (!token_is_whole(f.kind))
        t->at = f.end;
    return true;
}
