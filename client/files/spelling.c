/* spelling.c: parses regional spellings of numbers and dates. */
#include "client/files/spelling.h"

#include <ctype.h>
#include <strings.h>

static inline bool take(struct field *f, const char *text)
{
    size_t len = strlen(text);
    if (f->len < len || memcmp(f->text, text, len) != 0)
        return false;
    f->text += len;
    f->len -= len;
    return true;
}

static inline struct field take_range(struct field *f, char first, char last, char case_bit)
{
    struct field run = {f->text};
    while (run.len < f->len && (f->text[run.len] | case_bit) >= first &&
           (f->text[run.len] | case_bit) <= last)
        run.len++;
    f->text += run.len;
    f->len -= run.len;
    return run;
}

static size_t copy_digits(struct field *f, struct buf *out)
{
    struct field digits = take_range(f, '0', '9', 0);
    buf_put(out, digits.text, digits.len);
    return digits.len;
}

bool spelling_is_one_of(struct field f, const char *words)
{
    for (const char *end; (end = strchr(words, '|')); words = end + 1)
        if (end - words == f.len && strncasecmp(words, f.text, f.len) == 0)
            return true;
    return false;
}

bool spelling_is_missing(struct field f)
{
    static const char markers[] = "na|n/a|n.a.|#n/a|null|\\N|-|--|---|–|—|…|.|..|...|. .|:|*|?|";
    return !f.len ||
           (f.len <= 4 && !isdigit((uint8_t)f.text[f.len - 1]) && spelling_is_one_of(f, markers));
}

/* Copies the groups after the first. Groups of two occur in India, as in 12,34,567. */
static bool copy_groups(struct field *f, char mark, size_t first_len, unsigned *flags,
                        struct buf *out)
{
    const char *separators[] = {mark == '.' ? "," : ".", " ", "'", "\u00a0", "\u202f", "\u2019"};
    size_t last = 0;
    bool is_list = true;
    for (size_t i = 0; !last && i < sizeof separators / sizeof *separators; i++)
        while (take(f, separators[i])) {
            *flags |= SPELLING_GROUPED;
            is_list &= *separators[i] == ',' && f->len && *f->text != '0';
            if (*separators[i] == ' ')
                *flags |= SPELLING_AMBIGUOUS;
            if (*separators[i] == '.' && last)
                *flags |= SPELLING_UNUSUAL;
            size_t len = copy_digits(f, out);
            is_list &= last || len == first_len;
            last = len;
            if (last != 3 && (last != 2 || *separators[i] != ','))
                return false;
        }
    if (last && is_list && !f->len)
        *flags |= SPELLING_LIST;
    return last != 2;
}

static bool copy_exponent(struct field *f, unsigned *flags, struct buf *out)
{
    bool is_negative = take(f, "-");
    *flags |= is_negative || take(f, "+") ? SPELLING_QUANTITY : SPELLING_AMBIGUOUS;
    buf_put_text(out, is_negative ? "e-" : "e");
    size_t len = copy_digits(f, out);
    return len && len <= 3;
}

/* Takes the sign, which accountants write as 1- or (1), and returns its flags. */
static unsigned copy_sign(struct field *f, struct buf *out)
{
    if (take(f, "+"))
        return SPELLING_UNUSUAL;
    if (take(f, "-") || take(f, "\u2212")) {
        buf_put_u8(out, '-');
        return 0;
    }

    int last = f->len > 1 ? f->text[f->len - 1] : 0;
    bool is_enclosed = last == ')' && take(f, "(");
    if (last != '-' && !is_enclosed)
        return 0;
    f->len--;
    buf_put_u8(out, '-');
    return SPELLING_UNUSUAL | SPELLING_ODD_SIGN |
           (is_enclosed && f->len == 1 ? SPELLING_FOOTNOTE : 0);
}

static bool exceeds_bigint(const struct buf *digits, size_t start)
{
    size_t count = digits->len - start;
    return count > 19 ||
           (count == 19 && memcmp(digits->data + start, "9223372036854775807", 19) > 0);
}

/* Copies a decimal mark and the digits after it, and returns the number of those digits. */
static size_t copy_fraction(struct field *f, char mark, unsigned *flags, struct buf *out)
{
    if (mark == '.' ? !take(f, ".") : !take(f, ","))
        return 0;
    buf_put_u8(out, '.');
    size_t places = copy_digits(f, out);
    *flags |= places ? SPELLING_QUANTITY : SPELLING_UNUSUAL;
    return places;
}

static unsigned copy_number(struct field f, char mark, struct buf *out)
{
    bool has_plus = f.len && *f.text == '+';
    unsigned flags = SPELLING_VALID | copy_sign(&f, out);
    bool has_zero = f.len && *f.text == '0';
    size_t start = out->len, digits = copy_digits(&f, out);
    if (!digits && spelling_is_one_of(f, "nan|inf|infinity|")) {
        buf_put(out, f.text, f.len);
        return flags | SPELLING_FRACTION | SPELLING_UNUSUAL;
    }

    bool may_be_group = digits && digits <= 3 && !has_zero;
    if (may_be_group && f.len && *f.text != mark && !copy_groups(&f, mark, digits, &flags, out))
        return 0;
    digits = out->len - start;
    bool is_phone_number = has_plus && digits > 6 && !f.len;
    if ((has_zero && digits > 1) || is_phone_number)
        flags |= SPELLING_CODE;
    if (f.len || exceeds_bigint(out, start))
        flags |= SPELLING_FRACTION;

    digits += copy_fraction(&f, mark, &flags, out);
    bool has_exponent = take(&f, "e") || take(&f, "E");
    if (has_exponent && !copy_exponent(&f, &flags, out))
        return 0;

    if (flags & SPELLING_QUANTITY)
        flags &= ~(SPELLING_AMBIGUOUS | SPELLING_UNUSUAL);
    return digits && !f.len ? flags : 0;
}

unsigned spelling_number(struct field f, char decimal_mark, struct buf *out)
{
    size_t start = out->len;
    unsigned flags = copy_number(f, decimal_mark, out);
    if (!flags)
        out->len = start;
    return flags;
}

struct date_part {
    int value;     /* -1 if it is invalid. */
    size_t digits; /* 0 for the name of a month. */
};

static struct date_part take_part(struct field *f)
{
    static const char *const months[] = {"january",   "february", "march",    "april",
                                         "may",       "june",     "july",     "august",
                                         "september", "october",  "november", "december"};
    struct field run = take_range(f, '0', '9', 0);
    struct date_part part = {run.len && run.len <= 4 && run.len != 3 ? 0 : -1, run.len};
    for (size_t i = 0; part.value >= 0 && i < run.len; i++)
        part.value = part.value * 10 + run.text[i] - '0';
    if (run.len)
        return part;
    run = take_range(f, 'a', 'z', ' ');
    for (int i = 0; run.len >= 3 && i < 12; i++)
        if (strncasecmp(months[i], run.text, run.len) == 0)
            part.value = i + 1;
    return part;
}

/* Checks the shape of what follows a date. The server checks the ranges. */
static unsigned check_time(struct field f)
{
    if (!take_range(&f, '0', '9', 0).len || !take(&f, ":") || !take_range(&f, '0', ':', 0).len)
        return 0;
    if (take(&f, "."))
        take_range(&f, '0', '9', 0);
    take(&f, " ");
    if (!f.len || spelling_is_one_of(f, "am|pm|"))
        return SPELLING_VALID | SPELLING_TIME;
    bool has_zone = spelling_is_one_of(f, "z|utc|gmt|") ||
                    ((take(&f, "+") || take(&f, "-")) && take_range(&f, '0', ':', 0).len && !f.len);
    return has_zone ? SPELLING_VALID | SPELLING_TIME | SPELLING_ZONE : 0;
}

/* Takes the three parts of a date. A full year or the name of a month overrides *order. */
static bool take_date_parts(struct field *f, struct date_part p[3], char *order)
{
    for (int i = 0; i < 3; i++) {
        p[i] = take_part(f);
        if (p[i].value < 0)
            return false;
        /* The range from "," to "/" has the comma, the hyphen, the point and the slash. */
        size_t marks = i < 2 ? take_range(f, ',', '/', 0).len : 0;
        if (i < 2 && (marks > 1 || (!take(f, " ") && !marks)))
            return false;
    }

    if (p[0].digits == 4)
        *order = 'y';
    else if (!p[0].digits)
        *order = 'm';
    else if (!p[1].digits && (*order != 'y' || p[2].digits == 4))
        *order = 'd';
    return true;
}

static bool is_in_calendar(int year, int month, int day)
{
    static const int days[] = {31, 28, 31, 30, 31, 30, 31, 31, 30, 31, 30, 31};
    bool is_leap = year % 4 == 0 && (year % 100 || year % 400 == 0);
    return year && month >= 1 && month <= 12 && day >= 1 &&
           day <= days[month - 1] + (month == 2 && is_leap);
}

unsigned spelling_date(struct field f, char order, struct buf *out)
{
    struct date_part p[3];
    bool has_points = memchr(f.text, '.', f.len < 3 ? f.len : 3);
    if (!take_date_parts(&f, p, &order))
        return 0;

    struct date_part y = p[order == 'y' ? 0 : 2], m = p[order != 'm'];
    struct date_part d = p[order == 'y' ? 2 : order == 'm'];
    int year = y.value + (y.digits == 4 ? 0 : y.value < 70 ? 2000 : 1900);
    bool is_version = has_points && y.digits == 2 && (d.digits == 1 || m.digits == 1);
    if (is_version || y.digits < 2 || !d.digits || !is_in_calendar(year, m.value, d.value))
        return 0;

    unsigned flags = SPELLING_VALID;
    if (f.len)
        flags = take(&f, " ") || take(&f, "T") || take(&f, ", ") ? check_time(f) : 0;
    if (!flags)
        return 0;

    buf_printf(out, "%04d-%02d-%02d%s", year, m.value, d.value, f.len ? " " : "");
    buf_put(out, f.text, f.len);
    if (!f.len && (year < 1000 || (year > 2200 && year % 1000 != 999)))
        flags |= SPELLING_UNUSUAL;
    return flags | (y.digits == 2 ? SPELLING_SHORT_YEAR : 0);
}

/* Reads "H", "H:M" or "H:M:S" into `parts`, and returns their number. */
static int take_clock(struct field *f, int parts[3])
{
    int count = 0;
    do {
        struct field digits = take_range(f, '0', '9', 0);
        if (!digits.len || digits.len > 2)
            return count;
        for (size_t i = 0; i < digits.len; i++)
            parts[count] = parts[count] * 10 + digits.text[i] - '0';
    } while (++count < 3 && take(f, ":"));
    return count;
}

unsigned spelling_time(struct field f)
{
    const char *at = memchr(f.text, ':', f.len);
    int start[3] = {0}, end[3] = {0};
    if (!at)
        return 0;
    while (at > f.text && at[-1] >= '0' && at[-1] <= '9')
        at--;
    bool is_standard = at > f.text && at[-1] == 'T';
    f = (struct field){at, f.len - (at - f.text)};
    int start_count = take_clock(&f, start);
    if (take(&f, "."))
        take_range(&f, '0', '9', 0);
    if (!f.len || spelling_is_one_of(spelling_trim(f), "am|pm|bc|ad|"))
        return SPELLING_TIME;
    unsigned flags = SPELLING_TIME | SPELLING_ZONE;
    if (is_standard || !(take(&f, " - ") || take(&f, "-")))
        return flags;
    int end_count = take_clock(&f, end);
    bool is_rising = end[0] * 60 + end[1] > start[0] * 60 + start[1];
    /* Programs write seconds in the time, and in the zone only if they are not zero. */
    if (start_count == 3 ? end_count == 3 && !end[2] : end_count == 2 || is_rising)
        flags |= SPELLING_SPAN | (is_rising ? SPELLING_RISING : 0);
    return flags;
}

int spelling_date_separator(struct field f)
{
    take_range(&f, '0', '9', 0);
    return take(&f, "/") ? 1 : take(&f, ".") ? SPELLING_DOT : take(&f, "-") ? 3 : 0;
}

bool spelling_is_number_or_date(struct field f)
{
    struct buf scratch = {0};
    bool is_data =
        f.len && (spelling_number(f, '.', &scratch) || spelling_number(f, ',', &scratch) ||
                  spelling_date(f, 'd', &scratch) || spelling_date(f, 'm', &scratch));
    buf_done(&scratch);
    return is_data;
}

enum spelling_fate spelling_predict(struct field f, struct buf *scratch)
{
    struct field value = spelling_trim(f);
    if (spelling_is_missing(value))
        return SPELLING_CHANGES;
    if (spelling_is_one_of(value, "true|false|"))
        return (take(&f, "true") || take(&f, "false")) && !f.len ? SPELLING_STAYS_EQUAL
                                                                 : SPELLING_CHANGES;
    buf_reset(scratch);
    bool is_number = spelling_number(value, '.', scratch) || spelling_number(value, ',', scratch);
    if (!is_number && !spelling_date(value, 'd', scratch) && !spelling_date(value, 'm', scratch))
        return SPELLING_STAYS_TEXT;
    const char *text = buf_text(scratch);
    const char *digits = text + (*text == '-');
    bool is_negative_zero = digits > text && !digits[strspn(digits, "0.")];
    bool is_standard = is_number ? !digits[strspn(digits, "0123456789.")] && *digits != '.' &&
                                       text[scratch->len - 1] != '.' && !is_negative_zero
                                 : f.len == 10 || (f.len == 19 && f.text[16] == ':');
    return is_standard && scratch->len == f.len && !memcmp(text, f.text, f.len)
               ? SPELLING_STAYS_EQUAL
               : SPELLING_CHANGES;
}
