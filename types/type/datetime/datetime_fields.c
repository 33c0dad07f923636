#include "types/type/datetime/datetime_fields.h"

#include <string.h>

#include "types/type/scalar/scalar_io.h"

static const struct {
    const char *text;
    uint8_t kind;
    int8_t value;
} words[] = {
    {"+infinity", WORD_POINT, POINT_INFINITY},
    {"-infinity", WORD_POINT, POINT_MINUS_INFINITY},
    {"ad", WORD_ERA, 0},
    {"allballs", WORD_POINT, POINT_MIDNIGHT},
    {"am", WORD_MERIDIEM, 0},
    {"apr", WORD_MONTH, 4},
    {"april", WORD_MONTH, 4},
    {"at", WORD_NOISE, 0},
    {"aug", WORD_MONTH, 8},
    {"august", WORD_MONTH, 8},
    {"bc", WORD_ERA, 1},
    {"d", WORD_LABEL, 'd'},
    {"dec", WORD_MONTH, 12},
    {"december", WORD_MONTH, 12},
    {"dst", WORD_SUMMER, 0},
    {"epoch", WORD_POINT, POINT_EPOCH},
    {"feb", WORD_MONTH, 2},
    {"february", WORD_MONTH, 2},
    {"fri", WORD_WEEKDAY, 0},
    {"friday", WORD_WEEKDAY, 0},
    {"h", WORD_LABEL, 'h'},
    {"infinity", WORD_POINT, POINT_INFINITY},
    {"j", WORD_LABEL, 'j'},
    {"jan", WORD_MONTH, 1},
    {"january", WORD_MONTH, 1},
    {"jd", WORD_LABEL, 'j'},
    {"jul", WORD_MONTH, 7},
    {"julian", WORD_LABEL, 'j'},
    {"july", WORD_MONTH, 7},
    {"jun", WORD_MONTH, 6},
    {"june", WORD_MONTH, 6},
    {"m", WORD_LABEL, 'm'},
    {"mar", WORD_MONTH, 3},
    {"march", WORD_MONTH, 3},
    {"may", WORD_MONTH, 5},
    {"mm", WORD_LABEL, 'n'},
    {"mon", WORD_WEEKDAY, 0},
    {"monday", WORD_WEEKDAY, 0},
    {"nov", WORD_MONTH, 11},
    {"november", WORD_MONTH, 11},
    {"now", WORD_POINT, POINT_NOW},
    {"oct", WORD_MONTH, 10},
    {"october", WORD_MONTH, 10},
    {"on", WORD_NOISE, 0},
    {"pm", WORD_MERIDIEM, 1},
    {"s", WORD_LABEL, 's'},
    {"sat", WORD_WEEKDAY, 0},
    {"saturday", WORD_WEEKDAY, 0},
    {"sep", WORD_MONTH, 9},
    {"sept", WORD_MONTH, 9},
    {"september", WORD_MONTH, 9},
    {"sun", WORD_WEEKDAY, 0},
    {"sunday", WORD_WEEKDAY, 0},
    {"t", WORD_CLOCK, 0},
    {"thu", WORD_WEEKDAY, 0},
    {"thur", WORD_WEEKDAY, 0},
    {"thurs", WORD_WEEKDAY, 0},
    {"thursday", WORD_WEEKDAY, 0},
    {"today", WORD_POINT, POINT_TODAY},
    {"tomorrow", WORD_POINT, POINT_TOMORROW},
    {"tue", WORD_WEEKDAY, 0},
    {"tues", WORD_WEEKDAY, 0},
    {"tuesday", WORD_WEEKDAY, 0},
    {"wed", WORD_WEEKDAY, 0},
    {"wednesday", WORD_WEEKDAY, 0},
    {"weds", WORD_WEEKDAY, 0},
    {"y", WORD_LABEL, 'y'},
    {"yesterday", WORD_POINT, POINT_YESTERDAY},
};

enum word_kind datetime_word(const char *word, int *value)
{
    for (size_t i = 0; i < sizeof words / sizeof *words; i++) {
        if (words[i].text[0] == word[0] && strcmp(words[i].text, word) == 0) {
            *value = words[i].value;
            return (enum word_kind)words[i].kind;
        }
    }
    return WORD_NONE;
}

/* ---- cutting ------------------------------------------------------------------------------- */

struct cutter {
    const char *p, *end;
    char *out, *limit; /* out == limit: too long */
};

static bool is_digit(char c)
{
    return c >= '0' && c <= '9';
}
static bool is_alpha(char c)
{
    return (c | 32) >= 'a' && (c | 32) <= 'z';
}
static bool is_punct(char c)
{
    return c > ' ' && c < 127 && !is_digit(c) && !is_alpha(c);
}

/* The next character, zero at the end. */
static char peek(const struct cutter *c)
{
    return c->p < c->end ? *c->p : 0;
}

static void take(struct cutter *c)
{
    char ch = *c->p++;
    if (c->out < c->limit)
        *c->out++ = ch >= 'A' && ch <= 'Z' ? (char)(ch | 32) : ch;
}

static void take_digits(struct cutter *c)
{
    while (is_digit(peek(c)))
        take(c);
}

static enum field_kind cut_number(struct cutter *c)
{
    take_digits(c);
    char delim = peek(c);
    if (delim == ':') {
        while (is_digit(peek(c)) || peek(c) == ':' || peek(c) == '.')
            take(c);
        return FIELD_TIME;
    }
    if (delim != '-' && delim != '/' && delim != '.')
        return FIELD_NUMBER;
    take(c);
    if (!is_digit(peek(c))) { /* 8-jan-1999 */
        while (is_digit(peek(c)) || is_alpha(peek(c)) || peek(c) == delim)
            take(c);
        return FIELD_DATE;
    }
    take_digits(c);
    if (peek(c) != delim)
        return delim == '.' ? FIELD_NUMBER : FIELD_DATE;
    while (is_digit(peek(c)) || peek(c) == delim)
        take(c);
    return FIELD_DATE;
}

/* A word goes on as a date ("jan-8-1999") or a zone's name ("america/new_york", "est5edt"). */
static enum field_kind cut_word(struct cutter *c, const char *start)
{
    while (is_alpha(peek(c)))
        take(c);
    char next = peek(c);
    bool more = next == '-' || next == '/' || next == '.';
    if (next == '+' || is_digit(next)) {
        int value;
        *c->out = 0;
        more = datetime_word(start, &value) == WORD_NONE;
    }
    if (!more)
        return FIELD_WORD;
    while (is_alpha(peek(c)) || is_digit(peek(c)) || (peek(c) && strchr("+-/_.:", peek(c))))
        take(c);
    return FIELD_DATE;
}

/* False: a sign with nothing behind it. */
static bool cut_signed(struct cutter *c, enum field_kind *kind)
{
    take(c);
    while (scalar_is_space(peek(c)))
        c->p++;
    *kind = is_digit(peek(c)) ? FIELD_ZONE : FIELD_SPECIAL;
    if (*kind == FIELD_ZONE) {
        while (is_digit(peek(c)) || (peek(c) && strchr(":.-", peek(c))))
            take(c);
        return true;
    }
    if (!is_alpha(peek(c)))
        return false;
    while (is_alpha(peek(c)))
        take(c);
    return true;
}

bool datetime_cut(const char *text, size_t len, size_t max, struct datetime_fields *out)
{
    struct cutter c = {text, text + len, out->room, out->room + max + FIELDS_MAX};
    out->n = 0;
    while (c.p < c.end) {
        char first = *c.p;
        if (scalar_is_space(first)) {
            c.p++;
            continue;
        }
        if (out->n == FIELDS_MAX)
            return false;
        char *start = c.out;
        enum field_kind kind = FIELD_NUMBER;
        if (is_digit(first)) {
            kind = cut_number(&c);
        } else if (first == '.') {
            take(&c);
            take_digits(&c);
        } else if (is_alpha(first)) {
            kind = cut_word(&c, start);
        } else if (first == '+' || first == '-') {
            if (!cut_signed(&c, &kind))
                return false;
        } else if (is_punct(first)) {
            c.p++;
            continue;
        } else {
            return false;
        }
        if (c.out >= c.limit)
            return false;
        *c.out++ = 0;
        out->kind[out->n] = (uint8_t)kind;
        out->text[out->n++] = start;
    }
    return true;
}
