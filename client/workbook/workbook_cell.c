/* workbook_cell.c: writes cells. A date is a number of days, which only its format tells apart. */

#include <ctype.h>
#include <inttypes.h>
#include <math.h>
#include <time.h>

#include "client/parquet/parquet_value.h"
#include "client/workbook/workbook_int.h"

/* MEANS_CODE + N stands for an integer that is padded with zeros to N digits. */
enum { MEANS_NUMBER, MEANS_DATE, MEANS_TIME, MEANS_DURATION, MEANS_CODE };
enum { ROWS_MAX = 1 << 24, COLUMNS_MAX = 1600, CODE_DIGITS_MAX = 30 };
enum { DAY_MS = 86400000, DAYS_TO_1970 = 25569, DAYS_TO_1904 = 1462, DAYS_TO_10000 = 2958466 };
/* Excel counts February 29, 1900, which did not exist. */
enum { FALSE_LEAP_DAY = 60 };
/* In a format such as h:mm, a larger number is a timestamp whose date is hidden. */
enum { DURATION_DAYS_MAX = 1000 };

void workbook_cell_init_formats(struct workbook *w)
{
    static const struct {
        uint8_t first, last, meaning;
    } built_in[] = {{14, 22, MEANS_DATE}, {18, 21, MEANS_TIME}, {27, 36, MEANS_DATE},
                    {32, 35, MEANS_TIME}, {45, 47, MEANS_TIME}, {46, 46, MEANS_DURATION},
                    {50, 58, MEANS_DATE}, {71, 81, MEANS_DATE}};
    for (size_t i = 0; i < sizeof built_in / sizeof *built_in; i++)
        memset(w->meanings + built_in[i].first, built_in[i].meaning,
               built_in[i].last - built_in[i].first + 1);
}

/* Returns the number of digits if the format's first section is a code such as 00000-0000, or 0. */
static int count_code_digits(const char *code)
{
    int count = 0;
    while (*code == '[' && strchr(code, ']'))
        code = strchr(code, ']') + 1;
    size_t len = strcspn(code, ";");
    for (size_t i = 0; i < len; i++) {
        bool is_literal = i && (code[i - 1] == '\\' || code[i - 1] == '"');
        count += code[i] == '0';
        /* After a single digit, as in "0 000", a space or a point separates thousands. */
        if (!strchr(is_literal ? "0-() \\\"./" : "0-() \\\"", code[i]) ||
            (count == 1 && strchr(" .", code[i])))
            return 0;
    }
    return count > 1 && count <= CODE_DIGITS_MAX ? count : 0;
}

static int meaning_of(const char *code)
{
    bool has_date = false, has_time = false, has_month = false;
    int digits = count_code_digits(code);
    if (digits)
        return MEANS_CODE + digits;
    for (const char *at = code; *at && *at != ';'; at++) {
        int letter = tolower((uint8_t)*at);
        if (letter == '[' && at[1] != ']' && at[1 + strspn(at + 1, "hHmMsS")] == ']')
            return MEANS_DURATION;
        if (letter == '"' || letter == '[')
            at = strchrnul(at + 1, letter == '[' ? ']' : '"');
        else if (strchr("\\_*", letter))
            at++;
        else if (letter == '#' || (letter == '0' && !has_time && !has_date))
            return MEANS_NUMBER;
        if (!*at)
            break;
        has_date |= letter == 'y' || letter == 'd';
        has_time |= letter == 'h' || letter == 's';
        has_month |= letter == 'm';
    }
    if (has_date || (has_month && !has_time))
        return MEANS_DATE;
    return has_time ? MEANS_TIME : MEANS_NUMBER;
}

void workbook_cell_define_format(struct workbook *w, uint64_t id, const char *code)
{
    if (id >= WORKBOOK_FORMATS_MAX)
        return;
    w->meanings[id] = meaning_of(code);
    /* A code can have two forms, as in [<=99999]00000;00000-0000. */
    const char *second = strncmp(code, "[<", 2) == 0 ? strchr(code, ';') : NULL;
    w->long_digits[id] = second ? count_code_digits(second + 1) : 0;
}

static int begin_cell(struct workbook *w, const char *text, bool may_be_heading, struct err *err)
{
    if (!workbook_range_has(w->sheet->range, w->row, w->column))
        return 0;
    if (w->column > COLUMNS_MAX)
        return err_set(err, ERR_PROGRAM_LIMIT_EXCEEDED, "the sheet has more than 1600 columns");
    if (w->row > ROWS_MAX || w->row < w->written_row ||
        w->column <= (w->row == w->written_row ? w->written_column : 0))
        return workbook_fail("the position of a cell", err);
    if (w->column > w->sheet->width)
        w->sheet->width = w->column;
    if (!w->out)
        return 0;
    workbook_header_add_cell(w);
    workbook_layout_add_cell(&w->runs, w->row, w->column, *text != '"',
                             may_be_heading && workbook_header_is_cell_bold(w));
    for (; w->written_row < w->row; w->written_row++, w->written_column = 0)
        putc_unlocked('\n', w->out);
    for (; w->written_column < w->column; w->written_column++)
        if (w->written_column)
            putc_unlocked(',', w->out);
    fputs(text, w->out);
    return 0;
}

int workbook_cell_put_bare(struct workbook *w, const char *text, struct err *err)
{
    return begin_cell(w, text, true, err);
}

/* Returns true for a text that stands for a missing number. "Na" is the heading for sodium. */
static bool is_placeholder(const char *text, size_t len)
{
    static const char *const words[] = {"NA", "n/a", "N/A", "#N/A", "NULL", "-", "–", "..."};
    for (size_t i = 0; i < sizeof words / sizeof *words; i++)
        if (strlen(words[i]) == len && memcmp(words[i], text, len) == 0)
            return true;
    return false;
}

int workbook_cell_put_text(struct workbook *w, const char *text, size_t len, struct err *err)
{
    if (!len || !workbook_range_has(w->sheet->range, w->row, w->column))
        return 0;
    if (begin_cell(w, "\"", !is_placeholder(text, len), err))
        return err->code;
    if (!w->out)
        return 0;
    for (size_t i = 0; i < len; i++) {
        if (text[i] == '"')
            putc_unlocked('"', w->out);
        putc_unlocked(text[i], w->out);
    }
    putc_unlocked('"', w->out);
    return 0;
}

int workbook_cell_put_shared(struct workbook *w, uint64_t index, struct err *err)
{
    if (index >= w->string_ends.len / 4)
        return workbook_fail("a reference to a string", err);
    const uint8_t *end = w->string_ends.data + 4 * index;
    size_t start = index ? load_le32(end - 4) : 0;
    return workbook_cell_put_text(w, buf_text(&w->strings) + start, load_le32(end) - start, err);
}

static void put_clock(struct buf *out, int64_t ms)
{
    buf_printf(out, "%02" PRId64 ":%02d:%02d", ms / 3600000, (int)(ms / 60000 % 60),
               (int)(ms / 1000 % 60));
    if (ms % 1000)
        buf_printf(out, ".%03d", (int)(ms % 1000));
}

/* Appends nothing if the number is not a valid date or time. */
static void put_moment(struct workbook *w, double value, int meaning)
{
    int64_t ms = llround(fabs(value) * DAY_MS), day = ms / DAY_MS;
    if (meaning == MEANS_DURATION || (meaning == MEANS_TIME && day <= DURATION_DAYS_MAX) ||
        (!day && !w->is_1904)) {
        buf_put(&w->text, "-", value < 0);
        put_clock(&w->text, ms);
        return;
    }
    if (value < 0 || (day == FALSE_LEAP_DAY && !w->is_1904))
        return;
    day += w->is_1904 ? DAYS_TO_1904 : day < FALSE_LEAP_DAY;
    time_t seconds = (day - DAYS_TO_1970) * (DAY_MS / 1000);
    struct tm t;
    gmtime_r(&seconds, &t);
    buf_printf(&w->text, "%04d-%02d-%02d", t.tm_year + 1900, t.tm_mon + 1, t.tm_mday);
    if (ms % DAY_MS) {
        buf_put_u8(&w->text, ' ');
        put_clock(&w->text, ms % DAY_MS);
    }
}

int workbook_cell_put_number(struct workbook *w, double value, struct err *err)
{
    int format = w->style < w->styles.len / 2 ? load_le16(w->styles.data + 2 * w->style) : 0;
    int meaning = w->meanings[format];
    if (meaning > MEANS_CODE && w->long_digits[format] && value >= pow(10, meaning - MEANS_CODE))
        meaning = MEANS_CODE + w->long_digits[format];
    bool is_integer = fabs(value) < 0x1p53 && value == floor(value);
    buf_reset(&w->text);
    if (meaning != MEANS_NUMBER && meaning < MEANS_CODE && fabs(value) < DAYS_TO_10000)
        put_moment(w, value, meaning);
    if (!w->text.len && is_integer)
        buf_printf(&w->text, "%0*" PRId64,
                   meaning > MEANS_CODE && value >= 0 ? meaning - MEANS_CODE : 1, (int64_t)value);
    else if (!w->text.len)
        parquet_put_float(&w->text, value, false);
    return workbook_cell_put_bare(w, buf_text(&w->text), err);
}
