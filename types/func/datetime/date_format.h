/* date_format.h: the template patterns of dates: "YYYY-MM-DD HH24:MI:SS". to_char (kern_to_char.c)
 * writes by them, to_date and to_timestamp (kern_from_char.c) read by them. */
#ifndef CAIRN_TYPES_FUNC_DATETIME_DATE_FORMAT_H
#define CAIRN_TYPES_FUNC_DATETIME_DATE_FORMAT_H

#include <stdbool.h>
#include <stdint.h>

#include "base/column.h"

struct type_env;

enum token {
    T_NONE,
    T_AD,
    T_AD_DOTS,
    T_AM,
    T_AM_DOTS,
    T_CC,
    T_DAY,
    T_DDD,
    T_DD,
    T_DY,
    T_D,
    T_FF,
    T_FX,
    T_HH24,
    T_HH12,
    T_IDDD,
    T_ID,
    T_IW,
    T_IYYY,
    T_IYY,
    T_IY,
    T_I,
    T_J,
    T_MI,
    T_MM,
    T_MONTH,
    T_MON,
    T_MS,
    T_OF,
    T_Q,
    T_RM,
    T_SSSS,
    T_SS,
    T_TZH,
    T_TZM,
    T_TZ,
    T_US,
    T_WW,
    T_W,
    T_Y_YYY,
    T_YYYY,
    T_YYY,
    T_YY,
    T_Y
};

/* One piece of a template. */
struct piece {
    enum token token;    /* T_NONE: literal bytes */
    uint8_t digits;      /* of a number: how many it has when another follows at once; 0: a word */
    char letter_case;    /* u upper, c capitalized, l lower */
    bool fill;           /* FM; TM where it means the same */
    char ordinal;        /* T for TH, t for th, 0 */
    const uint8_t *text; /* the literal, or the pattern as it was written */
    uint32_t len;
    bool quoted;
    bool is_translated; /* The piece has the prefix TM. */
};

extern const char *const date_months[12], *const date_days[7], *const date_romans[12];

/* The piece at *at, which moves behind it; false at the end. */
bool date_format_next(const uint8_t **at, const uint8_t *end, struct piece *out);

enum { PARSED_PIECES_MAX = 32 };

/* The first pieces of the last template. Further pieces are parsed for each row. */
struct parsed_format {
    const struct bytes_view *text;
    const uint8_t *rest, *end;
    uint32_t count;
    struct piece pieces[PARSED_PIECES_MAX];
};

/* Parses `text` unless `format`, which starts zeroed, already holds it. */
void date_format_parse(struct parsed_format *format, const struct bytes_view *text);
/* Fails with 0A000 if the template needs names in a language that Cairn does not have. */
int date_format_check_locale(const struct type_env *env, const struct bytes_view *text,
                             struct err *err) MUST_CHECK;

/* A date, a time or both, as a text gives them. */
struct date_reading {
    bool has_date, has_time, has_zone; /* These depend only on the template. */
    int32_t days;
    int64_t time_us;
    int32_t seconds_east;
};

/* Reads `text` by the rules of the SQL standard, under which it must match the whole template. */
int date_format_read_exact(const struct type_env *env, const struct bytes_view *text,
                           const struct bytes_view *template, struct arena *arena,
                           struct date_reading *out, struct err *err) MUST_CHECK;

#endif
