/* spelling.h: reads numbers and dates as people write them, and writes them as SQL reads them. */
#ifndef CAIRN_CLIENT_FILES_SPELLING_H
#define CAIRN_CLIENT_FILES_SPELLING_H

#include "client/files/source.h"

enum spelling {
    SPELLING_VALID = 1,
    SPELLING_FRACTION = 2, /* The number is not a plain bigint. */
    SPELLING_CODE = 4,     /* The number has a leading zero, or looks like a telephone number. */
    SPELLING_TIME = 8,
    SPELLING_ZONE = 16,
    SPELLING_SHORT_YEAR = 32,
    /* A code is as likely as a number, as with "1E5" and "555 123 456". */
    SPELLING_AMBIGUOUS = 64,
    /* Such values occur among numbers or dates, but a column that has nothing else is likely to
     * hold codes. Examples are "+49", "(1)", "1.", "Nan", "10.200.100.100" and "4711-01-02". */
    SPELLING_UNUSUAL = 128,
    SPELLING_QUANTITY = 256,     /* The number has decimal places or a signed exponent. */
    SPELLING_GROUPED = 1 << 9,   /* The number has digit groups. */
    SPELLING_ODD_SIGN = 1 << 10, /* The number is negative as in "(12)" or "12-". */
    SPELLING_FOOTNOTE = 1 << 11, /* It is one digit in parentheses. */
    SPELLING_LIST = 1 << 12,     /* Its groups could be a list, as in "101,102,103". */
    SPELLING_SPAN = 1 << 13,     /* The zone could be the end of a span, as in "22:00-06:00". */
    SPELLING_RISING = 1 << 14,   /* That end is later than the start, as in "10:00-12:00". */
};

enum { SPELLING_DOT = 2, SPELLING_SEPARATORS = 4 };

/* What a new table would make of a text, if the rest of its column were similar. */
enum spelling_fate { SPELLING_STAYS_TEXT, SPELLING_STAYS_EQUAL, SPELLING_CHANGES };

/* Both functions append the value and return its properties, or append nothing and return 0. */
unsigned spelling_number(struct field f, char decimal_mark, struct buf *out);
/* `order` is 'd', 'm' or 'y', the part that comes first unless the date itself shows it. */
unsigned spelling_date(struct field f, char order, struct buf *out);
/* Returns the properties of the time of day in a value, or 0 if it has none. It does not
 * validate. */
unsigned spelling_time(struct field f);
/* Returns a number below SPELLING_SEPARATORS for the mark after the first part of a date. */
int spelling_date_separator(struct field f);
bool spelling_is_number_or_date(struct field f);
enum spelling_fate spelling_predict(struct field f, struct buf *scratch);
/* Compares without case with each word of a list in which "|" ends every word. */
bool spelling_is_one_of(struct field f, const char *words);
/* Returns true for an empty field and for markers such as "n/a" and "...". */
bool spelling_is_missing(struct field f);

static inline struct field spelling_trim(struct field f)
{
    for (; f.len && *f.text == ' '; f.len--)
        f.text++;
    while (f.len && f.text[f.len - 1] == ' ')
        f.len--;
    return f;
}

#endif
