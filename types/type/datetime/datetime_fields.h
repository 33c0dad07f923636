/* datetime_fields.h: the text of a date, a time or an interval, cut into fields before any of them
 * has a meaning, and the words that dates know. Cutting follows PostgreSQL's rules to the letter:
 * what a text means hangs on where it is cut. */
#ifndef CAIRN_TYPES_TYPE_DATETIME_DATETIME_FIELDS_H
#define CAIRN_TYPES_TYPE_DATETIME_DATETIME_FIELDS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum { FIELDS_MAX = 25, DATETIME_TEXT_MAX = 128, INTERVAL_TEXT_MAX = 230 };

enum field_kind {
    FIELD_NUMBER,  /* 12, 12.5 */
    FIELD_DATE,    /* 2020-01-02, jan-2-2020, america/new_york, utc+3 */
    FIELD_TIME,    /* 12:00:00.5 */
    FIELD_ZONE,    /* a sign and digits: -03:30, -5, +1-2 */
    FIELD_WORD,    /* lower case */
    FIELD_SPECIAL, /* a sign and letters: -infinity */
};

struct datetime_fields {
    int n;
    uint8_t kind[FIELDS_MAX];
    char *text[FIELDS_MAX]; /* own, each ended by a zero: readers may cut them further */
    char room[INTERVAL_TEXT_MAX + FIELDS_MAX + 1];
};

/* False: no date, time or interval looks like that, or it takes more than `max` bytes. */
bool datetime_cut(const char *text, size_t len, size_t max, struct datetime_fields *out);

enum word_kind {
    WORD_NONE,
    WORD_MONTH, /* value: 1..12 */
    WORD_WEEKDAY,
    WORD_NOISE,    /* at, on */
    WORD_MERIDIEM, /* 0 am, 1 pm */
    WORD_ERA,      /* 1: BC */
    WORD_POINT,    /* enum word_point */
    WORD_LABEL,    /* what the next number is: y m d h n (minute) s j */
    WORD_CLOCK,    /* t: a time follows */
    WORD_SUMMER,   /* dst */
};

enum word_point {
    POINT_NOW,
    POINT_TODAY,
    POINT_TOMORROW,
    POINT_YESTERDAY,
    POINT_MIDNIGHT, /* allballs */
    POINT_EPOCH,
    POINT_INFINITY,
    POINT_MINUS_INFINITY
};

enum word_kind datetime_word(const char *word, int *value);

#endif
