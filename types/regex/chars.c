/* chars.c: sets of characters as ranges, and their tables. */
#include "types/regex/chars.h"

#include <stdlib.h>
#include <string.h>

#include "types/type/scalar/text.h"

struct stride_range {
    uint32_t first, last, stride;
};

#define LOWER(first, last, stride)
#define GRAPH(first, last)
#define UPPER(first_, last_, stride_) {first_, last_, stride_},
static const struct stride_range upper_chars[] = {
    {'A', 'Z', 1},
#include "types/regex/char_class.def"
};
#undef UPPER
#undef LOWER
#define UPPER(first, last, stride)
#define LOWER(first_, last_, stride_) {first_, last_, stride_},
static const struct stride_range lower_chars[] = {
    {'a', 'z', 1},
#include "types/regex/char_class.def"
};
#undef LOWER
#undef GRAPH
#define LOWER(first, last, stride)
#define GRAPH(first_, last_) {first_, last_},
static const struct char_range graph_chars[] = {
    {'!', '~'},
#include "types/regex/char_class.def"
};
#undef UPPER
#undef LOWER
#define UPPER(first, last, stride, delta)
#define LOWER(first, last, stride, delta)
#define ALNUM(first_, last_) {first_, last_},
static const struct char_range alpha_chars[] = {
    {'A', 'Z'},
    {'a', 'z'},
#include "types/type/scalar/text_case.def"
};
static const struct char_range blank_chars[] = {{'\t', '\t'}, {' ', ' '}};
static const struct char_range cntrl_chars[] = {{0, 31}, {127, 159}};
static const struct char_range xdigit_chars[] = {{'0', '9'}, {'A', 'F'}, {'a', 'f'}};
static const struct char_range space_chars[] = {
    {9, 13},          {' ', ' '},       {0x1680, 0x1680}, {0x2000, 0x2006},
    {0x2008, 0x200a}, {0x2028, 0x2029}, {0x205f, 0x205f}, {0x3000, 0x3000}};
/* What print has beyond graph. */
static const struct char_range wide_blank_chars[] = {{' ', ' '},       {0x1680, 0x1680},
                                                     {0x2000, 0x2006}, {0x2008, 0x200a},
                                                     {0x205f, 0x205f}, {0x3000, 0x3000}};

static const char *const class_names[CLASS_COUNT] = {"alnum", "alpha", "ascii",  "blank", "cntrl",
                                                     "digit", "graph", "lower",  "print", "punct",
                                                     "space", "upper", "xdigit", "word"};

/* POSIX's names of ASCII characters that are no letters. */
static const struct {
    uint8_t c;
    const char *names;
} char_names[] = {
    {0, "NUL"},
    {1, "SOH"},
    {2, "STX"},
    {3, "ETX"},
    {4, "EOT"},
    {5, "ENQ"},
    {6, "ACK"},
    {7, "BEL alert"},
    {8, "BS backspace"},
    {9, "HT tab"},
    {10, "LF newline"},
    {11, "VT vertical-tab"},
    {12, "FF form-feed"},
    {13, "CR carriage-return"},
    {14, "SO"},
    {15, "SI"},
    {16, "DLE"},
    {17, "DC1"},
    {18, "DC2"},
    {19, "DC3"},
    {20, "DC4"},
    {21, "NAK"},
    {22, "SYN"},
    {23, "ETB"},
    {24, "CAN"},
    {25, "EM"},
    {26, "SUB"},
    {27, "ESC"},
    {28, "IS4 FS"},
    {29, "IS3 GS"},
    {30, "IS2 RS"},
    {31, "IS1 US"},
    {' ', "space"},
    {'!', "exclamation-mark"},
    {'"', "quotation-mark"},
    {'#', "number-sign"},
    {'$', "dollar-sign"},
    {'%', "percent-sign"},
    {'&', "ampersand"},
    {'\'', "apostrophe"},
    {'(', "left-parenthesis"},
    {')', "right-parenthesis"},
    {'*', "asterisk"},
    {'+', "plus-sign"},
    {',', "comma"},
    {'-', "hyphen hyphen-minus"},
    {'.', "period full-stop"},
    {'/', "slash solidus"},
    {'0', "zero"},
    {'1', "one"},
    {'2', "two"},
    {'3', "three"},
    {'4', "four"},
    {'5', "five"},
    {'6', "six"},
    {'7', "seven"},
    {'8', "eight"},
    {'9', "nine"},
    {':', "colon"},
    {';', "semicolon"},
    {'<', "less-than-sign"},
    {'=', "equals-sign"},
    {'>', "greater-than-sign"},
    {'?', "question-mark"},
    {'@', "commercial-at"},
    {'[', "left-square-bracket"},
    {'\\', "backslash reverse-solidus"},
    {']', "right-square-bracket"},
    {'^', "circumflex circumflex-accent"},
    {'_', "underscore low-line"},
    {'`', "grave-accent"},
    {'{', "left-brace left-curly-bracket"},
    {'|', "vertical-line"},
    {'}', "right-brace right-curly-bracket"},
    {'~', "tilde"},
    {127, "DEL"},
};

/* `name` is the word at the beginning of `text`. */
static bool same_word(const char *text, const uint32_t *name, size_t len)
{
    for (size_t i = 0; i < len; i++)
        if (!text[i] || (uint8_t)text[i] != name[i])
            return false;
    return text[len] == 0 || text[len] == ' ';
}

enum char_class char_class_find(const uint32_t *name, size_t len)
{
    uint32_t i = 0;
    while (i < CLASS_COUNT && !same_word(class_names[i], name, len))
        i++;
    return (enum char_class)i;
}

uint32_t char_named(const uint32_t *name, size_t len)
{
    for (size_t i = 0; i < sizeof char_names / sizeof *char_names; i++)
        for (const char *word = char_names[i].names; word;
             word = strchr(word, ' ') ? strchr(word, ' ') + 1 : NULL)
            if (same_word(word, name, len))
                return char_names[i].c;
    return UINT32_MAX;
}

/* ---- sets ---------------------------------------------------------------------------------- */

void char_set_add(struct char_set *set, struct arena *arena, uint32_t first, uint32_t last)
{
    if (set->n == set->cap) {
        uint32_t cap = set->cap ? set->cap * 2 : 2;
        struct char_range *more = arena_alloc(arena, cap * sizeof *more);
        if (set->n)
            memcpy(more, set->ranges, set->n * sizeof *more);
        set->ranges = more;
        set->cap = cap;
    }
    set->ranges[set->n++] = (struct char_range){first, last};
}

void char_set_add_cases(struct char_set *set, struct arena *arena, uint32_t first, uint32_t last)
{
    enum { CASED_END = 0x20000 }; /* no character behind has cases */
    for (uint32_t c = first; c <= last && c < CASED_END; c++) {
        uint32_t lower = text_lower_char(c), upper = text_upper_char(c);
        if (lower < first || lower > last)
            char_set_add(set, arena, lower, lower);
        if (upper < first || upper > last)
            char_set_add(set, arena, upper, upper);
    }
}

static void add_ranges(struct char_set *set, struct arena *arena, const struct char_range *ranges,
                       size_t n)
{
    if (!set->ranges || set->cap - set->n < n) {
        struct char_range *more = arena_alloc(arena, (set->n + n) * sizeof *more);
        if (set->n)
            memcpy(more, set->ranges, set->n * sizeof *more);
        set->ranges = more;
        set->cap = set->n + (uint32_t)n;
    }
    memcpy(set->ranges + set->n, ranges, n * sizeof *ranges);
    set->n += (uint32_t)n;
}
#define ADD_RANGES(set, arena, ranges)                                                             \
    add_ranges(set, arena, ranges, sizeof(ranges) / sizeof *(ranges))

static void add_strides(struct char_set *set, struct arena *arena, const struct stride_range *r,
                        size_t n)
{
    for (size_t i = 0; i < n; i++) {
        if (r[i].stride == 1)
            char_set_add(set, arena, r[i].first, r[i].last);
        else
            for (uint32_t c = r[i].first; c <= r[i].last; c += r[i].stride)
                char_set_add(set, arena, c, c);
    }
}
#define ADD_STRIDES(set, arena, ranges)                                                            \
    add_strides(set, arena, ranges, sizeof(ranges) / sizeof *(ranges))

/* Punctuation is what shows and is no letter or digit. */
static void add_punct(struct char_set *set, struct arena *arena)
{
    struct char_set plain = {0}, other = {0};
    char_set_add_class(&plain, arena, CLASS_ALNUM);
    char_set_close(&plain);
    ADD_RANGES(&other, arena, graph_chars);
    char_set_invert(&other, arena); /* neither shown */
    char_set_add_set(&other, arena, &plain);
    char_set_close(&other); /* nor a letter or digit: what is left is the class */
    char_set_invert(&other, arena);
    char_set_add_set(set, arena, &other);
}

void char_set_add_class(struct char_set *set, struct arena *arena, enum char_class class)
{
    switch (class) {
    case CLASS_WORD:
        char_set_add(set, arena, '_', '_');
        /* fall through */
    case CLASS_ALNUM:
        char_set_add(set, arena, '0', '9');
        /* fall through */
    case CLASS_ALPHA:
        ADD_RANGES(set, arena, alpha_chars);
        break;
    case CLASS_ASCII:
        char_set_add(set, arena, 0, 127);
        break;
    case CLASS_BLANK:
        ADD_RANGES(set, arena, blank_chars);
        break;
    case CLASS_CNTRL:
        ADD_RANGES(set, arena, cntrl_chars);
        break;
    case CLASS_DIGIT:
        char_set_add(set, arena, '0', '9');
        break;
    case CLASS_PRINT:
        ADD_RANGES(set, arena, wide_blank_chars);
        /* fall through */
    case CLASS_GRAPH:
        ADD_RANGES(set, arena, graph_chars);
        break;
    case CLASS_LOWER:
        ADD_STRIDES(set, arena, lower_chars);
        break;
    case CLASS_UPPER:
        ADD_STRIDES(set, arena, upper_chars);
        break;
    case CLASS_PUNCT:
        add_punct(set, arena);
        break;
    case CLASS_SPACE:
        ADD_RANGES(set, arena, space_chars);
        break;
    case CLASS_XDIGIT:
        ADD_RANGES(set, arena, xdigit_chars);
        break;
    case CLASS_COUNT:
        break;
    }
}

void char_set_add_set(struct char_set *set, struct arena *arena, const struct char_set *other)
{
    add_ranges(set, arena, other->ranges, other->n);
}

static int compare_ranges(const void *a, const void *b)
{
    const struct char_range *x = a, *y = b;
    return x->first < y->first ? -1 : x->first > y->first;
}

void char_set_close(struct char_set *set)
{
    bool sorted = true;
    for (uint32_t i = 1; i < set->n && sorted; i++)
        sorted = set->ranges[i - 1].first <= set->ranges[i].first;
    if (!sorted)
        qsort(set->ranges, set->n, sizeof *set->ranges, compare_ranges);
    uint32_t n = 0;
    for (uint32_t i = 0; i < set->n; i++) {
        struct char_range r = set->ranges[i];
        if (n && r.first <= set->ranges[n - 1].last + 1) { /* no range ends at UINT32_MAX but one */
            if (r.last > set->ranges[n - 1].last)
                set->ranges[n - 1].last = r.last;
        } else {
            set->ranges[n++] = r;
        }
    }
    set->n = n;
}

void char_set_invert(struct char_set *set, struct arena *arena)
{
    struct char_set out = {0};
    uint32_t next = 0;
    bool open = true; /* characters from `next` on are still to be told */
    for (uint32_t i = 0; i < set->n; i++) {
        if (set->ranges[i].first > next)
            char_set_add(&out, arena, next, set->ranges[i].first - 1);
        open = set->ranges[i].last != UINT32_MAX;
        next = set->ranges[i].last + 1;
    }
    if (open)
        char_set_add(&out, arena, next, UINT32_MAX);
    set->ranges = out.ranges;
    set->n = out.n;
    set->cap = out.cap;
}
