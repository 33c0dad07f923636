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
    SPELLING_QUANTITY = 256,  /* The number has decimal places or a signed exponent. */
    SPELLING_REWRITTEN = 512, /* The number has digit groups, or a sign as in "(1)" or "1-". */
};

/* Both functions append the value and return its properties, or append nothing and return 0. */
unsigned spelling_number(struct field f, char decimal_mark, struct buf *out);
/* `order` is 'd', 'm' or 'y', the part that comes first unless the date itself shows it. */
unsigned spelling_date(struct field f, char order, struct buf *out);
/* Compares without case with each word of a list in which "|" ends every word. */
bool spelling_is_one_of(struct field f, const char *words);
/* Returns true for an empty field and for markers such as "n/a". */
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
